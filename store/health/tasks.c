/* tasks.c: raises alarms for the tasks (store/tasks/task.h) that are paused,
 * doubtful or failing. The jobs that carry tasks out check their rights by
 * themselves. */
#include <stdlib.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/monitor/alarm.h"
#include "base/units.h"
#include "meta/tables/buckets/meta_record.h"
#include "meta/tables/users/meta_user.h"
#include "store/documents/s3_inventory.h"
#include "store/identity/access.h"
#include "store/jobs/jobs.h"
#include "store/store.h"
#include "store/tasks/task.h"

#define LOOK_MS 1000
#define REST_PER_WORK 20 /* the job takes at most 5% of a core */
#define TASKS_NAMED 3    /* more do not fit into an alarm */
#define REASON_MAX 130

enum trouble { PAUSED, DOUBTFUL, FAILING, TROUBLES };

static const struct alarm_kind alarms[TROUBLES] = {
    [PAUSED] = {"task-paused",
                "A bucket's background task is paused, because the user who "
                "configured it has lost a permission that it needs, or its "
                "destination is missing.",
                "Grant the permission again, or create the missing bucket. "
                "Otherwise save the configuration again as a user who has the "
                "permission, or remove it."},
    [DOUBTFUL] = {"task-doubtful",
                  "A bucket's task from an older release may have more rights "
                  "than its author had.",
                  "Check the configuration. Remove it, or put it again as "
                  "somebody who has the rights. Give each event target its "
                  "users with godwit event target add --users."},
    [FAILING] = {"inventory-failing",
                 "The last report of an inventory could not be written.",
                 "Remove the cause that the leader's log names, such as a "
                 "limit of the destination."}};

static const struct {
    int stored_as;
    const char *name;
} kinds[TASK_KINDS] = {
    [TASK_LINK] = {META_CONFIG_REPLICATION, "replication"},
    [TASK_EVENTS] = {META_CONFIG_NOTIFICATION, "notifications"},
    [TASK_LOG] = {META_CONFIG_LOGGING, "access log"},
    [TASK_INVENTORY] = {META_RECORD_INVENTORY, "inventory"}};

struct watch {
    struct store *store;
    struct job *job;
    uint64_t revision, until_ms; /* for which the alarms are up to date */
};

struct survey {
    struct watch *watch;
    struct access_user **users; /* NULL until a task has no author */
    size_t user_count;
    uint64_t until_ms; /* as in struct task */
    size_t counts[TROUBLES];
    struct buf texts[TROUBLES];
};

static int load_users(struct survey *s, struct err *err)
{
    struct store *store = s->watch->store;
    struct meta_user *rows = NULL;
    size_t count = 0;
    int rc = meta_users(store->meta, &rows, &count, err);

    s->users = mem_calloc(count + 1, sizeof(struct access_user *));
    for (size_t i = 0; i < count; i++) {
        s->user_count += access_named(store, rows[i].name,
                                      &s->users[s->user_count], err) == 0;
        meta_user_free(&rows[i]);
    }
    free(rows);
    return rc;
}

static bool bucket_exists(struct store *store, const char *name)
{
    struct access_bucket *b = NULL;
    int rc = access_bucket(store, name, &b, NULL);

    access_bucket_free(b);
    return rc == 0;
}

static void add_trouble(struct survey *s, enum trouble trouble,
                        const struct task *t, const char *detail)
{
    if (++s->counts[trouble] <= TASKS_NAMED) {
        buf_printf(&s->texts[trouble], "%sthe %s of %s (%.*s)",
                   s->counts[trouble] > 1 ? "; " : "", kinds[t->kind].name,
                   t->bucket, REASON_MAX, detail);
    }
}

static int look_at_task(struct survey *s, const struct task *t)
{
    struct store *store = s->watch->store;
    enum trouble trouble = PAUSED;
    struct err err = {{0}};
    int rc =
        job_goes_on(s->watch->job) ? task_check(store, t, &err) : ERR_CLOSED;

    if (rc == ERR_NO_BUCKET && bucket_exists(store, t->bucket)) {
        rc = ERR_DENIED; /* it is the destination that is missing */
    }
    if (rc == 0 && s->users == NULL && task_author(t).len == 0) {
        rc = load_users(s, &err);
    }
    if (rc == 0) {
        trouble = DOUBTFUL;
        rc = task_doubt(store, t, s->users, s->user_count, &err);
    }
    if (rc == ERR_DENIED) {
        add_trouble(s, trouble, t, err.text);
    }
    return rc == ERR_DENIED || rc == ERR_NO_BUCKET ? 0 : rc;
}

static int look_at_record(struct survey *s, enum task_kind kind,
                          const struct meta_record *r)
{
    struct task t = {.kind = kind,
                     .bucket = r->bucket,
                     .value = r->value,
                     .len = r->len,
                     .until_ms = &s->until_ms};
    struct s3_inventory_entry e;
    struct wire_reader entries;
    int rc = 0;

    if (kind != TASK_INVENTORY) {
        return look_at_task(s, &t);
    }
    wire_init(&entries, r->value, r->len);
    while (rc == 0 && s3_inventory_next(&entries, &e)) {
        t.value = e.document;
        t.len = e.len;
        rc = look_at_task(s, &t);
        /* Only a report that is tried again is not due at midnight. */
        if (e.due_ms % DAY_MS != 0) {
            add_trouble(s, FAILING, &t, e.id);
        }
    }
    return rc;
}

static int look_at_kind(struct survey *s, enum task_kind kind)
{
    struct meta_record *list = NULL;
    size_t count = 0;
    int rc = meta_records(s->watch->store->meta,
                          (enum meta_record_kind)kinds[kind].stored_as, &list,
                          &count, NULL);

    for (size_t i = 0; i < count && rc == 0; i++) {
        rc = look_at_record(s, kind, &list[i]);
    }
    meta_records_free(list, count);
    return rc;
}

static void show(const struct alarm_kind *alarm, size_t count, struct buf *text)
{
    if (count > TASKS_NAMED) {
        buf_printf(text, "; and %zu more", count - TASKS_NAMED);
    }
    if (count > 0) {
        alarm_raise(alarm, 0, "This concerns %s.", (const char *)text->data);
    } else {
        alarm_clear(alarm, 0);
    }
}

static int look_at_all(struct watch *w)
{
    struct survey s = {.watch = w, .until_ms = clock_mono_ms() + TASK_CHECK_MS};
    int rc = 0;

    for (int kind = 0; kind < TASK_KINDS && rc == 0; kind++) {
        rc = look_at_kind(&s, (enum task_kind)kind);
    }
    for (int i = 0; i < TROUBLES; i++) {
        if (rc == 0) {
            show(&alarms[i], s.counts[i], &s.texts[i]);
        }
        buf_free(&s.texts[i]);
    }
    for (size_t i = 0; i < s.user_count; i++) {
        access_user_free(s.users[i]);
    }
    free(s.users);
    w->until_ms = rc == 0 ? s.until_ms : 0;
    return rc;
}

static void forget(void *state)
{
    struct watch *w = state;

    w->until_ms = 0;
    for (int i = 0; i < TROUBLES; i++) {
        alarm_clear(&alarms[i], 0);
    }
}

static uint64_t tasks_round(void *state)
{
    struct watch *w = state;
    uint64_t revision = meta_access_revision(w->store->meta);
    uint64_t began_ms = clock_mono_ms();

    if (!store_leads(w->store)) {
        forget(w);
    } else if ((revision != w->revision || began_ms >= w->until_ms ||
                job_is_requested(w->job)) &&
               look_at_all(w) == 0) {
        w->revision = revision;
    }
    began_ms = REST_PER_WORK * (clock_mono_ms() - began_ms);
    return LOOK_MS + (began_ms < TASK_CHECK_MS ? began_ms : TASK_CHECK_MS);
}

/* It runs everywhere, so that a server that stops leading clears its alarms. */
const struct job_kind tasks_job = {
    JOB_NAME("tasks"),
    .purpose = "raises alarms for the tasks of buckets that cannot run",
    .place = JOB_EVERY_SERVER,
    .always = true,
    JOB_STATE(struct watch),
    .round = tasks_round,
    .close = forget,
};
