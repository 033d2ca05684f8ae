/* s3_abilities.h: asks a store what one of its buckets can keep.
 *
 * Only a clear answer shows a lack. A request that the access key may not make
 * shows nothing.
 *
 * Source: AWS S3 API Reference, GetBucketVersioning, GetObjectLockConfiguration
 * and GetObjectTagging.
 * Threads: the rules of s3_client.h apply.
 */
#ifndef GODWIT_CLIENT_S3_ABILITIES_H
#define GODWIT_CLIENT_S3_ABILITIES_H

#include <stdbool.h>

struct err;
struct s3_client;

/* A set of these flags says what a bucket is known to lack. The values are
 * stored in the record of a remote. */
enum s3_lack {
    S3_LACKS_VERSIONS = 1, /* it has only the current object of each key */
    S3_LACKS_LOCKS = 2,
    S3_LACKS_TAGS = 4,
};

enum s3_versioning_state {
    S3_VERSIONS_UNKNOWN, /* the document is not about versioning */
    S3_VERSIONS_NEVER,
    S3_VERSIONS_ENABLED,
    S3_VERSIONS_SUSPENDED,
};
/* Parses the answer to GetBucketVersioning, which may be NULL. */
enum s3_versioning_state s3_abilities_versioning(const char *document);
/* Returns true if the answer to GetObjectLockConfiguration enables it. */
bool s3_abilities_has_lock(const char *document);

/* Makes one request for each flag in @which, and sets *@lacks to those that
 * hold. It writes nothing, and fails only if the store gives no answer. */
int s3_abilities_probe(struct s3_client *c, const char *bucket, unsigned which,
                       unsigned *lacks, struct err *err);

/* Returns true if the answers to @c so far come from a store that may keep what
 * is deleted, where no listing shows it. Google Cloud Storage does so for seven
 * days by default, and S3 has no request for that setting. */
bool s3_abilities_may_soft_delete(const struct s3_client *c);

#endif
