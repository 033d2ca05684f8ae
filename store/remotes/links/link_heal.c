#include "store/remotes/links/link_heal.h"

#include <stdio.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/text.h"
#include "client/s3_client.h"
#include "meta/propose.h"
#include "meta/tables/classes/command_away.h"
#include "meta/tables/objects/meta_cursor.h"
#include "meta/tables/replication/meta_link.h"
#include "object/manifest.h"
#include "object/object_put.h"
#include "object/object_store.h"
#include "store/documents/replica_name.h"
#include "store/documents/s3_replication.h"
#include "store/identity/access.h"
#include "store/jobs/job.h"
#include "store/keys/remote.h"
#include "store/objects/readable.h"
#include "store/objects/run_copy.h"
#include "store/objects/sse.h"
#include "store/remotes/links/link_internal.h"
#include "store/store.h"

#define TRIES_MAX 100 /* a wrong replica fails at its first wrong chunk */
#define STALL_MS 20000
#define OTHER_BYTES "the replica has other bytes than were stored here"

/* One run on its way from one replica. */
struct healing {
    const struct link_heal *h;
    const struct meta_object *o;
    const struct meta_part *run;
    struct manifest m;
    struct store_put *put;
    struct aead_stream *stream; /* NULL if the bytes come as they are stored */
    struct buf segment, chunk;  /* that are being filled */
    uint32_t segments, chunks;  /* that are done */
    bool packed; /* a chunk was compressed, so the ETag must vouch for it */
    struct digest md5;
};

static bool is_gone(const struct link_heal *h)
{
    struct meta_object o = {0};
    int rc =
        meta_listed_get(h->store->meta, h->bucket, h->entry, false, &o, NULL);

    meta_object_free(&o);
    return rc == ERR_NO_KEY || rc == ERR_NO_VERSION;
}

/* Other bytes under the same key and nonces must never reach a drive, so a
 * chunk is verified before it is written. The client resumes after no ERR_IO.
 */
static int end_chunk(struct healing *g, struct err *err)
{
    const struct manifest_chunk *c = &g->m.chunks[g->chunks];
    struct buf *b = &g->chunk;
    bool slice = g->m.slice.bytes > 0;
    int rc = 0;

    if (is_gone(g->h) || (g->h->job != NULL && !job_goes_on(g->h->job))) {
        rc = err_set(err, ERR_CLOSED, "the transfer was stopped");
    } else if (!slice && c->plain > 0 && g->stream == NULL) {
        g->packed = true;
    } else if (crc64nvme(0, b->data, b->len) !=
               (slice ? g->m.slice.crc64 : c->crc64)) {
        rc = err_set(err, ERR_MISMATCH, OTHER_BYTES);
    }
    digest_update(&g->md5, b->data, b->len);
    rc = rc == 0 ? store_put_write(g->put, b->data, b->len, err) : rc;
    g->chunks += rc == 0;
    buf_clear(b);
    return rc == 0 ? 0 : ERR_IO;
}

/* Moves bytes from *@p to @b until that has @size, and returns true then. */
static bool fill(struct buf *b, size_t size, const void **p, size_t *len)
{
    size_t n = size - b->len < *len ? size - b->len : *len;

    buf_append(b, *p, n);
    *p = (const uint8_t *)*p + n;
    *len -= n;
    return b->len == size;
}

static int take_stored(void *arg, const void *p, size_t len, struct err *err)
{
    struct healing *g = arg;
    int rc = 0;

    while (rc == 0 && len > 0 && g->chunks < g->m.count) {
        size_t size = g->m.slice.bytes > 0 ? g->m.slice.bytes
                                           : manifest_plain(&g->m, g->chunks);
        rc = fill(&g->chunk, size, &p, &len) ? end_chunk(g, err) : 0;
    }
    return rc;
}

/* The client hands over no more bytes than were asked for. */
static int take_plain(void *arg, const void *p, size_t len, struct err *err)
{
    struct healing *g = arg;
    struct buf *b = &g->segment;
    int rc = 0;

    while (rc == 0 && len > 0) {
        uint64_t n = g->run->size_bytes - (uint64_t)g->segments * AEAD_SEGMENT;
        if (fill(b, n < AEAD_SEGMENT ? n : AEAD_SEGMENT, &p, &len)) {
            buf_reserve(b, AEAD_TAG);
            aead_stream_seal(g->stream, g->segments++, n < AEAD_SEGMENT,
                             b->data, b->len, b->data);
            rc = take_stored(g, b->data, b->len + AEAD_TAG, err);
            buf_clear(b);
        }
    }
    return rc;
}

static int fetch(struct healing *g, struct s3_client *client, struct s3_get get,
                 struct err *err)
{
    const struct meta_object *o = g->o;
    uint8_t key[2][AEAD_KEY], prefix[AEAD_PREFIX] = {0};
    char part[16];
    const struct http_header sealed = {REPLICA_SEALED_HEADER, part};
    struct sse_how how;
    int rc = 0;

    sse_how_of(o->attrs, o->attrs_len, &how);
    if (how.kind == SSE_C) {
        snprintf(part, sizeof part, "%u", g->run->number - (o->parts > 0));
        get.header = &sealed;
        get.offset = 0;
        get.length = sse_sealed_bytes(get.length);
    } else if (how.kind != SSE_NONE &&
               (rc = sse_unwrap(g->h->store, o->attrs, o->attrs_len, NULL, true,
                                key[0], err)) == 0) {
        bool salted = sse_part_key(key[0], g->run->check, key[1]);
        g->stream = aead_stream_new(key[salted], prefix);
        get.sink = take_plain;
        mem_wipe(key, sizeof key);
    }
    return rc == 0 ? s3_client_get_object(client, &get, err) : rc;
}

static int commit(struct healing *g, struct err *err)
{
    const char *etag = g->o->parts > 0 ? g->run->etag : g->o->etag;
    char md5[2 * DIGEST_MAX + 1];
    uint8_t sum[DIGEST_MAX];
    struct meta_content content;
    int rc;

    text_hex(sum, digest_final(&g->md5, sum), md5);
    rc = g->chunks < g->m.count || (g->packed && !text_ieq(md5, etag))
             ? err_set(err, ERR_MISMATCH, OTHER_BYTES)
             : store_put_commit(g->put, manifest_bytes(&g->m), &content, err);
    if (rc == 0) {
        rc = PROPOSE(g->h->store->meta, err, BODY_RECODE, .body = g->o->body,
                     .part = g->run->number, .run_hi = g->m.id_hi,
                     .run_lo = g->m.id_lo, .content = command_content(&content),
                     .time_ms = clock_real_ms());
    }
    return rc;
}

static int try_replica(struct healing g, const struct link_transfer *t,
                       const struct s3_version *v, struct err *err)
{
    const struct s3_get get = {.bucket = t->rules->bucket,
                               .key = v->key,
                               .version = v->version,
                               .offset = g.run->offset,
                               .length = g.run->size_bytes,
                               .sink = take_stored,
                               .arg = &g};
    const struct object_put_how as = {
        .compress = g.m.shift != 0,
        .policy = g.m.policy,
        .background_bytes = manifest_bytes(&g.m),
        .realm = object_store_realm(t->store->objects, g.m.group)};
    const struct store_put_how how = {.size_bytes = manifest_bytes(&g.m),
                                      .as = &as};
    int rc;

    g.put = store_put_open(t->store, &how);
    digest_init(&g.md5, DIGEST_MD5);
    rc = fetch(&g, t->client, get, err);
    rc = rc == 0 ? commit(&g, err) : rc;
    store_put_close(g.put, rc == 0 || rc == ERR_UNKNOWN);
    aead_stream_free(g.stream);
    digest_free(&g.md5);
    buf_free(&g.segment);
    buf_free(&g.chunk);
    return rc;
}

/* Not every store keeps ids or ETags, so any version of the right size may be
 * the replica. Those with the right ETag are tried first. */
static int try_remote(const struct healing *g,
                      const struct s3_replication *rules, const char *name,
                      struct err *err)
{
    const struct meta_owed owed = {.key = g->h->entry->name};
    struct link_transfer t = {g->h->store, .rules = rules, .owed = &owed};
    struct s3_versions all = {.count = 0};
    unsigned tries = 0;
    int rc = remote_connect(t.store, name, STALL_MS, &t.client, err);

    rc = rc == 0 ? link_list_key(&t, &all, err) : rc;
    rc = rc == 0 ? err_set(err, ERR_NOT_FOUND, "it has no replica") : rc;
    for (size_t i = 0; i < 2 * all.count && rc != 0 && rc != ERR_TIMEOUT; i++) {
        const struct s3_version *v = &all.items[i % all.count];
        if (v->etag != NULL && v->size == g->o->size_bytes &&
            link_is_etag(v->etag, g->o->etag) == (i < all.count) &&
            tries++ < TRIES_MAX) {
            rc = try_replica(*g, &t, v, err);
        }
    }
    s3_versions_free(&all);
    s3_client_free(t.client);
    return rc != 0 ? err_wrap(err, rc, "not fetched from %s", name) : 0;
}

static int heal_run(struct link_heal *h, struct healing *g, struct err *err)
{
    const struct meta_object run = {.manifest = g->run->manifest,
                                    .manifest_len = g->run->manifest_len};
    struct access_bucket *b = NULL;
    bool silent = false;
    int rc = readable_check(h->store, &run, UINT64_MAX, false, &silent, err);

    if (rc != ERR_UNAVAILABLE || (silent && !h->force) ||
        command_is_away(run.manifest, run.manifest_len)) {
        return rc;
    }
    rc = manifest_decode(run.manifest, run.manifest_len, &g->m, err);
    rc = rc == 0 ? access_bucket(h->store, h->bucket, &b, err) : rc;
    if (rc == 0 && b->links == NULL) {
        rc = err_set(err, ERR_NOT_FOUND, "the bucket has no link");
    } else if (rc == 0) {
        const char *third = b->links->options.previous; /* of three sites */
        rc = try_remote(g, b->links, b->links->remote, err);
        rc = rc != 0 && *third != '\0' ? try_remote(g, b->links, third, err)
                                       : rc;
    }
    h->healed = h->healed || rc == 0;
    access_bucket_free(b);
    manifest_free(&g->m);
    return rc;
}

int link_heal(struct link_heal *h, struct err *err)
{
    struct meta_object o = {0};
    int rc = meta_listed_get_whole(h->store->meta, h->bucket, h->entry, true,
                                   &o, err);

    for (uint32_t i = 0; rc == 0 && i < run_count(&o); i++) {
        struct meta_part run = {0};
        rc = run_get(h->store, &o, i, &run, err);
        rc = rc == 0 ? heal_run(h, &(struct healing){h, &o, .run = &run}, err)
                     : rc;
        meta_part_free(&run);
    }
    meta_object_free(&o);
    return rc == 0 || is_gone(h) ? 0 : rc;
}
