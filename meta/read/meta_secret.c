#include "meta/read/meta_secret.h"

#include <string.h>

#include "meta/db/query.h"
#include "meta/read/meta_internal.h"

int meta_secrets_get(struct meta *one, bool local, struct meta_secrets *out,
                     struct err *err)
{
    struct meta_db *db;
    uint64_t above = 0;
    int rc = local ? meta_readers_take(meta_readers_of(one), &db, err)
                   : meta_read_begin(one, &db, err);

    if (rc == 0) {
        rc = query_number(db, "SELECT entry + 1 FROM secrets", &above, err);
        meta_read_end(one, db);
    }
    if (rc == 0) {
        *out = (struct meta_secrets){above > 0, above > 0 ? above - 1 : 0};
    }
    return rc;
}

/* The secret of a broker is a password that has always been encrypted. */
static const char *const lists[META_SECRET_KINDS] = {
    [META_SECRET_OF_KEY] =
        "SELECT id, secret, 0, 0 FROM access_key"
        " WHERE id >= ?1 ORDER BY id LIMIT ?2",
    [META_SECRET_OF_TARGET] =
        "SELECT name, secret, 0, 0 FROM event_target"
        " WHERE name >= ?1 AND url LIKE 'http%' ORDER BY name LIMIT ?2",
    [META_SECRET_OF_ITEM] =
        "SELECT name, value, stamp, seen FROM site_item WHERE name >= ?1"
        " AND (name GLOB 'key\n*' OR name GLOB 'site\n*')"
        " ORDER BY name LIMIT ?2",
};

int meta_secrets_list(struct meta *one, enum meta_secret_kind kind,
                      const char *from, size_t max, struct site_items *out,
                      struct err *err)
{
    struct meta_db *db;
    struct query q;
    int rc = meta_readers_take(meta_readers_of(one), &db, err);

    if (rc != 0) {
        return rc;
    }
    q = query_open(db, err, lists[kind]);
    bind_text(q.row, 1, from, strlen(from));
    bind_u64(q.row, 2, max);
    while (query_next(&q)) {
        struct site_item *item =
            site_items_add(out, (const char *)sqlite3_column_text(q.row, 0));
        const void *value = sqlite3_column_blob(q.row, 1);
        if (value != NULL) {
            buf_append(&item->value, value,
                       (size_t)sqlite3_column_bytes(q.row, 1));
        }
        item->stamp = column_u64(q.row, 2);
        item->seen = column_u64(q.row, 3);
    }
    rc = query_close(&q);
    meta_read_end(one, db);
    return rc;
}
