#include "store/follow/follower.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/monitor/alarm.h"
#include "base/monitor/metrics.h"
#include "base/rng.h"
#include "client/http_endpoint.h"
#include "client/s3_abilities.h"
#include "client/s3_client.h"
#include "meta/backup/meta_export.h"
#include "meta/backup/meta_feed.h"
#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/raft/raft_entry.h"
#include "meta/restore/window.h"
#include "meta/tables/erasures/meta_erase.h"
#include "meta/tables/history/command_follow.h"
#include "meta/tables/history/meta_follow.h"
#include "meta/tables/replication/meta_link.h"
#include "store/follow/sweep.h"
#include "store/follow/writer.h"
#include "store/jobs/erase_pace.h"
#include "store/jobs/jobs.h"
#include "store/jobs/timekeeper.h"
#include "store/keys/master_keys.h"
#include "store/keys/remote.h"
#include "store/store.h"
#include "store/tasks/author.h"
#include "store/tasks/residency.h"
#include "store/tasks/task.h"

#define IDLE_MS 1000
#define ROUND_MS 250
/* Between two uploads of changes. It leaves time for one that fails. */
#define FLUSH_MS 3000
/* Entries that change nothing (COMMAND_IS_UPKEEP) wait this long for one. */
#define QUIET_MS 300000
#define PROBE_MS 60000     /* until it checks that the chain is still whole */
#define SWEEP_MS 3600000   /* at most, between two sweeps */
#define ANSWER_MS 10000    /* that a request may stall */
#define AGAIN_MS 500       /* after the first failure; it doubles up to: */
#define AGAIN_LOG_MS 5000  /* for entries */
#define AGAIN_MAX_MS 60000 /* for bases and sweeps */
#define ALARM_MS 30000     /* of age, even if nothing has failed */
#define REST_PER_WORK 4    /* so that frequent erasures share new bases */
/* Of all partitions. If more entries wait, new bases are needed. */
#define FEED_BYTES ((size_t)128 << 20)

static const struct err lost_there = {"the remote has lost it"};

static const struct alarm_kind copy_behind = {
    .name = "catalogue-copy-behind",
    .title =
        "The continuous catalogue backup in another store is not up to date.",
    .todo =
        "Remove the cause, or run `godwit catalogue follow` with another "
        "destination or with --stop."};

static const struct alarm_kind copy_untidy = {
    .name = "catalogue-copy-untidy",
    .title = "Old copies of the catalogue in another store cannot be deleted.",
    .todo =
        "Allow the remote's key to delete versions there. Give each copy of "
        "this store its own bucket or prefix, and delete the other one's "
        "folders."};

/* When something is tried next, by the monotonic clock. */
struct turn {
    uint64_t at_ms;
    unsigned fails;
};

/* All that belongs to one place and one time as the leader. */
struct run {
    struct place place;
    struct writer *current, *next; /* complete; being uploaded; or NULL */
    char abandoned[CHAIN_ID_LEN + 1];
    bool feeding;
    bool has_change; /* that is not uploaded */
    uint64_t begun_ms, flushed_ms, probed_ms;
    uint64_t current_ms;       /* as in struct sweep */
    struct remote_marks marks; /* of the bucket, at the last probe */
    struct turn log, base, sweep;
    struct recovery_window window; /* from the last sweep for @current */
    uint64_t erased;      /* the log index of the last erasure that is due */
    uint64_t erased_seen; /* of meta_erase_own, when no erasure waited */
    struct err log_trouble, base_trouble;
};

struct follower {
    struct store *store;
    struct job *job;
    struct meta_follows places; /* of which the active one is that of @run */
    struct run *run;            /* NULL unless this server uploads */
};

/* What other threads see. */
static struct {
    pthread_mutex_t mutex;
    struct follower_state state;
    uint64_t fresh_ms;        /* the copy has the changes up to then */
    struct s3_client *client; /* to interrupt it */
    char in_use[CHAIN_ID_LEN + 1], reported_lost[CHAIN_ID_LEN + 1]; /* or "" */
} shown = {.mutex = PTHREAD_MUTEX_INITIALIZER};

static bool needs_bases(const struct follower *f);

void follower_report_loss(const char *chain)
{
    pthread_mutex_lock(&shown.mutex);
    snprintf(shown.reported_lost, sizeof shown.reported_lost, "%s", chain);
    pthread_mutex_unlock(&shown.mutex);
}

/* The mutex is held. */
static bool is_reported_lost(const char *chain)
{
    return chain[0] != '\0' && strcmp(chain, shown.reported_lost) == 0;
}

void follower_look(struct follower_state *out)
{
    uint64_t now_ms = clock_real_ms(), fresh_ms;

    pthread_mutex_lock(&shown.mutex);
    *out = shown.state;
    fresh_ms = shown.fresh_ms;
    if (is_reported_lost(shown.in_use)) { /* the job may be busy, or paused */
        out->is_whole = false;
        out->window = (struct recovery_window){0, 0};
        out->chain[0] = '\0';
        out->trouble = lost_there;
        fresh_ms = out->since_ms;
    }
    if (out->uploads && now_ms > fresh_ms) {
        out->age_ms = now_ms - fresh_ms;
    }
    pthread_mutex_unlock(&shown.mutex);
}

static double age_seconds(void *arg)
{
    struct follower_state s;

    (void)arg;
    follower_look(&s);
    return (double)s.age_ms / 1000;
}

static void show_fresh(uint64_t fresh_ms)
{
    pthread_mutex_lock(&shown.mutex);
    shown.fresh_ms = fresh_ms;
    pthread_mutex_unlock(&shown.mutex);
}

/* Until the first chain is complete, the age is only an upper bound. */
static void show(const struct follower *f)
{
    const struct run *r = f->run;
    struct follower_state s = {.uploads = r != NULL};
    bool failing;

    if (r != NULL) {
        s.is_whole = r->current != NULL;
        s.window = r->window;
        s.since_ms = f->places.active->since_ms;
        s.trouble =
            r->log_trouble.text[0] != '\0' ? r->log_trouble : r->base_trouble;
    }
    if (r != NULL && s.trouble.text[0] == '\0' && !needs_bases(f)) {
        strcpy(s.chain, r->current->id);
        s.bases = r->current->bases;
        s.logs = r->current->logs;
    }
    pthread_mutex_lock(&shown.mutex);
    shown.state = s;
    strcpy(shown.in_use, r != NULL && s.is_whole ? r->current->id : "");
    pthread_mutex_unlock(&shown.mutex);
    follower_look(&s);
    failing = s.trouble.text[0] != '\0';
    if (r != NULL &&
        ((failing && ((s.is_whole && s.age_ms > FOLLOWER_AGE_MS) ||
                      r->log.fails > 1 || r->base.fails > 1)) ||
         (s.age_ms > ALARM_MS && clock_mono_ms() > r->begun_ms + ALARM_MS))) {
        alarm_raise(&copy_behind, 0, "%s/%s: %s", f->places.active->remote,
                    f->places.active->path,
                    failing ? s.trouble.text : "the upload is still going on");
    } else {
        alarm_clear(&copy_behind, 0);
    }
}

/* ---- the remote ---- */

/* Free @out even after a failure. */
static int get_remote(struct store *store, const char *name,
                      const struct buf *stored, struct meta_remote *out,
                      struct err *err)
{
    struct author author;
    int rc = author_load(
        store, (struct command_bytes){stored->data, stored->len}, &author, err);

    rc = rc == 0 ? meta_remote_get(store->meta, name, out, err) : rc;
    if (rc == 0 && !task_may_use_remote(store, &author, out)) {
        rc = err_set(err, ERR_DENIED,
                     "%s is not among the users of the remote %s (godwit "
                     "remote add --users)",
                     author_name(&author), name);
    }
    author_free(&author);
    return rc == 0 ? residency_check_copy(store, err) : rc;
}

static void set_client(struct run *r, struct s3_client *client)
{
    pthread_mutex_lock(&shown.mutex);
    shown.client = client;
    pthread_mutex_unlock(&shown.mutex);
    s3_client_free(r->place.client);
    r->place.client = client;
}

/* Checks that the remote may still be used. With @anew, the client gets the
 * remote's present keys and CA. */
static int reach(struct follower *f, bool anew, struct err *err)
{
    const struct meta_follow *at = f->places.active;
    struct meta_remote remote = {0};
    struct s3_client *client;
    int rc = get_remote(f->store, at->remote, &at->author, &remote, err);

    if (rc == 0 && !http_endpoint_same(remote.url, at->url)) {
        rc = err_set(err, ERR_PRECONDITION,
                     "the remote has another address now: run godwit catalogue "
                     "follow again");
    }
    if (rc == 0 && (anew || f->run->place.client == NULL) &&
        (rc = remote_client(f->store, &remote, ANSWER_MS, &client, err)) == 0) {
        set_client(f->run, client);
    }
    meta_remote_free(&remote);
    return rc;
}

int follower_place(struct store *store, struct place *out, struct err *err)
{
    struct meta_follows all = {.count = 0};
    struct meta_remote row = {0};
    int rc = meta_follows_get(store->meta, &all, err);
    const struct meta_follow *at = all.active;

    rc =
        rc == 0 && at == NULL ? err_set(err, ERR_CLOSED, "it was stopped") : rc;
    rc = rc == 0 ? place_init(out, at->path, err) : rc;
    rc = rc == 0 ? get_remote(store, at->remote, &at->author, &row, err) : rc;
    rc =
        rc == 0 ? remote_client(store, &row, ANSWER_MS, &out->client, err) : rc;
    meta_remote_free(&row);
    meta_follows_free(&all);
    return rc;
}

static bool has_object(struct store *store, const char *bucket, const char *key)
{
    struct meta_object o = {0};
    int rc = meta_object_get(store->meta, bucket, key, false, &o, NULL);

    meta_object_free(&o);
    return rc == 0;
}

/* The trial is a chain that is never complete, so a sweep would remove it. */
static int try_place(struct store *store, struct place *p, struct err *err)
{
    uint8_t root[ROOT_KEY];
    struct writer *w;
    char name[PIECE_NAME_MAX], *key;
    bool loops;
    int rc;

    if (!master_keys_root(store, root)) {
        return err_set(err, ERR_PRECONDITION,
                       "this server has no root key to encrypt the copy with");
    }
    w = writer_new(store, p, root);
    mem_wipe(root, sizeof root);
    buf_char(&w->batch, 0);
    rc = writer_flush(w, err);
    key = place_key(p, piece_log_name(w->id, 0, name));
    loops = rc == 0 && has_object(store, p->bucket, key);
    rc = rc == 0 ? place_remove(p, w->id, err) : rc;
    free(key);
    writer_free(w);
    return loops ? err_set(err, ERR_PRECONDITION,
                           "the remote is this store itself")
                 : rc;
}

/* It only serves a warning, so a place that cannot be listed has none. */
static bool has_other_store(const struct store *store, struct place *p)
{
    struct chains all;
    bool found = false;
    int rc = place_chains(p, false, &all, NULL);

    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        const struct chain *c = &all.items[i];
        found |= c->readable && memcmp(c->last.cluster, store->cluster_id,
                                       sizeof c->last.cluster) != 0;
    }
    free(all.items);
    return found;
}

int follower_try(struct store *store, const char *remote, const char *path,
                 const struct buf *author, char **url,
                 struct follower_trial *out, struct err *err)
{
    struct meta_remote row = {0};
    struct place p = {.client = NULL};
    int rc = place_init(&p, path, err);

    rc = rc == 0 ? get_remote(store, remote, author, &row, err) : rc;
    if (rc == 0 &&
        (remote_client(store, &row, ANSWER_MS, &p.client, err) != 0 ||
         try_place(store, &p, err) != 0)) {
        rc = ERR_PRECONDITION;
    }
    if (rc == 0) {
        *url = mem_strdup(row.url);
        out->soft_deletes = s3_abilities_may_soft_delete(p.client);
        out->is_shared = has_other_store(store, &p);
    }
    s3_client_free(p.client);
    place_free(&p);
    meta_remote_free(&row);
    return rc;
}

/* ---- entries ---- */

static bool is_due(const struct turn *t)
{
    return job_clock_ms() >= t->at_ms;
}

static void note(struct turn *t, int rc, uint64_t most_ms)
{
    t->at_ms = rc == 0
                   ? 0
                   : job_clock_ms() + rng_pause_ms(t->fails, AGAIN_MS, most_ms);
    t->fails = rc == 0 ? 0 : t->fails + 1;
}

static void set_feeding(struct follower *f, bool on)
{
    unsigned count = meta_partitions(f->store->meta);

    for (unsigned i = 0; i < count; i++) {
        meta_feed_restart(meta_partition(f->store->meta, i),
                          on ? FEED_BYTES / count + PIECE_BYTES : 0);
    }
    f->run->feeding = on;
}

static void drop_current(struct run *r)
{
    writer_free(r->current);
    r->current = NULL;
    r->window = (struct recovery_window){0, 0};
    r->log = (struct turn){0};
    r->log_trouble.text[0] = '\0';
}

/* The chain in use cannot restore the catalogue, so a new one is due now. */
static void lose_current(struct follower *f)
{
    struct run *r = f->run;

    drop_current(r);
    show_fresh(f->places.active->since_ms);
    r->base_trouble = lost_there;
    r->base.at_ms = 0;
    show(f);
}

static bool is_full(const struct run *r)
{
    return (r->current != NULL && r->current->batch.len >= PIECE_BYTES) ||
           (r->next != NULL && r->next->batch.len >= PIECE_BYTES);
}

static void add(struct run *r, unsigned partition, const struct meta_fed *fed)
{
    const struct raft_log_entry e = {.type = RAFT_ENTRY_COMMAND,
                                     .data = fed->entry->data,
                                     .len = fed->entry->len};

    if (r->current != NULL) {
        writer_add(r->current, partition, fed);
    }
    if (r->next != NULL) {
        writer_add(r->next, partition, fed);
    }
    r->has_change = r->has_change || meta_export_is_change(&e);
}

/* Moves entries from the feeds to the batches, from each partition in turn.
 * Returns false if a feed is broken. */
static bool drain(struct follower *f)
{
    struct meta *m = f->store->meta;

    for (bool more = true; more;) {
        more = false;
        for (unsigned i = 0; i < meta_partitions(m); i++) {
            struct meta_fed *fed = NULL;
            if (is_full(f->run)) {
                return true;
            }
            if (!meta_feed_take(meta_partition(m, i), &fed)) {
                return false;
            }
            if (fed != NULL) {
                add(f->run, i, fed);
                meta_fed_free(fed);
                more = true;
            }
        }
    }
    return true;
}

/* A failure of the current chain is noted. One of the next is returned. */
static int flush(struct follower *f, struct err *err)
{
    struct run *r = f->run;
    struct err why = {{0}};
    int rc = reach(f, r->log.fails > 0, &why);

    r->flushed_ms = clock_mono_ms();
    if (r->next != NULL && (rc != 0 || writer_flush(r->next, &why) != 0)) {
        return err_set(err, ERR_UNAVAILABLE, "%s", why.text);
    }
    if (rc == 0 && r->current != NULL) {
        rc = writer_flush(r->current, &why);
    }
    note(&r->log, rc, AGAIN_LOG_MS);
    r->log_trouble = rc != 0 ? why : (struct err){{0}};
    r->has_change = r->has_change && rc != 0;
    return 0;
}

/* Uploads the entries that are due, or with @now all changes. */
static int send_entries(struct follower *f, bool now, struct err *err)
{
    struct run *r = f->run;
    uint64_t end_ms = clock_mono_ms() + FLUSH_MS;
    bool full = true;
    int rc = 0;

    while (rc == 0 && full && r->feeding && clock_mono_ms() < end_ms) {
        uint64_t taken_ms = clock_real_ms(), waited_ms;
        if (!drain(f)) {
            drop_current(r);
            set_feeding(f, false);
            return err_set(err, ERR_UNAVAILABLE,
                           "entries came faster than they were uploaded");
        }
        full = is_full(r);
        waited_ms = clock_mono_ms() - r->flushed_ms;
        if (is_due(&r->log) &&
            (full || r->log.fails > 0 || waited_ms >= QUIET_MS ||
             (r->has_change && (now || waited_ms >= FLUSH_MS)))) {
            rc = flush(f, err);
        }
        if (!full && !r->has_change && r->current != NULL) {
            show_fresh(taken_ms);
        }
        full = full && r->log.fails == 0;
    }
    return rc;
}

/* The callback @between of the place: long work must not hold entries up. */
static int keep_up(void *arg, struct err *err)
{
    struct follower *f = arg;
    int rc = job_goes_on(f->job) && store_leads(f->store)
                 ? send_entries(f, false, err)
                 : err_set(err, ERR_CLOSED, "this server no longer leads");

    show(f);
    return rc;
}

/* Uploads do not show that an earlier piece is gone. So this looks for all of
 * them now and then, and at once when another store or bucket has been
 * accepted. */
static void probe_if_due(struct follower *f)
{
    struct run *r = f->run;
    struct remote_marks marks = {{0}};
    struct err err = {{0}};
    int rc;

    if (meta_remote_marks(f->store->meta, f->places.active->remote,
                          r->place.bucket, marks.of, REMOTE_MARKS, NULL) == 0 &&
        memcmp(&marks, &r->marks, sizeof marks) != 0) {
        r->marks = marks;
    } else if (!job_is_due(f->job, r->probed_ms + PROBE_MS)) {
        return;
    }
    r->probed_ms = job_clock_ms();
    rc = reach(f, true, &err);
    if (rc == 0) {
        char id[CHAIN_ID_LEN + 1]; /* the listing's pauses may drop the chain */
        rc = place_check_chain(&r->place, strcpy(id, r->current->id),
                               r->current->bases, r->current->logs, &err);
    }
    if (rc == ERR_CORRUPT) {
        lose_current(f);
    } else if (rc != 0) {
        r->sweep.at_ms = 0; /* which looks closer, and raises an alarm */
    }
}

static void heed_report(struct follower *f)
{
    bool lost;

    pthread_mutex_lock(&shown.mutex);
    lost = f->run->current != NULL && is_reported_lost(f->run->current->id);
    pthread_mutex_unlock(&shown.mutex);
    if (lost) {
        lose_current(f);
    }
}

/* ---- bases and sweeps ---- */

static int record(struct follower *f, uint64_t copied_ms, uint64_t wiped,
                  bool whole, struct err *err)
{
    const struct meta_follow *at = f->places.active;

    return PROPOSE(f->store->meta, err, FOLLOW_DONE, .url = bytes_of(at->url),
                   .path = bytes_of(at->path), .copied_ms = copied_ms,
                   .wiped = wiped, .whole = whole);
}

static bool needs_bases(const struct follower *f)
{
    const struct writer *w = f->run->current;
    uint8_t root[ROOT_KEY];
    bool new_key = w != NULL && master_keys_root(f->store, root) &&
                   memcmp(root, w->root, ROOT_KEY) != 0;

    mem_wipe(root, sizeof root);
    return w == NULL ||
           (f->run->log.fails == 0 &&
            (new_key || writer_is_long(w) || w->applied[0] < f->run->erased));
}

/* The request also shows that the remote answers, before the database is copied
 * for it. */
static int prepare(struct follower *f, struct err *err)
{
    struct run *r = f->run;
    int rc;

    if (!store_may_delete(f->store, err)) {
        return err_wrap(err, ERR_PRECONDITION,
                        "it waits until deletion is resumed");
    }
    rc = store_may_send(f->store, err) ? reach(f, true, err) : ERR_PRECONDITION;
    if (rc == 0 && r->abandoned[0] != '\0') {
        rc = place_remove(&r->place, r->abandoned, err);
    }
    if (rc == 0) {
        r->abandoned[0] = '\0';
    }
    return rc;
}

static int begin_chain(struct follower *f, struct err *err)
{
    struct run *r = f->run;
    uint64_t begun_ms;
    uint8_t root[ROOT_KEY];
    int rc = prepare(f, err);

    if (rc == 0 && !master_keys_root(f->store, root)) {
        rc = err_set(err, ERR_UNAVAILABLE, "the leader has no root key");
    }
    if (rc != 0) {
        return rc;
    }
    if (r->current == NULL) {
        set_feeding(f, true);
    }
    begun_ms = clock_real_ms();
    r->next = writer_new(f->store, &r->place, root);
    mem_wipe(root, sizeof root);
    rc = writer_put_bases(r->next, err);
    if (rc == 0 && r->current != NULL && r->log.fails == 0) {
        writer_flush(r->current, err); /* for a restore to its last moments */
    }
    if (rc == 0) {
        drop_current(r);
        r->current = r->next;
        r->current_ms =
            window_date_of(clock_real_ms(), meta_latest_ms(f->store->meta));
        r->probed_ms = job_clock_ms();
        r->sweep.at_ms = 0;
        record(f, begun_ms, 0, false, NULL); /* the age after a restart */
    } else {
        strcpy(r->abandoned, r->next->id);
        writer_free(r->next);
    }
    r->next = NULL;
    return rc;
}

static void renew(struct follower *f)
{
    struct run *r = f->run;
    uint64_t begun_ms = clock_mono_ms();
    struct err err = {{0}};
    int rc = begin_chain(f, &err);

    /* Nothing was tried, so it costs nothing to look again soon. */
    note(&r->base, rc, rc == ERR_PRECONDITION ? IDLE_MS : AGAIN_MAX_MS);
    r->base_trouble = rc != 0 && rc != ERR_CLOSED ? err : (struct err){{0}};
    if (rc == 0) {
        r->base.at_ms =
            job_clock_ms() + REST_PER_WORK * (clock_mono_ms() - begun_ms);
    } else if (r->current == NULL) {
        set_feeding(f, false);
    }
}

static void sweep(struct follower *f)
{
    const struct meta_follow *at = f->places.active;
    struct run *r = f->run;
    char id[CHAIN_ID_LEN + 1];
    struct sweep s = {.current = strcpy(id, r->current->id),
                      .logs = r->current->logs,
                      .current_ms = r->current_ms,
                      .erased = r->erased,
                      .now_ms = timekeeper_now_ms(f->store)};
    struct err err = {{0}};
    uint64_t now_ms;
    int rc = reach(f, false, &err);

    rc = rc == 0 ? sweep_run(f->store, &r->place, &s, &err) : rc;
    if (s.lost) {
        lose_current(f);
        return;
    }
    if (r->current != NULL) { /* the sweep's pauses may drop the chain */
        r->window = s.window;
    }
    if (rc == 0 && s.erased > (s.whole ? at->whole : at->wiped)) {
        rc = record(f, 0, s.erased, s.whole, &err);
    }
    note(&r->sweep, rc, AGAIN_MAX_MS);
    if (rc == 0) {
        now_ms = clock_real_ms();
        s.next_ms = s.next_ms > now_ms + IDLE_MS ? s.next_ms - now_ms : IDLE_MS;
        r->sweep.at_ms =
            job_clock_ms() + (s.next_ms < SWEEP_MS ? s.next_ms : SWEEP_MS);
    }
    if (rc == 0 && s.foreign[0] != '\0') {
        r->sweep.at_ms = job_clock_ms() + PROBE_MS;
        alarm_raise(&copy_untidy, 0,
                    "%s/%s: the folder %s is damaged, or was written by a copy "
                    "of this store.",
                    at->remote, at->path, s.foreign);
    } else if (rc == 0) {
        alarm_clear(&copy_untidy, 0);
    } else if (rc != ERR_CLOSED && r->sweep.fails > 1) {
        alarm_raise(&copy_untidy, 0, "%s/%s: %s", at->remote, at->path,
                    err.text);
    }
}

static void see_erasures(struct follower *f)
{
    struct run *r = f->run;
    uint64_t clean, wanted;
    struct erase_pace due;

    meta_erase_own(meta_partition(f->store->meta, 0), &clean, &wanted);
    if (wanted != r->erased_seen &&
        erase_pace_read(f->store, &due, NULL) == 0) {
        if (due.entry > r->erased) {
            r->erased = due.entry;
            /* The current base may lack the erased versions already. No new
             * one would then bring on the sweep that the receipt waits for. */
            r->sweep.at_ms = 0;
        }
        r->erased_seen = r->erased >= due.last_entry ? wanted : r->erased_seen;
    }
}

/* ---- the job ---- */

static void end_run(struct follower *f)
{
    struct run *r = f->run;

    if (r != NULL) {
        set_feeding(f, false);
        set_client(r, NULL);
        writer_free(r->current);
        place_free(&r->place);
        free(r);
        f->run = NULL;
        alarm_clear(&copy_untidy, 0);
    }
}

static void begin_run(struct follower *f)
{
    const struct meta_follow *at = f->places.active;
    struct run *r = mem_alloc(sizeof *r);

    if (place_init(&r->place, at->path, NULL) != 0) {
        free(r);
        return;
    }
    r->place.between = keep_up;
    r->place.arg = f;
    r->begun_ms = r->flushed_ms = clock_mono_ms();
    f->run = r;
    show_fresh(at->copied_ms != 0 ? at->copied_ms : at->since_ms);
}

static bool is_same(const struct meta_follow *a, const struct meta_follow *b)
{
    return a != NULL && b != NULL && strcmp(a->url, b->url) == 0 &&
           strcmp(a->path, b->path) == 0;
}

/* All stays as it is while the catalogue cannot be read. */
static void see_setting(struct follower *f)
{
    struct meta_follows now = {.count = 0};
    struct run *r = f->run;

    if (store_leads(f->store) &&
        meta_follows_get(f->store->meta, &now, NULL) != 0) {
        meta_follows_free(&now);
        return;
    }
    if (!is_same(now.active, f->places.active)) {
        end_run(f);
    } else if (r != NULL &&
               now.active->since_ms != f->places.active->since_ms) {
        r->log.at_ms = r->base.at_ms = r->sweep.at_ms = 0; /* asked again */
        set_client(r, NULL);
    }
    meta_follows_free(&f->places);
    f->places = now;
    if (f->run == NULL && now.active != NULL) {
        begin_run(f);
    }
}

static uint64_t follow_round(void *state)
{
    struct follower *f = state;
    struct err err = {{0}};
    struct run *r;

    see_setting(f);
    if ((r = f->run) != NULL) {
        heed_report(f);
        send_entries(f, false, &err);
        see_erasures(f);
        if (is_due(&r->base) && needs_bases(f)) {
            renew(f);
            send_entries(f, false, &err);
        }
        if (r->current != NULL) {
            probe_if_due(f);
        }
        if (r->current != NULL && r->current->applied[0] >= r->erased &&
            is_due(&r->sweep)) {
            sweep(f);
        }
    }
    show(f);
    return r != NULL ? ROUND_MS : IDLE_MS;
}

static void follow_begin(void *state)
{
    (void)state;
    metric_gauge_fn("godwit_catalogue_copy_age_seconds", NULL,
                    "How far the copy that `godwit catalogue follow` keeps is "
                    "behind, at most. It is 0 except on the leader.",
                    age_seconds, NULL);
}

static void follow_leave(void *state)
{
    (void)state;
    pthread_mutex_lock(&shown.mutex);
    if (shown.client != NULL && shown.state.trouble.text[0] != '\0') {
        s3_client_break(shown.client);
    }
    pthread_mutex_unlock(&shown.mutex);
}

/* A server that is stopped leaves a copy with all its changes. */
static void follow_close(void *state)
{
    struct follower *f = state;
    struct err err = {{0}};

    if (f->run != NULL && f->run->log.fails == 0 && store_leads(f->store)) {
        send_entries(f, true, &err);
    }
    end_run(f);
    show(f);
    meta_follows_free(&f->places);
}

const struct job_kind follow_job = {
    JOB_NAME("follow"),
    .purpose = "keeps a copy of the catalogue in another store up to date",
    .place = JOB_EVERY_SERVER,
    JOB_STATE(struct follower),
    .begin = follow_begin,
    .round = follow_round,
    .leave = follow_leave,
    .close = follow_close,
    .delivers = true,
};
