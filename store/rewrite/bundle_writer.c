#include "store/rewrite/bundle_writer.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/monitor/metrics.h"
#include "base/threads/pool.h"
#include "crypto/digest.h"
#include "meta/command/partition.h"
#include "meta/format.h"
#include "meta/meta.h"
#include "meta/tables/objects/command_bundle.h"
#include "meta/tables/objects/command_object.h"
#include "meta/tables/objects/meta_bundle.h"
#include "object/manifest.h"
#include "object/object_gc.h"
#include "object/object_get.h"
#include "object/object_index.h"
#include "object/object_put.h"
#include "object/object_store.h"
#include "store/jobs/job.h"
#include "store/jobs/set_aside.h"
#include "store/objects/bundle_fill.h"
#include "store/objects/run_end.h"
#include "store/store.h"

#define BUFFER_WAIT_MS 30000
/* Between two chunks on full drives: each takes of their reserve, and frees
 * twice as much only when its garbage is collected. */
#define FULL_WAIT_MS ((uint64_t)10000)

struct bundle_writer {
    struct bundle_work *work;
    struct store *store;
    /* Writes nothing, but lets the writer count as a write in progress. */
    struct object_put *token;
    struct bundle_fill fill;
    uint8_t *chunk; /* of the pool, for BUNDLE_BYTES_MAX; or NULL */
    bool stuck;     /* nothing can be written now */
    struct command_bundled bodies[META_BUNDLE_BODIES_MAX];
};

static size_t buffer_bytes(const struct bundle_writer *w)
{
    return object_buffer_bytes(w->store->objects, BUNDLE_BYTES_MAX);
}

/* ---- writing ---- */

/* Shards may be missing, or on other drives for now, when drives are away: as
 * for any put, the write quorum has stored them, and repair does the rest. But
 * what can be read must be good. */
static void on_defect(void *arg, enum object_defect defect,
                      const struct shard_key *key, uint16_t drive,
                      const char *why)
{
    (void)key;
    if (defect == OBJECT_SHARD_CORRUPT || defect == OBJECT_MANIFEST_BAD) {
        err_set(arg, ERR_CORRUPT,
                "could not verify a new shard on drive %u: %s", (unsigned)drive,
                why);
    }
}

/* Is every shard good that can be read? */
static int check_it(const struct bundle_writer *w, const struct buf *run,
                    struct err *err)
{
    struct err bad = {{0}};

    object_verify(w->store->objects, run->data, run->len, false, on_defect,
                  &bad);
    return bad.text[0] != '\0' ? err_set(err, ERR_CORRUPT, "%s", bad.text) : 0;
}

/* Stores the index of the new chunk @m, which is the command that names it, and
 * proposes that command. Without an index, or with servers that could not read
 * one, the old chunks are kept for backups. */
static int propose(struct bundle_writer *w, const struct manifest *m,
                   const struct meta_content *content, struct err *err)
{
    struct store *store = w->store;
    struct buf command = {0};
    int rc;

    COMMAND(&command, BUNDLE_REWRITE, .content = command_content(content),
            .bodies = COMMAND_LIST(w->bodies, w->fill.count),
            .time_ms = clock_real_ms());
    if (!object_index_put(store->objects, m, &command, w->work->full)) {
        buf_clear(&command);
        COMMAND(&command, BUNDLE_MOVE, .content = command_content(content),
                .bodies = COMMAND_LIST(w->bodies, w->fill.count),
                .time_ms = clock_real_ms());
    }
    rc = meta_propose_wait(store->meta, &command, NULL, err);
    if (rc != 0 && rc != ERR_UNKNOWN) {
        object_index_delete(store->objects, m);
    }
    buf_free(&command);
    return rc;
}

/* Let the catalogue name the new chunk. ERR_PRECONDITION: nobody is left. */
static int name_it(struct bundle_writer *w, const struct buf *run,
                   struct err *err)
{
    struct buf manifest = {0};
    struct manifest m;
    int rc = manifest_decode(run->data, run->len, &m, err);

    if (rc != 0) {
        return rc;
    }
    m.slice = (struct manifest_slice){0, w->fill.bytes, 0};
    manifest_encode(&m, &manifest);
    rc = propose(w, &m,
                 &(struct meta_content){.size_bytes = w->fill.bytes,
                                        .manifest = manifest.data,
                                        .manifest_len = manifest.len},
                 err);
    manifest_free(&m);
    buf_free(&manifest);
    return rc;
}

static struct metric *moved_metric(void)
{
    return metric_counter(
        "godwit_bundled_moved_total", NULL,
        "Objects moved out of shared chunks that also held deleted data.");
}

/* Write the chunk, look at every shard of it, and name it. */
static int write_it(struct bundle_writer *w, struct err *err)
{
    const struct object_put_how how = {.compress = w->fill.kind.compress,
                                       .policy = w->fill.kind.policy,
                                       .realm = w->fill.kind.realm,
                                       .frees = w->work->full};
    struct object_put *put = object_put_open_as(w->store->objects, &how);
    struct buf run = {0};
    int rc;

    rc = object_put_write(put, w->chunk, BUNDLE_BYTES_MAX, w->fill.bytes, NULL,
                          err);
    if (rc == 0) {
        w->chunk = NULL; /* taken */
        rc = object_put_commit(put, w->fill.bytes, &run, err);
    }
    if (rc != 0) {
        w->work->full = rc == ERR_FULL;
        object_put_abort(put);
        buf_free(&run);
        return rc;
    }
    rc = check_it(w, &run, err);
    if (rc == 0) {
        rc = name_it(w, &run, err);
    }
    run_end_put(w->store, put, rc == 0 || rc == ERR_UNKNOWN);
    buf_free(&run);
    w->work->advanced = w->work->advanced || rc == 0;
    metric_add(moved_metric(), rc == 0 ? w->fill.count : 0);
    job_did(w->work->job, w->fill.bytes);
    return rc == ERR_PRECONDITION ? 0 : rc; /* all were deleted meanwhile */
}

static int flush(struct bundle_writer *w, struct err *err)
{
    bool full = w->work->full;
    int rc;

    if (w->fill.count == 0) {
        return 0;
    }
    rc = write_it(w, err);
    if (rc == 0 && full) {
        w->work->full = false;
        w->work->rest_until_ms = clock_mono_ms() + FULL_WAIT_MS;
        rc = err_set(err, ERR_FULL, "the drives are full");
    }
    w->fill = (struct bundle_fill){.bytes = 0};
    return rc;
}

void bundle_work_begin(struct bundle_work *work, struct store *store,
                       struct job *job)
{
    *work = (struct bundle_work){.store = store, .job = job};
    moved_metric();
}

struct bundle_writer *bundle_writer_open(struct bundle_work *work)
{
    struct bundle_writer *w = mem_alloc(sizeof *w);

    w->work = work;
    w->store = work->store;
    w->token = object_put_open(w->store->objects);
    return w;
}

/* Makes room for @bytes more of @kind, which are then the last of the fill. */
static int make_room(struct bundle_writer *w, const struct bundle_kind *kind,
                     uint32_t bytes, struct err *err)
{
    int rc = 0;

    while (rc == 0 && !bundle_fill_add(&w->fill, kind, bytes)) {
        rc = flush(w, err);
    }
    if (rc == 0 && w->chunk == NULL) {
        w->chunk =
            pool_get_block(w->store->pool, buffer_bytes(w), BUFFER_WAIT_MS);
        rc = w->chunk != NULL ? 0 : err_set(err, ERR_BUSY, "no buffer is free");
    }
    w->stuck = rc != 0;
    return rc;
}

int bundle_writer_add(struct bundle_writer *w, uint64_t body,
                      const struct manifest *has, const uint8_t *bytes,
                      struct err *err)
{
    const struct manifest_slice *s = &has->slice;
    const struct bundle_kind kind = {
        .policy = has->policy,
        .realm = object_store_realm(w->store->objects, has->group),
        .partition = partition_of_id(body),
        .compress = has->shift > 0};
    uint32_t at;
    int rc;

    if (crc64nvme(0, bytes, s->bytes) != s->crc64) {
        return err_set(err, ERR_CORRUPT,
                       "body %llu: its slice of the shared chunk does not read "
                       "back correctly",
                       (unsigned long long)body);
    }
    rc = make_room(w, &kind, s->bytes, err);
    if (rc != 0) {
        return rc;
    }
    at = w->fill.bytes - s->bytes;
    memcpy(w->chunk + at, bytes, s->bytes);
    w->bodies[w->fill.count - 1] =
        (struct command_bundled){.body = body,
                                 .run_hi = has->id_hi,
                                 .run_lo = has->id_lo,
                                 .slice = {at, s->bytes, s->crc64}};
    return 0;
}

int bundle_writer_close(struct bundle_writer *w, int status, struct err *err)
{
    int rc = status == 0 ? flush(w, err) : status;

    if (w->chunk != NULL) {
        pool_put(w->store->pool, w->chunk, buffer_bytes(w));
    }
    object_put_abort(w->token);
    free(w);
    return rc;
}

/* ---- reading ---- */

int bundle_read(struct store *store, const struct manifest *slice,
                uint8_t **out, struct err *err)
{
    uint32_t bytes = manifest_plain(slice, 0), have = 0;
    struct manifest whole = *slice;
    struct object_get *get = NULL;
    struct buf manifest = {0};
    int rc;

    whole.slice.bytes = 0;
    manifest_encode(&whole, &manifest);
    rc = object_get_open(store->objects, manifest.data, manifest.len, 0, bytes,
                         &get, err);
    *out = mem_alloc(bytes);
    while (rc == 0 && have < bytes) {
        size_t n = 0;
        rc = object_get_read(get, *out + have, bytes - have, &n, err);
        have += (uint32_t)n;
    }
    object_get_close(get);
    buf_free(&manifest);
    if (rc != 0) {
        free(*out);
        *out = NULL;
        err_wrap(err, rc, "shared chunk %016llx%016llx",
                 (unsigned long long)slice->id_hi,
                 (unsigned long long)slice->id_lo);
    }
    return rc;
}

static void count_missing(void *arg, enum object_defect defect,
                          const struct shard_key *key, uint16_t drive,
                          const char *why)
{
    unsigned *missing = arg;

    (void)key;
    (void)drive;
    (void)why;
    *missing += defect == OBJECT_SHARD_MISSING;
}

/* Returns true if all drives say that they have no shard of the chunk. A
 * restored catalogue names such chunks for objects that were deleted since. */
static bool is_gone(struct store *store, const struct meta_bundled *body,
                    const struct manifest *m)
{
    struct chunk_shape shape = geometry_shape(m->policy, m->chunks[0].bytes);
    unsigned missing = 0;

    object_verify(store->objects, body->manifest, body->manifest_len, false,
                  count_missing, &missing);
    return missing == (unsigned)shape.pieces + shape.m;
}

/* What is left of one hollow chunk goes into the one that is filled. */
static int empty_one(struct bundle_writer *w, unsigned partition,
                     const struct meta_hollow *h, struct err *err)
{
    struct meta_bundled *bodies = NULL;
    uint8_t *old = NULL;
    size_t count = 0;
    int rc = meta_bundled_list(meta_partition(w->store->meta, partition), h->hi,
                               h->lo, &bodies, &count, err);

    for (size_t i = 0; i < count && rc == 0; i++) {
        struct manifest m;
        rc = manifest_decode(bodies[i].manifest, bodies[i].manifest_len, &m,
                             err);
        if (rc != 0) {
            break;
        }
        if (old == NULL) {
            rc = bundle_read(w->store, &m, &old, err);
            if (rc != 0) {
                rc = is_gone(w->store, &bodies[i], &m) ? ERR_NOT_FOUND
                                                       : ERR_UNAVAILABLE;
            }
        }
        /* After the read, which shows that this server knows the group. */
        if (rc == 0) {
            rc =
                bundle_writer_add(w, bodies[i].body, &m, old + m.slice.at, err);
        }
        manifest_free(&m);
    }
    free(old);
    meta_bundled_free(bodies, count);
    return rc;
}

uint64_t bundle_id_of(const struct meta_hollow *h)
{
    return h->hi ^ h->lo;
}

int bundle_empty(struct bundle_work *work, unsigned partition,
                 const struct meta_hollow *list, size_t count, int *unread,
                 struct err *err)
{
    struct bundle_writer *w = bundle_writer_open(work);
    int rc = 0;

    job_begin(work->job, 0, "compacting shared chunks");
    for (size_t i = 0; i < count && rc == 0; i++) {
        struct err why = {{0}};
        rc = job_goes_on(work->job) ? empty_one(w, partition, &list[i], &why)
                                    : ERR_CLOSED;
        if (rc != 0 && (rc != ERR_NOT_FOUND || *unread == 0)) {
            *err = why;
            *unread = rc;
        }
        /* One that cannot be read is not in the way of the others. */
        if (rc == 0 || rc == ERR_CLOSED || w->stuck) {
            continue;
        }
        if (work->unreadable != NULL) {
            set_aside_add(work->unreadable, bundle_id_of(&list[i]),
                          job_clock_ms());
        }
        rc = 0;
    }
    return bundle_writer_close(w, rc, err);
}
