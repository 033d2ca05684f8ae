#include "gateway/s3/buckets/s3_control.h"

#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/text.h"
#include "gateway/access/s3_access.h"
#include "gateway/access/s3_effect.h"
#include "gateway/http/request.h"
#include "meta/command/revision.h"
#include "meta/meta.h"
#include "meta/tables/buckets/command_bucket.h"
#include "meta/tables/buckets/command_record.h"
#include "store/documents/s3_names.h"
#include "store/documents/s3_tags.h"
#include "store/documents/s3_tree.h"
#include "store/documents/s3_xml.h"
#include "store/remotes/sites/site_group.h"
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

/* Appends the stored document to @stored, unless that is NULL. Returns false if
 * an error reply was sent. Free @out with s3_tags_free. */
static bool read_tags(struct request *r, struct s3_tags *out,
                      struct buf *stored)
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
    if (c->value != NULL && stored != NULL) {
        buf_append(stored, c->value, c->len);
    }
    meta_bucket_free(&bucket);
    return e == S3_OK || reply_refuse(r, e, "%s", err.text);
}

/* Returns false, without a reply, if the bucket no longer has the document
 * @read. */
static bool write_tags(struct request *r, const struct s3_tags *t,
                       const struct buf *read)
{
    struct buf value = {0};
    struct err err = {{0}};
    int rc;

    if (t->count > 0) {
        s3_tags_write(t, &value);
    }
    buf_clear(&r->command);
    COMMAND(&r->command, BUCKET_CONFIG, .bucket = bytes_of(r->bucket),
            .kind = META_CONFIG_TAGGING, .value = bytes_of_buf(&value));
    buf_free(&value);
    command_config_replaces(&r->command, bytes_of_buf(read));
    rc = request_propose_wait(r, NULL, &err);
    if (rc != ERR_PRECONDITION && request_ok(r, rc, &err)) {
        site_record_setting(r->store, r->bucket, META_CONFIG_TAGGING);
        reply(r, 204);
    }
    return rc != ERR_PRECONDITION;
}

void s3_list_tags_for_resource(struct request *r)
{
    struct s3_tags tags = {0};
    struct buf *b;

    if (!read_tags(r, &tags, NULL)) {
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

/* Writes to @out the tags @added, and those @there that have other keys. If
 * @added is NULL, it leaves out those that the request names instead. */
static enum s3_error merge(struct request *r, const struct s3_tags *added,
                           const struct s3_tags *there, struct s3_tags *out,
                           struct err *err)
{
    enum s3_error e = S3_OK;

    for (size_t i = 0; added != NULL && i < added->count && e == S3_OK; i++) {
        e = s3_tags_add(out, &added->list[i], S3_TAGS_BUCKET_MAX, err);
    }
    for (size_t i = 0; i < there->count && e == S3_OK; i++) {
        const char *key = there->list[i].key;
        if (added != NULL ? s3_tags_value(added, key) == NULL
                          : !request_param_has(r, "tagKeys", key)) {
            e = s3_tags_add(out, &there->list[i], S3_TAGS_BUCKET_MAX, err);
        }
    }
    return e;
}

/* Returns false, without a reply, if another change has come first. */
static bool change_once(struct request *r, const struct s3_tags *added)
{
    struct s3_tags there = {0}, tags = {0};
    struct buf read = {0};
    struct err err = {{0}};
    bool is_answered = true;

    if (read_tags(r, &there, &read)) {
        enum s3_error e = merge(r, added, &there, &tags, &err);
        if (e == S3_OK) {
            is_answered = write_tags(r, &tags, &read);
        } else {
            reply_error(r, e, "%s", err.text);
        }
    }
    s3_tags_free(&there);
    s3_tags_free(&tags);
    buf_free(&read);
    return is_answered;
}

/* The catalogue replaces a bucket's tags as a whole. */
static void change(struct request *r, const struct s3_tags *added)
{
    bool is_answered = false;

    for (unsigned i = 0; i < REVISION_TRIES_MAX && !is_answered; i++) {
        is_answered = change_once(r, added);
    }
    if (!is_answered) {
        reply_error(r, S3_SlowDown, "the bucket's tags keep changing");
    }
}

static enum s3_error read_body(struct request *r, struct s3_tags *out,
                               struct err *err)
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
    return e;
}

void s3_tag_resource(struct request *r)
{
    struct s3_tags added = {0};
    struct err err = {{0}};
    enum s3_error e;

    if (!request_bucket(r, NULL)) {
        return;
    }
    e = read_body(r, &added, &err);
    if (e != S3_OK) {
        reply_error(r, e, err.text[0] != '\0' ? "%s" : NULL, err.text);
    } else if (s3_require_effect(r)) {
        change(r, &added);
    }
    s3_tags_free(&added);
}

void s3_untag_resource(struct request *r)
{
    change(r, NULL);
}
