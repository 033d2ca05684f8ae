/* minio_lifecycle.h: picks the lifecycle rules of another store that can be
 * used in this one. MinIO has some that S3 lacks.
 *
 * A rule is taken whole or not at all, so nothing expires here that would not
 * have expired there.
 *
 * Source: MinIO's package internal/bucket/lifecycle.
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_MINIO_LIFECYCLE_H
#define GODWIT_STORE_MINIO_LIFECYCLE_H

#include <stdbool.h>

struct buf;
struct err;

struct minio_lifecycle_choice {
    /* Returns true if this store has defined the storage class @name. */
    bool (*has_class)(void *arg, const char *name);
    /* Is told of each rule that is left out. @id may be "". */
    void (*leave_out)(void *arg, const char *id, const char *why);
    void *arg;
};

/* Appends a <LifecycleConfiguration> with the usable rules of @document to
 * @out, or nothing if it has none. Returns ERR_BAD_INPUT if @document is no
 * such configuration. */
int minio_lifecycle_pick(const char *document,
                         const struct minio_lifecycle_choice *choice,
                         struct buf *out, struct err *err);

#endif
