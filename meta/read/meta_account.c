#include "meta/read/meta_account.h"

#include <stdio.h>
#include <string.h>

#include "meta/db/query.h"
#include "meta/read/meta_internal.h"

int meta_account_local(struct meta *m, const char *name,
                       struct meta_account *out, struct err *err)
{
    struct meta_db *db;
    struct query q;
    bool found;
    int rc = meta_readers_take(meta_readers_of(m), &db, err);

    *out = (struct meta_account){.epoch = 0};
    if (rc != 0) {
        return rc;
    }
    q = query_open(db, err,
                   "SELECT kind, epoch FROM account_terms WHERE name = ?1");
    bind_text(q.row, 1, name, strlen(name));
    found = query_next(&q);
    if (found) {
        out->kind = (enum meta_account_kind)column_u64(q.row, 0);
        out->epoch = column_u64(q.row, 1);
    }
    rc = query_close(&q);
    meta_read_end(m, db);
    return rc != 0 || found ? rc : ERR_NOT_FOUND;
}

int meta_account_bucket(struct meta *m, const char *name,
                        char out[META_BUCKET_MAX + 1], struct err *err)
{
    struct meta_db *db;
    struct query q;
    int rc = meta_readers_take(meta_readers_of(m), &db, err);

    if (rc != 0) {
        return rc;
    }
    q = query_open(db, err, "SELECT name FROM bucket WHERE owner = ?1 LIMIT 1");
    bind_text(q.row, 1, name, strlen(name));
    snprintf(out, META_BUCKET_MAX + 1, "%s",
             query_next(&q) ? (const char *)sqlite3_column_text(q.row, 0) : "");
    rc = query_close(&q);
    meta_read_end(m, db);
    return rc;
}

int meta_accounts_undecided(struct meta *m, size_t max, struct buf *names,
                            size_t *count, struct err *err)
{
    struct meta_db *db;
    struct query q;
    int rc = meta_readers_take(meta_readers_of(m), &db, err);

    if (rc != 0) {
        return rc;
    }
    q = query_open(db, err,
                   "SELECT name FROM user LEFT JOIN account_terms USING (name)"
                   " WHERE instr(name, '/') = 0 AND ifnull(kind, 0) = 0"
                   " AND (length(policy) > 0 OR EXISTS"
                   " (SELECT 1 FROM group_member WHERE user = name))"
                   " ORDER BY name");
    for (*count = 0; query_next(&q); (*count)++) {
        if (*count < max) {
            buf_printf(names, "%s%s", *count > 0 ? ", " : "",
                       (const char *)sqlite3_column_text(q.row, 0));
        }
    }
    rc = query_close(&q);
    meta_read_end(m, db);
    return rc;
}
