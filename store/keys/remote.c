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
#include "crypto/tls/ca_bundle.h"
#include "meta/command/revision.h"
#include "meta/meta.h"
#include "meta/propose.h"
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

int remote_read_ca(const char *field, const char *text, const char *url,
                   struct buf *out, struct err *err)
{
    if (text[0] == '\0') {
        buf_str(out, "");
        return 0;
    }
    if (strncasecmp(url, "http:", strlen("http:")) == 0) {
        return err_set(err, ERR_BAD_INPUT, "%s: needs a URL with https", field);
    }
    return ca_bundle_of_text(text, out, err) == 0
               ? 0
               : err_wrap(err, ERR_BAD_INPUT, "%s", field);
}

static struct command_remote fields_of(const struct meta_remote *r)
{
    return (struct command_remote){.name = bytes_of(r->name),
                                   .url = bytes_of(r->url),
                                   .region = bytes_of(r->region),
                                   .access_key = bytes_of(r->access_key),
                                   .secret = bytes_at(r->secret, r->secret_len),
                                   .users = bytes_of(r->users)};
}

void remote_put_command(const struct meta_remote *old,
                        const struct meta_remote *r, uint64_t time_ms,
                        struct buf *out)
{
    const struct command_remote before = fields_of(old), after = fields_of(r);
    size_t start = out->len;
    uint8_t basis[META_BASIS];

    command_remote_basis(&before, bytes_of(old->ca), basis);
    command_remote_put(out, &after, r->ca, time_ms);
    command_add_more(out, start, &(struct command_more){.basis = basis});
}

int remote_change(struct store *store, const char *name,
                  remote_attempt_fn *attempt, void *arg, struct err *err)
{
    bool overtaken = false;
    int rc = 0;

    for (unsigned i = 0; revision_retry_if(i, overtaken, &rc, err); i++) {
        struct meta_remote stored = {0};

        overtaken = false;
        rc = meta_remote_get(store->meta, name, &stored, err);
        if (rc == 0 || rc == ERR_NOT_FOUND) {
            rc = attempt(arg, &stored, &overtaken, err);
        }
        meta_remote_free(&stored);
    }
    return rc;
}

int remote_recorded(struct store *store, const char *remote, const char *bucket,
                    struct remote_marks *out, struct err *err)
{
    return meta_remote_marks(store->meta, remote, bucket, out->of, REMOTE_MARKS,
                             err);
}

static bool same_marks(const struct remote_marks *a,
                       const struct remote_marks *b)
{
    return memcmp(a, b, sizeof *a) == 0;
}

static struct remote_marks *row_of(struct remote_basis *b, const char *bucket)
{
    return bucket[0] == '\0' ? &b->store : &b->bucket;
}

static struct command_bytes encode_marks(const struct remote_marks *m,
                                         uint8_t out[sizeof *m])
{
    for (size_t i = 0; i < REMOTE_MARKS; i++) {
        store_u64(out + 8 * i, m->of[i]);
    }
    return bytes_at(out, sizeof *m);
}

/* Reads the marks of @b. Returns ERR_PRECONDITION if @stored, which is zeroed
 * for a removed remote, no longer has the address of @b. */
static int read_marks(struct store *store, const struct meta_remote *stored,
                      struct remote_basis *b, const char *bucket,
                      struct err *err)
{
    int rc;

    if (stored->name == NULL || strcmp(stored->url, b->url) != 0) {
        return err_set(
            err, ERR_PRECONDITION,
            "the remote was removed or got another address meanwhile");
    }
    rc = remote_recorded(store, b->remote, "", &b->store, err);
    return rc == 0 && bucket[0] != '\0'
               ? remote_recorded(store, b->remote, bucket, &b->bucket, err)
               : rc;
}

static int read_basis(struct store *store, struct remote_basis *b,
                      const char *bucket, struct err *err)
{
    struct meta_remote stored = {0};
    int rc = meta_remote_get(store->meta, b->remote, &stored, err);

    if (rc == 0 || rc == ERR_NOT_FOUND) {
        rc = read_marks(store, &stored, b, bucket, err);
    }
    meta_remote_free(&stored);
    return rc;
}

/* The store's row has none of the marks that only a bucket has. */
static struct remote_marks as_row(const char *bucket, struct remote_marks m)
{
    for (size_t i = MARK_SITE; i <= MARK_NAMING && bucket[0] == '\0'; i++) {
        m.of[i] = 0;
    }
    return m;
}

static int propose_marks(struct store *store, struct remote_basis *b,
                         const char *bucket, const struct remote_marks *m,
                         const struct command_actor *actor, struct err *err)
{
    uint8_t of_store[sizeof *m], before[sizeof *m], after[sizeof *m];
    uint8_t basis[META_BASIS];
    struct buf command = {0};

    if (actor == NULL && same_marks(row_of(b, bucket), m)) {
        return 0;
    }
    command_marks_basis(bytes_of(b->url), encode_marks(&b->store, of_store),
                        encode_marks(row_of(b, bucket), before), sizeof *m,
                        basis);
    COMMAND(&command, REMOTE_IDENTITY, .name = bytes_of(b->remote),
            .bucket = bytes_of(bucket), .marks = encode_marks(m, after));
    command_add_more(&command, 0, &(struct command_more){.basis = basis});
    command_add_actor(&command, 0, actor);
    return propose_and_free(store->meta, &command, err);
}

int remote_record(struct store *store, struct remote_basis *basis,
                  const char *bucket, struct remote_marks m, struct err *err)
{
    struct remote_basis now = *basis;
    int rc;

    m = as_row(bucket, m);
    rc = read_basis(store, &now, bucket, err);
    if (rc == 0 && !(same_marks(&now.store, &basis->store) &&
                     same_marks(&now.bucket, &basis->bucket))) {
        rc = err_set(err, ERR_PRECONDITION, "the marks have changed meanwhile");
    }
    rc = rc == 0 ? propose_marks(store, basis, bucket, &m, NULL, err) : rc;
    if (rc == 0) {
        *row_of(basis, bucket) = m;
    }
    return rc;
}

/* The arguments of remote_change_marks. */
struct marks_change {
    struct store *store;
    const struct meta_remote *remote;
    const char *bucket;
    remote_marks_fn *change;
    const void *arg;
    const struct command_actor *actor;
};

static int attempt_marks(void *arg, const struct meta_remote *stored,
                         bool *overtaken, struct err *err)
{
    const struct marks_change *c = arg;
    struct remote_basis basis = {.remote = c->remote->name,
                                 .url = c->remote->url};
    struct remote_marks m;
    int rc = read_marks(c->store, stored, &basis, c->bucket, err);

    if (rc != 0) {
        return rc;
    }
    m = *row_of(&basis, c->bucket);
    c->change(c->arg, &m);
    m = as_row(c->bucket, m);
    rc = propose_marks(c->store, &basis, c->bucket, &m, c->actor, err);
    *overtaken = rc == ERR_PRECONDITION;
    return rc;
}

int remote_change_marks(struct store *store, const struct meta_remote *r,
                        const char *bucket, remote_marks_fn *change,
                        const void *arg, const struct command_actor *actor,
                        struct err *err)
{
    struct marks_change c = {store, r, bucket, change, arg, actor};

    return remote_change(store, r->name, attempt_marks, &c, err);
}

void remote_replace_marks(const void *marks, struct remote_marks *m)
{
    *m = *(const struct remote_marks *)marks;
}
