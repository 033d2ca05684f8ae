#include "node/shard_store.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/threads/latch.h"
#include "base/threads/patience.h"
#include "node/shard_store_private.h"

#define READER_THREADS 2
#define COMPACT_BYTES_PER_S ((uint64_t)64 << 20)
/* A client waits for at most one piece of background work: 2.6 ms at 200 MB/s.
 * Without clients, pieces are as large as shards get, because a drive may lose
 * a revolution between two calls. */
#define PIECE_BYTES ((size_t)512 << 10)
#define BULK_BYTES ((uint64_t)32 << 10)
#define CACHE_FROM_SEGMENTS 256 /* a rotating drive reads them in 8 seconds */

static struct shard_store *store_new(const struct shard_store_options *o)
{
    struct shard_store *s = mem_alloc(sizeof *s);

    s->ops = o->ops != NULL ? o->ops : drive_posix();
    s->path = mem_strdup(o->path);
    s->drive = o->drive;
    memcpy(s->cluster, o->cluster, sizeof s->cluster);
    s->segment_bytes_option = o->segment_bytes & ~(uint64_t)(SEGMENT_UNIT - 1);
    s->reserve_bytes = o->reserve_bytes;
    s->reader_threads =
        o->reader_threads != 0 ? o->reader_threads : READER_THREADS;
    s->scrub_interval_ms = o->scrub_interval_ms;
    s->compact_bytes_per_s = o->compact_bytes_per_s != 0
                                 ? o->compact_bytes_per_s
                                 : COMPACT_BYTES_PER_S;
    s->bulk_bytes = o->bulk_bytes != 0 ? o->bulk_bytes : BULK_BYTES;
    s->confirm_ms = o->confirm_ms;
    s->cache_from_segments = o->cache_from_segments != 0
                                 ? o->cache_from_segments
                                 : CACHE_FROM_SEGMENTS;
    s->may_make = o->may_make;
    s->may_make_arg = o->arg;
    s->scrub.passed_ms = clock_mono_ms();
    CHECK(pthread_mutex_init(&s->mutex, NULL) == 0);
    latch_cond_init(&s->writer_cond);
    latch_cond_init(&s->reader_cond);
    latch_cond_init(&s->sweep_cond);
    latch_cond_init(&s->supply_cond);
    latch_cond_init(&s->supplied_cond);
    latch_cond_init(&s->keeper_cond);
    latch_cond_init(&s->quiet_cond);
    list_init(&s->puts);
    list_init(&s->background_puts);
    list_init(&s->deletes);
    list_init(&s->copies);
    list_init(&s->gets);
    list_init(&s->sweep);
    list_init(&s->next_sweep);
    return s;
}

static void store_free(struct shard_store *s)
{
    volume_free(s->volume);
    buf_free(&s->note);
    reader_free_spares(s);
    pthread_cond_destroy(&s->quiet_cond);
    pthread_cond_destroy(&s->keeper_cond);
    pthread_cond_destroy(&s->supplied_cond);
    pthread_cond_destroy(&s->supply_cond);
    pthread_cond_destroy(&s->sweep_cond);
    pthread_cond_destroy(&s->reader_cond);
    pthread_cond_destroy(&s->writer_cond);
    pthread_mutex_destroy(&s->mutex);
    free(s->path);
    free(s);
}

static void start(pthread_t *id, void *(*fn)(void *arg), struct shard_store *s,
                  const char *name)
{
    CHECK(pthread_create(id, NULL, fn, s) == 0);
    pthread_setname_np(*id, name);
}

/* Returns the refusal that the keeper has met, if any. */
static int wait_for_opening(struct shard_store *s, unsigned patience)
{
    unsigned seen = 0, idle = 0;
    struct err why;

    if (patience > 0 && patience_is_late(s->path)) {
        patience = 1;
    }
    pthread_mutex_lock(&s->mutex);
    while (s->opening && !s->late) {
        unsigned steps;
        latch_cond_wait(&s->quiet_cond, &s->mutex, PATIENCE_STEP_MS);
        steps = atomic_load(&s->steps);
        idle = steps == seen ? idle + 1 : 0;
        seen = steps;
        s->late =
            patience > 0 && idle >= patience && s->opening && s->volume == NULL;
    }
    if (s->late) {
        err_set(&why, ERR_TIMEOUT, "%s: " PATIENCE_TEXT, s->path);
        store_fail_locked(s, &why);
    }
    pthread_mutex_unlock(&s->mutex);
    return s->refusal;
}

int shard_store_open(const struct shard_store_options *options,
                     struct shard_store **out, struct err *err)
{
    struct shard_store *s;
    int status;

    CHECK(options->path != NULL);
    CHECK(options->reader_threads <= READERS_MAX);
    CHECK(options->segment_bytes == 0 ||
          (options->segment_bytes >= SEGMENT_BYTES_MIN &&
           options->segment_bytes <= SEGMENT_BYTES_MAX));
    s = store_new(options);
    s->opening = true;
    start(&s->keeper, keeper_main, s, "drive-keeper");
    status = wait_for_opening(s, options->patience_steps);
    if (status != 0) {
        pthread_join(s->keeper, NULL);
        err_set(err, status, "drive %u: %.280s", (unsigned)options->drive,
                s->reason);
        store_free(s);
        return status;
    }
    start(&s->writer, writer_main, s, "drive-writer");
    start(&s->supply, supply_main, s, "drive-supply");
    for (unsigned i = 0; i < s->reader_threads; i++) {
        start(&s->readers[i], reader_main, s, "drive-reader");
    }
    *out = s;
    return 0;
}

static void stop(struct shard_store *s, bool *flag, pthread_t *ids, unsigned n)
{
    pthread_mutex_lock(&s->mutex);
    *flag = true;
    pthread_cond_broadcast(&s->writer_cond);
    pthread_cond_broadcast(&s->reader_cond);
    pthread_cond_broadcast(&s->supply_cond);
    pthread_cond_broadcast(&s->keeper_cond);
    pthread_cond_broadcast(&s->quiet_cond);
    pthread_mutex_unlock(&s->mutex);
    for (unsigned i = 0; i < n; i++) {
        pthread_join(ids[i], NULL);
    }
}

bool shard_store_close(struct shard_store *s)
{
    bool hangs;

    if (s == NULL) {
        return true;
    }
    pthread_mutex_lock(&s->mutex);
    hangs = s->opening;
    s->keeper_stop = true;
    pthread_mutex_unlock(&s->mutex);
    /* The keeper waits for the writer, and the writer for supply. */
    stop(s, &s->keeper_stop, &s->keeper, hangs ? 0 : 1);
    stop(s, &s->writer_stop, &s->writer, 1);
    stop(s, &s->readers_stop, s->readers, s->reader_threads);
    sweep_stop(s);
    stop(s, &s->supply_stop, &s->supply, 1);
    if (hangs) {
        pthread_detach(s->keeper);
        return false;
    }
    if (s->state != DRIVE_FAILED) {
        if (s->volume->active != NULL && s->volume->active->tail > 0) {
            writer_retire(s);
        }
        keeper_seal_retired(s);
        scrub_save(s);
        footer_cache_save(s->volume->cache);
    }
    store_free(s);
    return true;
}

/* False when too many wait. Lock held. */
static bool enter(struct shard_store *s, uint64_t *turn)
{
    if (s->waiting >= QUEUE_MAX) {
        return false;
    }
    s->waiting++;
    *turn = s->turn++;
    return true;
}

static int busy(const struct shard_store *s, struct err *err)
{
    return err_set(err, ERR_BUSY, "drive %u: %u requests are already queued",
                   (unsigned)s->drive, (unsigned)QUEUE_MAX);
}

/* Lock held. */
static void note_client(struct shard_store *s, bool background)
{
    if (!background) {
        s->client_ms = clock_mono_ms();
    }
}

size_t store_piece_bytes(const struct shard_store *s)
{
    return clock_mono_ms() < s->client_ms + IDLE_MS ? PIECE_BYTES
                                                    : SHARD_BYTES_MAX;
}

void shard_store_put(struct shard_store *s, struct shard_put *p)
{
    struct err err;
    bool ok;

    CHECK(p->done != NULL);
    pthread_mutex_lock(&s->mutex);
    ok = enter(s, &p->turn);
    if (ok) {
        list_push(p->background ? &s->background_puts : &s->puts, &p->node);
        s->background_waiting += p->background;
        note_client(s, p->background);
    }
    pthread_mutex_unlock(&s->mutex);
    pthread_cond_signal(&s->writer_cond); /* who wakes up wants the mutex */
    if (!ok) {
        p->done(p, busy(s, &err), &err);
    }
}

void shard_store_delete(struct shard_store *s, struct shard_delete *d)
{
    struct err err;
    bool ok;

    CHECK(d->done != NULL);
    pthread_mutex_lock(&s->mutex);
    ok = enter(s, &d->turn);
    if (ok) {
        list_push(&s->deletes, &d->node);
    }
    pthread_mutex_unlock(&s->mutex);
    pthread_cond_signal(&s->writer_cond);
    if (!ok) {
        d->done(d, busy(s, &err), &err);
    }
}

void shard_store_get(struct shard_store *s, struct shard_get *g)
{
    struct err err;
    bool ok;

    CHECK(g->done != NULL);
    pthread_mutex_lock(&s->mutex);
    ok = s->gets_waiting < QUEUE_MAX;
    s->gets_waiting += ok;
    note_client(s, g->background);
    if (ok && !(g->background && sweep_add(s, g))) {
        list_push(&s->gets, &g->node);
    }
    pthread_mutex_unlock(&s->mutex);
    pthread_cond_signal(&s->reader_cond);
    if (!ok) {
        g->done(g, busy(s, &err), &err);
    }
}

static void on_examined(struct shard_get *g, int status, const struct err *err)
{
    g->examine->done(g->examine, status, err);
}

/* It waits among the background gets, and so shares their order and limits. */
void shard_store_examine(struct shard_store *s, struct shard_examine *e)
{
    CHECK(e->done != NULL);
    e->get = (struct shard_get){
        .key = e->key, .background = true, .done = on_examined, .examine = e};
    shard_store_get(s, &e->get);
}

struct listing {
    struct shard_info *out;
    size_t max;
    size_t count;
};

static void describe(const struct index_entry *x, struct shard_info *out)
{
    *out = (struct shard_info){.key = index_entry_key(x),
                               .group = x->group,
                               .length = x->length,
                               .damaged = x->damaged};
}

static bool is_shard(const struct index_entry *x)
{
    return x->state == INDEX_LIVE;
}

static bool list_one(void *arg, struct index_entry *x)
{
    struct listing *l = arg;

    if (is_shard(x)) {
        describe(x, &l->out[l->count++]);
    }
    return l->count < l->max;
}

size_t shard_store_list(struct shard_store *s, const struct shard_key *after,
                        struct shard_info *out, size_t max)
{
    struct listing l = {.out = out, .max = max};

    pthread_mutex_lock(&s->mutex);
    if (s->state != DRIVE_FAILED && max > 0) {
        shard_index_walk(s->volume->index, after, list_one, &l);
    }
    pthread_mutex_unlock(&s->mutex);
    return l.count;
}

bool shard_store_stat(struct shard_store *s, const struct shard_key *key,
                      struct shard_info *out)
{
    const struct index_entry *x = NULL;

    pthread_mutex_lock(&s->mutex);
    if (s->state != DRIVE_FAILED) {
        x = shard_index_find(s->volume->index, key);
    }
    if (x != NULL && !is_shard(x)) {
        x = NULL;
    }
    if (x != NULL) {
        describe(x, out);
    }
    pthread_mutex_unlock(&s->mutex);
    return x != NULL;
}

int shard_store_verify(struct shard_store *s, const struct shard_key *key,
                       struct err *err)
{
    return record_verify(s, key, false, err);
}

void shard_store_stats(struct shard_store *s, struct shard_store_stats *out)
{
    memset(out, 0, sizeof *out);
    pthread_mutex_lock(&s->mutex);
    out->state = s->state;
    memcpy(out->reason, s->reason, sizeof out->reason);
    out->drive = s->drive;
    if (s->volume != NULL && s->state != DRIVE_FAILED) {
        out->free_bytes = s->free_bytes;
        out->size_bytes = s->size_bytes;
        out->shards = s->volume->shards;
        out->live_bytes = s->volume->data_bytes;
        out->used_bytes = s->volume->used_bytes;
        out->segments = s->volume->file_count;
        out->scrub_percent = scrub_percent(s);
    }
    out->steady_size_bytes = s->disk.size_bytes;
    out->disk = s->disk.id;
    out->file_system = s->disk.file_system;
    out->reserve_bytes = s->reserve_bytes;
    out->unwritable = s->state == DRIVE_FULL && s->unwritable;
    if (s->written_ms != 0) {
        out->write_age_ms = MAX(clock_mono_ms() - s->written_ms, 1);
    }
    out->puts = s->count_puts;
    out->gets = s->count_gets;
    out->deletes = s->count_deletes;
    out->syncs = s->count_syncs;
    out->corrupt = s->count_corrupt;
    out->scrubbed_bytes = s->count_scrubbed;
    out->compacted_bytes = s->count_compacted;
    out->attachment = s->noted.attachment;
    out->wiped_bytes = s->count_wiped;
    out->waiting = s->waiting + s->gets_waiting;
    out->scrub_age_ms = clock_mono_ms() - s->scrub.passed_ms;
    pthread_mutex_unlock(&s->mutex);
}

size_t shard_store_index_bytes(struct shard_store *s)
{
    size_t bytes;

    pthread_mutex_lock(&s->mutex);
    bytes = s->volume != NULL ? shard_index_bytes(s->volume->index) : 0;
    pthread_mutex_unlock(&s->mutex);
    return bytes;
}

enum drive_state shard_store_state(struct shard_store *s)
{
    enum drive_state state;

    pthread_mutex_lock(&s->mutex);
    state = s->state;
    pthread_mutex_unlock(&s->mutex);
    return state;
}

uint16_t shard_store_drive(const struct shard_store *s)
{
    return s->drive;
}

uint64_t shard_store_file_system(struct shard_store *s)
{
    uint64_t file_system;

    pthread_mutex_lock(&s->mutex);
    file_system = s->state != DRIVE_FAILED ? s->disk.file_system : 0;
    pthread_mutex_unlock(&s->mutex);
    return file_system;
}

struct shard_store_losses shard_store_losses(struct shard_store *s)
{
    struct shard_store_losses losses;

    pthread_mutex_lock(&s->mutex);
    losses.opens = s->noted.attachment;
    losses.damaged = s->volume != NULL ? s->volume->damaged : 0;
    pthread_mutex_unlock(&s->mutex);
    return losses;
}

const char *shard_store_path(const struct shard_store *s)
{
    return s->path;
}

void shard_store_on_bad(struct shard_store *s,
                        void (*fn)(void *arg, const struct shard_info *bad),
                        void *arg)
{
    pthread_mutex_lock(&s->mutex);
    s->on_bad = fn;
    s->on_bad_arg = arg;
    pthread_mutex_unlock(&s->mutex);
}
