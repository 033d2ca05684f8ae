/* command_reseal.h: commands that give a version other bytes in place.
 *
 * The owner of a sealed object (docs/internals/SEAL.md) uses them to change its
 * recipients. The version gets a new body, size, ETag and attrs. It keeps its
 * id, time, place among the versions, tags and locks, so no rule's date moves.
 * There is no event. The old bytes become garbage unless a copy shares them.
 *
 * Both commands fail with:
 * - ERR_NO_BUCKET if there is no such bucket;
 * - ERR_BUCKET_STATE if the bucket is linked, unless the option @with_replicas
 *   queues the new bytes for the link;
 * - ERR_PRECONDITION if the version is gone, or is not what the proposer read;
 * - ERR_RETAINED if a hold or a retention keeps it (see the options @bypass
 *   and @lock_setter);
 * - ERR_BUSY if an open erasure could miss it afterwards;
 * - ERR_POLICY or ERR_QUOTA as a put does.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_RESEAL_H
#define GODWIT_META_COMMAND_RESEAL_H

#include "meta/tables/objects/command_object.h"

/* The version as the proposer has read it. */
struct command_resealed {
    uint64_t version; /* its name (version_name.h) */
    uint64_t body;
    struct command_bytes attrs;
};
FIELD_LIST(resealed,
           FIELD_U64(version, META_VERSION_NULL, INT64_MAX, .role = AS_VERSION),
           FIELD_U64(body, FIELD_ANY), FIELD_BLOB(attrs, 0, META_ATTRS_MAX))

/* The new bytes are those of @put, whose condition is ignored. */
struct command_object_reseal {
    struct command_object_put put;
    struct command_resealed old;
};
FIELD_LIST(object_reseal, FIELD_STRUCT(put, object_put),
           FIELD_STRUCT(old, resealed))

/* The new bytes are the parts of @complete, whose condition is ignored. The
 * errors of UPLOAD_COMPLETE apply too. */
struct command_upload_reseal {
    struct command_upload_complete complete;
    struct command_resealed old;
};
FIELD_LIST(upload_reseal, FIELD_STRUCT(complete, upload_complete),
           FIELD_STRUCT(old, resealed))

#endif
