/* query.h: runs an SQL statement that is needed too seldom to keep it prepared.
 *
 *     struct query q = query_open(db, err, "SELECT a FROM t WHERE b = ?1");
 *     bind_u64(q.row, 1, b);
 *     while (query_next(&q)) {
 *         use(column_u64(q.row, 0));
 *     }
 *     return query_close(&q);
 *
 * The first error is kept and returned by query_close, so the steps in between
 * need no checks.
 *
 * Threads: as the connection's.
 */
#ifndef GODWIT_META_QUERY_H
#define GODWIT_META_QUERY_H

#include "meta/db/meta_db.h"

struct query {
    struct meta_db *db;
    sqlite3_stmt *row;
    int status;
    struct err *err;
};

struct query query_open(struct meta_db *db, struct err *err, const char *sql);
/* Returns false after the last row, and after an error. */
bool query_next(struct query *q);
int query_close(struct query *q);
/* Executes the statement to its end, and closes it. */
int query_run(struct query *q);

/* Sets *@out to the first column of the first row of @sql, or to 0 if there is
 * no row. */
int query_number(struct meta_db *db, const char *sql, uint64_t *out,
                 struct err *err);

#endif
