/* command_object.h: commands on objects, uploads and garbage.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_OBJECT_H
#define GODWIT_META_COMMAND_OBJECT_H

#include "meta/command/command.h"

struct command_condition {
    struct command_bytes if_match, if_none_match;
};
FIELD_LIST(condition, FIELD_TEXT(if_match, 0, META_ETAG_MAX, .optional = true),
           FIELD_TEXT(if_none_match, 0, META_ETAG_MAX, .optional = true))
/* @c may be NULL. */
struct command_condition command_condition(const struct meta_condition *c);

enum command_content_kind { COMMAND_EMPTY, COMMAND_INLINE, COMMAND_MANIFEST };
/* The first COMMAND_RUN_SIZE bytes of a manifest identify its run of chunks. */
#define COMMAND_RUN_SIZE 24

struct command_content {
    enum command_content_kind kind;
    uint64_t size_bytes;
    struct command_bytes bytes; /* inline, or the manifest */
};
bool command_content_is_valid(const void *content);
FIELD_LIST(content, FIELD_U8(kind, COMMAND_EMPTY, COMMAND_MANIFEST),
           FIELD_U64(size_bytes, FIELD_SIGNED),
           FIELD_BLOB(bytes, 0, META_COMMAND_MAX),
           FIELD_WHOLE("content", .valid = command_content_is_valid))
struct command_content command_content(const struct meta_content *c);

/* Stores an object. In a bucket without versioning, the new object replaces the
 * old one, whose bytes become garbage unless a copy shares them. The command
 * fails with:
 * - ERR_NO_BUCKET if there is no such bucket;
 * - ERR_PRECONDITION or ERR_NO_KEY if @condition does not hold;
 * - ERR_NO_LOCK if the object needs Object Lock, but the bucket does not have
 *   Object Lock enabled;
 * - ERR_RETAINED if a locked version would be replaced. */
struct command_object_put {
    struct command_bytes bucket, key, etag, attrs;
    struct command_condition condition;
    struct command_content content;
    uint64_t time_ms;
};
FIELD_LIST(object_put, FIELD_BUCKET(bucket), FIELD_KEY(key),
           FIELD_STRUCT(condition, condition), FIELD_STRUCT(content, content),
           FIELD_TEXT(etag, 0, META_ETAG_MAX),
           FIELD_BLOB(attrs, 0, META_ATTRS_MAX), FIELD_TIME(time_ms))

/* Replaces an object's stored data with @content, which is a re-encoded copy of
 * the same bytes. @body is the id of the object's data. @part is the number of
 * the part to replace, or 0 if the object has no parts.
 *
 * The old bytes are stored in a run (the chunks of one upload). @run_hi and
 * @run_lo are the two halves of that run's id, with the low 24 bits cleared.
 * Both are 0 if the old bytes are inline. The old run becomes garbage
 * unless it is shared. Fails with ERR_PRECONDITION if the data was replaced,
 * deleted or re-encoded meanwhile. */
struct command_body_recode {
    uint64_t body, run_hi, run_lo, time_ms;
    uint32_t part;
    struct command_content content;
};
bool command_recode_is_valid(const void *recode);
FIELD_LIST(body_recode, FIELD_U64(body, FIELD_ANY, .role = AS_BODY),
           FIELD_U32(part, 0, META_PARTS_MAX), FIELD_U64(run_hi, FIELD_ANY),
           FIELD_U64(run_lo, FIELD_ANY), FIELD_STRUCT(content, content),
           FIELD_WHOLE("content", .valid = command_recode_is_valid),
           FIELD_TIME(time_ms))

/* Deletes an object or one of its versions. If the bucket is versioned and the
 * command names no version, the command creates a delete marker instead. A
 * missing key or version is an error only if @condition has if_match. Fails
 * with ERR_NO_BUCKET or ERR_RETAINED. */
struct command_object_delete {
    struct command_bytes bucket, key;
    struct command_condition condition;
    uint64_t time_ms;
};
FIELD_LIST(object_delete, FIELD_BUCKET(bucket), FIELD_KEY(key),
           FIELD_STRUCT(condition, condition), FIELD_TIME(time_ms))

/* The answer to OBJECTS_DELETE has one result code for each key. This flag is
 * set in a key's code if deleting the key created a delete marker. For the key
 * at index i, the marker's version is the answer's @version plus i, unless the
 * marker has the version id "null". */
#define META_CODE_MADE_MARKER 0x80
/* This flag is set in a key's result code if OBJECTS_DELETE removed a delete
 * marker. */
#define META_CODE_WAS_MARKER 0x40
#define META_CODE_STATUS 0x3f

struct command_deleted {
    struct command_bytes key;
    struct command_bytes etag; /* that the key must have, or NULL */
};
FIELD_LIST(deleted, FIELD_TEXT(key, 1, META_KEY_MAX),
           FIELD_TEXT(etag, 0, META_ETAG_MAX, .optional = true))

/* Deletes up to META_DELETE_MAX keys. The answer has one byte for each key,
 * with a status in the bits META_CODE_STATUS, and the two flags above. */
struct command_objects_delete {
    struct command_bytes bucket;
    uint64_t time_ms;
    struct command_list keys; /* of struct command_deleted */
};
FIELD_LIST(objects_delete, FIELD_BUCKET(bucket), FIELD_TIME(time_ms),
           FIELD_ITEMS(keys, deleted, 0, META_DELETE_MAX))

/* Copies an object without copying its data: the new object has @attrs and
 * @etag, and shares the source's bytes. @body is the id of the source's data,
 * as the proposer read it. If the source's data has a different id by now, the
 * command fails with ERR_PRECONDITION, and the proposer must read the source
 * again. */
struct command_object_copy {
    struct command_bytes src_bucket, src_key, bucket, key, etag, attrs;
    uint64_t body, time_ms;
    struct command_condition condition;
};
FIELD_LIST(object_copy, FIELD_TEXT(src_bucket, 1, META_BUCKET_MAX),
           FIELD_TEXT(src_key, 1, META_KEY_MAX), FIELD_U64(body, FIELD_ANY),
           FIELD_BUCKET(bucket), FIELD_KEY(key),
           FIELD_STRUCT(condition, condition),
           FIELD_TEXT(etag, 0, META_ETAG_MAX),
           FIELD_BLOB(attrs, 0, META_ATTRS_MAX), FIELD_TIME(time_ms))

/* OBJECT_TAGS, OBJECT_RETAIN and OBJECT_HOLD set a version's tags, retention or
 * legal hold to the value in the options. They fail with ERR_NO_BUCKET,
 * ERR_NO_KEY, ERR_NO_VERSION, ERR_IS_MARKER or ERR_NO_LOCK. Setting a retention
 * also fails with ERR_BAD_INPUT if the new retention does not end in the
 * future. It fails with ERR_RETAINED if it would weaken an existing retention
 * that the requester is not allowed to bypass. */
struct command_object_set {
    struct command_bytes bucket, key;
    uint64_t time_ms;
};
FIELD_LIST(object_set, FIELD_BUCKET(bucket), FIELD_KEY(key),
           FIELD_TIME(time_ms))
/* Appends one of them with its options. */
void command_object_set(struct buf *out, enum command_type type,
                        const char *bucket, const char *key,
                        const struct command_more *more, uint64_t time_ms);

/* Replaces the attrs (the stored headers) of a version. Fails with
 * ERR_PRECONDITION if the stored attrs no longer equal @read. It can also fail
 * with ERR_NO_BUCKET, ERR_NO_KEY, ERR_NO_VERSION or ERR_IS_MARKER.
 *
 * With the option @replica, it changes that migrated version, causes no event,
 * and does nothing if the version no longer exists. */
struct command_object_attrs {
    struct command_bytes bucket, key, read, attrs;
    uint64_t time_ms;
};
FIELD_LIST(object_attrs, FIELD_BUCKET(bucket), FIELD_KEY(key),
           FIELD_BLOB(read, 0, META_ATTRS_MAX, .role = AS_VALUE),
           FIELD_BLOB(attrs, 0, META_ATTRS_MAX), FIELD_TIME(time_ms))

/* Starts a multipart upload. Fails with ERR_NO_BUCKET. */
struct command_upload_create {
    struct command_bytes bucket, key, attrs;
    const uint8_t *upload;
    uint64_t time_ms;
};
FIELD_LIST(upload_create, FIELD_BUCKET(bucket), FIELD_KEY(key),
           FIELD_ID(upload, META_UPLOAD_ID),
           FIELD_BLOB(attrs, 0, META_ATTRS_MAX), FIELD_TIME(time_ms))

/* Stores or replaces part @number (1..META_PARTS_MAX). @check is the part's
 * checksum as text, or NULL. Listings of the parts show this checksum. Fails
 * with ERR_NO_UPLOAD. */
struct command_part_put {
    const uint8_t *upload;
    uint32_t number;
    struct command_content content;
    struct command_bytes etag, check;
    uint64_t time_ms;
};
bool command_part_is_valid(const void *part);
FIELD_LIST(part_put, FIELD_ID(upload, META_UPLOAD_ID, .role = AS_UPLOAD),
           FIELD_U32(number, 1, META_PARTS_MAX), FIELD_STRUCT(content, content),
           FIELD_WHOLE("content", .valid = command_part_is_valid),
           FIELD_TEXT(etag, 0, META_ETAG_MAX),
           FIELD_TEXT(check, 0, META_CHECK_MAX, .optional = true),
           FIELD_TIME(time_ms))

struct command_part {
    uint32_t number;
    struct command_bytes etag; /* the ETag that the part must have */
};
FIELD_LIST(part, FIELD_U32(number, 0, UINT32_MAX),
           FIELD_TEXT(etag, 0, META_ETAG_MAX))

/* Completes a multipart upload by joining @parts into an object. Parts that are
 * not listed become garbage. The proposer computes the object's @etag and
 * @attrs from the parts.
 *
 * The command fails with:
 * - ERR_NO_UPLOAD if the key has no such upload;
 * - ERR_BAD_PART if a part has changed;
 * - ERR_PART_ORDER if the parts are out of order;
 * - ERR_PART_TOO_SMALL if a part other than the last has fewer than @part_min
 *   bytes;
 * - ERR_PRECONDITION if @condition does not hold. */
struct command_upload_complete {
    struct command_bytes bucket, key, etag, attrs;
    const uint8_t *upload;
    uint64_t part_min, time_ms;
    struct command_condition condition;
    struct command_list parts; /* of struct command_part */
};
FIELD_LIST(upload_complete, FIELD_BUCKET(bucket), FIELD_KEY(key),
           FIELD_ID(upload, META_UPLOAD_ID), FIELD_U64(part_min, FIELD_ANY),
           FIELD_STRUCT(condition, condition),
           FIELD_TEXT(etag, 0, META_ETAG_MAX),
           FIELD_BLOB(attrs, 0, META_ATTRS_MAX), FIELD_TIME(time_ms),
           FIELD_ITEMS(parts, part, 0, META_PARTS_MAX))

/* Aborts a multipart upload. Fails with ERR_NO_UPLOAD. */
struct command_upload_abort {
    struct command_bytes bucket, key;
    const uint8_t *upload;
    uint64_t time_ms;
};
FIELD_LIST(upload_abort, FIELD_BUCKET(bucket), FIELD_KEY(key),
           FIELD_ID(upload, META_UPLOAD_ID), FIELD_TIME(time_ms))

struct command_garbage {
    uint64_t id;
};
FIELD_LIST(garbage, FIELD_U64(id, FIELD_ANY))

/* Removes the rows @ids from the garbage table. Each row of that table names a
 * run of chunks that is waiting to be deleted. Propose the command after
 * deleting those chunks from the drives. */
struct command_garbage_done {
    struct command_list ids; /* of struct command_garbage */
};
FIELD_LIST(garbage_done,
           FIELD_ITEMS(ids, garbage, 0, META_COMMAND_MAX / sizeof(uint64_t)))

#endif
