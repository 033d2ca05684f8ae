/* command_bucket.h: commands on buckets and their configuration.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_BUCKET_H
#define GODWIT_META_COMMAND_BUCKET_H

#include "meta/command/command.h"

/* Creates a bucket. Fails with ERR_BUCKET_EXISTS. */
struct command_bucket_create {
    struct command_bytes bucket, owner;
    uint64_t time_ms;
};
FIELD_LIST(bucket_create, FIELD_BUCKET(bucket),
           FIELD_TEXT(owner, 0, META_KEY_MAX, .role = AS_OWNER),
           FIELD_TIME(time_ms))

/* Deletes a bucket. Fails with ERR_NO_BUCKET, or with ERR_BUCKET_NOT_EMPTY if
 * it has objects or uploads in progress. */
struct command_bucket_delete {
    struct command_bytes bucket;
};
FIELD_LIST(bucket_delete, FIELD_BUCKET(bucket))

/* Sets one kind of configuration of a bucket. An empty @value removes the
 * configuration, but VERSIONING and OBJECT_LOCK cannot be removed. A
 * NOTIFICATION value starts with event rules (event.h), and a REPLICATION value
 * names a remote store (command_link.h).
 *
 * The command fails with:
 * - ERR_NO_BUCKET if there is no such bucket;
 * - ERR_NOT_FOUND if the value names an unknown event target or remote store;
 * - ERR_BUCKET_STATE if the bucket would have Object Lock or replication
 *   without versioning. */
struct command_bucket_config {
    struct command_bytes bucket, value;
    enum meta_config_kind kind;
};
uint32_t command_bucket_config_format(const void *command);
FIELD_LIST(bucket_config, FIELD_BUCKET(bucket),
           FIELD_U8(kind, 1, META_CONFIG_END - 1),
           FIELD_BLOB(value, 0, META_CONFIG_MAX, .role = AS_VALUE),
           FIELD_WHOLE("value", .format = command_bucket_config_format))

/* ---- partitions: partition.h ----
 * Each partition except the first holds a "shadow" of every bucket: a copy of
 * settings such as versioning and Object Lock. */

enum meta_shadow_state {
    /* The bucket does not exist. */
    META_SHADOW_GONE,
    META_SHADOW_OPEN, /* the bucket exists */
    /* The bucket is being deleted. If the bucket is empty in this partition,
     * the partition keeps it empty by refusing requests for it with
     * ERR_BUSY. */
    META_SHADOW_CLOSED,
    META_SHADOW_STATES
};
/* Updates a shadow, also from the options (struct command_more), to @revision,
 * and fails with ERR_PRECONDITION if the partition already has a newer
 * revision.
 *
 * Two values of @state are used to delete a bucket, and both check that the
 * bucket is empty in this partition. If it is not empty, META_SHADOW_CLOSED
 * reports that by returning 1 in the answer's @body, and META_SHADOW_GONE fails
 * with ERR_BUCKET_NOT_EMPTY. */
struct command_bucket_shadow {
    struct command_bytes bucket;
    uint64_t revision;
    enum meta_shadow_state state;
    uint8_t flags;       /* BUCKET_* of meta_db.h */
    const uint8_t *lock; /* OBJECT_LOCK's value, or NULL */
};
FIELD_LIST(bucket_shadow, FIELD_BUCKET(bucket), FIELD_U64(revision, FIELD_ANY),
           FIELD_U8(state, 0, META_SHADOW_STATES - 1),
           FIELD_U8(flags, 0, UINT8_MAX),
           FIELD_DIGEST(lock, META_LOCK_CONFIG, .optional = true))

/* Takes or releases a bucket's deletion lock, which the first partition stores.
 * The lock allows only one deletion of the bucket at a time.
 *
 * If @ticket is 0, the command takes the lock, and the answer's @body is a new
 * ticket that identifies the lock's holder. The command fails with ERR_BUSY if
 * the lock is already taken.
 *
 * If @ticket is not 0, the command releases the lock that was taken with that
 * ticket. Releasing the lock twice is harmless. */
struct command_bucket_close {
    struct command_bytes bucket;
    uint64_t ticket;
};
FIELD_LIST(bucket_close, FIELD_BUCKET(bucket), FIELD_U64(ticket, FIELD_ANY))

#endif
