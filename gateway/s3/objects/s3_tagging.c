/* Tags of objects: PutObjectTagging, GetObjectTagging, DeleteObjectTagging.
 *
 * Source: AWS S3 API Reference, of these names.
 */

#include "base/err.h"
#include "gateway/access/s3_access.h"
#include "gateway/access/s3_effect.h"
#include "gateway/access/s3_version.h"
#include "gateway/http/request.h"
#include "meta/tables/objects/command_object.h"
#include "store/documents/s3_tags.h"
#include "store/documents/s3_xml.h"

/* Let the version have these tags; replies on failure. */
static bool set_tags(struct request *r, uint64_t which, const struct buf *tags)
{
    struct command_more more = {
        .version = which, .tags = bytes_of_buf(tags), .ordered = true};
    struct err err = {{0}};
    int rc;

    command_object_set(&r->command, COMMAND_OBJECT_TAGS, r->bucket, r->key,
                       &more, r->time_ms);
    rc = request_change_wait(r, &r->proposal, &err);
    return request_ok(r, rc, &err);
}

void s3_put_object_tagging(struct request *r)
{
    struct s3_tags tags = {0};
    struct buf text = {0};
    struct err err = {{0}};
    uint64_t which;
    enum s3_error e;

    if (!s3_version_param(r, &which)) {
        return;
    }
    e = r->document.len == 0 ? S3_MissingRequestBodyError
                             : s3_tags_read(r->document.data, r->document.len,
                                            S3_TAGS_OBJECT_MAX, &tags, &err);
    s3_values_tags(s3_effect_of(r), KEY_NEW_TAG, KEY_NEW_TAG_KEYS, &tags);
    /* Who may not is told so before what is wrong with the tags. */
    if (!s3_require_tagging(r, which)) {
        s3_tags_free(&tags);
        return;
    }
    if (e != S3_OK) {
        reply_error(r, e, err.text[0] != '\0' ? "%s" : NULL, err.text);
        return;
    }
    s3_tags_write_query(&tags, &text);
    s3_tags_free(&tags);
    if (set_tags(r, which, &text)) {
        reply(r, 200);
        s3_version_reply(r, r->proposal.version);
    }
    buf_free(&text);
}

void s3_delete_object_tagging(struct request *r)
{
    struct buf none = {0};
    uint64_t which;

    if (s3_version_param(r, &which) && s3_require_tagging(r, which) &&
        set_tags(r, which, &none)) {
        reply(r, 204);
        s3_version_reply(r, r->proposal.version);
    }
}

static void show_tags(struct request *r, const struct meta_object *o)
{
    struct s3_tags tags = {0};
    struct err err = {{0}};

    if (s3_tags_stored(o->tags, o->tags_len, &tags, &err) != S3_OK) {
        r->err = err;
        reply_error(r, S3_InternalError, NULL);
        return;
    }
    s3_tags_write(&tags, reply_document(r, 200));
    s3_version_reply_read(r, o);
    s3_tags_free(&tags);
}

void s3_get_object_tagging(struct request *r)
{
    struct meta_object o;
    uint64_t which;

    if (s3_version_param(r, &which) && s3_version_get(r, which, false, &o)) {
        show_tags(r, &o);
        meta_object_free(&o);
    }
    request_done(r);
}
