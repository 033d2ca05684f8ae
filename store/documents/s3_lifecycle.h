/* s3_lifecycle.h: computes when lifecycle rules expire or move objects.
 *
 * The rules come from the bucket's <LifecycleConfiguration>. Given the rules
 * and an object or upload, these pure functions return when it is due and by
 * which rule. Times are cluster times. As on AWS, they are rounded up to the
 * next midnight (UTC), so nothing expires early.
 *
 * When several rules match, the earliest time decides.
 *
 * Source: AWS S3 User Guide, "Managing the lifecycle of objects",
 * "Lifecycle configuration elements", "Expiring objects", "Setting lifecycle
 * configuration to abort multipart uploads"; PutBucketLifecycleConfiguration.
 * Threads: any; rules belong to their caller.
 */
#ifndef GODWIT_STORE_S3_LIFECYCLE_H
#define GODWIT_STORE_S3_LIFECYCLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "store/documents/s3_error.h"
#include "store/documents/s3_tags.h"

struct buf;
struct err;

#define S3_LIFECYCLE_RULES_MAX 1000
#define S3_LIFECYCLE_ID_MAX 255
#define S3_LIFECYCLE_CLASS_MAX 63
#define S3_LIFECYCLE_NEVER UINT64_MAX

/* A transition to another storage class. It has an effect only if that
 * class is defined (store/objects/storage_class.h). */
struct s3_transition {
    bool noncurrent;
    uint32_t days, newer; /* @newer is NewerNoncurrentVersions */
    uint64_t date_ms;
    bool has_date;
    char class[S3_LIFECYCLE_CLASS_MAX + 1];
};

struct s3_lifecycle_rule {
    char *id; /* generated if none was sent */
    bool enabled;
    bool old_form; /* <Prefix> in the rule, not in a filter */

    /* The filter: */
    char *prefix; /* NULL: none was sent */
    struct s3_tags tags;
    bool has_greater, has_less;
    uint64_t greater_than, less_than;

    /* The actions; 0 or false means none. */
    uint32_t days;
    uint64_t date_ms;
    bool has_date, expired_marker, has_expired_marker;
    uint32_t noncurrent_days;
    uint32_t newer_noncurrent; /* noncurrent versions to keep */
    uint32_t abort_days;
    size_t transition_count;
    struct s3_transition *transitions;
};
struct s3_lifecycle {
    size_t count;
    struct s3_lifecycle_rule *rules;
};

/* Parses the rules; free them with s3_lifecycle_free. Returns S3_OK, or an S3
 * error with its message in @err. */
enum s3_error s3_lifecycle_read(const void *p, size_t len,
                                struct s3_lifecycle *out, struct err *err);
void s3_lifecycle_free(struct s3_lifecycle *l);
void s3_lifecycle_write(const struct s3_lifecycle *l, struct buf *out);

struct s3_lifecycle_object {
    const char *key;
    uint64_t size_bytes;
    uint64_t modified_ms;
    const struct s3_tags *tags; /* NULL: none */
};

/* Each of the following returns when its subject is due, or S3_LIFECYCLE_NEVER.
 * It sets *@rule to the deciding rule, unless @rule is NULL. */

/* Returns when the current version of a key expires. */
uint64_t s3_lifecycle_current(const struct s3_lifecycle *l,
                              const struct s3_lifecycle_object *o,
                              const struct s3_lifecycle_rule **rule);
/* Returns when a version expires that became noncurrent at @since_ms and has
 * @newer newer noncurrent versions. */
uint64_t s3_lifecycle_noncurrent(const struct s3_lifecycle *l,
                                 const struct s3_lifecycle_object *o,
                                 uint64_t since_ms, size_t newer,
                                 const struct s3_lifecycle_rule **rule);
/* Returns when a delete marker expires that is the only version of its key. */
uint64_t s3_lifecycle_marker(const struct s3_lifecycle *l, const char *key,
                             uint64_t modified_ms,
                             const struct s3_lifecycle_rule **rule);
/* Returns when an upload that began at @begun_ms is aborted. */
uint64_t s3_lifecycle_upload(const struct s3_lifecycle *l, const char *key,
                             uint64_t begun_ms,
                             const struct s3_lifecycle_rule **rule);

/* Calls @fn with the class and the due time of each transition that applies to
 * a version. If the version is @noncurrent, @since_ms and @newer are as in
 * s3_lifecycle_noncurrent. */
void s3_lifecycle_transitions(
    const struct s3_lifecycle *l, const struct s3_lifecycle_object *o,
    bool noncurrent, uint64_t since_ms, size_t newer,
    void (*fn)(void *arg, const char *class, uint64_t due_ms), void *arg);
/* Returns the first midnight that is more than @days after @time_ms. */
uint64_t s3_lifecycle_days_after(uint64_t time_ms, uint32_t days);

/* Returns true if a storage class can be called @name. */
bool s3_lifecycle_is_class_name(const char *name);
/* Returns true if AWS has transitions to a class called @name. */
bool s3_lifecycle_is_aws_class(const char *name);

/* Returns true if any rule makes versions expire. */
bool s3_lifecycle_ends(const struct s3_lifecycle *l);

/* Returns true if any rule filters on tags. */
bool s3_lifecycle_needs_tags(const struct s3_lifecycle *l);

#endif
