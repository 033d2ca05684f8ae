#include "meta/tables/replication/meta_mend.h"

#include <string.h>

#include "base/err.h"
#include "crypto/requests/sigv4.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/replication/command_link.h"
#include "meta/tables/replication/command_mend.h"

#define OF_KEY " WHERE bucket = ?1 AND key = ?2"
#define OWED_OF_KEY \
    "SELECT 1 FROM owed WHERE bucket IN (?1, ?1 + (1 << 62)) AND key = ?2"

static int read_traits(struct meta_db *db, uint64_t bucket,
                       const struct meta_list_entry *e, struct meta_traits *out,
                       struct err *err)
{
    struct query q =
        sql_open(db, err,
                 SQL("SELECT *, EXISTS (" OWED_OF_KEY "),"
                     " EXISTS (SELECT 1 FROM replica WHERE bucket = ?1"
                     " AND key = ?4 AND modified = ?5 AND tags <> 0) FROM ("
                     "SELECT flags, lock, length(tags) FROM version" OF_KEY
                     " AND seq = ?3 UNION ALL "
                     "SELECT flags, lock, length(tags) FROM history" OF_KEY
                     " AND seq = ?3)",
                     U64(bucket), STRING_BLOB(e->name), U64(e->order),
                     U64(command_replica_key(e->name, strlen(e->name))),
                     U64(e->modified_ms)));

    *out = (struct meta_traits){.gone = !query_next(&q)};
    if (!out->gone) {
        uint64_t flags = column_u64(q.row, 0);
        out->expiry = (flags & VERSION_IS_EXPIRY) != 0;
        /* A version from another store never gets the flag. */
        out->stamped =
            (flags & VERSION_IS_STAMPED) != 0 || column_u64(q.row, 4) != 0;
        out->weakened = (flags & VERSION_IS_WEAKENED) != 0;
        out->lacking = (flags & VERSION_IS_LACKING) != 0;
        out->unsent = (flags & VERSION_IS_UNSENT) != 0;
        out->moved = (flags & VERSION_IS_MOVED) != 0;
        out->locked = column_u64(q.row, 1) != META_LOCK_NONE ||
                      (flags & (VERSION_HELD | VERSION_HOLD_SAID |
                                VERSION_HAS_RULE_LOCK)) != 0;
        out->tagged = column_u64(q.row, 2) > 0;
        out->key_owed = column_u64(q.row, 3) != 0;
    }
    return query_close(&q);
}

int meta_traits_of(struct meta *m, const char *bucket,
                   const struct meta_list_entry *e, struct meta_traits *out,
                   struct err *err)
{
    struct meta *one = meta_at_key(m, bucket, e->name);
    struct meta_db *db;
    uint64_t id;
    int rc = meta_read_begin_in(one, READ_LOCAL, bucket, &db, &id, err);

    if (rc == 0) {
        rc = read_traits(db, id, e, out, err);
        meta_read_end(one, db);
    }
    return rc;
}

/* ---- the fate of a version ---- */

struct evidence {
    /* From its row in the table "replica". */
    bool arrived;
    uint64_t removed_ms;

    bool skipped; /* its number is one that a restore has skipped */
    bool removal_owed;
    uint64_t first_removed_ms; /* of the bucket's rows; 0: it has none */
};

static int read_evidence(struct meta_db *db, uint64_t bucket, const char *key,
                         const struct command_replica *r, struct evidence *out,
                         struct err *err)
{
    struct query q = sql_open(
        db, err,
        SQL("SELECT r.version <> 0, r.removed,"
            " EXISTS (SELECT 1 FROM skipped WHERE low <= ?6 AND ?6 < high),"
            " EXISTS (" OWED_OF_KEY " AND version >= (1 << 62)),"
            " (SELECT min(removed) FROM replica INDEXED BY replica_removed"
            " WHERE bucket = ?1 AND removed > 0)"
            " FROM (SELECT 1) LEFT JOIN replica r ON r.bucket = ?1"
            " AND r.key = ?3 AND r.modified = ?4"
            " AND r.site = ?5 AND r.origin = ?6",
            U64(bucket), STRING_BLOB(key),
            U64(command_replica_key(key, strlen(key))), U64(r->modified_ms),
            U64(r->site), U64(r->origin)));

    return QUERY_ROW(q, NULL, TO(out->arrived), TO(out->removed_ms),
                     TO(out->skipped), TO(out->removal_owed),
                     TO(out->first_removed_ms));
}

/* Removals are forgotten oldest first, and only when a new one is recorded. */
static bool may_be_forgotten(const struct evidence *e, uint64_t modified_ms,
                             uint64_t now_ms)
{
    return e->first_removed_ms != 0 &&
           modified_ms + META_REMEMBER_MS < now_ms + SIGV4_SKEW_MAX_MS &&
           modified_ms < e->first_removed_ms + SIGV4_SKEW_MAX_MS;
}

/* The removal of a version that was made here leaves no row. Such a version was
 * removed unless it was made in a part of history that a restore has lost. */
static enum meta_fate fate_by(const struct evidence *e,
                              const struct command_replica *r, uint64_t now_ms)
{
    if (e->removed_ms == META_REMOVED_FOR_EVER) {
        return META_FATE_SURELY_ERASED;
    }
    if (e->arrived && e->removed_ms == 0) {
        return META_FATE_PRESENT;
    }
    if (e->arrived || (r->site == r->here && !e->skipped)) {
        return e->removal_owed ? META_FATE_REMOVING : META_FATE_REMOVED;
    }
    return may_be_forgotten(e, r->modified_ms, now_ms) ? META_FATE_FORGOTTEN
                                                       : META_FATE_MISSING;
}

/* A version has no row if it was made here, or has come by another route. */
static int is_here(struct meta *m, const char *bucket, const char *key,
                   const struct command_replica *r, bool *is, struct err *err)
{
    uint64_t which = r->site != r->here ? r->name
                     : r->origin == META_VERSION_NULL
                         ? r->origin
                         : r->origin | META_VERSION_NUMBER;
    struct meta_object o = {0};
    int rc = which != 0
                 ? meta_version_get(m, bucket, key, which, false, &o, err)
                 : ERR_NO_VERSION;

    *is = rc == 0 && o.modified_ms == r->modified_ms;
    meta_object_free(&o);
    return rc == ERR_NO_VERSION || rc == ERR_NO_KEY ? 0 : rc;
}

int meta_fate_of(struct meta *m, const char *bucket, const char *key,
                 const struct command_replica *r, enum meta_fate *out,
                 struct err *err)
{
    struct meta *one = meta_at_key(m, bucket, key);
    struct evidence evidence = {.arrived = false};
    struct meta_db *db;
    uint64_t id;
    bool here;
    int rc = is_here(m, bucket, key, r, &here, err);

    if (rc == 0 && here) {
        *out = META_FATE_PRESENT;
        return 0;
    }
    rc = rc == 0 ? meta_read_begin_in(one, false, bucket, &db, &id, err) : rc;
    if (rc == 0) {
        rc = read_evidence(db, id, key, r, &evidence, err);
        meta_read_end(one, db);
    }
    if (rc == 0) {
        *out = fate_by(&evidence, r, meta_clock_ms(one));
    }
    return rc;
}
