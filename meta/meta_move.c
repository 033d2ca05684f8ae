#include "meta/meta_move.h"

#include <string.h>

#include "meta/command/command_link.h"
#include "meta/command/command_move.h"
#include "meta/read/meta_internal.h"

int meta_move_watch(struct meta *m, const char *bucket, bool on,
                    struct err *err)
{
    struct buf command = {0};
    int rc = 0;

    command_move_watch(&command, bucket, on);
    for (unsigned i = 0; rc == 0 && i < meta_partitions(m);) {
        struct meta_proposal p = {0};
        rc = meta_propose_wait(meta_partition(m, i), &command, &p, err);
        i += p.body == 0;
    }
    buf_free(&command);
    return rc;
}

int meta_move_is_gone(struct meta *m, const char *bucket, const char *key,
                      uint64_t which, uint64_t modified_ms, bool *gone,
                      struct err *err)
{
    struct meta_db *db;
    uint64_t id;
    int rc;

    m = meta_at_key(m, bucket, key);
    rc = meta_read_begin(m, &db, err);
    if (rc != 0) {
        return rc;
    }
    rc = meta_read_bucket(db, bucket, &id, err);
    if (rc == 0) {
        sqlite3_stmt *s = meta_db_stmt(db, STMT_GONE_GET);
        bind_u64(s, 1, id);
        bind_u64(s, 2, command_replica_key(key, strlen(key)));
        bind_u64(s, 3, which);
        bind_u64(s, 4, modified_ms);
        *gone = meta_read_step(db, s, &rc, err) == 1;
        meta_db_done(db, STMT_GONE_GET);
    }
    meta_read_end(m, db);
    return rc;
}
