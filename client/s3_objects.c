/* Buckets and objects: put, get, head, delete, copy. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "client/s3_copy_part.h"
#include "client/s3_head.h"
#include "client/s3_internal.h"
#include "client/xml_walk.h"
#include "crypto/base64.h"
#include "crypto/digest.h"

static void xml_escaped(struct buf *b, const char *s)
{
    for (; *s != '\0'; s++) {
        unsigned char ch = (unsigned char)*s;
        if (ch == '<' || ch == '&' || ch == '>' || ch < ' ') {
            /* XML 1.0 has no way for most control bytes; a server that
             * refuses them says so. */
            buf_printf(b, "&#%u;", ch);
        } else {
            buf_char(b, (char)ch);
        }
    }
}

/* ---- buckets ---- */

static int create_bucket(struct s3_client *c, const char *bucket, bool locked,
                         const struct s3_body *body, struct err *err)
{
    struct s3_call k = {
        .method = "PUT", .bucket = bucket, .body = body, .no_crc = true};

    s3_call_header(&k, "x-amz-bucket-object-lock-enabled",
                   locked ? "true" : NULL);
    return s3_call_plain(c, &k, err);
}

/* Many stores sign for any region, and refuse it as a location. So the location
 * is named only if the store asks for it, as AWS does outside us-east-1. */
int s3_client_create_bucket(struct s3_client *c, const char *bucket,
                            bool locked, struct err *err)
{
    struct err why = {{0}};
    struct buf xml = {0};
    int rc = create_bucket(c, bucket, locked, NULL, &why);

    if (rc == 0) {
        return 0;
    }
    if (strstr(why.text, "LocationConstraint") == NULL) {
        return err_set(err, rc, "%s", why.text);
    }
    buf_str(&xml, "<CreateBucketConfiguration><LocationConstraint>");
    xml_escaped(&xml, c->region);
    buf_str(&xml, "</LocationConstraint></CreateBucketConfiguration>");
    rc = create_bucket(c, bucket, locked,
                       &(struct s3_body){xml.data, .size = xml.len}, err);
    buf_free(&xml);
    return rc;
}

int s3_client_head_bucket(struct s3_client *c, const char *bucket,
                          struct err *err)
{
    return s3_client_greet(c, bucket, NULL, err);
}

int s3_client_greet(struct s3_client *c, const char *bucket,
                    struct s3_peer *peer, struct err *err)
{
    struct s3_call k = {.method = "HEAD", .bucket = bucket, .peer = peer};
    int rc = s3_call_plain(c, &k, err);

    /* HEAD has no document that would say so. */
    return rc == ERR_NOT_FOUND ? err_set(err, ERR_NO_BUCKET, "no such bucket")
                               : rc;
}

int s3_client_delete_bucket(struct s3_client *c, const char *bucket,
                            struct err *err)
{
    struct s3_call k = {.method = "DELETE", .bucket = bucket};

    return s3_call_plain(c, &k, err);
}

/* ---- put ---- */

void s3_call_about(struct s3_call *k, const struct s3_put *p)
{
    s3_query_given(k, "versionId", p->version);
    s3_call_header(k, "content-type", p->content_type);
    for (size_t i = 0; i < p->header_count; i++) {
        s3_call_header(k, p->headers[i].name, p->headers[i].value);
    }
}

/* A key that ends with a slash has only the null version at some stores. */
static int check_version(const struct s3_put *p, const struct http_response *r,
                         struct err *err)
{
    const char *id = http_response_header(r, "x-amz-version-id");

    if (p->version == NULL || id == NULL || strcmp(id, p->version) == 0 ||
        text_ends(p->key, "/")) {
        return 0;
    }
    return err_set(err, ERR_MISMATCH, "the store has not kept the version id");
}

int s3_client_put_object(struct s3_client *c, const struct s3_put *p,
                         char **etag, struct err *err)
{
    struct s3_call k = {.method = "PUT",
                        .bucket = p->bucket,
                        .key = p->key,
                        .body = &p->body,
                        .expected.stored = true};
    struct http_response r = {0};
    int rc;

    s3_call_about(&k, p);
    s3_call_header(&k, "if-match", p->if_match);
    s3_call_header(&k, "if-none-match", p->if_none_match);
    k.conditional = p->if_match != NULL || p->if_none_match != NULL;
    rc = s3_call(c, &k, &r, err);
    if (rc == 0) {
        rc = check_version(p, &r, err);
    }
    if (rc == 0 && etag != NULL) {
        *etag = mem_strdup(http_response_text(&r, "etag"));
    }
    http_response_free(&r);
    return rc;
}

/* ---- get ---- */

/* Fills @i from i->response, and sets *@offset to where its body begins.
 * Returns false if the answer does not give the object's size. */
static bool read_info(struct s3_info *i, uint64_t *offset)
{
    const struct http_response *r = &i->response;

    i->time_ms = 0;
    i->etag = http_response_text(r, "etag");
    i->content_type = http_response_text(r, "content-type");
    text_parse_http_date(http_response_text(r, "last-modified"), &i->time_ms);
    return s3_head_extent(r, offset, &i->size);
}

/* R2, Google and some proxies decompress an object that is stored with gzip,
 * unless the request accepts gzip. Only a request that got such an answer is
 * repeated with that header, because other proxies take it as leave to compress
 * any object. */
static bool seems_decompressed(const struct http_response *r)
{
    const char *stored =
        http_response_text(r, "x-goog-stored-content-encoding");
    bool weak = text_starts(http_response_text(r, "etag"), "W/");

    if (http_response_header(r, "content-encoding") != NULL) {
        return false;
    }
    return text_ieq(stored, "gzip") ||
           (!r->has_length && (r->status == 200 || weak));
}

void s3_info_free(struct s3_info *i)
{
    http_response_free(&i->response);
    memset(i, 0, sizeof *i);
}

int s3_client_head_object(struct s3_client *c, const char *bucket,
                          const char *key, struct s3_info *out, struct err *err)
{
    return s3_client_head_version(c, bucket, key, NULL, out, err);
}

int s3_client_head_version(struct s3_client *c, const char *bucket,
                           const char *key, const char *version,
                           struct s3_info *out, struct err *err)
{
    struct s3_call k = {.method = "HEAD", .bucket = bucket, .key = key};
    struct s3_info unwanted = {0};
    uint64_t offset = 0;
    int rc;

    out = out != NULL ? out : &unwanted;
    s3_query_given(&k, "versionId", version);
    s3_call_header(&k, "x-amz-checksum-mode", "ENABLED");
    k.expected.object = true;
    memset(out, 0, sizeof *out);
    rc = s3_call(c, &k, &out->response, err);
    if (rc == 0 && seems_decompressed(&out->response)) {
        http_response_free(&out->response);
        s3_query_given(&k, "versionId", version);
        k.accepts_gzip = true;
        rc = s3_call(c, &k, &out->response, err);
    }
    if (rc == ERR_NOT_FOUND) {
        return err_set(
            err, ERR_NO_KEY,
            version != NULL ? "no such version" : "no such key (or bucket)");
    }
    if (rc == ERR_BAD_INPUT && k.status == 400) { /* HEAD gives no reason */
        return err_set(
            err, rc,
            "the server answered 400: the bucket's name, the key, the version "
            "or the region is invalid, or the object needs an SSE-C key");
    }
    if (rc == 0 && !read_info(out, &offset)) {
        rc = err_set(err, ERR_CORRUPT, "response: no Content-Length");
    }
    if (rc != 0 || out == &unwanted) {
        s3_info_free(out);
    }
    return rc;
}

int s3_client_part_size(struct s3_client *c, const char *bucket,
                        const char *key, const char *version, unsigned number,
                        unsigned parts, uint64_t *size, struct err *err)
{
    struct s3_call k = {.method = "HEAD", .bucket = bucket, .key = key};
    struct http_response r = {0};
    uint64_t count;
    int rc;

    s3_query_u64(&k, "partNumber", number);
    s3_query_given(&k, "versionId", version);
    rc = s3_call(c, &k, &r, err);
    if (rc != 0) {
        return rc;
    }
    if (r.has_length &&
        text_u64(http_response_text(&r, "x-amz-mp-parts-count"), &count) &&
        count == parts) {
        *size = r.length;
    } else {
        rc =
            err_set(err, ERR_UNSUPPORTED,
                    "the store does not report the sizes of an object's parts");
    }
    http_response_free(&r);
    return rc;
}

/* A read that may take several requests. */
struct reading {
    const struct s3_get *g;
    uint64_t got; /* bytes handed out */
    uint64_t due; /* bytes in all; known when begun */
    bool begun;
    bool accepts_gzip; /* see seems_decompressed */
    bool checked;      /* a whole object with a checksum of one pass */
    char *etag;
    uint64_t size, time_ms; /* of the object, when begun */
    enum digest_kind kind;
    struct digest digest;
    char expected[BASE64_MAX(DIGEST_MAX)];
};

/* The checksum that a whole object came with, if it is of its bytes and not of
 * its parts. */
static void find_checksum(struct reading *d, const struct http_response *r)
{
    static const struct {
        const char *header;
        enum digest_kind kind;
    } kinds[] = {
        {"x-amz-checksum-crc64nvme", DIGEST_CRC64NVME},
        {"x-amz-checksum-crc32c", DIGEST_CRC32C},
        {"x-amz-checksum-crc32", DIGEST_CRC32},
        {"x-amz-checksum-sha256", DIGEST_SHA256},
        {"x-amz-checksum-sha1", DIGEST_SHA1},
    };

    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        const char *v = s3_head_checksum(r, kinds[i].header);
        if (v != NULL && strlen(v) < sizeof d->expected) {
            strcpy(d->expected, v);
            digest_init(&d->digest, kinds[i].kind);
            d->kind = kinds[i].kind;
            d->checked = true;
            return;
        }
    }
}

/* Not all stores know If-Match, and not all have ETags. */
static bool is_replaced(const struct reading *d, const struct s3_info *info)
{
    const struct s3_object seen = {
        .etag = d->etag, .size = d->size, .time_ms = d->time_ms};

    if (!d->begun) {
        return d->g->if_match != NULL && info->etag[0] != '\0' &&
               strcmp(info->etag, d->g->if_match) != 0;
    }
    return s3_head_differs(info, &seen);
}

static int begin_reading(struct reading *d, const struct http_response *r,
                         struct err *err)
{
    struct s3_info info = {.response = *r};
    uint64_t offset = 0, end;

    if (s3_check_object(r, err) != 0) {
        return ERR_CORRUPT;
    }
    if (seems_decompressed(r)) {
        d->accepts_gzip = true;
        return err_set(err, ERR_CORRUPT,
                       "response: Content-Length is missing, or the server has "
                       "decompressed the object");
    }
    if (!read_info(&info, &offset)) {
        return err_set(err, ERR_CORRUPT,
                       "response: Content-Length or Content-Range is missing");
    }
    if (offset != d->g->offset + d->got) {
        return err_set(err, ERR_CORRUPT,
                       "response: the server ignored the Range header");
    }
    if (is_replaced(d, &info)) {
        return err_set(err, ERR_PRECONDITION,
                       "the object was replaced during the transfer");
    }
    if (d->begun) {
        return 0;
    }
    if (d->g->offset > info.size) {
        return err_set(
            err, ERR_CORRUPT,
            "response: the range extends past the end of the object");
    }
    d->begun = true;
    d->etag = mem_strdup(info.etag);
    d->size = info.size;
    d->time_ms = info.time_ms;
    end = d->g->length == 0 || d->g->length > info.size - d->g->offset
              ? info.size
              : d->g->offset + d->g->length;
    d->due = end - d->g->offset;
    if (r->status == 200 && d->due == info.size) {
        find_checksum(d, r);
    }
    return d->g->begin != NULL ? d->g->begin(d->g->arg, &info, err) : 0;
}

struct answer {
    struct reading *d;
    bool begun; /* this answer's head was judged */
};

static int on_bytes(void *arg, const struct http_response *r, const void *p,
                    size_t len, struct err *err)
{
    struct answer *a = arg;
    struct reading *d = a->d;
    int rc;

    if (!a->begun) {
        rc = begin_reading(d, r, err);
        if (rc != 0) {
            return rc;
        }
        a->begun = true;
    }
    if (len > d->due - d->got) {
        return err_set(err, ERR_CORRUPT, "response: more bytes than asked for");
    }
    if (d->g->into != NULL) {
        buf_append(d->g->into, p, len);
    }
    rc = d->g->into == NULL ? d->g->sink(d->g->arg, p, len, err) : 0;
    if (rc == 0) {
        d->got += len;
        if (d->checked) {
            digest_update(&d->digest, p, len);
        }
    }
    return rc;
}

/* One request for what is missing. @outcome receives its status and verdict. */
static int read_some(struct s3_client *c, struct reading *d,
                     struct s3_call *outcome, struct err *err)
{
    const struct s3_get *g = d->g;
    struct answer a = {.d = d};
    struct s3_call k = {.method = "GET",
                        .bucket = g->bucket,
                        .key = g->key,
                        .sink = on_bytes,
                        .sink_arg = &a,
                        .accepts_gzip = d->accepts_gzip,
                        .once = true};
    struct http_response r = {0};
    uint64_t first = g->offset + d->got;
    char range[64];
    int rc;

    s3_query_given(&k, "versionId", g->version);
    if (g->header != NULL) {
        s3_call_header(&k, g->header->name, g->header->value);
    }
    if (first > 0 || g->length > 0) {
        if (g->length > 0) {
            snprintf(range, sizeof range, "bytes=%llu-%llu",
                     (unsigned long long)first,
                     (unsigned long long)(g->offset + g->length - 1));
        } else {
            snprintf(range, sizeof range, "bytes=%llu-",
                     (unsigned long long)first);
        }
        s3_call_header(&k, "range", range);
    } else {
        s3_call_header(&k, "x-amz-checksum-mode", "ENABLED");
    }
    if (d->etag != NULL && d->etag[0] != '\0') {
        s3_call_header(&k, "if-match", d->etag);
    } else {
        s3_call_header(&k, "if-match", g->if_match);
    }
    rc = s3_call(c, &k, &r, err);
    outcome->status = k.status;
    outcome->verdict = k.verdict;
    if (rc == 0) {
        rc = a.begun ? 0 : begin_reading(d, &r, err); /* an empty object */
        http_response_free(&r);
        if (rc == 0 && d->got != d->due) {
            rc = err_set(err, ERR_CLOSED, "the response ended early");
        }
    }
    return rc;
}

int s3_client_get_object(struct s3_client *c, const struct s3_get *g,
                         struct err *err)
{
    struct reading d = {.g = g};
    struct s3_call k = {.method = "GET"};
    uint8_t sum[DIGEST_MAX];
    char text[BASE64_MAX(DIGEST_MAX)];
    unsigned tried = 0;
    int rc;

    for (;;) {
        uint64_t before = d.got;
        bool accepted_gzip = d.accepts_gzip;
        rc = read_some(c, &d, &k, err);
        if (d.accepts_gzip != accepted_gzip) {
            continue;
        }
        tried = d.got > before ? 0 : tried; /* it gets on */
        if (rc == 0 ||
            !s3_again(c, &k, rc == ERR_TIMEOUT ? ERR_CLOSED : rc, tried++)) {
            break;
        }
    }
    if (rc == 0 && d.checked) {
        size_t len = digest_final(&d.digest, sum);
        if (strcmp(base64_write(sum, len, text), d.expected) != 0) {
            rc = err_set(err, ERR_MISMATCH,
                         "the bytes do not match the stored %s",
                         digest_name(d.kind));
        }
    }
    digest_free(&d.digest);
    free(d.etag);
    return rc;
}

/* ---- delete and copy ---- */

int s3_client_delete_object(struct s3_client *c, const char *bucket,
                            const char *key, struct err *err)
{
    return s3_client_delete_version(c, bucket, key, NULL, err);
}

int s3_client_delete_version(struct s3_client *c, const char *bucket,
                             const char *key, const char *version,
                             struct err *err)
{
    struct s3_call k = {.method = "DELETE",
                        .bucket = bucket,
                        .key = key,
                        .expected.deleted = true};

    s3_query_given(&k, "versionId", version);
    return s3_call_plain(c, &k, err);
}

int s3_client_delete_matching(struct s3_client *c, const char *bucket,
                              const char *key, const char *etag,
                              struct err *err)
{
    struct s3_call k = {.method = "DELETE",
                        .bucket = bucket,
                        .key = key,
                        .conditional = true,
                        .expected.deleted = true};

    s3_call_header(&k, "if-match", etag);
    return s3_call_plain(c, &k, err);
}

struct delete_reply {
    void (*failed)(void *arg, const char *key, const char *why);
    void *arg;
    size_t failures;
    char *key;
    char *code;
};

static int take_delete(void *arg, const char *path, const char *text,
                       struct err *err)
{
    struct delete_reply *d = arg;

    (void)err;
    if (text == NULL) {
        return 0;
    }
    if (strcmp(path, "DeleteResult/Error/Key") == 0) {
        free(d->key);
        d->key = mem_strdup(text);
    } else if (strcmp(path, "DeleteResult/Error/Code") == 0) {
        free(d->code);
        d->code = mem_strdup(text);
    } else if (strcmp(path, "DeleteResult/Error") == 0) {
        d->failures++;
        if (d->failed != NULL) {
            d->failed(d->arg, d->key != NULL ? d->key : "?",
                      d->code != NULL ? d->code : "?");
        }
    }
    return 0;
}

/* @version may be nullptr. */
static void add_deletion(struct buf *list, const char *key, const char *version)
{
    buf_str(list, "<Object><Key>");
    xml_escaped(list, key);
    buf_str(list, "</Key>");
    if (version != nullptr) {
        buf_str(list, "<VersionId>");
        xml_escaped(list, version);
        buf_str(list, "</VersionId>");
    }
    buf_str(list, "</Object>");
}

/* Frees @list. */
static int delete_listed(struct s3_client *c, const char *bucket,
                         struct buf *list, struct delete_reply *d,
                         struct err *err)
{
    struct buf doc = {0};
    struct s3_body body = {0};
    struct s3_call k = {.method = "POST",
                        .bucket = bucket,
                        .body = &body,
                        .md5 = true,
                        .expected.result = "DeleteResult"};
    struct http_response r = {0};
    int rc;

    buf_str(&doc, "<Delete><Quiet>true</Quiet>");
    buf_append(&doc, list->data, list->len);
    buf_str(&doc, "</Delete>");
    buf_free(list);
    body.data = doc.data;
    body.size = doc.len;
    s3_query(&k, "delete", NULL);
    s3_call_header(&k, "content-type", "application/xml");
    rc = s3_call(c, &k, &r, err);
    buf_free(&doc);
    if (rc == 0) {
        rc = xml_walk(r.body.data, r.body.len, take_delete, d, err);
        http_response_free(&r);
    }
    free(d->key);
    free(d->code);
    return rc;
}

int s3_client_delete_objects(struct s3_client *c, const char *bucket,
                             const char *const *keys, size_t count,
                             void (*failed)(void *arg, const char *key,
                                            const char *why),
                             void *arg, size_t *failures, struct err *err)
{
    struct buf list = {0};
    struct delete_reply d = {.failed = failed, .arg = arg};
    int rc;

    CHECK(count > 0 && count <= S3_CLIENT_DELETE_MAX);
    for (size_t i = 0; i < count; i++) {
        add_deletion(&list, keys[i], nullptr);
    }
    rc = delete_listed(c, bucket, &list, &d, err);
    if (rc == 0) {
        *failures = d.failures;
    }
    return rc;
}

int s3_client_delete_versions(struct s3_client *c, const char *bucket,
                              const struct s3_versions *v, struct err *err)
{
    struct buf list = {0};
    struct delete_reply d = {};
    int rc;

    CHECK(v->count > 0 && v->count <= S3_CLIENT_DELETE_MAX);
    for (size_t i = 0; i < v->count; i++) {
        add_deletion(&list, v->items[i].key, v->items[i].version);
    }
    rc = delete_listed(c, bucket, &list, &d, err);
    if (rc == 0 && d.failures > 0) {
        return err_set(err, ERR_DENIED, "%zu versions were not deleted",
                       d.failures);
    }
    return rc;
}

int s3_client_copy_object(struct s3_client *c, const char *from_bucket,
                          const char *from_key, const char *version,
                          const struct s3_put *to, struct err *err)
{
    struct s3_call k = {.method = "PUT",
                        .bucket = to->bucket,
                        .key = to->key,
                        .expected.result = "CopyObjectResult"};
    char *source = s3_copy_source_header(&(struct s3_copy_source){
        .bucket = from_bucket, .key = from_key, .version = version});
    int rc;

    s3_call_header(&k, "x-amz-copy-source", source);
    s3_call_about(&k, to);
    s3_call_header(&k, "if-none-match", to->if_none_match);
    k.conditional = to->if_none_match != NULL;
    rc = s3_call_plain(c, &k, err);
    free(source);
    return rc;
}

int s3_client_put_document_with(struct s3_client *c, const struct s3_put *p,
                                const char *sub, const char *document,
                                struct err *err)
{
    struct s3_body body = {.data = document, .size = strlen(document)};
    struct s3_call k = {.method = "PUT",
                        .bucket = p->bucket,
                        .key = p->key,
                        .body = &body,
                        .md5 = true};

    s3_query(&k, sub, NULL);
    s3_call_about(&k, p);
    s3_call_header(&k, "content-type", "application/xml");
    return s3_call_plain(c, &k, err);
}

int s3_client_put_document(struct s3_client *c, const char *bucket,
                           const char *key, const char *version,
                           const char *sub, const char *document,
                           struct err *err)
{
    const struct s3_put p = {.bucket = bucket, .key = key, .version = version};

    return s3_client_put_document_with(c, &p, sub, document, err);
}

int s3_client_get_document(struct s3_client *c, const char *bucket,
                           const char *sub, char **out, struct err *err)
{
    struct s3_call k = {.method = "GET", .bucket = bucket, .setting = true};
    struct http_response r = {0};
    int rc;

    s3_query(&k, sub, NULL);
    rc = s3_call(c, &k, &r, err);
    /* Ceph answers so unless it is set up to serve websites. */
    if (rc == ERR_BAD_INPUT && k.status == 405 && strcmp(sub, "website") == 0) {
        rc = ERR_UNSUPPORTED;
    }
    if (rc == 0) {
        *out = mem_strndup(r.body.len > 0 ? (const char *)r.body.data : "",
                           r.body.len);
        http_response_free(&r);
    }
    return rc;
}

int s3_client_delete_document(struct s3_client *c, const char *bucket,
                              const char *sub, struct err *err)
{
    struct s3_call k = {.method = "DELETE", .bucket = bucket};

    s3_query(&k, sub, NULL);
    return s3_call_plain(c, &k, err);
}

static int ask_path(struct s3_client *c, struct s3_call *k,
                    const char *const *pairs, struct buf *out, struct err *err)
{
    struct http_response r = {0};
    int rc;

    for (; pairs != NULL && pairs[0] != NULL; pairs += 2) {
        s3_query_given(k, pairs[0], pairs[1]);
    }
    rc = s3_call(c, k, &r, err);
    if (rc == 0) {
        buf_append(out, r.body.data, r.body.len);
        http_response_free(&r);
    }
    return rc;
}

int s3_client_ask(struct s3_client *c, const char *method, const char *path,
                  const char *const *pairs, struct buf *out, struct err *err)
{
    struct s3_call k = {.method = method, .path = path};

    return ask_path(c, &k, pairs, out, err);
}

int s3_client_tell(struct s3_client *c, const char *path,
                   const char *const *pairs, const void *body, size_t len,
                   struct buf *out, struct err *err)
{
    struct s3_body b = {.data = body, .size = len};
    struct s3_call k = {
        .method = "POST", .path = path, .body = &b, .conditional = true};

    return ask_path(c, &k, pairs, out, err);
}

int s3_client_post(struct s3_client *c, const struct s3_put *p,
                   const char *const *pairs, struct buf *out, struct err *err)
{
    struct s3_call k = {.method = "POST",
                        .bucket = p->bucket,
                        .key = p->key,
                        .body = &p->body,
                        .conditional = true};

    s3_call_about(&k, p);
    return ask_path(c, &k, pairs, out, err);
}

int s3_client_call(struct s3_client *c, const char *method,
                   const struct s3_put *p, const char *const *pairs,
                   struct http_response *out, struct err *err)
{
    struct s3_call k = {.method = method, .bucket = p->bucket, .key = p->key};

    if (p->body.data != NULL) {
        k.body = &p->body;
        k.md5 = true;
    }
    s3_call_about(&k, p);
    for (; pairs != NULL && pairs[0] != NULL; pairs += 2) {
        s3_query(&k, pairs[0], pairs[1]);
    }
    return s3_call(c, &k, out, err);
}
