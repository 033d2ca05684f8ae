#include "meta/db/lookup.h"

#include "meta/db/meta_sql.h"

struct query lookup_bucket(struct meta_db *db, struct err *err,
                           const void *name, size_t len)
{
    return sql_open(
        db, err,
        SQL("SELECT id, flags, due, shared FROM bucket WHERE name = ?1",
            TEXT_OF(name, len)));
}

struct query lookup_config(struct meta_db *db, struct err *err, uint64_t bucket,
                           unsigned kind)
{
    return sql_open(
        db, err,
        SQL("SELECT value FROM bucket_config WHERE bucket = ?1 AND kind = ?2",
            U64(bucket), U64(kind)));
}

struct query lookup_layout(struct meta_db *db, struct err *err)
{
    return sql_open(
        db, err,
        SQL("SELECT epoch, content FROM layout ORDER BY epoch DESC LIMIT 1"));
}

int lookup_lowest_format(struct meta_db *db, struct err *err, uint64_t *format)
{
    return sql_number(db, err, format,
                      SQL("SELECT min(format) FROM server WHERE state <> 2"));
}

int lookup_passed(struct meta_db *db, struct err *err, uint64_t timeline,
                  uint64_t index, uint64_t *out)
{
    return sql_number(db, err, out,
                      SQL(META_SQL_PASSED, U64(timeline), U64(index)));
}

#define VERSION_IN(table)                                                 \
    "SELECT size, etag, modified, body, attrs, seq, flags, lock, retain," \
    " tags, name, id FROM " table " WHERE bucket = ?1 AND key = ?2"

/* The column version of the table version is always 0. It dates from the time
 * before the table history. */
struct query lookup_version(struct meta_db *db, struct err *err,
                            enum version_lookup which, uint64_t bucket,
                            const void *key, size_t len, uint64_t value)
{
    const struct sql_value b = U64(bucket), k = BLOB_OF(key, len);

    switch (which) {
        case LOOKUP_CURRENT:
            return sql_open(
                db, err, SQL(VERSION_IN("version") " AND version = 0", b, k));
        case LOOKUP_NEWEST:
            return sql_open(
                db, err,
                SQL(VERSION_IN("history") " ORDER BY seq DESC LIMIT 1", b, k));
        case LOOKUP_NULL:
            return sql_open(
                db, err,
                SQL(VERSION_IN("history") " AND (flags & 1) <> 0", b, k));
        case LOOKUP_NUMBER:
            return sql_open(
                db, err,
                SQL(VERSION_IN("history") " AND seq = ?3", b, k, U64(value)));
        default:
            return sql_open(
                db, err,
                SQL(VERSION_IN(
                        "history INDEXED BY history_named") " AND name = ?3 "
                                                            "AND name <> 0",
                    b, k, U64(value)));
    }
}

struct query lookup_body(struct meta_db *db, struct err *err, uint64_t body)
{
    return sql_open(
        db, err,
        SQL("SELECT kind, parts, content FROM body WHERE id = ?1", U64(body)));
}

struct query lookup_parts(struct meta_db *db, struct err *err, uint64_t body,
                          uint32_t after, uint32_t max)
{
    return sql_open(db, err,
                    SQL("SELECT kind, content, number FROM part WHERE body = ?1"
                        " AND number > ?2 ORDER BY number LIMIT ?3",
                        U64(body), U64(after), U64(max)));
}

int lookup_is_away(struct meta_db *db, struct err *err, uint64_t body,
                   bool *away)
{
    return sql_has(
        db, err, away,
        SQL("SELECT 1 FROM (SELECT kind, content FROM body WHERE id = ?1"
            " UNION ALL SELECT kind, content FROM part WHERE body = ?1)"
            " WHERE kind = 2 AND " META_SQL_IS_AWAY " LIMIT 1",
            U64(body)));
}

#define REPLICA_AT                                                   \
    "SELECT site, origin, version, tags, hold, removed FROM replica" \
    " WHERE bucket = ?1 AND key = ?2 AND modified = ?3"

struct query lookup_replica(struct meta_db *db, struct err *err,
                            uint64_t bucket, uint64_t key, uint64_t modified_ms,
                            uint64_t site, uint64_t origin)
{
    return sql_open(
        db, err,
        SQL(REPLICA_AT " AND site = ?4 AND origin = ?5", U64(bucket), U64(key),
            U64(modified_ms), U64(site), U64(origin)));
}

struct query lookup_replica_of(struct meta_db *db, struct err *err,
                               uint64_t bucket, uint64_t key,
                               uint64_t modified_ms, uint64_t version)
{
    return sql_open(db, err,
                    SQL(REPLICA_AT " AND version = ?4", U64(bucket), U64(key),
                        U64(modified_ms), U64(version)));
}

int lookup_is_gone(struct meta_db *db, struct err *err, uint64_t bucket,
                   uint64_t key, uint64_t version, uint64_t modified_ms,
                   bool *gone)
{
    /* Version 1 is the null version. */
    return sql_has(db, err, gone,
                   SQL("SELECT 1 FROM gone WHERE bucket = ?1 AND key = ?2"
                       " AND version = ?3 AND (version <> 1 OR time >= ?4)",
                       U64(bucket), U64(key), U64(version), U64(modified_ms)));
}
