#include "store/keys/secret.h"

#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/wire.h"
#include "crypto/base64.h"
#include "meta/command/values.h"
#include "meta/tables/keys/command_secret.h"
#include "meta/tables/keys/meta_secret.h"
#include "store/keys/master_keys.h"
#include "store/store.h"

#define HEAD (sizeof(uint32_t) + AEAD_NONCE)
#define PREFIX_LEN (sizeof META_SECRET_PREFIX - 1)
#define PLAIN_MAX META_EVENT_SECRET_MAX /* the longest of any kind */

_Static_assert(PREFIX_LEN + BASE64_MAX(SECRET_SEALED(PLAIN_MAX)) <=
                   META_STORED_SECRET_MAX,
               "the catalogue takes the longest secret");

/* ---- sealed ---- */

/* These two wipe @key. */
static void seal_with(uint8_t key[MASTER_KEY], uint32_t number,
                      const char *owner, const char *secret, struct buf *out)
{
    size_t len = strlen(secret);
    uint8_t *sealed;

    buf_reserve(out, SECRET_SEALED(len));
    sealed = out->data + out->len;
    out->len += SECRET_SEALED(len);
    out->data[out->len] = 0;
    store_u32(sealed, number);
    rng_bytes(sealed + sizeof number, AEAD_NONCE);
    aead_seal(key, sealed + sizeof number, owner, strlen(owner), secret, len,
              sealed + HEAD);
    mem_wipe(key, MASTER_KEY);
}

static int open_with(uint8_t key[MASTER_KEY], const char *owner,
                     const uint8_t *sealed, size_t len, char *out,
                     struct err *err)
{
    int rc = aead_open(key, sealed + sizeof(uint32_t), owner, strlen(owner),
                       sealed + HEAD, len - HEAD, out, err);

    out[len - SECRET_SEALED(0)] = '\0';
    mem_wipe(key, MASTER_KEY);
    return rc;
}

int secret_seal(struct store *store, const char *purpose, const char *owner,
                const char *secret, struct buf *out, struct err *err)
{
    uint8_t key[MASTER_KEY];
    uint32_t number = 0;
    int rc = master_keys_derive_own(store, &number, true, purpose, key, err);

    if (rc == 0) {
        seal_with(key, number, owner, secret, out);
    }
    return rc;
}

int secret_open(struct store *store, const char *purpose, const char *owner,
                const uint8_t *sealed, size_t len, char *out, size_t max,
                struct err *err)
{
    uint8_t key[MASTER_KEY];
    uint32_t number;
    int rc;

    if (len <= SECRET_SEALED(0) || len > SECRET_SEALED(max)) {
        return err_set(err, ERR_MISMATCH, "the stored secret is damaged");
    }
    number = load_u32(sealed);
    rc = master_keys_derive_own(store, &number, true, purpose, key, err);
    return rc == 0 ? open_with(key, owner, sealed, len, out, err) : rc;
}

/* ---- the stored form ---- */

static const struct {
    const char *purpose;
    size_t min, max;
} kinds[META_SECRET_KINDS] = {
    [META_SECRET_OF_KEY] = {"godwit secret key 1", META_SECRET_KEY_MIN,
                            META_SECRET_KEY_MAX},
    [META_SECRET_OF_TARGET] = {"godwit event secret 1", META_EVENT_SECRET_MIN,
                               META_EVENT_SECRET_MAX},
    [META_SECRET_OF_ITEM] = {"godwit site item 1", META_SECRET_KEY_MIN,
                             META_SECRET_KEY_MAX},
};

struct sealed {
    uint8_t bytes[META_STORED_SECRET_MAX];
    size_t len;
    uint32_t number;
};

bool secret_is_encrypted(const char *stored)
{
    return command_secret_is_encrypted(stored, strlen(stored));
}

static bool parse(const char *stored, struct sealed *out)
{
    size_t len = strlen(stored);
    bool valid = secret_is_encrypted(stored) && len <= META_STORED_SECRET_MAX &&
                 base64_read(stored + PREFIX_LEN, len - PREFIX_LEN, out->bytes,
                             &out->len) &&
                 out->len >= SECRET_SEALED(0);

    out->number = valid ? load_u32(out->bytes) : 0;
    return out->number != 0;
}

int secret_encrypt(struct store *store, enum meta_secret_kind kind,
                   const char *name, const char *secret, struct secret *out,
                   struct err *err)
{
    uint8_t key[MASTER_KEY];
    struct buf sealed = {0};
    uint32_t number = 0;

    if (strlen(secret) > PLAIN_MAX) {
        return err_set(err, ERR_BAD_INPUT, "secret: is longer than %d bytes",
                       PLAIN_MAX);
    }
    if (master_keys_derive_own(store, &number, false, kinds[kind].purpose, key,
                               err) != 0) {
        return err_wrap(err, ERR_UNAVAILABLE, "the secret cannot be encrypted");
    }
    seal_with(key, number, name, secret, &sealed);
    memcpy(out->text, META_SECRET_PREFIX, PREFIX_LEN);
    base64_write(sealed.data, sealed.len, out->text + PREFIX_LEN);
    buf_free(&sealed);
    return 0;
}

int secret_store(struct store *store, enum meta_secret_kind kind,
                 const char *name, const char *secret, struct secret *out,
                 struct err *err)
{
    struct meta_secrets state;
    size_t len = strlen(secret);
    int rc;

    if (len < kinds[kind].min || len > kinds[kind].max ||
        secret_is_encrypted(secret)) {
        return err_set(err, ERR_BAD_INPUT,
                       "secret: must have %zu to %zu bytes, and must not begin "
                       "with \"" META_SECRET_PREFIX "\"",
                       kinds[kind].min, kinds[kind].max);
    }
    rc = meta_secrets_get(store->meta, false, &state, err);
    if (rc == 0 && state.begun) {
        return secret_encrypt(store, kind, name, secret, out, err);
    }
    if (rc == 0) {
        memcpy(out->text, secret, len + 1);
    }
    return rc;
}

int secret_read(struct store *store, enum meta_secret_kind kind,
                const char *name, const char *stored, struct secret *out,
                struct err *err)
{
    uint8_t key[MASTER_KEY];
    struct sealed s;
    int rc;

    if (!secret_is_encrypted(stored)) {
        snprintf(out->text, sizeof out->text, "%s", stored);
        return 0;
    }
    rc = parse(stored, &s)
             ? master_keys_derive_own(store, &s.number, false,
                                      kinds[kind].purpose, key, err)
             : err_set(err, ERR_MISMATCH, "it is damaged");
    if (rc == 0) {
        rc = open_with(key, name, s.bytes, s.len, out->text, err);
    }
    return rc == 0 ? 0
                   : err_wrap(err, ERR_UNAVAILABLE,
                              "the stored secret cannot be decrypted");
}

bool secret_is_readable(struct store *store, const char *stored)
{
    struct sealed s;

    return !secret_is_encrypted(stored) ||
           (parse(stored, &s) &&
            master_keys_is_readable(store, MASTER_S3, s.number));
}
