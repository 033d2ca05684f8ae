/* The statements are made from the database's own schema, so that no table or
 * index can be forgotten.
 *
 * A key may have descending columns and nulls, which SQL's comparison of row
 * values cannot follow. So the entries after the key (a, b, c) are read in
 * three ranges, each with one seek: those with the same a and b, those with the
 * same a, and the rest.
 */
#include "meta/damage/row_slice.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "meta/db/query.h"

#define KEY_COLUMNS_MAX 16          /* the longest key has 6 */
#define VALUE_MAX ((size_t)1 << 16) /* in a key; an object's key has 1 KiB */

struct key_column {
    char *name; /* in quotes, and with its collation */
    bool descends;
    struct sql_value after; /* points into the cursor */
};

struct tree {
    char *name;
    char *table;     /* NULL if there is no such tree */
    char *index;     /* that has the entries in order; NULL: the rowids do */
    char *condition; /* of a partial index, or NULL */
    struct key_column key[KEY_COLUMNS_MAX];
    size_t key_count;
    struct buf select; /* the statement up to its WHERE */
};

struct reading {
    struct digest digest;
    uint64_t rows, bytes;
    struct buf row;
    size_t key_bytes; /* at the start of @row */
};

/* ---- the schema ---- */

static bool is_table(const struct tree *t)
{
    return strcmp(t->name, t->table) == 0;
}

static void tree_free(struct tree *t)
{
    for (size_t i = 0; i < t->key_count; i++) {
        free(t->key[i].name);
    }
    free(t->name);
    free(t->table);
    free(t->index);
    free(t->condition);
    buf_free(&t->select);
}

static int find_tree(struct meta_db *db, struct tree *t, struct err *err)
{
    struct query q =
        sql_open(db, err,
                 SQL("SELECT tbl_name, iif(type = 'index', name, (SELECT l.name"
                     "  FROM pragma_index_list(s.name) l WHERE origin = 'pk')),"
                     " iif(type = 'index' AND instr(sql, ' WHERE '),"
                     "  substr(sql, instr(sql, ' WHERE ') + 7), NULL)"
                     " FROM sqlite_schema s WHERE name = ?1 AND rootpage > 0",
                     STRING(t->name)));

    return QUERY_ROW(q, NULL, TO(t->table), TO_UNLESS_NULL(t->index),
                     TO_UNLESS_NULL(t->condition));
}

/* An entry of an index ends with the key of its row, and all of it is sorted.
 * The rowid is left out if the index has it as a column too. */
static int find_key(struct meta_db *db, struct tree *t, struct err *err)
{
    struct query q;

    if (t->index == NULL) {
        t->key[t->key_count++].name = mem_strdup("rowid");
        return 0;
    }
    q = sql_open(
        db, err,
        SQL("SELECT printf('\"%w\" COLLATE \"%w\"', ifnull(name, 'rowid'),"
            " coll), \"desc\" FROM pragma_index_xinfo(?1) WHERE (\"key\" OR ?2)"
            " AND (cid >= 0 OR NOT EXISTS (SELECT 1 FROM pragma_index_info(?1)"
            "  JOIN pragma_table_info(?3) USING (cid) WHERE pk))"
            " ORDER BY seqno",
            STRING(t->index), U64(!is_table(t)), STRING(t->table)));
    while (query_next(&q)) {
        struct key_column *column = &t->key[t->key_count];
        if (t->key_count == KEY_COLUMNS_MAX) {
            q.status = err_set(err, ERR_LIMIT, "its key has too many columns");
            break;
        }
        READ_ROW(q.row, TO(column->name), TO(column->descends));
        t->key_count++;
    }
    return query_close(&q);
}

static int append_columns(struct meta_db *db, struct tree *t, struct err *err)
{
    struct query q = sql_open(
        db, err,
        SQL("SELECT printf(', \"%w\"', name) FROM pragma_table_info(?1)"
            " WHERE (?1, name) <> ('state', 'applied') ORDER BY cid",
            STRING(t->table)));

    while (query_next(&q)) {
        column_append(q.row, 0, &t->select);
    }
    return query_close(&q);
}

static int make_select(struct meta_db *db, struct tree *t, struct err *err)
{
    int rc;

    for (size_t i = 0; i < t->key_count; i++) {
        buf_printf(&t->select, "%s%s", i == 0 ? "SELECT " : ", ",
                   t->key[i].name);
    }
    rc = is_table(t) ? append_columns(db, t, err) : 0;
    buf_printf(&t->select, " FROM \"%s\"", t->table);
    if (t->index != NULL) {
        buf_printf(&t->select, " INDEXED BY \"%s\"", t->index);
    } else {
        buf_str(&t->select, " NOT INDEXED");
    }
    return rc;
}

/* Appends the cursor of the tree after @t, if there is one. */
static int find_next_tree(struct meta_db *db, const struct tree *t,
                          struct buf *cursor, struct err *err)
{
    struct query q = sql_open(
        db, err,
        SQL("SELECT name FROM sqlite_schema WHERE name > ?1 AND rootpage > 0"
            " AND tbl_name NOT GLOB 'sqlite_*' ORDER BY name LIMIT 1",
            STRING(t->name)));

    if (query_next(&q)) {
        put_text(cursor, (const char *)sqlite3_column_text(q.row, 0));
    }
    return query_close(&q);
}

/* ---- values ---- */

static void put_value(struct buf *out, sqlite3_stmt *row, int at)
{
    int type = sqlite3_column_type(row, at);

    put_u8(out, (uint8_t)type);
    if (type == SQLITE_INTEGER) {
        put_u64(out, column_u64(row, at));
    } else if (type != SQLITE_NULL) {
        const struct command_bytes bytes = column_bytes(row, at);
        put_blob(out, bytes.p, bytes.len);
    }
}

static struct sql_value get_value(struct wire_reader *in)
{
    struct sql_value v = {.type = get_u8(in)};
    size_t len = 0;

    if (v.type == SQLITE_INTEGER) {
        v.n = get_u64(in);
    } else if (v.type == SQLITE_TEXT || v.type == SQLITE_BLOB) {
        v.p = get_blob(in, VALUE_MAX, &len);
        v.n = len;
    } else if (v.type != SQLITE_NULL) {
        wire_fail(in);
    }
    return v;
}

static int bind_value(sqlite3_stmt *s, int at, const struct sql_value *v)
{
    const void *p = v->n > 0 ? v->p : ""; /* SQLite takes NULL for a null */

    switch (v->type) {
        case SQLITE_INTEGER:
            return sqlite3_bind_int64(s, at, (sqlite3_int64)v->n);
        case SQLITE_TEXT:
            return sqlite3_bind_text(s, at, p, (int)v->n, SQLITE_STATIC);
        case SQLITE_BLOB:
            return sqlite3_bind_blob(s, at, p, (int)v->n, SQLITE_STATIC);
        default:
            return sqlite3_bind_null(s, at);
    }
}

/* ---- the entries ---- */

static bool is_full(const struct reading *r)
{
    return r->rows >= ROW_SLICE_ROWS || r->bytes >= ROW_SLICE_BYTES;
}

/* Appends the condition that @column, the @number-th, is beyond the cursor.
 * Nulls sort first. Only a primary key descends here, and that has none. */
static void append_beyond(struct buf *sql, const struct key_column *column,
                          size_t number)
{
    if (column->after.type == SQLITE_NULL) {
        buf_printf(sql, " AND %s IS NOT NULL", column->name);
    } else {
        buf_printf(sql, " AND %s %s ?%zu", column->name,
                   column->descends ? "<" : ">", number);
    }
}

/* Selects the entries whose key first differs from the cursor in its @depth-th
 * column, or all entries if @depth is 0. */
static void make_range(const struct tree *t, size_t depth, struct buf *sql)
{
    size_t same = depth > 0 ? depth - 1 : 0;

    CHECK(depth <= t->key_count);
    /* The likelihood keeps SQLite from seeking by the index's own condition. */
    buf_printf(sql, "%s WHERE likelihood(%s, 1.0)",
               (const char *)t->select.data,
               t->condition != NULL ? t->condition : "1");
    for (size_t i = 0; i < same; i++) {
        buf_printf(sql, " AND %s IS ?%zu", t->key[i].name, i + 1);
    }
    if (depth > 0) {
        append_beyond(sql, &t->key[same], depth);
    }
    for (size_t i = same; i < t->key_count; i++) {
        buf_printf(sql, "%s%s%s", i == same ? " ORDER BY " : ", ",
                   t->key[i].name, t->key[i].descends ? " DESC" : "");
    }
}

static void add_entry(struct reading *r, sqlite3_stmt *row, size_t key_count)
{
    buf_clear(&r->row);
    for (int i = 0; i < sqlite3_column_count(row); i++) {
        put_value(&r->row, row, i);
        if ((size_t)i < key_count) {
            r->key_bytes = r->row.len;
        }
    }
    digest_update(&r->digest, r->row.data, r->row.len);
    r->bytes += r->row.len;
    r->rows++;
}

static int read_range(struct meta_db *db, const struct tree *t, size_t depth,
                      struct reading *r, struct err *err)
{
    struct buf sql = {0};
    struct query q;

    make_range(t, depth, &sql);
    q = sql_open_once(db, err, (const char *)sql.data);
    for (int i = 0; q.status == 0 && i < sqlite3_bind_parameter_count(q.row);
         i++) {
        if (bind_value(q.row, i + 1, &t->key[i].after) != SQLITE_OK) {
            q.status = meta_db_error(db, "cursor", err);
        }
    }
    while (!is_full(r) && query_next(&q)) {
        add_entry(r, q.row, t->key_count);
    }
    query_close(&q);
    buf_free(&sql);
    return q.status;
}

/* @in has the rest of the cursor. */
static int read_entries(struct meta_db *db, struct tree *t,
                        struct wire_reader *in, struct reading *r,
                        struct err *err)
{
    int rc = find_key(db, t, err);

    rc = rc == 0 ? make_select(db, t, err) : rc;
    if (rc != 0) {
        return rc;
    }
    if (in->left == 0) {
        return read_range(db, t, 0, r, err);
    }
    for (size_t i = 0; i < t->key_count; i++) {
        t->key[i].after = get_value(in);
    }
    if (!wire_done(in)) {
        return err_set(err, ERR_BAD_INPUT, "the cursor has an invalid key");
    }
    for (size_t depth = t->key_count; depth > 0 && rc == 0 && !is_full(r);
         depth--) {
        rc = read_range(db, t, depth, r, err);
    }
    return rc;
}

static int read_slice(struct meta_db *db, struct tree *t,
                      struct wire_reader *in, struct row_slice *slice,
                      struct err *err)
{
    struct reading r = {.rows = 0};
    uint8_t digest[DIGEST_MAX];
    int rc = find_tree(db, t, err);

    digest_init(&r.digest, DIGEST_SHA256);
    if (rc == 0 && t->table != NULL) {
        rc = read_entries(db, t, in, &r, err);
        slice->shape = crc32c(0, t->select.data, t->select.len) | 1;
    }
    digest_final(&r.digest, digest);
    memcpy(slice->digest, digest, sizeof slice->digest);
    slice->bytes = r.bytes;
    if (rc == 0 && is_full(&r)) {
        put_text(&slice->next, t->name);
        put_bytes(&slice->next, r.row.data, r.key_bytes);
    } else if (rc == 0) {
        rc = find_next_tree(db, t, &slice->next, err);
    }
    buf_wipe(&r.row);
    return rc;
}

int row_slice_read(struct meta_db *db, const uint8_t *cursor, size_t len,
                   struct row_slice *out, struct err *err)
{
    struct row_slice slice = {.shape = 0};
    struct tree t = {.name = NULL};
    struct wire_reader in;
    int rc;

    wire_init(&in, cursor, len);
    t.name = get_text(&in, ROW_SLICE_NAME_MAX);
    if (!wire_ok(&in) || t.name == NULL) {
        return err_set(err, ERR_BAD_INPUT, "the cursor has an invalid name");
    }
    rc = read_slice(db, &t, &in, &slice, err);
    if (rc == 0) {
        *out = slice;
    } else {
        buf_free(&slice.next);
        err_wrap(err, rc, "%s", t.name);
    }
    tree_free(&t);
    return rc;
}
