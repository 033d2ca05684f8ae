#include "store/remotes/guard/expiry_gate.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/monitor/alarm.h"
#include "client/s3_client.h"
#include "meta/meta.h"
#include "policy/store_policy.h"
#include "store/documents/bucket_policy.h"
#include "store/documents/s3_replication.h"
#include "store/jobs/job.h"
#include "store/keys/remote.h"
#include "store/remotes/guard/expiry_wait.h"
#include "store/remotes/moves/move.h"
#include "store/remotes/moves/move_digest.h"
#include "store/remotes/moves/move_rules.h"
#include "store/remotes/sites/site_news.h"
#include "store/store.h"

#define ANSWER_MS 10000
#define NEWS_MS 60000 /* that an answer serves the buckets of a long round */
/* The eraser asks more often than this while it waits. */
#define ASKED_MS 5000

static const struct alarm_kind waits_alarm ALARM_IS_ADVICE = {
    "expiry-waits",
    "Expired objects stay, because another store may have newer rules or locks "
    "for them.",
    "See godwit site ls or godwit move status. A store that is silent, or "
    "whose backlog stands still, delays expiry by ten minutes at most."};

/* A bucket that the gate has not found current. */
struct waiting {
    char bucket[META_BUCKET_MAX + 1];
    struct expiry_wait wait;
    enum expiry_verdict verdict;
    uint64_t before_ms; /* a date: it waits for the changes until then */
    uint64_t asked_ms;
    struct err why;
};

struct expiry_gate {
    struct store *store;
    pthread_mutex_t mutex; /* guards all below */
    struct site_news sites;
    uint64_t sites_ms; /* when they were asked, or 0 */
    /* The old store that last failed to answer, and when. */
    char silent_remote[META_REMOTE_NAME_MAX + 1];
    uint64_t silent_ms;
    struct waiting *list; /* at most one for each bucket */
    size_t count;
};

struct expiry_gate *expiry_gate_new(struct store *store)
{
    struct expiry_gate *g = mem_alloc(sizeof *g);

    g->store = store;
    CHECK(pthread_mutex_init(&g->mutex, NULL) == 0);
    return g;
}

void expiry_gate_free(struct expiry_gate *g)
{
    if (g == NULL) {
        return;
    }
    site_news_free(&g->sites);
    pthread_mutex_destroy(&g->mutex);
    free(g->list);
    free(g);
}

/* ---- asking ---- */

/* One call of the gate. */
struct question {
    struct expiry_gate *gate;
    struct job *job;
    const struct meta_bucket *bucket;
    uint64_t since_ms;
    struct waiting *waiting;
    struct expiry_news news;
    bool old_store_expires; /* instead of this one */
};

static bool is_recent(const struct question *q, uint64_t at_ms)
{
    return at_ms > q->since_ms && at_ms + NEWS_MS > clock_mono_ms();
}

static bool is_in_group(const struct meta_bucket *bucket)
{
    const struct meta_config *c = &bucket->config[META_CONFIG_REPLICATION];

    return s3_link_kind_of(c->value, c->len) == S3_LINK_OF_GROUP;
}

static void ask_sites(struct question *q)
{
    struct expiry_gate *g = q->gate;
    struct err *why = &q->waiting->why;
    const char *silent;

    if (!is_recent(q, g->sites_ms)) {
        site_news_free(&g->sites);
        g->sites_ms = clock_mono_ms();
        site_news_fetch(g->store, q->job, &g->sites);
    }
    if (site_news_changes_rules(&g->sites, q->bucket->name)) {
        q->news.stale = true;
        err_set(why, ERR_BUSY, "the site group has newer rules for it");
        return;
    }
    if (q->bucket->config[META_CONFIG_OBJECT_LOCK].len > 0 &&
        site_news_has_backlog(&g->sites, q->job, q->bucket->name,
                              q->waiting->before_ms, &q->news.progress)) {
        q->news.pending = true;
        err_set(why, ERR_BUSY, "another site has yet to send earlier changes");
    }
    silent = site_news_silent(&g->sites);
    if (silent != NULL) {
        q->news.silent = true;
        err_set(why, ERR_UNAVAILABLE, "%s has not told its rules and locks",
                silent);
    }
}

static int read_old_rules(struct question *q, const char *remote,
                          uint64_t *digest)
{
    struct expiry_gate *g = q->gate;
    struct s3_client *client = NULL;
    struct err err = {{0}};
    int rc;

    if (strcmp(g->silent_remote, remote) == 0 && is_recent(q, g->silent_ms)) {
        return ERR_UNAVAILABLE;
    }
    rc = remote_connect(g->store, remote, ANSWER_MS, &client, &err);
    if (rc == 0) {
        job_use_client(q->job, client);
        rc = move_rules_ask(client, q->bucket->name, digest, NULL, &err);
        job_use_client(q->job, NULL);
    }
    s3_client_free(client);
    if (rc != 0) {
        snprintf(g->silent_remote, sizeof g->silent_remote, "%s", remote);
        g->silent_ms = clock_mono_ms();
    }
    return rc;
}

static void ask_old_store(struct question *q, const struct move_state *move)
{
    const char *remote = move->remote;
    uint64_t digest = MOVE_SETTING_UNKNOWN;

    if (read_old_rules(q, remote, &digest) != 0) {
        q->news.silent = true;
        err_set(&q->waiting->why, ERR_UNAVAILABLE,
                "the old store %s has not told its rules", remote);
    } else if (digest != move_rules_digest(q->bucket)) {
        q->news.stale = true;
        err_set(&q->waiting->why, ERR_BUSY,
                "its rules have changed in the old store; godwit move start %s "
                "--rules copies them again",
                remote);
    } else {
        /* Locks that are set on copied versions arrive only with the last pass.
         */
        q->old_store_expires =
            q->bucket->config[META_CONFIG_OBJECT_LOCK].len > 0 &&
            move_state_follows_deletions(move);
    }
}

/* ---- deciding ---- */

static struct waiting *find_or_add(struct expiry_gate *g, const char *bucket)
{
    struct waiting *w;

    for (size_t i = 0; i < g->count; i++) {
        if (strcmp(g->list[i].bucket, bucket) == 0) {
            return &g->list[i];
        }
    }
    g->list = mem_realloc(g->list, (g->count + 1) * sizeof *g->list);
    w = &g->list[g->count++];
    *w = (struct waiting){.wait.progress_ms = clock_mono_ms(),
                          .before_ms = clock_real_ms()};
    snprintf(w->bucket, sizeof w->bucket, "%s", bucket);
    return w;
}

static bool decide(struct question *q)
{
    struct expiry_gate *g = q->gate;
    struct waiting *w = q->waiting;

    w->asked_ms = clock_mono_ms();
    w->verdict = expiry_wait_judge(&w->wait, &q->news, w->asked_ms);
    if (q->news.silent) {
        w->before_ms = clock_real_ms(); /* It may be setting locks meanwhile. */
    }
    if (w->verdict == EXPIRY_CURRENT) {
        *w = g->list[--g->count];
        return true;
    }
    return w->verdict == EXPIRY_OVERDUE;
}

/* Sets *@follows if @bucket deletes by rules that are still an old store's. */
static int read_move(struct store *store, const struct meta_bucket *bucket,
                     struct move_state *move, bool *follows)
{
    struct store_policy *policy = policy_of_bucket(bucket);
    int rc = store_policy_ends(policy)
                 ? move_get(store, bucket->name, move, &(struct err){{0}})
                 : ERR_NOT_FOUND;

    store_policy_free(policy);
    *follows = rc == 0 && move->switched_ms == 0 &&
               move_rules_are_copied(move, bucket);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

bool expiry_gate_permits(struct expiry_gate *g, struct job *job,
                         const struct meta_bucket *bucket, uint64_t since_ms)
{
    struct question q = {g, job, bucket, .since_ms = since_ms};
    bool in_group = is_in_group(bucket), follows_move, permits;
    struct move_state move;

    if (read_move(g->store, bucket, &move, &follows_move) != 0) {
        return false;
    }
    if (!in_group && !follows_move) {
        return true;
    }
    pthread_mutex_lock(&g->mutex);
    q.waiting = find_or_add(g, bucket->name);
    if (in_group) {
        ask_sites(&q);
    }
    if (follows_move) {
        ask_old_store(&q, &move);
    }
    permits = decide(&q) && !q.old_store_expires;
    pthread_mutex_unlock(&g->mutex);
    return permits;
}

bool expiry_gate_waits(struct expiry_gate *g, const struct meta_bucket *bucket)
{
    bool waits = false, follows_move = false;
    struct move_state move;

    if (bucket->config[META_CONFIG_OBJECT_LOCK].len > 0 &&
        read_move(g->store, bucket, &move, &follows_move) == 0 &&
        follows_move && move_state_follows_deletions(&move)) {
        return true;
    }
    pthread_mutex_lock(&g->mutex);
    for (size_t i = 0; i < g->count && !waits; i++) {
        waits = g->list[i].verdict == EXPIRY_WAITS &&
                strcmp(g->list[i].bucket, bucket->name) == 0;
    }
    pthread_mutex_unlock(&g->mutex);
    return waits;
}

bool expiry_gate_report(struct expiry_gate *g, uint64_t since_ms)
{
    const struct waiting *first = NULL;
    size_t kept = 0, waiting = 0;

    pthread_mutex_lock(&g->mutex);
    for (size_t i = 0; i < g->count; i++) {
        if (g->list[i].asked_ms + ASKED_MS < since_ms) {
            continue;
        }
        g->list[kept] = g->list[i];
        if (g->list[kept].verdict == EXPIRY_WAITS && waiting++ == 0) {
            first = &g->list[kept];
        }
        kept++;
    }
    g->count = kept;
    if (first != NULL) {
        alarm_raise(&waits_alarm, 0, "Buckets that wait: %zu. Bucket %s: %s.",
                    waiting, first->bucket, first->why.text);
    } else {
        alarm_clear(&waits_alarm, 0);
    }
    site_news_free(&g->sites); /* It has copies of all items. */
    g->sites_ms = 0;
    pthread_mutex_unlock(&g->mutex);
    return waiting > 0;
}
