#include "store/keys/remote.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/wire.h"
#include "client/http_endpoint.h"
#include "client/s3_client.h"
#include "crypto/aead.h"
#include "meta/read/meta_link.h"
#include "store/keys/master_keys.h"

#define INFO "godwit remote secret 1"
#define HEAD (sizeof(uint32_t) + AEAD_NONCE)
#define CONNECT_MS 5000

int remote_seal(struct store *store, const char *name, const char *secret,
                struct buf *out, struct err *err)
{
    uint8_t key[MASTER_KEY], sealed[HEAD + META_SECRET_KEY_MAX + AEAD_TAG];
    size_t len = strlen(secret);
    uint32_t number = 0;
    int rc;

    if (len == 0 || len > META_SECRET_KEY_MAX) {
        return err_set(err, ERR_BAD_INPUT, "secret: must have 1 to %d bytes",
                       META_SECRET_KEY_MAX);
    }
    rc = master_keys_derive(store, MASTER_S3, &number, true, INFO, key, err);
    if (rc != 0) {
        return rc;
    }
    store_u32(sealed, number);
    rng_bytes(sealed + sizeof number, AEAD_NONCE);
    aead_seal(key, sealed + sizeof number, name, strlen(name), secret, len,
              sealed + HEAD);
    mem_wipe(key, sizeof key);
    buf_append(out, sealed, HEAD + len + AEAD_TAG);
    return 0;
}

int remote_secret(struct store *store, const struct meta_remote *r,
                  char out[META_SECRET_KEY_MAX + 1], struct err *err)
{
    uint8_t key[MASTER_KEY];
    uint32_t number;
    size_t len;
    int rc;

    if (r->secret_len <= HEAD + AEAD_TAG ||
        r->secret_len > HEAD + META_SECRET_KEY_MAX + AEAD_TAG) {
        return err_set(err, ERR_MISMATCH, "%s: its secret is damaged", r->name);
    }
    len = r->secret_len - HEAD - AEAD_TAG;
    number = load_u32(r->secret);
    rc = master_keys_derive(store, MASTER_S3, &number, true, INFO, key, err);
    if (rc == 0) {
        rc = aead_open(key, r->secret + sizeof number, r->name, strlen(r->name),
                       r->secret + HEAD, len + AEAD_TAG, out, err);
        out[len] = '\0';
        mem_wipe(key, sizeof key);
    }
    return rc;
}

/* What is sent is sealed on its way, unless it stays on this machine. */
static int judge_url(const char *url, struct err *err)
{
    struct http_endpoint e;
    int rc = http_endpoint_parse(url, &e, err);

    if (rc != 0) {
        return err_wrap(err, ERR_BAD_INPUT, "url");
    }
    if (!e.tls && !http_endpoint_is_loopback(&e)) {
        rc =
            err_set(err, ERR_BAD_INPUT,
                    "url: must use https, unless the store is on this machine");
    }
    http_endpoint_free(&e);
    return rc;
}

int remote_client(struct store *store, const struct meta_remote *r,
                  uint64_t answer_ms, struct s3_client **out, struct err *err)
{
    char secret[META_SECRET_KEY_MAX + 1];
    struct s3_client_options o = {.endpoint = r->url,
                                  .region = r->region,
                                  .access_key = r->access_key,
                                  .secret_key = secret,
                                  .attempts_max = 1,
                                  .connect_timeout_ms = CONNECT_MS,
                                  .stall_timeout_ms = answer_ms};
    int rc = judge_url(r->url, err);

    if (rc == 0) {
        rc = remote_secret(store, r, secret, err);
    }
    if (rc == 0) {
        rc = s3_client_new(&o, out, err);
        mem_wipe(secret, sizeof secret);
    }
    return rc;
}
