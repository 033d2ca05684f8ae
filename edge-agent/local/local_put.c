/* local_put.c: PUT of an object at the local S3 interface. */
#include <string.h>
#include <strings.h>

#include "base/err.h"
#include "base/settings/typed.h"
#include "base/text.h"
#include "edge-agent/intake/intake_keep.h"
#include "edge-agent/local/local_request.h"
#include "policy/metadata.h"

/* What would be stored otherwise than asked is refused. */
static int refused_header(const struct http_head *h, struct err *err)
{
    /* One that ends in a dash stands for all names that begin with it. */
    static const char *const names[] = {
        "x-amz-copy-source",
        "If-Match",
        "If-None-Match",
        "x-amz-tagging",
        "x-amz-server-side-encryption",
        "x-amz-object-lock-",
        "x-amz-grant-",
        "x-amz-server-side-encryption-aws-",
        "x-amz-server-side-encryption-customer-",
        "x-amz-trailer",
        "x-amz-website-redirect-location",
        "Content-Range",
        "x-amz-write-offset-bytes",
    };
    /* Only the value that changes nothing; rclone sends it unasked. */
    static const char *const defaults[][2] = {
        {"x-amz-acl", "private"}, {"x-amz-storage-class", "STANDARD"}};
    const char *encoding = http_field(h, "Content-Encoding");
    const char *refused =
        encoding != NULL && strstr(encoding, "aws-chunked") != NULL
            ? "aws-chunked"
            : NULL;

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        size_t len = strlen(names[i]);

        len += names[i][len - 1] != '-';
        for (size_t j = 0; j < h->field_count; j++) {
            const char *name = h->fields[j].name;

            if (strncasecmp(name, names[i], len) == 0) {
                refused = name;
            }
        }
    }
    for (size_t i = 0; i < sizeof defaults / sizeof defaults[0]; i++) {
        const char *value = http_field(h, defaults[i][0]);
        refused = value != NULL && strcmp(value, defaults[i][1]) != 0
                      ? defaults[i][0]
                      : refused;
    }
    return refused == NULL
               ? 0
               : err_set(err, ERR_UNSUPPORTED,
                         "the agent does not support %.64s", refused);
}

static int read_class(const struct http_head *h, uint8_t *out, struct err *err)
{
    const char *text = http_field(h, "x-godwit-class");
    uint64_t n = INTAKE_CLASS;

    if (text != NULL && (!text_u64(text, &n) || n >= SPOOL_CLASSES)) {
        return err_set(err, ERR_BAD_INPUT, "x-godwit-class must be 0 to %d",
                       SPOOL_CLASSES - 1);
    }
    *out = (uint8_t)n;
    return 0;
}

/* Only a kept object has a period, so others ignore these headers. */
static int read_duration(struct request *r, struct intake_what *what,
                         struct err *err)
{
    const char *text = http_field(&r->x->head, "x-godwit-duration");
    const char *start = http_field(&r->x->head, "x-godwit-start");
    uint64_t ms = 0;

    if ((text == NULL && start == NULL) ||
        intake_keep_rule(r->s3->intake, what->key, what->key_len) < 0) {
        return 0;
    }
    if (start != NULL && !text_parse_rfc3339(start, &what->duration.start_ms)) {
        return err_set(err, ERR_BAD_INPUT,
                       "x-godwit-start must be a time with its zone, such as "
                       "2026-11-23T14:02:00Z");
    }
    if (text == NULL) {
        return 0;
    }
    if (typed_duration_ms(text, &ms) != nullptr ||
        ms > INTAKE_DURATION_MAX_MS) {
        return err_set(err, ERR_BAD_INPUT,
                       "x-godwit-duration must be a time of at most 7d, such "
                       "as 10s or 1500ms");
    }
    what->duration.kind = DURATION_DECLARED;
    what->duration.ms = ms;
    return 0;
}

static void read_headers(const struct http_head *h, struct local_object *o)
{
    static const char *const kept[INTAKE_HEADERS_MAX] = {
        "Cache-Control", "Content-Disposition", "Content-Encoding",
        "Content-Language", "Expires"};

    for (size_t i = 0; i < INTAKE_HEADERS_MAX; i++) {
        const char *value = http_field(h, kept[i]);
        if (value != NULL && *value != '\0') {
            o->headers[2 * o->what.header_count] = kept[i];
            o->headers[2 * o->what.header_count++ + 1] = value;
        }
    }
}

int local_describe(struct request *r, struct local_object *out, struct err *err)
{
    const struct http_head *h = &r->x->head;
    struct intake_what *what = &out->what;
    int code = refused_header(h, err);

    *what = (struct intake_what){
        .key = (const char *)r->name.data,
        .key_len = r->name.len,
        .content_type = http_field(h, "Content-Type"),
        .meta = out->meta,
        .headers = out->headers,
        .size = h->content_length,
    };
    if (code == 0) {
        code = read_class(h, &what->class_id, err);
    }
    if (code == 0) {
        code = read_duration(r, what, err);
    }
    read_headers(h, out);
    for (size_t i = 0; code == 0 && i < h->field_count; i++) {
        if (strncasecmp(h->fields[i].name, METADATA_HEADER,
                        strlen(METADATA_HEADER)) != 0) {
            continue;
        }
        if (what->meta_count == INTAKE_META_MAX) {
            return err_set(err, ERR_LIMIT,
                           "the object has more than %d metadata fields",
                           INTAKE_META_MAX);
        }
        out->meta[2 * what->meta_count] =
            h->fields[i].name + strlen(METADATA_HEADER);
        out->meta[2 * what->meta_count + 1] = h->fields[i].value;
        what->meta_count++;
    }
    return code;
}

bool local_has_length(struct request *r)
{
    const struct http_head *h = &r->x->head;

    if (!h->has_length && !h->chunked) {
        local_error(r, 411, "MissingContentLength",
                    "a PUT needs Content-Length or chunked encoding");
    } else if (h->content_length > INTAKE_OBJECT_MAX) {
        local_error(r, 400, "EntityTooLarge",
                    "an object may have at most 5 GiB");
    }
    return !http_answered(r->x);
}

bool local_checked(struct request *r, struct checksum *c)
{
    struct err err;
    const char *code = checksum_judge(c, &err);

    if (code != NULL) {
        local_error(r, 400, code, err.text);
    }
    return code == NULL;
}

void local_stored(struct request *r)
{
    char hex[2 * PRIM_MD5 + 1];
    struct buf fields = {0};

    buf_printf(&fields, "ETag: \"%s\"\r\n",
               text_hex(r->md5, sizeof r->md5, hex));
    checksum_fields(r->checksum, &fields);
    http_answer(r->x, 200, (char *)fields.data, NULL, 0);
    buf_free(&fields);
}

void local_put_begin(struct request *r)
{
    struct local_object object;
    struct err err;
    int code;

    if (!local_has_length(r)) {
        return;
    }
    code = checksum_new(&r->x->head, CHECKSUM_OF_BODY | CHECKSUM_OF_OBJECT,
                        &r->checksum, &err);
    if (code == 0) {
        code = local_describe(r, &object, &err);
    }
    if (code == 0) {
        object.what.name_len = object.what.key_len;
        code = intake_put_open(r->s3->intake, &object.what, &r->put, &err);
    }
    if (code != 0) {
        local_fail(r, code, err.text);
    }
}

void local_put_body(struct request *r, const uint8_t *p, size_t len)
{
    struct err err;
    int code = intake_put_update(r->put, p, len, &err);

    if (code != 0) {
        local_fail(r, code, err.text);
    }
}

static void on_put(void *arg, int code, const char *why)
{
    struct request *r = arg;

    r->waiting = false;
    if (code != 0) {
        local_fail(r, code, why);
    } else {
        local_stored(r);
    }
}

void local_put_end(struct request *r)
{
    struct err err;
    int code;

    intake_put_md5(r->put, r->md5);
    code = intake_put_finish(r->put, on_put, r, &err);
    if (code != 0) {
        local_fail(r, code, err.text);
        return;
    }
    r->waiting = true;
    r->put = NULL;
}
