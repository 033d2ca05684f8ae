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
    sqlite3_stmt *q = meta_db_stmt(db, STMT_USAGE_OF);
    int step;

    bind_text(q, 1, subject->p, subject->len);
    while ((step = sqlite3_step(q)) == SQLITE_ROW) {
        for (int i = 0; i < META_QUOTAS; i++) {
            share.used[i] = meta_amount_add(share.used[i], column_u64(q, i));
        }
    }
    if (step != SQLITE_DONE) {
        return meta_db_error(db, "usage", err);
    }
    meta_db_done(db, STMT_USAGE_OF);
    q = meta_db_stmt(db, STMT_ALLOWANCE_GET);
    bind_text(q, 1, subject->p, subject->len);
    step = sqlite3_step(q);
    if (step == SQLITE_ROW) {
        for (int i = 0; i < META_QUOTAS; i++) {
            share.allowed[i] = column_u64(q, i);
        }
        share.turn = column_u64(q, META_QUOTAS);
    } else if (step != SQLITE_DONE) {
        return meta_db_error(db, "allowance", err);
    }
    meta_db_done(db, STMT_ALLOWANCE_GET);
    *out = share;
    return 0;
}
