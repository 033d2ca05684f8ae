/* command_usage.h: commands that count what buckets hold, and limit it.
 *
 * A limit has a subject: the name of a bucket, or "account/" followed by a
 * bucket owner. The first partition stores the limits. Apply never reads them,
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
/* One command counts at most this many rows, because other commands must wait
 * while it runs. */
#define META_COUNT_ROWS_MAX 10000
/* The counting position is set to this value once all buckets are counted. */
#define META_ALL_COUNTED ((uint64_t)INT64_MAX)

/* The counters of a bucket. */
enum meta_count {
    META_COUNT_BYTES,        /* bytes of all versions and open uploads */
    META_COUNT_OBJECTS,      /* current versions and open uploads */
    META_COUNT_VERSIONS,     /* all versions except delete markers */
    META_COUNT_MARKERS,      /* delete markers */
    META_COUNT_UPLOADS,      /* open uploads */
    META_COUNT_UPLOAD_BYTES, /* bytes of their parts */
    META_COUNTS
};

/* The limits that a subject can have. A value of 0 means no limit. */
enum meta_limit_kind {
    META_LIMIT_BYTES = META_COUNT_BYTES,
    META_LIMIT_OBJECTS = META_COUNT_OBJECTS,
    META_LIMIT_WARN,     /* warning threshold, in percent of either quota */
    META_LIMIT_REQUESTS, /* per second */
    META_LIMIT_UPLOAD,   /* bytes per second */
    META_LIMIT_DOWNLOAD, /* bytes per second */
    META_LIMIT_KINDS
};
/* The names of the limits in the admin API and the audit log. */
extern const char *const meta_limit_names[META_LIMIT_KINDS];
/* The number of limits that are quotas: bytes and objects. They come first in
 * both enums above. */
#define META_QUOTAS 2
#define META_UNLIMITED ((uint64_t)INT64_MAX) /* as an allowance */
#define META_LIMIT_KEEP UINT64_MAX           /* in LIMIT_SET: no change */

/* Counts the usage of about @rows more existing rows (1..META_COUNT_ROWS_MAX)
 * in one partition. From then on, every change to a counted key updates the
 * counts. The answer's body is 1 once all rows are counted. After the first
 * such command, older releases, which do not count usage, refuse to open the
 * database. */
void command_usage_count(struct buf *out, uint32_t rows);

/* Changes the limits of @subject. Fails with ERR_NO_BUCKET, or with
 * ERR_BAD_INPUT if it sets META_LIMIT_WARN without a limit on bytes or
 * objects. */
void command_limit_set(struct buf *out, const char *subject,
                       const uint64_t value[META_LIMIT_KINDS],
                       uint64_t time_ms);

/* Begins @turn (meta/meta_limit.h) in one partition, by lowering the allowance
 * of @subject to at most @amount. It answers with the new allowance, or with
 * the usage if that is higher: the bytes are in the answer's @body, and the
 * objects in its @version. Fails with ERR_NO_BUCKET, or with ERR_PRECONDITION
 * if this turn or a later one has already begun. */
void command_allowance_lower(struct buf *out, const char *subject,
                             uint64_t turn, const uint64_t amount[META_QUOTAS]);
/* Ends @turn by setting the allowance to @amount. Fails with ERR_NO_BUCKET, or
 * ERR_PRECONDITION if another turn has begun since. */
void command_allowance_set(struct buf *out, const char *subject, uint64_t turn,
                           const uint64_t amount[META_QUOTAS]);

/* Makes the OBJECT_PUT at offset @start of @out atomically replace an open
 * upload of its key; it fails with ERR_NO_UPLOAD if there is none. Call this
 * after command_add_more. */
void command_add_upload(struct buf *out, size_t start,
                        const uint8_t upload[META_UPLOAD_ID]);

/* Returns value number @i of a decoded LIMIT_SET or ALLOWANCE_*. */
uint64_t command_amount(const struct command *c, unsigned i);

/* A command that would exceed an allowance fails with ERR_QUOTA. The answer's
 * @version then encodes how much the command needs: a number of bytes, and at
 * most one object. */
uint64_t command_need_pack(const uint64_t need[META_QUOTAS]);
void command_need_unpack(uint64_t version, uint64_t need[META_QUOTAS]);

#endif
