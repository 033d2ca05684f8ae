#include "meta/tables/users/meta_account.h"

#include <string.h>

#include "meta/read/meta_internal.h"
#include "meta/tables/users/meta_user.h"

int meta_account_local(struct meta *m, const char *name,
                       struct meta_account *out, struct err *err)
{
    struct query q = meta_query_as(
        m, READ_LOCAL, err,
        SQL("SELECT kind, epoch FROM account_terms WHERE name = ?1",
            STRING(name)));
    bool found;
    int rc;

    *out = (struct meta_account){.epoch = 0};
    rc = QUERY_ROW(q, &found, TO(out->kind), TO(out->epoch));
    return rc != 0 || found ? rc : ERR_NOT_FOUND;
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

int meta_account_rows(struct meta *m, struct meta_user **out, size_t *count,
                      struct err *err)
{
    struct query q = meta_query_as(
        m, READ_LOCAL, err, SQL("SELECT name, created, policy FROM user"));

    return QUERY_ROWS(q, meta_user_row, meta_user_drop, out, count);
}

/* JSON can also spell the word with escapes. */
int meta_account_denials(struct meta *m,
                         void (*fn)(void *arg, const char *holder,
                                    const char *name, const char *stored),
                         void *arg, struct err *err)
{
    struct query q = meta_query_as(
        m, READ_LOCAL, err,
        SQL("SELECT * FROM (SELECT 'user' AS holder, name, policy FROM user"
            " UNION ALL SELECT 'group', name, policy FROM user_group"
            " UNION ALL SELECT ?2, user, terms"
            " FROM key_terms JOIN access_key USING (id)"
            " UNION ALL SELECT 'bucket', name, value"
            " FROM bucket JOIN bucket_config ON bucket = id AND kind = ?1)"
            " WHERE instr(policy, 'Deny') OR instr(policy, '\\u00')"
            " OR (instr(policy, '\"imported\":')"
            " AND NOT instr(policy, '\"imported-parts\":'))"
            " OR (holder = 'bucket' AND length(policy) > 0)",
            U64(META_CONFIG_POLICY), STRING(META_HELD_BY_KEY)));

    while (query_next(&q)) {
        fn(arg, (const char *)sqlite3_column_text(q.row, 0),
           (const char *)sqlite3_column_text(q.row, 1),
           (const char *)sqlite3_column_text(q.row, 2));
    }
    return query_close(&q);
}
