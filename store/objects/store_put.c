#include "store/objects/store_put.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/threads/pool.h"
#include "base/threads/workers.h"
#include "erasure/geometry.h"
#include "meta/meta.h"
#include "object/object_put.h"
#include "object/object_store.h"
#include "store/objects/bucket_rules.h"
#include "store/objects/bundle.h"
#include "store/objects/recode_note.h"
#include "store/objects/run_end.h"
#include "store/objects/sse.h"
#include "store/store.h"

#define BUFFER_WAIT_MS 30000
#define CHUNK_MIN ((uint32_t)16 << 10)
/* A chunk has at most one part in this many of the pool's budget, so that
 * several puts can each fill one while others are written. */
#define BUDGET_SHARE 16

struct store_put {
    struct store *store;
    struct sse *sse;
    uint64_t added;
    size_t row_bytes;
    struct buf row;         /* of a small object, instead of all below */
    struct object_put *put; /* NULL: the bytes go into the row */
    bool committed;
    uint32_t room;  /* bytes of a chunk as it is written */
    uint8_t *chunk; /* that is filled; of the pool */
    uint32_t filled;
    struct buf manifest;
    char ruled_by[META_BUCKET_MAX + 1]; /* the bucket of @rule, or "" */
    struct bucket_rule rule;

    /* Of bytes that may share a chunk. */
    const char *bucket, *key; /* NULL: they may not */
    uint8_t *held;            /* their chunk; of the pool. NULL: see row */
    uint32_t held_room;
    uint64_t held_crc64;     /* valid if body.crc64 points here */
    struct bundle_body body; /* its bundle: that they are in */
    struct meta_content *content;
    struct err *err;
    struct store_put_then *then;
    struct work work;
};

static uint32_t plain_room(bool encrypted, uint32_t room)
{
    return encrypted ? sse_room(room) : room;
}

/* Plain bytes that a chunk takes. */
static uint32_t chunk_bytes(const struct store_put *p)
{
    return plain_room(p->sse != NULL, p->room);
}

uint32_t store_put_chunk_room(const struct store *store, bool encrypted,
                              uint64_t size_bytes)
{
    size_t share = pool_budget(store->pool) / BUDGET_SHARE;
    uint32_t room = GEOMETRY_CHUNK_MAX;

    while (room > CHUNK_MIN &&
           (room > share || plain_room(encrypted, room / 2) >= size_bytes)) {
        room /= 2;
    }
    return room;
}

struct store_put *store_put_open(struct store *store,
                                 const struct store_put_how *how)
{
    struct store_put *p = mem_alloc(sizeof *p);
    bool small = how->size_bytes == 0 ||
                 (how->sse == NULL && how->size_bytes <= META_INLINE_MAX);

    p->store = store;
    p->sse = how->sse;
    p->room = store_put_chunk_room(store, how->sse != NULL, how->size_bytes);
    if (how->as != NULL) {
        p->put = object_put_open_as(store->objects, how->as);
    } else if (!small) {
        p->put =
            bucket_put_open(store, how->bucket, how->sse != NULL, &p->rule);
        snprintf(p->ruled_by, sizeof p->ruled_by, "%s", how->bucket);
    } else {
        p->row_bytes = (size_t)how->size_bytes;
    }
    if (how->key != NULL && bundle_wanted(store, BUNDLE_BODY_MIN)) {
        p->bucket = how->bucket;
        p->key = how->key;
    }
    return p;
}

static size_t buffer_bytes(const struct store_put *p)
{
    return object_buffer_bytes(p->store->objects, p->room);
}

int store_put_room(struct store_put *p, uint8_t **out, size_t *room,
                   struct err *err)
{
    if (p->put == NULL) {
        /* No more than it takes: a batch has a thousand of them at once. */
        CHECK(p->row.len < p->row_bytes);
        *room = p->row_bytes - p->row.len;
        buf_reserve(&p->row, *room);
        *out = p->row.data + p->row.len;
        return 0;
    }
    if (p->chunk == NULL) {
        p->chunk =
            pool_get_block(p->store->pool, buffer_bytes(p), BUFFER_WAIT_MS);
        if (p->chunk == NULL) {
            return err_set(err, ERR_BUSY,
                           "timed out waiting for a free buffer");
        }
    }
    *out = p->chunk + p->filled;
    *room = chunk_bytes(p) - p->filled;
    return 0;
}

int store_put_chunk(struct store_put *p, uint8_t *chunk, uint32_t room,
                    uint32_t len, const uint64_t *crc64, struct err *err)
{
    uint32_t stored;
    int rc = 0;

    CHECK(p->held == NULL);
    stored = p->sse != NULL ? sse_seal(p->sse, chunk, len) : len;
    crc64 = p->sse == NULL ? crc64 : NULL; /* it is that of the plaintext */
    if (p->key != NULL && bundle_wanted(p->store, stored)) {
        p->held = chunk;
        p->held_room = room;
        p->held_crc64 = crc64 != NULL ? *crc64 : 0;
        p->body.crc64 = crc64 != NULL ? &p->held_crc64 : NULL;
        p->body.len = stored;
    } else {
        rc = object_put_write(p->put, chunk, room, stored, crc64, err);
    }
    p->added += rc == 0 ? len : 0;
    return rc;
}

static int end_chunk(struct store_put *p, struct err *err)
{
    int rc = store_put_chunk(p, p->chunk, p->room, p->filled, NULL, err);

    if (rc == 0) {
        p->chunk = NULL; /* taken */
        p->filled = 0;
    }
    return rc;
}

int store_put_add(struct store_put *p, size_t len, struct err *err)
{
    if (p->put == NULL) {
        CHECK(len <= p->row_bytes - p->row.len);
        p->row.len += len;
        p->added += len;
        return 0;
    }
    CHECK(len <= chunk_bytes(p) - p->filled);
    p->filled += (uint32_t)len;
    return p->filled == chunk_bytes(p) ? end_chunk(p, err) : 0;
}

int store_put_write(struct store_put *p, const void *bytes, size_t len,
                    struct err *err)
{
    const uint8_t *from = bytes;

    while (len > 0) {
        uint8_t *to;
        size_t room;
        int rc = store_put_room(p, &to, &room, err);
        if (rc == 0) {
            room = room < len ? room : len;
            memcpy(to, from, room);
            rc = store_put_add(p, room, err);
        }
        if (rc != 0) {
            return rc;
        }
        from += room;
        len -= room;
    }
    return 0;
}

/* The bytes by themselves: in chunks, or the row. */
static int commit_alone(struct store_put *p, uint64_t bytes,
                        struct meta_content *content, struct err *err)
{
    int rc = 0;

    *content =
        (struct meta_content){.size_bytes = sse_plain_size(p->sse, bytes)};
    if (p->put == NULL) {
        content->inline_bytes = bytes > 0 ? p->row.data : NULL;
        return 0;
    }
    if (p->held != NULL) {
        rc = object_put_write(p->put, p->held, p->held_room, p->body.len,
                              p->body.crc64, err);
        p->held = rc == 0 ? NULL : p->held;
    }
    if (rc == 0) {
        rc = object_put_commit(p->put, sse_stored_size(p->sse, bytes),
                               &p->manifest, err);
    }
    p->committed = rc == 0;
    content->manifest = p->manifest.data;
    content->manifest_len = p->manifest.len;
    return rc;
}

int store_put_commit(struct store_put *p, uint64_t bytes,
                     struct meta_content *content, struct err *err)
{
    int rc = p->filled > 0 ? end_chunk(p, err) : 0;

    CHECK(rc != 0 || p->added == bytes);
    return rc == 0 ? commit_alone(p, bytes, content, err) : rc;
}

/* ---- sharing a chunk ---- */

static void end_alone(struct store_put *p)
{
    int rc = commit_alone(p, p->added, p->content, p->err);

    p->then->done(p->then, rc);
}

static void alone_in_worker(struct work *w)
{
    end_alone(LIST_OF(w, struct store_put, work));
}

static void on_turn(struct bundle_body *body, int status, const struct err *err)
{
    struct store_put *p = LIST_OF(body, struct store_put, body);

    /* What fits into a row needs no drives. Another worker goes on, as others
     * wait for this one. */
    if (status == ERR_BUSY || (status != 0 && p->held == NULL)) {
        p->work.fn = alone_in_worker;
        if (workers_run(p->store->workers, &p->work)) {
            return;
        }
    }
    if (status != 0) {
        err_set(p->err, status, "%s", err->text);
    } else if (body->bundle == NULL) {
        end_alone(p);
        return;
    } else {
        bundle_manifest(body, &p->manifest);
        *p->content = (struct meta_content){
            .size_bytes = sse_plain_size(p->sse, p->added),
            .manifest = p->manifest.data,
            .manifest_len = p->manifest.len};
    }
    p->then->done(p->then, status);
}

/* False: the bucket's rules are unknown. Only a worker may read them. */
static bool choose_kind(struct store_put *p, bool works)
{
    struct bucket_rule rule;

    if (works ? bucket_rules_get(p->store, p->bucket, &rule, NULL) != 0
              : !bucket_rules_known(p->store, p->bucket, &rule)) {
        return false;
    }
    p->body.kind = (struct bundle_kind){
        .policy = rule.policy,
        .realm = rule.realm,
        .partition = meta_partition_of(p->store->meta, p->bucket, p->key),
        .compress = rule.compress && p->sse == NULL};
    return true;
}

bool store_put_commit_then(struct store_put *p, uint64_t bytes,
                           struct meta_content *content, struct err *err,
                           struct store_put_then *then, bool works)
{
    bool shares = p->held != NULL || (p->put == NULL && p->key != NULL &&
                                      bundle_wanted(p->store, bytes));

    /* Alone, the bytes follow the rules with which the put was opened. */
    if (!shares || !choose_kind(p, works)) {
        if (works) {
            then->done(then, store_put_commit(p, bytes, content, err));
        }
        return works;
    }
    CHECK(p->added == bytes);
    p->content = content;
    p->err = err;
    p->then = then;
    p->body.done = on_turn;
    p->body.bytes = p->held != NULL ? p->held : p->row.data;
    p->body.len = p->held != NULL ? p->body.len : (uint32_t)p->row.len;
    p->body.always = p->held == NULL; /* else all go into rows, and none meet */
    return bundle_put(p->store->bundler, &p->body, works);
}

bool store_put_is_shared(const struct store_put *p)
{
    return p != NULL && p->body.bundle != NULL;
}

int store_put_again(struct store_put *p, struct meta_content *content,
                    struct err *err)
{
    CHECK(p->body.bundle != NULL);
    bundle_close(p->body.bundle, p->body.len, false);
    p->body.bundle = NULL;
    buf_clear(&p->manifest);
    return commit_alone(p, p->added, content, err);
}

void store_put_close(struct store_put *p, bool stored)
{
    if (p == NULL) {
        return;
    }
    if (p->chunk != NULL) {
        pool_put(p->store->pool, p->chunk, buffer_bytes(p));
    }
    if (p->held != NULL) {
        pool_put(p->store->pool, p->held,
                 object_buffer_bytes(p->store->objects, p->held_room));
    }
    if (p->body.bundle != NULL) {
        bundle_close(p->body.bundle, p->body.len, stored);
    }
    if (p->committed) {
        run_end_put(p->store, p->put, stored);
    } else if (p->put != NULL) {
        object_put_abort(p->put);
    }
    if (p->committed && stored && p->ruled_by[0] != '\0') {
        recode_again_if_changed(p->store, p->ruled_by, &p->rule);
    }
    buf_wipe(&p->row);
    buf_free(&p->manifest);
    free(p);
}

/* A run of shards that nothing will name. */
struct drop {
    struct work work;
    struct store_put *put;
};

static void drop_in_worker(struct work *w)
{
    struct drop *d = LIST_OF(w, struct drop, work);

    store_put_close(d->put, false);
    free(d);
}

void store_put_drop(struct store_put *p)
{
    struct drop *d = mem_alloc(sizeof *d);

    d->work.fn = drop_in_worker;
    d->put = p;
    if (!workers_run(p->store->workers, &d->work)) {
        drop_in_worker(&d->work);
    }
}
