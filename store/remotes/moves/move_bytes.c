/* The job that fetches the bytes of moved versions (move.h).
 *
 * It walks a bucket for as long as the catalogue counts bytes that are away.
 * Its position is not saved, because passing over what is here costs no
 * request to the old store. Versions that clients read through this server are
 * fetched first. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/list.h"
#include "base/mem.h"
#include "base/monitor/metrics.h"
#include "meta/tables/classes/command_away.h"
#include "store/documents/version_id.h"
#include "store/jobs/jobs.h"
#include "store/objects/tiering/away.h"
#include "store/remotes/moves/move_job.h"
#include "store/remotes/moves/move_outdated.h"
#include "store/store.h"

#define PAGE 1000
#define THREADS 8 /* each holds a buffer of the pool */
/* Small objects need little memory, and mostly wait for the old store and for
 * commits, which they share. */
#define THREADS_SMALL 32
#define SMALL_BYTES ((uint64_t)256 << 10)
/* After a walk with failures, the next one waits this long and then four times
 * as long as that walk took, unless the number of bytes that are away changes.
 */
#define RETRY_MS 5000
#define RETRY_FACTOR 4
#define CHECK_MS 400 /* between looks at whether a version still exists */
/* A move with a rate begins no transfer after this much of its turn. Others
 * finish their page, because threads are idle at the end of a turn. */
#define TURN_MS 3000
#define WANTED_MAX 64 /* further ones wait for the walk */

/* The walk over one bucket. */
struct walk {
    char bucket[META_BUCKET_MAX + 1];
    uint64_t started_ms; /* of its move */
    char after[META_KEY_MAX + 1];
    uint64_t after_version;
    uint64_t began_ms, due_ms; /* by the monotonic clock */
    uint64_t left;             /* runs that were away when the last one ended */
    struct move_tally tally;
    bool seen; /* in this round */
    struct walk *next;
};

/* A version that a client has read while its bytes were away. */
struct wanted {
    char bucket[META_BUCKET_MAX + 1], key[META_KEY_MAX + 1];
    uint64_t version;
};

/* A version that a thread is fetching. */
struct claim {
    struct list_node node;
    const char *bucket, *key;
    uint64_t version;
    /* Only its own thread uses the rest. */
    struct bytes *b;
    uint64_t body;
    uint64_t checked_ms; /* by the monotonic clock */
    bool gone;
};

struct bytes {
    struct move_job job;
    struct walk *walks;
    struct metric *fetched;
    /* A ring, guarded by the job's mutex. An entry stays after it was taken, so
     * that more reads of one version do not fetch it again. */
    struct wanted wanted[WANTED_MAX];
    uint64_t added, taken;
    unsigned fetching_wanted; /* threads; those versions may be large */
    struct list_node claims;  /* guarded by that mutex too */
};

struct fetching {
    struct bytes *b;
    const char *bucket;
    const struct move_state *state;
    struct meta_list list;
    uint64_t end_ms; /* of the turn, by the monotonic clock */
    size_t begun;    /* entries; guarded by the job's mutex */
};

/* Sealed bytes that are away belong to a storage class. */
static bool is_plain(const void *manifest, size_t len)
{
    struct meta_away a;

    return command_away_decode(manifest, len, &a) && !a.sealed;
}

int move_is_away(struct store *store, const struct meta_object *o, bool *away,
                 struct err *err)
{
    int rc = 0;

    *away = is_plain(o->manifest, o->manifest_len);
    for (uint32_t i = 1; rc == 0 && !*away && i <= o->parts; i++) {
        struct meta_part part = {0};
        rc = meta_part_get(store->meta, o->body, i, &part, err);
        *away = is_plain(part.manifest, part.manifest_len);
        meta_part_free(&part);
    }
    return rc;
}

/* A transfer may take days, and must not keep writing what was erased. */
static bool still_exists(void *arg)
{
    struct claim *c = arg;
    struct meta_object o = {0};
    uint64_t now_ms = clock_mono_ms();
    int rc;

    if (now_ms < c->checked_ms + CHECK_MS) {
        return true;
    }
    c->checked_ms = now_ms;
    rc = meta_version_get(c->b->job.store->meta, c->bucket, c->key, c->version,
                          false, &o, &(struct err){{0}});
    c->gone = rc == ERR_NO_KEY || rc == ERR_NO_VERSION || rc == ERR_NO_BUCKET ||
              (rc == 0 && o.body != c->body);
    meta_object_free(&o);
    return !c->gone;
}

static bool note_moved(void *arg, uint64_t bytes)
{
    struct claim *c = arg;
    struct bytes *b = c->b;

    metric_add(b->fetched, bytes);
    job_did(b->job.job, bytes);
    return move_job_pace(&b->job, bytes, still_exists, c);
}

/* Returns false if another thread is fetching the same version. */
static bool add_claim(struct bytes *b, struct claim *c)
{
    bool alone = true;

    pthread_mutex_lock(&b->job.mutex);
    LIST_EACH (node, &b->claims) {
        const struct claim *other = LIST_OF(node, struct claim, node);
        alone = alone && (other->version != c->version ||
                          strcmp(other->key, c->key) != 0 ||
                          strcmp(other->bucket, c->bucket) != 0);
    }
    if (alone) {
        list_push(&b->claims, &c->node);
    }
    pthread_mutex_unlock(&b->job.mutex);
    return alone;
}

static int fetch(struct bytes *b, const char *bucket, const char *key,
                 uint64_t version, struct err *err)
{
    struct claim claim = {.bucket = bucket,
                          .key = key,
                          .version = version,
                          .b = b,
                          .checked_ms = clock_mono_ms()};
    const struct away_pace pace = {note_moved, &claim};
    struct meta_object o = {0};
    int rc;

    if (!add_claim(b, &claim)) {
        return 0;
    }
    rc = meta_version_get_whole(b->job.store->meta, bucket, key, version, true,
                                &o, err);
    if (rc == 0) {
        struct away_fetch f = {b->job.store, bucket, key, &o, o.body, &pace};
        claim.body = o.body;
        rc = away_bring_back(&f, err);
    }
    meta_object_free(&o);
    pthread_mutex_lock(&b->job.mutex);
    list_remove(&claim.node);
    pthread_mutex_unlock(&b->job.mutex);
    return claim.gone || rc == ERR_NO_KEY || rc == ERR_NO_VERSION ? 0 : rc;
}

static void note_read(void *arg, const struct meta_away *a)
{
    struct bytes *b = arg;
    struct wanted w = {.version = META_VERSION_NULL};
    const char *why;
    bool known = false;

    if (a->version[0] != '\0' &&
        !version_id_parse(a->version, &w.version, &why)) {
        return;
    }
    snprintf(w.bucket, sizeof w.bucket, "%.*s", META_BUCKET_MAX, a->bucket);
    strcpy(w.key, a->key);
    pthread_mutex_lock(&b->job.mutex);
    for (size_t i = 0; i < WANTED_MAX && !known; i++) {
        const struct wanted *other = &b->wanted[i];
        known = other->version == w.version && strcmp(other->key, w.key) == 0 &&
                strcmp(other->bucket, w.bucket) == 0;
    }
    if (!known && b->added - b->taken < WANTED_MAX) {
        b->wanted[b->added++ % WANTED_MAX] = w;
    }
    pthread_mutex_unlock(&b->job.mutex);
}

/* A failure is left for the walk to report. */
static void fetch_wanted(struct bytes *b)
{
    struct wanted w = {.version = 0};

    pthread_mutex_lock(&b->job.mutex);
    if (b->taken < b->added && b->fetching_wanted < THREADS) {
        w = b->wanted[b->taken++ % WANTED_MAX];
        b->fetching_wanted++;
    }
    pthread_mutex_unlock(&b->job.mutex);
    if (w.bucket[0] != '\0') {
        fetch(b, w.bucket, w.key, w.version, &(struct err){{0}});
        pthread_mutex_lock(&b->job.mutex);
        b->fetching_wanted--;
        pthread_mutex_unlock(&b->job.mutex);
    }
}

/* Returns NULL if the turn is over. */
static const struct meta_list_entry *next_entry(struct fetching *f)
{
    struct move_job *j = &f->b->job;
    const struct meta_list_entry *e = NULL;

    pthread_mutex_lock(&j->mutex);
    if (f->begun == 0 || j->pace.rate == 0 || clock_mono_ms() < f->end_ms) {
        e = &f->list.entries[f->begun++];
    }
    pthread_mutex_unlock(&j->mutex);
    return e;
}

static int fetch_one(void *arg, size_t i, struct move_tally *t, struct err *err)
{
    struct fetching *f = arg;
    const struct meta_list_entry *e = next_entry(f);
    int rc = 0;

    (void)i; /* next_entry leaves no gaps where a turn ends */
    if (e == NULL) {
        return 0;
    }
    fetch_wanted(f->b);
    if (e->is_replica && e->size_bytes > 0) {
        rc = fetch(f->b, f->bucket, e->name, e->version, err);
    }
    if (rc == ERR_CORRUPT &&
        move_is_outdated(&f->b->job, f->bucket, f->state, e)) {
        t->count[MOVE_REMOVED]++;
    } else if (rc != 0) {
        move_tally_problem(t, MOVE_FAILED, e->name, err->text);
    }
    return 0;
}

/* An old store that has failed may be overloaded, and gets fewer requests. */
static unsigned threads_for(const struct meta_list *page, const struct walk *w)
{
    if (page->count < PAGE / 2 || w->left + w->tally.count[MOVE_FAILED] > 0) {
        return THREADS;
    }
    for (size_t i = 0; i < page->count; i++) {
        if (page->entries[i].size_bytes > SMALL_BYTES) {
            return THREADS;
        }
    }
    return THREADS_SMALL;
}

/* Sets *@more unless it has reached the end of the bucket. */
static int fetch_page(struct bytes *b, struct walk *w,
                      const struct move_state *s, bool *more)
{
    const struct meta_list_query q = {.bucket = w->bucket,
                                      .prefix = "",
                                      .delimiter = "",
                                      .after = w->after,
                                      .after_version = w->after_version,
                                      .max = PAGE};
    struct fetching f = {.b = b,
                         .bucket = w->bucket,
                         .state = s,
                         .end_ms = clock_mono_ms() + TURN_MS};
    struct err err = {{0}};
    int rc = meta_list_versions(b->job.store->meta, &q, &f.list, &err);

    if (!job_fails(b->job.job, "list a bucket", rc, &err)) {
        rc = move_job_each(&b->job, f.list.count, threads_for(&f.list, w),
                           fetch_one, &f, &w->tally, NULL);
    }
    *more = f.list.truncated || f.begun < f.list.count;
    if (rc == 0 && *more) {
        strcpy(w->after, f.list.entries[f.begun - 1].name);
        w->after_version = f.list.entries[f.begun - 1].version;
    }
    meta_list_free(&f.list);
    return rc;
}

static struct walk *walk_of(struct bytes *b, const char *bucket,
                            const struct move_state *s)
{
    struct walk *w = b->walks;

    while (w != NULL &&
           (w->started_ms != s->started_ms || strcmp(w->bucket, bucket) != 0)) {
        w = w->next;
    }
    if (w == NULL) {
        w = mem_alloc(sizeof *w);
        strcpy(w->bucket, bucket);
        w->started_ms = s->started_ms;
        w->next = b->walks;
        b->walks = w;
    }
    w->seen = true;
    return w;
}

/* Frees the walks that the last round has not seen. */
static void drop_unseen(struct bytes *b)
{
    for (struct walk **at = &b->walks; *at != NULL;) {
        struct walk *w = *at;
        if (w->seen) {
            w->seen = false;
            at = &w->next;
        } else {
            *at = w->next;
            free(w);
        }
    }
}

static bool set_fetched(void *tally, struct move_state *s)
{
    s->fetched = *(const struct move_tally *)tally;
    return true;
}

/* Shows the failures of a walk as soon as they outnumber those of the last one,
 * and at its end. */
static void show_failures(struct move_job *j, const char *bucket,
                          const struct move_state *s, struct move_tally *t,
                          bool ended)
{
    uint64_t shown = s->fetched.count[MOVE_FAILED];

    if (t->count[MOVE_FAILED] > shown ||
        (ended && (t->count[MOVE_FAILED] < shown ||
                   strcmp(t->problems, s->fetched.problems) != 0))) {
        move_job_save(j, bucket, s, set_fetched, t, NULL);
    }
}

static void end_walk(struct move_job *j, struct walk *w)
{
    uint64_t now_ms = clock_mono_ms();
    uint64_t rest_ms = (now_ms - w->began_ms) * RETRY_FACTOR;
    struct meta_away_count away = {0};

    /* Unless it has left something, what is away has come during the walk. */
    if (w->tally.count[MOVE_FAILED] + w->tally.count[MOVE_REMOVED] > 0) {
        move_away(j->store, w->bucket, &away, NULL);
    }
    w->left = away.runs;
    w->due_ms = now_ms + RETRY_MS +
                (rest_ms < MOVE_REST_MAX_MS ? rest_ms : MOVE_REST_MAX_MS);
    w->after[0] = '\0';
    w->after_version = 0;
    w->tally = (struct move_tally){.count = {0}};
}

/* Returns true if @w has only caught up with a first pass that is under way.
 * Beginning anew each time would cost the square of the number of keys. */
static bool follows_first_pass(const struct walk *w, const struct move_state *s)
{
    return s->last.done_ms == 0 && s->pass.reached[0] != '\0' &&
           s->pass.trouble[0] == '\0' && w->tally.count[MOVE_FAILED] == 0;
}

static bool step(struct move_job *j, const char *bucket,
                 const struct move_state *s)
{
    struct bytes *b = (struct bytes *)j;
    struct meta_away_count away;
    struct walk *w;
    bool more;

    if (move_away(j->store, bucket, &away, NULL) != 0) {
        return false;
    }
    if (away.runs == 0) {
        show_failures(j, bucket, s, &(struct move_tally){.count = {0}}, true);
        return false;
    }
    w = walk_of(b, bucket, s);
    if (w->after[0] == '\0') {
        if (away.runs == w->left && clock_mono_ms() < w->due_ms) {
            return false;
        }
        w->began_ms = clock_mono_ms();
    }
    job_begin(j->job, away.bytes, "fetching %s", bucket);
    if (fetch_page(b, w, s, &more) != 0 || !move_job_goes_on(j)) {
        w->seen = false;
        return false;
    }
    if (!more && follows_first_pass(w, s)) {
        strcpy(w->after, s->pass.reached);
        w->after_version = 0;
        return false;
    }
    show_failures(j, bucket, s, &w->tally, !more);
    if (!more) {
        end_walk(j, w);
    }
    return more;
}

static uint64_t bytes_round(void *state)
{
    uint64_t rest_ms = move_job_round(state, step);

    drop_unseen(state);
    return rest_ms;
}

struct metric *move_fetched_metric(void)
{
    return metric_counter(
        "godwit_move_bytes_total", NULL,
        "Bytes fetched from the stores that buckets are being moved from.");
}

static void *bytes_open(void *store, struct job *job)
{
    struct bytes *b = mem_alloc(sizeof *b);

    move_job_init(&b->job, store, job);
    b->fetched = move_fetched_metric();
    list_init(&b->claims);
    away_on_read(store, note_read, b);
    return b;
}

static void bytes_close(void *state)
{
    const struct bytes *b = state;

    away_on_read(b->job.store, NULL, NULL);
    drop_unseen(state);
    move_job_close(state);
}

const struct job_kind move_bytes_job = {
    JOB_NAME("move-bytes"),
    .purpose =
        "fetches the object data of buckets that are being moved in from "
        "another store",
    .place = JOB_LEADER,
    .open = bytes_open,
    .round = bytes_round,
    .close = bytes_close,
};
