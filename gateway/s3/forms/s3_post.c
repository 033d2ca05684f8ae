#include "gateway/s3/forms/s3_post.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "crypto/base64.h"
#include "gateway/access/s3_access.h"
#include "gateway/access/s3_auth.h"
#include "gateway/http/request.h"
#include "gateway/http/s3_router.h"
#include "gateway/s3/forms/s3_form.h"
#include "gateway/s3/forms/s3_form_policy.h"
#include "gateway/s3/s3_inputs.h"
#include "store/documents/s3_names.h"
#include "store/documents/s3_tags.h"
#include "store/documents/s3_xml.h"

bool s3_post_is(const struct request *r)
{
    const char *type = request_header(r, "content-type");

    if (strcmp(r->method, "POST") != 0 || r->bucket[0] == '\0' ||
        r->key != NULL || type == NULL ||
        strncasecmp(type, "multipart/form-data", 19) != 0) {
        return false;
    }
    for (size_t i = 0; s3_subresource(i) != NULL; i++) {
        if (request_param(r, s3_subresource(i)) != NULL) {
            return false;
        }
    }
    return true;
}

/* ---- the fields ---- */

static bool check_bytes(struct request *r, const struct s3_form *f)
{
    size_t count;
    const struct s3_form_field *fields = s3_form_fields(f, &count);

    for (size_t i = 0; i < count; i++) {
        const char *p = fields[i].value;
        bool is_document = strcasecmp(fields[i].name, "tagging") == 0;
        for (; *p != '\0' && !is_document; p++) {
            /* They become headers of answers. */
            if (((unsigned char)*p < ' ' && *p != '\t') || *p == 127) {
                return reply_refuse(
                    r, S3_InvalidArgument,
                    "the field %.64s contains a control character",
                    fields[i].name);
            }
        }
        for (p = fields[i].name; *p != '\0'; p++) {
            if (*p <= ' ' || *p >= 127 || *p == ':') {
                return reply_refuse(r, S3_MalformedPOSTRequest, NULL);
            }
        }
    }
    return true;
}

/* Conditions of a policy look at one field of a name: another would get by. */
static bool check_once(struct request *r, const struct s3_form *f)
{
    size_t count;
    const struct s3_form_field *fields = s3_form_fields(f, &count);

    for (size_t i = 0; i < count; i++) {
        if (s3_form_value(f, fields[i].name) != fields[i].value) {
            return reply_refuse(r, S3_InvalidArgument,
                                "the field %.64s appears more than once",
                                fields[i].name);
        }
    }
    return true;
}

static bool missing(struct request *r, const char *name)
{
    return reply_refuse(
        r, S3_InvalidArgument,
        "Bucket POST must contain a field named '%s'.  If it is "
        "specified, please check the order of the fields.",
        name);
}

/* Who signed @policy? False: a reply was made. */
static bool judge_signature(struct request *r, const struct s3_form *f,
                            const char *policy)
{
    static const char *const version_2[] = {"signature", NULL};
    static const char *const version_4[] = {"x-amz-algorithm",
                                            "x-amz-credential", "x-amz-date",
                                            "x-amz-signature", NULL};
    const char *access_key = s3_form_value(f, "AWSAccessKeyId");
    const char *token = s3_form_value(f, "x-amz-security-token");

    for (const char *const *name = access_key != NULL ? version_2 : version_4;
         *name != NULL; name++) {
        if (s3_form_value(f, *name) == NULL) {
            return missing(r, *name);
        }
    }
    if (access_key != NULL) {
        return s3_authenticate_form_v2(r, policy, access_key,
                                       s3_form_value(f, "signature"), token);
    }
    if (strcmp(s3_form_value(f, "x-amz-algorithm"), "AWS4-HMAC-SHA256") != 0) {
        return reply_refuse(
            r, S3_InvalidArgument,
            "X-Amz-Algorithm only supports \"AWS4-HMAC-SHA256\"");
    }
    /* For s3:signatureAge; a date that cannot be read is long past. */
    text_parse_basic8601(s3_form_value(f, "x-amz-date"), &r->auth.time_ms);
    return s3_authenticate_form(r, policy, s3_form_value(f, "x-amz-credential"),
                                s3_form_value(f, "x-amz-signature"), token);
}

/* Who signed the policy, and does it let this form in? */
static bool judge_policy(struct request *r, const struct s3_form *f,
                         struct s3_form_limits *limits)
{
    const char *policy = s3_form_value(f, "policy");
    struct err err = {{0}};
    size_t count, len = 0;
    const struct s3_form_field *fields = s3_form_fields(f, &count);
    enum s3_error e;
    char *json;

    if (policy == NULL) { /* nobody signed anything, nor set limits */
        *limits = (struct s3_form_limits){0, UINT64_MAX};
        return true;
    }
    if (!judge_signature(r, f, policy)) {
        return false;
    }
    json = mem_alloc(strlen(policy) + 1);
    if (base64_read(policy, strlen(policy), json, &len)) {
        e = s3_form_policy(json, len, r->bucket, fields, count, r->time_ms,
                           limits, &err);
    } else {
        e = S3_InvalidPolicyDocument;
        err_set(&err, ERR_BAD_INPUT, "Invalid Policy: Invalid Base64.");
    }
    free(json);
    return e == S3_OK || reply_refuse(r, e, "%s", err.text);
}

static bool set_key(struct request *r, const struct s3_form *f)
{
    const char *key = s3_form_value(f, "key");
    const char *why = NULL;

    if (key == NULL) {
        return missing(r, "key");
    }
    if (key[0] == '\0') {
        return reply_refuse(r, S3_InvalidArgument,
                            "User key must have a length greater than 0.");
    }
    if (strlen(key) > META_KEY_MAX) {
        return reply_refuse(r, S3_KeyTooLongError, NULL);
    }
    if (!s3_key_valid(key, strlen(key), &why)) {
        return reply_refuse(r, S3_InvalidArgument, "%s", why);
    }
    r->key = mem_strdup(key);
    return true;
}

/* ---- headers in place of fields ---- */

/* A field that says something of the object, as a header does. */
static bool is_header(const char *name)
{
    static const char *const plain[] = {
        "cache-control",       "content-type",
        "content-disposition", "content-encoding",
        "content-language",    "expires",
        "content-md5",         NULL};
    static const char *const of_form[] = {"x-amz-algorithm",
                                          "x-amz-credential",
                                          "x-amz-date",
                                          "x-amz-signature",
                                          "x-amz-security-token",
                                          NULL};

    return names_have_any_case(plain, name) ||
           (strncasecmp(name, "x-amz-", 6) == 0 &&
            !names_have_any_case(of_form, name));
}

static bool add_header(struct request *r, const char *name, const char *value)
{
    if (r->header_count == REQUEST_HEADERS_MAX) {
        return reply_refuse(r, S3_RequestHeaderSectionTooLarge, NULL);
    }
    request_add_header(r, name, value);
    return true;
}

/* Of the request's own headers only those stay that are about the transfer,
 * and the conditions, which can only prevent the write. */
static void drop_headers(struct request *r)
{
    static const char *const stay[] = {
        "host",       "origin",  "expect",   "content-length", "connection",
        "user-agent", "referer", "if-match", "if-none-match",  NULL};
    size_t count = 0;

    for (size_t i = 0; i < r->header_count; i++) {
        if (names_have_any_case(stay, r->headers[i].name)) {
            r->headers[count++] = r->headers[i];
        }
    }
    r->header_count = count;
}

/* The document of the field "tagging" as the header that PutObject has. */
static bool add_tagging(struct request *r, const char *document)
{
    struct s3_tags tags = {0};
    struct err err = {{0}};
    enum s3_error e = s3_tags_read(document, strlen(document),
                                   S3_TAGS_OBJECT_MAX, &tags, &err);

    if (e != S3_OK) {
        return reply_refuse(r, e, "%s", err.text);
    }
    buf_clear(&r->document); /* no operation with a form has one */
    s3_tags_write_query(&tags, &r->document);
    s3_tags_free(&tags);
    return r->document.len == 0 ||
           add_header(r, "x-amz-tagging", (const char *)r->document.data);
}

static bool set_headers(struct request *r, const struct s3_form *f)
{
    size_t count;
    const struct s3_form_field *fields = s3_form_fields(f, &count);
    const char *acl = s3_form_value(f, "acl");
    const char *tagging = s3_form_value(f, "tagging");

    if ((acl != nullptr && s3_form_value(f, "x-amz-acl") != nullptr) ||
        (tagging != nullptr && s3_form_value(f, "x-amz-tagging") != nullptr)) {
        return reply_refuse(
            r, S3_InvalidArgument,
            "give the fields acl and tagging either with x-amz- "
            "or without, and not in both ways");
    }
    drop_headers(r);
    for (size_t i = 0; i < count; i++) {
        if (is_header(fields[i].name) &&
            !add_header(r, fields[i].name, fields[i].value)) {
            return false;
        }
    }
    return (acl == NULL || add_header(r, "x-amz-acl", acl)) &&
           (tagging == NULL || add_tagging(r, tagging));
}

bool s3_post_fields(struct request *r, struct s3_form *f,
                    struct s3_form_limits *limits)
{
    if (!s3_form_expand(f)) {
        return reply_refuse(r, S3_MaxPostPreDataLengthExceeded,
                            "%s The limit is %d bytes.",
                            s3_error_message(S3_MaxPostPreDataLengthExceeded),
                            S3_FORM_FIELDS_BYTES_MAX);
    }
    /* Who may put is judged by the key and the headers that the fields are. */
    return check_bytes(r, f) && check_once(r, f) && set_key(r, f) &&
           judge_policy(r, f, limits) && set_headers(r, f) && s3_authorize(r) &&
           s3_inputs_validate(r);
}

/* ---- the reply ---- */

static char *location_of(const struct request *r)
{
    size_t len = strlen(r->bucket);
    bool in_path = strncmp(r->path, "/", 1) == 0 &&
                   strncmp(r->path + 1, r->bucket, len) == 0;
    struct buf b = {0};

    request_put_origin(r, &b);
    buf_str(&b, "/");
    if (in_path) {
        buf_printf(&b, "%s/", r->bucket);
    }
    text_uri_encode(&b, r->key, strlen(r->key), true);
    return (char *)buf_take(&b, &len);
}

/* Where the form wants the browser to go; false: nowhere. */
static bool reply_redirect(struct request *r, const char *url, const char *etag)
{
    struct buf b = {0};

    if (url == NULL ||
        !(text_starts(url, "http://") || text_starts(url, "https://"))) {
        return false;
    }
    buf_str(&b, url);
    buf_str(&b, strchr(url, '?') != NULL ? "&bucket=" : "?bucket=");
    text_uri_encode(&b, r->bucket, strlen(r->bucket), false);
    buf_str(&b, "&key=");
    text_uri_encode(&b, r->key, strlen(r->key), false);
    buf_printf(&b, "&etag=%%22%s%%22", etag);
    reply(r, 303);
    reply_header(r, "Location", "%s", (char *)b.data);
    buf_free(&b);
    return true;
}

static void reply_created(struct request *r, const char *location,
                          const char *etag)
{
    struct buf *b = reply_document(r, 201);

    xml_open(b, "PostResponse");
    xml_text(b, "Location", location);
    xml_text(b, "Bucket", r->bucket);
    xml_text(b, "Key", r->key);
    xml_etag(b, "ETag", etag);
    xml_close(b, "PostResponse");
    reply_header(r, "Location", "%s", location);
}

void s3_post_reply(struct request *r, const struct s3_form *f, const char *etag)
{
    const char *url = s3_form_value(f, "success_action_redirect");
    const char *status = s3_form_value(f, "success_action_status");
    char *location;

    url = url != NULL ? url : s3_form_value(f, "redirect"); /* its old name */
    if (reply_redirect(r, url, etag)) {
        return;
    }
    location = location_of(r);
    if (status != NULL && strcmp(status, "201") == 0) {
        reply_created(r, location, etag);
    } else {
        reply(r, status != NULL && strcmp(status, "200") == 0 ? 200 : 204);
        reply_header(r, "Location", "%s", location);
    }
    free(location);
}
