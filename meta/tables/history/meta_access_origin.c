#include "meta/tables/history/meta_access_origin.h"

#include "meta/db/query.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/history/command_doubt.h"

/* The row of bucket_config for the bucket 0 (docs/internals/DISK.md). */
#define KIND "1001"
#define SELECT                                                                \
    SQL("SELECT value FROM bucket_config, doubt WHERE bucket = 0"             \
        " AND bucket_config.kind = " KIND " AND drive = ?1 AND NOT resolved", \
        U64(DOUBT_OF_CATALOGUE))

static int read_row(struct query q, enum access_origin *out)
{
    uint8_t stored = ACCESS_IS_CURRENT;

    if (query_next(&q)) {
        stored = ACCESS_IS_UNPROVEN;
        column_fixed(q.row, 0, &stored, sizeof stored);
    }
    *out = stored <= ACCESS_IS_HELD ? stored : ACCESS_IS_UNPROVEN;
    return query_close(&q);
}

int meta_access_origin(struct meta *m, enum access_origin *out, struct err *err)
{
    return read_row(meta_query_as(meta_first(m), true, err, SELECT), out);
}

int meta_access_origin_read(struct meta_db *db, enum access_origin *out,
                            struct err *err)
{
    return read_row(sql_open(db, err, SELECT), out);
}

int meta_access_origin_write(struct meta_db *db, enum access_origin origin,
                             struct err *err)
{
    if (origin == ACCESS_IS_CURRENT) {
        return sql_run(
            db, err,
            SQL("DELETE FROM bucket_config WHERE bucket = 0 AND kind = " KIND));
    }
    return sql_run(
        db, err,
        SQL("INSERT OR REPLACE INTO bucket_config VALUES (0, " KIND ", ?1)",
            BLOB_OF(&origin, sizeof origin)));
}
