#include "meta/meta.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "base/monitor/metrics.h"
#include "base/threads/latch.h"
#include "meta/apply/apply_step.h"
#include "meta/command/command_decode.h"
#include "meta/damage/meta_damage.h"
#include "meta/damage/meta_repair.h"
#include "meta/db/db_damage.h"
#include "meta/db/db_files.h"
#include "meta/db/lookup.h"
#include "meta/db/meta_era.h"
#include "meta/db/meta_vfs.h"
#include "meta/disk/meta_reserve.h"
#include "meta/format.h"
#include "meta/meta_core.h"
#include "meta/meta_current.h"
#include "meta/raft/raft_log.h"
#include "meta/read/meta_internal.h"
#include "meta/space/meta_room.h"
#include "meta/space/meta_shrink.h"
#include "meta/tables/audit/audit_stamp.h"
#include "meta/tables/history/command_timeline.h"

#define SNAPSHOT_ENTRIES 8192
#define TRAILING_ENTRIES 4096
#define TRAILING_BYTES (64u << 20)  /* they are in memory */
#define QUEUE_MAX 16384             /* proposals waiting for the log */
#define QUEUE_BYTES_MAX (64u << 20) /* of their commands */
#define KEEPER_QUEUE 64
/* Of the reserve, beside a segment of the log: for the WAL between checkpoints
 * on a full disk (2 MB), and for pages by which deletes make the database grow.
 */
#define DATABASE_ROOM ((uint64_t)8 << 20)
#define CLOSE_POLL_MS 1

struct meta_readers *meta_readers_of(struct meta *m)
{
    CHECK_OBJ(m, META_MAGIC);
    return meta_first(m)->readers;
}

/* ---- opening ---- */

static void *loop_main(void *arg)
{
    struct meta *m = arg;

    pthread_setname_np(pthread_self(), "meta-loop");
    loop_run(m->loop, NULL, NULL);
    return NULL;
}

/* All partitions share one format. */
static atomic_uint *format_of(struct meta *m)
{
    struct meta_groups *all = m->groups != NULL ? m->groups : m->of;

    return all != NULL ? &all->format : &m->format;
}

int meta_learn_format(struct meta *m, struct err *err)
{
    uint64_t lowest = 0;
    int rc = 0;

    if (m->partition == 0 && meta_format(m) < format_own()) {
        rc = lookup_lowest_format(&m->db, err, &lowest);
    }
    if (rc == 0 && lowest > meta_format(m)) {
        meta_use_format(m, (uint32_t)lowest);
    }
    return rc;
}

static struct meta *meta_new(const struct meta_options *options,
                             unsigned partition, struct meta_groups *of)
{
    struct meta *m = mem_alloc(sizeof *m);

    m->magic = META_MAGIC;
    m->partition = partition;
    m->of = of;
    m->dir = mem_strdup(options->dir);
    m->db_path = mem_printf("%s/" META_DB_FILE, options->dir);
    m->damage = db_watch_new(m->db_path);
    m->reserve_bytes = options->reserve_bytes;
    m->keep_bytes = DATABASE_ROOM + (options->log_segment_bytes != 0
                                         ? options->log_segment_bytes
                                         : RAFT_LOG_SEGMENT_DEFAULT);
    m->net = options->net;
    m->server = options->net != NULL ? options->server : 1;
    if (partition == 0) {
        meta_use_format(m, options->net != NULL ? FORMAT_OLDEST : format_own());
    }
    m->address =
        mem_strdup(options->address != NULL ? options->address : "self");
    m->join = options->join;
    m->look_only = options->look_only;
    atomic_store(&m->export_clean, options->exports ? 0 : UINT64_MAX);
    m->witnessed = options->witnessed[partition];
    m->trailing_entries = options->trailing_entries != 0
                              ? options->trailing_entries
                              : TRAILING_ENTRIES;
    m->trailing_bytes =
        options->trailing_bytes != 0 ? options->trailing_bytes : TRAILING_BYTES;
    m->kept_bytes = options->kept_bytes;
    m->patience_ms = options->patience_ms;
    m->snapshot_entries = options->snapshot_entries != 0
                              ? options->snapshot_entries
                              : SNAPSHOT_ENTRIES;
    CHECK(pthread_mutex_init(&m->queue_mutex, NULL) == 0);
    CHECK(pthread_mutex_init(&m->apply_mutex, NULL) == 0);
    CHECK(pthread_mutex_init(&m->export_mutex, NULL) == 0);
    CHECK(pthread_cond_init(&m->apply_more, NULL) == 0);
    CHECK(pthread_cond_init(&m->apply_done, NULL) == 0);
    m->queue_tail = &m->queue;
    m->entries_tail = &m->entries;
    m->refused_tail = &m->refused;
    m->flights_tail = &m->flights;
    m->pump_call.fn = meta_on_pump;
    m->checkpoint_work.fn = meta_checkpoint_run;
    m->readers = meta_readers_new(m->db_path);
    meta_readers_keep(m->readers);
    m->keeper = workers_new("meta-keeper", 1, KEEPER_QUEUE);
    m->commit_seconds =
        metric_histogram("godwit_catalogue_commit_seconds", NULL,
                         "Time from proposing a change on this server until it "
                         "is committed and applied.");
    m->loop = loop_new();
    m->net_calls = meta_net_new(m);
    m->copy = m->net != NULL ? meta_copy_new(m) : NULL;
    m->shrink = meta_shrink_new(m);
    m->repair = meta_repair_new(m);
    return m;
}

static void meta_free(struct meta *m)
{
    workers_free(m->keeper);
    meta_copy_free(m->copy);
    meta_readers_free(m->readers);
    loop_free(m->loop);
    pthread_cond_destroy(&m->apply_done);
    pthread_cond_destroy(&m->apply_more);
    pthread_mutex_destroy(&m->export_mutex);
    pthread_mutex_destroy(&m->apply_mutex);
    pthread_mutex_destroy(&m->queue_mutex);
    meta_shrink_free(m->shrink);
    meta_repair_free(m->repair);
    meta_net_free(m->net_calls);
    db_watch_free(m->damage);
    free(m->address);
    free(m->db_path);
    free(m->dir);
    m->magic = 0;
    free(m);
}

/* What a process that was cut off while it made one has left. */
static void forget_backups(const struct meta *m)
{
    static const char *const names[] = {"backup.out", "backup.db", "shrink.db",
                                        "shrink.old", META_EXPORT_FILE};

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        char *path = mem_printf("%s/%s", m->dir, names[i]);
        db_files_remove(path);
        free(path);
    }
}

int meta_open_database(struct meta *m, struct err *err)
{
    uint64_t era = 0;
    int rc =
        meta_db_open(&m->db, m->db_path,
                     m->look_only ? META_DB_INSPECTOR : META_DB_WRITER, err);

    if (rc == 0) {
        rc = meta_apply_init(&m->apply, &m->db, err);
        m->apply.partition = m->partition;
        /* All that was cached by it may be otherwise in this database. */
        m->apply.access_changes = atomic_load(&m->access_revision) + 1;
        atomic_store(&m->access_revision, m->apply.access_changes);
    }
    if (rc == 0) {
        rc = meta_db_open(&m->checkpoint_db, m->db_path, META_DB_BESIDE, err);
    }
    if (rc == 0) {
        rc = meta_era_get(m->db.sqlite, &era, err);
    }
    if (rc == 0) {
        m->has_sums = meta_vfs_has_sums(m->db.sqlite);
        atomic_store(&m->db_era, era);
        atomic_store(&m->era, m->join && m->apply.state.applied == 0
                                  ? META_ERA_NONE
                                  : era);
        sqlite3_wal_hook(m->db.sqlite, meta_on_wal, m);
        m->shown = m->apply.state;
        atomic_store(&m->clock_ms, m->shown.clock_ms);
        atomic_store(&m->latest_ms, m->shown.latest_ms);
        m->applied = m->apply.state.applied;
        (void)meta_learn_format(m, NULL); /* or else with the next entry */
        rc = meta_erase_open(m, err);
    }
    return rc;
}

void meta_close_database(struct meta *m)
{
    meta_db_close(&m->checkpoint_db);
    meta_db_close(&m->db);
}

/* What the log and the database say of each other. */
static int check_agreement(struct meta *m, struct err *err)
{
    uint64_t applied = m->apply.state.applied;

    if (applied < raft_store_snapshot_index(m->store)) {
        return err_set(
            err, ERR_CORRUPT,
            "%s: has applied the Raft log only up to entry %llu, but the "
            "snapshot is at entry %llu: is this an older copy of the file?",
            m->db_path, (unsigned long long)applied,
            (unsigned long long)raft_store_snapshot_index(m->store));
    }
    /* A copy that was taken may be ahead of what the log has learnt. */
    if (m->net == NULL && applied > raft_store_last(m->store)) {
        return err_set(err, ERR_CORRUPT,
                       "%s: the log ends with record %llu, but the database "
                       "has already applied record %llu",
                       m->dir, (unsigned long long)raft_store_last(m->store),
                       (unsigned long long)applied);
    }
    /* The first entry is written before the first term. A member gets a lost
     * log from the others, but a single server would wait for ever. */
    if (m->net == NULL && raft_store_last(m->store) == 0 &&
        raft_store_saved(m->store)->term > 0) {
        return err_set(err, ERR_CORRUPT,
                       "%s: the database and its log are missing: run \"godwit "
                       "catalogue restore\" with --from-drives or a backup",
                       m->dir);
    }
    return 0;
}

void meta_wait_ready(struct meta *m)
{
    if (m->net != NULL) {
        return; /* for nobody else */
    }
    pthread_mutex_lock(&m->apply_mutex);
    while ((!m->ready && atomic_load(&m->room) != META_ROOM_NONE) ||
           m->applied < m->handed) {
        pthread_cond_wait(&m->apply_done, &m->apply_mutex);
    }
    pthread_mutex_unlock(&m->apply_mutex);
}

static int open_files(struct meta *m, struct err *err)
{
    int rc = m->look_only ? 0 : fs_mkdirs(m->dir, err);

    if (rc == 0) {
        rc = db_files_recover(m->db_path, err);
    }
    /* SQLite would make an empty database, in which nothing is wrong. */
    if (rc == 0 && m->look_only && meta_file_bytes(m->db_path) == 0) {
        rc = err_set(err, ERR_NOT_FOUND,
                     "%s: the database is missing or empty; run \"godwit "
                     "diagnose\"",
                     m->db_path);
    }
    if (rc == 0 && !m->look_only) {
        rc = meta_db_create(m->db_path, err);
    }
    if (rc == 0) {
        rc = db_files_rewrite_wal(m->db_path, err);
        rc = err_is_no_room(rc) ? 0 : rc; /* meta_wal.h does it later */
    }
    return rc == 0 ? meta_open_database(m, err) : rc;
}

/* @rc and @why are the outcome of opening the database. */
static int judge_database(struct meta *m, int rc, struct err *why)
{
    rc = rc == 0 ? check_agreement(m, why) : ERR_CORRUPT;
    if (rc == 0 && m->net != NULL) {
        meta_era_note(m->dir, atomic_load(&m->db_era));
    }
    return rc == 0 || meta_repair_start_stalled(m, why) ? 0 : rc;
}

static int refuse_start(struct meta *m, int rc, const struct err *why,
                        struct err *err)
{
    if (!meta_damaged(m)) {
        return err_set(err, rc, "%s", why->text);
    }
    return err_set(err, ERR_CORRUPT, "%s; run \"godwit catalogue %s\"",
                   why->text, m->net != NULL ? "rejoin" : "restore");
}

int meta_open_group(const struct meta_options *options, unsigned partition,
                    struct meta_groups *of, struct meta **out, struct err *err)
{
    struct raft_store_options so = {
        .dir = options->dir,
        .segment_bytes = (uint32_t)options->log_segment_bytes,
        .keeps = options->net != NULL,
        .make_durable = meta_make_durable};
    struct meta *m = meta_new(options, partition, of);
    struct err why = {{0}};
    int opened = open_files(m, &why), rc;

    if (opened != 0 && (m->net == NULL || !meta_damaged(m))) {
        rc = refuse_start(m, opened, &why, err);
        goto err_after_db;
    }
    if (options->look_only) {
        m->ready = true;
        *out = m;
        return 0;
    }
    forget_backups(m);
    so.loop = m->loop;
    so.keeper = m->keeper;
    so.arg = m;
    rc = raft_store_open(&so, &m->store, err);
    if (rc != 0) {
        goto err_after_db;
    }
    m->replay_end = raft_store_last(m->store);
    rc = judge_database(m, opened, &why);
    rc = rc == 0 ? 0 : refuse_start(m, rc, &why, err);
    if (rc == 0 && !m->join) {
        rc = raft_store_bootstrap(m->store, m->server, m->address, err);
    }
    if (rc != 0) {
        goto err_after_store;
    }
    meta_open_raft(m);
    meta_room_check(m);
    CHECK(pthread_create(&m->apply_thread, NULL, meta_apply_main, m) == 0);
    CHECK(pthread_create(&m->loop_thread, NULL, loop_main, m) == 0);
    *out = m;
    return 0;

err_after_store:
    raft_store_free(m->store);
err_after_db:
    workers_free(m->keeper); /* it may make a checkpoint */
    m->keeper = NULL;
    meta_close_database(m);
    meta_free(m);
    return rc;
}

int meta_open(const struct meta_options *options, struct meta **out,
              struct err *err)
{
    int rc;

    if (options->partitions > 1) {
        return meta_groups_open(options, out, err);
    }
    rc = meta_open_group(options, 0, NULL, out, err);
    if (rc == 0) {
        meta_wait_ready(*out);
    }
    return rc;
}

/* ---- closing ---- */

static bool quiet(struct meta *m)
{
    bool empty;

    pthread_mutex_lock(&m->queue_mutex);
    empty = m->queue == NULL;
    pthread_mutex_unlock(&m->queue_mutex);
    pthread_mutex_lock(&m->apply_mutex);
    empty = empty && m->entries == NULL && m->refused == NULL &&
            (m->applied >= m->handed || m->dropped >= m->handed);
    pthread_mutex_unlock(&m->apply_mutex);
    for (const struct meta_entry *e = m->flights; e != NULL; e = e->next) {
        empty = empty && e->proposals == NULL; /* somebody waits for it */
    }
    return empty && raft_store_idle(m->store) &&
           meta_net_forwards(m->net_calls) == 0 && meta_copy_idle(m->copy) &&
           meta_shrink_idle(m->shrink);
}

static void try_close(struct meta *m)
{
    struct err why;

    if (raft_store_gave_up(m->store)) {
        err_set(&why, ERR_FULL, "the catalogue's disk is full");
        meta_refuse_waiting(m, &why);
    }
    if (!quiet(m)) {
        loop_timer_set(m->loop, &m->close_timer, CLOSE_POLL_MS);
        return;
    }
    meta_close_raft(m);
    loop_stop(m->loop);
}

static void on_close_timer(struct loop_timer *t)
{
    try_close(LIST_OF(t, struct meta, close_timer));
}

static void on_close(struct loop_call *call)
{
    struct meta *m = LIST_OF(call, struct meta, close_call);

    loop_timer_init(&m->close_timer, on_close_timer);
    meta_net_close(m->net_calls);
    raft_store_give_up(m->store);
    try_close(m);
}

/* Ends what runs, but for what was opened only to look. */
static void stop_running(struct meta *m)
{
    if (m->store == NULL) {
        return;
    }
    pthread_mutex_lock(&m->queue_mutex);
    m->closing = true;
    pthread_mutex_unlock(&m->queue_mutex);
    m->close_call.fn = on_close;
    loop_post(m->loop, &m->close_call);
    pthread_join(m->loop_thread, NULL);
    pthread_mutex_lock(&m->apply_mutex);
    m->stopping = true;
    pthread_cond_signal(&m->apply_more);
    pthread_mutex_unlock(&m->apply_mutex);
    pthread_join(m->apply_thread, NULL);
    raft_driver_free(m->driver);
    raft_store_free(m->store);
}

void meta_close(struct meta *m)
{
    if (m == NULL) {
        return;
    }
    CHECK_OBJ(m, META_MAGIC);
    if (m->groups != NULL) {
        meta_groups_close(m);
        return;
    }
    stop_running(m);
    workers_free(m->keeper); /* a checkpoint may still run */
    m->keeper = NULL;
    meta_land(m);
    meta_close_database(m);
    if (atomic_load(&m->room) != META_ROOM) {
        /* What the WAL had is needed by the next start. */
        meta_reserve_fill(m->dir, m->keep_bytes, NULL);
    }
    meta_free(m);
}

/* ---- any thread ---- */

void meta_use_format(struct meta *m, uint32_t format)
{
    atomic_store(format_of(m), format);
}

uint32_t meta_format(const struct meta *m)
{
    return atomic_load(format_of((struct meta *)m));
}

/* 0 when the proposal may go to the log. */
static int admit(struct meta *m, struct meta_proposal *p, uint32_t format)
{
    const char *refused = atomic_load(&m->changes_refused);
    struct command c;
    int rc = command_decode(p->command, p->command_len, &c, &p->err);

    if (rc == 0 && c.format > format) {
        return err_set(
            &p->err, ERR_UNSUPPORTED,
            "%s: unavailable until all servers of the cluster are upgraded",
            command_row((int)c.type)->name);
    }
    if (rc == 0 && refused != NULL &&
        command_row((int)c.type)->kind != COMMAND_IS_UPKEEP) {
        return err_set(&p->err, ERR_UNAVAILABLE, "%s", refused);
    }
    rc = rc == 0 ? meta_repair_admit(m->repair, &p->err) : rc;
    return rc == 0 ? meta_room_admit(m, (int)c.type, p->command_len, &p->err)
                   : rc;
}

void meta_propose(struct meta *m, struct meta_proposal *p)
{
    CHECK_OBJ(m, META_MAGIC);
    meta_propose_up_to(m, p, meta_format(m));
}

void meta_propose_up_to(struct meta *m, struct meta_proposal *p,
                        uint32_t format)
{
    bool due = false;
    int rc;

    if (m->groups != NULL && (m = meta_groups_route(m, p)) == NULL) {
        return;
    }
    p->next = NULL;
    p->queued_us = clock_mono_us();
    p->status = 0;
    p->body = 0;
    p->version = 0;
    p->err.text[0] = '\0';
    rc = admit(m, p, format);
    if (rc == 0) {
        pthread_mutex_lock(&m->queue_mutex);
        if (m->closing) {
            rc = err_set(&p->err, ERR_CLOSED, "the catalogue is closing");
        } else if (m->queue_count == QUEUE_MAX ||
                   m->queue_bytes + p->command_len > QUEUE_BYTES_MAX) {
            rc = err_set(&p->err, ERR_BUSY,
                         "%zu changes are already waiting to be committed",
                         m->queue_count);
        } else {
            *m->queue_tail = p;
            m->queue_tail = &p->next;
            m->queue_count++;
            m->queue_bytes += p->command_len;
            due = meta_entry_is_due(m);
        }
        pthread_mutex_unlock(&m->queue_mutex);
    }
    if (rc != 0) {
        p->status = rc;
        meta_refuse(m, p);
    } else if (due) {
        meta_post_pump(m);
    }
}

struct waiter {
    struct meta_proposal proposal;
    struct latch latch;
};

static void wake_waiter(struct meta_proposal *p)
{
    struct waiter *w = LIST_OF(p, struct waiter, proposal);

    latch_signal(&w->latch);
}

static int propose_and_wait(struct meta *m, const struct buf *command,
                            struct meta_proposal *p, struct err *err)
{
    struct waiter w = {.proposal = {.command = command->data,
                                    .command_len = command->len,
                                    .done = wake_waiter,
                                    .codes = p != NULL ? p->codes : NULL}};

    if (m->groups != NULL && meta_groups_span(command->data, command->len)) {
        return meta_groups_propose(m, command, p, err);
    }
    latch_init(&w.latch);
    meta_propose(m, &w.proposal);
    /* The log answers or the process ends: there is nothing to give up for. */
    meta_await(&w.latch, 1);
    if (p != NULL) {
        p->status = w.proposal.status;
        p->err = w.proposal.err;
        p->body = w.proposal.body;
        p->version = w.proposal.version;
        for (size_t i = 0; p->markers != NULL && i < META_DELETE_MAX; i++) {
            p->markers[i] =
                p->version == META_VERSION_NULL ? p->version : p->version + i;
        }
    }
    if (w.proposal.status != 0) {
        err_set(err, w.proposal.status, "%s", w.proposal.err.text);
    }
    return w.proposal.status;
}

static _Thread_local bool has_changed_access;

bool meta_take_access_change(void)
{
    bool has_changed = has_changed_access;

    has_changed_access = false;
    return has_changed;
}

/* The leader answers before this server's copy has the committed @command. */
static int await_local_copy(struct meta *m, const struct buf *command,
                            const struct meta_proposal *p, struct err *err)
{
    int type = command_peek(command->data, command->len);
    bool is_access =
        m->partition == 0 && command_row(type)->effect == COMMAND_ON_ACCESS;

    has_changed_access = has_changed_access || is_access;
    if (p != NULL && p->needs_local_copy) {
        return meta_barrier(m, err);
    }
    /* Requests are authorized by the local copy without a barrier. The change
     * is committed, so it has succeeded even if this wait fails. */
    if (is_access) {
        (void)meta_barrier(meta_partition(m, 0), NULL);
    }
    return 0;
}

int meta_propose_wait(struct meta *m, const struct buf *command,
                      struct meta_proposal *p, struct err *err)
{
    struct buf stamped = {0};
    struct err why = {{0}};
    int rc = meta_settle_doubt(&why);
    bool is_stamped;

    if (rc != 0) {
        if (p != NULL) {
            p->status = rc;
            p->err = why;
        }
        return err_set(err, rc, "%s", why.text);
    }
    is_stamped =
        audit_stamp_add(command, clock_real_ms(), meta_format(m), &stamped);
    rc = propose_and_wait(m, is_stamped ? &stamped : command, p, err);
    buf_wipe(&stamped);
    return rc == 0 ? await_local_copy(m, command, p, err) : rc;
}

uint64_t meta_file_bytes(const char *path)
{
    struct stat st;

    return stat(path, &st) == 0 ? (uint64_t)st.st_size : 0;
}

/* What is counted, of all partitions; the rest is the first one's. */
static void add_stats(struct meta_groups *groups, struct meta_stats *out)
{
    meta_stats(groups->group[0], out);
    for (unsigned i = 1; i < groups->count; i++) {
        struct meta_stats s;
        meta_stats(groups->group[i], &s);
        out->objects += s.objects;
        out->uploads += s.uploads;
        out->garbage += s.garbage;
        out->commands += s.commands;
        out->waiting += s.waiting;
        if (s.room > out->room) {
            out->room = s.room;
            out->room_why = s.room_why;
        }
        if (s.leaderless_ms > out->leaderless_ms) {
            out->leaderless_ms = s.leaderless_ms;
        }
        if (s.forgot_ms > out->forgot_ms) {
            out->forgot_ms = s.forgot_ms;
        }
        if (out->copying[0] == '\0') {
            memcpy(out->copying, s.copying, sizeof s.copying);
        }
        if (s.awaited_ms > out->awaited_ms) {
            out->awaited = s.awaited;
            out->awaited_ms = s.awaited_ms;
        }
        out->entries += s.entries;
        out->log_bytes += s.log_bytes;
        out->database_bytes += s.database_bytes;
        out->database_free_bytes += s.database_free_bytes;
        out->shrinking = out->shrinking || s.shrinking;
        out->checksums = out->checksums && s.checksums;
    }
}

void meta_stats(struct meta *m, struct meta_stats *out)
{
    char *wal;

    CHECK_OBJ(m, META_MAGIC);
    if (m->groups != NULL) {
        add_stats(m->groups, out);
        return;
    }
    wal = mem_printf("%s-wal", m->db_path);
    pthread_mutex_lock(&m->apply_mutex);
    *out = (struct meta_stats){
        .room = (enum meta_room)atomic_load(&m->room),
        .applied_index = m->applied,
        .term = m->term,
        .leader = m->is_leader,
        .leader_server = m->leader_server,
        .leaderless_ms = m->leaderless_since_ms == 0
                             ? 0
                             : clock_mono_ms() - m->leaderless_since_ms,
        .forgot_ms = m->forgot_since_ms == 0
                         ? 0
                         : 1 + clock_mono_ms() - m->forgot_since_ms,
        .awaited = m->awaited,
        .awaited_ms = m->awaited_ms,
        .buckets = m->shown.buckets,
        .objects = m->shown.objects,
        .uploads = m->shown.uploads,
        .garbage = m->shown.garbage,
        .clock_ms = m->shown.clock_ms,
        .latest_ms = m->shown.latest_ms,
        .room_why = m->room_why,
        .checksums = m->has_sums,
        .commands = m->shown_commands,
        .entries = m->shown_entries};
    if (m->shown_ms != 0) {
        out->write_age_ms = 1 + clock_mono_ms() - m->shown_ms;
    }
    meta_lag_text(m, out->copying);
    meta_shrink_stats(m->shrink, out);
    pthread_mutex_unlock(&m->apply_mutex);
    pthread_mutex_lock(&m->queue_mutex);
    out->waiting = m->queue_count;
    pthread_mutex_unlock(&m->queue_mutex);
    out->log_bytes = raft_store_log_bytes(m->store);
    out->database_bytes = meta_file_bytes(m->db_path) + meta_file_bytes(wal);
    free(wal);
}

uint64_t meta_clock_ms(struct meta *m)
{
    return atomic_load(&meta_first(m)->clock_ms);
}

uint64_t meta_latest_ms(struct meta *m)
{
    return atomic_load(&meta_first(m)->latest_ms);
}

int meta_position(struct meta *m, uint64_t *out, struct err *err)
{
    struct meta *first = meta_first(m);
    int rc = meta_barrier(first, err);

    if (rc == 0) {
        pthread_mutex_lock(&first->apply_mutex);
        *out = version_number_from(first->applied + 1);
        pthread_mutex_unlock(&first->apply_mutex);
    }
    return rc;
}
