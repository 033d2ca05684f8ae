/* public_read.h: the statement of a bucket policy that lets anyone download.
 *
 * It is recognised by what it says, whatever its Sid: it allows everyone
 * s3:GetObject on all objects of the bucket, without a condition, and nothing
 * else. A @policy is a policy's text, or NULL if the bucket has none.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_CLI_PUBLIC_READ_H
#define GODWIT_CLI_PUBLIC_READ_H

#include <stdbool.h>

struct buf;
struct err;

struct public_read {
    bool on;        /* the policy has the statement */
    bool otherwise; /* another statement allows everyone something */
};

int public_read_of(const char *bucket, const char *policy,
                   struct public_read *out, struct err *err);

/* Writes @policy with or without the statement to the empty @out. All else
 * keeps its bytes. It writes nothing if no statement is left. */
int public_read_set(const char *bucket, const char *policy, bool on,
                    struct buf *out, struct err *err);

#endif
