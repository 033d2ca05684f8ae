/* minio_actions.h: which of MinIO's actions decides each S3 action of Godwit.
 *
 * Source: the answers of MinIO RELEASE.2025-01-20, which
 * tests/interop/minio_policies.py compares with Godwit's.
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_MINIO_ACTIONS_H
#define GODWIT_STORE_MINIO_ACTIONS_H

#include <stdbool.h>
#include <stddef.h>

struct json_node;

enum minio_scope {
    MINIO_ON_BUCKET,
    MINIO_ON_OBJECT,
    /* Godwit checks the action on an object, and MinIO on its bucket. */
    MINIO_ON_OBJECTS_BUCKET,
    MINIO_SCOPES
};

enum minio_trait {
    /* Only an Allow uses the row, and only for incidental checks. */
    MINIO_INCIDENTAL = 1,
    /* Godwit also checks the action incidentally, where MinIO does not. */
    MINIO_ALSO_INCIDENTAL = 2,
    /* MinIO accepts the name in a policy, but it allows nothing there. */
    MINIO_IDLE_NAME = 4,
    /* Only a Deny uses the row. */
    MINIO_DENY_ONLY = 8,
    /* MinIO takes all condition keys for tags from the stored object, */
    MINIO_STORED_TAGS = 16,
    /* or all from the request. */
    MINIO_SENT_TAGS = 32,
    /* MinIO has condition keys for Object Lock that Godwit lacks here. */
    MINIO_LOCK = 64,
};

struct minio_action {
    const char *name; /* in Godwit */
    const char *by;   /* in MinIO */
    enum minio_scope scope;
    unsigned traits; /* of enum minio_trait */
};

/* Returns the @i-th row, or NULL past the last. A name may have several. */
const struct minio_action *minio_actions_row(size_t i);

/* Returns true if a statement of MinIO with these @actions, which are a text or
 * a list of texts, is to allow the action of @row, or to @deny it. */
bool minio_actions_cover(const struct json_node *actions, bool deny,
                         const struct minio_action *row);

/* Returns true if the @action of a statement, which may have wildcards, can
 * mean something in MinIO, AWS's S3 or Godwit. */
bool minio_actions_exist(const char *action);

#endif
