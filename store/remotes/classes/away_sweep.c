#include "store/remotes/classes/away_sweep.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/log.h"
#include "base/monitor/alarm.h"
#include "base/monitor/deletion.h"
#include "base/monitor/metrics.h"
#include "base/number.h"
#include "base/units.h"
#include "base/wire.h"
#include "meta/meta.h"
#include "meta/tables/classes/command_away.h"
#include "meta/tables/classes/meta_away.h"
#include "meta/tables/history/meta_timeline.h"
#include "store/garbage/pin_poll.h"
#include "store/jobs/jobs.h"
#include "store/jobs/set_aside.h"
#include "store/jobs/timekeeper.h"
#include "store/objects/tiering/away_get.h"
#include "store/objects/tiering/away_loss.h"
#include "store/objects/tiering/away_outage.h"
#include "store/objects/tiering/away_put.h"
#include "store/objects/tiering/away_remote.h"
#include "store/objects/tiering/storage_class.h"
#include "store/remotes/classes/class_tidy.h"
#include "store/remotes/moves/move_trouble.h"
#include "store/store.h"

#define BATCH META_AWAY_BATCH_MAX
#define ROUND_MS 5000
#define REST_ROUNDS 12       /* after a failure */
#define REFUSED_RESTS_MAX 60 /* the longest pause of a row, in such rests */

struct sweep {
    struct store *store;
    struct job *job;
    struct pin_poll poll;
    struct metric *bytes, *missing, *to_delete;
    /* The rounds that each class, by its place in the list, still rests. */
    unsigned rests[META_CLASSES_MAX];
    struct set_aside refused; /* rows whose bytes could not be deleted */
};

/* ---- deleting ---- */

/* The rows of a class that entered @state from @from_ms on and before
 * @before_ms. */
struct unused {
    struct store *store;
    const char *place;
    enum meta_away_state state;
    uint64_t from_ms, before_ms;
    struct pin_poll *poll; /* NULL if nobody can have read their bytes */
};

_Static_assert(BATCH <= PIN_POLL_RUNS_MAX, "a batch is one question");

/* Dooms those of the @count @rows that no read needs, and adds the number of
 * the others to *@kept. */
static int doom_unpinned(const struct unused *u, struct meta *one,
                         const struct meta_away_row *rows, size_t count,
                         size_t *kept, struct err *err)
{
    uint8_t ids[BATCH][META_AWAY_ID];
    struct pin_run runs[BATCH] = {{0}};
    bool pinned[BATCH] = {false};
    size_t due = 0;

    CHECK(count <= BATCH);
    for (size_t i = 0; i < count; i++) {
        runs[i] =
            (struct pin_run){load_u64(rows[i].id), load_u64(rows[i].id + 8)};
    }
    if (u->poll != NULL &&
        !pin_poll_ask(u->poll, u->store, runs, count, pinned)) {
        return ERR_BUSY;
    }
    for (size_t i = 0; i < count; i++) {
        if (!pinned[i]) {
            memcpy(ids[due++], rows[i].id, META_AWAY_ID);
        }
    }
    *kept += count - due;
    if (due == 0) {
        return 0;
    }
    return away_change(one, u->place, META_AWAY_DOOM, (const uint8_t *)ids, due,
                       err);
}

/* Pinned rows stay at the head of the list, so the page grows with them. */
static int doom_in(const struct unused *u, struct meta *one, struct err *err)
{
    size_t kept = 0;
    int rc = 0;

    for (bool more = true; more && rc == 0;) {
        struct meta_away_row *rows = NULL;
        size_t count = 0, max = 2 * kept + BATCH;
        rc = meta_away_unused(one, u->place, u->state, u->from_ms, u->before_ms,
                              max, &rows, &count, err);
        for (size_t at = kept; at < count && rc == 0; at += BATCH) {
            rc = doom_unpinned(u, one, rows + at,
                               (size_t)smaller_u64(count - at, BATCH), &kept,
                               err);
        }
        meta_away_rows_free(rows, count);
        more = count == max;
    }
    return rc;
}

/* Returns ERR_BUSY while a server is waited for (pin_poll.h). */
static int doom(const struct unused *u, struct err *err)
{
    struct meta *m = u->store->meta;
    int rc = 0;

    for (unsigned i = 0; i < meta_partitions(m) && rc == 0; i++) {
        rc = doom_in(u, meta_partition(m, i), err);
    }
    return rc;
}

int away_doom_begun(struct store *store, const struct storage_class *c,
                    bool asked, struct err *err)
{
    /* A request that timed out, or a former leader's, may still arrive. Its row
     * must outlast that, or the piece would stay at the remote. */
    uint64_t age_ms = store->options->orphan_age_ms;
    uint64_t now_ms = timekeeper_now_ms(store);
    const struct unused begun = {
        .store = store,
        .place = c->name,
        .state = META_AWAY_BEGUN,
        .from_ms = asked ? 0 : meta_point_now(store->meta, 0).era,
        .before_ms = now_ms > age_ms ? now_ms - age_ms : 0};

    return store_may_send(store, NULL) ? doom(&begun, err) : 0;
}

static int delete_pieces(struct s3_client *client,
                         const struct meta_away_row *row, struct err *err)
{
    struct meta_away a;
    int rc = 0;

    if (!command_away_decode(row->manifest, row->manifest_len, &a)) {
        return err_set(err, ERR_CORRUPT, "a manifest is damaged");
    }
    /* The keys come from the manifest, but it is the row that is unused. */
    if (row->state != META_AWAY_DOOMED ||
        memcmp(a.id, row->id, META_AWAY_ID) != 0) {
        deletion_refuse(DELETER_REMOTE_GARBAGE, 0,
                        "the catalogue's record of unused data in the class %s "
                        "describes other data",
                        a.place);
        return err_set(err, ERR_CORRUPT, "a manifest is that of other data");
    }
    for (uint64_t i = 0; i < away_pieces(&a) && rc == 0; i++) {
        char *key = away_piece_key(&a, i);
        rc = away_delete_key(client, a.bucket, key, err);
        free(key);
    }
    return rc;
}

/* One pass through the doomed rows of a class. */
struct deleting {
    struct sweep *sweep;
    const struct storage_class *class;
    struct s3_client *client;
    uint64_t left; /* rows that it may still look at; this bounds the pass */
    int failed;    /* the first failure of a single row, and its reason */
    struct err why;
};

/* Sets *@is_gone if the bytes of @row are deleted. Returns an error only if the
 * remote fails as a whole.
 *
 * A row that is set aside is tried only until one has failed in this pass. So
 * the failure stays visible, and the end of its cause is noticed at once. */
static int delete_row(struct deleting *d, const struct meta_away_row *row,
                      bool *is_gone, struct err *err)
{
    struct sweep *s = d->sweep;
    uint64_t id = load_u64(row->id) ^ load_u64(row->id + 8);
    struct err ignored = {{0}};
    int rc;

    *is_gone = false;
    if (d->failed != 0 && !job_is_requested(s->job) &&
        set_aside_rests(&s->refused, id, job_clock_ms())) {
        return 0;
    }
    rc = delete_pieces(d->client, row, err);
    *is_gone = rc == 0;
    if (rc == 0 || (rc != ERR_DENIED && rc != ERR_CORRUPT &&
                    away_try_listing(s->store, d->class, &ignored) != 0)) {
        return rc;
    }
    set_aside_add(&s->refused, id, job_clock_ms());
    if (d->failed == 0) {
        d->failed = rc;
        d->why = *err;
    }
    return 0;
}

/* Deletes the bytes of the rows behind @after, forgets them afterwards, and
 * moves @after on. *@more: call again. */
static int delete_batch(struct deleting *d, struct meta *one,
                        struct meta_away_row *after, bool *more,
                        struct err *err)
{
    const struct sweep *s = d->sweep;
    uint8_t ids[BATCH][META_AWAY_ID];
    struct meta_away_row *rows = NULL;
    size_t count = 0, done = 0;
    int rc = meta_away_doomed(one, d->class->name, after,
                              (size_t)smaller_u64(d->left, BATCH), &rows,
                              &count, err);

    /* A sweep can take hours, and deletion may have been paused meanwhile. */
    if (rc == 0 && count > 0 && !store_may_delete(s->store, err)) {
        rc = ERR_PRECONDITION;
    }
    for (size_t i = 0; i < count && rc == 0; i++) {
        bool is_gone = false;
        rc = job_goes_on(s->job) ? delete_row(d, &rows[i], &is_gone, err)
                                 : ERR_CLOSED;
        if (is_gone) {
            memcpy(ids[done++], rows[i].id, META_AWAY_ID);
        }
        after->since_ms = rows[i].since_ms;
        memcpy(after->id, rows[i].id, META_AWAY_ID);
    }
    meta_away_rows_free(rows, count);
    d->left -= count;
    *more = count == BATCH;
    if (done > 0) {
        int status = away_change(one, d->class->name, META_AWAY_FORGET,
                                 (const uint8_t *)ids, done, err);
        rc = status != 0 ? status : rc;
    }
    return rc;
}

/* No partition had more than @unused rows when the pass began. */
static int delete_doomed(struct deleting *d, uint64_t unused, struct err *err)
{
    struct meta *m = d->sweep->store->meta;
    int rc = 0;

    for (unsigned i = 0; i < meta_partitions(m) && rc == 0; i++) {
        struct meta_away_row after = {.since_ms = 0};
        d->left = unused;
        for (bool more = true; more && rc == 0;) {
            rc = delete_batch(d, meta_partition(m, i), &after, &more, err);
        }
    }
    if (rc == 0 && d->failed != 0) {
        *err = d->why;
        return d->failed;
    }
    return rc;
}

uint64_t away_keep_ms(const struct store *store, const struct storage_class *c)
{
    return larger_u64(c->keep_ms, store->options->gc_delay_ms);
}

static int delete_unused(struct sweep *s, const struct storage_class *c,
                         struct err *err)
{
    struct meta *m = s->store->meta;
    uint64_t keep_ms = away_keep_ms(s->store, c);
    uint64_t now_ms = timekeeper_now_ms(s->store);
    const struct unused released = {
        .store = s->store,
        .place = c->name,
        .state = META_AWAY_RELEASED,
        .before_ms = now_ms > keep_ms ? now_ms - keep_ms : 0,
        .poll = &s->poll};
    struct deleting d = {.sweep = s, .class = c};
    struct meta_away_count count;
    int rc = meta_away_count(m, c->name, true, &count, err);

    if (rc != 0 || count.unused == 0 || !store_may_send(s->store, NULL)) {
        return rc;
    }
    rc = doom(&released, err);
    /* What is doomed already, as by an erasure, waits for no server. */
    if (rc == 0 || rc == ERR_BUSY) {
        rc = away_client_get(s->store, c->remote, &d.client, err);
    }
    if (rc == 0) {
        rc = delete_doomed(&d, count.unused, err);
    }
    away_client_put(s->store, d.client);
    return rc;
}

/* ---- comparing ---- */

struct checked {
    uint64_t before_ms, now_ms;
};

/* An operator's request that came meanwhile must not be overwritten. */
static bool set_checked(struct storage_class *c, const void *arg)
{
    const struct checked *times = arg;
    bool same = c->checked_ms == times->before_ms;

    c->checked_ms = times->now_ms;
    return same;
}

static int compare_if_due(struct sweep *s, const struct storage_class *c,
                          size_t place, struct err *err)
{
    struct checked times = {c->checked_ms, timekeeper_now_ms(s->store)};
    bool has_ended = false;
    int rc;

    if (c->checked_ms <= times.now_ms &&
        times.now_ms - c->checked_ms < c->check_ms) {
        return 0;
    }
    rc = away_doom_begun(s->store, c, c->checked_ms == 0, err);
    rc = rc == 0 ? away_compare(s->store, s->job, c, place, &has_ended, err)
                 : rc;
    times.now_ms = timekeeper_now_ms(s->store);
    return rc == 0 && has_ended
               ? class_update(s->store, c->name, set_checked, &times, err)
               : rc;
}

/* ---- the round ---- */

/* Its subject is the place of the class in the list. */
static const struct alarm_kind remote_alarm = {
    "class-remote-failing",
    "The remote store of a storage class lets its data expire, or that data "
    "cannot be deleted or compared.",
    "Check the remote's address, key, bucket and rules. Godwit keeps trying."};

/* Returns true if @rc is a failure, and reports it. */
static bool failed(const struct sweep *s, const struct storage_class *c,
                   size_t place, const char *what, int rc,
                   const struct err *err)
{
    if (rc != 0 && job_goes_on(s->job)) {
        log_line(LOG_WARN, what, "class", c->name, "err", err->text, NULL);
        alarm_raise(&remote_alarm, place, "The class %s at %s: %s: %s.",
                    c->name, c->remote, what, err->text);
    }
    return rc != 0;
}

static void sweep_class(struct sweep *s, const struct storage_class *c,
                        size_t place)
{
    unsigned *rests = &s->rests[place];
    struct err err = {{0}};
    int rc;

    if (*rests > 0) {
        --*rests;
        return;
    }
    if (failed(s, c, place, "could not delete unused data from a remote",
               delete_unused(s, c, &err), &err)) {
        *rests = REST_ROUNDS;
    }
    if (failed(s, c, place, "could not compare a remote with the catalogue",
               compare_if_due(s, c, place, &err), &err)) {
        *rests = REST_ROUNDS;
    }
    rc = away_check_rules(s->store, c, c->checked_ms == 0 ? 0 : HOUR_MS, &err);
    failed(s, c, place, "the only copies of objects are in danger",
           rc == ERR_PRECONDITION ? rc : 0, &err);
    *rests = rc != 0 ? REST_ROUNDS : *rests;
    if (*rests == 0) {
        alarm_clear(&remote_alarm, place);
    }
}

static void sweep_classes(struct sweep *s)
{
    struct classes all = {0};
    struct err err = {{0}};

    if (store_leads(s->store) && store_may_delete(s->store, NULL) &&
        job_fails(s->job, "list the classes",
                  classes_read(s->store, true, &all, &err), &err)) {
        return;
    }
    for (size_t i = 0; i < META_CLASSES_MAX && job_goes_on(s->job); i++) {
        if (i < all.count && class_is_remote(&all.items[i])) {
            sweep_class(s, &all.items[i], i);
        } else {
            alarm_clear(&remote_alarm, i);
        }
    }
    classes_free(&all);
}

static uint64_t sweep_round(void *state)
{
    struct sweep *s = state;
    uint64_t interval = s->store->options->gc_interval_ms;
    struct meta_away_count count;

    /* These come first, because the deletions can take hours. */
    away_loss_show(s->store);
    class_show_trouble(s->store);
    away_outage_retry(s->store);
    move_show_trouble(s->store);
    sweep_classes(s);
    if (meta_away_count(s->store->meta, NULL, true, &count, NULL) == 0) {
        metric_set(s->bytes, (int64_t)count.bytes);
        metric_set(s->missing, (int64_t)count.missing);
        metric_set(s->to_delete, (int64_t)count.unused);
    }
    return interval < ROUND_MS ? interval : ROUND_MS;
}

static void sweep_begin(void *state)
{
    struct sweep *s = state;

    s->refused.first_ms =
        REST_ROUNDS * smaller_u64(s->store->options->gc_interval_ms, ROUND_MS);
    s->refused.most_ms = REFUSED_RESTS_MAX * s->refused.first_ms;
    s->bytes = metric_gauge("godwit_away_bytes", NULL,
                            "Bytes of objects that are stored at remotes.");
    s->missing = metric_gauge("godwit_away_missing", NULL,
                              "Objects and parts that are missing or damaged "
                              "in the remote store they were moved to.");
    s->to_delete =
        metric_gauge("godwit_away_to_delete", NULL,
                     "Objects and parts at remotes that no version refers to.");
}

static void sweep_close(void *state)
{
    struct sweep *s = state;

    set_aside_free(&s->refused);
    pin_poll_close(&s->poll);
}

const struct job_kind away_job = {
    JOB_NAME("away"),
    .purpose =
        "deletes unused data from remote stores, and checks whether they have "
        "lost data",
    .place = JOB_EVERY_SERVER,
    JOB_STATE(struct sweep),
    .begin = sweep_begin,
    .round = sweep_round,
    .close = sweep_close,
};
