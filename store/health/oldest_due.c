#include "store/health/oldest_due.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/number.h"
#include "meta/tables/classes/meta_away.h"
#include "meta/tables/erasures/meta_erase.h"
#include "meta/tables/events/meta_event.h"
#include "meta/tables/expiry/command_expiry.h"
#include "meta/tables/expiry/meta_due.h"
#include "meta/tables/objects/meta_cursor.h"
#include "store/documents/bucket_policy.h"
#include "store/documents/s3_replication.h"
#include "store/expiry/lifecycle_walk.h"
#include "store/expiry/version_end.h"
#include "store/garbage/garbage.h"
#include "store/jobs/jobs.h"
#include "store/jobs/policy_walk.h"
#include "store/jobs/walk_place.h"
#include "store/objects/link_status.h"
#include "store/objects/tiering/class_plan.h"
#include "store/objects/upload_end.h"
#include "store/remotes/classes/away_sweep.h"
#include "store/remotes/guard/expiry_gate.h"
#include "store/remotes/links/link_backlog.h"
#include "store/rewrite/recode_ages.h"
#include "store/store.h"

#define SAMPLE 64 /* versions from the head of each list */
/* A step of expiry deletes its keys before it takes them off the list of
 * changes. So the sample may lie behind as many entries as a few steps have. */
#define SAMPLE_CHANGES (4 * META_DELETE_MAX)
/* Uploads are in the order of their keys, so more of them are read. */
#define SAMPLE_UPLOADS 10000

const struct job_kind *due_job_kind(enum due_job job)
{
    static const struct job_kind *const kinds[DUE_JOBS] = {
        [DUE_JANITOR] = &janitor_job,
        [DUE_LIFECYCLE] = &lifecycle_job,
        [DUE_TRANSITION] = &transition_job,
        [DUE_ERASER] = &eraser_job,
        [DUE_LINKS] = &links_job,
        [DUE_RECODE] = &recode_job,
        [DUE_AWAY] = &away_job,
        [DUE_EVENTS] = &events_job};

    return kinds[job];
}

struct survey {
    struct store *store;
    struct job *job;
    struct oldest_due *out;
    uint64_t now_ms; /* the store's time */
    bool is_paused[DUE_JOBS];
    bool may_delete;
    struct classes classes;
    int status; /* the first error, whose message is in @why */
    struct err why;
};

/* Counts an item of @job, if it is due. */
static void note(struct survey *s, enum due_job job, enum due_wait wait,
                 const char *bucket, uint64_t due_ms)
{
    bool is_paused = wait != DUE_WAITS_LOCK && s->is_paused[job];
    struct due_item *oldest =
        &s->out->items[job][is_paused ? DUE_WAITS_PAUSE : wait];

    if (due_ms <= s->now_ms &&
        (!oldest->exists || s->now_ms - due_ms > oldest->age_ms)) {
        *oldest = (struct due_item){true, s->now_ms - due_ms, ""};
        snprintf(oldest->bucket, sizeof oldest->bucket, "%s", bucket);
    }
}

static void note_error(struct survey *s, int rc, const struct err *err)
{
    if (s->status == 0 && rc != 0 && rc != ERR_NO_BUCKET) {
        s->status = rc;
        s->why = *err;
    }
}

/* ---- buckets: the jobs lifecycle, transition and recode ---- */

struct bucket_survey {
    struct survey *survey;
    struct meta_bucket bucket;
    struct s3_lifecycle rules;
    struct s3_replication links;
    bool has_links;
    bool is_scanned; /* the walk for its new rules has not ended */
    struct policy_walk walk;
    uint64_t key_written_ms; /* the time of the key's current version */
};

/* A rule can name a time before the version existed. And a write can end the
 * older versions of its key at once, whatever their times are. */
static uint64_t due_since_ms(const struct bucket_survey *b,
                             const struct policy_seen *seen, uint64_t due_ms)
{
    return larger_u64(due_ms, b->walk.by == META_DUE_BY_CHANGE
                                  ? b->key_written_ms
                                  : seen->entry->modified_ms);
}

static enum due_wait wait_of_bucket(const struct bucket_survey *b)
{
    const struct survey *s = b->survey;

    if (!s->may_delete) {
        return DUE_WAITS_PAUSE;
    }
    return expiry_gate_waits(s->store->expiry_gate, &b->bucket)
               ? DUE_WAITS_REMOTE
               : DUE_WAITS_NOT;
}

static int wait_of_expiry(struct bucket_survey *b,
                          const struct policy_seen *seen, bool erases,
                          enum due_wait *out, struct err *err)
{
    const struct survey *s = b->survey;
    bool is_unsent = false;
    int rc = b->has_links && !erases
                 ? link_needs(s->store, &b->links, b->bucket.name, seen->entry,
                              &is_unsent, err)
                 : 0;

    *out = wait_of_bucket(b);
    if (erases && s->is_paused[DUE_ERASER]) {
        *out = DUE_WAITS_PAUSE;
    } else if (is_unsent && *out == DUE_WAITS_NOT) {
        *out = DUE_WAITS_REMOTE;
    }
    return rc;
}

/* Gets the version's end, and the earlier of its two times. */
static int end_of(const struct bucket_survey *b, const struct policy_seen *seen,
                  struct version_end *end, uint64_t *first_ms, struct err *err)
{
    bool keeps = b->bucket.config[META_CONFIG_VERSIONING].len > 0;
    int rc = version_end(b->survey->store, b->bucket.name, &b->rules, keeps,
                         seen, end, err);

    if (rc == 0) {
        *first_ms = smaller_u64(end->by_rule_ms, end->by_policy_ms);
    }
    return rc;
}

/* A version that a lock keeps is not due before the lock has ended. */
static int see_expiry(struct bucket_survey *b, const struct policy_seen *seen,
                      struct err *err)
{
    struct survey *s = b->survey;
    struct policy_seen locked = *seen;
    struct version_end end;
    enum due_wait wait;
    uint64_t due_ms = 0;
    int rc = end_of(b, seen, &end, &due_ms, err);

    if (rc != 0 || due_ms > s->now_ms) {
        return rc;
    }
    rc = policy_see_lock(&b->walk, seen, &locked.verdict, err);
    if (rc == 0) {
        rc = end_of(b, &locked, &end, &due_ms, err);
    }
    if (rc != 0 || due_ms > s->now_ms) {
        return rc;
    }
    rc = wait_of_expiry(b, seen,
                        end.by_policy_ms <= s->now_ms &&
                            locked.verdict.at_end == STORE_END_ERASE,
                        &wait, err);
    if (rc == 0) {
        note(s, DUE_LIFECYCLE, wait, b->bucket.name,
             due_since_ms(b, seen, due_ms));
    }
    return rc;
}

static int see_transition(struct bucket_survey *b,
                          const struct policy_seen *seen, struct err *err)
{
    struct survey *s = b->survey;
    enum due_wait wait = DUE_WAITS_NOT;
    struct class_plan plan;
    int rc = version_plan(&b->walk, &b->bucket, &b->rules, &s->classes, seen,
                          &plan, err);

    if (rc != 0 || plan.action != CLASS_MOVE || plan.to == NULL) {
        return rc;
    }
    /* The job lifecycle finds the versions for the job transition. */
    if (!s->may_delete || s->is_paused[DUE_LIFECYCLE]) {
        wait = DUE_WAITS_PAUSE;
    } else if (class_is_remote(plan.to) && plan.to->trouble[0] != '\0') {
        wait = DUE_WAITS_REMOTE;
    }
    note(s, DUE_TRANSITION, wait, b->bucket.name,
         due_since_ms(b, seen, plan.due_ms));
    return 0;
}

static int see_version(void *arg, const struct policy_seen *seen,
                       struct err *err)
{
    struct bucket_survey *b = arg;
    int rc;

    if (seen->entry->is_latest) {
        b->key_written_ms = seen->entry->modified_ms;
    }
    /* Nothing records since when a delete marker has been alone. */
    if (seen->entry->is_marker) {
        return 0;
    }
    rc = see_expiry(b, seen, err);
    return rc == 0 ? see_transition(b, seen, err) : rc;
}

/* Looks at the first keys of a list of meta_due.h, from @from on. */
static int see_head(struct bucket_survey *b, enum meta_due_by by, uint64_t from,
                    uint64_t until, struct err *err)
{
    struct meta_due_place place = {.at = from};
    struct meta_list list = {0};
    int rc = meta_due_list(b->walk.part, b->bucket.name, by, until, SAMPLE,
                           &place, &list, err);

    b->walk.by = by;
    if (rc == 0) {
        rc = policy_walk_list(&b->walk, &list, err);
    }
    meta_list_free(&list);
    return rc;
}

/* Looks at the keys that the walk for new rules will reach next. */
static int see_unscanned(struct bucket_survey *b, struct err *err)
{
    const struct walk_site site = {b->walk.part, b->bucket.name,
                                   WALK_EXPIRY_RULES};
    struct meta_list_query q = {
        .bucket = b->bucket.name, .prefix = "", .delimiter = "", .max = SAMPLE};
    struct meta_list list = {0};
    struct walk_place place;
    int rc = walk_place_get(&site, &place, err);

    q.after = place.key;
    q.whole = true;
    if (rc == 0) {
        rc = meta_list_versions(site.part, &q, &list, err);
    }
    b->walk.by = META_DUE_BY_CHANGE; /* The key may have just changed. */
    if (rc == 0) {
        rc = policy_walk_list(&b->walk, &list, err);
    }
    meta_list_free(&list);
    walk_place_free(&place);
    return rc;
}

static int see_index(struct bucket_survey *b, struct err *err)
{
    uint64_t changes = 0;
    /* The keys that wait for a transition have the time 1, and must not hide
     * the others. */
    int rc = see_head(b, META_DUE_BY_TIME, 0, 1, err);

    if (rc == 0) {
        rc = see_head(b, META_DUE_BY_TIME, 2, b->survey->now_ms, err);
    }
    if (rc == 0) {
        rc = meta_due_changes(b->walk.part, b->bucket.name, SAMPLE_CHANGES,
                              &changes, err);
    }
    if (rc == 0 && changes > 0) {
        rc = see_head(b, META_DUE_BY_CHANGE, 0, changes, err);
    }
    return rc;
}

static void see_partitions(struct bucket_survey *b)
{
    const struct meta_config *link = &b->bucket.config[META_CONFIG_REPLICATION];
    struct store_policy *policy = policy_of_bucket(&b->bucket);
    struct survey *s = b->survey;

    b->has_links = s3_replication_read(link->value, link->len, &b->links);
    b->walk = (struct policy_walk){.store = s->store,
                                   .bucket = b->bucket.name,
                                   .policy = policy,
                                   .now_ms = s->now_ms,
                                   .see = see_version,
                                   .arg = b};
    for (unsigned i = 0; i < meta_partitions(s->store->meta); i++) {
        struct err err = {{0}};

        b->walk.part = meta_partition(s->store->meta, i);
        note_error(s, see_index(b, &err), &err);
        if (b->is_scanned) {
            note_error(s, see_unscanned(b, &err), &err);
        }
    }
    s3_replication_free(&b->links);
    store_policy_free(policy);
}

/* An upload that no rule selects is left to the job janitor. */
static int see_aborts(struct bucket_survey *b, struct err *err)
{
    struct survey *s = b->survey;
    struct meta_cursor c =
        meta_cursor_uploads(s->store->meta, b->bucket.name, "");
    enum due_wait wait = wait_of_bucket(b);
    const struct meta_list_entry *e;

    for (size_t n = 0; n < SAMPLE_UPLOADS && (e = meta_cursor_next(&c)) != NULL;
         n++) {
        const struct upload_end end =
            upload_end_of(&b->rules, e->name, e->modified_ms);

        if (end.rule != nullptr) {
            note(s, DUE_LIFECYCLE, wait, b->bucket.name, end.at_ms);
        }
    }
    meta_cursor_skip_rest(&c);
    return meta_cursor_close(&c, 0, err);
}

static void see_rules(struct bucket_survey *b)
{
    const struct meta_config *rules = &b->bucket.config[META_CONFIG_LIFECYCLE];
    struct survey *s = b->survey;
    struct err err = {{0}};
    uint64_t due_ms;

    if (rules->value != NULL) {
        s3_lifecycle_read(rules->value, rules->len, &b->rules, NULL);
    }
    note_error(s,
               lifecycle_scan_is_due(s->store, &s->classes, &b->bucket,
                                     &b->is_scanned, &err),
               &err);
    if (b->bucket.due != META_DUE_NONE || b->is_scanned) {
        see_partitions(b);
    }
    if (upload_end_has_rule(&b->rules)) {
        note_error(s, see_aborts(b, &err), &err);
    }
    note_error(s, recode_ages_due(s->store, &b->bucket, &due_ms, &err), &err);
    note(s, DUE_RECODE, DUE_WAITS_NOT, b->bucket.name, due_ms);
    s3_lifecycle_free(&b->rules);
}

/* A bucket that cannot be read hides no other. */
static int see_bucket(void *arg, const char *name, struct err *err)
{
    struct bucket_survey b = {.survey = arg};
    int rc = meta_bucket_get(b.survey->store->meta, name, &b.bucket, err);

    note_error(b.survey, rc, err);
    if (rc == 0) {
        see_rules(&b);
    }
    meta_bucket_free(&b.bucket);
    return job_goes_on(b.survey->job) ? 0 : ERR_CLOSED;
}

/* ---- the job away ---- */

/* An erasure dooms a row before its time. */
static uint64_t unused_due_ms(const struct survey *s,
                              const struct storage_class *c,
                              const struct meta_away_row *row)
{
    uint64_t due_ms = row->since_ms + away_keep_ms(s->store, c);

    return row->state == META_AWAY_DOOMED && due_ms > s->now_ms ? row->since_ms
                                                                : due_ms;
}

static void see_unused(struct survey *s, const struct storage_class *c,
                       enum meta_away_state state, enum due_wait wait)
{
    struct meta *m = s->store->meta;

    if (!s->may_delete || !store_may_send(s->store, NULL)) {
        wait = DUE_WAITS_PAUSE;
    }
    for (unsigned i = 0; i < meta_partitions(m); i++) {
        struct meta_away_row *rows = NULL;
        struct err err = {{0}};
        size_t count = 0;

        note_error(s,
                   meta_away_unused(meta_partition(m, i), c->name, state, 0,
                                    UINT64_MAX, 1, &rows, &count, &err),
                   &err);
        if (count > 0) {
            note(s, DUE_AWAY, wait, "", unused_due_ms(s, c, rows));
        }
        meta_away_rows_free(rows, count);
    }
}

/* The job dooms a row by itself, and then only the remote can delete it. */
static void see_class(struct survey *s, const struct storage_class *c)
{
    if (class_is_remote(c)) {
        see_unused(s, c, META_AWAY_RELEASED, DUE_WAITS_NOT);
        see_unused(s, c, META_AWAY_DOOMED, DUE_WAITS_REMOTE);
    }
}

static int see_classes_and_buckets(struct survey *s, struct err *err)
{
    int rc = classes_read(s->store, false, &s->classes, err);

    for (size_t i = 0; rc == 0 && i < s->classes.count; i++) {
        see_class(s, &s->classes.items[i]);
    }
    if (rc == 0) {
        rc = meta_each_bucket(s->store->meta, see_bucket, s, err);
    }
    classes_free(&s->classes);
    return rc;
}

/* ---- the job janitor ---- */

static int see_uploads(struct survey *s, struct err *err)
{
    uint64_t expiry_ms = s->store->options->upload_expiry_ms;
    struct meta_upload *list = NULL;
    size_t count = 0;
    int rc = s->now_ms > expiry_ms
                 ? meta_uploads_older(s->store->meta, s->now_ms - expiry_ms,
                                      SAMPLE, &list, &count, err)
                 : 0;

    for (size_t i = 0; i < count; i++) {
        const struct meta_upload *u = &list[i];
        uint64_t end_ms;

        note_error(s, upload_end_by_expiry(s->store, u, &end_ms, err), err);
        if (end_ms <= s->now_ms) {
            note(s, DUE_JANITOR,
                 s->may_delete ? DUE_WAITS_NOT : DUE_WAITS_PAUSE, u->bucket,
                 end_ms);
        }
        meta_upload_free(&list[i]);
    }
    free(list);
    return rc;
}

static int see_garbage(struct survey *s, struct err *err)
{
    enum due_wait wait = DUE_WAITS_NOT;
    uint64_t since_ms;
    int rc = meta_garbage_oldest(s->store->meta, &since_ms, err);

    if (rc != 0 || since_ms == 0) {
        return rc;
    }
    if (!garbage_may_go(s->store, NULL)) {
        wait = DUE_WAITS_PAUSE;
    } else if (atomic_load(&s->store->garbage_is_pinned)) {
        wait = DUE_WAITS_LOCK;
    }
    note(s, DUE_JANITOR, wait, "", since_ms + s->store->options->gc_delay_ms);
    return 0;
}

/* ---- the jobs eraser and links ---- */

static enum due_wait wait_of_erasure(const struct survey *s,
                                     const struct meta_erase *e)
{
    if (e->state == META_ERASE_BLOCKED) {
        return DUE_WAITS_LOCK;
    }
    return e->selector == META_ERASE_POLICY && !s->may_delete ? DUE_WAITS_PAUSE
                                                              : DUE_WAITS_NOT;
}

static int see_erasures(struct survey *s, struct err *err)
{
    /* Many blocked requests must not hide those that run. */
    int (*const lists[])(struct meta *, uint64_t, size_t, struct meta_erase **,
                         size_t *, struct err *) = {meta_erase_pending,
                                                    meta_erase_running};
    int rc = 0;

    for (size_t i = 0; i < sizeof lists / sizeof lists[0] && rc == 0; i++) {
        struct meta_erase *list = NULL;
        size_t count = 0;

        rc = lists[i](s->store->meta, 0, SAMPLE, &list, &count, err);
        for (size_t n = 0; n < count; n++) {
            note(s, DUE_ERASER, wait_of_erasure(s, &list[n]), list[n].bucket,
                 list[n].created_ms);
        }
        meta_erase_free_all(list, count);
    }
    return rc;
}

/* The remote sets a link's pace, and links have alarms of their own. */
static void see_link(void *arg, const struct link_backlog *b)
{
    bool is_open = !b->rules->disabled &&
                   s3_link_is_open(&b->rules->options, clock_real_ms());

    if (b->oldest_ms != 0) {
        note(arg, DUE_LINKS, is_open ? DUE_WAITS_REMOTE : DUE_WAITS_PAUSE,
             b->bucket, b->oldest_ms);
    }
}

static int see_links(struct survey *s, struct err *err)
{
    return link_backlog_each(s->store, NULL, see_link, s, err);
}

/* ---- the job events ---- */

/* As with links, the target sets the pace, and has alarms of its own. */
static int see_queue(struct survey *s, struct meta *part,
                     const struct meta_event_target *t, struct err *err)
{
    enum due_wait wait =
        store_may_send(s->store, NULL) ? DUE_WAITS_REMOTE : DUE_WAITS_PAUSE;
    struct meta_event *first = NULL;
    struct event e;
    size_t count = 0;
    int rc = meta_events(part, t->name, 1, &first, &count, err);

    if (count > 0 && event_read(first->content, first->len, &e)) {
        char bucket[META_BUCKET_MAX + 1];

        snprintf(bucket, sizeof bucket, "%.*s", (int)e.bucket.len,
                 (const char *)e.bucket.p);
        note(s, DUE_EVENTS, wait, bucket, e.time_ms);
    }
    meta_events_free(first, count);
    return rc;
}

static int see_events(struct survey *s, struct err *err)
{
    int rc = 0;

    for (unsigned i = 0; i < meta_partitions(s->store->meta) && rc == 0; i++) {
        struct meta *part = meta_partition(s->store->meta, i);
        struct meta_event_target *list = NULL;
        size_t count = 0;

        rc = meta_event_targets(part, &list, &count, err);
        for (size_t n = 0; n < count && rc == 0; n++) {
            rc = list[n].waiting > 0 ? see_queue(s, part, &list[n], err) : 0;
        }
        meta_event_targets_free(list, count);
    }
    return rc;
}

int oldest_due_measure(struct store *store, struct job *job,
                       struct oldest_due *out, struct err *err)
{
    static int (*const parts[])(struct survey *, struct err *) = {
        see_classes_and_buckets,
        see_uploads,
        see_garbage,
        see_erasures,
        see_links,
        see_events};
    struct survey s = {.store = store,
                       .job = job,
                       .out = out,
                       .now_ms = meta_clock_ms(store->meta),
                       .may_delete = store_may_delete(store, NULL)};

    *out = (struct oldest_due){0};
    for (enum due_job i = 0; i < DUE_JOBS; i++) {
        struct job_progress progress;

        job_look(jobs_find(store->jobs, due_job_kind(i)->name), &progress);
        s.is_paused[i] = progress.state == JOB_PAUSED;
    }
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        struct err why = {{0}};

        note_error(&s, parts[i](&s, &why), &why);
    }
    return s.status == 0 ? 0 : err_set(err, s.status, "%s", s.why.text);
}
