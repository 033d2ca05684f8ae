/* meta_undone.c: finds the readings that a restore has lost, and that are still
 * missing. meta/restore/undone.h records them. */
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/err.h"
#include "base/number.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/devices/meta_device.h"

struct gap {
    char *key; /* of the lost object, or NULL if that is not known */
    uint64_t low_ms, high_ms;
};

/* A stale or unreadable copy only leaves the gap reported. */
static bool is_filled(struct meta *m, const char *bucket, const struct gap *g)
{
    struct query q;
    bool found;

    if (g->key == NULL) {
        return false;
    }
    q = meta_query_as(
        meta_at_key(m, bucket, g->key), READ_LOCAL, NULL,
        SQL("SELECT 1 FROM version WHERE key = CAST(?2 AS BLOB) AND size > 0"
            " AND bucket = (SELECT id FROM bucket WHERE name = ?1)",
            STRING(bucket), STRING(g->key)));
    found = query_next(&q);
    return query_close(&q) == 0 && found;
}

static struct gap gap_of(sqlite3_stmt *row)
{
    struct gap g = {meta_column_text(row, 0), column_u64(row, 1),
                    column_u64(row, 2)};
    size_t len = strlen(g.key);

    if (len > 0 && g.key[len - 1] == '\n') {
        g.key[len - 1] = '\0';
    } else {
        free(g.key);
        g.key = NULL;
    }
    return g;
}

int meta_undone(struct meta *m, const char *bucket, const char *prefix,
                uint64_t ms[2], struct err *err)
{
    struct query q = meta_query(
        meta_first(m), err,
        SQL("SELECT substr(place, length(?1) + 2), low, high FROM undone WHERE"
            " high >= ?3 AND low <= ?4 AND (instr(place, ?1 || '/' || ?2) = 1"
            " OR instr(?1 || '/' || ?2, place) = 1)",
            STRING(bucket), STRING(prefix), U64(ms[0]), U64(ms[1])));
    uint64_t low_ms = UINT64_MAX, high_ms = 0;
    struct gap *gaps = NULL;
    size_t count = 0;
    int rc;

    /* The connection goes back first, because each lookup needs one too. */
    while (query_next(&q)) {
        gaps = array_grow(gaps, count, sizeof *gaps);
        gaps[count++] = gap_of(q.row);
    }
    rc = query_close(&q);
    for (size_t i = 0; i < count; i++) {
        if (rc == 0 && !is_filled(m, bucket, &gaps[i])) {
            low_ms = smaller_u64(low_ms, gaps[i].low_ms);
            high_ms = larger_u64(high_ms, gaps[i].high_ms);
        }
        free(gaps[i].key);
    }
    free(gaps);
    if (rc != 0) {
        return rc;
    }
    if (low_ms == UINT64_MAX) {
        return err_set(err, ERR_NOT_FOUND, "no such readings are missing");
    }
    ms[0] = larger_u64(ms[0], low_ms);
    ms[1] = smaller_u64(ms[1], high_ms);
    return 0;
}
