#include "store/events/event_password.h"

#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/text.h"
#include "base/wire.h"
#include "crypto/aead.h"
#include "meta/command/event.h"
#include "store/keys/master_keys.h"

#define PURPOSE "godwit event password 1"
#define HEAD (sizeof(uint32_t) + AEAD_NONCE)
#define SEALED_MAX (HEAD + BROKER_PASSWORD_MAX + AEAD_TAG)

_Static_assert(TEXT_BASE64_MAX(SEALED_MAX) <= EVENT_SEALED_MAX,
               "the catalogue takes the longest password");

int event_password_seal(struct store *store, const struct broker_url *url,
                        const char *password, char **secret, struct err *err)
{
    uint8_t key[MASTER_KEY], sealed[SEALED_MAX];
    char text[TEXT_BASE64_MAX(SEALED_MAX)];
    size_t len = strlen(password);
    uint32_t number = 0;
    int rc;

    if (len == 0) {
        *secret = mem_strdup(EVENT_PASSWORD_NONE);
        return 0;
    }
    if (len > BROKER_PASSWORD_MAX || text_has_control(password, len)) {
        return err_set(err, ERR_BAD_INPUT,
                       "password: it must be one line of at most %d bytes",
                       BROKER_PASSWORD_MAX);
    }
    rc = master_keys_derive(store, MASTER_S3, &number, true, PURPOSE, key, err);
    if (rc != 0) {
        return err_wrap(err, rc, "password: it cannot be encrypted");
    }
    store_u32(sealed, number);
    rng_bytes(sealed + sizeof number, AEAD_NONCE);
    aead_seal(key, sealed + sizeof number, url->login, strlen(url->login),
              password, len, sealed + HEAD);
    mem_wipe(key, sizeof key);
    *secret = mem_strdup(text_base64(sealed, HEAD + len + AEAD_TAG, text));
    return 0;
}

int event_password_open(struct store *store, const struct broker_url *url,
                        const char *secret, char out[BROKER_PASSWORD_MAX + 1],
                        struct err *err)
{
    uint8_t key[MASTER_KEY], sealed[EVENT_SEALED_MAX];
    size_t len = strlen(secret);
    uint32_t number;
    int rc;

    if (strcmp(secret, EVENT_PASSWORD_NONE) == 0) {
        out[0] = '\0';
        return 0;
    }
    if (len > EVENT_SEALED_MAX || !text_unbase64(secret, len, sealed, &len) ||
        len <= HEAD + AEAD_TAG || len > SEALED_MAX) {
        return err_set(err, ERR_MISMATCH, "the stored password is damaged");
    }
    number = load_u32(sealed);
    rc = master_keys_derive(store, MASTER_S3, &number, true, PURPOSE, key, err);
    if (rc == 0) {
        rc = aead_open(key, sealed + sizeof number, url->login,
                       strlen(url->login), sealed + HEAD, len - HEAD, out, err);
        mem_wipe(key, sizeof key);
    }
    if (rc != 0) {
        return err_wrap(err, rc, "the password cannot be decrypted");
    }
    out[len - HEAD - AEAD_TAG] = '\0';
    return 0;
}
