#include "meta/tables/users/meta_account.h"

#include <stdio.h>
#include <string.h>

#include "meta/read/meta_internal.h"

int meta_account_local(struct meta *m, const char *name,
                       struct meta_account *out, struct err *err)
{
    struct query q = meta_query_as(
        m, READ_LOCAL, err,
        SQL("SELECT kind, epoch FROM account_terms WHERE name = ?1",
            STRING(name)));
    bool found = query_next(&q);

    *out = (struct meta_account){.epoch = 0};
    if (found) {
        out->kind = (enum meta_account_kind)column_u64(q.row, 0);
        out->epoch = column_u64(q.row, 1);
    }
    return query_close(&q) != 0 || found ? q.status : ERR_NOT_FOUND;
}

int meta_account_bucket(struct meta *m, const char *name,
                        char out[META_BUCKET_MAX + 1], struct err *err)
{
    struct query q = meta_query_as(
        m, READ_LOCAL, err,
        SQL("SELECT name FROM bucket WHERE owner = ?1 LIMIT 1", STRING(name)));

    out[0] = '\0';
    if (query_next(&q)) {
        column_text(q.row, 0, out, META_BUCKET_MAX);
    }
    return query_close(&q);
}

int meta_accounts_undecided(struct meta *m, size_t max, struct buf *names,
                            size_t *count, struct err *err)
{
    struct query q = meta_query_as(
        m, READ_LOCAL, err,
        SQL("SELECT name FROM user LEFT JOIN account_terms USING (name)"
            " WHERE instr(name, '/') = 0 AND ifnull(kind, 0) = 0"
            " AND (length(policy) > 0 OR EXISTS"
            " (SELECT 1 FROM group_member WHERE user = name))"
            " ORDER BY name"));

    for (*count = 0; query_next(&q); (*count)++) {
        if (*count < max) {
            buf_printf(names, "%s%s", *count > 0 ? ", " : "",
                       (const char *)sqlite3_column_text(q.row, 0));
        }
    }
    return query_close(&q);
}
