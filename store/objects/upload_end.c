#include "store/objects/upload_end.h"

#include "base/err.h"
#include "meta/meta.h"
#include "store/documents/s3_lifecycle.h"
#include "store/identity/access.h"

struct upload_end upload_end_of(const struct s3_lifecycle *rules,
                                uint64_t expiry_ms, const char *key,
                                uint64_t begun_ms)
{
    struct upload_end end = {};

    if (rules != NULL) {
        end.at_ms = s3_lifecycle_upload(rules, key, begun_ms, &end.rule);
    }
    if (end.rule == nullptr) {
        end.at_ms = begun_ms + expiry_ms;
    }
    return end;
}

bool upload_end_has_rule(const struct s3_lifecycle *rules)
{
    for (size_t i = 0; i < rules->count; i++) {
        if (rules->rules[i].enabled && rules->rules[i].abort_days > 0) {
            return true;
        }
    }
    return false;
}

int upload_end_is_ruled(struct store *store, const struct meta_upload *upload,
                        bool *is, struct err *err)
{
    struct access_bucket *bucket = nullptr;
    int rc = access_bucket(store, upload->bucket, &bucket, err);

    if (rc != 0 && rc != ERR_NO_BUCKET) {
        return rc;
    }
    *is = rc == 0 &&
          upload_end_of(bucket->lifecycle, 0, upload->key, 0).rule != nullptr;
    access_bucket_free(bucket);
    return 0;
}
