/* class_plan.h: decides where the bytes of a version belong.
 *
 * A version belongs to the storage class that it was uploaded with. Once
 * lifecycle transitions are due, it belongs to the target class of the latest
 * due transition. There are three exceptions:
 *
 * - A lifecycle rule never moves a version from a remote (another S3 store) to
 *   a class on the drives.
 * - A version stays on the drives that its bucket uses by default if the
 *   version is small, if the bucket is restricted to some zones, or if the
 *   target class is undefined or being emptied.
 * - A version under Object Lock retention or a legal hold is not stored at a
 *   remote, because a remote could lose it.
 *
 * Three attributes of the version (s3_attrs.h), called its *marks*, record its
 * state:
 *
 *     x-amz-storage-class   the class that clients see
 *     godwit-placed         the class that has its bytes, or "*" while its
 *                           parts are in different places
 *     godwit-restore        "asked DAYS", or "until MS" once it is restored
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_CLASS_PLAN_H
#define GODWIT_STORE_CLASS_PLAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/tables/events/event.h"
#include "store/documents/s3_lifecycle.h"
#include "store/objects/tiering/storage_class.h"

/* Objects smaller than this never move to another storage class, as on AWS,
 * because moving them would cost more than it saves. */
#define CLASS_BYTES_MIN ((uint64_t)128 << 10)
#define CLASS_MIXED "*"
#define CLASS_RESTORE_ATTR "godwit-restore"
#define CLASS_PLACED_ATTR "godwit-placed"

struct class_marks {
    char shown[META_CLASS_NAME_MAX + 1]; /* "": STANDARD */
    /* The storage class that holds the bytes, or "" if they are on the drives
     * that the bucket uses by default. */
    char placed[META_CLASS_NAME_MAX + 1];
    /* While a restore is in progress, the number of days that were requested.
     * Otherwise 0. */
    uint32_t restore_days;
    /* When the restored copy expires, or 0 if there is no restored copy. */
    uint64_t restored_ms;
};

void class_marks_read(const void *attrs, size_t len, struct class_marks *out);
/* Copies the attribute list @attrs to the empty buffer @out. In the copy, the
 * three attributes that record the storage class and the restore state are set
 * from @marks. */
void class_marks_write(const void *attrs, size_t len,
                       const struct class_marks *marks, struct buf *out);

/* Returns true if S3 sends an event notification when a version's storage class
 * attributes change from @before to @after. *@type is then set to the type of
 * the event. */
bool class_marks_event(const struct class_marks *before,
                       const struct class_marks *after, enum event_type *type);

struct class_facts {
    struct s3_lifecycle_object object;
    struct class_marks marks;
    bool is_latest;
    /* For a noncurrent version, the time at which it became noncurrent. */
    uint64_t since_ms;
    /* For a noncurrent version, how many noncurrent versions are newer. */
    size_t newer;
    bool resident; /* the bucket's data is restricted to some zones */
    /* When the version's retention ends. It is 0 if there is no retention, and
     * S3_LIFECYCLE_NEVER under a legal hold. */
    uint64_t kept_ms;
};

enum class_action {
    CLASS_STAY,
    /* Move all of the version's bytes to the planned storage class (the field
     * @to of struct class_plan). */
    CLASS_MOVE,
    CLASS_RESTORE, /* copy the bytes from the remote to the drives */
    CLASS_EXPIRE,  /* remove the restored copy */
};

struct class_plan {
    enum class_action action;
    /* The storage class that should hold the version's bytes. NULL means that
     * the bytes should be on the drives that the bucket uses by default. */
    const struct storage_class *to;
    /* The version's storage class attributes, as they will be after the
     * action. */
    struct class_marks marks;
    /* If the action is CLASS_STAY, this field says when class_plan should be
     * called for the version again. It may be S3_LIFECYCLE_NEVER. */
    uint64_t again_ms;
    uint64_t due_ms; /* since when it belongs to @to; 0 if it always has */
};

void class_plan(const struct classes *all, const struct s3_lifecycle *rules,
                const struct class_facts *f, uint64_t now_ms,
                struct class_plan *out);

#endif
