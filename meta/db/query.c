#include "meta/db/query.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"

/* The linker defines these for the section that SQL() names. */
extern const struct statement __start_statements[], __stop_statements[];

/* A statement of one connection. */
struct prepared {
    sqlite3_stmt *stmt;
    bool open;             /* it was not reset since its last use */
    bool used;             /* since sql_end_all */
    struct prepared *next; /* of those that were used */
};

static size_t place_of(const struct statement *s)
{
    return ((uintptr_t)s - (uintptr_t)__start_statements) / sizeof *s;
}

const struct statement *sql_statements(size_t *count)
{
    *count = place_of(__stop_statements);
    return __start_statements;
}

/* Returns NULL if SQLite refuses the statement. */
static struct prepared *prepare(struct meta_db *db, const struct statement *s)
{
    struct prepared *p;

    if (db->prepared == NULL) {
        db->prepared = mem_calloc(place_of(__stop_statements), sizeof *p);
    }
    p = &db->prepared[place_of(s)];
    if (p->stmt == NULL) {
        if (sqlite3_prepare_v3(db->sqlite, s->text, -1,
                               SQLITE_PREPARE_PERSISTENT, &p->stmt,
                               NULL) != SQLITE_OK) {
            return NULL;
        }
        CHECK((size_t)sqlite3_bind_parameter_count(p->stmt) == s->arguments);
    }
    return p;
}

int sql_prepare_all(struct meta_db *db, const char *what, struct err *err)
{
    size_t count;
    const struct statement *all = sql_statements(&count);

    for (size_t i = 0; i < count; i++) {
        if (prepare(db, &all[i]) == NULL) {
            return meta_db_error(db, what, err);
        }
    }
    return 0;
}

void sql_end_all(struct meta_db *db)
{
    for (; db->in_use != NULL; db->in_use = db->in_use->next) {
        if (sqlite3_stmt_busy(db->in_use->stmt)) {
            sqlite3_reset(db->in_use->stmt);
        }
        db->in_use->used = false;
    }
}

void sql_free_all(struct meta_db *db)
{
    size_t count = db->prepared != NULL ? place_of(__stop_statements) : 0;

    for (size_t i = 0; i < count; i++) {
        sqlite3_finalize(db->prepared[i].stmt);
    }
    free(db->prepared);
    db->prepared = db->in_use = NULL;
}

static int bind_value(sqlite3_stmt *s, int at, const struct sql_value *v)
{
    /* A NULL pointer would be SQL's NULL, not an empty run of bytes. */
    const void *p = v->p != NULL ? v->p : "";

    switch (v->type) {
        case SQLITE_INTEGER:
            return sqlite3_bind_int64(s, at, (sqlite3_int64)v->n);
        case SQLITE_TEXT:
            return sqlite3_bind_text64(s, at, p, v->n, SQLITE_STATIC,
                                       SQLITE_UTF8);
        case SQLITE_BLOB:
            return sqlite3_bind_blob64(s, at, p, v->n, SQLITE_STATIC);
        default:
            return sqlite3_bind_null(s, at);
    }
}

static int failure(struct meta_db *db, struct err *err)
{
    return meta_db_error(db, db->doing != NULL ? db->doing : "read", err);
}

struct query sql_open(struct meta_db *db, struct err *err, struct sql sql)
{
    struct prepared *p = prepare(db, sql.statement);

    if (p == NULL) {
        return (struct query){.db = db, .status = failure(db, err)};
    }
    if (!p->used) {
        p->used = true;
        p->next = db->in_use;
        db->in_use = p;
    }
    if (p->open) {
        sqlite3_reset(p->stmt);
    }
    p->open = true;
    for (size_t i = 0; i < sql.statement->arguments; i++) {
        CHECK(bind_value(p->stmt, (int)i + 1, &sql.values[i]) == SQLITE_OK);
    }
    return (struct query){.db = db, .row = p->stmt, .err = err, .kept = p};
}

struct query sql_open_once(struct meta_db *db, struct err *err,
                           const char *text)
{
    struct query q = {.db = db, .err = err};

    if (sqlite3_prepare_v2(db->sqlite, text, -1, &q.row, NULL) != SQLITE_OK) {
        q.status = failure(db, err);
    }
    return q;
}

bool query_next(struct query *q)
{
    int step = q->status == 0 ? sqlite3_step(q->row) : SQLITE_DONE;

    if (step != SQLITE_ROW && step != SQLITE_DONE) {
        q->status = failure(q->db, q->err);
    }
    return step == SQLITE_ROW;
}

bool query_expect(struct query *q, int code, const char *fmt, ...)
{
    char text[ERR_TEXT_SIZE];
    va_list ap;

    if (query_next(q) || q->status != 0) {
        return q->status == 0;
    }
    va_start(ap, fmt);
    vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    q->status = err_set(q->err, code, "%s", text);
    return false;
}

int query_close(struct query *q)
{
    if (q->kept != NULL) {
        sqlite3_reset(q->row);
        q->kept->open = false;
    } else {
        sqlite3_finalize(q->row);
    }
    if (q->give_back != NULL) {
        q->give_back(q->owner, q->db);
    }
    *q = (struct query){.status = q->status};
    return q->status;
}

int query_has(struct query q, bool *found)
{
    *found = query_next(&q);
    return query_close(&q);
}

int query_number(struct query q, uint64_t *out)
{
    *out = query_next(&q) ? column_u64(q.row, 0) : 0;
    return query_close(&q);
}

int query_row(struct query q, bool *found, const struct sql_target *to)
{
    bool has = query_next(&q);

    if (has) {
        columns_read(q.row, to);
    }
    if (found != NULL) {
        *found = has;
    }
    return query_close(&q);
}

void rows_free(void *rows, size_t count, size_t size, void (*drop)(void *item))
{
    for (size_t i = 0; i < count && drop != NULL; i++) {
        drop((uint8_t *)rows + i * size);
    }
    free(rows);
}

int query_more_rows(struct query q, size_t size,
                    void (*read)(sqlite3_stmt *row, void *item),
                    void (*drop)(void *item), void *out, size_t *count)
{
    uint8_t *items;
    size_t n = *count, room = n;

    memcpy(&items, out, sizeof items);
    while (query_next(&q)) {
        if (n == room) {
            room = room * 2 + 16;
            items = mem_realloc(items, room * size);
        }
        memset(items + n * size, 0, size);
        read(q.row, items + n++ * size);
    }
    if (query_close(&q) != 0) {
        rows_free(items, n, size, drop);
        items = NULL;
        n = 0;
    }
    memcpy(out, &items, sizeof items);
    *count = n;
    return q.status;
}

int query_rows(struct query q, size_t size,
               void (*read)(sqlite3_stmt *row, void *item),
               void (*drop)(void *item), void *out, size_t *count)
{
    const void *none = NULL;

    memcpy(out, &none, sizeof none);
    *count = 0;
    return query_more_rows(q, size, read, drop, out, count);
}

int sql_run(struct meta_db *db, struct err *err, struct sql sql)
{
    struct query q = sql_open(db, err, sql);

    while (query_next(&q)) {
    }
    return query_close(&q);
}

int sql_has(struct meta_db *db, struct err *err, bool *found, struct sql sql)
{
    return query_has(sql_open(db, err, sql), found);
}

int sql_number(struct meta_db *db, struct err *err, uint64_t *out,
               struct sql sql)
{
    return query_number(sql_open(db, err, sql), out);
}

struct command_bytes column_bytes(sqlite3_stmt *row, int at)
{
    const uint8_t *p = sqlite3_column_blob(row, at);

    return (struct command_bytes){p, (size_t)sqlite3_column_bytes(row, at)};
}

void column_text(sqlite3_stmt *row, int at, char *out, size_t max)
{
    struct command_bytes text = column_bytes(row, at);
    size_t len = text.len < max ? text.len : max;

    if (len > 0) {
        memcpy(out, text.p, len);
    }
    out[len] = '\0';
}

void column_fixed(sqlite3_stmt *row, int at, void *out, size_t len)
{
    struct command_bytes bytes = column_bytes(row, at);

    if (bytes.len == len) {
        memcpy(out, bytes.p, len);
    }
}

void column_append(sqlite3_stmt *row, int at, struct buf *out)
{
    struct command_bytes bytes = column_bytes(row, at);

    buf_append(out, bytes.p, bytes.len);
}

bool bytes_same(struct command_bytes a, struct command_bytes b)
{
    return a.len == b.len && (a.len == 0 || memcmp(a.p, b.p, a.len) == 0);
}

bool column_is(sqlite3_stmt *row, int at, const struct command_bytes *bytes)
{
    return bytes_same(column_bytes(row, at), *bytes);
}

char *meta_column_text(sqlite3_stmt *row, int at)
{
    struct command_bytes text = column_bytes(row, at);

    return mem_strndup(text.p != NULL ? (const char *)text.p : "", text.len);
}

uint8_t *meta_column_bytes(sqlite3_stmt *row, int at, size_t *len)
{
    struct command_bytes bytes = column_bytes(row, at);

    *len = bytes.len;
    return bytes.len > 0 ? mem_dup(bytes.p, bytes.len) : NULL;
}

static void column_read(sqlite3_stmt *row, int at, const struct sql_target *to)
{
    uint64_t number;
    size_t len;

    switch (to->kind) {
        case TARGET_NUMBER: /* little-endian (base/wire.h) */
            number = column_u64(row, at);
            memcpy(to->p, &number, to->size);
            break;
        case TARGET_BOOL:
            *(bool *)to->p = column_u64(row, at) != 0;
            break;
        case TARGET_TEXT:
            column_text(row, at, to->p, to->size - 1);
            break;
        case TARGET_FIXED:
            column_fixed(row, at, to->p, to->size);
            break;
        case TARGET_BYTES:
            *(uint8_t **)to->p = meta_column_bytes(row, at, &len);
            break;
        default:
            if (to->kind == TARGET_STRING ||
                sqlite3_column_type(row, at) != SQLITE_NULL) {
                *(char **)to->p = meta_column_text(row, at);
            }
    }
}

void columns_read(sqlite3_stmt *row, const struct sql_target *to)
{
    for (int at = 0; to[at].p != NULL; at++) {
        column_read(row, at, &to[at]);
        if (to[at].len != NULL) {
            *to[at].len = column_bytes(row, at).len;
        }
    }
}
