#include "meta/db/meta_share.h"

#include "meta/db/query.h"

uint64_t meta_amount_add(uint64_t a, uint64_t b)
{
    return a >= META_UNLIMITED || b >= META_UNLIMITED - a ? META_UNLIMITED
                                                          : a + b;
}

int meta_share_on(struct meta_db *db, const struct command_bytes *subject,
                  struct meta_share *out, struct err *err)
{
    struct meta_share share = {.allowed = {META_UNLIMITED, META_UNLIMITED}};
    struct query q =
        sql_open(db, err,
                 SQL("SELECT bytes, objects FROM bucket b"
                     " JOIN usage ON bucket = b.id WHERE name = ?1 UNION ALL"
                     " SELECT bytes, objects FROM bucket b"
                     " JOIN usage ON bucket = b.id WHERE owner = substr(?1, 9)"
                     " AND substr(?1, 1, 8) = 'account/'",
                     TEXT(*subject)));
    int rc;

    while (query_next(&q)) {
        for (int i = 0; i < META_QUOTAS; i++) {
            share.used[i] =
                meta_amount_add(share.used[i], column_u64(q.row, i));
        }
    }
    if (query_close(&q) != 0) {
        return q.status;
    }
    q = sql_open(
        db, err,
        SQL("SELECT bytes, objects, turn FROM allowance WHERE subject = ?1",
            TEXT(*subject)));
    rc = QUERY_ROW(q, NULL, TO(share.allowed[0]), TO(share.allowed[1]),
                   TO(share.turn));
    if (rc == 0) {
        *out = share;
    }
    return rc;
}
