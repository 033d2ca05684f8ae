#include "client/s3_code.h"

#include <string.h>

#include "base/err.h"

int s3_code_error(const char *code, int status)
{
    static const struct {
        const char *code;
        int rc;
    } known[] = {
        {"NoSuchKey", ERR_NO_KEY},
        {"NoSuchVersion", ERR_NO_KEY},
        {"NoSuchBucket", ERR_NO_BUCKET},
        {"NoSuchUpload", ERR_NO_UPLOAD},
        {"BucketAlreadyOwnedByYou", ERR_BUCKET_EXISTS},
        {"BucketAlreadyExists", ERR_BUCKET_EXISTS},
        {"BucketNotEmpty", ERR_BUCKET_NOT_EMPTY},
        {"InvalidPart", ERR_BAD_PART},
        {"InvalidPartOrder", ERR_PART_ORDER},
        {"EntityTooSmall", ERR_PART_TOO_SMALL},
        {"EntityTooLarge", ERR_LIMIT},
        {"PreconditionFailed", ERR_PRECONDITION},
        {"InvalidRange", ERR_RANGE},
        {"BadDigest", ERR_MISMATCH},
        {"XAmzContentChecksumMismatch", ERR_MISMATCH},
        {"XAmzContentSHA256Mismatch", ERR_MISMATCH},
        {"SlowDown", ERR_BUSY},
        {"ConditionalRequestConflict", ERR_BUSY},
        {"StorageFull", ERR_FULL},
        {"NotImplemented", ERR_UNSUPPORTED},
    };

    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++) {
        if (strcmp(code, known[i].code) == 0) {
            return known[i].rc;
        }
    }
    switch (status) {
        case 401:
        case 403:
            return ERR_DENIED;
        case 404:
            return ERR_NOT_FOUND;
        case 409:
            return ERR_EXISTS;
        case 412:
            return ERR_PRECONDITION;
        case 416:
            return ERR_RANGE;
        case 501:
            return ERR_UNSUPPORTED;
        case 429:
        case 503:
            return ERR_BUSY;
        case 507:
            return ERR_FULL;
        default:
            return status >= 500 ? ERR_IO : ERR_BAD_INPUT;
    }
}
