#include "meta/db/query.h"

struct query query_open(struct meta_db *db, struct err *err, const char *sql)
{
    struct query q = {.db = db, .err = err};

    if (sqlite3_prepare_v2(db->sqlite, sql, -1, &q.row, NULL) != SQLITE_OK) {
        q.status = meta_db_error(db, "query", err);
    }
    return q;
}

bool query_next(struct query *q)
{
    int step = q->status == 0 ? sqlite3_step(q->row) : SQLITE_DONE;

    if (step != SQLITE_ROW && step != SQLITE_DONE) {
        q->status = meta_db_error(q->db, "query", q->err);
    }
    return step == SQLITE_ROW;
}

int query_close(struct query *q)
{
    sqlite3_finalize(q->row);
    q->row = NULL;
    return q->status;
}

int query_run(struct query *q)
{
    while (query_next(q)) {
    }
    return query_close(q);
}

int query_number(struct meta_db *db, const char *sql, uint64_t *out,
                 struct err *err)
{
    struct query q = query_open(db, err, sql);

    *out = query_next(&q) ? column_u64(q.row, 0) : 0;
    return query_close(&q);
}
