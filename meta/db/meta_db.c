#include "meta/db/meta_db.h"
#include "meta/db/meta_vfs.h"
#include "meta/db/meta_wal.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "meta/db/db_damage.h"
#include "meta/db/db_files.h"
#include "meta/db/meta_sql.h"
#include "meta/db/page_sum.h"
#include "meta/db/query.h"

#define APPLICATION_ID 0x47445754 /* "GDWT" */
#define WRITER_CACHE_KIB 4096
/* With a quarter of it, GETs of a few hundred small objects cost an eighth more
 * processor time. */
#define READER_CACHE_KIB 2048
#define WAL_LIMIT_BYTES (64 << 20)

_Static_assert(META_DB_PAGE == PAGE_SUM_PAGE, "copies get checksums");

static int malformed(sqlite3 *db, const char *why, struct err *err)
{
    const char *path = sqlite3_db_filename(db, "main");

    path = path != NULL ? path : "";
    db_damage_note(path, DB_DAMAGE_FILE, "%s: sqlite: %s", path, why);
    return err_set(err, ERR_CORRUPT, "%s", db_damage_last());
}

int meta_db_failure(sqlite3 *db, int code, const char *what, struct err *err)
{
    const char *why = sqlite3_errcode(db) != SQLITE_OK ? sqlite3_errmsg(db)
                                                       : sqlite3_errstr(code);
    int rc;

    if (code == SQLITE_IOERR_DATA) {
        return err_set(err, ERR_IO, "%s", db_damage_last());
    }
    switch (code & 0xff) {
        case SQLITE_CORRUPT:
        case SQLITE_NOTADB:
            rc = malformed(db, why, NULL);
            break;
        case SQLITE_CONSTRAINT: /* rows contradict each other */
            rc = ERR_CORRUPT;
            break;
        case SQLITE_FULL:
            rc = ERR_FULL;
            break;
        case SQLITE_NOMEM:
            rc = ERR_NOMEM;
            break;
        case SQLITE_INTERRUPT: /* by meta_leave */
            rc = ERR_CLOSED;
            break;
        default:
            rc = ERR_IO;
    }
    return err_set(err, rc, "%s: sqlite: %s", what, why);
}

int meta_db_error(struct meta_db *db, const char *what, struct err *err)
{
    return meta_db_failure(db->sqlite, sqlite3_extended_errcode(db->sqlite),
                           what, err);
}

int meta_db_check(sqlite3 *db, struct err *err)
{
    sqlite3_stmt *s = NULL;
    int rc = 0;

    if (meta_vfs_has_sums(db)) {
        return 0;
    }
    if (sqlite3_prepare_v2(db, "PRAGMA quick_check(1)", -1, &s, NULL) !=
            SQLITE_OK ||
        sqlite3_step(s) != SQLITE_ROW) {
        rc = meta_db_failure(db, sqlite3_extended_errcode(db), "check", err);
    } else if (strcmp((const char *)sqlite3_column_text(s, 0), "ok") != 0) {
        const char *said = (const char *)sqlite3_column_text(s, 0);
        const char *line = strrchr(said, '\n'); /* after a heading */
        rc = malformed(db, line != NULL ? line + 1 : said, err);
    }
    sqlite3_finalize(s);
    return rc;
}

int meta_db_exec(struct meta_db *db, const char *text, struct err *err)
{
    if (sqlite3_exec(db->sqlite, text, NULL, NULL, NULL) != SQLITE_OK) {
        return meta_db_error(db, "statement", err);
    }
    return 0;
}

static int pragma_number(struct meta_db *db, const char *text, int64_t *out,
                         struct err *err)
{
    struct query q = sql_open_once(db, err, text);

    if (query_expect(&q, ERR_IO, "%s: there is no answer", text)) {
        *out = sqlite3_column_int64(q.row, 0);
    }
    return query_close(&q);
}

int meta_db_rollback(struct meta_db *db, struct err *err)
{
    sql_end_all(db);
    return sqlite3_get_autocommit(db->sqlite) == 0
               ? sql_run(db, err, SQL("ROLLBACK"))
               : 0;
}

/* From format @from (0: an empty file) to ours, in the transaction under way.
 * Programs of a format below @since are shut out. */
static int take_steps(struct meta_db *db, int from, int since, struct err *err)
{
    char version[128];
    int rc = 0;

    for (int i = from; i < DB_FORMAT; i++) {
        const char *text;
        for (int j = 0; rc == 0 && (text = meta_sql_step(i, j)) != NULL; j++) {
            rc = meta_db_exec(db, text, err);
        }
    }
    if (rc == 0) {
        snprintf(version, sizeof version,
                 "PRAGMA application_id = %d; PRAGMA user_version = %d",
                 APPLICATION_ID, since << 16 | DB_FORMAT);
        rc = meta_db_exec(db, version, err);
    }
    return rc == 0 ? meta_db_exec(db, "COMMIT", err) : rc;
}

/* See that the tables are of our format, or make them so. */
static int check_format(struct meta_db *db, const char *path,
                        enum meta_db_role role, struct err *err)
{
    int64_t user_version, format, since, id;
    int rc = pragma_number(db, "PRAGMA user_version", &user_version, err);

    if (rc == 0) {
        rc = pragma_number(db, "PRAGMA application_id", &id, err);
    }
    if (rc != 0) {
        return err_wrap(err, rc, "%s", path);
    }
    format = user_version & 0xffff;
    since = user_version >> 16 != 0 ? user_version >> 16 : format;
    if (user_version < 0 || since > DB_FORMAT ||
        id != (format != 0 ? APPLICATION_ID : 0)) {
        return err_set(err, ERR_VERSION,
                       "%s: format %lld is not known (this program writes %d)",
                       path, (long long)format, DB_FORMAT);
    }
    const bool raises = role == META_DB_WRITER && since < DB_FORMAT_SINCE;
    if (format > DB_FORMAT || (format == DB_FORMAT && !raises)) {
        return 0;
    }
    rc = meta_db_exec(db, "BEGIN IMMEDIATE", err);
    if (rc == 0) {
        rc = take_steps(db, (int)format, raises ? DB_FORMAT_SINCE : (int)since,
                        err);
    }
    /* On failure the connection is closed, which rolls back. */
    return rc == 0 ? 0
                   : err_wrap(err, rc, "%s: upgrading from format %lld to %d",
                              path, (long long)format, DB_FORMAT);
}

void meta_db_close(struct meta_db *db)
{
    sql_free_all(db);
    if (db->sqlite != NULL) {
        CHECK(sqlite3_close(db->sqlite) == SQLITE_OK);
        db->sqlite = NULL;
    }
    meta_policy_free(db->policy);
    db->policy = NULL;
}

int meta_db_finish(struct meta_db *db, struct err *err)
{
    const char *path = sqlite3_db_filename(db->sqlite, "main");
    int rc = 0;

    if (meta_wal_held(path) > 0) {
        rc = err_set(
            err, ERR_FULL,
            "%s: the disk is too full to write the database completely", path);
    }
    meta_db_close(db);
    return rc;
}

void meta_db_reserve_sums(sqlite3 *db)
{
    int bytes = PAGE_SUM_BYTES;

    CHECK(sqlite3_file_control(db, "main", SQLITE_FCNTL_RESERVE_BYTES,
                               &bytes) == SQLITE_OK);
}

/* The file has its name only once its header shuts older programs out. */
int meta_db_create(const char *path, struct err *err)
{
    struct meta_db db = {.sqlite = NULL};
    struct stat st;
    char *made, text[64];
    int rc;

    if (stat(path, &st) == 0 ? st.st_size > 0 : errno != ENOENT) {
        return 0;
    }
    made = mem_printf("%s-new", path);
    db_files_remove(made);
    rc = sqlite3_open_v2(made, &db.sqlite,
                         SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE,
                         meta_vfs_with_sums()) == SQLITE_OK
             ? meta_db_exec(
                   &db, "PRAGMA page_size = 4096; PRAGMA journal_mode = OFF",
                   err)
             : meta_db_error(&db, made, err);
    if (rc == 0) {
        meta_db_reserve_sums(db.sqlite);
        snprintf(text, sizeof text, "PRAGMA user_version = %d",
                 DB_FORMAT_SINCE << 16);
        rc = meta_db_exec(&db, text, err);
    }
    meta_db_close(&db);
    if (rc == 0) {
        db_files_remove_beside(path);
        rc = db_files_replace(made, path, err);
    }
    db_files_remove(made);
    free(made);
    return rc;
}

int meta_db_open(struct meta_db *db, const char *path, enum meta_db_role role,
                 struct err *err)
{
    const bool writes = role == META_DB_WRITER || role == META_DB_INSPECTOR;
    int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX |
                (role == META_DB_WRITER ? SQLITE_OPEN_CREATE : 0);
    char text[400];
    int rc;

    memset(db, 0, sizeof *db);
    if (sqlite3_open_v2(path, &db->sqlite, flags, meta_vfs()) != SQLITE_OK) {
        rc = meta_db_error(db, path, err);
        goto err_after_open;
    }
    sqlite3_extended_result_codes(db->sqlite, 1);
    sqlite3_busy_timeout(db->sqlite, META_DB_BUSY_MS);
    snprintf(text, sizeof text,
             "PRAGMA page_size = %d; PRAGMA journal_mode = WAL;"
             "PRAGMA synchronous = NORMAL; PRAGMA wal_autocheckpoint = 0;"
             "PRAGMA journal_size_limit = %d; PRAGMA secure_delete = ON;"
             "PRAGMA temp_store = MEMORY; PRAGMA cache_size = -%d;"
             "PRAGMA trusted_schema = OFF;",
             META_DB_PAGE, WAL_LIMIT_BYTES,
             writes ? WRITER_CACHE_KIB : READER_CACHE_KIB);
    rc = meta_db_exec(db, text, err);
    if (rc != 0) {
        rc = sqlite3_extended_errcode(db->sqlite) == SQLITE_IOERR_DATA
                 ? rc /* the message names the file */
                 : err_wrap(err, rc, "%s", path);
        goto err_after_open;
    }
    if (writes) {
        db->doing = "transaction";
        rc = check_format(db, path, role, err);
    } else {
        rc = meta_db_exec(db, "PRAGMA query_only = ON", err);
    }
    if (rc == 0 && role != META_DB_BESIDE) {
        rc = sql_prepare_all(db, path, err);
    }
    if (rc != 0) {
        goto err_after_open;
    }
    return 0;

err_after_open:
    if (writes && sqlite3_extended_errcode(db->sqlite) == SQLITE_IOERR_DATA) {
        rc = ERR_CORRUPT;
    }
    meta_db_close(db);
    return rc;
}

int meta_state_get(struct meta_db *db, struct meta_state *out, struct err *err)
{
    struct query q = sql_open(
        db, err,
        SQL("SELECT applied, buckets, objects, uploads, garbage, timeline,"
            " changed, (SELECT ms FROM clock), (SELECT ms FROM clock_latest)"
            " FROM state"));

    if (query_expect(&q, ERR_IO, "state: its row is missing")) {
        READ_ROW(q.row, TO(out->applied), TO(out->buckets), TO(out->objects),
                 TO(out->uploads), TO(out->garbage), TO(out->timeline),
                 TO(out->changed), TO(out->clock_ms), TO(out->latest_ms));
        if (out->latest_ms < out->clock_ms) {
            out->latest_ms = out->clock_ms;
        }
    }
    return query_close(&q);
}
