#include "meta/read/meta_away.h"

#include <stdlib.h>
#include <string.h>

#include "meta/read/meta_internal.h"

static int begin(struct meta *m, bool local, struct meta_db **db,
                 struct err *err)
{
    return local ? meta_readers_take(meta_readers_of(m), db, err)
                 : meta_read_begin(m, db, err);
}

static int add_partition(struct meta *one, const char *place, bool local,
                         struct meta_away_count *sum, struct err *err)
{
    struct meta_db *db;
    sqlite3_stmt *s;
    int rc = begin(one, local, &db, err);

    if (rc != 0) {
        return rc;
    }
    s = meta_db_stmt(db, STMT_AWAY_COUNT_GET);
    if (place != NULL) {
        bind_text(s, 1, place, strlen(place));
    }
    while (meta_read_step(db, s, &rc, err) == 1) {
        sum->runs += column_u64(s, 0);
        sum->bytes += column_u64(s, 1);
        sum->unused += column_u64(s, 2);
        sum->missing += column_u64(s, 3);
    }
    meta_read_end(one, db);
    return rc;
}

int meta_away_count(struct meta *m, const char *place, bool local,
                    struct meta_away_count *out, struct err *err)
{
    struct meta_away_count sum = {0};
    int rc = 0;

    for (unsigned i = 0; i < meta_partitions(m) && rc == 0; i++) {
        rc = add_partition(meta_partition(m, i), place, local, &sum, err);
    }
    if (rc == 0) {
        *out = sum;
    }
    return rc;
}

int meta_body_is_away(struct meta *m, uint64_t body, bool *away,
                      struct err *err)
{
    struct meta *one = meta_at_id(m, body);
    struct meta_db *db;
    sqlite3_stmt *s;
    int rc = meta_read_begin(one, &db, err);

    if (rc != 0) {
        return rc;
    }
    s = meta_db_stmt(db, STMT_BODY_AWAY);
    bind_u64(s, 1, body);
    *away = meta_read_step(db, s, &rc, err) == 1;
    meta_read_end(one, db);
    return rc;
}

/* ---- rows ---- */

static void away_row(sqlite3_stmt *s, void *row)
{
    struct meta_away_row *r = row;

    if (sqlite3_column_bytes(s, 0) == META_AWAY_ID) {
        memcpy(r->id, sqlite3_column_blob(s, 0), META_AWAY_ID);
    }
    r->state = (enum meta_away_state)column_u64(s, 1);
    r->loss = (enum meta_away_loss)column_u64(s, 2);
    r->manifest = meta_column_bytes(s, 3, &r->manifest_len);
}

static void away_drop(void *row)
{
    struct meta_away_row *r = row;

    free(r->manifest);
}

int meta_away_rows(struct meta *one, const char *place,
                   const uint8_t from[META_AWAY_ID], size_t max,
                   struct meta_away_row **out, size_t *count, struct err *err)
{
    struct meta_db *db;
    sqlite3_stmt *s;
    int rc = meta_read_begin(one, &db, err);

    if (rc != 0) {
        return rc;
    }
    s = meta_db_stmt(db, STMT_AWAY_FROM);
    bind_text(s, 1, place, strlen(place));
    bind_bytes(s, 2, from, META_AWAY_ID);
    bind_u64(s, 3, max);
    rc = meta_read_rows(db, STMT_AWAY_FROM, s, sizeof **out, away_row,
                        away_drop, (void **)out, count, err);
    meta_read_end(one, db);
    return rc;
}

int meta_away_unused(struct meta *one, const char *place,
                     enum meta_away_state state, uint64_t before_ms, size_t max,
                     struct meta_away_row **out, size_t *count, struct err *err)
{
    struct meta_db *db;
    sqlite3_stmt *s;
    int rc = meta_read_begin(one, &db, err);

    if (rc != 0) {
        return rc;
    }
    s = meta_db_stmt(db, STMT_AWAY_UNUSED);
    bind_text(s, 1, place, strlen(place));
    bind_u64(s, 2, state);
    bind_u64(s, 3, before_ms < INT64_MAX ? before_ms : INT64_MAX);
    bind_u64(s, 4, max);
    rc = meta_read_rows(db, STMT_AWAY_UNUSED, s, sizeof **out, away_row,
                        away_drop, (void **)out, count, err);
    meta_read_end(one, db);
    return rc;
}

void meta_away_rows_free(struct meta_away_row *rows, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        away_drop(&rows[i]);
    }
    free(rows);
}

/* ---- classes ---- */

static void class_row(sqlite3_stmt *s, void *row)
{
    struct meta_class *c = row;

    c->name = meta_column_text(s, 0);
    c->document = meta_column_text(s, 1);
}

static void class_drop(void *row)
{
    struct meta_class *c = row;

    free(c->name);
    free(c->document);
}

int meta_classes(struct meta *m, bool local, struct meta_class **out,
                 size_t *count, struct err *err)
{
    struct meta_db *db;
    int rc = begin(m, local, &db, err);

    if (rc != 0) {
        return rc;
    }
    rc = meta_read_rows(db, STMT_CLASS_LIST, meta_db_stmt(db, STMT_CLASS_LIST),
                        sizeof **out, class_row, class_drop, (void **)out,
                        count, err);
    meta_read_end(m, db);
    return rc;
}

void meta_classes_free(struct meta_class *list, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        class_drop(&list[i]);
    }
    free(list);
}
