/* public_read.h: the statement of a bucket policy that lets anyone download.
 *
 * It is recognised by what it says, whatever its Sid: it allows everyone
 * s3:GetObject on all objects of the bucket, without a condition, and nothing
 * else. A @policy is a policy's text, or NULL if the bucket has none.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_PUBLIC_READ_H
#define GODWIT_STORE_PUBLIC_READ_H

#include <stdbool.h>

struct buf;
struct err;

struct public_read {
    bool on;        /* the policy has the statement */
    bool any_owner; /* with IAM_SID_ANY_OWNER (policy/iam.h) */
    bool otherwise; /* another statement allows everyone something */
};

int public_read_of(const char *bucket, const char *policy,
                   struct public_read *out, struct err *err);

enum public_reach {
    PUBLIC_NOTHING,
    PUBLIC_OWN_OBJECTS, /* as release 0.4.0 wrote the statement */
    PUBLIC_ALL_OBJECTS,
};

/* Writes @policy to the empty @out, without the statement, or with one that has
 * at least @reach. All else keeps its bytes. It writes nothing if no statement
 * is left. */
int public_read_set(const char *bucket, const char *policy,
                    enum public_reach reach, struct buf *out, struct err *err);

#endif
