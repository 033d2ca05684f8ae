/* Answers what `godwit reseal` asks about a bucket's replicas
 * (store/remotes/links/link_reseals.h). */
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "gateway/access/s3_access.h"
#include "gateway/http/request.h"
#include "meta/meta.h"
#include "store/documents/reseal_stamp.h"
#include "store/remotes/links/link_reseals.h"

static bool read_question(struct request *r, struct link_reseals_question *q)
{
    const char *what = request_param_text(r, RESEAL_SUBRESOURCE);
    uint64_t exact;

    *q = (struct link_reseals_question){
        .bucket = r->bucket,
        .prefix = request_param_text(r, "prefix"),
        .lists = strcmp(what, "replicas") == 0,
        .after_key = request_param(r, "key-marker"),
        .after_version = request_param(r, "version-id-marker"),
        .via = request_param_text(r, "via")};
    if (!q->lists && strcmp(what, "backlog") != 0) {
        return reply_refuse(r, S3_InvalidArgument,
                            RESEAL_SUBRESOURCE ": must be backlog or replicas");
    }
    if (q->via[strspn(q->via, "0123456789,")] != '\0') {
        return reply_refuse(r, S3_InvalidArgument,
                            "via: must have only numbers and commas");
    }
    if (!request_param_u64(r, "exact", 0, 0, 1, &exact)) {
        return false;
    }
    q->is_exact = exact != 0;
    return request_param_u64(r, "hop", 0, 0, LINK_RESEALS_HOPS_MAX, &q->hop);
}

void s3_reseal_replicas(struct request *r)
{
    [[gnu::cleanup(meta_bucket_free)]] struct meta_bucket bucket = {};
    [[gnu::cleanup(buf_free)]] struct buf answer = {};
    struct link_reseals_question q;
    struct err err = {};

    if (!read_question(r, &q) || !request_bucket(r, &bucket) ||
        (bucket.config[META_CONFIG_REPLICATION].len > 0 &&
         !s3_require(r, "s3:GetReplicationConfiguration", r->bucket,
                     nullptr))) {
        return;
    }
    /* The remote's own status would be taken for one of this store. */
    if (link_reseals_answer(r->store, &bucket, &q, &answer, &err) != 0) {
        reply_error(r, S3_InvalidBucketState, "%s", err.text);
        return;
    }
    buf_append(reply_typed(r, 200, "application/json"), answer.data,
               answer.len);
}
