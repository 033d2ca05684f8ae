#include "meta/tables/keys/meta_secret.h"

#include <string.h>

#include "meta/read/meta_internal.h"

int meta_secrets_get(struct meta *one, bool local, struct meta_secrets *out,
                     struct err *err)
{
    struct query q =
        meta_query_as(one, local, err, SQL("SELECT entry + 1 FROM secrets"));
    uint64_t above;
    int rc = query_number(q, &above);

    if (rc == 0) {
        *out = (struct meta_secrets){above > 0, above > 0 ? above - 1 : 0};
    }
    return rc;
}

int meta_secrets_list(struct meta *one, enum meta_secret_kind kind,
                      const char *from, size_t max, struct site_items *out,
                      struct err *err)
{
    const struct sql_value first = STRING(from), limit = U64(max);
    /* The secret of a broker is a password that has always been encrypted. */
    const struct sql lists[META_SECRET_KINDS] = {
        [META_SECRET_OF_KEY] = SQL("SELECT id, secret, 0, 0 FROM access_key"
                                   " WHERE id >= ?1 ORDER BY id LIMIT ?2",
                                   first, limit),
        [META_SECRET_OF_TARGET] =
            SQL("SELECT name, secret, 0, 0 FROM event_target"
                " WHERE name >= ?1 AND url LIKE 'http%' ORDER BY name LIMIT ?2",
                first, limit),
        [META_SECRET_OF_ITEM] =
            SQL("SELECT name, value, stamp, seen FROM site_item"
                " WHERE name >= ?1 AND (name GLOB 'key\n*'"
                " OR name GLOB 'site\n*') ORDER BY name LIMIT ?2",
                first, limit),
    };
    struct query q = meta_query_as(one, READ_LOCAL, err, lists[kind]);

    while (query_next(&q)) {
        struct site_item *item =
            site_items_add(out, (const char *)sqlite3_column_text(q.row, 0));
        struct command_bytes value = column_bytes(q.row, 1);

        if (value.p != NULL) {
            buf_append(&item->value, value.p, value.len);
        }
        item->stamp = column_u64(q.row, 2);
        item->seen = column_u64(q.row, 3);
    }
    return query_close(&q);
}
