/* query.h: runs SQL statements, which are written where they are used.
 *
 *     struct query q =
 *         sql_open(db, err, SQL("SELECT a FROM t WHERE b = ?1", U64(b)));
 *     while (query_next(&q)) {
 *         use(column_u64(q.row, 0));
 *     }
 *     return query_close(&q);
 *
 * The first error is kept and returned by query_close, so the steps in between
 * need no checks. That query_next found no row means nothing until query_close
 * has returned 0.
 *
 * A connection prepares each statement once. So one SQL() must not be opened
 * again on a connection while its rows are being read.
 *
 * Threads: as the connection's.
 */
#ifndef GODWIT_META_QUERY_H
#define GODWIT_META_QUERY_H

#include <string.h>

#include "meta/db/meta_db.h"

/* ---- statements and their arguments ---- */

struct sql_value {
    int type; /* SQLITE_INTEGER, SQLITE_TEXT, SQLITE_BLOB or SQLITE_NULL */
    const void *p;
    uint64_t n; /* the number, or the length */
};

/* Texts and blobs are not copied: they must stay until the query is closed. */
#define U64(n) ((struct sql_value){SQLITE_INTEGER, NULL, (uint64_t)(n)})
#define TEXT_OF(p, len) ((struct sql_value){SQLITE_TEXT, (p), (len)})
#define BLOB_OF(p, len) ((struct sql_value){SQLITE_BLOB, (p), (len)})
#define TEXT(bytes) TEXT_OF((bytes).p, (bytes).len)
#define BLOB(bytes) BLOB_OF((bytes).p, (bytes).len)
#define STRING(string) TEXT_OF(string, strlen(string))
#define STRING_BLOB(string) BLOB_OF(string, strlen(string))
#define SQL_NULL ((struct sql_value){SQLITE_NULL, NULL, 0})
#define NULL_UNLESS(condition, value) ((condition) ? (value) : SQL_NULL)

struct statement {
    const char *text;
    size_t arguments;
};

struct sql {
    const struct statement *statement;
    const struct sql_value *values;
};

/* SQL(text, values...) is a struct sql: a statement with the values of ?1, ?2
 * and so on. It is valid until the end of the enclosing block.
 *
 * The linker gathers the statements of a program into one array. A statement's
 * place there is its place among a connection's prepared statements, and
 * meta_db_open checks them all against the schema and their arguments. */
#define SQL(...) SQL_WITH(__VA_ARGS__, SQL_NULL)
#define SQL_WITH(text, ...)                                                    \
    ((struct sql){__extension__({                                              \
                      static const struct statement statement_ __attribute__(( \
                          section("statements"), used,                         \
                          aligned(sizeof(void *)))) = {                        \
                          text, sizeof((struct sql_value[]){__VA_ARGS__}) /    \
                                        sizeof(struct sql_value) -             \
                                    1};                                        \
                      &statement_;                                             \
                  }),                                                          \
                  (const struct sql_value[]){__VA_ARGS__}})

/* Returns all statements of this program. */
const struct statement *sql_statements(size_t *count);
/* Prepares them all, which otherwise happens at the first use of each. */
int sql_prepare_all(struct meta_db *db, const char *what, struct err *err);
/* Ends the queries that were not closed. */
void sql_end_all(struct meta_db *db);
void sql_free_all(struct meta_db *db);

/* ---- where columns go ---- */

struct sql_target {
    enum sql_target_kind {
        TARGET_NUMBER,
        TARGET_BOOL,
        TARGET_TEXT,   /* as by column_text */
        TARGET_FIXED,  /* as by column_fixed */
        TARGET_STRING, /* as by meta_column_text */
        TARGET_STRING_OR_NULL,
        TARGET_BYTES, /* as by meta_column_bytes */
    } kind;
    void *p;
    size_t size;
    size_t *len; /* if not NULL, it gets the column's length */
};

/* The type of the variable says how its column is read. An enum is a number. */
/* clang-format off */
#define TARGET_KIND(v) _Generic(&(v),                             \
    uint8_t *: TARGET_NUMBER, uint16_t *: TARGET_NUMBER,          \
    uint32_t *: TARGET_NUMBER, uint64_t *: TARGET_NUMBER,         \
    bool *: TARGET_BOOL,                                          \
    char (*)[]: TARGET_TEXT, uint8_t (*)[]: TARGET_FIXED,         \
    char **: TARGET_STRING, uint8_t **: TARGET_BYTES)
/* clang-format on */
#define TO(v) ((struct sql_target){TARGET_KIND(v), &(v), sizeof(v), NULL})
#define TO_SIZED(v, len) \
    ((struct sql_target){TARGET_KIND(v), &(v), sizeof(v), &(len)})
/* Leaves a char * as it is if the column is NULL. */
#define TO_UNLESS_NULL(v) \
    ((struct sql_target){TARGET_STRING_OR_NULL, &(v), 0, NULL})
#define TARGETS_OF(...) ((const struct sql_target[]){__VA_ARGS__, {.p = NULL}})

/* Reads the first columns of @row, in their order:
 *
 *     READ_ROW(q.row, TO(user->name), TO(user->created_ms));
 */
#define READ_ROW(row, ...) columns_read(row, TARGETS_OF(__VA_ARGS__))
void columns_read(sqlite3_stmt *row, const struct sql_target *to);

/* ---- queries ---- */

struct query {
    struct meta_db *db;
    sqlite3_stmt *row;
    struct err *err;
    int status;
    struct prepared *kept; /* NULL if the connection does not keep @row */
    /* If not NULL, query_close gives the connection back through this. */
    void (*give_back)(void *owner, struct meta_db *db);
    void *owner;
};

struct query sql_open(struct meta_db *db, struct err *err, struct sql sql);
/* For a text without arguments that SQL() cannot take: a PRAGMA, an entry of a
 * table, or a question to a database whose schema is in doubt. */
struct query sql_open_once(struct meta_db *db, struct err *err,
                           const char *text);

/* Returns false after the last row, and after an error. */
bool query_next(struct query *q);
/* Like query_next, but a missing row is the error @code with this message. */
bool query_expect(struct query *q, int code, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
/* Returns q->status. A caller that sets it ends the query with that error. */
int query_close(struct query *q);

/* ---- whole queries: each of these closes its query ---- */

/* Sets *@found to whether there is a row. */
int query_has(struct query q, bool *found);
/* Sets *@out to the first column of the first row, or to 0 without a row. */
int query_number(struct query q, uint64_t *out);
/* Reads the first row as READ_ROW does. Without a row, the variables stay as
 * they are. @found may be NULL. */
#define QUERY_ROW(q, found, ...) query_row(q, found, TARGETS_OF(__VA_ARGS__))
int query_row(struct query q, bool *found, const struct sql_target *to);
/* Sets *@out to an array of all rows, each of which @read fills from zeros.
 * After a failure the array is NULL and empty, and the rows that were read have
 * gone to @drop, which may be NULL. */
#define QUERY_ROWS(q, read, drop, out, count) \
    query_rows(q, sizeof **(out), read, drop, out, count)
int query_rows(struct query q, size_t size,
               void (*read)(sqlite3_stmt *row, void *item),
               void (*drop)(void *item), void *out, size_t *count);

/* Gives each row of such an array to @drop, which may be NULL, and frees it. */
#define ROWS_FREE(rows, count, drop) \
    rows_free(rows, count, sizeof *(rows), drop)
void rows_free(void *rows, size_t count, size_t size, void (*drop)(void *item));
/* Like QUERY_ROWS, but it adds to the *@count rows that *@out has already. A
 * failure frees these too. */
#define QUERY_MORE_ROWS(q, read, drop, out, count) \
    query_more_rows(q, sizeof **(out), read, drop, out, count)
int query_more_rows(struct query q, size_t size,
                    void (*read)(sqlite3_stmt *row, void *item),
                    void (*drop)(void *item), void *out, size_t *count);

/* Executes the statement to its end. */
int sql_run(struct meta_db *db, struct err *err, struct sql sql);
/* Short for query_has and query_number of sql_open. */
int sql_has(struct meta_db *db, struct err *err, bool *found, struct sql sql);
int sql_number(struct meta_db *db, struct err *err, uint64_t *out,
               struct sql sql);

/* ---- columns of the current row ---- */

static inline uint64_t column_u64(sqlite3_stmt *row, int at)
{
    return (uint64_t)sqlite3_column_int64(row, at);
}

/* The bytes stay valid until the next row. */
struct command_bytes column_bytes(sqlite3_stmt *row, int at);
/* Copies up to @max bytes of a text, and a NUL. */
void column_text(sqlite3_stmt *row, int at, char *out, size_t max);
/* Copies the column if it has exactly @len bytes. */
void column_fixed(sqlite3_stmt *row, int at, void *out, size_t len);
void column_append(sqlite3_stmt *row, int at, struct buf *out);
/* These return a copy to free(). That of no bytes is "" or NULL. */
char *meta_column_text(sqlite3_stmt *row, int at);
uint8_t *meta_column_bytes(sqlite3_stmt *row, int at, size_t *len);
/* Returns true if @a and @b have the same length and content. */
bool bytes_same(struct command_bytes a, struct command_bytes b);
/* Returns true if the column holds exactly @bytes. */
bool column_is(sqlite3_stmt *row, int at, const struct command_bytes *bytes);

#endif
