/* The job that removes the bytes of finished erasures from all drives (P8).
 *
 * The catalogue does not know which key a deleted version had. So a purge
 * removes everything that was dead when it began, and one purge serves all the
 * erasures that are due by then (store/jobs/erase_pace.h). The leader goes
 * through these stages:
 *
 * 1. Every server waits until its earlier reads of garbage and its earlier
 *    writes have ended. No new run can get dead bytes after that. It also waits
 *    until its drives are up and deletion is not paused.
 * 2. The leader rewrites each shared chunk that has bytes of no body.
 * 3. It notes what garbage there is, and every server waits as in stage 1, so
 *    that no read loses its chunks.
 * 4. The leader deletes that garbage.
 * 5. Every server waits for its earlier rebuilds and moves of shards. Later
 *    ones copy nothing of that garbage. Then it waits until its drives have no
 *    shard that the catalogue does not know. Such a shard may have been missed
 *    in stage 4, or be left by a failed upload. Uploads that are running have
 *    begun later, and do not count.
 * 6. Every server checks that again, because another server may have handed it
 *    a stray meanwhile. Then it wipes the dead records of its drives.
 *
 * Each stage waits for as long as it takes, and says why in the catalogue. A
 * new leader starts over.
 */
#include <stdlib.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "cluster/cluster.h"
#include "meta/command/command.h"
#include "meta/command/partition.h"
#include "meta/format.h"
#include "meta/meta.h"
#include "meta/tables/erasures/command_purge.h"
#include "meta/tables/erasures/meta_purge.h"
#include "meta/tables/objects/meta_bundle.h"
#include "store/erase/cleanness.h"
#include "store/erase/purge_step.h"
#include "store/garbage/garbage.h"
#include "store/jobs/erase_pace.h"
#include "store/jobs/jobs.h"
#include "store/rewrite/bundle_writer.h"
#include "store/store.h"

#define LOOK_MS 500
#define NEXT_STEP_MS 50 /* while a purge is running */
#define PAGE 200        /* shared chunks that are rewritten together */
/* A request reads an object's row before it opens its chunks, and only then
 * does it count as a read. It gets this long for that. */
#define OPEN_MS 500

struct purge {
    struct purge_step step;
    struct bundle_work work;
    /* How far stage 2 has come. */
    unsigned partition;
    struct meta_gap_search search;
    uint64_t garbage[META_PARTITIONS_MAX]; /* of meta_garbage_last */
    bool has_garbage;
};

static void begin_step(struct purge *p, uint64_t id, bool leads)
{
    p->step = (struct purge_step){.store = p->work.store,
                                  .job = p->work.job,
                                  .id = id,
                                  .leads = leads,
                                  .began_ms = clock_mono_ms()};
}

static bool ask(struct purge *p, enum meta_purge_task task, uint64_t upto)
{
    struct meta_proposal answer = {0};
    struct buf command = {0};
    int rc;

    COMMAND(&command, PURGE_ASK, .task = task, .upto = upto);
    rc = meta_propose_wait(p->work.store->meta, &command, &answer, NULL);
    buf_free(&command);
    begin_step(p, answer.body, true);
    return rc == 0;
}

static bool all_have_done(struct purge_step *step)
{
    struct cleanness c = {.said = NULL};
    bool all =
        cleanness_read(step->store, &c, NULL) == 0 && c.purge.step == step->id;

    for (size_t i = 0; i < c.server_count && all; i++) {
        const char *waiting = meta_purge_waiting(&c.purge, c.servers[i]);
        all = waiting != NULL && waiting[0] == '\0';
    }
    cleanness_free(&c);
    return all;
}

/* Returns true once every server has done @task. */
static bool everywhere(struct purge *p, enum meta_purge_task task)
{
    bool goes_on = ask(p, task, 0) && purge_step_do(&p->step, task);

    while (goes_on && !all_have_done(&p->step)) {
        goes_on = purge_step_wait(&p->step, NULL);
    }
    return goes_on;
}

/* A chunk of which no shard is left has no bytes to remove. */
static int rewrite_page(struct purge *p, struct err *err)
{
    struct meta *one = meta_partition(p->work.store->meta, p->partition);
    struct meta_gap_search search = p->search;
    struct meta_hollow list[PAGE];
    size_t count = 0;
    int unread = 0;
    int rc = meta_gaps_find(one, &search, list, PAGE, &count, err);

    if (rc == 0 && count > 0) {
        purge_step_tell(&p->step, "shared chunks are being rewritten");
        rc = bundle_empty(&p->work, p->partition, list, count, &unread, err);
    }
    rc = rc == 0 && unread != ERR_NOT_FOUND ? unread : rc;
    if (rc == 0 && search.ended) {
        p->search = (struct meta_gap_search){0};
        p->partition++;
    } else if (rc == 0) {
        p->search = search;
    }
    return rc;
}

static int rewrite_chunks(struct purge_step *step, void *arg, struct err *err)
{
    struct purge *p = arg;
    uint64_t now = clock_mono_ms(), until = p->work.rest_until_ms;
    int rc =
        job_rest(step->job, until > now ? until - now : 0) ? 0 : ERR_CLOSED;

    while (rc == 0 && p->partition < meta_partitions(step->store->meta)) {
        rc = job_goes_on(step->job) ? rewrite_page(p, err) : ERR_CLOSED;
    }
    return rc;
}

static int note_garbage(struct purge_step *step, void *arg, struct err *err)
{
    struct meta *meta = step->store->meta;
    struct purge *p = arg;
    int rc = 0;

    p->has_garbage = false;
    for (unsigned i = 0; i < meta_partitions(meta) && rc == 0; i++) {
        rc = meta_garbage_last(meta_partition(meta, i), &p->garbage[i], err);
        p->has_garbage = p->has_garbage || p->garbage[i] != 0;
    }
    return rc;
}

static int delete_garbage(struct purge_step *step, void *arg, struct err *err)
{
    const struct purge *p = arg;
    int rc = 0;

    if (p->has_garbage) {
        purge_step_tell(step, "garbage is being deleted");
    }
    for (unsigned i = 0; i < meta_partitions(step->store->meta) && rc == 0;
         i++) {
        rc =
            garbage_collect_upto(step->store, step->job, i, p->garbage[i], err);
    }
    return rc;
}

/* Purges the erasures up to the log index @upto, unless it is called off. */
static void lead(struct purge *p, uint64_t upto)
{
    struct purge_step *step = &p->step;

    p->partition = 0;
    p->search = (struct meta_gap_search){0};
    if (everywhere(p, META_PURGE_SETTLE) &&
        purge_step_persist(step, rewrite_chunks, p) &&
        purge_step_persist(step, note_garbage, p) &&
        job_rest(step->job, p->has_garbage ? OPEN_MS : 0) &&
        everywhere(p, META_PURGE_SETTLE) &&
        purge_step_persist(step, delete_garbage, p) &&
        everywhere(p, META_PURGE_CHECK) && everywhere(p, META_PURGE_WIPE)) {
        ask(p, META_PURGE_NONE, upto);
    }
}

/* Returns how long to rest. */
static uint64_t follow(struct purge *p, const struct meta_purge *now)
{
    const char *waiting;

    if (now->task == META_PURGE_NONE) {
        return LOOK_MS;
    }
    waiting = meta_purge_waiting(now, cluster_server(p->work.store->cluster));
    if (waiting == NULL || waiting[0] != '\0') {
        begin_step(p, now->step, false);
        purge_step_do(&p->step, now->task);
    }
    return clock_mono_ms() - p->step.began_ms < 2 * LOOK_MS ? NEXT_STEP_MS
                                                            : LOOK_MS;
}

/* Reads the state of the purge. From the first time that this has run,
 * erasures wait for it. Free @out in any case. */
static bool look(struct purge *p, struct meta_purge *out)
{
    struct meta *meta = p->work.store->meta;

    *out = (struct meta_purge){.since = 0};
    return meta_purge_get(meta, out, NULL) == 0 &&
           (out->since != 0 || ask(p, META_PURGE_NONE, 0));
}

static uint64_t purge_round(void *state)
{
    struct purge *p = state;
    struct store *store = p->work.store;
    uint64_t rest_ms = LOOK_MS;
    struct erase_pace due;
    struct meta_purge now;
    bool can = look(p, &now);

    if (can && !store_leads(store)) {
        rest_ms = follow(p, &now);
    } else if (can && erase_pace_read(store, &due, NULL) == 0 &&
               due.entry > now.since && due.entry > now.upto) {
        lead(p, due.entry);
    }
    meta_purge_free(&now);
    return rest_ms;
}

/* The server takes no erasure before this returns. */
static void *purge_open(void *arg, struct job *job)
{
    struct purge *p = mem_alloc(sizeof *p);
    struct meta_purge now;

    bundle_work_begin(&p->work, arg, job);
    look(p, &now);
    meta_purge_free(&now);
    return p;
}

const struct job_kind purge_job = {
    JOB_NAME("purge"),
    .purpose = "removes the bytes of erased objects from the drives",
    .place = JOB_EVERY_SERVER,
    .open = purge_open,
    .round = purge_round,
    .close = free,
};
