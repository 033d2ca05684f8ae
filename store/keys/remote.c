#include "store/keys/remote.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/wire.h"
#include "client/http_client.h"
#include "client/http_endpoint.h"
#include "client/s3_client.h"
#include "crypto/ca_bundle.h"
#include "meta/meta.h"
#include "meta/tables/replication/command_link.h"
#include "meta/tables/replication/meta_link.h"
#include "store/keys/secret.h"
#include "store/store.h"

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

static bool may_change(void *store, struct err *why)
{
    return store_may_send(store, why);
}

int remote_client_to_try(struct store *store, const struct meta_remote *r,
                         const char *how, uint64_t answer_ms,
                         struct s3_client **out, struct err *err)
{
    const struct http_remote_trust trust = {.ca = r->ca, .how = how};
    char secret[META_SECRET_KEY_MAX + 1];
    struct s3_client_options o = {.endpoint = r->url,
                                  .region = r->region,
                                  .access_key = r->access_key,
                                  .secret_key = secret,
                                  .remote = &trust,
                                  .attempts_max = 1,
                                  .may_change = may_change,
                                  .may_change_arg = store,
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

int remote_client(struct store *store, const struct meta_remote *r,
                  uint64_t answer_ms, struct s3_client **out, struct err *err)
{
    char *how = mem_printf("to godwit remote trust %s --remote-ca", r->name);
    int rc = remote_client_to_try(store, r, how, answer_ms, out, err);

    if (rc == 0) {
        remote_guard(store, r, *out);
    }
    free(how);
    return rc;
}

int remote_connect(struct store *store, const char *name, uint64_t answer_ms,
                   struct s3_client **out, struct err *err)
{
    struct meta_remote r = {0};
    int rc = meta_remote_get(store->meta, name, &r, err);

    if (rc == 0) {
        rc = remote_client(store, &r, answer_ms, out, err);
    }
    meta_remote_free(&r);
    return rc;
}

int remote_read_ca(struct store *store, const char *field, const char *text,
                   const char *url, struct buf *out, struct err *err)
{
    if (text[0] == '\0') {
        buf_str(out, "");
        return 0;
    }
    if (strncasecmp(url, "http:", strlen("http:")) == 0) {
        return err_set(err, ERR_BAD_INPUT, "%s: needs a URL with https", field);
    }
    if (meta_format(store->meta) < META_FORMAT_REMOTE_CA) {
        return err_set(err, ERR_PRECONDITION,
                       "%s: all servers of the cluster must be upgraded first",
                       field);
    }
    return ca_bundle_of_text(text, out, err) == 0
               ? 0
               : err_wrap(err, ERR_BAD_INPUT, "%s", field);
}

void remote_put_command(const struct meta_remote *r, uint64_t time_ms,
                        struct buf *out)
{
    const struct command_remote c = {
        .name = bytes_of(r->name),
        .url = bytes_of(r->url),
        .region = bytes_of(r->region),
        .access_key = bytes_of(r->access_key),
        .secret = bytes_at(r->secret, r->secret_len),
        .users = bytes_of(r->users)};

    command_remote_put(out, &c, r->ca, time_ms);
}

int remote_recorded(struct store *store, const char *remote, const char *bucket,
                    struct remote_marks *out, struct err *err)
{
    return meta_remote_marks(store->meta, remote, bucket, out->of, REMOTE_MARKS,
                             err);
}

int remote_record(struct store *store, const char *remote, const char *bucket,
                  struct remote_marks m, const struct command_actor *actor,
                  struct err *err)
{
    uint8_t row[sizeof m];
    struct remote_marks old = {{0}};
    struct buf command = {0};
    int rc = remote_recorded(store, remote, bucket, &old, err);

    for (size_t i = 0; i < REMOTE_MARKS; i++) {
        if (bucket[0] == '\0' && i >= MARK_SITE && i <= MARK_NAMING) {
            m.of[i] = 0;
        }
        store_u64(row + 8 * i, m.of[i]);
    }
    COMMAND(&command, REMOTE_IDENTITY, .name = bytes_of(remote),
            .bucket = bytes_of(bucket), .marks = bytes_at(row, sizeof row));
    command_add_actor(&command, 0, actor);
    if (rc == 0 && meta_format(store->meta) >= META_FORMAT_MARKS &&
        (actor != NULL || memcmp(&old, &m, sizeof m) != 0)) {
        rc = meta_propose_wait(store->meta, &command, NULL, err);
    }
    buf_free(&command);
    return rc;
}
