#include "store/jobs/job_request.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/rng.h"
#include "base/wire.h"
#include "cluster/cluster.h"
#include "cluster/topics.h"
#include "meta/command/partition.h"
#include "meta/meta.h"
#include "store/jobs/jobs.h"
#include "store/store.h"

#define ASK_MS 2000 /* the answers come from memory */
#define LOGS_WAIT_MS 10000
#define LOGS_LOOK_MS 20

struct question {
    uint32_t asker;
    uint64_t id;
    bool starts; /* or else it only asks what the answer would be */
};

/* A server's answer. */
struct part {
    enum job_outcome outcome; /* JOB_DONE if the server takes no part */
    bool leads[META_PARTITIONS_MAX];
};

static uint32_t own_id(const struct store *store)
{
    return store->cluster != NULL ? cluster_server(store->cluster) : 0;
}

/* The leaders of this many partitions, from the first, must run the job. */
static unsigned partitions_of(struct store *store, const struct job_kind *kind)
{
    return kind->place == JOB_EACH_PARTITION ? meta_partitions(store->meta) : 1;
}

static struct part take_part(struct store *store, struct job *job,
                             const struct question *q)
{
    const struct job_kind *kind = job_kind(job);
    unsigned partitions = partitions_of(store, kind);
    struct part part = {.outcome = JOB_DONE};
    bool takes_part =
        kind->place == JOB_EVERY_SERVER && q->asker == own_id(store);
    uint64_t id = q->id;

    for (unsigned i = 0; i < partitions; i++) {
        struct meta_stats stats;
        meta_stats(meta_partition(store->meta, i), &stats);
        if (stats.leader || store->cluster == NULL) {
            part.leads[i] = takes_part = true;
            /* A round from before this term may have skipped the leader's
             * work, so each term makes the request a new one. */
            id += stats.term + 1;
        }
    }
    if (takes_part) {
        part.outcome =
            q->starts ? job_request(job, id) : job_request_peek(job, id);
    }
    return part;
}

static int answer(void *arg, const uint8_t *question, size_t len,
                  struct buf *out, struct err *err)
{
    struct store *store = arg;
    struct wire_reader in;
    struct part part;
    struct job *job;
    struct question q;
    char *name;

    if (!atomic_load(&store->ready)) {
        return err_set(err, ERR_UNAVAILABLE, "it is starting");
    }
    wire_init(&in, question, len);
    q.asker = get_u32(&in);
    q.id = get_u64(&in);
    q.starts = get_u8(&in) != 0;
    name = get_text(&in, JOB_NAME_MAX);
    job = name != NULL ? jobs_find(store->jobs, name) : NULL;
    free(name);
    if (job == NULL) {
        return err_set(err, ERR_UNSUPPORTED, "it has no such job");
    }
    part = take_part(store, job, &q);
    put_u8(out, (uint8_t)part.outcome);
    for (unsigned i = 0; i < partitions_of(store, job_kind(job)); i++) {
        put_u8(out, part.leads[i]);
    }
    return 0;
}

const struct topic job_request_topic = {TOPIC_JOB, ASK_MS, answer};

/* Whatever is missing reads as zero. */
static struct part decode(const struct buf *bytes)
{
    struct wire_reader in;
    struct part part;

    wire_init(&in, bytes->data, bytes->len);
    part.outcome = get_u8(&in);
    for (unsigned i = 0; i < META_PARTITIONS_MAX; i++) {
        part.leads[i] = get_u8(&in) != 0;
    }
    return part;
}

static int refuse(const struct job_kind *kind, const struct topic_answer *a,
                  enum job_outcome outcome, struct err *err)
{
    char where[32] = "";

    if (a->server != 0) {
        snprintf(where, sizeof where, " on server %u", a->server);
    }
    if (outcome == JOB_REFUSED_PAUSED) {
        return err_set(
            err, ERR_PRECONDITION,
            "%s is paused%s; to continue it, run godwit job resume %s%s",
            kind->name, where, kind->name,
            a->server != 0 ? " at that server" : "");
    }
    return err_set(err, ERR_PRECONDITION,
                   "%s may not run now%s; godwit status says why", kind->name,
                   where);
}

/* Decides from the answers of @all servers, of which @partitions must have a
 * leader among them. */
static int conclude(const struct job_kind *kind, unsigned partitions,
                    const struct topic_answers *all, bool *done,
                    struct err *err)
{
    bool pending = false;
    bool is_led[META_PARTITIONS_MAX] = {false};
    unsigned led = 0;

    for (size_t i = 0; i < all->count; i++) {
        const struct topic_answer *a = &all->items[i];
        struct part part = decode(&a->bytes);
        if (a->status != 0) {
            continue;
        }
        if (part.outcome != JOB_PENDING && part.outcome != JOB_DONE) {
            return refuse(kind, a, part.outcome, err);
        }
        pending = pending || part.outcome == JOB_PENDING;
        for (unsigned p = 0; p < partitions; p++) {
            led += part.leads[p] && !is_led[p];
            is_led[p] = is_led[p] || part.leads[p];
        }
    }
    if (led == partitions) {
        *done = !pending;
        return 0;
    }
    return err_set(err, ERR_UNAVAILABLE,
                   "%s needs the leader, which has not answered", kind->name);
}

static void send_question(struct store *store, const struct job_kind *kind,
                          const struct question *q, struct topic_answers *out)
{
    struct buf question = {0};

    put_u32(&question, q->asker);
    put_u64(&question, q->id);
    put_u8(&question, q->starts);
    put_text(&question, kind->name);
    topic_ask(store->cluster, &job_request_topic, store, &question, out);
    buf_free(&question);
}

static int ask_all(struct store *store, const struct job_kind *kind,
                   const struct question *q, bool *done, struct err *err)
{
    struct topic_answers all;
    int rc;

    send_question(store, kind, q, &all);
    rc = conclude(kind, partitions_of(store, kind), &all, done, err);
    topic_answers_free(&all);
    return rc;
}

int job_request_ask(struct store *store, const struct job_kind *kind,
                    uint64_t id, bool *done, struct err *err)
{
    struct question q = {.asker = own_id(store), .id = id, .starts = false};
    int rc = ask_all(store, kind, &q, done, err);

    if (rc != 0 || *done) {
        return rc;
    }
    q.starts = true;
    return ask_all(store, kind, &q, done, err);
}

/* Returns the outcome at the server in whose name @q is asked. */
static enum job_outcome ask_for(struct store *store,
                                const struct job_kind *kind,
                                const struct question *q)
{
    enum job_outcome outcome = JOB_DONE;
    struct topic_answers all;

    send_question(store, kind, q, &all);
    for (size_t i = 0; i < all.count; i++) {
        if (all.items[i].server == q->asker && all.items[i].status == 0) {
            outcome = decode(&all.items[i].bytes).outcome;
        }
    }
    topic_answers_free(&all);
    return outcome;
}

static int await_round_at(struct store *store, const struct job_kind *kind,
                          uint32_t server, struct err *err)
{
    const struct question q = {
        .asker = server, .id = rng_u64(), .starts = true};
    uint64_t end_ms = clock_mono_ms() + LOGS_WAIT_MS;
    enum job_outcome outcome;

    while ((outcome = ask_for(store, kind, &q)) == JOB_PENDING) {
        if (clock_mono_ms() >= end_ms || atomic_load(&store->leaving)) {
            return err_set(err, ERR_UNAVAILABLE,
                           "server %u is still writing its logs: try again",
                           server);
        }
        clock_sleep_ms(LOGS_LOOK_MS);
    }
    return outcome == JOB_DONE
               ? 0
               : refuse(kind, &(struct topic_answer){.server = server}, outcome,
                        err);
}

int job_request_logs(struct store *store, uint32_t server, struct err *err)
{
    int rc;

    if (!cluster_reaches(store->cluster, server)) {
        return 0;
    }
    rc = await_round_at(store, &audit_job, server, err);
    if (rc != 0) {
        return rc;
    }
    return await_round_at(store, &access_log_job, server, err);
}
