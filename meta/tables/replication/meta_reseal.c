#include "meta/tables/replication/meta_reseal.h"

#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "meta/db/lookup.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/replication/command_link.h"

int meta_reseals_owed(struct meta *m, const char *bucket, const char *prefix,
                      bool with_parked, uint64_t *count, struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf end = {};

    buf_printf(&end, "%s\xff", prefix); /* UTF-8 has no such byte */
    return meta_sum(
        m, false, err, count,
        SQL("SELECT count(*) FROM bucket b CROSS JOIN owed o WHERE b.name = ?1"
            " AND o.bucket IN (b.id, b.id + (1 << 62)) AND o.key >= ?2"
            " AND o.key < ?3 AND version < 1 << 62 AND what & ?4"
            " AND (?5 OR +next NOT BETWEEN 1 << 62 AND 9223372036854775806)",
            STRING(bucket), STRING_BLOB(prefix), BLOB_OF(end.data, end.len),
            U64(META_OWED_RESEALED), U64(with_parked)));
}

/* Sets *@number to the number here of the replica @r, or to 0 if the table
 * "replica" has none. */
static int read_number(struct meta *m, const char *bucket, const char *key,
                       const struct command_replica *r, uint64_t *number,
                       struct err *err)
{
    struct meta *one = meta_at_key(m, bucket, key);
    struct meta_db *db;
    uint64_t id;
    int rc = meta_read_begin_in(one, false, bucket, &db, &id, err);

    if (rc != 0) {
        return rc;
    }
    struct query q =
        lookup_replica(db, err, id, command_replica_key(key, strlen(key)),
                       r->modified_ms, r->site, r->origin);

    *number = query_next(&q) ? column_u64(q.row, 2) : 0;
    rc = query_close(&q);
    meta_read_end(one, db);
    return rc;
}

/* A version has no row if it was made here, or has come by another route. */
int meta_replica_get(struct meta *m, const char *bucket, const char *key,
                     const struct command_replica *r, struct meta_object *out,
                     struct err *err)
{
    struct meta_object o = {};
    uint64_t which;
    int rc = read_number(m, bucket, key, r, &which, err);

    if (rc != 0) {
        return rc;
    }
    if (which == 0 && r->site == r->here) {
        which = r->origin;
    }
    if (which == 0) {
        which = r->name;
    } else if (which != META_VERSION_NULL) {
        which |= META_VERSION_NUMBER;
    }
    rc = which != 0 ? meta_version_get(m, bucket, key, which, false, &o, err)
                    : ERR_NO_VERSION;
    if (rc == 0 && o.modified_ms == r->modified_ms) {
        *out = o;
        return 0;
    }
    meta_object_free(&o);
    return rc == 0 || rc == ERR_NO_KEY || rc == ERR_NO_VERSION
               ? err_set(err, ERR_NO_VERSION, "the version is not here")
               : rc;
}
