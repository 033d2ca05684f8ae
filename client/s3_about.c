#include "client/s3_about.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "client/s3_internal.h"
#include "client/xml_walk.h"

#define TAGGING_MAX (256 << 10) /* far more than 50 escaped tags need */
#define PROLOG_MAX 1024         /* bytes before the root element */

void s3_about_add(struct s3_about *a, const char *name, char *value)
{
    char *lower = mem_strdup(name);

    CHECK(a->count < sizeof a->headers / sizeof a->headers[0]);
    text_lower(lower);
    a->headers[a->count++] = (struct http_header){lower, value};
}

bool s3_about_is_header(const char *name)
{
    return strncasecmp(name, "x-amz-meta-", 11) == 0 ||
           names_have_any_case(
               STRINGS("cache-control", "content-disposition",
                       "content-encoding", "content-language", "expires",
                       "x-amz-website-redirect-location"),
               name);
}

void s3_about_take(const struct http_response *r, struct s3_about *out)
{
    for (size_t i = 0; i < r->header_count; i++) {
        if (s3_about_is_header(r->headers[i].name)) {
            s3_about_add(out, r->headers[i].name,
                         mem_strdup(r->headers[i].value));
        }
    }
}

void s3_about_free(struct s3_about *a)
{
    for (size_t i = 0; i < a->count; i++) {
        free((char *)a->headers[i].name);
        free((char *)a->headers[i].value);
    }
    a->count = 0;
}

/* Key and value of each tag in turn, as a query has them. */
static int take_tag(void *arg, const char *path, const char *text,
                    struct err *err)
{
    struct buf *b = arg;
    bool key = strcmp(path, "Tagging/TagSet/Tag/Key") == 0;

    (void)err;
    if (text != NULL &&
        (key || strcmp(path, "Tagging/TagSet/Tag/Value") == 0)) {
        if (key && b->len > 0) {
            buf_char(b, '&');
        }
        text_uri_encode(b, text, strlen(text), false);
        if (key) {
            buf_char(b, '=');
        }
    }
    return 0;
}

/* A store that ignores "?tagging" sends the object, which may be huge. */
static int refuse_other(const struct http_response *r, struct err *err)
{
    if (http_response_header(r, "etag") != NULL) {
        return err_set(err, ERR_UNSUPPORTED, "the store has no tags");
    }
    return err_set(err, ERR_IO, "the answer is not a list of tags");
}

static bool is_tagging(const struct buf *document)
{
    return document->len > 0 &&
           strstr((char *)document->data, "<Tagging") != NULL;
}

static int gather_tagging(void *document, const struct http_response *r,
                          const void *p, size_t len, struct err *err)
{
    struct buf *b = document;

    buf_append(b, p, len);
    if (b->len > TAGGING_MAX || (b->len > PROLOG_MAX && !is_tagging(b))) {
        return refuse_other(r, err);
    }
    return 0;
}

static int get_tagging(struct s3_client *c, const char *bucket, const char *key,
                       const char *version, struct buf *out, struct err *err)
{
    for (unsigned tried = 0;; tried++) {
        struct s3_call k = {.method = "GET",
                            .bucket = bucket,
                            .key = key,
                            .sink = gather_tagging,
                            .sink_arg = out,
                            .once = true};
        struct http_response r = {0};
        int rc;
        buf_clear(out);
        s3_query(&k, "tagging", NULL);
        s3_query_given(&k, "versionId", version);
        rc = s3_call(c, &k, &r, err);
        if (rc == 0 && !is_tagging(out)) {
            rc = refuse_other(&r, err);
        }
        http_response_free(&r);
        if (rc == 0 || !s3_again(c, &k, rc, tried)) {
            return rc;
        }
    }
}

int s3_client_take_tags(struct s3_client *c, const char *bucket,
                        const char *key, const char *version,
                        struct s3_about *out, struct err *err)
{
    struct buf document = {0}, tags = {0};
    size_t len;
    int rc = get_tagging(c, bucket, key, version, &document, err);

    if (rc == 0) {
        rc = xml_walk(document.data, document.len, take_tag, &tags, err);
    }
    buf_free(&document);
    if (rc == 0 && tags.len > 0) {
        s3_about_add(out, "x-amz-tagging", (char *)buf_take(&tags, &len));
    }
    buf_free(&tags);
    return rc;
}

bool s3_about_drop_system_tags(struct buf *query)
{
    struct buf kept = {0};
    bool found = false;

    for (size_t at = 0; at < query->len;) {
        const char *tag = (const char *)query->data + at;
        size_t len = strcspn(tag, "&");
        if (text_starts(tag, "aws:") ||
            strncasecmp(tag, "aws%3A", strlen("aws%3A")) == 0) {
            found = true;
        } else {
            buf_printf(&kept, "%s%.*s", kept.len > 0 ? "&" : "", (int)len, tag);
        }
        at += len + 1;
    }
    buf_free(query);
    *query = kept;
    return found;
}
