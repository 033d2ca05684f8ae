/* DeleteObject and DeleteObjects.
 *
 * Source: AWS S3 API Reference, DeleteObject, DeleteObjects.
 */
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "gateway/access/audit_request.h"
#include "gateway/access/edge_auth.h"
#include "gateway/access/s3_access.h"
#include "gateway/access/s3_bypass.h"
#include "gateway/access/s3_effect.h"
#include "gateway/access/s3_etag.h"
#include "gateway/access/s3_version.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/dialect.h"
#include "gateway/http/pace.h"
#include "gateway/http/request.h"
#include "gateway/s3/access_line.h"
#include "gateway/s3/replicas/s3_replica.h"
#include "gateway/s3/s3_conditions.h"
#include "gateway/s3/s3_extension.h"
#include "gateway/s3/s3_more.h"
#include "meta/tables/objects/command_object.h"
#include "store/documents/s3_attrs.h"
#include "store/documents/s3_names.h"
#include "store/documents/s3_xml.h"
#include "store/jobs/timekeeper.h"
#include "store/store.h"

/* ---- DeleteObject ---- */

static void deleted(struct request *r)
{
    int status = r->proposal.status;

    if (edge_is_repeat(r, status)) {
        reply(r, 204);
        edge_reply_repeated(r);
    } else if (status != 0 && !edge_reply_refused(r, status)) {
        reply_err(r, status, &r->proposal.err);
    } else if (status == 0) {
        reply(r, 204);
        s3_version_reply_deleted(r, r->proposal.version);
        gateway_tell_deletion(r->gateway, r->bucket, r->key);
    }
    request_done(r);
}

void s3_delete_object(struct request *r)
{
    struct command_more more = {.version = META_VERSION_CURRENT};
    struct meta_condition condition = {NULL, NULL};

    if (s3_minio_is_marker(r)) {
        if (request_on_loop(r)) {
            request_in_worker(r, s3_minio_marker);
        } else {
            s3_minio_marker(r);
        }
        return;
    }
    if (s3_extension_purges(r) && request_on_loop(r)) {
        request_in_worker(r, s3_delete_object);
        return;
    }
    if (s3_extension_purges(r) && !s3_extension_check_purge(r)) {
        request_done(r);
        return;
    }
    if (!s3_version_param(r, &more.version) || !s3_bypass(r, &more.bypass) ||
        !edge_delivery(r, &more)) {
        request_done(r);
        return;
    }
    if (!s3_put_conditions(r, &condition)) {
        request_done(r);
        return;
    }
    COMMAND(&r->command, OBJECT_DELETE, .bucket = bytes_of(r->bucket),
            .key = bytes_of(r->key), .condition = command_condition(&condition),
            .time_ms = r->date_ms);
    if (more.version != META_VERSION_CURRENT || more.bypass ||
        more.device != 0) {
        command_add_more(&r->command, 0, &more);
    }
    s3_put_conditions_free(&condition);
    if (more.version != META_VERSION_CURRENT) {
        timekeeper_tell_soon(r->store);
    }
    request_propose(r, deleted);
}

/* ---- DeleteObjects ---- */

/* A body that deletes must have come whole: S3 asks for Content-MD5 or one of
 * its checksums. That it is right was judged before the handler ran. */
static bool has_digest(const struct request *r)
{
    if (request_header(r, "content-md5") != NULL) {
        return true;
    }
    for (int kind = 0; kind < DIGEST_KINDS; kind++) {
        if (request_header(r, s3_checksum_header((enum digest_kind)kind)) !=
            NULL) {
            return true;
        }
    }
    return false;
}

/* What became of each key of the request. */
struct outcome {
    enum s3_error error;
    const char *why; /* NULL: the table's message */
    uint64_t which;  /* version that was named */
    uint64_t marker; /* that was made or removed; 0: none */
    enum audit_rule rule;
};

/* What can be refused without asking the catalogue. */
static struct outcome judge_key(const struct xml_delete *d, size_t i)
{
    struct outcome o = {.error = S3_OK};

    if (!version_id_parse(d->versions[i], &o.which, &o.why)) {
        o.error = S3_NoSuchVersion;
        o.why = NULL;
    } else if (strlen(d->keys[i]) > META_KEY_MAX) {
        _Static_assert(META_KEY_MAX == 1024, "the message names the limit");
        o.error = S3_KeyTooLongError;
        o.why = "Your key is too long. The limit is 1024 bytes.";
    } else if (!s3_key_valid(d->keys[i], strlen(d->keys[i]), &o.why)) {
        o.error = S3_InvalidArgument;
    } else if (d->etags[i] != NULL && strlen(d->etags[i]) > META_ETAG_MAX) {
        o.error = S3_PreconditionFailed;
    }
    return o;
}

/* @marker: its version, if one was made. */
static void take_code(struct outcome *o, uint8_t code, uint64_t marker)
{
    o->error = s3_error_of(code & META_CODE_STATUS);
    if ((code & META_CODE_STATUS) == ERR_RETAINED) {
        o->why = "Access Denied because object protected by object lock.";
    }
    if ((code & META_CODE_MADE_MARKER) != 0) {
        o->marker = marker;
    } else if ((code & META_CODE_WAS_MARKER) != 0) {
        o->marker = o->which;
    }
}

/* What was decided on a key: the request as a whole is none of them. */
static void tell_audit(struct request *r, const char *key, struct outcome *o)
{
    if (o->error == S3_AccessDenied) {
        r->rule = o->why != NULL ? AUDIT_BY_LOCK : o->rule;
        audit_key(r, "DeleteObject", r->bucket, key, o->which, true);
    } else if (o->error == S3_OK) {
        r->rule = o->rule;
        audit_key(r, "DeleteObject", r->bucket, key, o->which, false);
    }
}

/* May who asks remove the key, or the version of it that is named, in spite of
 * a retention (@bypass)? */
static bool may_delete(struct request *r, const struct xml_delete *d, size_t i,
                       bool bypass)
{
    struct buf values = {0};
    struct s3_effect e = {"s3:BypassGovernanceRetention", r->bucket, d->keys[i],
                          &values};
    bool good;

    s3_values_add(&values, KEY_VERSION, d->versions[i]);
    s3_values_add(&values, KEY_IF_MATCH, d->etags[i]);
    good = d->versions[i] == NULL || !bypass || s3_may_cause(r, &e);
    e.action =
        d->versions[i] != NULL ? "s3:DeleteObjectVersion" : "s3:DeleteObject";
    good = good && s3_may_cause(r, &e) &&
           s3_etag_may_test(r, d->keys[i], d->versions[i], d->etags[i]);
    buf_free(&values);
    return good;
}

/* Propose the keys that were not refused; sets their outcomes. */
static int delete_keys(struct request *r, const struct xml_delete *d,
                       bool bypass, struct outcome *outcomes, struct err *err)
{
    struct command_deleted *keys = mem_calloc(d->count, sizeof *keys);

    size_t *at = mem_calloc(d->count, sizeof *at);
    uint64_t *versions = mem_calloc(d->count, sizeof *versions);
    struct command_more more = {.bypass = bypass, .itemized = bypass};
    uint8_t *codes = mem_alloc(META_DELETE_MAX);
    uint64_t *markers = mem_calloc(META_DELETE_MAX, sizeof *markers);
    struct meta_proposal proposal = {.codes = codes, .markers = markers};
    size_t count = 0;
    int rc = 0;

    for (size_t i = 0; i < d->count; i++) {
        outcomes[i] = judge_key(d, i);
        if (outcomes[i].error == S3_OK && !may_delete(r, d, i, bypass)) {
            outcomes[i].error = S3_AccessDenied;
        }
        outcomes[i].rule = r->rule;
        if (outcomes[i].error == S3_OK) {
            keys[count].key = bytes_of(d->keys[i]);
            keys[count].etag = bytes_of(d->etags[i]);
            versions[count] = outcomes[i].which;
            if (outcomes[i].which != META_VERSION_CURRENT) {
                more.versions.p = (const uint8_t *)versions;
            }
            at[count++] = i;
        }
    }
    if (count > 0 && !pace_request(r)) {
        rc = ERR_BUSY;
    } else if (count > 0) {
        COMMAND(&r->command, OBJECTS_DELETE, .bucket = bytes_of(r->bucket),
                .keys = COMMAND_LIST(keys, count), .time_ms = r->date_ms);
        if (more.versions.p != NULL) {
            more.versions.len = count * sizeof *versions;
            command_add_more(&r->command, 0, &more);
            timekeeper_tell_soon(r->store);
        }
        rc = request_change_wait(r, &proposal, err);
    }
    for (size_t i = 0; rc == 0 && i < count; i++) {
        take_code(&outcomes[at[i]], codes[i], markers[i]);
        if (outcomes[at[i]].error == S3_OK) {
            gateway_tell_deletion(r->gateway, r->bucket, d->keys[at[i]]);
        }
    }
    for (size_t i = 0; rc == 0 && i < d->count; i++) {
        tell_audit(r, d->keys[i], &outcomes[i]);
        access_line_object(r, &(struct access_line_object){
                                  "BATCH.DELETE.OBJECT", r->bucket, d->keys[i],
                                  d->versions[i], 204, outcomes[i].error});
    }
    free(versions);
    free(keys);

    free(at);
    free(codes);
    free(markers);
    return rc;
}

static void show_outcome(struct buf *b, const char *key, const char *version,
                         struct outcome o)
{
    char text[VERSION_ID_TEXT];

    xml_open(b, o.error == S3_OK ? "Deleted" : "Error");
    xml_text(b, "Key", key);
    if (version != NULL) {
        xml_text(b, "VersionId", version);
    }
    if (o.marker != 0) {
        xml_bool(b, "DeleteMarker", true);
        xml_text(b, "DeleteMarkerVersionId",
                 version_id_shown(o.marker, version, text));
    }
    if (o.error != S3_OK) {
        xml_text(b, "Code", s3_error_code(o.error));
        xml_text(b, "Message",
                 o.why != NULL ? o.why : s3_error_message(o.error));
    }
    xml_close(b, o.error == S3_OK ? "Deleted" : "Error");
}

static void drop_omitted_versions(const struct request *r, struct xml_delete *d)
{
    for (size_t i = 0; i < d->count; i++) {
        if (dialect_omits_version(r, d->versions[i])) {
            free(d->versions[i]);
            d->versions[i] = NULL;
        }
    }
}

void s3_delete_objects(struct request *r)
{
    struct xml_delete d = {0};
    struct outcome *outcomes = NULL;
    struct err err = {{0}};
    struct buf *b;
    bool bypass;
    int rc;

    if (!s3_bypass_asked(r, &bypass)) {
        return;
    }
    if (!has_digest(r)) {
        reply_error(r, S3_InvalidRequest,
                    "Missing required header for this request: Content-MD5 "
                    "or x-amz-checksum-*");
        return;
    }
    rc = xml_read_delete(r->document.data, r->document.len, &d, &err);
    if (rc == ERR_BAD_INPUT) {
        reply_malformed(r, &err);
        return;
    }
    if (!request_ok(r, rc, &err)) {
        return;
    }
    drop_omitted_versions(r, &d);
    outcomes = mem_calloc(d.count, sizeof *outcomes);
    rc = delete_keys(r, &d, bypass, outcomes, &err);
    if (rc != 0) {
        if (!r->pace.refused) {
            reply_err(r, rc, &err);
        }
        goto out;
    }
    b = reply_xml(r, 200, "DeleteResult");
    for (size_t i = 0; i < d.count; i++) {
        if (!d.quiet || outcomes[i].error != S3_OK) {
            show_outcome(b, d.keys[i], d.versions[i], outcomes[i]);
        }
    }
    xml_close(b, "DeleteResult");

out:
    free(outcomes);
    xml_delete_free(&d);
}
