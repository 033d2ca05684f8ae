#include "store/documents/s3_error.h"

#include <stddef.h>

#include "base/check.h"
#include "base/err.h"

static const struct {
    const char *code;
    int status;
    const char *message;
} rows[] = {{"OK", 200, ""},
#define X(code, status, message) {#code, status, message},
            S3_ERROR_TABLE(X)
#undef X
};

#define ROWS (sizeof rows / sizeof rows[0])

int s3_error_status(enum s3_error e)
{
    CHECK((size_t)e < ROWS);
    return rows[e].status;
}

const char *s3_error_code(enum s3_error e)
{
    CHECK((size_t)e < ROWS);
    switch (e) { /* a name in C has no '.' */
        case S3_KMS_DisabledException:
            return "KMS.DisabledException";
        case S3_KMS_NotFoundException:
            return "KMS.NotFoundException";
        case S3_MinioBucketState: /* AWS's codes, with another status */
            return rows[S3_InvalidBucketState].code;
        case S3_MinioNoObjectLock:
            return rows[S3_NoSuchObjectLockConfiguration].code;
        case S3_MinioUnsignedHeader:
            return rows[S3_AccessDenied].code;
        default:
            return rows[e].code;
    }
}

const char *s3_error_message(enum s3_error e)
{
    CHECK((size_t)e < ROWS);
    return rows[e].message;
}

enum s3_error s3_error_of(int err_code)
{
    static const enum s3_error of[] = {
        [ERR_NO_BUCKET] = S3_NoSuchBucket,
        [ERR_NO_KEY] = S3_NoSuchKey,
        [ERR_NO_VERSION] = S3_NoSuchVersion,
        [ERR_IS_MARKER] = S3_MethodNotAllowed,
        [ERR_NO_LOCK] = S3_InvalidRequest,
        [ERR_RETAINED] = S3_AccessDenied,
        [ERR_POLICY] = S3_AccessDenied,
        [ERR_BUCKET_STATE] = S3_InvalidBucketState,
        [ERR_NO_UPLOAD] = S3_NoSuchUpload,
        [ERR_BUCKET_EXISTS] = S3_BucketAlreadyOwnedByYou,
        [ERR_BUCKET_NOT_EMPTY] = S3_BucketNotEmpty,
        [ERR_BAD_PART] = S3_InvalidPart,
        [ERR_PART_ORDER] = S3_InvalidPartOrder,
        [ERR_PART_TOO_SMALL] = S3_EntityTooSmall,
        [ERR_PRECONDITION] = S3_PreconditionFailed,
        [ERR_MISMATCH] = S3_BadDigest,
        [ERR_DENIED] = S3_AccessDenied,
        [ERR_BAD_INPUT] = S3_InvalidArgument,
        [ERR_RANGE] = S3_InvalidRange,
        [ERR_LIMIT] = S3_EntityTooLarge,
        [ERR_QUOTA] = S3_QuotaExceeded,
        [ERR_FULL] = S3_StorageFull,
        [ERR_READ_ONLY] = S3_StorageFull,
        [ERR_BUSY] = S3_SlowDown,
        [ERR_NOMEM] = S3_SlowDown,
        [ERR_UNAVAILABLE] = S3_ServiceUnavailable,
        [ERR_TIMEOUT] = S3_ServiceUnavailable,
        [ERR_UNKNOWN] = S3_ServiceUnavailable,
        [ERR_CLOSED] = S3_ServiceUnavailable,
        [ERR_UNSUPPORTED] = S3_NotImplemented,
    };
    bool known = (size_t)err_code < sizeof of / sizeof of[0] &&
                 (err_code == 0 || of[err_code] != S3_OK);

    return known ? of[err_code] : S3_InternalError;
}

enum s3_error s3_refuse(struct err *err, enum s3_error e, const char *why)
{
    err_set(err, ERR_BAD_INPUT, "%s", why);
    return e;
}
