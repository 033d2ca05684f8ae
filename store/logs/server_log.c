#include "store/logs/server_log.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/list.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/monitor/alarm.h"
#include "base/monitor/metrics.h"
#include "base/number.h"
#include "base/rng.h"
#include "store/documents/config_judge.h"
#include "store/documents/owner_id.h"
#include "store/identity/access.h"
#include "store/jobs/jobs.h"
#include "store/logs/log_pressure.h"
#include "store/objects/store_write.h"
#include "store/store.h"
#include "store/tasks/task.h"

#define LOOK_MS 200
#define ROUND_MS 1000 /* then the job looks whether it is to stop */
#define RETRY_MS 10000
#define OBJECT_BYTES ((size_t)1 << 20) /* of a log object, roughly */
#define CHAINS 4096                    /* of the hash table */

/* The buffer's limits. From an eighth of either on, logs are written early, and
 * from a quarter on, requests are delayed. A log takes about 2 KiB besides its
 * lines. */
#define BYTES_MAX ((size_t)64 << 20)
#define LOGS_MAX 65536
#define EARLY_SHARE 8
#define DELAY_SHARE 4

enum queue {
    QUEUE_GATHERING,
    QUEUE_READY,
    QUEUE_FAILED, /* the last attempt to write to the log's place has failed */
    QUEUES
};

static const struct alarm_kind failing = {
    "access-log-failing",
    "An access log cannot be delivered, so its entries can be lost.",
    "Remove the cause, such as a limit or a disabled key of the target "
    "bucket."};

/* Lines of one bucket that go to one place. */
struct open_log {
    char bucket[META_BUCKET_MAX + 1];
    char owner[META_ACCESS_KEY_MAX + 1];
    struct s3_logging *to;
    struct buf lines;
    struct list_node in_chain, in_queue;
    enum queue queue;
    uint64_t since_ms; /* when it entered that queue */
    bool busy;         /* is being delivered */
    bool attempted;    /* and that has failed */
    struct err alarm;  /* why it keeps failing, or empty */
};

struct server_logs {
    struct store *store;
    struct job *job;
    struct metric *lines, *dropped, *objects;
    pthread_mutex_t mutex;           /* guards all below */
    struct list_node chains[CHAINS]; /* by the bucket's name */
    struct list_node queues[QUEUES]; /* the oldest first */
    struct tally {
        size_t logs, bytes;
    } healthy, failed;
    struct log_pressure pressure;
};

struct server_logs *server_logs_new(struct store *store)
{
    struct server_logs *l = mem_alloc(sizeof *l);

    l->store = store;
    for (size_t i = 0; i < CHAINS; i++) {
        list_init(&l->chains[i]);
    }
    for (size_t i = 0; i < QUEUES; i++) {
        list_init(&l->queues[i]);
    }
    l->lines = metric_counter("godwit_access_log_lines_total", NULL,
                              "Lines written to buckets' access logs.");
    l->dropped =
        metric_counter("godwit_access_log_dropped_total", NULL,
                       "Access log lines dropped because the buffer was full.");
    l->objects = metric_counter("godwit_access_log_objects_total", NULL,
                                "Access logs delivered.");
    CHECK(pthread_mutex_init(&l->mutex, NULL) == 0);
    return l;
}

static void open_log_free(struct open_log *o)
{
    buf_free(&o->lines);
    free(o->to);
    free(o);
}

void server_logs_free(struct server_logs *l)
{
    if (l != NULL) {
        for (size_t i = 0; i < QUEUES; i++) {
            LIST_EACH_SAFE (node, &l->queues[i]) {
                open_log_free(LIST_OF(node, struct open_log, in_queue));
            }
        }
        pthread_mutex_destroy(&l->mutex);
        free(l);
    }
}

/* ---- the buffer; all of these run under the mutex ---- */

static struct list_node *chain_of(struct server_logs *l, const char *bucket)
{
    size_t slot = 0;

    for (const char *p = bucket; *p != '\0'; p++) {
        slot = (slot * 31 + (unsigned char)*p) % CHAINS;
    }
    return &l->chains[slot];
}

static struct tally *tally_of(struct server_logs *l, const struct open_log *o)
{
    return o->queue == QUEUE_FAILED ? &l->failed : &l->healthy;
}

static void enqueue(struct server_logs *l, struct open_log *o, enum queue queue)
{
    o->queue = queue;
    o->since_ms = clock_mono_ms();
    list_push(&l->queues[queue], &o->in_queue);
    tally_of(l, o)->logs++;
    tally_of(l, o)->bytes += o->lines.len;
}

static void dequeue(struct server_logs *l, struct open_log *o)
{
    CHECK(tally_of(l, o)->bytes >= o->lines.len);
    list_remove(&o->in_queue);
    tally_of(l, o)->logs--;
    tally_of(l, o)->bytes -= o->lines.len;
}

static void requeue(struct server_logs *l, struct open_log *o, enum queue queue)
{
    dequeue(l, o);
    enqueue(l, o, queue);
}

static void discard(struct server_logs *l, struct open_log *o)
{
    CHECK(!o->busy);
    dequeue(l, o);
    list_remove(&o->in_chain);
    open_log_free(o);
}

/* Returns the fuller of the two measures, in bytes. Failed logs do not count.
 */
static size_t load_of(const struct server_logs *l)
{
    return larger_u64(l->healthy.bytes,
                      l->healthy.logs * (BYTES_MAX / LOGS_MAX));
}

static void update_pressure(struct server_logs *l)
{
    log_pressure_set(
        &l->pressure,
        log_pressure_of(load_of(l), BYTES_MAX / DELAY_SHARE, BYTES_MAX));
}

static bool has_room(const struct server_logs *l, size_t len)
{
    return l->healthy.bytes + l->failed.bytes + len <= BYTES_MAX &&
           l->healthy.logs + l->failed.logs < LOGS_MAX;
}

static void count_lost(struct server_logs *l, uint64_t lines)
{
    metric_add(l->dropped, lines);
    log_pressure_lose(&l->pressure, lines);
}

/* ---- gathering ---- */

static bool is_same_place(const struct s3_logging *a,
                          const struct s3_logging *b)
{
    return strcmp(a->target, b->target) == 0 &&
           strcmp(a->prefix, b->prefix) == 0 &&
           a->partitioned == b->partitioned;
}

static bool is_log_of(const struct open_log *o, const char *bucket,
                      const char *owner, const struct s3_logging *to)
{
    return strcmp(o->bucket, bucket) == 0 && strcmp(o->owner, owner) == 0 &&
           is_same_place(o->to, to);
}

/* Under the mutex. Failed logs must not take the room of the others, so this
 * gives one up, unless it is of @bucket and for the place @to. Returns false if
 * there is none. */
static bool drop_failed(struct server_logs *l, const char *bucket,
                        const struct s3_logging *to)
{
    LIST_EACH (node, &l->queues[QUEUE_FAILED]) {
        struct open_log *o = LIST_OF(node, struct open_log, in_queue);
        uint64_t lines = 0;
        if (o->busy || is_log_of(o, bucket, o->owner, to)) {
            continue;
        }
        for (size_t at = 0; at < o->lines.len; at++) {
            lines += o->lines.data[at] == '\n';
        }
        count_lost(l, lines);
        discard(l, o);
        return true;
    }
    return false;
}

/* Under the mutex. */
static struct open_log *log_of(struct server_logs *l, const char *bucket,
                               const char *owner, const struct s3_logging *to)
{
    struct list_node *chain = chain_of(l, bucket);
    bool has_failed = false;
    struct open_log *o;

    LIST_EACH (node, chain) {
        o = LIST_OF(node, struct open_log, in_chain);
        if (!is_log_of(o, bucket, owner, to)) {
            continue;
        }
        if (!o->busy && o->lines.len < OBJECT_BYTES) {
            return o;
        }
        has_failed = has_failed || o->queue == QUEUE_FAILED;
    }
    o = mem_alloc(sizeof *o);
    snprintf(o->bucket, sizeof o->bucket, "%s", bucket);
    snprintf(o->owner, sizeof o->owner, "%s", owner);
    o->to = memcpy(mem_alloc(sizeof *to + to->len), to, sizeof *to + to->len);
    list_push(chain, &o->in_chain);
    enqueue(l, o, has_failed ? QUEUE_FAILED : QUEUE_GATHERING);
    return o;
}

void server_logs_add(struct server_logs *l, const char *bucket,
                     const char *owner, const struct s3_logging *to,
                     const void *line, size_t len)
{
    pthread_mutex_lock(&l->mutex);
    while (!has_room(l, len) && drop_failed(l, bucket, to)) {
    }
    if (has_room(l, len)) {
        struct open_log *o = log_of(l, bucket, owner, to);
        buf_append(&o->lines, line, len);
        tally_of(l, o)->bytes += len;
        if (o->queue == QUEUE_GATHERING && o->lines.len >= OBJECT_BYTES) {
            requeue(l, o, QUEUE_READY);
            job_wake(l->job);
        }
        update_pressure(l);
        metric_add(l->lines, 1);
    } else {
        count_lost(l, 1);
    }
    pthread_mutex_unlock(&l->mutex);
}

uint64_t server_logs_delay_ms(struct server_logs *l, const char *bucket)
{
    uint64_t delay_ms = log_pressure_delay_ms(&l->pressure);
    const struct list_node *chain;

    if (delay_ms == 0) {
        return 0;
    }
    pthread_mutex_lock(&l->mutex);
    chain = chain_of(l, bucket);
    LIST_EACH (node, chain) {
        const struct open_log *o = LIST_OF(node, struct open_log, in_chain);
        if (o->queue == QUEUE_FAILED && strcmp(o->bucket, bucket) == 0) {
            delay_ms = 0;
        }
    }
    pthread_mutex_unlock(&l->mutex);
    return delay_ms;
}

/* ---- delivering ---- */

static char *name_of(const struct store *store, const struct open_log *o,
                     uint64_t now_ms)
{
    time_t s = (time_t)(now_ms / 1000);
    char date[24], path[120] = "", owner[65];
    struct tm tm;

    gmtime_r(&s, &tm);
    strftime(date, sizeof date, "%Y-%m-%d-%H-%M-%S", &tm);
    if (o->to->partitioned) {
        char day[16];
        owner_id(o->owner, owner);
        strftime(day, sizeof day, "%Y/%m/%d", &tm);
        snprintf(path, sizeof path, "%s/%.32s/", owner, store->region);
        return mem_printf("%s%s%s/%s/%s-%016llX", o->to->prefix, path,
                          o->bucket, day, date, (unsigned long long)rng_u64());
    }
    return mem_printf("%s%s-%016llX", o->to->prefix, date,
                      (unsigned long long)rng_u64());
}

/* Both buckets are one owner's still. */
static int check_owner(struct store *store, const struct open_log *o,
                       struct err *err)
{
    struct access_bucket *b = NULL;
    int rc = access_bucket(store, o->to->target, &b, err);

    if (rc == 0 && strcmp(b->owner, o->owner) != 0) {
        rc =
            err_set(err, ERR_DENIED, "the target bucket has a different owner");
    }
    access_bucket_free(b);
    return rc;
}

/* The bucket's present configuration decides, if it names the same place. Only
 * then are the lines still owed after a refusal, and *@owed is set. */
static int check_task(struct store *store, const struct open_log *o, bool *owed,
                      struct err *err)
{
    struct task t = {.kind = TASK_LOG, .bucket = o->bucket};
    const struct s3_logging *to = o->to;
    struct access_bucket *b = NULL;
    int rc;

    if (access_bucket(store, o->bucket, &b, err) == 0 && b->logging != NULL &&
        strcmp(b->owner, o->owner) == 0 && is_same_place(b->logging, to)) {
        to = b->logging;
    }
    t.value = to->value;
    t.len = to->len;
    rc = task_check(store, &t, err);
    *owed = to != o->to;
    access_bucket_free(b);
    return rc;
}

static int deliver(struct server_logs *l, const struct open_log *o, bool *owed,
                   struct err *err)
{
    char *key = name_of(l->store, o, clock_real_ms());
    const struct store_write w = {.bucket = o->to->target,
                                  .key = key,
                                  .content_type = "text/plain",
                                  .bytes = &o->lines};
    int rc = check_task(l->store, o, owed, err);

    if (rc == 0) {
        rc = check_owner(l->store, o, err);
    }
    if (rc == 0) {
        rc = store_write(l->store, &w, err);
    }
    free(key);
    return rc;
}

/* Under the mutex. Returns the time from which @o is to be delivered. Logs that
 * are only written early come after all that are due. */
static uint64_t due_ms(const struct server_logs *l, const struct open_log *o,
                       uint64_t now_ms)
{
    uint64_t interval_ms = l->store->options->log_interval_ms;

    if (o->queue == QUEUE_READY) {
        return o->since_ms;
    }
    if (o->queue == QUEUE_FAILED) {
        return o->since_ms + smaller_u64(interval_ms, RETRY_MS);
    }
    if (load_of(l) >= BYTES_MAX / EARLY_SHARE) {
        return smaller_u64(o->since_ms + interval_ms, now_ms);
    }
    return o->since_ms + interval_ms;
}

/* Takes the log that has been due longest, so that those which keep failing
 * hold up no other. Returns NULL if none is due. */
static struct open_log *take(struct server_logs *l, bool all)
{
    struct open_log *found = NULL;
    uint64_t now_ms, earliest_ms;

    pthread_mutex_lock(&l->mutex);
    now_ms = clock_mono_ms();
    earliest_ms = all ? UINT64_MAX : now_ms;
    for (size_t i = 0; i < QUEUES; i++) {
        struct open_log *o;
        if (list_empty(&l->queues[i])) {
            continue;
        }
        o = LIST_OF(l->queues[i].next, struct open_log, in_queue);
        if (due_ms(l, o, now_ms) <= earliest_ms) {
            earliest_ms = due_ms(l, o, now_ms);
            found = o;
        }
    }
    if (found != NULL) {
        found->busy = true;
    }
    pthread_mutex_unlock(&l->mutex);
    return found;
}

/* Under the mutex. The place of @delivered works, so its logs wait no more. */
static void resume_others(struct server_logs *l,
                          const struct open_log *delivered)
{
    const struct list_node *chain = chain_of(l, delivered->bucket);

    LIST_EACH (node, chain) {
        struct open_log *o = LIST_OF(node, struct open_log, in_chain);
        if (o->queue == QUEUE_FAILED &&
            is_log_of(o, delivered->bucket, delivered->owner, delivered->to)) {
            requeue(l, o, QUEUE_READY);
        }
    }
}

/* @again: keep it, and try later. */
static void give_back(struct server_logs *l, struct open_log *o, bool delivered,
                      bool again)
{
    pthread_mutex_lock(&l->mutex);
    o->busy = false;
    if (delivered) {
        log_pressure_progress(&l->pressure);
        resume_others(l, o);
    }
    if (again) {
        o->attempted = true;
        requeue(l, o, QUEUE_FAILED);
    } else {
        discard(l, o);
    }
    update_pressure(l);
    pthread_mutex_unlock(&l->mutex);
}

/* Returns false if nothing was due. A write whose outcome is unknown is
 * repeated, because a line may be there twice, but must not be missing. */
static bool deliver_one(struct server_logs *l, bool all)
{
    struct open_log *o = take(l, all);
    struct err err = {{0}};
    bool again, refused, owed = false;
    int rc;

    if (o == NULL) {
        return false;
    }
    rc = deliver(l, o, &owed, &err);
    refused = rc == ERR_DENIED || rc == ERR_NO_BUCKET;
    again = rc != 0 && (!refused || owed) && !all;
    if (rc == 0) {
        metric_add(l->objects, 1);
    } else if (!again || !o->attempted) {
        log_line(LOG_WARN, "could not deliver an access log", "bucket",
                 o->bucket, "target", o->to->target, "reason", err.text, NULL);
    }
    /* For a refusal, the job "tasks" raises an alarm. */
    o->alarm = o->attempted && !refused ? err : (struct err){{0}};
    give_back(l, o, rc == 0, again);
    return true;
}

static void show_alarm(struct server_logs *l)
{
    char says[ALARM_TEXT_MAX] = "";

    pthread_mutex_lock(&l->mutex);
    log_pressure_advise(&l->pressure, "access logs");
    LIST_EACH (node, &l->queues[QUEUE_FAILED]) {
        const struct open_log *o = LIST_OF(node, struct open_log, in_queue);
        if (o->alarm.text[0] != '\0') {
            snprintf(says, sizeof says,
                     "The log of %s cannot be written to %.63s: %s", o->bucket,
                     o->to->target, o->alarm.text);
            break;
        }
    }
    pthread_mutex_unlock(&l->mutex);
    if (says[0] != '\0') {
        alarm_raise(&failing, 0, "%s", says);
    } else {
        alarm_clear(&failing, 0);
    }
}

/* Ends the wait of all logs, and returns their number. */
static size_t make_all_ready(struct server_logs *l)
{
    size_t count;

    pthread_mutex_lock(&l->mutex);
    for (size_t i = 0; i < QUEUES; i++) {
        while (i != QUEUE_READY && !list_empty(&l->queues[i])) {
            requeue(l, LIST_OF(l->queues[i].next, struct open_log, in_queue),
                    QUEUE_READY);
        }
    }
    count = l->healthy.logs;
    pthread_mutex_unlock(&l->mutex);
    return count;
}

static uint64_t logs_round(void *state)
{
    struct server_logs *l = state;
    uint64_t until_ms = clock_mono_ms() + ROUND_MS;
    size_t owed = job_is_requested(l->job) ? make_all_ready(l) : 0;
    bool more = true;

    /* Whoever asked for this round relies on it, however long it takes. */
    for (; owed > 0 && job_goes_on(l->job); owed--) {
        deliver_one(l, false);
    }
    while (more && clock_mono_ms() < until_ms) {
        more = deliver_one(l, false);
    }
    show_alarm(l);
    return more ? 1 : LOOK_MS;
}

static void *logs_open(void *arg, struct job *job)
{
    const struct store *store = arg;

    store->server_logs->job = job;
    return store->server_logs;
}

static void logs_close(void *state)
{
    while (deliver_one(state, true)) {
    }
}

const struct job_kind access_log_job = {
    JOB_NAME("access-log"),    .purpose = "delivers the access logs of buckets",
    .place = JOB_EVERY_SERVER, .open = logs_open,
    .round = logs_round,       .close = logs_close,
    .delivers = true,
};
