#include "gateway/access/s3_etag.h"

#include <string.h>

#include "base/check.h"
#include "gateway/access/s3_access.h"
#include "gateway/access/s3_context.h"
#include "gateway/http/request.h"
#include "store/documents/reseal_stamp.h"

bool s3_etag_may_test(struct request *r, const char *key, const char *version,
                      const char *etag)
{
    const enum audit_rule rule = r->rule; /* that of the operation itself */
    bool may;

    CHECK(key != nullptr);
    /* A star asks only whether the key exists. */
    if (etag == nullptr || etag[strspn(etag, "*\" \t")] == '\0') {
        return true;
    }
    if (version != nullptr) {
        may = s3_may(r, "s3:GetObjectVersion", r->bucket, key) ||
              s3_may(r, "s3:ListBucketVersions", r->bucket, nullptr);
    } else {
        may = s3_may(r, "s3:GetObject", r->bucket, key) ||
              s3_may_list_key(r, r->bucket, key);
    }
    r->rule = may ? rule : r->rule;
    return may;
}

bool s3_etag_require(struct request *r)
{
    const bool deletes = r->op == S3_OP_DeleteObject;
    const char *version = deletes ? request_param(r, "versionId") : nullptr;
    /* Elsewhere, If-None-Match accepts only a star. */
    const char *other = r->op == S3_OP_CreateMultipartUpload
                            ? request_header(r, "if-none-match")
                            : nullptr;

    if (r->key == nullptr || (!deletes && !s3_is_put(r->op) &&
                              r->op != S3_OP_CompleteMultipartUpload)) {
        return true;
    }
    const char *etag = request_header(r, "if-match");

    if (etag != nullptr && strcmp(etag, RESEAL_NO_ETAG) == 0 &&
        request_header(r, RESEAL_HEADER) != nullptr) {
        etag = nullptr; /* That condition tells nothing of the object. */
    }
    if (s3_etag_may_test(r, r->key, version, etag) &&
        s3_etag_may_test(r, r->key, version, other)) {
        return true;
    }
    return reply_refuse(
        r, S3_AccessDenied, "a condition on the object's ETag also needs %s",
        version != nullptr ? "s3:GetObjectVersion" : "s3:GetObject");
}
