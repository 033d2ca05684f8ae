/* command_usage.h: commands that count what buckets hold, and limit it.
 *
 * A limit has a subject: the name of a bucket, or "account/" and the owner of
 * buckets. The first partition keeps the limits. Apply does not read them,
 * because no command spans partitions: it enforces the *allowance* that each
 * partition has for the subject. meta/meta_limit.h keeps the sum of the
 * allowances within the limit.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_USAGE_H
#define GODWIT_META_COMMAND_USAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/command/command.h"

struct buf;

#define META_ACCOUNT_PREFIX "account/"
#define META_SUBJECT_MAX (sizeof META_ACCOUNT_PREFIX - 1 + META_USER_MAX)
#define META_COUNT_ROWS_MAX 10000 /* nothing else is applied meanwhile */
/* The bucket that the count has reached when it is complete. */
#define META_ALL_COUNTED ((uint64_t)INT64_MAX)

/* What is counted of a bucket. */
enum meta_count {
    META_COUNT_BYTES,        /* of all versions and of parts of open uploads */
    META_COUNT_OBJECTS,      /* current versions and open uploads */
    META_COUNT_VERSIONS,     /* current or not, without delete markers */
    META_COUNT_MARKERS,      /* delete markers */
    META_COUNT_UPLOADS,      /* open uploads */
    META_COUNT_UPLOAD_BYTES, /* of their parts */
    META_COUNTS
};

/* What a subject can be limited in. 0 means no limit. */
enum meta_limit_kind {
    META_LIMIT_BYTES = META_COUNT_BYTES,
    META_LIMIT_OBJECTS = META_COUNT_OBJECTS,
    META_LIMIT_WARN,     /* percent of the two above */
    META_LIMIT_REQUESTS, /* a second */
    META_LIMIT_UPLOAD,   /* bytes a second */
    META_LIMIT_DOWNLOAD, /* bytes a second */
    META_LIMIT_KINDS
};
/* What the admin API and the audit log call them. */
extern const char *const meta_limit_names[META_LIMIT_KINDS];
/* Apply enforces the first two limits against the first two counts. */
#define META_QUOTAS 2
#define META_UNLIMITED ((uint64_t)INT64_MAX) /* as an allowance */
#define META_LIMIT_KEEP UINT64_MAX           /* in LIMIT_SET: no change */

/* Counts about @rows more rows (1..META_COUNT_ROWS_MAX) of one partition. Apply
 * keeps the counts of all keys up to the last one that was counted. The
 * answer's body is 1 once everything is counted. From the first such command
 * on, programs that do not count refuse to open the database. */
void command_usage_count(struct buf *out, uint32_t rows);

/* Changes the limits of @subject. ERR_NO_BUCKET; ERR_BAD_INPUT: it sets
 * META_LIMIT_WARN, but neither bytes nor objects are limited. */
void command_limit_set(struct buf *out, const char *subject,
                       const uint64_t value[META_LIMIT_KINDS],
                       uint64_t time_ms);

/* Begins @turn in one partition: lowers the allowance of @subject to @amount
 * where it is higher. The answer's body and version are the bytes and objects
 * that the partition may now hold, or holds if that is more. ERR_PRECONDITION:
 * this turn or a later one has begun. ERR_NO_BUCKET. */
void command_allowance_lower(struct buf *out, const char *subject,
                             uint64_t turn, const uint64_t amount[META_QUOTAS]);
/* Ends @turn: sets the allowance to @amount. ERR_PRECONDITION: another turn has
 * begun since. ERR_NO_BUCKET. */
void command_allowance_set(struct buf *out, const char *subject, uint64_t turn,
                           const uint64_t amount[META_QUOTAS]);

/* Makes the OBJECT_PUT that begins at @start of @out take the place of an open
 * upload of its key, which ends in the same step. ERR_NO_UPLOAD. Call it after
 * command_add_more. */
void command_add_upload(struct buf *out, size_t start,
                        const uint8_t upload[META_UPLOAD_ID]);

/* Returns value number @i of a decoded LIMIT_SET or ALLOWANCE_*. */
uint64_t command_amount(const struct command *c, unsigned i);

/* A command that would exceed an allowance gets ERR_QUOTA. The version of that
 * answer says by how much the command would grow its bucket: bytes, and one
 * object at most. */
uint64_t command_need_pack(const uint64_t need[META_QUOTAS]);
void command_need_unpack(uint64_t version, uint64_t need[META_QUOTAS]);

#endif
