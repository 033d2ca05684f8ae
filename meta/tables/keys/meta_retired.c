#include "meta/tables/keys/meta_retired.h"

#include "base/wire.h"
#include "meta/db/query.h"
#include "meta/read/meta_internal.h"

/* The row of bucket_config for the bucket 0 (docs/internals/DISK.md). */
#define KIND "1000"
#define ROTATION "ifnull((SELECT entry FROM root_key), 0)"

enum { ROTATION_AT = 8, VALUE_BYTES = 16 };

#define SELECT                    \
    SQL("SELECT value, " ROTATION \
        " FROM bucket_config"     \
        " WHERE bucket = 0 AND kind = " KIND)

static int read_row(struct query q, uint64_t *out)
{
    *out = 0;
    if (query_next(&q)) {
        const struct command_bytes value = column_bytes(q.row, 0);
        if (value.len == VALUE_BYTES &&
            load_u64(value.p + ROTATION_AT) == column_u64(q.row, 1)) {
            *out = load_u64(value.p);
        }
    }
    return query_close(&q);
}

int meta_retired_ms(struct meta *m, uint64_t *out, struct err *err)
{
    return read_row(meta_query_as(m, true, err, SELECT), out);
}

int meta_retired_read(struct meta_db *db, uint64_t *out, struct err *err)
{
    return read_row(sql_open(db, err, SELECT), out);
}

int meta_retired_write(struct meta_db *db, uint64_t retired_ms, struct err *err)
{
    uint8_t value[VALUE_BYTES];
    uint64_t rotation = 0;
    int rc = sql_number(db, err, &rotation, SQL("SELECT " ROTATION));

    if (rc != 0) {
        return rc;
    }
    store_u64(value, retired_ms);
    store_u64(value + ROTATION_AT, rotation);
    return sql_run(
        db, err,
        SQL("INSERT OR REPLACE INTO bucket_config VALUES (0, " KIND ", ?1)",
            BLOB_OF(value, sizeof value)));
}
