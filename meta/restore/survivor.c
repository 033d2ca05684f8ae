#include "meta/restore/survivor.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "meta/db/meta_era.h"
#include "meta/db/meta_sql.h"
#include "meta/db/page_file.h"
#include "meta/db/query.h"
#include "meta/meta_groups.h"
#include "meta/raft/raft_entry.h"
#include "meta/raft/raft_log.h"
#include "meta/raft/raft_snapshot.h"
#include "meta/restore/history.h"
#include "meta/restore/replay.h"

/* On failure nothing is left open. */
static int open_database(struct survivor *s, const char *path,
                         unsigned partition, struct err *err)
{
    int rc = access(path, F_OK) == 0 ? 0 : err_errno(err, "%s", path);

    *s = (struct survivor){.era = 0};
    if (rc == 0) {
        rc = meta_db_open(&s->db, path, META_DB_WRITER, err);
    }
    if (rc == 0) {
        rc = meta_apply_init(&s->apply, &s->db, err);
        s->apply.partition = partition;
    }
    if (rc == 0) {
        rc = meta_era_get(s->db.sqlite, &s->era, err);
    }
    if (rc != 0) {
        survivor_close(s);
    }
    return rc;
}

static int add_log(struct survivor *s, const char *dir)
{
    uint64_t entries = 0;
    int rc = meta_apply_begin(&s->apply, NULL);

    if (rc == 0) {
        rc = replay_log(&s->apply, dir, false, &entries, NULL);
    }
    if (rc == 0) {
        rc = meta_apply_write_state(&s->apply, NULL);
    }
    if (rc != 0) {
        meta_apply_rollback(&s->apply, NULL);
    }
    return rc == 0 && entries == 0 ? ERR_NOT_FOUND : rc;
}

int survivor_open(struct survivor *s, const char *dir, unsigned partition,
                  const char *older, struct err *err)
{
    char *path = mem_printf("%s/" CATALOGUE_FILE, dir);
    int rc = open_database(s, path, partition, err);

    if (rc == 0) {
        add_log(s, dir); /* without it, only the last moments are missing */
    } else if (older != NULL && open_database(s, older, partition, NULL) == 0) {
        if (add_log(s, dir) == 0) {
            rc = 0;
        } else {
            survivor_close(s);
        }
    }
    free(path);
    return rc;
}

int survivor_open_in(struct survivor *s, const char *top, unsigned partition,
                     struct err *err)
{
    char *dir = meta_partition_dir(top, partition);
    int rc = survivor_open(s, dir, partition, NULL, err);

    free(dir);
    return rc;
}

int survivor_edit(struct survivor *s, const char *top, unsigned partition,
                  struct err *err)
{
    int rc = survivor_open_in(s, top, partition, err);

    /* survivor_open may have left a transaction open. */
    if (rc != 0 || !sqlite3_get_autocommit(s->db.sqlite)) {
        return rc;
    }
    rc = meta_apply_begin(&s->apply, err);
    if (rc != 0) {
        survivor_close(s);
    }
    return rc;
}

int survivor_finish(struct survivor *s, struct err *err)
{
    int rc = meta_apply_commit(&s->apply, err);

    return rc == 0 ? meta_db_finish(&s->db, err) : rc;
}

void survivor_close(struct survivor *s)
{
    meta_db_close(&s->db); /* which rolls back */
}

bool survivor_is_sound(struct survivor *s)
{
    struct query q = sql_open_once(&s->db, NULL, "PRAGMA quick_check(1)");
    const struct command_bytes ok = bytes_of("ok");
    const bool is_sound = query_next(&q) && column_is(q.row, 0, &ok);

    query_close(&q);
    return is_sound;
}

int survivor_join(struct meta_db *from, const char *select, struct meta_db *in,
                  const char *probe,
                  bool (*found)(void *arg, sqlite3_stmt *row), void *arg,
                  struct err *err)
{
    struct query rows = sql_open_once(from, err, select);
    struct query q = sql_open_once(in, err, probe);
    /* While this is open, the probes share one read transaction. */
    struct query held = sql_open_once(in, NULL, "SELECT 1 FROM state");
    bool more = true;
    int rc;

    query_next(&held);
    while (more && q.status == 0 && query_next(&rows)) {
        sqlite3_reset(q.row);
        for (int i = 1; i < sqlite3_column_count(rows.row); i++) {
            sqlite3_bind_value(q.row, i, sqlite3_column_value(rows.row, i));
        }
        more = !query_next(&q) || found(arg, rows.row);
    }
    query_close(&held);
    rc = query_close(&q);
    return query_close(&rows) != 0 ? rows.status : rc;
}

int survivor_copy(struct survivor *from, struct survivor *to, const char *table,
                  const char *where, struct err *err)
{
    char *remove = mem_printf("DELETE FROM %s WHERE %s", table, where);
    char *select = mem_printf("SELECT 0, * FROM %s WHERE %s", table, where);
    struct query q = sql_open_once(&from->db, err, select);
    struct buf insert = {};

    buf_printf(&insert, "INSERT INTO %s VALUES (?", table);
    for (int i = 2; q.status == 0 && i < sqlite3_column_count(q.row); i++) {
        buf_str(&insert, ", ?");
    }
    buf_char(&insert, ')');
    int rc = query_close(&q);
    if (rc == 0) {
        q = sql_open_once(&to->db, err, remove);
        query_next(&q);
        rc = query_close(&q);
    }
    if (rc == 0) {
        rc = survivor_join(&from->db, select, &to->db,
                           (const char *)insert.data, NULL, NULL, err);
    }
    buf_free(&insert);
    free(select);
    free(remove);
    return rc;
}

bool survivor_count(void *count, sqlite3_stmt *row)
{
    (void)row;
    ++*(uint64_t *)count;
    return true;
}

static bool note_any(void *arg, sqlite3_stmt *row)
{
    (void)row;
    *(bool *)arg = true;
    return false;
}

static bool shares(struct meta_db *other, const char *select,
                   struct survivor *s, const char *probe)
{
    bool any = false;

    survivor_join(other, select, &s->db, probe, note_any, &any, NULL);
    return any;
}

bool survivor_is_related(struct survivor *s, struct meta_db *other)
{
    /* The catalogue of a single server does not hold the store's id. A name
     * that was created in the same millisecond is as good. */
    static const char *const kin[][2] = {
        {"SELECT 0, id FROM timeline", "SELECT 1 FROM timeline WHERE id = ?1"},
        {"SELECT 0, id FROM cluster", "SELECT 1 FROM cluster WHERE id = ?1"},
        {"SELECT 0, name, created FROM master_key",
         "SELECT 1 FROM master_key WHERE name = ?1 AND created = ?2"},
        {"SELECT 0, name, created FROM bucket",
         "SELECT 1 FROM bucket WHERE name = ?1 AND created = ?2"}};
    bool related = false;

    for (size_t i = 0; i < sizeof kin / sizeof kin[0] && !related; i++) {
        related = shares(other, kin[i][0], s, kin[i][1]);
    }
    return related;
}

bool survivor_continues(struct survivor *s, struct meta_db *other)
{
    struct meta_state state = {0};

    if (meta_state_get(other, &state, NULL) != 0) {
        return false;
    }
    if (state.timeline == 0) { /* a backup of an older release */
        return s->apply.state.applied >= state.applied;
    }
    return shares(other, "SELECT 0, timeline, changed FROM state", s,
                  META_SQL_PASSED);
}

bool survivor_includes(const char *top, const char *other, unsigned partitions)
{
    bool includes = true;

    for (unsigned i = 0; i < partitions && includes; i++) {
        struct survivor one, two;
        if (survivor_open_in(&one, top, i, NULL) != 0) {
            return false;
        }
        includes = survivor_open_in(&two, other, i, NULL) == 0;
        if (includes) {
            includes = survivor_continues(&one, &two.db);
            survivor_close(&two);
        }
        survivor_close(&one);
    }
    return includes;
}

/* ---- without writing ---- */

struct log_reading {
    struct raft_base
        end; /* the snapshot's description, moved on by each entry */
    struct raft_terms terms;
    struct history history;
};

static int note_entry(void *arg, const struct raft_log_entry *e,
                      struct err *err)
{
    struct log_reading *log = arg;
    struct raft_base *end = &log->end;

    (void)err;
    raft_terms_add(&log->terms, e->index, e->term, 0);
    history_add(&log->history, e);
    end->index = e->index;
    end->term = e->term;
    if (e->type == RAFT_ENTRY_MEMBERS) {
        raft_servers_close(&end->servers);
        raft_servers_decode(&end->servers, e->data, e->len);
    }
    return 0;
}

static int open_read_only(const char *path, const char *query,
                          struct meta_db *db, struct err *err)
{
    struct buf uri = {0};
    int rc = 0;

    buf_str(&uri, "file:");
    for (const char *c = path; *c != '\0'; c++) {
        buf_printf(&uri, "%%%02x", (uint8_t)*c);
    }
    buf_printf(&uri, "?%s", query);
    if (sqlite3_open_v2((char *)uri.data, &db->sqlite,
                        SQLITE_OPEN_READONLY | SQLITE_OPEN_URI,
                        NULL) != SQLITE_OK) {
        rc = meta_db_error(db, path, err);
    }
    buf_free(&uri);
    return rc;
}

/* As "immutable", the file is read without its WAL, which stays as it is. */
static int open_checked(const char *path, struct meta_db *db, struct err *err)
{
    uint8_t page[META_DB_PAGE];
    struct page_file f = {.fd = -1};
    int rc = page_file_open(&f, path, err);

    for (uint64_t at = 0; rc == 0 && at < f.size; at += sizeof page) {
        rc = page_file_read(&f, page, sizeof page, at, err);
    }
    page_file_close(&f);
    return rc == 0 ? open_read_only(path, "immutable=1", db, err) : rc;
}

/* Without locks, and as the only user, SQLite indexes the WAL in memory and
 * makes no file. But it would delete the WAL of an empty database. */
static bool open_with_wal(const char *path, struct meta_db *db)
{
    struct stat st;

    return stat(path, &st) == 0 && st.st_size > 0 &&
           open_read_only(path, "vfs=unix-none", db, NULL) == 0 &&
           sqlite3_db_config(db->sqlite, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1,
                             NULL) == SQLITE_OK &&
           sqlite3_exec(db->sqlite, "PRAGMA locking_mode = EXCLUSIVE", NULL,
                        NULL, NULL) == SQLITE_OK;
}

static int check_reaches(struct meta_db *db, const char *path, uint64_t index,
                         struct err *err)
{
    struct query q = sql_open_once(db, NULL, "SELECT applied FROM state");
    bool reaches =
        query_next(&q) && (uint64_t)sqlite3_column_int64(q.row, 0) >= index;

    query_close(&q);
    return reaches ? 0
                   : err_set(err, ERR_CORRUPT, "%s: is empty or too old", path);
}

static void describe_end(const char *dir, const struct log_reading *log,
                         struct survivor_end *out)
{
    const struct raft_servers *all = &log->end.servers;

    *out = (struct survivor_end){.last = {log->end.index, log->end.term},
                                 .terms = log->terms,
                                 .servers = all->count,
                                 .voters = raft_servers_voters(all),
                                 .outdated = fs_has(dir, META_ERA_OUTDATED),
                                 .diverged = fs_has(dir, META_ERA_DIVERGED)};
    for (unsigned i = 0, n = 0; i < all->count; i++) {
        if (all->list[i].role == RAFT_VOTER && n < SURVIVOR_VOTERS_MAX) {
            out->voter[n++] = all->list[i].id;
        }
    }
}

int survivor_peek(const char *top, unsigned partition,
                  const struct meta_point *seen, size_t count,
                  struct survivor_end *out, struct err *err)
{
    char *dir = meta_partition_dir(top, partition);
    char *path = mem_printf("%s/" CATALOGUE_FILE, dir);
    char *snapshot = mem_printf("%s/" SNAPSHOT_FILE, dir);
    bool has_wal = fs_has(dir, CATALOGUE_FILE "-wal");
    struct meta_db db = {.sqlite = NULL}, with_wal = {.sqlite = NULL};
    struct log_reading log = {.end.index = 0};
    int rc = open_checked(path, &db, err);

    if (rc == 0) {
        rc = raft_snapshot_read(snapshot, &log.end, err);
    }
    if (rc == 0 && log.end.index > 0 && !has_wal &&
        !fs_has(dir, CATALOGUE_FILE "-next")) {
        rc = check_reaches(&db, path, log.end.index, err);
    }
    if (rc == 0) {
        rc = raft_vote_check(dir, err);
    }
    if (rc == 0) {
        bool reads_wal = has_wal && open_with_wal(path, &with_wal);
        history_init(&log.history, reads_wal ? &with_wal : &db, log.end.index,
                     seen, count);
        rc = replay_read_log(dir, log.end.index, note_entry, &log, err);
    }
    describe_end(dir, &log, out);
    if (rc == 0) {
        rc = meta_era_get(db.sqlite, &out->era, err);
    }
    if (rc == 0) {
        out->lacking = history_lacking(&log.history, partition, out->era);
    }
    history_close(&log.history);
    raft_base_close(&log.end);
    meta_db_close(&with_wal);
    meta_db_close(&db);
    free(snapshot);
    free(path);
    free(dir);
    return rc;
}
