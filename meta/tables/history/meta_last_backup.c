#include "meta/tables/history/meta_last_backup.h"

#include "base/buf.h"
#include "meta/propose.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/history/command_backup.h"

/* The first partition comes last, so its row shows that all have one. */
int meta_last_backup_set(struct meta *m, const struct meta_backup_mark *mark,
                         struct err *err)
{
    int rc = 0;

    for (unsigned i = meta_partitions(m); i-- > 0 && rc == 0;) {
        rc = PROPOSE(meta_partition(m, i), err, BACKUP_MADE,
                     .entry = mark->entries[i], .made_ms = mark->made_ms);
    }
    return rc;
}

int meta_last_backup_begin(struct meta *m, uint64_t assumed_ms, struct err *err)
{
    struct query q = meta_query(
        m, err, SQL("SELECT (SELECT one FROM backup), buckets FROM state"));
    uint64_t begun = 0, buckets = 0;
    int rc = QUERY_ROW(q, NULL, TO(begun), TO(buckets));

    if (rc != 0 || begun != 0) {
        return rc;
    }
    return meta_last_backup_set(
        m, &(struct meta_backup_mark){.made_ms = buckets > 0 ? assumed_ms : 0},
        err);
}

int meta_last_backup_spoiled(struct meta *m, unsigned *causes, struct err *err)
{
    unsigned all = 0;
    int rc = 0;

    for (unsigned i = 0; i < meta_partitions(m) && rc == 0; i++) {
        uint64_t own;
        rc = query_number(
            meta_query(meta_partition(m, i), err,
                       SQL("SELECT sum(1 << cause) FROM spoiled, backup"
                           " WHERE made > 0 AND spoiled.entry > backup.entry")),
            &own);
        all |= (unsigned)own;
    }
    *causes = rc == 0 ? all : *causes;
    return rc;
}

int meta_last_backup_restored(struct meta_db *db, uint64_t made_ms,
                              struct err *err)
{
    return sql_run(
        db, err,
        SQL("UPDATE backup SET made = ?1, entry = (SELECT applied FROM state)",
            U64(made_ms)));
}
