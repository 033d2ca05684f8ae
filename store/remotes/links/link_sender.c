/* Changes of linked buckets on their way to other stores.
 *
 * What is owed stands in the catalogue from the transaction of the change until
 * the other store has confirmed it (meta/tables/replication/apply_link.c).
 * Whoever leads a partition of the catalogue sends what it owes: of each key
 * one change at a time, the oldest first, and several keys at once. What is
 * refused is tried again after 1 s to an hour; when the store takes nothing at
 * all, one change now and then, at least every minute.
 *
 *     looker     reads what may be sent, and hands it to
 *     lanes      one for each queue of a linked bucket and each partition,
 *                with some workers
 *
 * What was there before the link is found by a walk (link_walk.h).
 *
 * Threads: one looks, workers send (store/jobs/sender.h).
 */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/list.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/monitor/metrics.h"
#include "base/threads/nice.h"
#include "base/threads/workers.h"
#include "client/s3_client.h"
#include "crypto/digest.h"
#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/propose_lock.h"
#include "meta/tables/replication/command_link.h"
#include "meta/tables/replication/meta_link.h"
#include "meta/tables/users/meta_user.h"
#include "store/documents/replica_name.h"
#include "store/documents/s3_replication.h"
#include "store/jobs/jobs.h"
#include "store/jobs/sender.h"
#include "store/keys/remote.h"
#include "store/remotes/links/link_cache.h"
#include "store/remotes/links/link_destinations.h"
#include "store/remotes/links/link_locks.h"
#include "store/remotes/links/link_result.h"
#include "store/remotes/links/link_ring.h"
#include "store/remotes/links/link_transfer.h"
#include "store/remotes/links/link_walk.h"
#include "store/store.h"
#include "store/tasks/task.h"

/* Threads for each kind of queue, so that a site that hangs takes none from
 * the other site. */
#define SENDERS 64
#define TRANSFERS 16       /* of one bucket, over all partitions */
#define ROWS_MAX 256       /* read at a time */
#define GATHER_MS 25       /* between rounds while changes keep coming */
#define GATHER_LONG_MS 250 /* the same while no transfer can start */
#define STALL_MS 60000     /* that nothing may move */
#define RATE_A_TRANSFER (256 << 10) /* a slow link has fewer transfers */
#define WALK_OWED_MAX 2000          /* a walk waits until less is owed */

/* What one partition owes in one queue of a bucket. */
struct lane {
    struct sender_lane base;
    struct link_sender *sender;
    uint64_t id; /* of the queue there: META_QUEUE_ID */
    enum meta_queue_kind queue;
    char bucket[META_BUCKET_MAX + 1];

    /* The looker's while nobody runs, else read by all. */
    struct s3_client *client;    /* NULL: what is owed is let go of */
    struct s3_client *next_site; /* struct link_transfer */
    struct s3_replication rules;
    uint64_t digest;      /* of the rules and the remote: read_target */
    uint64_t revision;    /* of the catalogue when that was read */
    uint64_t term, begun; /* others may have sent what is older */
    struct link_shared shared;
    /* Until this lane has put off a change itself, it ignores the delays of
     * earlier failures: a restart or an upgrade may have ended their cause. */
    atomic_bool has_put_off;

    /* The looker's. */
    bool allowed;                       /* by task_check_link */
    uint64_t checked, checked_until_ms; /* @checked: the revision */

    /* Under the mutex. */
    struct meta_owed *rows;
    size_t count, taken;
    bool more;                  /* more rows were ready than were read */
    uint64_t flying[TRANSFERS]; /* flight_of their rows; 0: none */
};

struct link_sender {
    struct sender base;
    atomic_bool news;                     /* since the last round began */
    atomic_bool asleep;                   /* the next round is not due soon */
    struct workers *workers[META_QUEUES]; /* NULL: nothing was ever sent */
    struct link_claims claims;
    bool started;   /* the round at hand has started a worker */
    unsigned width; /* transfers of a lane */
    struct metric *sent;
    struct metric *owed, *bytes, *oldest, *failed;
};

struct lane_work {
    struct work work;
    struct lane *lane;
};

/* Asks for a round. The first change after a pause gets one at once; those that
 * follow share one, because a round costs as much as several changes. */
static void note_news(void *sender)
{
    struct link_sender *s = sender;

    atomic_store(&s->news, true);
    if (atomic_exchange(&s->asleep, false)) {
        job_wake(s->base.job);
    }
}

/* ---- one change ---- */

/* Tell the catalogue; what cannot be told may be sent again. */
static void tell(struct lane *l, const struct meta_owed *row, int rc,
                 const struct err *err)
{
    struct link_sender *s = l->sender;
    const struct link_result result = {.bucket = l->bucket,
                                       .row = row,
                                       .second = l->queue == META_QUEUE_SECOND,
                                       .parked = META_OWED_PARKED_BY(l->digest),
                                       .rc = rc,
                                       .err = err};
    struct buf command = {0};

    if (rc != 0 && rc != LINK_SKIPPED) {
        atomic_store(&l->has_put_off, true);
    }
    link_result_command(&result, &command);
    if (propose_and_free(l->base.part, &command, NULL) != 0) {
        pthread_mutex_lock(&s->base.mutex);
        l->begun = UINT64_MAX;
        pthread_mutex_unlock(&s->base.mutex);
    }
}

static int send_one(struct lane *l, const struct meta_owed *row, bool tried,
                    struct err *err)
{
    struct link_transfer t = {.store = l->sender->base.store,
                              .client = l->client,
                              .rules = &l->rules,
                              .bucket = l->bucket,
                              .shared = &l->shared,
                              .owed = row,
                              .tried = tried};

    if (l->queue == META_QUEUE_SECOND || l->rules.options.previous[0] != '\0') {
        t.claims = &l->sender->claims;
        t.next_site = link_result_waited_enough(row) ? NULL : l->next_site;
    }
    return l->client != NULL ? link_transfer(&t, err) : 0;
}

/* ---- a lane ---- */

/* Identifies a row's key. A key can get another first row while one is being
 * sent, and the two must not overtake each other. */
static uint64_t flight_of(const struct meta_owed *row)
{
    return command_replica_key(row->key, strlen(row->key)) | 1;
}

static bool is_open(const struct lane *l)
{
    return s3_link_is_open(&l->rules.options, clock_real_ms());
}

/* The next row, for a worker in @slot. False: there is none for now, or @go is;
 * the worker then is done with the lane. */
static bool take_row(struct lane *l, bool go, unsigned *slot,
                     struct meta_owed *row, bool *tried)
{
    struct link_sender *s = l->sender;
    bool any;

    pthread_mutex_lock(&s->base.mutex);
    CHECK(l->base.running > 0);
    CHECK(l->taken <= l->count);
    any = go && !s->base.stopping && l->taken < l->count &&
          job_clock_ms() >= l->base.next_ms && is_open(l);
    if (any) {
        *row = l->rows[l->taken];
        l->rows[l->taken++].key = NULL;
        *tried = row->fails > 0 || row->number < l->begun;
        for (*slot = 0; l->flying[*slot] != 0; (*slot)++) {
            CHECK(*slot + 1 < TRANSFERS);
        }
        l->flying[*slot] = flight_of(row);
    } else if (--l->base.running == 0 || l->more) {
        job_wake(s->base.job);
    } else {
        note_news(s);
    }
    pthread_mutex_unlock(&s->base.mutex);
    return any;
}

/* The result says whether the remote accepts anything. Transfers that fail
 * together count as one failure, or a short outage would cause a long pause.
 * Returns false if @rc only says that the remote is still down or busy. */
static bool note_result(struct lane *l, unsigned slot, int rc)
{
    bool is_news;

    pthread_mutex_lock(&l->sender->base.mutex);
    CHECK(l->flying[slot] != 0);
    l->flying[slot] = 0;
    is_news = (rc != ERR_UNAVAILABLE && rc != ERR_BUSY) || l->base.fails == 0;
    if (link_result_is_outage(rc) && job_clock_ms() >= l->base.next_ms) {
        sender_lane_back_off(&l->base, LINK_AGAIN_MIN_MS,
                             LINK_OUTAGE_AGAIN_MAX_MS);
    } else if (rc == LINK_LATER && l->queue == META_QUEUE_SECOND) {
        /* The next site has probably not passed on the later rows either. */
        l->base.next_ms = job_clock_ms() + LINK_LATER_MIN_MS;
    } else if (rc == 0) {
        sender_lane_recover(&l->base);
    }
    pthread_mutex_unlock(&l->sender->base.mutex);
    return is_news;
}

static void run_lane(struct work *w)
{
    struct lane_work *work = LIST_OF(w, struct lane_work, work);
    struct lane *l = work->lane;
    struct link_sender *s = l->sender;
    struct meta_owed row;
    unsigned slot;
    bool tried;

    free(work);
    nice_thread();
    while (take_row(l, job_goes_on(s->base.job), &slot, &row, &tried)) {
        struct err err = {{0}};
        int rc = send_one(l, &row, tried, &err);
        if (rc == ERR_CLOSED && !tried) { /* often just a kept connection */
            rc = send_one(l, &row, true, &err);
        }
        if (rc <= 0 || !sender_is_stopping(s)) {
            tell(l, &row, rc, &err);
        }
        metric_add(s->sent, rc == 0 && l->client != NULL);
        if (note_result(l, slot, rc) && rc > 0) {
            log_errf(LOG_WARN, "the other store refused a change", "%s/%s: %s",
                     l->bucket, row.key, err.text);
        }
        free(row.key);
    }
}

static void drop_rows(struct lane *l)
{
    for (size_t i = l->taken; i < l->count; i++) {
        free(l->rows[i].key);
    }
    free(l->rows);
    l->rows = NULL;
    l->count = l->taken = 0;
}

/* Nobody runs. */
static void close_target(struct lane *l)
{
    struct s3_client *client, *next_site;

    pthread_mutex_lock(&l->sender->base.mutex);
    client = l->client;
    next_site = l->next_site;
    l->client = l->next_site = NULL;
    sender_lane_recover(&l->base);
    pthread_mutex_unlock(&l->sender->base.mutex);
    s3_client_free(client);
    s3_client_free(next_site);
    link_shared_reset(&l->shared);
    s3_replication_free(&l->rules);
}

/* Ends the lane's requests. The caller holds the mutex. */
static void interrupt_lane(struct sender_lane *base)
{
    struct lane *l = (struct lane *)base;

    atomic_store(&l->shared.ended, true);
    if (l->client != NULL) {
        s3_client_break(l->client);
    }
    if (l->next_site != NULL) {
        s3_client_break(l->next_site);
    }
}

static void free_lane(struct sender_lane *base)
{
    struct lane *l = (struct lane *)base;

    close_target(l);
    drop_rows(l);
    link_shared_close(&l->shared);
    free(l);
}

/* ---- where to ---- */

/* What a bucket is linked to. */
struct target {
    struct s3_replication rules;
    struct meta_remote remote;
    struct meta_remote
        next_site; /* zeroed unless @remote is the previous one */
    uint64_t own_site;
    char header[META_USER_MAX + 1];
    uint64_t digest; /* changes with the rules or the remote */
};

static void target_free(struct target *t)
{
    s3_replication_free(&t->rules);
    meta_remote_free(&t->remote);
    meta_remote_free(&t->next_site);
}

/* Every remote add seals the secret with a new nonce. Only the CA and a site's
 * URL can change without that. */
static uint64_t add_remote(uint64_t digest, const struct meta_remote *r)
{
    digest = crc64nvme(digest, r->url, strlen(r->url));
    return crc64nvme(crc64nvme(digest, r->secret, r->secret_len), r->ca,
                     strlen(r->ca));
}

/* When a group loses its third site, the rest of the second queue goes to the
 * site that remains. */
static int read_target(const struct lane *l, struct target *t, struct err *err)
{
    struct store *store = l->sender->base.store;
    struct meta_bucket bucket = {0};
    const struct meta_config *c = &bucket.config[META_CONFIG_REPLICATION];
    int rc = meta_bucket_get(store->meta, l->bucket, &bucket, err);

    *t = (struct target){.digest = 0};
    if (rc == 0 && !s3_replication_read(c->value, c->len, &t->rules)) {
        rc = err_set(err, ERR_PRECONDITION,
                     "the bucket %s is not linked to a remote", l->bucket);
    }
    if (rc == 0) {
        rc = meta_remote_get(store->meta, t->rules.remote, &t->remote, err);
    }
    if (rc == 0 && l->queue == META_QUEUE_SECOND &&
        t->rules.options.previous[0] != '\0') {
        t->next_site = t->remote;
        t->remote = (struct meta_remote){.name = NULL};
        rc = meta_remote_get(store->meta, t->rules.options.previous, &t->remote,
                             err);
    }
    if (rc == 0) {
        t->digest = add_remote(crc64nvme(0, c->value, c->len), &t->remote);
        if (t->next_site.name != NULL) {
            t->digest = add_remote(t->digest, &t->next_site);
        }
        t->digest ^= link_locks_may_be_lost(store, &t->rules);
        t->own_site = replica_site(store->cluster_id, &bucket);
        snprintf(t->header, sizeof t->header, "%s",
                 link_header_value(store, &bucket, &t->rules));
    }
    meta_bucket_free(&bucket);
    return rc;
}

/* No worker runs. It takes over the rules of @t. */
static int open_target(struct lane *l, struct target *t, struct err *err)
{
    struct link_sender *s = l->sender;
    struct s3_client *client = NULL, *next_site = NULL;
    int rc = remote_client(s->base.store, &t->remote, STALL_MS, &client, err);

    if (rc == 0 && t->next_site.name != NULL) {
        rc = remote_client(s->base.store, &t->next_site, LINK_RING_ANSWER_MS,
                           &next_site, err);
    }
    close_target(l);
    if (rc != 0) {
        s3_client_free(client);
        return rc;
    }
    l->rules = t->rules;
    t->rules = (struct s3_replication){.count = 0};
    l->shared.own_site = t->own_site;
    memcpy(l->shared.header, t->header, sizeof t->header);
    /* Other servers may lead the other partitions, so each has its share. */
    l->shared.rate =
        l->rules.options.rate / meta_partitions(s->base.store->meta);
    l->shared.pace = (struct pace){.rate = l->shared.rate};
    l->digest = t->digest;
    pthread_mutex_lock(&s->base.mutex);
    l->client = client;
    l->next_site = next_site;
    if (s->base.stopping) {
        interrupt_lane(&l->base);
    }
    pthread_mutex_unlock(&s->base.mutex);
    return 0;
}

/* Follows a change of the link or its remote. Returns ERR_BUSY if transfers
 * that began before the change must end first. */
static int follow_target(struct lane *l, bool linked, bool running,
                         struct err *err)
{
    uint64_t revision = meta_access_revision(l->sender->base.store->meta);
    struct target t;
    int rc;

    if (!linked) {
        if (!running) {
            close_target(l);
        }
        return l->client != NULL ? ERR_BUSY : 0;
    }
    if (l->client != NULL && l->revision == revision) {
        return 0;
    }
    rc = read_target(l, &t, err);
    if (rc == 0) {
        rc = link_destinations_note(l->sender->base.store, l->bucket, &t.rules,
                                    t.remote.url, err);
    }
    if (rc == 0 && (l->client == NULL || t.digest != l->digest)) {
        rc = running ? ERR_BUSY : open_target(l, &t, err);
    }
    if (rc == 0) {
        l->revision = revision;
    }
    target_free(&t);
    return rc;
}

/* ---- what was there before ---- */

static bool is_walking(const struct lane *l, const struct meta_queue *q)
{
    uint64_t id = s3_replication_walk(&l->rules, l->queue);

    return id != 0 && (q->walk != id || !q->walked);
}

static int walk(const struct lane *l, const struct meta_queue *q,
                struct err *err)
{
    const struct link_walk w = {
        .part = l->base.part,
        .bucket = l->bucket,
        .id = s3_replication_walk(&l->rules, l->queue),
        .second = l->queue == META_QUEUE_SECOND,
        .unsent = l->rules.changed && !l->rules.existing};

    if (w.second && w.id == 0 && q->walk != 0) {
        return link_walk_close(&w, err);
    }
    /* The first page opens a second queue, so it cannot wait. */
    return is_walking(l, q) &&
                   (q->owed < WALK_OWED_MAX || (w.second && q->walk == 0))
               ? link_walk_page(&w, q->walk == w.id ? q->reached : "", err)
               : 0;
}

/* Queues the next locks that a change of the bucket's policy has set or ended.
 * Refused changes must not hold it up, since they may wait for one of those. */
static int scan_locks(const struct lane *l, const struct meta_link *link,
                      struct err *err)
{
    const struct meta_queue *q = &link->queues[l->queue];
    struct buf command = {0};

    if (!link->scans_locks || q->owed - q->failed >= WALK_OWED_MAX) {
        return 0;
    }
    COMMAND(&command, OWED_LOCKS, .bucket = bytes_of(l->bucket),
            .time_ms = clock_real_ms());
    return lock_setter_propose_for_rule(l->base.part, &command, err);
}

/* ---- looking ---- */

static struct lane *lane_of(struct link_sender *s, struct meta *part,
                            const struct meta_link *link,
                            enum meta_queue_kind queue)
{
    uint64_t id = META_QUEUE_ID(link->id, queue);
    struct lane *l = (struct lane *)s->base.lanes;

    while (l != NULL && (l->base.part != part || l->id != id)) {
        l = (struct lane *)l->base.next;
    }
    if (l == NULL) {
        l = mem_alloc(sizeof *l);
        *l = (struct lane){.sender = s, .id = id, .queue = queue};
        link_shared_init(&l->shared);
        memcpy(l->bucket, link->bucket, sizeof l->bucket);
        sender_add_lane(&s->base, &l->base, part);
    }
    l->base.seen = true;
    return l;
}

static bool is_among(const uint64_t numbers[TRANSFERS], uint64_t number)
{
    for (unsigned i = 0; i < TRANSFERS; i++) {
        if (numbers[i] == number) {
            return true;
        }
    }
    return false;
}

/* A link whose author lacks a right sends nothing, and keeps what it owes. So
 * do the links of a store that is not live. */
static bool is_allowed(struct lane *l)
{
    struct store *store = l->sender->base.store;
    uint64_t revision = meta_access_revision(store->meta);
    struct err err = {{0}};

    if (revision != l->checked || clock_mono_ms() >= l->checked_until_ms) {
        uint64_t until_ms = clock_mono_ms() + TASK_CHECK_MS;
        int rc = task_check_link(store, l->bucket, &until_ms, &err);
        l->allowed = rc == 0 || rc == ERR_NO_BUCKET;
        l->checked = revision;
        l->checked_until_ms = l->allowed || rc == ERR_DENIED ? until_ms : 0;
    }
    return l->allowed && (l->client == NULL || store_may_send(store, NULL));
}

/* Returns true if the link is still as follow_target found it. Otherwise rows
 * that were read since may be of the new rules, and the old ones would drop
 * them. */
static bool is_followed(const struct lane *l)
{
    struct target t;
    int rc;

    if (l->client != NULL &&
        l->revision == meta_access_revision(l->sender->base.store->meta)) {
        return true;
    }
    rc = read_target(l, &t, NULL);
    target_free(&t);
    return l->client != NULL ? rc == 0 && t.digest == l->digest
                             : rc == ERR_PRECONDITION || rc == ERR_NO_BUCKET;
}

/* Changes that other rules have parked come first, because they are older. */
static int list_rows(const struct lane *l, struct meta_owed **list,
                     size_t *count)
{
    uint64_t now_ms = clock_real_ms(), cluster_ms = meta_clock_ms(l->base.part);
    int rc = meta_owed_parked(
        l->base.part, l->id,
        l->client != NULL ? META_OWED_PARKED_BY(l->digest) : META_OWED_PARKED,
        ROWS_MAX, list, count, NULL);

    if (rc != 0 || *count > 0) {
        return rc;
    }
    free(*list);
    if (l->client == NULL) { /* what is discarded need not wait for its retry */
        now_ms = META_OWED_PARKED - 1;
    } else if (!atomic_load(&l->has_put_off)) {
        now_ms += LINK_AGAIN_MAX_MS;
    }
    return meta_owed(l->base.part, l->id,
                     now_ms > cluster_ms ? now_ms : cluster_ms, ROWS_MAX, list,
                     count, NULL);
}

/* All rows that were read are taken: read others. Those that are with workers
 * now may be done, and still be in what is read. */
static void read_rows(struct lane *l)
{
    struct link_sender *s = l->sender;
    struct meta_owed *list = NULL;
    uint64_t flying[TRANSFERS];
    size_t count = 0, kept = 0;
    bool allowed;

    pthread_mutex_lock(&s->base.mutex);
    memcpy(flying, l->flying, sizeof flying);
    pthread_mutex_unlock(&s->base.mutex);
    if (list_rows(l, &list, &count) != 0) {
        return;
    }
    /* Both hold as of the rows, or later. */
    allowed = count == 0 || (is_allowed(l) && is_followed(l));
    pthread_mutex_lock(&s->base.mutex);
    drop_rows(l);
    for (size_t i = 0; i < count; i++) {
        if (!allowed || is_among(flying, flight_of(&list[i]))) {
            free(list[i].key);
        } else {
            list[kept++] = list[i];
        }
    }
    l->rows = list;
    l->count = kept;
    l->more = count == ROWS_MAX;
    pthread_mutex_unlock(&s->base.mutex);
}

/* Counts the rows that are being sent or wait for a worker. */
static size_t rows_open(const struct lane *l)
{
    size_t open = l->count - l->taken;

    for (unsigned i = 0; i < TRANSFERS; i++) {
        open += l->flying[i] != 0;
    }
    return open;
}

/* Returns how many transfers may run: one while the remote accepts nothing. */
static unsigned width_of(const struct lane *l)
{
    uint64_t by_rate = 1 + l->shared.rate / RATE_A_TRANSFER;

    if (l->base.fails > 0) {
        return 1;
    }
    return l->shared.rate != 0 && by_rate < l->sender->width ? (unsigned)by_rate
                                                             : l->sender->width;
}

/* Starts a worker for each row. */
static void start_workers(struct lane *l)
{
    struct link_sender *s = l->sender;

    if (s->workers[l->queue] == NULL) {
        s->workers[l->queue] = workers_new("links", SENDERS, SIZE_MAX / 2);
    }
    pthread_mutex_lock(&s->base.mutex);
    while (l->base.running < width_of(l) && is_open(l) &&
           l->base.running < rows_open(l) &&
           job_clock_ms() >= l->base.next_ms) {
        struct lane_work *w = mem_alloc(sizeof *w);
        *w = (struct lane_work){.work.fn = run_lane, .lane = l};
        l->base.running++;
        s->started = true;
        CHECK(workers_run(s->workers[l->queue], &w->work));
    }
    pthread_mutex_unlock(&s->base.mutex);
}

/* Is there something to be read? */
static bool is_empty(struct lane *l)
{
    bool is;

    pthread_mutex_lock(&l->sender->base.mutex);
    is = l->taken == l->count;
    pthread_mutex_unlock(&l->sender->base.mutex);
    return is;
}

static void look_at_link(struct lane *l, const struct meta_link *link,
                         uint64_t term)
{
    struct err err = {{0}};
    bool running = sender_lane_is_running(&l->base);
    int rc;

    if (!running && l->term != term) {
        l->term = term;
        l->begun = UINT64_MAX;
        meta_position(l->base.part, &l->begun, NULL);
    }
    rc = follow_target(l, link->linked, running, &err);
    pthread_mutex_lock(&l->sender->base.mutex);
    atomic_store(&l->shared.ended, rc == ERR_BUSY || l->sender->base.stopping);
    if (rc != 0) {
        drop_rows(l);
    }
    pthread_mutex_unlock(&l->sender->base.mutex);
    if (rc != 0) {
        if (rc != ERR_BUSY) {
            log_errf(LOG_WARN, "cannot replicate a bucket", "%s: %s", l->bucket,
                     err.text);
        }
        return;
    }
    if (link->linked && (walk(l, &link->queues[l->queue], &err) != 0 ||
                         scan_locks(l, link, &err) != 0)) {
        log_errf(LOG_WARN, "the scan of existing objects is stuck", "%s: %s",
                 l->bucket, err.text);
    }
    if (is_empty(l) || !is_allowed(l)) {
        read_rows(l);
    }
    start_workers(l);
    link_cache_trim(l->shared.replicas);
}

/* What was seen in all partitions that are led here. */
struct seen {
    uint64_t owed, bytes, failed, oldest_ms;
};

static void add_seen(struct seen *seen, const struct lane *l,
                     const struct meta_link *link)
{
    const struct meta_queue *q = &link->queues[l->queue];

    seen->owed +=
        q->owed + (link->scans_locks || (link->linked && is_walking(l, q)));
    seen->bytes += q->bytes;
    seen->failed += q->failed;
    if (q->owed > 0 &&
        (seen->oldest_ms == 0 || q->oldest_ms < seen->oldest_ms)) {
        seen->oldest_ms = q->oldest_ms;
    }
}

static void poll_links(struct sender *base, struct meta *part, uint64_t term,
                       void *seen)
{
    struct link_sender *s = (struct link_sender *)base;
    struct meta_link *list = NULL;
    size_t count = 0;

    if (meta_links(part, &list, &count, NULL) != 0) {
        return;
    }
    for (size_t i = 0; i < count && job_goes_on(s->base.job); i++) {
        const struct meta_link *link = &list[i];
        bool wanted = link->linked;
        for (unsigned n = 0; n < META_QUEUES; n++) {
            const struct meta_queue *q = &link->queues[n];
            if (wanted || q->owed > 0 || q->walk != 0) {
                struct lane *l = lane_of(s, part, link, n);
                look_at_link(l, link, term);
                add_seen(seen, l, link);
                /* The rules say whether there is a second queue. */
                wanted = link->linked && l->rules.options.previous[0] != '\0';
            }
        }
    }
    meta_links_free(list, count);
}

/* The lane of a bucket that is gone, or of a partition led elsewhere, ends. */
static bool keep_lane(struct sender_lane *base)
{
    if (!base->seen) {
        atomic_store(&((struct lane *)base)->shared.ended, true);
    }
    return base->seen;
}

static const struct sender_kind links_kind = {poll_links, keep_lane,
                                              interrupt_lane, free_lane};

static uint64_t links_round(void *state)
{
    struct link_sender *s = state;
    struct seen seen = {.owed = 0};
    uint64_t now_ms = clock_real_ms();
    bool news = atomic_exchange(&s->news, false);

    s->started = false;
    sender_poll(&s->base, &seen);
    metric_set(s->owed, (int64_t)seen.owed);
    metric_set(s->bytes, (int64_t)seen.bytes);
    metric_set(s->failed, (int64_t)seen.failed);
    metric_set(s->oldest, seen.oldest_ms != 0 && now_ms > seen.oldest_ms
                              ? (int64_t)(now_ms - seen.oldest_ms) / 1000
                              : 0);
    atomic_store(&s->asleep, !news);
    if (news && !s->started) {
        return GATHER_LONG_MS;
    }
    return news || atomic_load(&s->news) ? GATHER_MS : SENDER_POLL_MS;
}

/* ---- life ---- */

static void *links_open(void *arg, struct job *job)
{
    struct link_sender *s = mem_alloc(sizeof *s);
    struct store *store = arg;

    sender_init(&s->base, &links_kind, store, job);
    s->width = TRANSFERS / meta_partitions(store->meta);
    s->width = s->width > 0 ? s->width : 1;
    s->sent = metric_counter("godwit_link_sent_total", NULL,
                             "Changes replicated to other stores.");
    s->owed =
        metric_gauge("godwit_link_owed", NULL,
                     "Number of changes waiting for replication, plus the "
                     "number of unfinished scans of existing objects; reported "
                     "by the leader.");
    s->bytes =
        metric_gauge("godwit_link_owed_bytes", NULL,
                     "Bytes waiting for replication; reported by the leader.");
    s->oldest = metric_gauge("godwit_link_oldest_seconds", NULL,
                             "Age of the oldest change waiting for "
                             "replication; reported by the leader.");
    s->failed = metric_gauge("godwit_link_failed", NULL,
                             "Waiting changes whose replication has failed; "
                             "reported by the leader.");
    CHECK(pthread_mutex_init(&s->claims.mutex, NULL) == 0);
    meta_on_owed(store->meta, note_news, s);
    return s;
}

static void links_close(void *state)
{
    struct link_sender *s = state;

    meta_on_owed(s->base.store->meta, NULL, NULL);
    for (unsigned i = 0; i < META_QUEUES; i++) {
        if (s->workers[i] != NULL) {
            workers_free(s->workers[i]);
        }
    }
    sender_close(&s->base);
    pthread_mutex_destroy(&s->claims.mutex);
    free(s);
}

const struct job_kind links_job = {
    JOB_NAME("links"),
    .purpose = "sends changes of linked buckets to other stores",
    .place = JOB_EACH_PARTITION,
    .open = links_open,
    .round = links_round,
    .leave = sender_leave,
    .close = links_close,
};
