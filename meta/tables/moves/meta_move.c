#include "meta/tables/moves/meta_move.h"

#include <string.h>
#include <sys/param.h>

#include "meta/propose.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/moves/command_move.h"
#include "meta/tables/replication/command_link.h"

int meta_move_watch(struct meta *m, const char *bucket, bool on,
                    struct err *err)
{
    struct buf command = {0};
    int rc = 0;

    COMMAND(&command, MOVE_WATCH, .bucket = bytes_of(bucket), .on = on);
    for (unsigned i = 0; rc == 0 && i < meta_partitions(m);) {
        struct meta_proposal p = {0};
        rc = meta_propose_wait(meta_partition(m, i), &command, &p, err);
        i += p.body == 0;
    }
    buf_free(&command);
    return rc;
}

/* Returns true if the table replica says that a client removed the version. */
static int was_removed(struct meta_db *db, uint64_t bucket, uint64_t key,
                       uint64_t which, uint64_t modified_ms, bool *removed,
                       struct err *err)
{
    struct query q = lookup_replica(db, err, bucket, key, modified_ms,
                                    REPLICA_SITE_FOREIGN, which);

    *removed = query_next(&q) && column_u64(q.row, 5) != 0 &&
               column_u64(q.row, 3) != META_MOVE_WITHDRAWN;
    return query_close(&q);
}

int meta_move_is_gone(struct meta *m, const char *bucket, const char *key,
                      uint64_t which, uint64_t modified_ms, bool *gone,
                      struct err *err)
{
    struct meta *one = meta_at_key(m, bucket, key);
    struct meta_db *db;
    uint64_t id, hash = command_replica_key(key, strlen(key));
    int rc = meta_read_begin_in(one, false, bucket, &db, &id, err);

    if (rc != 0) {
        return rc;
    }
    rc = lookup_is_gone(db, err, id, hash, which, modified_ms, gone);
    if (rc == 0 && !*gone) {
        rc = was_removed(db, id, hash, which, modified_ms, gone, err);
    }
    meta_read_end(one, db);
    return rc;
}

int meta_move_last_copy(struct meta *m, const char *bucket, const char *key,
                        struct meta_move_copy *out, struct err *err)
{
    struct meta *one = meta_at_key(m, bucket, key);
    struct meta_db *db;
    struct query q;
    uint64_t id, hash = command_replica_key(key, strlen(key));
    int rc = meta_read_begin_in(one, false, bucket, &db, &id, err);

    if (rc != 0) {
        return rc;
    }
    *out = (struct meta_move_copy){.found = false};
    q = sql_open(db, err,
                 SQL("SELECT modified, removed FROM replica WHERE bucket = ?1"
                     " AND key = ?2 AND site = ?3 AND origin = ?4"
                     " ORDER BY modified DESC",
                     U64(id), U64(hash), U64(REPLICA_SITE_FOREIGN),
                     U64(META_VERSION_NULL)));
    rc = QUERY_ROW(q, &out->found, TO(out->modified_ms), TO(out->removed_ms));
    meta_read_end(one, db);
    return rc;
}

int meta_migration_get(struct meta *m, const char *remote,
                       struct meta_migration *out, struct err *err)
{
    struct query q = meta_query_as(
        m, false, err,
        SQL("SELECT stage, time, url FROM migration WHERE remote = ?1",
            TEXT(bytes_of(remote))));
    uint64_t stage = META_MIGRATION_OPEN;
    bool found;
    int rc;

    *out = (struct meta_migration){.stage = META_MIGRATION_OPEN};
    rc = QUERY_ROW(q, &found, TO(stage), TO(out->time_ms), TO(out->url));
    out->stage = (enum meta_migration_stage)MIN(stage, META_MIGRATION_COMPLETE);
    return rc;
}

int meta_migration_set(struct meta *m, const char *remote, const char *url,
                       enum meta_migration_stage stage, uint64_t time_ms,
                       struct err *err)
{
    return PROPOSE(m, err, MIGRATION_SET, .remote = bytes_of(remote),
                   .url = bytes_of(url), .stage = stage, .time_ms = time_ms);
}
