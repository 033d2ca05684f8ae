#include "meta/tables/buckets/meta_residency.h"

#include <stdio.h>
#include <string.h>

#include "meta/db/meta_sql.h"
#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/erasures/command_erase.h"
#include "meta/tables/erasures/meta_purge.h"
#include "policy/store_policy.h"

bool meta_residency_is_due(const char *note, uint32_t realm)
{
    char word[16];
    int len = snprintf(word, sizeof word, META_NOTE_REALM, realm);
    const char *at = note != NULL ? strstr(note, word) : NULL;

    return realm != 0 && (at == NULL || (at[len] != '\0' && at[len] != ' '));
}

static int mark_partition(struct meta *one, bool has_garbage, struct err *err)
{
    struct meta_stats stats;
    uint64_t last;
    /* Its barrier also makes the applied index cover every move. */
    int rc = meta_garbage_last(one, &last, err);

    if (rc == 0 && has_garbage && last != 0) {
        rc = PROPOSE(one, err, ERASE_CLEAN, .server = META_ERASE_MOVED_GARBAGE,
                     .upto = last);
    }
    if (rc != 0) {
        return rc;
    }
    meta_stats(one, &stats);
    return PROPOSE(one, err, ERASE_CLEAN, .server = META_ERASE_MOVED,
                   .upto = stats.applied_index);
}

int meta_residency_moved(struct meta *m, bool has_garbage, struct err *err)
{
    int rc = 0;

    for (unsigned i = 0; i < meta_partitions(m) && rc == 0; i++) {
        rc = mark_partition(meta_partition(m, i), has_garbage, err);
    }
    return rc;
}

/* Calls @fn for the buckets whose move is due, or with @all for each that has a
 * realm. */
static int each_realm(struct meta *m, bool local, bool all,
                      void (*fn)(void *arg, uint32_t realm), void *arg,
                      struct err *err)
{
    struct query q = meta_query_as(
        meta_first(m), local, err,
        SQL("SELECT p.value, n.value FROM bucket_config p"
            " LEFT JOIN bucket_config n ON n.bucket = p.bucket AND n.kind = ?2"
            " WHERE p.kind = ?1",
            U64(META_CONFIG_STORE_POLICY), U64(META_CONFIG_RECODED)));

    while (query_next(&q)) {
        const struct command_bytes text = column_bytes(q.row, 0);
        const char *note = (const char *)sqlite3_column_text(q.row, 1);
        struct store_policy *p = NULL;

        if (store_policy_read(text.p, text.len, &p, NULL) == 0 &&
            meta_residency_is_due(all ? NULL : note, p->realm)) {
            fn(arg, p->realm);
        }
        store_policy_free(p);
    }
    return query_close(&q);
}

/* The mark is recorded before the note, and so is read after it. Chunks that
 * are kept for backups stay for 8 days, which is too long to count. */
int meta_residency_pending(struct meta *m, bool local,
                           void (*fn)(void *arg, uint32_t realm), void *arg,
                           struct err *err)
{
    uint64_t left = 0;
    int rc = each_realm(m, local, false, fn, arg, err);

    if (rc == 0) {
        rc = meta_sum(m, local, err, &left,
                      SQL("SELECT 1 FROM garbage NOT INDEXED WHERE id <="
                          " (SELECT upto FROM erase_clean WHERE server = ?1)"
                          " AND since < " META_SQL_KEPT " LIMIT 1",
                          U64(META_ERASE_MOVED_GARBAGE)));
    }
    return rc == 0 && left > 0 ? each_realm(m, local, true, fn, arg, err) : rc;
}
