/* command_record.h: records that a bucket has besides its configuration.
 *
 * A record is an opaque value that several writers change, such as requests
 * and a job. It is replaced only if it is still what the writer has read, so no
 * change is lost. Records are deleted with their bucket.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_RECORD_H
#define GODWIT_META_COMMAND_RECORD_H

#include "meta/command/command.h"

/* Records share the table bucket_config with enum meta_config_kind. */
enum meta_record_kind {
    /* A bucket policy can be replaced like a record. */
    META_RECORD_POLICY = META_CONFIG_POLICY,
    META_RECORD_INVENTORY = 100, /* store/documents/s3_inventory.h */
    META_RECORD_MOVE,            /* store/documents/move_state.h */
    META_RECORD_MOVED, /* a byte of enum meta_moved, if it was ever moved in */
    META_RECORD_CHECK, /* store/remotes/links/link_check.h */
    META_RECORD_DESTINATIONS, /* store/remotes/links/link_destinations.h;
                                 likewise */
    META_RECORD_END
};

enum meta_moved { META_MOVED = 1, META_MOVED_WITH_RULES };

#define META_RECORD_DIGEST 32 /* SHA-256 */

/* Replaces a record by @value, or removes it if that is empty. @read is the
 * digest of the value that the proposer has read, which is empty if there was
 * none. If @note is not "", the audit log gets an entry with it. ERR_NO_BUCKET;
 * ERR_PRECONDITION if the record differs from @read. */
struct command_bucket_record {
    struct command_bytes bucket, value, note;
    enum meta_record_kind kind;
    const uint8_t *read; /* the digest of the old value */
    uint64_t time_ms;
};
static inline bool command_is_record(const void *p)
{
    const enum meta_record_kind *kind = p;

    return *kind == META_RECORD_POLICY || *kind >= META_RECORD_INVENTORY;
}
FIELD_LIST(bucket_record, FIELD_BUCKET(bucket),
           FIELD_U8(kind, 0, META_RECORD_END - 1, .valid = command_is_record),
           FIELD_ID(read, META_RECORD_DIGEST),
           FIELD_BLOB(value, 0, META_CONFIG_MAX, .role = AS_VALUE),
           FIELD_TEXT(note, 0, META_NOTE_MAX, .role = AS_NOTE),
           FIELD_TIME(time_ms))
/* Appends it, with the digest of @read. */
void command_bucket_record(struct buf *out, const char *bucket,
                           enum meta_record_kind kind, const struct buf *read,
                           const struct buf *value, const char *note,
                           uint64_t time_ms);

/* Makes the BUCKET_CONFIG in @out replace only the setting @read. */
void command_config_replaces(struct buf *out, struct command_bytes read);

#endif
