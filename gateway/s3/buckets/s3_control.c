#include "gateway/s3/buckets/s3_control.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/text.h"
#include "gateway/access/s3_access.h"
#include "gateway/access/s3_effect.h"
#include "gateway/http/request.h"
#include "meta/meta.h"
#include "store/documents/s3_names.h"
#include "store/documents/s3_tags.h"
#include "store/documents/s3_tree.h"
#include "store/documents/s3_xml.h"
#include "store/store.h"

#define TAGS S3_CONTROL_PATH "tags/"
#define XMLNS "http://awss3control.amazonaws.com/doc/2018-08-20/"

/* The bucket of arn:aws:s3:::NAME or arn:aws:s3:REGION:ACCOUNT:bucket/NAME. */
static bool take_bucket(struct request *r, const char *escaped)
{
    struct buf arn = {0};
    const char *name = NULL, *why;
    bool good;

    if (text_uri_decode(&arn, escaped, strlen(escaped))) {
        buf_char(&arn, '\0');
        name = strrchr((char *)arn.data, ':');
    }
    if (name != NULL) {
        name += text_starts(name, ":bucket/") ? strlen(":bucket/") : 1;
    }
    good = name != NULL && text_starts((char *)arn.data, "arn:aws:s3:") &&
           s3_bucket_name_valid(name, &why);
    if (good) {
        snprintf(r->bucket, sizeof r->bucket, "%s", name);
    } else {
        reply_error(r, S3_InvalidRequest,
                    "only buckets can be tagged through this API: use "
                    "arn:aws:s3:::BUCKET");
    }
    buf_free(&arn);
    return good;
}

bool s3_control_target(struct request *r)
{
    static const struct {
        const char *method;
        enum s3_op op;
    } rows[] = {
        {"GET", S3_OP_ListTagsForResource},
        {"POST", S3_OP_TagResource},
        {"DELETE", S3_OP_UntagResource},
    };

    r->by_host = false;
    r->bucket[0] = '\0';
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (text_starts(r->path, TAGS) &&
            strcmp(r->method, rows[i].method) == 0) {
            r->op = rows[i].op;
            return take_bucket(r, r->path + strlen(TAGS));
        }
    }
    return reply_refuse(r, S3_MethodNotAllowed, NULL);
}

/* ---- the operations ---- */

/* False: a reply was made. s3_tags_free. */
static bool read_tags(struct request *r, struct s3_tags *out)
{
    struct meta_bucket bucket = {0};
    const struct meta_config *c = &bucket.config[META_CONFIG_TAGGING];
    struct err err = {{0}};
    enum s3_error e = S3_OK;

    if (!request_bucket(r, &bucket)) {
        return false;
    }
    if (c->value != NULL) {
        e = s3_tags_read(c->value, c->len, S3_TAGS_BUCKET_MAX, out, &err);
    }
    meta_bucket_free(&bucket);
    return e == S3_OK || reply_refuse(r, e, "%s", err.text);
}

static void write_tags(struct request *r, const struct s3_tags *t)
{
    struct buf value = {0};
    struct err err = {{0}};
    int rc;

    if (t->count > 0) {
        s3_tags_write(t, &value);
    }
    rc = request_configure(r, r->bucket, META_CONFIG_TAGGING,
                           bytes_of_buf(&value), &err);
    if (request_ok(r, rc, &err)) {
        reply(r, 204);
    }
    buf_free(&value);
}

void s3_list_tags_for_resource(struct request *r)
{
    struct s3_tags tags = {0};
    struct buf *b;

    if (!read_tags(r, &tags)) {
        return;
    }
    b = reply_document(r, 200);
    buf_str(b, "<ListTagsForResourceResult xmlns=\"" XMLNS "\">");
    xml_open(b, "Tags");
    s3_tags_write_each(&tags, b);
    xml_close(b, "Tags");
    xml_close(b, "ListTagsForResourceResult");
    s3_tags_free(&tags);
}

/* Those of the body, and those that are there and have other keys. */
static enum s3_error merge(struct request *r, const struct s3_tags *there,
                           struct s3_tags *out, struct err *err)
{
    struct s3_node *root;
    enum s3_error e = S3_MalformedXML;

    if (s3_tree_read(r->document.data, r->document.len, "TagResourceRequest",
                     &root, err) != 0) {
        return e;
    }
    if (s3_node_child(root, "Tags") != NULL) {
        e = s3_tags_take(s3_node_child(root, "Tags"), S3_TAGS_BUCKET_MAX, out,
                         err);
    }
    s3_tree_free(root);
    s3_values_tags(s3_effect_of(r), KEY_REQUEST_TAG, KEY_TAG_KEYS, out);
    for (size_t i = 0; i < there->count && e == S3_OK; i++) {
        if (s3_tags_value(out, there->list[i].key) == NULL) {
            e = s3_tags_add(out, &there->list[i], S3_TAGS_BUCKET_MAX, err);
        }
    }
    return e;
}

static void add_tags(struct request *r)
{
    struct s3_tags there = {0}, tags = {0};
    struct err err = {{0}};
    enum s3_error e;

    if (!read_tags(r, &there)) {
        return;
    }
    e = merge(r, &there, &tags, &err);
    if (e != S3_OK) {
        reply_error(r, e, err.text[0] != '\0' ? "%s" : NULL, err.text);
    } else if (s3_require_effect(r)) {
        write_tags(r, &tags);
    }
    s3_tags_free(&there);
    s3_tags_free(&tags);
}

static void remove_tags(struct request *r)
{
    struct s3_tags there = {0}, tags = {0};

    if (!read_tags(r, &there)) {
        return;
    }
    for (size_t i = 0; i < there.count; i++) {
        if (!request_param_has(r, "tagKeys", there.list[i].key)) {
            s3_tags_add(&tags, &there.list[i], S3_TAGS_BUCKET_MAX, NULL);
        }
    }
    write_tags(r, &tags);
    s3_tags_free(&there);
    s3_tags_free(&tags);
}

/* The catalogue replaces a bucket's tags as a whole, so two changes must not
 * start from the same tags. */
static void change_alone(struct request *r, void (*change)(struct request *r))
{
    static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

    pthread_mutex_lock(&mutex);
    change(r);
    pthread_mutex_unlock(&mutex);
}

void s3_tag_resource(struct request *r)
{
    change_alone(r, add_tags);
}

void s3_untag_resource(struct request *r)
{
    change_alone(r, remove_tags);
}
