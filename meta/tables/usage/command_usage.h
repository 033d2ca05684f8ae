/* command_usage.h: commands that count and limit the usage of buckets.
 *
 * A limit applies to a *subject*, which is a bucket or an account. A subject is
 * named either by the bucket's name, or by "account/" followed by the name of a
 * bucket owner. The first partition stores the limits. A command sees only the
 * usage in its own partition, so it cannot be checked against the whole limit.
 * Instead each partition gets a share of the limit, called its *allowance*, and
 * refuses commands that would exceed that share. meta/tables/usage/meta_limit.h
 * keeps the sum of the allowances within the limit.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_USAGE_H
#define GODWIT_META_COMMAND_USAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/command/command.h"

#define META_ACCOUNT_PREFIX "account/"
#define META_SUBJECT_MAX (sizeof META_ACCOUNT_PREFIX - 1 + META_USER_MAX)
/* One command counts at most this many rows, because other commands must wait
 * while it runs. */
#define META_COUNT_ROWS_MAX 10000
/* A one-time scan counts the existing objects, bucket by bucket
 * (USAGE_COUNT). The catalogue stores the id of the bucket that the
 * scan has reached. Once all buckets have been counted, the catalogue stores
 * this value in place of a bucket id. */
#define META_ALL_COUNTED ((uint64_t)INT64_MAX)

/* The counters of a bucket. */
enum meta_count {
    /* Counts the bytes of all object versions and unfinished multipart
     * uploads. */
    META_COUNT_BYTES,
    /* Counts the objects. Each current object version counts as one object, and
     * so does each unfinished multipart upload. */
    META_COUNT_OBJECTS,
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
    META_LIMIT_WARN,     /* percentage of a quota at which to warn */
    META_LIMIT_REQUESTS, /* per second */
    META_LIMIT_UPLOAD,   /* bytes per second */
    META_LIMIT_DOWNLOAD, /* bytes per second */
    META_LIMIT_KINDS
};
/* The names of the limits in the admin API and the audit log. */
extern const char *const meta_limit_names[META_LIMIT_KINDS];
/* The number of limits that are quotas: the limit on bytes and the limit on
 * objects. Bytes and objects are the first two values of both enum meta_count
 * and enum meta_limit_kind. */
#define META_QUOTAS 2
#define META_QUOTAS_BYTES (META_QUOTAS * sizeof(uint64_t))
#define META_LIMITS_BYTES (META_LIMIT_KINDS * sizeof(uint64_t))
#define META_UNLIMITED ((uint64_t)INT64_MAX) /* as an allowance */
#define META_LIMIT_KEEP UINT64_MAX           /* in LIMIT_SET: no change */

/* Takes one step of the one-time scan that adds a partition's existing objects
 * to the usage counters. The step counts about @rows more rows
 * (1..META_COUNT_ROWS_MAX). Once a key has been counted, every change to that
 * key updates the counters. The answer's @body is 1 when all rows have been
 * counted. */
struct command_usage_count {
    uint32_t rows;
};
FIELD_LIST(usage_count, FIELD_U32(rows, 1, META_COUNT_ROWS_MAX))

/* Changes the limits of @subject, which is a bucket or an account. Fails with
 * ERR_NO_BUCKET, or with ERR_BAD_INPUT if the command sets META_LIMIT_WARN
 * although the subject has no limit on bytes or objects. */
struct command_limit_set {
    struct command_bytes subject;
    struct command_bytes values; /* one u64 for each kind */
    uint64_t time_ms;
};
bool command_limits_are_valid(const void *values);
FIELD_LIST(limit_set, FIELD_TEXT(subject, 1, META_SUBJECT_MAX, .role = AS_NAME),
           FIELD_BLOB(values, META_LIMITS_BYTES, META_LIMITS_BYTES,
                      .valid = command_limits_are_valid),
           FIELD_TIME(time_ms))

/* ALLOWANCE_LOWER is the first step in redistributing the quota of @subject
 * among the partitions (meta/tables/usage/meta_limit.h). @turn is the number of
 * this redistribution. The command lowers one partition's share of the quota
 * (its "allowance") to at most @amounts.
 *
 * The answer holds the new allowance or the partition's usage, whichever is
 * higher. The answer's @body is the number of bytes, and its @version is the
 * number of objects. Fails with ERR_NO_BUCKET, or with ERR_PRECONDITION if a
 * redistribution with the number @turn or a higher number has already begun.
 *
 * ALLOWANCE_SET is the second step. It sets the partition's share of the quota
 * (its "allowance") to @amounts. Fails with ERR_NO_BUCKET, or with
 * ERR_PRECONDITION if another redistribution has begun since redistribution
 * number @turn. */
struct command_allowance {
    struct command_bytes subject;
    struct command_bytes amounts; /* one u64 for each quota */
    uint64_t turn;
};
bool command_allowance_is_valid(const void *amounts);
FIELD_LIST(allowance, FIELD_TEXT(subject, 1, META_SUBJECT_MAX, .role = AS_NAME),
           FIELD_BLOB(amounts, META_QUOTAS_BYTES, META_QUOTAS_BYTES,
                      .valid = command_allowance_is_valid),
           FIELD_U64(turn, FIELD_SIGNED))

/* If a command would exceed its partition's share of a quota, it fails with
 * ERR_QUOTA. The amount of quota that the command needs is then returned in the
 * answer's field @version. These two functions encode and decode that amount.
 * The encoding holds a number of bytes, and one bit that says whether the
 * command also increases the object count. */
uint64_t command_need_pack(const uint64_t need[META_QUOTAS]);
void command_need_unpack(uint64_t version, uint64_t need[META_QUOTAS]);

#endif
