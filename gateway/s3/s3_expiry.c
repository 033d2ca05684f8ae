#include "gateway/s3/s3_expiry.h"

#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "gateway/http/request.h"
#include "store/documents/s3_lifecycle.h"
#include "store/expiry/lifecycle.h"
#include "store/store.h"

void s3_expiry_reply(struct request *r, uint64_t size_bytes,
                     uint64_t modified_ms, const void *tags, size_t tags_len)
{
    struct s3_lifecycle_object o = {r->key, size_bytes, modified_ms, NULL};
    char date[TEXT_TIME_MAX];
    struct buf id = {0};
    uint64_t due;
    char *rule = lifecycle_object_end(r->store->lifecycle, r->bucket, &o, tags,
                                      tags_len, &due);

    if (rule != NULL) {
        text_uri_encode(&id, rule, strlen(rule), false);
        reply_header(r, "x-amz-expiration",
                     "expiry-date=\"%s\", rule-id=\"%s\"",
                     text_http_date(due, date), (char *)id.data);
    }
    buf_free(&id);
    free(rule);
}

void s3_expiry_reply_upload(struct request *r, uint64_t begun_ms)
{
    char date[TEXT_TIME_MAX];
    struct buf id = {0};
    uint64_t due;
    char *rule = lifecycle_upload_end(r->store->lifecycle, r->bucket, r->key,
                                      begun_ms, &due);

    if (rule != NULL) {
        text_uri_encode(&id, rule, strlen(rule), false);
        reply_header(r, "x-amz-abort-date", "%s", text_http_date(due, date));
        reply_header(r, "x-amz-abort-rule-id", "%s", (char *)id.data);
    }
    buf_free(&id);
    free(rule);
}
