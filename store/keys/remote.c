#include "store/keys/remote.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "client/http_endpoint.h"
#include "client/s3_client.h"
#include "meta/read/meta_link.h"
#include "store/keys/secret.h"

#define INFO "godwit remote secret 1"
#define CONNECT_MS 5000

int remote_seal(struct store *store, const char *name, const char *secret,
                struct buf *out, struct err *err)
{
    size_t len = strlen(secret);

    return len == 0 || len > META_SECRET_KEY_MAX
               ? err_set(err, ERR_BAD_INPUT, "secret: must have 1 to %d bytes",
                         META_SECRET_KEY_MAX)
               : secret_seal(store, INFO, name, secret, out, err);
}

int remote_secret(struct store *store, const struct meta_remote *r,
                  char out[META_SECRET_KEY_MAX + 1], struct err *err)
{
    int rc = secret_open(store, INFO, r->name, r->secret, r->secret_len, out,
                         META_SECRET_KEY_MAX, err);

    return rc == ERR_MISMATCH ? err_wrap(err, rc, "%s", r->name) : rc;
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
