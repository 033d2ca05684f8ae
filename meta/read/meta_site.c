#include "meta/read/meta_site.h"

#include "meta/read/meta_internal.h"

static void take_row(sqlite3_stmt *s, bool stored, struct site_items *out)
{
    struct site_item *item =
        site_items_add(out, (const char *)sqlite3_column_text(s, 0));
    const void *value = sqlite3_column_blob(s, 1);

    if (!stored) {
        buf_char(&item->value, '+');
    }
    if (value != NULL) {
        buf_append(&item->value, value, (size_t)sqlite3_column_bytes(s, 1));
    }
    if (stored) {
        item->stamp = column_u64(s, 2);
        item->number = column_u64(s, 3);
        item->seen = column_u64(s, 4);
        item->trouble =
            sqlite3_column_bytes(s, 5) > 0 ? meta_column_text(s, 5) : NULL;
    }
}

static int read_items(struct meta *m, enum meta_statement name,
                      struct site_items *out, struct err *err)
{
    struct meta_db *db;
    sqlite3_stmt *s;
    int rc = meta_read_begin(m, &db, err);

    if (rc != 0) {
        return rc;
    }
    s = meta_db_stmt(db, name);
    while (meta_read_step(db, s, &rc, err) == 1) {
        take_row(s, name == STMT_SITE_LIST, out);
    }
    meta_db_done(db, name);
    meta_read_end(m, db);
    return rc;
}

int meta_site_items(struct meta *m, struct site_items *out, struct err *err)
{
    return read_items(meta_first(m), STMT_SITE_LIST, out, err);
}

int meta_site_present(struct meta *m, struct site_items *out, struct err *err)
{
    return read_items(meta_first(m), STMT_SITE_PRESENT, out, err);
}
