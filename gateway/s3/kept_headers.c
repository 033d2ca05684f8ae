#include "gateway/s3/kept_headers.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/s3/blank_header.h"
#include "base/text.h"
#include "crypto/requests/sigv4.h"
#include "fleet/keep_orders.h"
#include "gateway/access/s3_context.h"
#include "gateway/access/s3_grants.h"
#include "gateway/http/request.h"
#include "meta/command/command.h"
#include "policy/metadata.h"
#include "policy/object_facts.h"
#include "store/documents/reseal_stamp.h"
#include "store/documents/s3_attrs.h"
#include "store/identity/access.h"
#include "store/objects/tiering/storage_class.h"

/* Room that kept_headers_from leaves for the checksum and what sse_attrs
 * says, which are added later. */
#define CHECKSUM_ROOM 1024
#define META_PREFIX "x-amz-meta-"
#define META_PREFIX_LEN (sizeof META_PREFIX - 1)
#define CHECKSUM_PREFIX "x-amz-checksum-"
#define CLASS "x-amz-storage-class"

/* What is kept of the plain headers: as kept, and as given back. One that is a
 * list may come in several headers. */
static const struct {
    const char *name;
    const char *reply;
    bool is_list;
} kept[] = {
    {"content-type", "Content-Type", false},
    {"cache-control", "Cache-Control", true},
    {"content-disposition", "Content-Disposition", false},
    {"content-encoding", "Content-Encoding", true},
    {"content-language", "Content-Language", true},
    {"expires", "Expires", false},
    {"x-amz-website-redirect-location", "x-amz-website-redirect-location",
     false},
    {CLASS, CLASS, false},
};
#define KEPT (sizeof kept / sizeof kept[0])

/* ---- from a request ---- */

static bool judge_redirect(struct request *r, const char *value)
{
    if (value[0] == '/' || text_starts(value, "http://") ||
        text_starts(value, "https://")) {
        return true;
    }
    return reply_refuse(
        r, S3_InvalidArgument,
        "x-amz-website-redirect-location must begin with /, http:// "
        "or https://");
}

/* Of one whose name begins with x-amz-. */
static bool judge_header(struct request *r, const char *name, const char *value)
{
    if (text_ieq(name, CLASS) && !s3_attrs_is_class(value) &&
        !class_is_open(r->store, value, true)) {
        return reply_refuse(r, S3_InvalidStorageClass, NULL);
    }
    if (text_ieq(name, "x-amz-website-redirect-location")) {
        return judge_redirect(r, value);
    }
    return true;
}

/* Content-Encoding as it was sent, but for aws-chunked, which is of the
 * transfer. */
static void strip_aws_chunked(const char *value, struct buf *out)
{
    static const char chunked[] = "aws-chunked";
    bool any = false;

    while (*value != '\0') {
        size_t len = strcspn(value, ",");
        const char *token = value + strspn(value, " \t");
        size_t token_len = strcspn(token, ", \t");
        if (token_len != strlen(chunked) ||
            strncasecmp(token, chunked, token_len) != 0) {
            const char *from = out->len > 0 ? value : token;
            any = any || token_len > 0;
            if (out->len > 0) {
                buf_char(out, ',');
            }
            buf_append(out, from, len - (size_t)(from - value));
        }
        value += len;
        value += *value == ',';
    }
    while (out->len > 0 && strchr(" \t", out->data[out->len - 1]) != NULL) {
        out->len--;
    }
    if (!any) {
        buf_clear(out);
    }
    buf_char(out, '\0');
}

static void keep(struct buf *out, const char *name, const char *value)
{
    struct buf stripped = {0};

    if (strcmp(name, "content-encoding") == 0) {
        strip_aws_chunked(value, &stripped);
        value = (const char *)stripped.data;
    }
    /* STANDARD is what S3 never shows. */
    if (value[0] != '\0' &&
        !(strcmp(name, CLASS) == 0 && strcmp(value, S3_CLASS_STANDARD) == 0)) {
        s3_attrs_add(out, name, value);
    }
    buf_free(&stripped);
}

/* A header that is repeated is one with commas. */
static void join(const struct request *r, size_t first, struct buf *value)
{
    buf_str(value, r->headers[first].value);
    for (size_t i = first + 1; i < r->header_count; i++) {
        if (text_ieq(r->headers[i].name, r->headers[first].name)) {
            buf_char(value, ',');
            buf_str(value, r->headers[i].value);
        }
    }
}

/* The header that fits a row of kept[]. */
static void keep_plain(const struct request *r, size_t first, size_t row,
                       struct buf *out)
{
    const char *value = r->headers[first].value;
    struct buf list = {0};

    if (kept[row].is_list) {
        join(r, first, &list);
        value = (const char *)list.data;
    }
    keep(out, kept[row].name, value);
    buf_free(&list);
}

/* User metadata of one name. */
static void keep_meta(const struct request *r, size_t first, struct buf *out)
{
    char *name = mem_strdup(r->headers[first].name);
    struct buf value = {0};

    text_lower(name);
    if (s3_is_replica(r)) {
        metadata_unescape(name);
    }
    join(r, first, &value);
    s3_attrs_add(out, name, (const char *)value.data);
    buf_free(&value);
    free(name);
}

static bool seen_before(const struct request *r, size_t at)
{
    for (size_t i = 0; i < at; i++) {
        if (text_ieq(r->headers[i].name, r->headers[at].name) &&
            !blank_header(r->headers[i].name, r->headers[i].value)) {
            return true;
        }
    }
    return false;
}

/* Added by a device's agent, beside as much as a program may give it. */
static bool is_of_device(const struct request *r, const char *name)
{
    return r->user != NULL && r->user->device != 0 &&
           (text_ieq(name, META_PREFIX "godwit-device") ||
            text_ieq(name, META_PREFIX KEEP_RECORDED) ||
            text_ieq(name, META_PREFIX "godwit-device-time"));
}

/* A replica keeps what a reseal has said of its source's bytes. Later reseals
 * are stamped after it, so its stamp must not be in the future. */
static bool keep_reseal(struct request *r, struct buf *out)
{
    const char *text = request_header(r, RESEAL_STAMP_HEADER);
    const char *mark = request_header(r, RESEAL_MARK_HEADER);
    const uint64_t stamp_ms = reseal_stamp_parse(text).time_ms;

    if (text == nullptr) {
        return true;
    }
    if (stamp_ms == 0 || stamp_ms > r->time_ms + SIGV4_SKEW_MAX_MS) {
        return reply_refuse(r, S3_InvalidArgument,
                            RESEAL_STAMP_HEADER
                            ": must be a time in milliseconds, at most 15 "
                            "minutes ahead of the receiving store's clock");
    }
    if (mark != nullptr && strlen(mark) > RESEAL_MARK_MAX) {
        return reply_refuse(r, S3_InvalidArgument,
                            RESEAL_MARK_HEADER ": is too long");
    }
    s3_attrs_add(out, RESEAL_STAMP_ATTR, text);
    if (mark != nullptr) {
        s3_attrs_add(out, RESEAL_MARK_HEADER, mark);
    }
    return true;
}

bool kept_headers_from(struct request *r, struct buf *out)
{
    size_t start = out->len;
    size_t user_bytes = 0;

    s3_attrs_begin(out);
    if (!s3_grants_put(r, out)) {
        return false;
    }
    for (size_t i = 0; i < r->header_count; i++) {
        const char *name = r->headers[i].name;
        const char *value = r->headers[i].value;
        if (blank_header(name, value)) {
            continue;
        }
        if (strncasecmp(name, "x-amz-", 6) == 0 &&
            !judge_header(r, name, value)) {
            return false;
        }
        if (strncasecmp(name, META_PREFIX, META_PREFIX_LEN) == 0) {
            if (!is_of_device(r, name)) {
                user_bytes += strlen(name) - META_PREFIX_LEN + strlen(value);
            }
            if (!seen_before(r, i)) {
                keep_meta(r, i, out);
            }
            continue;
        }
        for (size_t j = 0; j < KEPT; j++) {
            if (text_ieq(name, kept[j].name) && !seen_before(r, i)) {
                keep_plain(r, i, j, out);
            }
        }
    }
    if (user_bytes > S3_USER_METADATA_MAX ||
        out->len - start > META_ATTRS_MAX - CHECKSUM_ROOM) {
        return reply_refuse(r, S3_MetadataTooLarge, NULL);
    }
    return !s3_is_replica(r) || keep_reseal(r, out);
}

/* ---- from an archive ---- */

static bool count_user_bytes(void *sum, const char *name, const char *value)
{
    if (text_starts(name, META_PREFIX)) {
        *(size_t *)sum += strlen(name) - META_PREFIX_LEN + strlen(value);
    }
    return true;
}

static bool is_kept(const char *name)
{
    for (size_t i = 0; i < KEPT; i++) {
        if (strcmp(name, kept[i].name) == 0) {
            return true;
        }
    }
    return false;
}

/* @name is in lower case. */
static int add_header(struct buf *attrs, const char *name, const char *value,
                      struct err *err)
{
    const char *why = request_header_bad(name, value);
    size_t user_bytes = 0;

    if (why != nullptr) {
        return err_set(err, ERR_BAD_INPUT, "%s", why);
    }
    if (s3_attrs_has(attrs->data, attrs->len, name, nullptr)) {
        return err_set(err, ERR_BAD_INPUT, "%.64s is given twice", name);
    }
    if (text_starts(name, META_PREFIX) &&
        !text_starts(name, META_PREFIX METADATA_OWN)) {
        s3_attrs_add(attrs, name, value);
    } else if (text_starts(name, "x-amz-") && value[0] != '\0') {
        return err_set(err, ERR_BAD_INPUT,
                       "%.64s cannot be given for one file of an archive",
                       name);
    } else if (is_kept(name)) {
        keep(attrs, name, value);
    }
    s3_attrs_each(attrs->data, attrs->len, count_user_bytes, &user_bytes);
    if (user_bytes > S3_USER_METADATA_MAX ||
        attrs->len > META_ATTRS_MAX - CHECKSUM_ROOM) {
        return err_set(err, ERR_BAD_INPUT, "its metadata is too large");
    }
    return 0;
}

int kept_headers_add(struct buf *attrs, const char *name, const char *value,
                     struct err *err)
{
    char *lower = mem_strdup(name);

    text_lower(lower);
    int rc = add_header(attrs, lower, value, err);

    free(lower);
    return rc;
}

/* ---- to a reply ---- */

struct back {
    struct request *request;
    bool with_checksum;
    bool has_type;
    bool hides_encoding;
};

/* The Content-Encoding of a sealed object is that of its content, so a client
 * that undoes it fails on the sealed bytes. Browsers and HTTP libraries offer
 * several codings, and undo them. S3 clients, which need the header to open or
 * copy the object, offer one at most. */
static bool would_misread(const struct request *r, const void *attrs,
                          size_t len)
{
    const char *offered = request_header(r, "accept-encoding");

    return offered != nullptr && strchr(offered, ',') != nullptr &&
           strcmp(r->method, "GET") == 0 &&
           s3_attrs_has(attrs, len, OBJECT_ENVELOPE, nullptr);
}

static bool reply_one(void *arg, const char *name, const char *value)
{
    struct back *b = arg;

    if ((text_starts(name, CHECKSUM_PREFIX) && !b->with_checksum) ||
        text_starts(name, S3_ATTRS_HIDDEN) ||
        (b->hides_encoding && strcmp(name, "content-encoding") == 0)) {
        return true;
    }
    for (size_t i = 0; i < KEPT; i++) {
        if (strcmp(name, kept[i].name) == 0) {
            name = kept[i].reply;
            break;
        }
    }
    b->has_type = b->has_type || text_ieq(name, "content-type");
    /* libmicrohttpd takes no header without a value; blanks around one do not
     * count (RFC 9110 section 5.5). */
    reply_header_text(b->request, name, value[0] != '\0' ? value : " ");
    return true;
}

void kept_headers_reply(struct request *r, const void *attrs, size_t len,
                        bool with_checksum)
{
    struct back b = {r, with_checksum, false, would_misread(r, attrs, len)};

    s3_attrs_each(attrs, len, reply_one, &b);
    if (!b.has_type) {
        reply_header_text(r, "Content-Type", "binary/octet-stream");
    }
}
