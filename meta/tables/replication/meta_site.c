#include "meta/tables/replication/meta_site.h"

#include "meta/propose.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/users/revocation.h"

#define BATCH_BYTES (512 << 10) /* of facts in one command */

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
    item->stamp = column_u64(s, 2);
    if (stored) {
        item->number = column_u64(s, 3);
        item->seen = column_u64(s, 4);
        item->trouble =
            sqlite3_column_bytes(s, 5) > 0 ? meta_column_text(s, 5) : NULL;
    }
}

static int read_items(struct query q, bool stored, struct site_items *out)
{
    while (query_next(&q)) {
        take_row(q.row, stored, out);
    }
    return query_close(&q);
}

#define STORED                                                            \
    SQL("SELECT name, value, stamp, number, seen, trouble FROM site_item" \
        " ORDER BY name")
#define PRESENT                                                                \
    SQL("SELECT name, revoked || '', stamp FROM revocation"                    \
        " UNION ALL SELECT 'account\n' || name, kind || '\n' || epoch, 0"      \
        " FROM account_terms"                                                  \
        " UNION ALL SELECT 'bucket\n' || name, owner, 0 FROM bucket"           \
        " UNION ALL SELECT 'group\n' || name, policy, 0 FROM user_group"       \
        " UNION ALL SELECT 'key\n' || id, user || '\n' || secret || '\n' ||"   \
        " ifnull(terms, ''), 0 FROM access_key LEFT JOIN key_terms USING (id)" \
        " UNION ALL SELECT 'member\n' || user_group || '\n' || user, '', 0"    \
        " FROM group_member"                                                   \
        " UNION ALL SELECT 'setting\n' || name || '\n' || owner || '\n' ||"    \
        " kind, value, 0 FROM bucket_config JOIN bucket b ON b.id = bucket"    \
        " UNION ALL SELECT 'user\n' || name, policy, 0 FROM user ORDER BY 1")

int meta_site_items(struct meta *m, struct site_items *out, struct err *err)
{
    return read_items(meta_query(meta_first(m), err, STORED), true, out);
}

int meta_site_has(struct meta *m, const char *name, bool *has, struct err *err)
{
    struct query q = meta_query(
        meta_first(m), err,
        SQL("SELECT 1 FROM site_item WHERE name = ?1 AND length(value) > 0",
            STRING(name)));

    *has = query_next(&q);
    return query_close(&q);
}

int meta_site_is_later(struct meta *m, const struct site_item *item, bool *is,
                       struct err *err)
{
    struct query q =
        meta_query(meta_first(m), err,
                   SQL("SELECT 1 FROM site_item WHERE name = ?1 AND stamp > ?2",
                       STRING(item->name), U64(item->stamp)));

    *is = query_next(&q);
    return query_close(&q);
}

int meta_site_present(struct meta *m, struct site_items *out, struct err *err)
{
    return read_items(meta_query(meta_first(m), err, PRESENT), false, out);
}

int meta_site_read(struct meta_db *db, struct site_items *stored,
                   struct site_items *present, struct err *err)
{
    int rc = read_items(sql_open(db, err, STORED), true, stored);

    if (rc != 0) {
        return rc;
    }
    return read_items(sql_open(db, err, PRESENT), false, present);
}

int meta_site_fact(struct meta *m, const char *name, struct site_items *out,
                   struct err *err)
{
    struct query q =
        meta_query(meta_first(m), err,
                   SQL("SELECT stamp, revoked FROM revocation WHERE name = ?1",
                       STRING(name)));

    if (query_next(&q)) {
        revocation_make(name, column_u64(q.row, 0), column_u64(q.row, 1) != 0,
                        out);
    }
    return query_close(&q);
}

int meta_site_merge_facts(struct meta *m, const struct site_items *facts,
                          struct err *err)
{
    struct buf encoded = {0};
    int rc = 0;

    for (size_t i = 0; i < facts->count && rc == 0; i++) {
        site_item_encode(&facts->list[i], &encoded);
        if (encoded.len >= BATCH_BYTES || i + 1 == facts->count) {
            rc = PROPOSE(m, err, REVOCATIONS_MERGE,
                         .encoded = bytes_of_buf(&encoded));
            buf_free(&encoded);
        }
    }
    return rc;
}
