#include "meta/tables/keys/meta_shares.h"

#include "base/buf.h"
#include "meta/db/meta_era.h"
#include "meta/propose.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/keys/command_shares.h"
#include "meta/tables/registry/command_cluster.h"

#define ERA_SHIFT 20 /* a million rounds for each millisecond between eras */

int meta_shares_round(struct meta *m, uint64_t *out, unsigned *drives,
                      struct err *err)
{
    struct meta_db *db = NULL;
    uint64_t era = 0;
    int rc = meta_readers_take(meta_readers_of(m), &db, err);

    rc = rc == 0 ? meta_era_get(db->sqlite, &era, err) : rc;
    if (rc == 0) {
        struct query q =
            sql_open(db, err,
                     SQL("SELECT ifnull((SELECT renewals FROM key_shares), 0)"
                         " + (SELECT count(*) FROM drive WHERE state = ?1),"
                         " (SELECT count(*) FROM drive d JOIN server s ON s.id "
                         "= d.server WHERE d.state <> ?1 AND s.state <> ?2 AND "
                         "roles & ?3)",
                         U64(META_DRIVE_REMOVED), U64(META_SERVER_REMOVED),
                         U64(META_SERVER_GATEWAY | META_SERVER_META)));
        if (query_next(&q)) {
            *out = (era << ERA_SHIFT) + column_u64(q.row, 0);
            *drives = (unsigned)column_u64(q.row, 1);
        }
        rc = query_close(&q);
    }
    meta_read_end(m, db);
    return rc;
}

int meta_shares_renew(struct meta *m, struct err *err)
{
    return PROPOSE(meta_first(m), err, SHARES_RENEW, 0);
}
