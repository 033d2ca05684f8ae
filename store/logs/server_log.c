#include "store/logs/server_log.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/alarm.h"
#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/metrics.h"
#include "base/rng.h"
#include "store/documents/config_judge.h"
#include "store/documents/owner_id.h"
#include "store/identity/access.h"
#include "store/jobs/jobs.h"
#include "store/objects/store_write.h"
#include "store/store.h"
#include "store/tasks/task.h"

#define LINE_MAX_BYTES ((size_t)40 << 10) /* the longest: URI and headers */
#define LOOK_MS 200
#define RETRY_MS 10000 /* for a full log that has failed */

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
    uint64_t since_ms; /* the first of them */
    bool busy;         /* is being delivered */
    bool paused;       /* the last attempt has failed */
    struct err alarm;  /* why it keeps failing, or empty */
};

struct server_logs {
    struct store *store;
    struct job *job;
    struct metric *lines, *dropped, *objects;
    pthread_mutex_t mutex; /* guards all below */
    struct open_log *open[SERVER_LOGS_MAX];
    size_t count, bytes;
};

struct server_logs *server_logs_new(struct store *store)
{
    struct server_logs *l = mem_alloc(sizeof *l);

    l->store = store;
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
        for (size_t i = 0; i < l->count; i++) {
            open_log_free(l->open[i]);
        }
        pthread_mutex_destroy(&l->mutex);
        free(l);
    }
}

/* ---- gathering ---- */

static bool is_same_place(const struct s3_logging *a,
                          const struct s3_logging *b)
{
    return strcmp(a->target, b->target) == 0 &&
           strcmp(a->prefix, b->prefix) == 0 &&
           a->partitioned == b->partitioned;
}

/* Under the mutex. Paused logs must not take the room of the others, so this
 * gives one up, unless it is of @bucket. Returns false if there is none. */
static bool drop_paused(struct server_logs *l, const char *bucket)
{
    for (size_t i = 0; i < l->count; i++) {
        struct open_log *o = l->open[i];
        if (o->paused && !o->busy && strcmp(o->bucket, bucket) != 0) {
            for (size_t at = 0; at < o->lines.len; at++) {
                metric_add(l->dropped, o->lines.data[at] == '\n');
            }
            l->open[i] = l->open[--l->count];
            l->bytes -= o->lines.len;
            open_log_free(o);
            return true;
        }
    }
    return false;
}

/* Under the mutex. NULL: there are too many. */
static struct open_log *log_of(struct server_logs *l, const char *bucket,
                               const char *owner, const struct s3_logging *to)
{
    struct open_log *o;

    for (size_t i = 0; i < l->count; i++) {
        o = l->open[i];
        if (!o->busy && o->lines.len < SERVER_LOG_BYTES &&
            strcmp(o->bucket, bucket) == 0 && strcmp(o->owner, owner) == 0 &&
            is_same_place(o->to, to)) {
            return o;
        }
    }
    if (l->count == SERVER_LOGS_MAX && !drop_paused(l, bucket)) {
        return NULL;
    }
    o = mem_alloc(sizeof *o);
    snprintf(o->bucket, sizeof o->bucket, "%s", bucket);
    snprintf(o->owner, sizeof o->owner, "%s", owner);
    o->to = memcpy(mem_alloc(sizeof *to + to->len), to, sizeof *to + to->len);
    o->since_ms = clock_mono_ms();
    l->open[l->count++] = o;
    return o;
}

void server_logs_add(struct server_logs *l, const char *bucket,
                     const char *owner, const struct s3_logging *to,
                     const void *line, size_t len)
{
    struct open_log *o = NULL;

    pthread_mutex_lock(&l->mutex);
    while (l->bytes + len > SERVER_LOG_ROOM_BYTES && drop_paused(l, bucket)) {
    }
    if (len <= LINE_MAX_BYTES && l->bytes + len <= SERVER_LOG_ROOM_BYTES) {
        o = log_of(l, bucket, owner, to);
    }
    if (o != NULL) {
        buf_append(&o->lines, line, len);
        l->bytes += len;
        if (o->lines.len >= SERVER_LOG_BYTES) {
            job_wake(l->job);
        }
    }
    pthread_mutex_unlock(&l->mutex);
    metric_add(o != NULL ? l->lines : l->dropped, 1);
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

/* Takes the due log that has waited longest, so that those which keep failing
 * hold up no other. Returns NULL if none is due. */
static struct open_log *take(struct server_logs *l, bool all)
{
    struct open_log *found = NULL;
    uint64_t now;

    pthread_mutex_lock(&l->mutex);
    now = clock_mono_ms();
    for (size_t i = 0; i < l->count; i++) {
        struct open_log *o = l->open[i];
        uint64_t waited_ms = now - o->since_ms;
        if (all || waited_ms >= l->store->options->log_interval_ms ||
            (o->lines.len >= SERVER_LOG_BYTES &&
             (!o->paused || waited_ms >= RETRY_MS))) {
            found = found == NULL || o->since_ms < found->since_ms ? o : found;
        }
    }
    if (found != NULL) {
        found->busy = true;
    }
    pthread_mutex_unlock(&l->mutex);
    return found;
}

/* @again: keep it, and try later. */
static void give_back(struct server_logs *l, struct open_log *o, bool again)
{
    pthread_mutex_lock(&l->mutex);
    o->paused = true;
    o->busy = false;
    o->since_ms = clock_mono_ms();
    for (size_t i = 0; i < l->count && !again; i++) {
        if (l->open[i] == o) {
            l->open[i] = l->open[--l->count];
            l->bytes -= o->lines.len;
            break;
        }
    }
    pthread_mutex_unlock(&l->mutex);
    if (!again) {
        open_log_free(o);
    }
}

/* Returns false if nothing was due, or if it could not be delivered. */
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
    again = rc != 0 && rc != ERR_UNKNOWN && (!refused || owed) && !all;
    if (rc == 0) {
        metric_add(l->objects, 1);
    } else if (!again || !o->paused) {
        log_line(LOG_WARN, "could not deliver an access log", "bucket",
                 o->bucket, "target", o->to->target, "reason", err.text, NULL);
    }
    /* For a refusal, the job "tasks" raises an alarm. */
    o->alarm = o->paused && !refused ? err : (struct err){{0}};
    give_back(l, o, again);
    return !again;
}

static void show_alarm(struct server_logs *l)
{
    char says[ALARM_TEXT_MAX] = "";

    pthread_mutex_lock(&l->mutex);
    for (size_t i = 0; i < l->count && says[0] == '\0'; i++) {
        const struct open_log *o = l->open[i];
        if (o->alarm.text[0] != '\0') {
            snprintf(says, sizeof says,
                     "The log of %s cannot be written to %.63s: %s", o->bucket,
                     o->to->target, o->alarm.text);
        }
    }
    pthread_mutex_unlock(&l->mutex);
    if (says[0] != '\0') {
        alarm_raise(&failing, 0, "%s", says);
    } else {
        alarm_clear(&failing, 0);
    }
}

static uint64_t logs_round(void *state)
{
    while (deliver_one(state, false)) {
    }
    show_alarm(state);
    return LOOK_MS;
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
