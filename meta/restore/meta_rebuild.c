#include "meta/restore/meta_rebuild.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "base/wire.h"
#include "meta/apply/meta_apply.h"
#include "meta/backup/copy_order.h"
#include "meta/command/command.h"
#include "meta/command/partition.h"
#include "meta/db/db_files.h"
#include "meta/db/meta_db.h"
#include "meta/db/meta_era.h"
#include "meta/db/stage.h"
#include "meta/meta_groups.h"
#include "meta/raft/raft_snapshot.h"
#include "meta/read/meta_internal.h"
#include "meta/restore/access_source.h"
#include "meta/restore/access_take.h"
#include "meta/restore/backup_root.h"
#include "meta/restore/first_log.h"
#include "meta/restore/going_back.h"
#include "meta/restore/lost_revocations.h"
#include "meta/restore/meta_aside.h"
#include "meta/restore/owners.h"
#include "meta/restore/replay.h"
#include "meta/restore/restore_rules.h"
#include "meta/restore/source.h"
#include "meta/restore/survey.h"
#include "meta/restore/window.h"
#include "meta/tables/history/command_backup.h"
#include "meta/tables/history/meta_last_backup.h"
#include "meta/tables/history/meta_timeline.h"

/* Folders with these names never become the catalogue. */
#define DRY_RUN_END ".dry-run"
#define NEWEST_END ".newest"
/* The address of a server whose catalogue has no registry. */
#define ALONE "self"

/* ---- the log on top of a database ---- */

/* Close @db, with which @rc came about. */
static int finish(struct meta_db *db, int rc, struct err *err)
{
    if (rc == 0) {
        return meta_db_finish(db, err);
    }
    meta_db_close(db);
    return rc;
}

/* Where the entries are that a database lacks. */
struct sequel {
    const char *dir; /* of a log; NULL: in @source */
    const struct meta_source *source;
    uint64_t until_ms, *as_of_ms; /* as in replay_source */
    enum replay_end *end;
};

/* Bring the database at @path up to the end of @sequel. */
static int replay(const char *path, struct sequel sequel, unsigned partition,
                  uint64_t *entries, struct err *err)
{
    struct meta_db db;
    struct meta_apply apply;
    int rc = meta_db_open(&db, path, META_DB_WRITER, err);

    if (rc != 0) {
        return rc;
    }
    rc = meta_apply_init(&apply, &db, err);
    apply.partition = partition;
    if (rc == 0) {
        rc = meta_apply_begin(&apply, err);
    }
    if (rc == 0) {
        rc = sequel.dir != NULL
                 ? replay_log(&apply, sequel.dir, true, entries, err)
                 : replay_source(&apply, sequel.source, sequel.until_ms,
                                 entries, sequel.as_of_ms, sequel.end, err);
    }
    if (rc == 0) {
        rc = meta_apply_commit(&apply, err);
    }
    return finish(&db, rc, err);
}

/* ---- the new folder ---- */

static int check_no_registry(struct meta_db *db, struct err *err)
{
    bool has;
    int rc = sql_has(db, err, &has, SQL("SELECT 1 FROM cluster"));

    return has ? err_set(
                     err, ERR_PRECONDITION,
                     "this catalogue belongs to a cluster: restore it in "
                     "the data folder of one of that cluster's servers, or "
                     "first copy such a server's DATA/identity into this one")
               : rc;
}

/* The first partition may be of before what a shadow was told last: let the
 * next revision count, whichever it is (apply_partition.c). */
static int forget_revision(struct meta_db *db, struct err *err)
{
    return sql_run(
        db, err,
        SQL("DELETE FROM bucket_config WHERE bucket = 0 AND kind = 0"));
}

/* Checks that the first partition is this server's, and gets its address. A
 * state without a registry is server 1's, from before it founded the cluster.
 * It gets the registry from a later catalogue, or else at the next start. */
static int check_owner(const struct meta_rebuild *r, struct meta_db *db,
                       char **address, struct err *err)
{
    struct query q;

    if (!r->member) {
        *address = mem_strdup(ALONE);
        return check_no_registry(db, err);
    }
    q = sql_open(db, err,
                 SQL("SELECT address FROM server WHERE id = ?1 AND state <> ?2"
                     " UNION ALL SELECT '" ALONE "' WHERE ?1 = 1"
                     " AND NOT EXISTS (SELECT 1 FROM cluster)",
                     U64(r->server), U64(META_SERVER_REMOVED)));
    if (query_expect(&q, ERR_PRECONDITION,
                     "server %u is not a cluster member according to this "
                     "catalogue: run the command on a member",
                     r->server)) {
        *address = meta_column_text(q.row, 0);
    }
    return query_close(&q);
}

static int list_servers(struct meta_db *db, struct buf *out, struct err *err)
{
    struct query q = sql_open(db, err,
                              SQL("SELECT id FROM server WHERE state <> ?1",
                                  U64(META_SERVER_REMOVED)));

    while (query_next(&q)) {
        put_u32(out, (uint32_t)column_u64(q.row, 0));
    }
    return query_close(&q);
}

/* Adds to @used what the drives have seen of @partition, and notes whether the
 * database lacks any of that. */
static int compare_drives(struct meta_rebuild *r, struct meta_db *db,
                          unsigned partition, struct era_used *used,
                          struct err *err)
{
    int rc = 0;

    for (size_t i = 0; i < r->seen_count && rc == 0; i++) {
        const struct meta_point *p = &r->seen[i];
        uint64_t *value = used->value, passed;
        if (p->partition != partition) {
            continue;
        }
        value[ERA_INDEX] =
            p->index > value[ERA_INDEX] ? p->index : value[ERA_INDEX];
        value[ERA_ERA] = p->era > value[ERA_ERA] ? p->era : value[ERA_ERA];
        rc = lookup_passed(db, err, p->timeline, p->index, &passed);
        r->behind = passed == 0 || r->behind;
    }
    return rc;
}

static bool is_backup(const struct meta_rebuild *r)
{
    return r->from != NULL && r->source == NULL;
}

/* A catalogue that is being built. */
struct making {
    char *dir;
    char *address; /* of this server */
    uint64_t
        as_of_ms[META_PARTITIONS_MAX]; /* each has the changes up to then */
    struct era_used used[META_PARTITIONS_MAX];
    struct copy_reach reach[META_PARTITIONS_MAX];
    uint64_t audit_ends[META_PARTITIONS_MAX]; /* for meta_gather_rewind */
    /* These four are as in struct window_query. */
    bool doubts;
    uint64_t latest_ms;
    enum replay_end ends[META_PARTITIONS_MAX];
    uint64_t next_changes[META_PARTITIONS_MAX];
    bool has_later; /* as in struct era_start */
    struct undone undone;
    enum access_origin access;
    bool has_later_root; /* the root key is not that of the backup */
};

/* Also brings the database to the present format. */
static int inspect_database(struct meta_rebuild *r, struct making *m,
                            unsigned partition, const char *path,
                            struct err *err)
{
    struct meta_state state = {0};
    struct meta_db db;
    int rc = meta_db_open(&db, path, META_DB_WRITER, err);

    if (rc != 0) {
        return rc;
    }
    rc = meta_state_get(&db, &state, err);
    m->reach[partition].index = state.applied; /* it grows across eras too */
    if (rc == 0 && partition == 0) {
        r->applied = state.applied;
        m->latest_ms = state.latest_ms;
        rc = check_owner(r, &db, &m->address, err);
    }
    if (rc == 0 && partition == 0 && r->servers != NULL) {
        rc = list_servers(&db, r->servers, err);
    }
    if (rc == 0) {
        rc = compare_drives(r, &db, partition, &m->used[partition], err);
    }
    if (rc == 0) {
        rc = sql_number(&db, err, &m->audit_ends[partition],
                        SQL("SELECT number FROM audit_state"));
    }
    if (r->from == NULL) {
        m->as_of_ms[partition] =
            state.clock_ms != 0 ? state.clock_ms : clock_real_ms();
    }
    era_used_add(&m->used[partition], &db);
    return finish(&db, rc, err);
}

/* The database becomes one of a new era, which has reached *@index. */
static int begin_era(const struct meta_rebuild *r, const struct making *m,
                     unsigned partition, const char *path, uint64_t *index,
                     struct err *err)
{
    const struct era_start start = {
        .used = m->used[partition],
        .as_of_ms = m->as_of_ms[partition],
        .now_ms = clock_real_ms(),
        .undone = &m->undone,
        .access = m->access,
        .server = r->member ? r->server : 0,
        .recovered = !is_backup(r),
        .has_later = m->has_later,
        .supersedes = r->source != NULL && r->until_ms == 0};
    struct meta_db db;
    struct meta_apply apply;
    int rc = meta_db_open(&db, path, META_DB_WRITER, err);

    if (rc != 0) {
        return rc;
    }
    rc = meta_apply_init(&apply, &db, err);
    apply.partition = partition;
    if (rc == 0 && (rc = meta_apply_begin(&apply, err)) == 0) {
        rc = era_begin(&apply, &start, err);
        rc = rc == 0 && partition > 0 ? forget_revision(&db, err) : rc;
        if (rc == 0 && partition == 0) {
            rc = meta_gather_rewind(&db, m->audit_ends, r->partitions, err);
        }
        rc = rc == 0 ? meta_apply_commit(&apply, err) : rc;
        *index = apply.state.applied;
    }
    if (rc == 0 && is_backup(r)) {
        rc = meta_last_backup_restored(&db, start.as_of_ms, err);
    }
    /* The store is about to give up the key that this backup needs. */
    if (rc == 0 && is_backup(r) && partition == 0 && m->has_later_root) {
        rc = sql_run(&db, err,
                     SQL("INSERT OR REPLACE INTO spoiled SELECT ?1, entry + 1"
                         " FROM backup",
                         U64(META_SPOILED_ROOT_KEY)));
    }
    return finish(&db, rc, err); /* the WAL goes into the file */
}

/* ---- folders ---- */

/* Adds @s's erasures to those that wait in the folder above @dir. */
static int keep_erasures(const char *dir, struct survey *s, struct err *err)
{
    const char *slash = strrchr(dir, '/');
    char *data = slash != NULL ? mem_strndup(dir, (size_t)(slash - dir))
                               : mem_strdup(".");
    struct lost_erasures *all = &s->erasures;
    size_t surveyed = all->count;
    int rc = lost_erasures_load(data, all, err);

    /* Those that were waiting descend from a catalogue that is replaced now. */
    for (size_t i = surveyed; i < all->count; i++) {
        if (all->items[i].evidence == LOST_DESCENDS) {
            all->items[i].evidence = LOST_IN_FULL;
        }
    }
    if (rc == 0 && lost_erasures_any(all)) {
        rc = lost_erasures_save(data, all, err);
    }
    free(data);
    return rc;
}

int meta_set_aside(const char *dir, unsigned partitions, char **aside,
                   struct err *err)
{
    struct survey s = {.partitions = partitions};
    int rc = meta_aside_check_movable(dir, err);

    if (rc != 0) {
        return rc;
    }
    survey_add(&s, dir);
    if (restore_keeps(RESTORE_REJOIN, CHANGE_ERASURE)) {
        rc = keep_erasures(dir, &s, err);
    }
    survey_free(&s);
    if (rc == 0 && restore_keeps(RESTORE_REJOIN, CHANGE_REVOCATION)) {
        rc = lost_revocations_keep(dir, err);
    }
    if (rc == 0) {
        rc = meta_aside_remember_link(dir, err);
    }
    return rc == 0 ? meta_aside_move(dir, dir, aside, err) : rc;
}

/* What a cut off run left stays, under another name. */
static int make_folder(const char *made, const char *dir, struct err *err)
{
    char *aside = NULL;
    int rc = 0;

    if (!fs_lacks(made)) {
        rc = meta_aside_move(made, dir, &aside, err);
        free(aside);
    }
    return rc == 0 ? fs_mkdirs(made, err) : rc;
}

/* ---- all of it ---- */

static int fill_from_backup(struct meta_rebuild *r, struct making *m,
                            unsigned partition, const char *path,
                            struct err *err)
{
    struct meta_backup_info info;
    int rc =
        meta_backup_extract(r->from, partition, path, r->roots, &info, err);
    unsigned has;

    if (rc != 0 && rc != ERR_DENIED) {
        return rc;
    }
    has = info.partitions > 1 ? info.partitions : 1;
    if (memcmp(info.cluster, r->cluster, sizeof info.cluster) != 0) {
        return err_set(
            err, ERR_MISMATCH,
            "%s: belongs to a different cluster than this data folder",
            r->from);
    }
    if (r->partitions != 0 && r->partitions != has) {
        return err_set(err, ERR_MISMATCH,
                       "%s: has %u partitions, but this folder has %u", r->from,
                       has, r->partitions);
    }
    r->partitions = has;
    m->as_of_ms[partition] = info.made_ms;
    return rc;
}

static int fill_from_source(struct meta_rebuild *r, struct making *m,
                            unsigned partition, const char *path,
                            struct err *err)
{
    const struct sequel sequel = {
        .source = r->source,
        .until_ms = r->until_ms != 0 ? r->until_ms : UINT64_MAX,
        .as_of_ms = &m->as_of_ms[partition],
        .end = &m->ends[partition]};
    int rc = window_take_base(r->source, partition, sequel.until_ms, path,
                              sequel.as_of_ms, &m->doubts, err);

    r->partitions = r->source->partitions;
    m->next_changes[partition] = UINT64_MAX;
    if (rc == 0 && r->source->next_change != NULL) {
        m->next_changes[partition] =
            r->source->next_change(r->source->arg, partition);
    }
    return rc == 0 ? replay(path, sequel, partition, &r->log_unread, err) : rc;
}

/* Makes the database @db of the stopped catalogue in @dir ready to be read. */
static int prepare_own(const char *dir, const char *db, struct err *err)
{
    return fs_lacks(db)
               ? err_set(err, ERR_NOT_FOUND, "%s: there is no catalogue", dir)
               : db_files_rewrite_wal(db, err);
}

static int fill_from_own(struct meta_rebuild *r, unsigned partition,
                         const char *path, struct err *err)
{
    char *dir = meta_partition_dir(r->dir, partition);
    char *db = mem_printf("%s/" CATALOGUE_FILE, dir);
    int rc = prepare_own(dir, db, err);

    if (rc == 0) {
        rc = meta_backup_copy(db, path, NULL, err);
    }
    if (rc == 0) {
        rc = replay(path, (struct sequel){.dir = dir}, partition,
                    &r->log_unread, err);
    }
    free(db);
    free(dir);
    return rc;
}

static int fill(struct meta_rebuild *r, struct making *m, struct err *err)
{
    int rc = 0;

    /* A backup tells how many partitions there are. */
    for (unsigned i = 0; rc == 0 && (i == 0 || i < r->partitions); i++) {
        char *dir = meta_partition_dir(m->dir, i);
        char *path = mem_printf("%s/" CATALOGUE_FILE, dir);
        stage_begin("making the catalogue, partition %u", i + 1);
        rc = fs_mkdirs(dir, err);
        if (rc == 0) {
            rc = r->source != NULL ? fill_from_source(r, m, i, path, err)
                 : r->from != NULL ? fill_from_backup(r, m, i, path, err)
                                   : fill_from_own(r, i, path, err);
        }
        if (rc == 0) {
            rc = inspect_database(r, m, i, path, err);
        }
        free(path);
        free(dir);
    }
    r->partitions = r->partitions > 0 ? r->partitions : 1;
    r->made_ms = m->as_of_ms[0];
    return rc;
}

/* A folder of our own making that did not come to be a catalogue. */
static void remove_one(const char *dir)
{
    char *db = mem_printf("%s/" CATALOGUE_FILE, dir);
    char *snapshot = mem_printf("%s/" SNAPSHOT_FILE, dir);

    db_files_remove(db);
    unlink(snapshot);
    free(snapshot);
    free(db);
    rmdir(dir); /* with a log in it stays; the next run sets it aside */
}

static void remove_made(const char *made, unsigned partitions)
{
    for (unsigned i = partitions > 0 ? partitions : 1; i-- > 0;) {
        char *dir = meta_partition_dir(made, i);
        remove_one(dir);
        free(dir);
    }
}

void meta_remove_trials(const char *dir)
{
    static const char *const ends[] = {DRY_RUN_END, NEWEST_END};

    for (size_t i = 0; i < sizeof ends / sizeof ends[0]; i++) {
        char *trial = mem_printf("%s%s", dir, ends[i]);
        if (access(trial, F_OK) == 0) {
            remove_made(trial, META_PARTITIONS_MAX);
        }
        free(trial);
    }
    meta_aside_forget_links(dir);
}

/* ---- going back ---- */

/* The newest state of the source or the mirror, which shows what came later. */
struct newest {
    struct meta_rebuild rebuild;
    struct making making;
};

static int fill_newest(const struct meta_rebuild *r, struct newest *n,
                       struct err *err)
{
    int rc;

    n->rebuild = *r;
    if (r->until_ms == 0) {
        n->rebuild.from = "the mirror";
        n->rebuild.source = r->mirror;
    }
    n->rebuild.until_ms = 0;
    n->rebuild.behind = false;
    n->rebuild.servers = NULL;
    n->making.dir = mem_printf("%s" NEWEST_END, r->dir);
    rc = make_folder(n->making.dir, r->dir, err);
    return rc == 0 ? fill(&n->rebuild, &n->making, err) : rc;
}

static void free_newest(struct newest *n)
{
    if (n->making.dir != NULL) {
        remove_made(n->making.dir, n->rebuild.partitions);
    }
    free(n->making.dir);
    free(n->making.address);
    free(n);
}

static bool is_own(const struct survey *s, const char *dir)
{
    return strcmp(dir, s->made) == 0 ||
           (s->newest != NULL && strcmp(dir, s->newest) == 0);
}

static enum window_verdict check_window(const struct meta_rebuild *r,
                                        const struct making *m,
                                        const struct making *newest)
{
    return window_find(
        &(struct window_query){.source = r->source,
                               .until_ms = r->until_ms,
                               .is_clustered = strcmp(m->address, ALONE) != 0,
                               .doubts = m->doubts,
                               .latest_ms = m->latest_ms,
                               .ends = m->ends,
                               .reach = m->reach,
                               .next_changes = m->next_changes,
                               .newest = newest->dir,
                               .present = r->dir,
                               .newest_reach = newest->reach});
}

/* The survey reports a catalogue that cannot be read, and what it loses. */
static int unless_unreadable(int rc)
{
    return rc == ERR_CORRUPT ? 0 : rc;
}

static int go_back(const struct meta_rebuild *r, const struct survey *s,
                   struct going_back *g, struct err *err)
{
    struct asides found = {0};
    int rc = meta_aside_list(r->dir, &found, err);

    stage_begin("carrying later locks and erasures over");
    g->made = s->made;
    g->partitions = r->partitions;
    if (rc == 0 && s->newest != NULL) {
        int of_newest = going_back_add(g, s->newest, true, err);
        rc = g->is_choice ? of_newest : unless_unreadable(of_newest);
    }
    if (rc == 0) {
        rc = unless_unreadable(going_back_add(g, r->dir, true, err));
    }
    for (size_t i = 0; i < found.count && rc == 0; i++) {
        if (!is_own(s, found.paths[i])) {
            rc = unless_unreadable(
                going_back_add(g, found.paths[i], false, err));
        }
    }
    names_free(found.paths, found.count);
    return rc;
}

/* Locked versions may need the later master keys, and their buckets need their
 * access. So the locks come between those two. */
static int carry_over(const struct meta_rebuild *r, struct making *m,
                      struct survey *s, struct going_back *g, struct err *err)
{
    [[gnu::cleanup(access_source_free)]] struct access_source source;
    struct access_task task = {
        .rebuild = r, .source = &source, .made = s->made, .report = &s->report};
    int rc = access_source_choose(r, s->made, s->newest, &source, err);

    if (rc != 0 ||
        (rc = access_take_keys(&task, &m->has_later_root, err)) != 0) {
        return rc;
    }
    if (r->from != NULL && (rc = go_back(r, s, g, err)) != 0) {
        return rc;
    }
    m->has_later = g->kept.added > 0;
    rc = access_take(&task, err);
    m->access = task.has_returning && source.origin == ACCESS_IS_CURRENT
                    ? ACCESS_IS_HELD
                    : source.origin;
    return rc == 0 ? owners_settle(s->made, r->partitions, &s->report, err)
                   : rc;
}

/* ---- the verdict, and the result ---- */

/* @r is the rebuild that reaches furthest. */
static int survey_all(const struct meta_rebuild *r, struct survey *s,
                      struct err *err)
{
    struct asides found = {0};
    char when[TEXT_TIME_MAX];
    bool loses_time = is_backup(r) ||
                      (r->source != NULL && (r->behind || r->seen_count == 0));
    int rc = meta_aside_list(r->dir, &found, err);

    if (r->from != NULL && !fs_lacks(r->dir)) {
        survey_add(s, r->dir);
    }
    /* A member may lag, and a catalogue that was set aside ends early. */
    s->undone->incomplete = r->member || (loses_time && !s->found_current);
    for (size_t i = 0; i < found.count; i++) {
        if (!is_own(s, found.paths[i])) {
            survey_add(s, found.paths[i]);
        }
    }
    names_free(found.paths, found.count);
    if (s->newest != NULL) {
        survey_add_newest(s, r->from);
    }
    text_iso8601(r->made_ms, when);
    if (r->behind && !s->found_current) {
        buf_str(&s->report, "The drives have seen later changes.\n");
    }
    if (loses_time && !s->found_current) {
        buf_printf(
            &s->report,
            "No catalogue here shows what happened after %s. Later "
            "erasures, locks and legal holds "
            "are undone: repeat them from your own records. Data may have "
            "moved since, so empty no drive until godwit verify has found all "
            "objects.\n",
            when);
    }
    return rc;
}

static int complete(const struct meta_rebuild *r, const struct making *m,
                    struct err *err)
{
    int rc = 0;

    for (unsigned i = 0; rc == 0 && i < r->partitions; i++) {
        char *dir = meta_partition_dir(m->dir, i);
        char *path = mem_printf("%s/" CATALOGUE_FILE, dir);
        uint64_t index = 0;
        if ((rc = begin_era(r, m, i, path, &index, err)) == 0 &&
            (rc = db_files_sync(path, err)) == 0 &&
            (rc = first_log_write(dir, index, r->server, m->address, err)) ==
                0) {
            rc = fs_sync_dir(dir, err);
        }
        free(path);
        free(dir);
    }
    if (rc == 0 && r->member && r->from == NULL && r->source == NULL) {
        rc = meta_era_mark(m->dir, META_ERA_RECOVERED, err);
    }
    return rc == 0 ? fs_sync_dir(m->dir, err) : rc;
}

/* Tells the operator what would be undone, and whether that is allowed. */
static int review(struct meta_rebuild *r, struct making *m, struct survey *s,
                  struct err *err)
{
    struct newest *n = mem_alloc(sizeof *n);
    bool back = r->until_ms != 0;
    struct going_back g = {.is_choice = back, .is_member = r->member};
    int rc = back ? fill_newest(r, n, err) : 0;

    if (!back && r->mirror != NULL) {
        struct err why;
        int status = fill_newest(r, n, &why);
        if (status == ERR_FULL) { /* the mirror itself may be sound */
            rc = err_set(err, status, "reading the mirror: %s", why.text);
        } else if (status != 0) { /* that may be why a backup is needed */
            buf_printf(&s->report, "The mirror cannot be read: %s\n", why.text);
        }
        r->mirror_read =
            status == 0 && copy_order_of(n->making.reach, m->reach,
                                         r->partitions) != COPY_IS_OLDER;
        if (!r->mirror_read) {
            remove_made(n->making.dir, n->rebuild.partitions);
        }
    }
    s->newest = back || r->mirror_read ? n->making.dir : NULL;
    if (rc == 0) {
        g.window = back ? check_window(r, m, &n->making) : WINDOW_COVERS;
        rc = carry_over(r, m, s, &g, err);
    }
    if (rc == 0) {
        rc = survey_all(s->newest != NULL ? &n->rebuild : r, s, err);
    }
    s->newest = NULL;
    free_newest(n);
    if (rc == 0) {
        int refusal;
        going_back_print(&g, &s->report);
        buf_str(&s->report, "");
        if (r->confirm != NULL) {
            rc = r->confirm(r, (const char *)s->report.data, err);
        }
        refusal = back ? going_back_judge(&g, r->incomplete, err) : 0;
        rc = refusal != 0 ? refusal : rc;
    }
    going_back_free(&g);
    return rc;
}

static int build(struct meta_rebuild *r, struct making *m, struct err *err)
{
    struct survey s = {.made = m->dir,
                       .roots = r->roots,
                       .used = m->used,
                       .undone = &m->undone};
    int rc;

    if (r->until_ms != 0 && r->incomplete) {
        window_admit(r->source, &r->until_ms, &s.report);
    }
    rc = fill(r, m, err);
    s.partitions = r->partitions;
    m->undone =
        (struct undone){.span = r->readings_span, .as_of_ms = r->made_ms};
    if (rc == 0 && (rc = undone_begin(&m->undone, m->dir, err)) == 0) {
        rc = review(r, m, &s, err);
    }
    CHECK(rc != 0 || !r->dry_run);
    if (rc == 0 && r->exists && !r->replace) {
        rc = err_set(err, ERR_EXISTS, "%s: already has a catalogue", r->dir);
    }
    if (rc == 0 && r->prepare != NULL) {
        rc = r->prepare(r, err);
    }
    if (rc == 0) {
        rc = complete(r, m, err);
    }
    if (rc == 0 && restore_keeps(RESTORE_PLAIN, CHANGE_ERASURE)) {
        rc = keep_erasures(r->dir, &s, err);
    }
    survey_free(&s);
    return rc;
}

int meta_rebuild(struct meta_rebuild *r, struct err *err)
{
    char *db = mem_printf("%s/" CATALOGUE_FILE, r->dir);
    struct making *m = mem_alloc(sizeof *m);
    int rc;

    meta_remove_trials(r->dir);
    m->dir = mem_printf("%s%s", r->dir, r->dry_run ? DRY_RUN_END : ".new");
    r->aside = NULL;
    r->log_unread = 0;
    r->behind = false;
    r->exists = !fs_lacks(db);
    rc = r->dry_run ? 0 : meta_aside_check_movable(r->dir, err);
    rc = rc == 0 ? make_folder(m->dir, r->dir, err) : rc;
    if (rc == 0 && (rc = build(r, m, err)) != 0) {
        remove_made(m->dir, r->partitions);
    }
    if (rc == 0) {
        rc = meta_aside_remember_link(r->dir, err);
    }
    if (rc == 0) {
        rc = meta_aside_exchange(m->dir, r->dir, &r->aside, err);
    }
    stage_end();
    undone_free(&m->undone);
    free(m->address);
    free(m->dir);
    free(m);
    free(db);
    return rc;
}

int meta_rebuild_backup_one(const char *dir, const struct meta_backup_info *who,
                            bool log, struct backup_root *root,
                            struct meta_backup **out, struct err *err)
{
    char *db = mem_printf("%s/" CATALOGUE_FILE, dir);
    char *full = mem_printf("%s/backup.db", dir);
    char *temp = mem_printf("%s/backup.out", dir);
    struct meta_db in;
    uint64_t entries = 0;
    int rc = prepare_own(dir, db, err);

    if (rc == 0 && log) {
        rc = meta_backup_copy(db, full, NULL, err);
    }
    if (rc == 0 && log) {
        rc = replay(full, (struct sequel){.dir = dir}, who->partition, &entries,
                    err);
    }
    if (rc == 0) {
        rc = meta_db_open(&in, log ? full : db, META_DB_READER, err);
    }
    if (rc == 0) {
        if (root != NULL && who->partition == 0) {
            rc = backup_root_choose(root, &in, err);
        }
        if (rc == 0) {
            rc = meta_backup_open(&in, temp, who,
                                  root != NULL ? root->chosen : NULL, NULL, out,
                                  err);
        }
        meta_db_close(&in);
    }
    db_files_remove(full);
    free(temp);
    free(full);
    free(db);
    return rc;
}
