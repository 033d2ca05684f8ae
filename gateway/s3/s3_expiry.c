#include "gateway/s3/s3_expiry.h"

#include <string.h>

#include "base/text.h"
#include "gateway/http/request.h"
#include "store/documents/s3_lifecycle.h"
#include "store/identity/access.h"
#include "store/objects/upload_end.h"
#include "store/store.h"

/* Returns the rules of the bucket as the request found it, or NULL. */
static const struct s3_lifecycle *rules_of(const struct request *r)
{
    return r->target != NULL ? r->target->lifecycle : NULL;
}

void s3_expiry_reply(struct request *r, uint64_t size_bytes,
                     uint64_t modified_ms, const void *tags, size_t tags_len)
{
    const struct s3_lifecycle *rules = rules_of(r);
    const struct s3_lifecycle_rule *rule = NULL;
    struct s3_tags read = {0};
    struct s3_lifecycle_object o = {r->key, size_bytes, modified_ms, &read};
    char date[TEXT_TIME_MAX];
    struct buf id = {0};
    uint64_t due;

    if (rules == NULL) {
        return;
    }
    if (tags_len > 0 && s3_lifecycle_needs_tags(rules)) {
        s3_tags_stored(tags, tags_len, &read, NULL);
    }
    due = s3_lifecycle_current(rules, &o, &rule);
    if (due != S3_LIFECYCLE_NEVER) {
        text_uri_encode(&id, rule->id, strlen(rule->id), false);
        reply_header(r, "x-amz-expiration",
                     "expiry-date=\"%s\", rule-id=\"%s\"",
                     text_http_date(due, date), (char *)id.data);
    }
    buf_free(&id);
    s3_tags_free(&read);
}

void s3_expiry_reply_stored(struct request *r, const char *etag)
{
    struct meta_object o = {0};

    if (rules_of(r) != NULL &&
        meta_object_get(r->store->meta, r->bucket, r->key, false, &o, NULL) ==
            0 &&
        strcmp(o.etag, etag) == 0) {
        s3_expiry_reply(r, o.size_bytes, o.modified_ms, o.tags, o.tags_len);
    }
    meta_object_free(&o);
}

void s3_expiry_reply_upload(struct request *r, uint64_t begun_ms)
{
    const struct upload_end end = upload_end_of(rules_of(r), r->key, begun_ms);
    char date[TEXT_TIME_MAX];
    struct buf id = {0};

    if (end.rule != NULL) {
        text_uri_encode(&id, end.rule->id, strlen(end.rule->id), false);
        reply_header(r, "x-amz-abort-date", "%s",
                     text_http_date(end.at_ms, date));
        reply_header(r, "x-amz-abort-rule-id", "%s", (char *)id.data);
    }
    buf_free(&id);
}

bool s3_expiry_validate(struct request *r, const struct buf *document)
{
    [[gnu::cleanup(s3_lifecycle_free)]] struct s3_lifecycle rules = {};
    struct err err = {};
    enum s3_error e =
        s3_lifecycle_read(document->data, document->len, &rules, &err);

    if (e != S3_OK) {
        return reply_refuse(r, e, "%s", err.text);
    }
    for (size_t i = 0; i < rules.count; i++) {
        if (rules.rules[i].tags.count > S3_TAGS_OBJECT_MAX) {
            return reply_refuse(r, S3_InvalidRequest,
                                "a rule that demands %zu tags selects nothing, "
                                "because an object has at most %d",
                                rules.rules[i].tags.count, S3_TAGS_OBJECT_MAX);
        }
    }
    return true;
}
