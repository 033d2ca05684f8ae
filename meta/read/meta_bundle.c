#include "meta/read/meta_bundle.h"

#include <stdlib.h>

#include "meta/command/command_bundle.h"
#include "meta/command/command_decode.h"
#include "meta/read/meta_internal.h"

static void hollow_row(sqlite3_stmt *s, void *row)
{
    struct meta_hollow *h = row;

    h->hi = column_u64(s, 0);
    h->lo = column_u64(s, 1);
    h->share = column_u64(s, 2);
}

int meta_hollow_list(struct meta *one, uint64_t share, size_t max,
                     struct meta_hollow **out, size_t *count, struct err *err)
{
    struct meta_db *db;
    sqlite3_stmt *s;
    int rc = meta_read_begin(one, &db, err);

    if (rc != 0) {
        return rc;
    }
    s = meta_db_stmt(db, STMT_HOLLOW_LIST);
    bind_u64(s, 1, share);
    bind_u64(s, 2, max);
    rc = meta_read_rows(db, STMT_HOLLOW_LIST, s, sizeof **out, hollow_row, NULL,
                        (void **)out, count, err);
    meta_read_end(one, db);
    return rc;
}

int meta_hollow_older(struct meta *one, uint64_t after_hi, uint64_t before_ms,
                      size_t max, struct meta_hollow **out, size_t *count,
                      struct err *err)
{
    struct meta_db *db;
    sqlite3_stmt *s;
    int rc = meta_read_begin(one, &db, err);

    if (rc != 0) {
        return rc;
    }
    s = meta_db_stmt(db, STMT_HOLLOW_BETWEEN);
    bind_u64(s, 1, after_hi);
    bind_u64(s, 2, before_ms << 16); /* a run's id begins with its time */
    bind_u64(s, 3, max);
    rc = meta_read_rows(db, STMT_HOLLOW_BETWEEN, s, sizeof **out, hollow_row,
                        NULL, (void **)out, count, err);
    meta_read_end(one, db);
    return rc;
}

static void bundled_row(sqlite3_stmt *s, void *row)
{
    struct meta_bundled *b = row;

    b->body = column_u64(s, 0);
    b->manifest = meta_column_bytes(s, 1, &b->manifest_len);
}

static void bundled_drop(void *row)
{
    struct meta_bundled *b = row;

    free(b->manifest);
}

int meta_bundled_list(struct meta *one, uint64_t hi, uint64_t lo,
                      struct meta_bundled **out, size_t *count, struct err *err)
{
    struct meta_db *db;
    sqlite3_stmt *s;
    int rc = meta_read_begin(one, &db, err);

    if (rc != 0) {
        return rc;
    }
    s = meta_db_stmt(db, STMT_BUNDLED_LIST);
    bind_u64(s, 1, hi);
    bind_u64(s, 2, lo);
    rc = meta_read_rows(db, STMT_BUNDLED_LIST, s, sizeof **out, bundled_row,
                        bundled_drop, (void **)out, count, err);
    meta_read_end(one, db);
    return rc;
}

int meta_bundled_find(struct meta *m, struct meta_bundled *list, size_t count,
                      struct err *err)
{
    struct meta *one = meta_at_id(m, list[0].body);
    struct meta_db *db = NULL;
    int rc = meta_read_begin(one, &db, err);

    for (size_t i = 0; i < count && rc == 0; i++) {
        sqlite3_stmt *s = meta_db_stmt(db, STMT_BODY_GET);
        bind_u64(s, 1, list[i].body);
        if (meta_read_step(db, s, &rc, err) == 1 &&
            column_u64(s, 0) == COMMAND_MANIFEST) {
            const struct command_bytes manifest = column_bytes(s, 2);
            if (command_is_slice(&manifest)) {
                list[i].manifest =
                    meta_column_bytes(s, 2, &list[i].manifest_len);
            }
        }
    }
    meta_read_end(one, db);
    return rc;
}

void meta_bundled_free(struct meta_bundled *list, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        bundled_drop(&list[i]);
    }
    free(list);
}
