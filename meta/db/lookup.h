/* lookup.h: the rows that several files look up.
 *
 * Most functions return an open query (query.h), and name its columns.
 *
 * Threads: as the connection's.
 */
#ifndef GODWIT_META_LOOKUP_H
#define GODWIT_META_LOOKUP_H

#include "meta/db/query.h"

/* id, flags, due, shared */
struct query lookup_bucket(struct meta_db *db, struct err *err,
                           const void *name, size_t len);
/* value */
struct query lookup_config(struct meta_db *db, struct err *err, uint64_t bucket,
                           unsigned kind);
/* epoch, content */
struct query lookup_layout(struct meta_db *db, struct err *err);

/* Reads the lowest format among the living servers; 0 without a cluster. */
int lookup_lowest_format(struct meta_db *db, struct err *err, uint64_t *format);

/* Sets *@out to the first timeline that META_SQL_PASSED returns, or to 0. */
int lookup_passed(struct meta_db *db, struct err *err, uint64_t timeline,
                  uint64_t index, uint64_t *out);

/* Which row of a key lookup_version returns. */
enum version_lookup {
    LOOKUP_CURRENT, /* the one in the table version; the others are history */
    LOOKUP_NEWEST,
    LOOKUP_NULL,
    LOOKUP_NUMBER, /* the one whose column seq is @value */
    LOOKUP_NAME,   /* the one whose column name is @value */
};
/* VERSION_COLUMN_* */
struct query lookup_version(struct meta_db *db, struct err *err,
                            enum version_lookup which, uint64_t bucket,
                            const void *key, size_t len, uint64_t value);

/* kind, parts, content */
struct query lookup_body(struct meta_db *db, struct err *err, uint64_t body);
/* kind, content, number: of up to @max parts above the number @after. */
struct query lookup_parts(struct meta_db *db, struct err *err, uint64_t body,
                          uint32_t after, uint32_t max);
/* Finds out whether any bytes of @body are stored at a remote. */
int lookup_is_away(struct meta_db *db, struct err *err, uint64_t body,
                   bool *away);

/* In the following, @key is a command_replica_key. */

/* site, origin, version, tags, hold, removed: of the version that @site knows
 * as @origin, or of the one that has the number @version here. */
struct query lookup_replica(struct meta_db *db, struct err *err,
                            uint64_t bucket, uint64_t key, uint64_t modified_ms,
                            uint64_t site, uint64_t origin);
struct query lookup_replica_of(struct meta_db *db, struct err *err,
                               uint64_t bucket, uint64_t key,
                               uint64_t modified_ms, uint64_t version);
/* Finds out whether the table gone records the deletion of a version. */
int lookup_is_gone(struct meta_db *db, struct err *err, uint64_t bucket,
                   uint64_t key, uint64_t version, uint64_t modified_ms,
                   bool *gone);

#endif
