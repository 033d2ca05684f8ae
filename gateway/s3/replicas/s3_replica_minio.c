/* Accepts what a MinIO sends by its own bucket replication
 * (store/documents/minio_replica.h). It removes versions by DeleteObject, which
 * needs nothing special. */
#include <string.h>

#include "base/err.h"
#include "base/text.h"
#include "gateway/access/s3_access.h"
#include "gateway/access/s3_version.h"
#include "gateway/http/request.h"
#include "gateway/s3/replicas/s3_replica.h"
#include "gateway/s3/s3_more.h"
#include "meta/db/stored_lock.h"
#include "meta/tables/objects/command_object.h"
#include "meta/tables/replication/lock_setter.h"
#include "meta/tables/replication/meta_link.h"
#include "meta/tables/users/meta_user.h"
#include "store/documents/minio_replica.h"
#include "store/documents/replica_name.h"
#include "store/documents/s3_attrs.h"
#include "store/documents/s3_xml.h"
#include "store/store.h"

#define UPLOAD_ID_ATTR S3_ATTRS_HIDDEN "version-id"

bool s3_minio_asked(const struct request *r)
{
    return request_header(r, MINIO_REPLICATION) != NULL;
}

/* Returns false if an error reply was sent. */
static bool judge_headers(struct request *r)
{
    if (r->by_version_2 && (s3_minio_asked(r) || s3_minio_is_marker(r))) {
        return reply_refuse(
            r, S3_AccessDenied,
            "a replica needs signature version 4, because version 2 "
            "does not cover the headers x-minio-source-*");
    }
    if (request_header(r, MINIO_SEALED_KEY) != NULL) {
        return reply_refuse(
            r, S3_NotImplemented,
            "objects that MinIO has encrypted with SSE-C cannot be "
            "replicated to Godwit");
    }
    return true;
}

bool s3_minio_take(struct request *r, const char *id, struct command_more *more)
{
    const char *time = request_header(r, MINIO_TIME);
    uint64_t ms = 0, here;

    if (!judge_headers(r) || !s3_replica_site(r, &here)) {
        return false;
    }
    if (time == NULL || !text_parse_iso8601(time, &ms) ||
        !replica_foreign(here, id != NULL && id[0] != '\0' ? id : "null", ms,
                         &more->replica)) {
        return reply_refuse(
            r, S3_InvalidArgument,
            "a replica needs a valid versionId and " MINIO_TIME);
    }
    more->ordered = true;
    return s3_replica_judge_time(r, MINIO_TIME, ms);
}

/* ---- multipart uploads ---- */

bool s3_minio_upload_begin(struct request *r, struct buf *attrs)
{
    const char *id = request_param(r, "versionId");
    uint64_t name;

    if (!judge_headers(r)) {
        return false;
    }
    if (id == NULL || id[0] == '\0' || !s3_minio_asked(r)) {
        return true;
    }
    if (!s3_version_param(r, &name)) {
        return false;
    }
    s3_attrs_add(attrs, UPLOAD_ID_ATTR, id);
    return true;
}

char *s3_minio_upload_id(const struct meta_upload *u)
{
    return s3_attrs_get(u->attrs, u->attrs_len, UPLOAD_ID_ATTR);
}

/* ---- delete markers ---- */

bool s3_minio_is_marker(const struct request *r)
{
    const char *marker = request_header(r, MINIO_MARKER);

    return marker != NULL && strcmp(marker, "true") == 0;
}

void s3_minio_marker(struct request *r)
{
    struct command_more more = {.version = META_VERSION_CURRENT};
    struct err err = {{0}};
    int rc;

    if (s3_require(r, "s3:ReplicateDelete", r->bucket, r->key) &&
        s3_minio_take(r, request_param(r, "versionId"), &more)) {
        more.replica.how = REPLICA_MARKER;
        COMMAND(&r->command, OBJECT_DELETE, .bucket = bytes_of(r->bucket),
                .key = bytes_of(r->key), .time_ms = r->date_ms);
        command_add_more(&r->command, 0, &more);
        rc = request_change_wait(r, &r->proposal, &err);
        if (rc == 0 || rc == ERR_EXISTS) {
            reply(r, 204);
            s3_version_reply_deleted(r,
                                     more.replica.name | META_VERSION_MARKER);
        } else {
            reply_err(r, rc, &err);
        }
    }
    request_done(r);
}

/* ---- tags, retention and hold ---- */

/* Returns false if an error reply was sent. */
static bool set(struct request *r, enum command_type type, const char *action,
                const struct command_more *more)
{
    struct err err = {{0}};
    int rc;

    if (!s3_require(r, action, r->bucket, r->key)) {
        return false;
    }
    buf_clear(&r->command);
    command_object_set(&r->command, type, r->bucket, r->key, more, r->time_ms);
    rc = request_change_wait(r, &r->proposal, &err);
    return request_ok(r, rc, &err);
}

/* Returns the stamp for a value whose time MinIO gives in @header, or 0 if it
 * must not replace the value with the stamp @last. That is so only while the
 * later value is yet to be replicated, because the stores would otherwise stay
 * different if MinIO's clock is slow. */
static uint64_t stamp_of(struct request *r, const struct meta_object *o,
                         const char *header, uint64_t last)
{
    const char *time = request_header(r, header);
    uint64_t ms, stamp, walked;

    if (time == NULL || !text_parse_iso8601(time, &ms)) {
        ms = o->modified_ms;
    }
    ms = ms < r->time_ms ? ms : r->time_ms;
    if (ms < last >> REPLICA_STAMP_SHIFT &&
        meta_owed_of(r->store->meta, r->bucket, r->key, o->number, &walked) !=
            META_OWED_NOTHING) {
        return 0;
    }
    stamp = ms << REPLICA_STAMP_SHIFT;
    return stamp > last ? stamp : last + 1;
}

/* MinIO does not say whether its link goes both ways, so any link here counts
 * as the way back. */
static uint8_t lock_setter_of(struct request *r)
{
    struct meta_bucket bucket = {0};
    bool linked =
        meta_bucket_local(r->store->meta, r->bucket, &bucket, NULL) == 0 &&
        bucket.config[META_CONFIG_REPLICATION].len > 0;

    meta_bucket_free(&bucket);
    return linked ? LOCK_BY_SHARED_CLIENT : LOCK_BY_STORE;
}

/* Sets only what differs, or a change would go back and forth between two
 * stores that replicate to each other. The catalogue ignores a retention that
 * is not stricter. */
static bool set_changed(struct request *r, const struct meta_object *o,
                        const struct meta_replica *last,
                        const struct command_replica *name,
                        const struct command_more *m)
{
    struct command_more tags = {.replica = *name, .tags = m->tags};
    struct command_more hold = {.replica = *name, .hold = m->hold};
    const struct command_more lock = {
        .replica = *name, .lock = m->lock, .retain_ms = m->retain_ms};

    if (m->tags.len != o->tags_len ||
        (o->tags_len > 0 && memcmp(m->tags.p, o->tags, o->tags_len) != 0)) {
        tags.replica.stamp = stamp_of(r, o, MINIO_TAGS_TIME, last->tags_stamp);
    }
    if (request_header(r, "x-amz-object-lock-legal-hold") != NULL &&
        m->hold != o->own_lock.hold) {
        hold.replica.stamp = stamp_of(r, o, MINIO_HOLD_TIME, last->hold_stamp);
        hold.lock_setter = lock_setter_of(r);
    }
    return (tags.replica.stamp == 0 ||
            set(r, COMMAND_OBJECT_TAGS, "s3:ReplicateTags", &tags)) &&
           (hold.replica.stamp == 0 ||
            set(r, COMMAND_OBJECT_HOLD, "s3:PutObjectLegalHold", &hold)) &&
           (!version_lock_exceeds(stored_lock_of_row(0, m->lock, m->retain_ms),
                                  o->own_lock, 0) ||
            set(r, COMMAND_OBJECT_RETAIN, "s3:PutObjectRetention", &lock));
}

/* Returns false if an error reply was sent. */
static bool set_all(struct request *r, const struct meta_object *o,
                    const struct command_more *m)
{
    struct command_replica name = {.modified_ms = o->modified_ms};
    struct meta_replica last;
    struct err err = {{0}};
    int rc = meta_replica_of(r->store->meta, r->bucket, r->key, o->number,
                             o->modified_ms, &last, &err);

    if (!request_ok(r, rc, &err) || !s3_replica_site(r, &name.here)) {
        return false;
    }
    name.site = last.site != 0 ? last.site : name.here;
    name.origin = last.origin;
    return set_changed(r, o, &last, &name, m);
}

void s3_minio_copy(struct request *r)
{
    struct s3_more more = {.tags = {0}};
    struct meta_object o = {0};
    struct err err = {{0}};
    struct buf *b;
    uint64_t which;
    int rc;

    if (!s3_require_effect(r) ||
        !s3_require(r, "s3:ReplicateObject", r->bucket, r->key) ||
        !judge_headers(r) || !s3_version_param(r, &which) ||
        !s3_more_from(r, &more)) {
        return;
    }
    rc = meta_version_get(r->store->meta, r->bucket, r->key,
                          which != 0 ? which : META_VERSION_NULL, false, &o,
                          &err);
    if (rc != 0) {
        reply_err(r, rc, &err);
    } else if (set_all(r, &o, &more.more)) {
        b = reply_xml(r, 200, "CopyObjectResult");
        s3_version_reply_read(r, &o);
        xml_time(b, "LastModified", o.modified_ms);
        xml_etag(b, "ETag", o.etag);
        xml_close(b, "CopyObjectResult");
    }
    meta_object_free(&o);
    s3_more_free(&more);
}
