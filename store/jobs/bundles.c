/* Bundles: chunks that several bodies share are emptied when half of their
 * bytes belong to no body any more, and at once when something of them was
 * erased. Chunks with old bytes of a recoded body are emptied each hour,
 * because those bytes may be outside the body's zones. At once would be too
 * often: the other bodies of the chunk are usually about to be recoded, too.
 *
 * An erasure cannot find the bytes of a body that was deleted before it. So an
 * hourly sweep empties every chunk that has any dead space and is a week old.
 * Deleted bytes thus leave the chunks in use within a week, and the sweep
 * copies no body more than once a week. A chunk's id tells its age, so a
 * restart or a new leader loses nothing.
 *
 * The remaining bodies of hollow chunks are written to new ones together and
 * read back. Then one command for each new chunk (BUNDLE_MOVE) names it. Bodies
 * that are deleted meanwhile stay deleted. The same command makes the old
 * chunks garbage, which the janitor keeps for backups (apply_bundle.c).
 */
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/metrics.h"
#include "base/pool.h"
#include "crypto/digest.h"
#include "meta/command/command_bundle.h"
#include "meta/meta.h"
#include "meta/read/meta_bundle.h"
#include "object/manifest.h"
#include "object/object_gc.h"
#include "object/object_get.h"
#include "object/object_put.h"
#include "object/object_store.h"
#include "store/jobs/jobs.h"
#include "store/jobs/timekeeper.h"
#include "store/objects/bundle_fill.h"
#include "store/store.h"

#define ROUND_MS 1000
#define PAGE 200 /* hollow chunks that a round looks at in each partition */
#define RECODED_EVERY_MS ((uint64_t)3600000)
#define SWEEP_AGE_MS ((uint64_t)7 * 86400000)
#define SWEEP_EVERY_MS ((uint64_t)3600000)
#define SWEEP_PAGE 16 /* chunks in each round, which paces the sweep */
#define BUFFER_WAIT_MS 30000
/* Before what failed is tried again; each time twice as long. */
#define FAILED_WAIT_MS ((uint64_t)10000)
#define FAILED_DOUBLINGS 6
/* Between two chunks on full drives: each takes of their reserve, and frees
 * twice as much only when its garbage is collected. */
#define FULL_WAIT_MS ((uint64_t)10000)

/* Where the sweep goes on. It passes over chunks that cannot be read. */
struct sweep {
    uint64_t at_ms;
    unsigned partition;
    uint64_t after_hi;
};

struct bundles {
    struct store *store;
    struct job *job;
    uint64_t rest_until_ms;
    uint64_t recoded_at_ms; /* when to take META_HOLLOW_RECODED, too */
    struct sweep sweep;
    unsigned failures;
    bool advanced; /* this round has moved something */
    bool more;     /* it did not list all that is to be emptied */
    bool full;     /* no drive takes anything but what frees more */
    struct metric *moved;
};

/* A new chunk that is filled. */
struct filled {
    struct bundles *b;
    struct bundle_fill fill;
    uint8_t *chunk; /* of the pool, for BUNDLE_BYTES_MAX */
    bool stuck;     /* nothing can be written now */
    struct command_bundled bodies[META_BUNDLE_BODIES_MAX];
};

static size_t buffer_bytes(const struct bundles *b)
{
    return object_buffer_bytes(b->store->objects, BUNDLE_BYTES_MAX);
}

static int begin(struct filled *f, struct err *err)
{
    f->fill = (struct bundle_fill){.bytes = 0};
    if (f->chunk == NULL) {
        f->chunk = pool_get_block(f->b->store->pool, buffer_bytes(f->b),
                                  BUFFER_WAIT_MS);
    }
    return f->chunk != NULL ? 0 : err_set(err, ERR_BUSY, "no buffer is free");
}

static void end(struct filled *f)
{
    if (f->chunk != NULL) {
        pool_put(f->b->store->pool, f->chunk, buffer_bytes(f->b));
    }
    free(f);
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
static int check_it(const struct filled *f, const struct buf *run,
                    struct err *err)
{
    struct err bad = {{0}};

    object_verify(f->b->store->objects, run->data, run->len, false, on_defect,
                  &bad);
    return bad.text[0] != '\0' ? err_set(err, ERR_CORRUPT, "%s", bad.text) : 0;
}

/* Let the catalogue name the new chunk. ERR_PRECONDITION: nobody is left. */
static int name_it(struct filled *f, const struct buf *run, struct err *err)
{
    struct buf manifest = {0}, command = {0};
    struct meta_content content = {.size_bytes = f->fill.bytes};
    struct manifest m;
    int rc = manifest_decode(run->data, run->len, &m, err);

    if (rc != 0) {
        return rc;
    }
    m.slice = (struct manifest_slice){0, f->fill.bytes, 0};
    manifest_encode(&m, &manifest);
    manifest_free(&m);
    content.manifest = manifest.data;
    content.manifest_len = manifest.len;
    command_bundle_move(&command, &content, f->bodies, f->fill.count,
                        clock_real_ms());
    rc = meta_propose_wait(f->b->store->meta, &command, NULL, err);
    buf_free(&command);
    buf_free(&manifest);
    return rc;
}

/* Write the chunk, look at every shard of it, and name it. */
static int write_it(struct filled *f, struct err *err)
{
    struct object_store *objects = f->b->store->objects;
    const struct object_put_how how = {.compress = f->fill.kind.compress,
                                       .policy = f->fill.kind.policy,
                                       .realm = f->fill.kind.realm,
                                       .frees = f->b->full};
    struct object_put *put = object_put_open_as(objects, &how);
    struct buf run = {0};
    int rc;

    rc = object_put_write(put, f->chunk, BUNDLE_BYTES_MAX, f->fill.bytes, err);
    if (rc == 0) {
        f->chunk = NULL; /* taken */
        rc = object_put_commit(put, f->fill.bytes, &run, err);
    }
    if (rc != 0) {
        f->b->full = rc == ERR_FULL;
        object_put_abort(put);
        buf_free(&run);
        return rc;
    }
    rc = check_it(f, &run, err);
    if (rc == 0) {
        rc = name_it(f, &run, err);
    }
    object_put_close(put, rc == 0 || rc == ERR_UNKNOWN);
    buf_free(&run);
    f->b->advanced = f->b->advanced || rc == 0;
    metric_add(f->b->moved, rc == 0 ? f->fill.count : 0);
    job_did(f->b->job, f->fill.bytes);
    return rc == ERR_PRECONDITION ? 0 : rc; /* all were deleted meanwhile */
}

static int flush(struct filled *f, struct err *err)
{
    struct bundles *b = f->b;
    bool full = b->full;
    int rc = f->fill.count > 0 ? write_it(f, err) : 0;

    if (rc == 0 && full) {
        b->full = false;
        b->rest_until_ms = clock_mono_ms() + FULL_WAIT_MS;
        rc = err_set(err, ERR_FULL, "the drives are full");
    }
    rc = rc == 0 ? begin(f, err) : rc;
    f->stuck = rc != 0;
    return rc;
}

/* ---- reading ---- */

/* All that the chunk of a bundle gives; free(). */
static int read_chunk(struct bundles *b, const struct manifest *slice,
                      uint8_t **out, struct err *err)
{
    uint32_t bytes = manifest_plain(slice, 0), have = 0;
    struct manifest whole = *slice;
    struct object_get *get = NULL;
    struct buf manifest = {0};
    int rc;

    whole.slice.bytes = 0;
    manifest_encode(&whole, &manifest);
    rc = object_get_open(b->store->objects, manifest.data, manifest.len, 0,
                         bytes, &get, err);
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
    }
    return rc;
}

/* Add one body to the chunk that is filled; when it is full, to the next. */
static int take(struct filled *f, const struct meta_bundled *body,
                const struct manifest *m, const struct bundle_kind *kind,
                const uint8_t *old, struct err *err)
{
    const struct manifest_slice *s = &m->slice;
    struct bundle_fill before = f->fill;
    int rc = 0;

    if (crc64nvme(0, old + s->at, s->bytes) != s->crc64) {
        return err_set(err, ERR_CORRUPT,
                       "body %llu: its slice of the shared chunk does not read "
                       "back correctly",
                       (unsigned long long)body->body);
    }
    if (!bundle_fill_add(&f->fill, kind, s->bytes)) {
        rc = flush(f, err);
        before = f->fill;
        if (rc != 0 || !bundle_fill_add(&f->fill, kind, s->bytes)) {
            return rc;
        }
    }
    memcpy(f->chunk + before.bytes, old + s->at, s->bytes);
    f->bodies[before.count] =
        (struct command_bundled){.body = body->body,
                                 .run_hi = m->id_hi,
                                 .run_lo = m->id_lo,
                                 .slice = {before.bytes, s->bytes, s->crc64}};
    return 0;
}

/* What is left of one hollow chunk goes into the one that is filled. */
static int empty_one(struct filled *f, unsigned partition,
                     const struct meta_hollow *h, struct err *err)
{
    struct store *store = f->b->store;
    struct meta_bundled *bodies = NULL;
    uint8_t *old = NULL;
    size_t count = 0;
    int rc = meta_bundled_list(meta_partition(store->meta, partition), h->hi,
                               h->lo, &bodies, &count, err);

    for (size_t i = 0; i < count && rc == 0; i++) {
        struct bundle_kind kind = {.partition = partition};
        struct manifest m;
        rc = manifest_decode(bodies[i].manifest, bodies[i].manifest_len, &m,
                             err);
        if (rc != 0) {
            break;
        }
        if (old == NULL) {
            rc = read_chunk(f->b, &m, &old, err);
        }
        /* After the read, which shows that this server knows the group. */
        kind.realm = object_store_realm(store->objects, m.group);
        kind.policy = m.policy;
        kind.compress = m.shift > 0;
        if (rc == 0) {
            rc = take(f, &bodies[i], &m, &kind, old, err);
        }
        manifest_free(&m);
    }
    free(old);
    meta_bundled_free(bodies, count);
    return rc;
}

/* ---- rounds ---- */

/* Returns an error if nothing can be written now. If only some chunks cannot be
 * read, it empties the others and sets *@failed. */
static int empty_listed(struct bundles *b, unsigned partition,
                        const struct meta_hollow *list, size_t count,
                        int *failed, struct err *err)
{
    struct filled *f = mem_alloc(sizeof *f);
    int rc;

    f->b = b;
    rc = begin(f, err);
    job_begin(b->job, "compacting shared chunks", 0);
    for (size_t i = 0; i < count && rc == 0 && job_goes_on(b->job); i++) {
        rc = empty_one(f, partition, &list[i], err);
        if (rc != 0 && !f->stuck) { /* it is not in the way of the others */
            *failed = rc;
            rc = 0;
            log_errf(LOG_WARN, "bundles", "%s", err->text);
        }
    }
    if (rc == 0 && job_goes_on(b->job)) {
        rc = flush(f, err);
    }
    end(f);
    if (rc != 0 && rc != ERR_CLOSED) {
        log_errf(LOG_WARN, "bundles", "%s", err->text);
    }
    return rc;
}

static int empty_all(struct bundles *b, unsigned partition, uint64_t share,
                     struct err *err)
{
    struct meta_hollow *list = NULL;
    size_t count = 0;
    int failed = 0;
    int rc = meta_hollow_list(meta_partition(b->store->meta, partition), share,
                              PAGE, &list, &count, err);

    if (rc == 0 && count > 0) {
        b->more = b->more || count == PAGE;
        rc = empty_listed(b, partition, list, count, &failed, err);
    }
    free(list);
    return rc != 0 ? rc : failed;
}

/* Empties the next few old chunks. What fails is left to the next sweep. */
static void sweep_on(struct bundles *b)
{
    struct sweep *s = &b->sweep;
    struct meta *meta = b->store->meta;
    uint64_t now_ms = timekeeper_now_ms(b->store);
    struct meta_hollow *list = NULL;
    struct err err = {{0}};
    size_t count = 0;
    bool full = b->full;
    int failed = 0;
    int rc =
        meta_hollow_older(meta_partition(meta, s->partition), s->after_hi,
                          now_ms > SWEEP_AGE_MS ? now_ms - SWEEP_AGE_MS : 0,
                          SWEEP_PAGE, &list, &count, &err);

    if (rc == 0 && count > 0) {
        b->full = false; /* it frees too little to use the drives' reserve */
        rc = empty_listed(b, s->partition, list, count, &failed, &err);
        b->full = full;
    }
    if (rc == 0 && count == SWEEP_PAGE) {
        s->after_hi = list[count - 1].hi;
    } else if (s->partition + 1 < meta_partitions(meta)) {
        *s = (struct sweep){.partition = s->partition + 1};
    } else {
        *s = (struct sweep){.at_ms = clock_mono_ms() + SWEEP_EVERY_MS};
    }
    free(list);
}

static uint64_t bundles_round(void *state)
{
    struct bundles *b = state;
    uint64_t now_ms = clock_mono_ms();
    uint64_t share =
        now_ms >= b->recoded_at_ms ? META_HOLLOW_RECODED : BUNDLE_HOLLOW;
    struct err err = {{0}};
    int rc = 0;

    if (now_ms < b->rest_until_ms) {
        return ROUND_MS;
    }
    b->advanced = b->more = false;
    for (unsigned i = 0; i < meta_partitions(b->store->meta); i++) {
        int one = job_goes_on(b->job) ? empty_all(b, i, share, &err) : 0;
        rc = one != 0 ? one : rc;
    }
    if (share == META_HOLLOW_RECODED && rc == 0 && !b->more) {
        b->recoded_at_ms = now_ms + RECODED_EVERY_MS;
    }
    if (rc != ERR_FULL && now_ms >= b->sweep.at_ms && job_goes_on(b->job)) {
        sweep_on(b);
    }
    if (rc == ERR_FULL) {
        b->failures = 0; /* the next one may use the reserve, if it has to */
    } else if (rc != 0 && !b->advanced) {
        /* One chunk that cannot be read must not slow down all the others. */
        b->rest_until_ms = clock_mono_ms() + (FAILED_WAIT_MS << b->failures);
        b->failures += b->failures < FAILED_DOUBLINGS;
    } else {
        b->failures = 0;
    }
    return ROUND_MS;
}

static void *bundles_open(void *arg, struct job *job)
{
    struct bundles *b = mem_alloc(sizeof *b);

    b->store = arg;
    b->job = job;
    b->moved = metric_counter(
        "godwit_bundled_moved_total", NULL,
        "Objects moved out of shared chunks that also held deleted data.");
    return b;
}

const struct job_kind bundles_job = {
    JOB_NAME("bundles"),
    .purpose = "rewrites shared chunks that hold deleted or erased data",
    .place = JOB_LEADER,
    .open = bundles_open,
    .round = bundles_round,
    .close = free,
};
