/* CopyObject and UploadPartCopy.
 *
 * A copy of an object shares the bytes of its source, once their shards have
 * been found: one command, whatever the size, and the copy keeps the source's
 * ETag and checksum. So does one that is sealed with master keys as its source
 * is: it has the same data key, wrapped for itself. What is sealed or coded
 * otherwise than its source, and a part that is a copy, because its bytes may
 * be any range, is read and written anew (s3_move.h).
 *
 * Source: AWS S3 API Reference, CopyObject, UploadPartCopy.
 */
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/s3/s3_copy_header.h"
#include "base/s3/s3_range.h"
#include "base/text.h"
#include "gateway/access/audit_request.h"
#include "gateway/access/s3_access.h"
#include "gateway/access/s3_effect.h"
#include "gateway/access/s3_version.h"
#include "gateway/http/dialect.h"
#include "gateway/http/request.h"
#include "gateway/s3/access_line.h"
#include "gateway/s3/kept_headers.h"
#include "gateway/s3/objects/s3_get.h"
#include "gateway/s3/replicas/s3_replica.h"
#include "gateway/s3/s3_conditions.h"
#include "gateway/s3/s3_expiry.h"
#include "gateway/s3/s3_more.h"
#include "gateway/s3/s3_sse.h"
#include "gateway/s3/sealed/envelope.h"
#include "gateway/s3/sealed/hidden_part.h"
#include "gateway/s3/upload/s3_date.h"
#include "gateway/s3/upload/s3_upload.h"
#include "meta/tables/classes/command_away.h"
#include "meta/tables/classes/meta_away.h"
#include "meta/tables/objects/command_object.h"
#include "meta/tables/usage/meta_limit.h"
#include "store/documents/s3_attrs.h"
#include "store/documents/s3_names.h"
#include "store/documents/s3_xml.h"
#include "store/documents/version_id.h"
#include "store/erase/erase_origins.h"
#include "store/identity/access.h"
#include "store/jobs/policy_walk.h"
#include "store/keys/master_keys.h"
#include "store/objects/bucket_rules.h"
#include "store/objects/readable.h"
#include "store/objects/run_copy.h"
#include "store/objects/s3_move.h"
#include "store/objects/tiering/away_remote.h"
#include "store/objects/tiering/class_plan.h"
#include "store/rewrite/recode_copy.h"
#include "store/store.h"

#define SOURCE_VERSION "x-amz-copy-source-version-id"
#define TRIES 5 /* when the source changes between read and commit */
#define TYPE "x-amz-checksum-type"

/* ---- the source ---- */

struct source {
    char bucket[META_BUCKET_MAX + 1];
    char *key;
    uint64_t which;    /* as asked: a version, or the current one */
    struct buf values; /* of the reading */
    struct s3_reading reading;
    struct meta_object object;
    bool away; /* some of its bytes are at a remote */
};

/* Unless the source was @read, the reply says why not. */
static void log_source(struct request *r, const struct source *s, bool read)
{
    const struct meta_object *o = &s->object;
    char id[VERSION_ID_TEXT];
    const struct access_line_object line = {
        .operation = r->op == S3_OP_CopyObject ? "REST.COPY.OBJECT_GET"
                                               : "REST.COPY.PART_GET",
        .bucket = s->bucket,
        .key = s->key,
        .version = o->version != META_VERSION_CURRENT
                       ? version_id_shown(o->version, o->id, id)
                       : NULL,
        .status = 200,
        .error = read ? S3_OK : r->error};

    audit_key(r, "GetObject", s->bucket, s->key, s->which,
              line.error == S3_AccessDenied);
    access_line_object(r, &line);
}

static void source_free(struct source *s)
{
    free(s->key);
    buf_free(&s->values);
    access_bucket_free(s->reading.from);
    meta_object_free(&s->object);
}

static bool bad_source(struct request *r)
{
    return reply_refuse(r, S3_InvalidArgument,
                        "Copy Source must mention the source bucket and key: "
                        "/sourcebucket/sourcekey");
}

/* x-amz-copy-source: "[/]bucket/key[?versionId=ID]", encoded as in a form, for
 * so do many: '+' is a blank. A '?' of the key is encoded, so the first plain
 * one begins the query. */
static bool parse_source(struct request *r, struct source *s)
{
    const char *text = request_header(r, "x-amz-copy-source");
    const char *query = strchr(text, '?');
    size_t len = query != NULL ? (size_t)(query - text) : strlen(text);
    const char *why = NULL;
    struct buf name = {0};
    char *slash;
    bool good = false;

    if (query != NULL && !text_starts(query, "?versionId=")) {
        return bad_source(r);
    }
    if (query != NULL &&
        !dialect_omits_version(r, query + strlen("?versionId="))) {
        if (!version_id_parse(query + strlen("?versionId="), &s->which, &why)) {
            return reply_refuse(r, S3_InvalidArgument, "%s", why);
        }
        s3_values_add(&s->values, KEY_VERSION, query + strlen("?versionId="));
    }
    if (len > 0 && text_query_decode(&name, text, len) &&
        memchr(name.data, 0, name.len) == NULL) {
        char *p = (char *)name.data + (name.data[0] == '/');
        slash = strchr(p, '/');
        if (slash != NULL && slash - p <= META_BUCKET_MAX &&
            s3_key_valid(slash + 1, strlen(slash + 1), &why)) {
            memcpy(s->bucket, p, (size_t)(slash - p));
            s->bucket[slash - p] = '\0';
            s->key = mem_strdup(slash + 1);
            good = s3_bucket_name_valid(s->bucket, &why);
        }
    }
    buf_free(&name);
    if (!good) {
        return bad_source(r);
    }
    s->reading.bucket = s->bucket;
    s->reading.key = s->key;
    s->reading.values = &s->values;
    good = s3_require_read(r, s->which != META_VERSION_CURRENT, &s->reading);
    if (!good) {
        log_source(r, s, false);
    }
    return good;
}

/* The conditions on the source; a copy answers 412 where a GET would answer
 * 304. False: a reply was made. */
static bool judge_source(struct request *r, const struct source *s)
{
    if (s3_conditions_get(
            request_header(r, "x-amz-copy-source-if-match"),
            request_header(r, "x-amz-copy-source-if-none-match"),
            request_header(r, "x-amz-copy-source-if-modified-since"),
            request_header(r, "x-amz-copy-source-if-unmodified-since"),
            s->object.etag, s->object.modified_ms) != S3_CONDITION_PROCEED) {
        return reply_refuse(r, S3_PreconditionFailed, NULL);
    }
    return true;
}

static int find_away(struct request *r, struct source *s, struct err *err)
{
    const struct meta_object *o = &s->object;

    s->away = command_is_away(o->manifest, o->manifest_len);
    return o->parts > 0
               ? meta_body_is_away(r->store->meta, o->body, &s->away, err)
               : 0;
}

/* Read the source's row anew and judge it. False: a reply was made. */
static bool find_source(struct request *r, struct source *s)
{
    struct err err = {{0}};
    int rc;

    meta_object_free(&s->object);
    rc = meta_version_get(r->store->meta, s->bucket, s->key, s->which, true,
                          &s->object, &err);
    if (rc == ERR_NO_KEY || rc == ERR_NO_VERSION ||
        (rc == 0 && s->object.is_marker)) {
        if (!s3_may_be_told(r, s->bucket, s->key)) {
            return false;
        }
    }
    if (rc == 0 && !s->object.is_marker) {
        rc = find_away(r, s, &err);
    }
    if (!request_ok(r, rc, &err)) {
        return false;
    }
    if (s->object.is_marker && s->which != META_VERSION_CURRENT) {
        return reply_refuse(
            r, S3_InvalidRequest,
            "The source of a copy request may not specifically refer "
            "to a delete marker by version id.");
    }
    if (s->object.is_marker) {
        return reply_refuse(r, S3_NoSuchKey, NULL);
    }
    return s3_object_allowed(r, &s->reading, &s->object) && judge_source(r, s);
}

/* Returns false if a reply was made, or if the copy has to begin again on the
 * threads that may wait for remotes. */
static bool read_source(struct request *r, struct source *s)
{
    bool read = find_source(r, s);

    if (read && s->away && r->again_on == NULL) {
        r->again_on = away_copiers(r->store);
        return false;
    }
    log_source(r, s, read);
    return read;
}

static bool judge_size(struct request *r, uint64_t bytes)
{
    return bytes <= S3_PUT_MAX ||
           reply_refuse(r, S3_InvalidRequest,
                        "The specified copy source is larger than the "
                        "maximum allowable size for a copy source: %llu",
                        (unsigned long long)S3_PUT_MAX);
}

/* ---- CopyObject ---- */

struct object_copy {
    struct request *request;
    struct source source;
    struct meta_condition condition;
    struct buf given; /* attrs of the request's headers */
    struct s3_more more;
    bool replace;    /* ... are the copy's */
    struct sse *sse; /* what the copy is sealed with; NULL: nothing */
    bool anew;       /* the bytes are stored anew, sealed by it */
    bool apart;      /* ... only because of where source or copy is stored */
    bool sealed;     /* the source is, with: */
    uint8_t key[AEAD_KEY];
    struct recode_copy recoding; /* if the bytes could be shared */
};

/* ---- how the copy is sealed ---- */

/* Can the copy share its source's bytes? ETags say what AWS has them say: a
 * copy for AES256 of what is sealed for aws:kms has another one. */
static bool may_share(const struct sse_how *from, const struct sse_how *to)
{
    switch (from->kind) {
        case SSE_NONE:
            return to->kind == SSE_NONE;
        case SSE_C:
            return to->kind == SSE_C && strcmp(from->md5, to->md5) == 0;
        case SSE_S3:
            return to->kind == SSE_S3 || to->kind == SSE_KMS;
        case SSE_KMS:
            return to->kind == SSE_KMS;
    }
    return false;
}

/* Shared bytes are not read, so the only checksum that such a copy can have is
 * its source's. */
static bool wants_other_checksum(const struct object_copy *c)
{
    const struct meta_object *o = &c->source.object;
    const char *wanted = request_header(c->request, "x-amz-checksum-algorithm");
    enum digest_kind kind;
    char value[S3_CHECKSUM_TEXT];

    return wanted != NULL &&
           !(s3_attrs_checksum(o->attrs, o->attrs_len, &kind, value) &&
             text_ieq(wanted, digest_name(kind)));
}

/* Is it between buckets of which one keeps to its zones? They share no bytes.
 */
static bool is_zoned(const struct object_copy *c)
{
    const struct request *r = c->request;

    return strcmp(c->source.bucket, r->bucket) != 0 &&
           (policy_is_zoned(r->store, c->source.bucket) ||
            policy_is_zoned(r->store, r->bucket));
}

/* A copy does not inherit its source's storage class, so it cannot share bytes
 * that are stored in one, or at a remote. */
static bool is_elsewhere(const struct source *s)
{
    struct class_marks marks;

    class_marks_read(s->object.attrs, s->object.attrs_len, &marks);
    return s->away || marks.placed[0] != '\0';
}

/* The source may be recoded to its own bucket's code at any moment, so that
 * must be the same too. A source that is too large is left to the job recode.
 */
static bool needs_own_code(const struct object_copy *c)
{
    const struct request *r = c->request;
    struct bucket_rule from, to;

    if (strcmp(c->source.bucket, r->bucket) == 0 ||
        c->source.object.size_bytes > S3_PUT_MAX ||
        (c->source.object.manifest == NULL && c->source.object.parts == 0)) {
        return false;
    }
    return bucket_rules_get(r->store, c->source.bucket, &from, NULL) != 0 ||
           bucket_rules_get(r->store, r->bucket, &to, NULL) != 0 ||
           !ec_policy_same(from.policy, to.policy) || c->recoding.is_misfit;
}

/* Tags that the copy keeps are for who may read and set them. False: a reply
 * was made. */
static bool judge_tags(const struct object_copy *c)
{
    const struct meta_object *o = &c->source.object;

    return c->more.more.tags.p != NULL || o->tags_len == 0 ||
           s3_tags_allowed(c->request, &c->source.reading, o);
}

static bool inherits_encryption(const struct request *r)
{
    const char *whose = request_header(r, S3_COPY_ENCRYPTION);

    return whose == NULL || strcmp(whose, "target") != 0;
}

/* Open the source and choose how the copy is sealed, once the source was read.
 * A copy of what is sealed is sealed, unless it is left to its bucket. False: a
 * reply was made. */
static bool plan(struct object_copy *c)
{
    const struct meta_object *o = &c->source.object;
    struct request *r = c->request;
    struct sse_how from, to;
    bool good = s3_sse_asked(r, &to);

    sse_free(c->sse);
    c->sse = NULL;
    sse_how_of(o->attrs, o->attrs_len, &from);
    if (to.kind == SSE_NONE && from.kind == SSE_C) {
        to.kind = SSE_S3;
        memcpy(to.name, MASTER_S3, sizeof MASTER_S3);
    } else if (to.kind == SSE_NONE && inherits_encryption(r)) {
        to = from;
    }
    c->anew = !may_share(&from, &to) || wants_other_checksum(c);
    c->apart = !c->anew && (is_elsewhere(&c->source) || is_zoned(c) ||
                            !meta_together(r->store->meta, c->source.bucket,
                                           c->source.key, r->bucket, r->key));
    if (!c->anew && !c->apart) {
        c->recoding = recode_copy_judge(r->store, r->bucket, o);
        c->apart = needs_own_code(c);
    }
    c->anew = c->anew || c->apart;
    good = good && s3_sse_open_source(r, o, &c->sealed, c->key) &&
           s3_sse_new_as(r, &to, c->anew ? NULL : c->key, &c->sse);
    mem_wipe(&to, sizeof to);
    return good;
}

/* Metadata and tags are each the source's or the request's. False: a reply was
 * made. */
static bool parse_directive(struct request *r, const char *header,
                            const char *of, bool *replace)
{
    const char *text = request_header(r, header);

    *replace = text != NULL && strcmp(text, "REPLACE") == 0;
    return text == NULL || *replace || strcmp(text, "COPY") == 0 ||
           reply_refuse(r, S3_InvalidArgument, "Unknown %s directive.", of);
}

static bool is_in_place(const struct object_copy *c)
{
    return c->source.which == META_VERSION_CURRENT &&
           strcmp(c->source.bucket, c->request->bucket) == 0 &&
           strcmp(c->source.key, c->request->key) == 0;
}

/* A copy onto itself must ask for something, unless its bucket does: the
 * default encryption applies to it as to any new object. */
static bool validate_self(const struct object_copy *c)
{
    struct request *r = c->request;
    struct sse_how how = {};

    if (!is_in_place(c) || c->replace ||
        request_header(r, "x-amz-storage-class") != nullptr ||
        request_header(r, "x-amz-website-redirect-location") != nullptr) {
        return true;
    }
    bool is_valid = s3_sse_asked(r, &how);
    bool encrypts = how.kind != SSE_NONE;

    mem_wipe(&how, sizeof how);
    if (is_valid && !encrypts) {
        return reply_refuse(
            r, S3_InvalidRequest,
            "This copy request is illegal because it is trying to copy "
            "an object to itself without changing the object's "
            "metadata, storage class, website redirect location or "
            "encryption attributes.");
    }
    return is_valid;
}

/* The attrs of the copy; with @value that checksum, else the source's. */
static void copy_attrs(const struct object_copy *c, enum digest_kind kind,
                       const char *value, struct buf *out)
{
    const struct meta_object *o = &c->source.object;
    char kept[S3_CHECKSUM_TEXT];
    char *type = NULL;

    if (!c->replace) {
        s3_attrs_begin(out);
        s3_attrs_copy_acl(c->given.data, c->given.len, out);
        s3_attrs_copy_plain(o->attrs, o->attrs_len, false, out);
        s3_attrs_copy_own(c->given.data, c->given.len, out);
    } else {
        buf_append(out, c->given.data, c->given.len);
    }
    if (value != NULL) {
        s3_attrs_add(out, s3_checksum_header(kind), value);
        s3_attrs_add(out, TYPE, "FULL_OBJECT");
    } else if (s3_attrs_checksum(o->attrs, o->attrs_len, &kind, kept)) {
        type = s3_attrs_get(o->attrs, o->attrs_len, TYPE);
        s3_attrs_add(out, s3_checksum_header(kind), kept);
        if (type != NULL) {
            s3_attrs_add(out, TYPE, type);
        }
        free(type);
    }
    if (c->sse != NULL) {
        sse_attrs(c->sse, out);
    }
    envelope_of_copy(c->request, o, c->sealed ? c->key : NULL, out);
    erase_origins_inherit(o, c->anew, out);
}

static void reply_copied(struct object_copy *c, const char *etag,
                         const struct buf *attrs)
{
    struct request *r = c->request;
    struct buf *b = reply_xml(r, 200, "CopyObjectResult");

    s3_version_reply_made(r, r->proposal.version);
    s3_expiry_reply_stored(r, etag);
    s3_version_header(r, SOURCE_VERSION, &c->source.object);
    if (c->sse != NULL) {
        s3_sse_reply(r, c->sse);
    }
    xml_time(b, "LastModified", r->date_ms);
    xml_etag(b, "ETag", etag);
    dialect_reply_etag(r, etag);
    s3_attrs_show_checksum(attrs->data, attrs->len, b);
    xml_close(b, "CopyObjectResult");
}

/* One try with the source as it was read. */
static int propose_copy(const struct object_copy *c, const struct buf *attrs,
                        struct err *err)
{
    struct request *r = c->request;
    const struct source *s = &c->source;

    buf_clear(&r->command);
    COMMAND(&r->command, OBJECT_COPY, .src_bucket = bytes_of(s->bucket),
            .src_key = bytes_of(s->key), .body = s->object.body,
            .bucket = bytes_of(r->bucket), .key = bytes_of(r->key),
            .condition = command_condition(&c->condition),
            .etag = bytes_of(s->object.etag), .attrs = bytes_of_buf(attrs),
            .time_ms = r->date_ms);
    s3_more_add(r, &c->more);
    return request_change_wait(r, &r->proposal, err);
}

/* A copy of lost bytes must not replace an object. The limit keeps the copy of
 * a huge object within a client's timeout. */
static int check_source(const struct object_copy *c, struct err *err)
{
    bool silent = false;
    int rc = readable_check(c->request->store, &c->source.object, S3_PUT_MAX,
                            false, &silent, err);

    return rc == 0
               ? 0
               : err_wrap(err, ERR_UNAVAILABLE, "the source cannot be read");
}

/* A failed check, and ERR_PRECONDITION, may mean that the source has changed
 * since it was read. That is so if it has another body now, or has moved to a
 * remote. Then it returns true; false is as for read_source. */
static bool share_or_retry(struct object_copy *c)
{
    struct request *r = c->request;
    uint64_t body = c->source.object.body;
    struct buf attrs = {0};
    struct err err = {{0}};
    int rc = check_source(c, &err);
    bool readable = rc == 0;

    rc =
        readable ? recode_copy_begin(&c->recoding, c->source.bucket, &err) : rc;
    if (rc == 0) {
        copy_attrs(c, DIGEST_MD5, NULL, &attrs);
        rc = propose_copy(c, &attrs, &err);
    }
    if (rc == 0) {
        recode_copy_end(&c->recoding);
        reply_copied(c, c->source.object.etag, &attrs);
    }
    buf_free(&attrs);
    if (rc == 0) {
        return false;
    }
    if (!readable || rc == ERR_PRECONDITION) {
        if (!read_source(r, &c->source)) {
            return false;
        }
        if (c->source.object.body != body || c->source.away) {
            return true;
        }
    }
    reply_err(r, rc, &err);
    return false;
}

/* The checksum of bytes that are stored anew is of the kind that is asked for,
 * or that the source has. False: a reply was made. */
static bool choose_kind(const struct object_copy *c, enum digest_kind *kind)
{
    const struct meta_object *o = &c->source.object;
    struct request *r = c->request;
    const char *wanted = request_header(r, "x-amz-checksum-algorithm");
    char value[S3_CHECKSUM_TEXT];

    if (wanted != NULL) {
        if (!digest_kind_parse(wanted, kind)) {
            return reply_refuse(r, S3_InvalidRequest,
                                "Checksum algorithm provided is unsupported.");
        }
    } else if (!s3_attrs_checksum(o->attrs, o->attrs_len, kind, value)) {
        *kind = DIGEST_CRC64NVME;
    }
    return true;
}

/* Rewriting takes time, and a copy in place must not undo what others write or
 * delete meanwhile. Returns true if the client's conditions leave that open. */
static bool needs_guard(const struct object_copy *c)
{
    const struct meta_condition *own = &c->condition;

    return is_in_place(c) && own->if_none_match == NULL &&
           (own->if_match == NULL || strcmp(own->if_match, "*") == 0);
}

static bool is_same(const void *a, size_t a_len, const void *b, size_t b_len)
{
    return a_len == b_len && (a_len == 0 || memcmp(a, b, a_len) == 0);
}

/* The guard compares only ETags, which new tags and metadata do not change.
 * Returns true unless the source is still described as when it was read. */
static bool is_outdated(const struct object_copy *c)
{
    const struct source *s = &c->source;
    const struct meta_object *then = &s->object;
    struct meta_object now = {0};
    bool same =
        meta_version_get(c->request->store->meta, s->bucket, s->key, s->which,
                         false, &now, NULL) == 0 &&
        is_same(now.attrs, now.attrs_len, then->attrs, then->attrs_len) &&
        is_same(now.tags, now.tags_len, then->tags, then->tags_len);

    meta_object_free(&now);
    return !same;
}

/* Name what was moved. */
static int propose_moved(struct object_copy *c, const struct s3_move *m,
                         const char *etag, const struct buf *attrs,
                         struct err *err)
{
    struct request *r = c->request;
    const struct meta_object *o = &c->source.object;
    const struct meta_condition unchanged = {.if_match = o->etag};
    struct s3_more more = c->more;

    more.more.version = 0; /* of the source, and it was read */
    more.more.copied = true;
    if (more.more.tags.p == NULL && o->tags_len > 0) {
        more.more.tags = bytes_at(o->tags, o->tags_len);
    }
    buf_clear(&r->command);
    COMMAND(&r->command, OBJECT_PUT, .bucket = bytes_of(r->bucket),
            .key = bytes_of(r->key),
            .condition =
                command_condition(needs_guard(c) ? &unchanged : &c->condition),
            .content = command_content(&m->content), .etag = bytes_of(etag),
            .attrs = bytes_of_buf(attrs), .time_ms = r->date_ms);
    s3_more_add(r, &more);
    return request_change_wait(r, &r->proposal, err);
}

/* Read the bytes and store them sealed as the copy is. Returns true if a copy
 * in place must begin again with a newer object; otherwise a reply was made. */
static bool rewrite_or_retry(struct object_copy *c)
{
    struct request *r = c->request;
    const struct meta_object *o = &c->source.object;
    struct s3_move m = {.store = r->store,
                        .bucket = r->bucket,
                        .sse = c->sse,
                        .reader = {.store = r->store,
                                   .object = o,
                                   .left = o->size_bytes,
                                   .is_copy = true,
                                   .key = c->sealed ? c->key : NULL}};
    /* What is the same as if it had been shared. */
    bool same = c->apart && c->sse == NULL;
    const char *etag = same ? o->etag : m.etag;
    char old[S3_CHECKSUM_TEXT];
    /* The copy has no parts, so a composite checksum would not fit it. */
    bool summed =
        !same || s3_attrs_checksum(o->attrs, o->attrs_len, &m.kind, old);
    struct buf attrs = {0};
    struct err err = {{0}};
    bool replaced = false;
    int rc;

    if (!judge_size(r, o->size_bytes) || !choose_kind(c, &m.kind)) {
        return false;
    }
    if (envelope_refuses_copy(r, o, m.reader.key)) {
        reply_err(r, ERR_POLICY, &err);
        return false;
    }
    rc = s3_move_bytes(&m, &err);
    if (rc == 0 && !s3_date_settle(r)) {
        s3_move_close(&m, false);
        return false;
    }
    if (rc == 0 && is_in_place(c) && is_outdated(c)) {
        rc = ERR_PRECONDITION;
        replaced = true;
    } else if (rc == 0) {
        copy_attrs(c, m.kind, summed ? m.value : NULL, &attrs);
        rc = propose_moved(c, &m, etag, &attrs, &err);
        replaced = rc == ERR_PRECONDITION && needs_guard(c);
    }
    if (rc == 0) {
        reply_copied(c, etag, &attrs);
    } else if (!replaced) {
        s3_get_reply_err(r, rc, &err);
    }
    /* When the outcome is unknown the shards may be named: they stay, and are
     * orphans if they are not. */
    s3_move_close(&m, rc == 0 || rc == ERR_UNKNOWN);
    buf_free(&attrs);
    return replaced && read_source(r, &c->source);
}

static void copy(struct object_copy *c)
{
    struct request *r = c->request;

    for (int i = 0; i < TRIES; i++) {
        s3_effect_copy(r, &c->source.object);
        if (!s3_require_effect(r) || !judge_tags(c) || !plan(c)) {
            return;
        }
        if (!(c->anew ? rewrite_or_retry(c) : share_or_retry(c))) {
            return;
        }
    }
    reply_error(
        r, S3_SlowDown,
        "the source object changed repeatedly during the copy; try again");
}

void s3_copy_object(struct request *r)
{
    struct object_copy c = {.request = r};
    bool replace_tags;

    if (s3_minio_asked(r)) {
        s3_minio_copy(r);
        return;
    }
    /* With the COPY directive headers are not kept, but what they ask for and
     * cannot have is refused all the same. */
    if (parse_source(r, &c.source) &&
        parse_directive(r, "x-amz-metadata-directive", "metadata",
                        &c.replace) &&
        parse_directive(r, "x-amz-tagging-directive", "tagging",
                        &replace_tags) &&
        s3_put_conditions(r, &c.condition) && kept_headers_from(r, &c.given) &&
        s3_more_from(r, &c.more) && validate_self(&c) &&
        read_source(r, &c.source)) {
        c.more.more.version = c.source.which;
        if (!replace_tags) {
            c.more.more.tags = bytes_of(NULL); /* the source's */
        } else if (c.more.more.tags.p == NULL) {
            c.more.more.tags = bytes_of(""); /* none */
        }
        copy(&c);
    }
    sse_free(c.sse);
    mem_wipe(c.key, sizeof c.key);
    s3_more_free(&c.more);
    buf_free(&c.given);
    s3_put_conditions_free(&c.condition);
    source_free(&c.source);
}

/* ---- UploadPartCopy ---- */

struct part_copy {
    struct request *request;
    struct source source;
    struct sse *sse; /* what the upload is sealed with */
    bool sealed;     /* the source is, with: */
    uint8_t key[AEAD_KEY];
    struct s3_move move;
    uint8_t upload[META_UPLOAD_ID];
    uint64_t number;
};

static void reply_part_copied(const struct part_copy *c)
{
    struct request *r = c->request;
    struct buf *b = reply_xml(r, 200, "CopyPartResult");

    s3_version_header(r, SOURCE_VERSION, &c->source.object);
    if (c->sse != NULL) {
        s3_sse_reply(r, c->sse);
    }
    xml_time(b, "LastModified", r->time_ms);
    xml_etag(b, "ETag", c->move.etag);
    xml_checksum(b, c->move.kind, c->move.value);
    xml_close(b, "CopyPartResult");
}

/* Name the part in the catalogue. */
static int propose_part(struct part_copy *c, struct err *err)
{
    struct request *r = c->request;
    const struct s3_move *m = &c->move;
    char *check = mem_printf("%s:%s", s3_checksum_header(m->kind), m->value);
    char *salted = sse_salted(c->sse, check);
    char etag[META_ETAG_MAX + 1];

    COMMAND(&r->command, PART_PUT, .upload = c->upload,
            .number = (uint32_t)c->number,
            .content = command_content(&m->content),
            .etag = bytes_of(sse_stored_etag(c->sse, m->etag, etag)),
            .check = bytes_of(salted), .time_ms = r->time_ms);
    free(salted);
    free(check);
    return meta_propose_within(r->store->meta, r->bucket, r->key, &r->command,
                               NULL, err);
}

/* ---- UploadPartCopy: what is asked ---- */

/* x-amz-copy-source-range: "bytes=first-last", both given and both within the
 * source. False: a reply was made. */
static bool parse_range(struct part_copy *c)
{
    struct request *r = c->request;
    const char *text = request_header(r, "x-amz-copy-source-range");
    uint64_t size = c->source.object.size_bytes;
    uint64_t offset = 0;
    uint64_t length = size;
    uint64_t last;
    const char *dash;

    if (text != NULL) {
        dash = strchr(text, '-');
        if (dash == NULL || dash == text + strlen("bytes=") ||
            !text_u64(dash + 1, &last) ||
            s3_range_parse(text, UINT64_MAX, &offset, &length) != S3_RANGE_OK) {
            return reply_refuse(
                r, S3_InvalidArgument,
                "The x-amz-copy-source-range value must be of the form "
                "bytes=first-last where first and last are the "
                "zero-based offsets of the first and last bytes to "
                "copy");
        }
        if (last >= size) {
            return reply_refuse(
                r, S3_InvalidArgument,
                "Range specified is not valid for source object of "
                "size: %llu",
                (unsigned long long)size);
        }
    }
    if (!judge_size(r, length)) {
        return false;
    }
    c->move.store = r->store;
    c->move.bucket = r->bucket;
    c->move.reader = (struct store_get){.store = r->store,
                                        .object = &c->source.object,
                                        .offset = offset,
                                        .left = length,
                                        .is_copy = true,
                                        .key = c->sealed ? c->key : NULL};
    return true;
}

/* The upload must be there, and says which checksum its parts have. False: a
 * reply was made. */
static bool read_upload(struct part_copy *c)
{
    struct request *r = c->request;
    struct meta_upload u = {.key = NULL};
    struct err err = {{0}};
    char *algorithm;
    int rc;

    if (!request_upload_id(r, c->upload) ||
        !request_param_u64(r, "partNumber", 0, 1, META_PARTS_MAX, &c->number)) {
        return false;
    }
    rc =
        meta_upload_get(r->store->meta, r->bucket, r->key, c->upload, &u, &err);
    if (!request_ok(r, rc, &err)) {
        return false;
    }
    algorithm = s3_attrs_get(u.attrs, u.attrs_len, "x-amz-checksum-algorithm");
    c->move.kind = DIGEST_CRC64NVME;
    if (algorithm != NULL) {
        digest_kind_parse(algorithm, &c->move.kind);
    }
    free(algorithm);
    meta_upload_free(&u);
    return true;
}

void s3_copy_part(struct request *r)
{
    struct part_copy c = {.request = r};
    struct err err = {{0}};
    int rc;

    if (parse_source(r, &c.source) && read_upload(&c) &&
        read_source(r, &c.source) && s3_sse_new(r, &c.sse) &&
        s3_sse_open_source(r, &c.source.object, &c.sealed, c.key) &&
        parse_range(&c) && hidden_part_prepare(r, &c.move.reader, &c.sse)) {
        c.move.sse = c.sse;
        rc = s3_move_bytes(&c.move, &err);
        if (rc == 0) {
            rc = propose_part(&c, &err);
        }
        if (rc == 0) {
            reply_part_copied(&c);
        } else {
            s3_get_reply_err(r, rc, &err);
        }
        s3_move_close(&c.move, rc == 0 || rc == ERR_UNKNOWN);
    }
    source_free(&c.source);
    sse_free(c.sse);
    mem_wipe(c.key, sizeof c.key);
}
