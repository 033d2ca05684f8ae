#include "meta/read/meta_attrs.h"

#include "base/err.h"
#include "meta/db/meta_sql.h"
#include "meta/read/meta_internal.h"

static const char count_sql[] =
    "SELECT (SELECT count(*) FROM version WHERE instr(attrs, ?1))"
    " + (SELECT count(*) FROM history WHERE instr(attrs, ?1))"
    " + (SELECT count(*) FROM upload WHERE instr(attrs, ?1))";

static int add_partition(struct meta *m, const void *bytes, size_t len,
                         uint64_t *count, struct err *err)
{
    struct meta_db *db;
    sqlite3_stmt *s = NULL;
    int rc = meta_read_begin(m, &db, err);

    if (rc != 0) {
        return rc;
    }
    if (sqlite3_prepare_v2(db->sqlite, count_sql, -1, &s, NULL) != SQLITE_OK) {
        rc = err_set(err, ERR_IO, "cannot count the objects: %s",
                     sqlite3_errmsg(db->sqlite));
    } else {
        bind_bytes(s, 1, bytes, len);
        *count += meta_read_step(db, s, &rc, err) == 1 ? column_u64(s, 0) : 0;
    }
    sqlite3_finalize(s);
    meta_read_end(m, db);
    return rc;
}

int meta_attrs_count(struct meta *m, const void *bytes, size_t len,
                     uint64_t *count, struct err *err)
{
    int rc = 0;

    *count = 0;
    for (unsigned i = 0; i < meta_partitions(m) && rc == 0; i++) {
        rc = add_partition(meta_partition(m, i), bytes, len, count, err);
    }
    return rc;
}
