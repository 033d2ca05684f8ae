#include "gateway/s3/s3_inputs.h"

#include <string.h>
#include <strings.h>

#include "base/check.h"
#include "base/names.h"
#include "base/s3/blank_header.h"
#include "gateway/http/request.h"
#include "gateway/s3/s3_sse.h"
#include "gateway/s3/upload/s3_snowball.h"

enum input : unsigned {
    IF_MATCH = 1 << 0,
    IF_NONE_MATCH = 1 << 1,
    SOURCE = 1 << 2, /* of a copy */
    SOURCE_RANGE = 1 << 3,
    OBJECT = 1 << 4, /* what a new object is to be like */
    ACL = 1 << 5,
    CLIENT_KEY = 1 << 6,
    BUCKET = 1 << 7, /* what a new bucket is to be like */
    BYPASS = 1 << 8,
    SIZE = 1 << 9,
    ABSENT = 1 << 10, /* Godwit lacks the feature */
};

constexpr unsigned CONDITIONS = IF_MATCH | IF_NONE_MATCH;
constexpr unsigned NEW_OBJECT = CONDITIONS | OBJECT | ACL | CLIENT_KEY;

/* These say what to make, or allow more than usual. They mean nothing to a
 * write that makes no such thing, and many clients send them everywhere. */
constexpr unsigned IDLE_ELSEWHERE =
    OBJECT | ACL | CLIENT_KEY | BUCKET | BYPASS | SIZE;

/* The first row that fits counts. A name that ends in a dash stands for all
 * names that begin with it. */
static const struct header {
    const char *name;
    enum input input;
    const char *usual; /* a value that asks for what happens anyway */
} headers[] = {
    {"if-match", IF_MATCH, nullptr},
    {"if-none-match", IF_NONE_MATCH, nullptr},
    {"if-modified-since", ABSENT, nullptr},
    {"if-unmodified-since", ABSENT, nullptr},
    {"x-amz-if-match-", ABSENT, nullptr},
    {"x-amz-object-if-match", ABSENT, nullptr},
    {"x-amz-copy-source", SOURCE, nullptr},
    {"x-amz-copy-source-range", SOURCE_RANGE, nullptr},
    {"x-amz-copy-source-", SOURCE, nullptr},
    {"x-amz-rename-source", ABSENT, nullptr},
    {"x-amz-write-offset-bytes", ABSENT, nullptr},
    {"x-amz-mp-object-size", SIZE, nullptr},
    {"x-amz-acl", ACL, nullptr},
    {"x-amz-grant-", ACL, nullptr},
    {"x-amz-meta-", OBJECT, nullptr},
    {"x-amz-metadata-directive", OBJECT, nullptr},
    {"x-amz-tagging", OBJECT, nullptr},
    {"x-amz-tagging-directive", OBJECT, nullptr},
    {"x-amz-storage-class", OBJECT, nullptr},
    {"x-amz-website-redirect-location", OBJECT, nullptr},
    {"x-amz-object-lock-mode", OBJECT, nullptr},
    {"x-amz-object-lock-retain-until-date", OBJECT, nullptr},
    {"x-amz-object-lock-legal-hold", OBJECT, nullptr},
    {"x-amz-object-lock-", ABSENT, nullptr},
    {"x-amz-server-side-encryption", OBJECT, nullptr},
    {"x-amz-server-side-encryption-aws-kms-key-id", OBJECT, nullptr},
    {"x-amz-server-side-encryption-bucket-key-enabled", OBJECT, nullptr},
    {"x-amz-server-side-encryption-customer-algorithm", CLIENT_KEY, nullptr},
    {"x-amz-server-side-encryption-customer-key", CLIENT_KEY, nullptr},
    {"x-amz-server-side-encryption-customer-key-md5", CLIENT_KEY, nullptr},
    {"x-amz-server-side-encryption-godwit-sealed", OBJECT, nullptr},
    {"x-amz-server-side-encryption-", ABSENT, nullptr},
    {"x-amz-bypass-governance-retention", BYPASS, nullptr},
    {"x-amz-bucket-object-lock-enabled", BUCKET, nullptr},
    {"x-amz-object-ownership", BUCKET, nullptr},
    {"x-amz-bucket-namespace", ABSENT, "global"},
    {"x-amz-transition-default-minimum-object-size", ABSENT,
     "all_storage_classes_128K"},
};

/* An operation without a row obeys none. */
static const unsigned obeyed[S3_OPS_COUNT] = {
    [S3_OP_PutObject] = NEW_OBJECT,
    [S3_OP_PostObject] = NEW_OBJECT,
    [S3_OP_CopyObject] = NEW_OBJECT | SOURCE,
    [S3_OP_CreateMultipartUpload] = NEW_OBJECT,
    [S3_OP_UploadPart] = CLIENT_KEY,
    [S3_OP_UploadPartCopy] = CLIENT_KEY | SOURCE | SOURCE_RANGE,
    [S3_OP_CompleteMultipartUpload] = CONDITIONS | CLIENT_KEY | SIZE,
    [S3_OP_DeleteObject] = IF_MATCH | BYPASS,
    [S3_OP_DeleteObjects] = BYPASS,
    [S3_OP_PutObjectRetention] = BYPASS,
    [S3_OP_PutObjectAcl] = ACL,
    [S3_OP_PutBucketAcl] = ACL,
    [S3_OP_CreateBucket] = ACL | BUCKET,
};

/* Some clients send the headers of a whole upload or copy with each of its
 * steps. Another step obeys these. */
static const unsigned repeated[S3_OPS_COUNT] = {
    [S3_OP_CreateMultipartUpload] = SOURCE,
    [S3_OP_UploadPart] = CONDITIONS,
    [S3_OP_UploadPartCopy] = CONDITIONS,
    [S3_OP_CompleteMultipartUpload] = SOURCE,
    [S3_OP_AbortMultipartUpload] = CONDITIONS | SOURCE,
};

static const struct header *find_header(const char *name)
{
    if (strncasecmp(name, "x-amz-", 6) != 0 &&
        strncasecmp(name, "if-", 3) != 0) {
        return nullptr;
    }
    for (size_t i = 0; i < sizeof headers / sizeof headers[0]; i++) {
        const char *known = headers[i].name;
        size_t len = strlen(known);

        if (strncasecmp(name, known, len + (known[len - 1] != '-')) == 0) {
            return &headers[i];
        }
    }
    return nullptr;
}

static bool asks_nothing(const struct header *row, const struct sigv4_header *h)
{
    return blank_header(h->name, h->value) ||
           (row->usual != nullptr && strcmp(h->value, row->usual) == 0) ||
           s3_sse_is_empty_context(h->name, h->value);
}

static bool validate_header(struct request *r, unsigned accepted,
                            const struct sigv4_header *h)
{
    const struct header *row = find_header(h->name);

    if (row == nullptr || asks_nothing(row, h)) {
        return true;
    }
    if ((row->input & accepted) == 0 && row->usual != nullptr) {
        return reply_refuse(
            r, S3_NotImplemented,
            "the header %s is implemented only for the value %s", row->name,
            row->usual);
    }
    if ((row->input & accepted) == 0) {
        return reply_refuse(r, S3_NotImplemented,
                            "the header %.64s is not implemented for %s",
                            h->name,
                            s3_snowball_asked(r) ? "snowball-auto-extract"
                                                 : s3_operation(r->op)->name);
    }
    /* RFC 9110 section 13.1.1: no ETag is in an empty list. */
    if (row->input == IF_MATCH && h->value[0] == '\0') {
        return reply_refuse(r, S3_PreconditionFailed,
                            "If-Match is empty, so no ETag matches it; leave "
                            "it out for a write without a condition");
    }
    return true;
}

bool s3_inputs_validate(struct request *r)
{
    CHECK(r->op > S3_OP_NONE && r->op < S3_OPS_COUNT);
    unsigned accepted = obeyed[r->op] | repeated[r->op] | IDLE_ELSEWHERE;

    CHECK((accepted & ABSENT) == 0);
    if (names_have(STRINGS("GET", "HEAD", "OPTIONS"), r->method)) {
        return true;
    }
    if (s3_snowball_asked(r)) { /* it writes many keys, but not its own */
        accepted &= ~CONDITIONS;
    }
    for (size_t i = 0; i < r->header_count; i++) {
        if (!validate_header(r, accepted, &r->headers[i])) {
            return false;
        }
    }
    return true;
}
