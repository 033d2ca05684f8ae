/* Listings: buckets, objects, parts; and multipart uploads. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "client/s3_first_versions.h"
#include "client/s3_head.h"
#include "client/s3_internal.h"
#include "client/s3_paging.h"
#include "client/xml_walk.h"

/* A store may answer with empty pages while it passes over deleted keys. This
 * many in a row count as a listing that makes no progress. */
#define EMPTY_PAGES_MAX 10000
#define NO_PROGRESS "response: the listing makes no progress"

/* Room for one more zeroed item in an array that doubles. */
static void *grow(void *items, size_t *count, size_t size)
{
    items = array_grow(items, *count, size);
    memset((char *)items + *count * size, 0, size);
    (*count)++;
    return items;
}

static void replace(char **field, char *value)
{
    free(*field);
    *field = value;
}

/* What a listing says of itself: not all stores encode keys when asked, and
 * some tell only by IsTruncated that there is more. */
struct listing {
    void *items; /* struct s3_page or s3_versions */
    bool encoded;
    bool truncated, ended;
    bool is_listing; /* the document has the root element of one */
};

static void take_ends(struct listing *l, const char *leaf, const char *text)
{
    if (strcmp(leaf, "/EncodingType") == 0) {
        l->encoded = strcmp(text, "url") == 0;
    } else if (strcmp(leaf, "/IsTruncated") == 0) {
        l->truncated = strcmp(text, "true") == 0;
        l->ended = !l->truncated;
    }
}

static int decode_key(char **field, struct err *err)
{
    char *key = *field != NULL ? s3_url_text(*field) : NULL;

    if (key == NULL && *field != NULL) {
        return err_set(err, ERR_CORRUPT, "response: a key is badly encoded");
    }
    replace(field, key);
    return 0;
}

static int take_u64(uint64_t *field, const char *text, struct err *err)
{
    return text_u64(text, field)
               ? 0
               : err_set(err, ERR_CORRUPT,
                         "response: \"%.40s\" is not a number", text);
}

/* An answer that is no XML is corrupt. But one about an upload repeats the key,
 * which XML may be unable to carry, and which is not needed. */
static int walk_response(const struct s3_call *k, struct http_response *r,
                         xml_walk_fn *fn, void *arg, struct err *err)
{
    char *key = k->key != NULL && r->body.len > 0
                    ? strstr((char *)r->body.data, "<Key>")
                    : NULL;
    int rc;

    if (key != NULL) {
        memset(key + strlen("<Key>"), ' ', strcspn(key + strlen("<Key>"), "<"));
    }
    rc = xml_walk(r->body.data, r->body.len, fn, arg, err);
    return rc == ERR_BAD_INPUT ? err_wrap(err, ERR_CORRUPT, "response") : rc;
}

/* Get @k and walk its document. */
static int call_and_walk(struct s3_client *c, struct s3_call *k,
                         xml_walk_fn *fn, void *arg, struct err *err)
{
    struct http_response r = {0};
    int rc = s3_call(c, k, &r, err);

    if (rc == 0) {
        rc = walk_response(k, &r, fn, arg, err);
        http_response_free(&r);
    }
    return rc;
}

/* ---- buckets ---- */

void s3_buckets_free(struct s3_buckets *b)
{
    for (size_t i = 0; i < b->count; i++) {
        free(b->items[i].name);
    }
    free(b->items);
    memset(b, 0, sizeof *b);
}

static int take_bucket(void *arg, const char *path, const char *text,
                       struct err *err)
{
    struct s3_buckets *b = arg;
    const char *leaf = path + strlen("ListAllMyBucketsResult/Buckets/Bucket");
    struct s3_bucket *last;

    (void)err;
    if (!text_starts(path, "ListAllMyBucketsResult/Buckets/Bucket")) {
        return 0;
    }
    if (text == NULL) {
        if (*leaf == '\0') {
            b->items = grow(b->items, &b->count, sizeof *b->items);
        }
        return 0;
    }
    last = &b->items[b->count - 1];
    if (strcmp(leaf, "/Name") == 0) {
        replace(&last->name, mem_strdup(text));
    } else if (strcmp(leaf, "/CreationDate") == 0) {
        text_parse_iso8601(text, &last->time_ms);
    }
    return 0;
}

int s3_client_list_buckets(struct s3_client *c, struct s3_buckets *out,
                           struct err *err)
{
    struct s3_call k = {.method = "GET"};
    struct s3_buckets b = {0};
    int rc = call_and_walk(c, &k, take_bucket, &b, err);

    for (size_t i = 0; rc == 0 && i < b.count; i++) {
        if (b.items[i].name == NULL) {
            rc = err_set(err, ERR_CORRUPT, "response: a bucket has no name");
        }
    }
    if (rc != 0) {
        s3_buckets_free(&b);
        return rc;
    }
    *out = b;
    return 0;
}

/* ---- objects ---- */

/* Begins a token that is a name; no token that came as XML can. */
#define BY_NAME '\1'

void s3_page_free(struct s3_page *p)
{
    for (size_t i = 0; i < p->object_count; i++) {
        free(p->objects[i].key);
        free(p->objects[i].etag);
        buf_free(&p->objects[i].headers);
    }
    names_free_each(p->prefixes, p->prefix_count);
    free(p->objects);
    free(p->prefixes);
    free(p->next);
    memset(p, 0, sizeof *p);
}

static void add_header(struct buf *headers, const char *name, const char *text)
{
    buf_append(headers, name, strlen(name) + 1);
    buf_append(headers, text, strlen(text) + 1);
}

static int take_contents(struct s3_object *o, const char *leaf,
                         const char *text, struct err *err)
{
    if (strcmp(leaf, "/Size") == 0) {
        return take_u64(&o->size, text, err);
    }
    if (strcmp(leaf, "/Key") == 0) {
        replace(&o->key, mem_strdup(text));
    } else if (strcmp(leaf, "/ETag") == 0) {
        replace(&o->etag, s3_head_quote_etag(text));
    } else if (strcmp(leaf, "/LastModified") == 0) {
        text_parse_iso8601(text, &o->time_ms);
    } else if (text_starts(leaf, "/UserMetadata/")) {
        add_header(&o->headers, leaf + strlen("/UserMetadata/"), text);
    }
    return 0;
}

static int take_page(void *arg, const char *path, const char *text,
                     struct err *err)
{
    static const char contents[] = "ListBucketResult/Contents";
    static const char prefixes[] = "ListBucketResult/CommonPrefixes";
    struct listing *l = arg;
    struct s3_page *p = l->items;

    if (text == NULL) {
        if (strcmp(path, "ListBucketResult") == 0) {
            l->is_listing = true;
        } else if (strcmp(path, contents) == 0) {
            p->objects = grow(p->objects, &p->object_count, sizeof *p->objects);
        } else if (strcmp(path, prefixes) == 0) {
            p->prefixes =
                grow(p->prefixes, &p->prefix_count, sizeof *p->prefixes);
        }
        return 0;
    }
    if (text_starts(path, contents)) {
        return take_contents(&p->objects[p->object_count - 1],
                             path + strlen(contents), text, err);
    }
    if (text_starts(path, prefixes) && text_ends(path, "/Prefix")) {
        replace(&p->prefixes[p->prefix_count - 1], mem_strdup(text));
    } else if (strcmp(path, "ListBucketResult/NextContinuationToken") == 0) {
        replace(&p->next, mem_strdup(text));
    } else if (strcmp(path, "ListBucketResult/Undone") == 0) {
        strncpy(p->undone, text, sizeof p->undone - 1);
    } else if (text_starts(path, "ListBucketResult/")) {
        take_ends(l, path + strlen("ListBucketResult"), text);
    }
    return 0;
}

static int decode_page(struct s3_page *p, struct err *err)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < p->object_count; i++) {
        rc = decode_key(&p->objects[i].key, err);
    }
    for (size_t i = 0; rc == 0 && i < p->prefix_count; i++) {
        rc = decode_key(&p->prefixes[i], err);
    }
    return rc;
}

/* Stores that know only the first ListObjects give no token: there the next
 * page is what follows the last name. */
static char *after_last(const struct s3_page *p)
{
    const char *last = "";

    if (p->object_count > 0) {
        last = p->objects[p->object_count - 1].key;
    }
    if (p->prefix_count > 0 &&
        strcmp(p->prefixes[p->prefix_count - 1], last) > 0) {
        last = p->prefixes[p->prefix_count - 1];
    }
    return mem_printf("%c%s", BY_NAME, last);
}

static bool page_whole(const struct s3_page *p)
{
    for (size_t i = 0; i < p->object_count; i++) {
        if (p->objects[i].key == NULL) {
            return false;
        }
    }
    for (size_t i = 0; i < p->prefix_count; i++) {
        if (p->prefixes[i] == NULL) {
            return false;
        }
    }
    return true;
}

static int get_page(struct s3_client *c, const struct s3_list *l,
                    struct s3_page *out, struct err *err)
{
    struct s3_call k = {.method = "GET", .bucket = l->bucket};
    struct s3_page p = {0};
    struct listing listing = {.items = &p};
    bool by_name = l->token != NULL && l->token[0] == BY_NAME;
    int rc;

    if (!by_name) {
        s3_query(&k, "list-type", "2");
    }
    s3_query(&k, "encoding-type", "url");
    /* To a policy, an empty s3:prefix is not a missing one. */
    s3_query_given(&k, "prefix", l->prefix);
    s3_query_given(&k, "delimiter", l->delimiter);
    if (l->token != NULL) {
        s3_query(&k, by_name ? "marker" : "continuation-token",
                 l->token + by_name);
    }
    if (l->token == NULL && l->after != NULL) {
        s3_query(&k, "start-after", l->after);
    }
    if (l->max_keys != 0) {
        s3_query_u64(&k, "max-keys", l->max_keys);
    }
    if (l->with_metadata) {
        s3_query(&k, "metadata", "true");
    }
    s3_call_header(&k, "x-godwit-period", l->period);
    rc = call_and_walk(c, &k, take_page, &listing, err);
    if (rc == 0 && !listing.is_listing) {
        rc = err_set(err, ERR_CORRUPT,
                     "the response is not a listing of objects");
    }
    if (rc == 0 && !page_whole(&p)) {
        rc = err_set(err, ERR_CORRUPT, "response: an object has no key");
    }
    if (rc == 0 && listing.encoded) {
        rc = decode_page(&p, err);
    }
    if (rc == 0 && listing.truncated && p.object_count + p.prefix_count == 0 &&
        p.next == NULL) {
        rc = err_set(err, ERR_CORRUPT,
                     "response: a page is empty but marked as truncated");
    }
    if (rc == 0 && listing.ended) {
        replace(&p.next, NULL);
    } else if (rc == 0 && listing.truncated && p.next == NULL) {
        p.next = after_last(&p);
    }
    if (rc == 0 && l->token != NULL && p.next != NULL &&
        strcmp(l->token, p.next) == 0) {
        rc = err_set(err, ERR_CORRUPT, NO_PROGRESS);
    }
    if (rc == 0 && by_name) {
        s3_paging_drop_name(l->token + 1, &p);
    }
    if (rc != 0) {
        s3_page_free(&p);
        return rc;
    }
    *out = p;
    return 0;
}

int s3_client_list_objects(struct s3_client *c, const struct s3_list *l,
                           struct s3_page *out, struct err *err)
{
    struct s3_list from = *l;
    int rc = get_page(c, l, out, err);

    for (unsigned n = 0; rc == 0 && out->next != NULL &&
                         out->object_count + out->prefix_count == 0;
         n++) {
        struct s3_page empty = *out;
        *out = (struct s3_page){0};
        from.token = empty.next;
        rc = n < EMPTY_PAGES_MAX ? get_page(c, &from, out, err)
                                 : err_set(err, ERR_CORRUPT, NO_PROGRESS);
        s3_page_free(&empty);
    }
    return rc;
}

/* ---- versions ---- */

void s3_versions_free(struct s3_versions *v)
{
    for (size_t i = 0; i < v->count; i++) {
        free(v->items[i].key);
        free(v->items[i].version);
        free(v->items[i].etag);
        buf_free(&v->items[i].headers);
    }
    names_free(v->prefixes, v->prefix_count);
    free(v->items);
    free(v->next_key);
    free(v->next_version);
    memset(v, 0, sizeof *v);
}

static int take_version(struct s3_version *v, const char *leaf,
                        const char *text, struct err *err)
{
    if (strcmp(leaf, "/Size") == 0) {
        return take_u64(&v->size, text, err);
    }
    if (strcmp(leaf, "/Key") == 0) {
        replace(&v->key, mem_strdup(text));
    } else if (strcmp(leaf, "/VersionId") == 0) {
        replace(&v->version, mem_strdup(text));
    } else if (strcmp(leaf, "/ETag") == 0) {
        replace(&v->etag, s3_head_quote_etag(text));
    } else if (strcmp(leaf, "/IsLatest") == 0) {
        v->is_latest = strcmp(text, "true") == 0;
    } else if (strcmp(leaf, "/LastModified") == 0) {
        text_parse_iso8601(text, &v->time_ms);
    } else if (text_starts(leaf, "/UserMetadata/")) {
        add_header(&v->headers, leaf + strlen("/UserMetadata/"), text);
    } else if (strcmp(leaf, "/UserTags") == 0) {
        add_header(&v->headers, "x-amz-tagging", text);
    }
    return 0;
}

static int take_versions(void *arg, const char *path, const char *text,
                         struct err *err)
{
    static const char *const elements[] = {"ListVersionsResult/Version",
                                           "ListVersionsResult/DeleteMarker"};
    struct listing *l = arg;
    struct s3_versions *v = l->items;

    for (size_t i = 0; i < 2; i++) {
        size_t len = strlen(elements[i]);
        if (strncmp(path, elements[i], len) != 0 ||
            (path[len] != '\0' && path[len] != '/')) {
            continue; /* VersionIdMarker begins alike */
        }
        if (text != NULL) {
            return take_version(&v->items[v->count - 1], path + len, text, err);
        }
        if (path[len] == '\0') {
            v->items = grow(v->items, &v->count, sizeof *v->items);
            v->items[v->count - 1].is_marker = i == 1;
        }
        return 0;
    }
    if (text == NULL) {
        l->is_listing |= strcmp(path, "ListVersionsResult") == 0;
        return 0;
    }
    if (strcmp(path, "ListVersionsResult/NextKeyMarker") == 0) {
        replace(&v->next_key, mem_strdup(text));
    } else if (strcmp(path, "ListVersionsResult/NextVersionIdMarker") == 0) {
        replace(&v->next_version, mem_strdup(text));
    } else if (strcmp(path, "ListVersionsResult/CommonPrefixes/Prefix") == 0) {
        v->prefixes = grow(v->prefixes, &v->prefix_count, sizeof *v->prefixes);
        v->prefixes[v->prefix_count - 1] = mem_strdup(text);
    } else if (text_starts(path, "ListVersionsResult/")) {
        take_ends(l, path + strlen("ListVersionsResult"), text);
    }
    return 0;
}

static int end_versions(struct s3_versions *v, const struct listing *l,
                        struct err *err)
{
    int rc = 0;

    /* A store that ignores "?versions" answers with a listing of objects. */
    if (!l->is_listing) {
        return err_set(err, ERR_UNSUPPORTED,
                       "the response is not a listing of versions");
    }
    for (size_t i = 0; i < v->count; i++) {
        if (v->items[i].key == NULL || v->items[i].version == NULL) {
            return err_set(err, ERR_CORRUPT,
                           "response: a version has no key or id");
        }
    }
    for (size_t i = 0; rc == 0 && l->encoded && i < v->count; i++) {
        rc = decode_key(&v->items[i].key, err);
    }
    for (size_t i = 0; rc == 0 && l->encoded && i < v->prefix_count; i++) {
        rc = decode_key(&v->prefixes[i], err);
    }
    if (rc == 0 && l->encoded) {
        s3_paging_decode_marker(v);
    }
    if (rc == 0 && l->truncated && v->next_key == NULL) {
        rc =
            err_set(err, ERR_CORRUPT,
                    "response: a truncated listing has no continuation marker");
    }
    if (rc == 0 && l->ended) {
        replace(&v->next_key, NULL);
    }
    return rc;
}

static int ask_versions(struct s3_client *c, const struct s3_list_versions *l,
                        unsigned max, bool interop, bool *other_format,
                        struct s3_versions *out, struct err *err)
{
    struct s3_call k = {.method = "GET", .bucket = l->bucket};
    struct s3_versions v = {0};
    struct listing listing = {.items = &v};
    int rc;

    s3_query(&k, "versions", NULL);
    s3_query(&k, "encoding-type", "url");
    s3_query_given(&k, "prefix", l->prefix);
    s3_query_given(&k, "key-marker", l->after_key);
    s3_query_given(&k, "version-id-marker", l->after_version);
    s3_query_given(&k, "delimiter", l->delimiter);
    if (max > 0) {
        s3_query_u64(&k, "max-keys", max);
    }
    if (l->with_metadata) {
        s3_query(&k, "metadata", "true");
    }
    if (interop) {
        s3_call_header(&k, "x-amz-interop-list-objects-format", "enabled");
    }
    rc = call_and_walk(c, &k, take_versions, &listing, err);
    *other_format = rc == 0 && !listing.is_listing;
    if (rc == 0) {
        rc = end_versions(&v, &listing, err);
    }
    if (rc == 0 && !s3_paging_advances(l, &v)) {
        rc = err_set(err, ERR_CORRUPT, NO_PROGRESS);
    }
    if (rc != 0) {
        s3_versions_free(&v);
        return rc;
    }
    *out = v;
    return 0;
}

/* Google's store has a format of its own, unless it is asked for S3's. */
int s3_first_versions(struct s3_client *c, const struct s3_list_versions *l,
                      unsigned max, struct s3_versions *out, struct err *err)
{
    bool interop = atomic_load(&c->interop), other_format;
    int rc = ask_versions(c, l, max, interop, &other_format, out, err);

    if (other_format && !interop) {
        rc = ask_versions(c, l, max, true, &other_format, out, err);
        atomic_store(&c->interop, rc == 0);
    }
    return rc;
}

int s3_client_list_versions(struct s3_client *c,
                            const struct s3_list_versions *l,
                            struct s3_versions *out, struct err *err)
{
    struct s3_list_versions from = *l;
    struct s3_versions empty = {0}; /* owns the markers of @from */
    int rc = s3_first_versions(c, l, 0, out, err);

    for (unsigned n = 0; rc == 0; n++) {
        /* The repeats of one key can fill several pages. */
        s3_paging_drop_repeats(l, out);
        s3_paging_drop_repeats(&from, out);
        if (out->next_key == NULL || out->count + out->prefix_count > 0) {
            break;
        }
        s3_versions_free(&empty);
        empty = *out;
        *out = (struct s3_versions){0};
        from.after_key = empty.next_key;
        from.after_version = empty.next_version;
        rc = n < EMPTY_PAGES_MAX ? s3_first_versions(c, &from, 0, out, err)
                                 : err_set(err, ERR_CORRUPT, NO_PROGRESS);
    }
    s3_versions_free(&empty);
    return rc;
}

/* ---- multipart uploads ---- */

static int take_upload_id(void *arg, const char *path, const char *text,
                          struct err *err)
{
    (void)err;
    /* rclone's root element lacks the word Result. */
    if (text != NULL && text_starts(path, "InitiateMultipartUpload") &&
        text_ends(path, "/UploadId")) {
        replace(arg, mem_strdup(text));
    }
    return 0;
}

static char *encryption_of(const struct http_response *r)
{
    const char *kind = http_response_header(r, "x-amz-server-side-encryption");
    const char *key =
        http_response_header(r, "x-amz-server-side-encryption-aws-kms-key-id");

    return mem_printf("%s%s%s", kind != NULL ? kind : "",
                      key != NULL ? " " : "", key != NULL ? key : "");
}

int s3_client_create_upload(struct s3_client *c, const struct s3_put *p,
                            char **id, char **encryption, struct err *err)
{
    struct s3_call k = {.method = "POST", .bucket = p->bucket, .key = p->key};
    struct http_response r = {0};
    char *found = NULL;
    int rc;

    s3_query(&k, "uploads", NULL);
    s3_call_about(&k, p);
    s3_call_header(&k, "x-amz-checksum-algorithm", "CRC64NVME");
    s3_call_header(&k, "x-amz-checksum-type", "FULL_OBJECT");
    rc = s3_call(c, &k, &r, err);
    if (rc != 0) {
        return rc;
    }
    rc = walk_response(&k, &r, take_upload_id, &found, err);
    if (rc == 0 && (found == NULL || *found == '\0')) {
        rc = err_set(err, ERR_CORRUPT, "response: no UploadId");
    }
    if (rc == 0 && encryption != NULL) {
        *encryption = encryption_of(&r);
    }
    http_response_free(&r);
    if (rc != 0) {
        free(found);
        return rc;
    }
    *id = found;
    return 0;
}

/* The checksum goes into a document again, so it must not end an element. */
static void set_checksum(struct s3_part *part, const char *text)
{
    snprintf(part->crc64nvme, sizeof part->crc64nvme, "%.*s",
             (int)strcspn(text, "<&"), text);
}

int s3_client_upload_part(struct s3_client *c, const struct s3_client_upload *u,
                          unsigned number, const struct s3_body *body,
                          struct s3_part *out, struct err *err)
{
    struct s3_call k = {.method = "PUT",
                        .bucket = u->bucket,
                        .key = u->key,
                        .body = body,
                        .expected.stored = true};
    struct http_response r = {0};
    int rc;

    CHECK(number >= 1 && number <= S3_CLIENT_PARTS_MAX);
    s3_query_u64(&k, "partNumber", number);
    s3_query(&k, "uploadId", u->id);
    for (size_t i = 0; i < u->header_count; i++) {
        s3_call_header(&k, u->headers[i].name, u->headers[i].value);
    }
    rc = s3_call(c, &k, &r, err);
    if (rc == 0) {
        *out = (struct s3_part){
            number, body->size,
            .etag = mem_strdup(http_response_text(&r, "etag"))};
        set_checksum(out, http_response_text(&r, "x-amz-checksum-crc64nvme"));
        http_response_free(&r);
    }
    return rc;
}

void s3_parts_free(struct s3_parts *p)
{
    for (size_t i = 0; i < p->count; i++) {
        free(p->items[i].etag);
    }
    free(p->items);
    memset(p, 0, sizeof *p);
}

struct parts_page {
    struct s3_parts *parts;
    uint64_t next;
    bool truncated;
};

static int take_parts(void *arg, const char *path, const char *text,
                      struct err *err)
{
    static const char part[] = "ListPartsResult/Part";
    struct parts_page *page = arg;
    struct s3_parts *p = page->parts;
    struct s3_part *last = p->count > 0 ? &p->items[p->count - 1] : NULL;
    uint64_t number = 0;
    int rc = 0;

    if (text == NULL) {
        if (strcmp(path, part) == 0) {
            p->items = grow(p->items, &p->count, sizeof *p->items);
        }
    } else if (strcmp(path, "ListPartsResult/Part/PartNumber") == 0) {
        rc = take_u64(&number, text, err);
        last->number = (unsigned)(number <= S3_CLIENT_PARTS_MAX ? number : 0);
    } else if (strcmp(path, "ListPartsResult/Part/Size") == 0) {
        rc = take_u64(&last->size, text, err);
    } else if (strcmp(path, "ListPartsResult/Part/ETag") == 0) {
        replace(&last->etag, mem_strdup(text));
    } else if (strcmp(path, "ListPartsResult/Part/ChecksumCRC64NVME") == 0) {
        set_checksum(last, text);
    } else if (strcmp(path, "ListPartsResult/NextPartNumberMarker") == 0) {
        rc = *text == '\0' ? 0 : take_u64(&page->next, text, err);
    } else if (strcmp(path, "ListPartsResult/IsTruncated") == 0) {
        page->truncated = strcmp(text, "true") == 0;
    }
    return rc;
}

/* Numbers rise, from 1; each has an ETag. */
static bool parts_whole(const struct s3_parts *p)
{
    unsigned before = 0;

    for (size_t i = 0; i < p->count; i++) {
        if (p->items[i].number <= before || p->items[i].etag == NULL) {
            return false;
        }
        before = p->items[i].number;
    }
    return true;
}

int s3_client_list_parts(struct s3_client *c, const struct s3_client_upload *u,
                         struct s3_parts *out, struct err *err)
{
    struct s3_parts p = {0};
    uint64_t marker = 0;
    int rc;

    for (;;) {
        struct parts_page page = {.parts = &p};
        struct s3_call k = {
            .method = "GET", .bucket = u->bucket, .key = u->key};
        s3_query(&k, "uploadId", u->id);
        if (marker > 0) {
            s3_query_u64(&k, "part-number-marker", marker);
        }
        rc = call_and_walk(c, &k, take_parts, &page, err);
        if (rc == 0 &&
            (!parts_whole(&p) || (page.truncated && page.next <= marker))) {
            rc = err_set(err, ERR_CORRUPT, "response: parts out of order");
        }
        if (rc != 0 || !page.truncated) {
            break;
        }
        marker = page.next;
    }
    if (rc != 0) {
        s3_parts_free(&p);
        return rc;
    }
    *out = p;
    return 0;
}

static int take_etag(void *arg, const char *path, const char *text,
                     struct err *err)
{
    (void)err;
    if (text != nullptr && text_ends(path, "/ETag")) {
        replace(arg, mem_strdup(text));
    }
    return 0;
}

/* @listed has the checksums of the parts, or no parts. */
static int complete(struct s3_client *c, const struct s3_client_upload *u,
                    const struct s3_part *parts, size_t count,
                    const struct s3_parts *listed, struct err *err)
{
    size_t at = 0;
    struct buf doc = {0};
    struct s3_body body = {0};
    struct s3_call k = {.method = "POST",
                        .bucket = u->bucket,
                        .key = u->key,
                        .body = &body,
                        .no_crc = true,
                        .conditional = u->no_clobber,
                        .expected.result = "CompleteMultipartUploadResult"};
    struct http_response r = {};
    int rc;

    buf_str(&doc, "<CompleteMultipartUpload>");
    for (size_t i = 0; i < count; i++) {
        buf_printf(&doc, "<Part><PartNumber>%u</PartNumber><ETag>%s</ETag>",
                   parts[i].number, parts[i].etag);
        while (at < listed->count &&
               listed->items[at].number < parts[i].number) {
            at++;
        }
        if (at < listed->count) {
            buf_printf(&doc, "<ChecksumCRC64NVME>%s</ChecksumCRC64NVME>",
                       listed->items[at].crc64nvme);
        }
        buf_str(&doc, "</Part>");
    }
    buf_str(&doc, "</CompleteMultipartUpload>");
    body.data = doc.data;
    body.size = doc.len;
    s3_query(&k, "uploadId", u->id);
    s3_call_header(&k, "content-type", "application/xml");
    if (u->no_clobber) {
        s3_call_header(&k, "if-none-match", "*");
    }
    s3_call_header(&k, "x-amz-checksum-crc64nvme", u->crc64nvme);
    for (size_t i = 0; i < u->header_count; i++) {
        s3_call_header(&k, u->headers[i].name, u->headers[i].value);
    }
    rc = s3_call(c, &k, &r, err);
    /* The object exists, whatever else the answer says. */
    if (rc == 0 && u->etag != nullptr) {
        (void)walk_response(&k, &r, take_etag, u->etag, &(struct err){});
    }
    http_response_free(&r);
    buf_free(&doc);
    return rc;
}

static bool have_checksums(const struct s3_parts *p)
{
    for (size_t i = 0; i < p->count; i++) {
        if (p->items[i].crc64nvme[0] == '\0') {
            return false;
        }
    }
    return p->count > 0;
}

/* Some stores want to be told the checksum of each part once more. Listing the
 * parts needs a right of its own, so that is the last resort. */
int s3_client_complete_upload(struct s3_client *c,
                              const struct s3_client_upload *u,
                              const struct s3_part *parts, size_t count,
                              struct err *err)
{
    const struct s3_parts sent = {(struct s3_part *)parts, count};
    struct s3_parts listed = {.count = 0};
    int rc = complete(c, u, parts, count, &listed, err);

    if (rc != ERR_BAD_PART) {
        return rc;
    }
    if (have_checksums(&sent)) {
        return complete(c, u, parts, count, &sent, err);
    }
    if (s3_client_list_parts(c, u, &listed, NULL) == ERR_DENIED) {
        return err_wrap(err, rc, "the key lacks s3:ListMultipartUploadParts");
    }
    if (have_checksums(&listed)) {
        rc = complete(c, u, parts, count, &listed, err);
    }
    s3_parts_free(&listed);
    return rc;
}

int s3_client_abort_upload(struct s3_client *c,
                           const struct s3_client_upload *u, struct err *err)
{
    struct s3_call k = {.method = "DELETE", .bucket = u->bucket, .key = u->key};

    s3_query(&k, "uploadId", u->id);
    return s3_call_plain(c, &k, err);
}
