#include "gateway/access/s3_effect.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/s3/blank_header.h"
#include "base/text.h"
#include "base/units.h"
#include "gateway/access/s3_acl.h"
#include "gateway/access/s3_context.h"
#include "gateway/access/s3_grants.h"
#include "gateway/http/request.h"
#include "store/documents/replica_name.h"
#include "store/documents/s3_attrs.h"
#include "store/documents/s3_tags.h"
#include "store/identity/access.h"
#include "store/objects/sse.h"

#define SSE "x-amz-server-side-encryption"
#define METADATA "x-amz-meta-"
/* Conditions take no encryption from the other attrs of such an upload. */
#define NO_ENCRYPTION S3_ATTRS_DECLARED "no-encryption"

/* ---- values ----
 * Each is a byte for its key, then its name and its text, both with a NUL. */

#define IMPLIED 0x80
_Static_assert(KEY_UNKNOWN < IMPLIED, "a key fits beside the flag");

bool s3_values_next(const struct buf *values, size_t *at, struct s3_value *out)
{
    if (values == NULL || *at >= values->len) {
        return false;
    }
    out->key = values->data[*at] & ~IMPLIED;
    out->implied = (values->data[*at] & IMPLIED) != 0;
    out->name = (const char *)values->data + *at + 1;
    out->text = out->name + strlen(out->name) + 1;
    *at += strlen(out->name) + strlen(out->text) + 3;
    return true;
}

/* @rest takes the place of the key's '*'. */
static void put(struct buf *v, unsigned key, const char *rest, const char *text)
{
    const char *name = action_key_name(key & ~IMPLIED);
    size_t start = v->len + 1;

    if (text != NULL) {
        buf_printf(v, "%c%.*s%s%c%s%c", key, (int)strcspn(name, "*"), name,
                   rest, '\0', text, '\0');
        text_lower((char *)v->data + start);
    }
}

void s3_values_add(struct buf *v, enum action_key key, const char *text)
{
    put(v, key, "", text);
}

void s3_values_tags(struct buf *v, enum action_key each, enum action_key all,
                    const struct s3_tags *tags)
{
    for (size_t i = 0; i < tags->count; i++) {
        put(v, each, tags->list[i].key, tags->list[i].value);
    }
    for (size_t i = 0; i < tags->count && all != KEY_UNKNOWN; i++) {
        s3_values_add(v, all, tags->list[i].key);
    }
}

/* Tags that cannot be read are none: the operation refuses them. */
static void add_new_tags(struct buf *v, const char *query)
{
    struct s3_tags tags = {0};

    if (query != NULL &&
        s3_tags_query(query, S3_TAGS_OBJECT_MAX, &tags, NULL) == S3_OK) {
        s3_values_tags(v, KEY_NEW_TAG, KEY_NEW_TAG_KEYS, &tags);
        s3_tags_free(&tags);
    }
}

static void add_until(struct buf *v, uint64_t until_ms, uint64_t now_ms)
{
    char date[TEXT_TIME_MAX], days[24];

    s3_values_add(v, KEY_LOCK_UNTIL, text_iso8601(until_ms, date));
    snprintf(days, sizeof days, "%lld",
             (long long)(until_ms - now_ms) / (long long)DAY_MS);
    s3_values_add(v, KEY_LOCK_DAYS, days);
}

void s3_values_retention(struct buf *v, enum meta_lock_mode mode,
                         uint64_t until_ms, uint64_t now_ms)
{
    if (mode != META_LOCK_NONE) {
        s3_values_add(
            v, KEY_LOCK_MODE,
            mode == META_LOCK_GOVERNANCE ? "GOVERNANCE" : "COMPLIANCE");
        add_until(v, until_ms, now_ms);
    }
}

static enum action_key key_of_header(const char *header)
{
    char *name = mem_printf("s3:%s", header);
    enum action_key key = action_key_find(name);

    free(name);
    return key;
}

/* Adds the header that has the name of @key, joined if it is repeated. A key
 * with a '*' stands for many headers. */
static void add_headers(struct buf *v, const struct request *r,
                        enum action_key key)
{
    const char *name = action_key_name(key) + strlen("s3:");
    size_t len = strcspn(name, "*");
    struct buf text = {0};

    for (size_t i = 0; i < r->header_count; i++) {
        const struct sigv4_header *h = &r->headers[i];
        if (strncasecmp(h->name, name, len + (name[len] != '*')) != 0 ||
            request_header(r, h->name) != h->value ||
            key_of_header(h->name) != key) {
            continue;
        }
        buf_clear(&text);
        for (size_t k = i; k < r->header_count; k++) {
            if (text_ieq(r->headers[k].name, h->name) &&
                !blank_header(h->name, r->headers[k].value)) {
                buf_printf(&text, "%s%s", k > i ? "," : "",
                           r->headers[k].value);
            }
        }
        put(v, key, h->name + len, text.len > 0 ? (char *)text.data : "");
    }
    buf_free(&text);
}

void s3_values_other_headers(struct buf *v, const struct request *r)
{
    add_headers(v, r, KEY_OTHER_HEADER);
}

/* ---- ACLs ---- */

/* Implies each public canned ACL that @acl includes. */
static void imply_canned(struct buf *v, const struct acl *acl)
{
    const unsigned anybody = acl_permissions(acl, nullptr, false);
    bool signers = false;

    for (size_t i = 0; i < acl->count; i++) {
        signers |= acl->grants[i].grantee == ACL_AUTHENTICATED_USERS;
    }
    put(v, KEY_ACL | IMPLIED, "",
        (anybody & ~ACL_WRITE) != 0 ? "public-read" : nullptr);
    put(v, KEY_ACL | IMPLIED, "",
        (anybody & ACL_WRITE) != 0 ? "public-read-write" : nullptr);
    put(v, KEY_ACL | IMPLIED, "", signers ? "authenticated-read" : nullptr);
}

void s3_values_acl(struct buf *v, const struct acl *acl)
{
    for (enum action_key key = KEY_GRANT_READ; key <= KEY_GRANT_ALL; key++) {
        unsigned permission =
            s3_acl_header(action_key_name(key) + strlen("s3:"));
        struct buf text = {0};
        for (size_t i = 0; i < acl->count; i++) {
            const struct acl_grant *g = &acl->grants[i];
            const char *uri = acl_group_uri(g->grantee);
            char id[65];
            if (g->permission == permission &&
                (uri != NULL || strcmp(g->name, acl->owner) != 0)) {
                owner_id(g->name, id);
                buf_printf(&text, "%s%s=\"%s\"", text.len > 0 ? ", " : "",
                           uri != NULL ? "uri" : "id", uri != NULL ? uri : id);
            }
        }
        put(v, key | IMPLIED, "", (char *)text.data);
        buf_free(&text);
    }
    imply_canned(v, acl);
}

static void add_acl(struct buf *v, const struct request *r)
{
    [[gnu::cleanup(acl_free)]] struct acl granted = {};

    s3_values_add(v, KEY_ACL, request_header(r, "x-amz-acl"));
    for (enum action_key key = KEY_GRANT_READ; key <= KEY_GRANT_ALL; key++) {
        add_headers(v, r, key);
    }
    if (s3_grants_by_id(r, &granted)) { /* or the operation refuses them */
        imply_canned(v, &granted);
    }
}

/* ---- new objects ---- */

static void add_encryption(struct buf *v, const struct sse_how *how)
{
    if (how->kind == SSE_C) {
        s3_values_add(v, KEY_SSE_CLIENT, "AES256");
    } else if (how->kind != SSE_NONE) {
        s3_values_add(v, KEY_SSE, how->kind == SSE_S3 ? "AES256" : "aws:kms");
    }
    if (how->kind == SSE_KMS) {
        char arn[sizeof MASTER_KEY_ARN + sizeof how->name];
        snprintf(arn, sizeof arn, MASTER_KEY_ARN "%s", how->name);
        s3_values_add(v, KEY_SSE_KEY, arn);
    }
}

static void add_asked_encryption(struct buf *v, const struct request *r)
{
    const char *algorithm = request_header(r, SSE "-customer-algorithm");
    const char *id = request_header(r, SSE "-aws-kms-key-id");

    if (request_header(r, REPLICA_SEALED_HEADER) != NULL) {
        s3_values_add(v, KEY_SSE_CLIENT, "AES256"); /* it arrives encrypted */
        return;
    }
    s3_values_add(v, KEY_SSE_CLIENT, algorithm);
    s3_values_add(v, KEY_SSE, request_header(r, SSE));
    if (id != NULL) {
        char name[META_MASTER_NAME_MAX + 1];
        char *arn = mem_printf(MASTER_KEY_ARN "%s",
                               s3_sse_key_name(id, name) ? name : id);
        s3_values_add(v, KEY_SSE_KEY, arn);
        free(arn);
    }
}

static bool add_metadata(void *v, const char *name, const char *text)
{
    if (text_starts(name, METADATA)) {
        put(v, KEY_METADATA, name + strlen(METADATA), text);
    }
    return true;
}

/* A copy has the source's metadata and tags, unless it replaces them. */
static bool takes(const struct request *r, const char *directive)
{
    const char *text = request_header(r, directive);

    return r->op != S3_OP_CopyObject ||
           (text != NULL && strcmp(text, "REPLACE") == 0);
}

/* What the headers say of every object that the request makes. */
static void add_carried(struct buf *v, const struct request *r)
{
    const char *mode = request_header(r, "x-amz-object-lock-mode");
    const char *until =
        request_header(r, "x-amz-object-lock-retain-until-date");
    uint64_t ms;

    add_acl(v, r);
    if (takes(r, "x-amz-tagging-directive")) {
        add_new_tags(v, request_header(r, "x-amz-tagging"));
    }
    s3_values_add(v, KEY_LOCK_MODE, mode);
    if (until != NULL && text_parse_iso8601(until, &ms)) {
        add_until(v, ms, r->time_ms);
    } else {
        s3_values_add(v, KEY_LOCK_UNTIL, until);
    }
    s3_values_add(v, KEY_HOLD,
                  request_header(r, "x-amz-object-lock-legal-hold"));
    s3_values_add(v, KEY_CLASS, request_header(r, "x-amz-storage-class"));
    s3_values_add(v, KEY_REDIRECT,
                  request_header(r, "x-amz-website-redirect-location"));
}

/* The same for the request's own object. */
static void add_headed(struct buf *v, const struct request *r)
{
    add_carried(v, r);
    if (takes(r, "x-amz-metadata-directive")) {
        add_headers(v, r, KEY_METADATA);
    }
}

void s3_values_member(struct buf *v, const struct request *r,
                      const struct buf *attrs)
{
    s3_values_add(v, KEY_CREATES, "true");
    add_carried(v, r);
    s3_attrs_each(attrs->data, attrs->len, add_metadata, v);
    add_asked_encryption(v, r);
}

void s3_values_delivery(struct buf *v, const struct request *r,
                        const struct buf *attrs)
{
    s3_attrs_each(attrs->data, attrs->len, add_metadata, v);
    add_asked_encryption(v, r);
}

/* ---- the operation's own effect ---- */

/* Policies name the source without escapes, a first slash or a version. */
static void add_copy_source(struct buf *v, const struct request *r)
{
    const char *text = request_header(r, "x-amz-copy-source");
    struct buf name = {0};

    CHECK(text != NULL); /* the header makes the request a copy */
    if (text_query_decode(&name, text, strcspn(text, "?")) && name.len > 0) {
        text = (const char *)name.data;
    }
    s3_values_add(v, KEY_COPY_SOURCE, text + (text[0] == '/'));
    buf_free(&name);
}

static void add_write(struct buf *v, const struct request *r, bool creates)
{
    s3_values_add(v, KEY_CREATES, creates ? "true" : "false");
    if (creates) {
        s3_values_add(v, KEY_IF_MATCH, request_header(r, "if-match"));
        s3_values_add(v, KEY_IF_NONE_MATCH, request_header(r, "if-none-match"));
    }
    if (r->op == S3_OP_CopyObject || r->op == S3_OP_UploadPartCopy) {
        add_copy_source(v, r);
    }
    if (r->op == S3_OP_CopyObject) {
        s3_values_add(v, KEY_DIRECTIVE,
                      request_header(r, "x-amz-metadata-directive"));
    }
    if (s3_is_put(r->op)) {
        add_headed(v, r);
        add_asked_encryption(v, r);
    }
}

static void state(struct buf *v, const struct request *r)
{
    switch (r->op) {
        case S3_OP_ListObjects:
        case S3_OP_ListObjectsV2:
        case S3_OP_ListObjectVersions:
        case S3_OP_ListMultipartUploads:
            s3_values_add(v, KEY_DELIMITER, request_param(r, "delimiter"));
            __attribute__((fallthrough));
        case S3_OP_FindObjects:
            s3_values_add(v, KEY_MAX_KEYS, request_param(r, "max-keys"));
            __attribute__((fallthrough));
        case S3_OP_Calendar:
        case S3_OP_ResealReplicas:
        case S3_OP_ListArrivals:
        case S3_OP_GetLivePieces:
            s3_values_add(v, KEY_PREFIX, request_param(r, "prefix"));
            return;
        case S3_OP_PutObject:
        case S3_OP_PostObject:
        case S3_OP_CopyObject:
        case S3_OP_CompleteMultipartUpload:
            add_write(v, r, true);
            return;
        case S3_OP_CreateMultipartUpload:
        case S3_OP_UploadPart:
        case S3_OP_UploadPartCopy:
            add_write(v, r, false);
            return;
        case S3_OP_UntagResource:
            for (size_t i = 0; i < r->param_count; i++) {
                bool is_key = strcmp(r->params[i].name, "tagKeys") == 0;
                s3_values_add(v, KEY_TAG_KEYS,
                              is_key ? r->params[i].value : NULL);
            }
            return;
        case S3_OP_Replica: /* these name their version in a header */
        case S3_OP_Reseal:
            return;
        case S3_OP_CreateBucket:
            s3_values_add(v, KEY_OWNERSHIP,
                          request_header(r, "x-amz-object-ownership"));
            __attribute__((fallthrough));
        case S3_OP_PutBucketAcl:
        case S3_OP_PutObjectAcl:
            add_acl(v, r);
            break;
        case S3_OP_DeleteObject:
            s3_values_add(v, KEY_IF_MATCH, request_header(r, "if-match"));
            break;
        default:
            break;
    }
    s3_values_add(v, KEY_VERSION, request_param(r, "versionId"));
}

struct buf *s3_effect_of(struct request *r)
{
    if (!r->values_stated) {
        r->values_stated = true;
        buf_clear(&r->values);
        state(&r->values, r);
    }
    return &r->values;
}

const char *const *s3_effect_open_keys(const struct request *r)
{
    static const char *const of_copies[] = {"s3:" METADATA,
                                            "s3:requestobjecttag", NULL};
    static const char *const of_parts[] = {"s3:x-amz-", "s3:object-lock-",
                                           "s3:requestobjecttag", NULL};
    static const char *const of_locks[] = {"s3:object-lock-", NULL};
    static const char *const of_buckets[] = {
        "aws:requesttag/",           "aws:tagkeys",
        "s3:locationconstraint",     "s3:inventory",
        "s3:x-amz-object-ownership", NULL};

    switch (r->op) {
        case S3_OP_CopyObject:
            return of_copies;
        case S3_OP_UploadPart:
        case S3_OP_UploadPartCopy:
        case S3_OP_CompleteMultipartUpload:
            return of_parts;
        case S3_OP_PutObjectRetention:
        case S3_OP_PutObjectLegalHold:
            return of_locks;
        case S3_OP_CreateBucket:
        case S3_OP_TagResource:
        case S3_OP_PutBucketOwnershipControls:
        case S3_OP_PutBucketInventoryConfiguration:
            return of_buckets;
        default:
            return NULL;
    }
}

void s3_effect_copy(struct request *r, const struct meta_object *source)
{
    struct buf *v;

    r->values_stated = false; /* an earlier try may have had another source */
    v = s3_effect_of(r);
    if (!takes(r, "x-amz-metadata-directive")) {
        s3_attrs_each(source->attrs, source->attrs_len, add_metadata, v);
    }
    if (!takes(r, "x-amz-tagging-directive") && source->tags_len > 0) {
        char *query = mem_strndup((const char *)source->tags, source->tags_len);
        add_new_tags(v, query);
        free(query);
    }
}

/* The metadata is among the attrs anyway. */
void s3_effect_declare(struct request *r, struct buf *attrs)
{
    struct buf v = {0};
    struct s3_value value;

    add_headed(&v, r);
    add_asked_encryption(&v, r);
    s3_attrs_add(attrs, NO_ENCRYPTION, "true");
    for (size_t at = 0; s3_values_next(&v, &at, &value);) {
        if (value.key != KEY_METADATA && !value.implied) {
            char *name = mem_printf(S3_ATTRS_DECLARED "%s", value.name);
            s3_attrs_add(attrs, name, value.text);
            free(name);
        }
    }
    buf_free(&v);
}

static bool add_declared(void *v, const char *name, const char *text)
{
    if (text_starts(name, S3_ATTRS_DECLARED)) {
        enum action_key key =
            action_key_find(name += strlen(S3_ATTRS_DECLARED));
        if (key != KEY_UNKNOWN) {
            put(v, key, name + strcspn(action_key_name(key), "*"), text);
        }
        return true;
    }
    return add_metadata(v, name, text);
}

void s3_effect_upload(struct request *r, const struct meta_upload *upload)
{
    struct buf *v = s3_effect_of(r);
    char *unasked =
        s3_attrs_get(upload->attrs, upload->attrs_len, NO_ENCRYPTION);
    struct sse_how how;

    s3_attrs_each(upload->attrs, upload->attrs_len, add_declared, v);
    if (unasked == NULL) {
        sse_how_of(upload->attrs, upload->attrs_len, &how);
        add_encryption(v, &how);
    }
    free(unasked);
}
