#include "store/objects/upload_end.h"

#include <stdlib.h>

#include "base/err.h"
#include "base/number.h"
#include "meta/meta.h"
#include "store/documents/s3_lifecycle.h"
#include "store/identity/access.h"
#include "store/store.h"

constexpr size_t PARTS_PAGE = 1000;

struct upload_end upload_end_of(const struct s3_lifecycle *rules,
                                const char *key, uint64_t begun_ms)
{
    struct upload_end end = {};

    if (rules != NULL) {
        end.at_ms = s3_lifecycle_upload(rules, key, begun_ms, &end.rule);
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

/* Parts come in any order, so the last one may have any number. */
static int last_activity(struct store *store, const struct meta_upload *upload,
                         uint64_t *out_ms, struct err *err)
{
    size_t count = PARTS_PAGE;
    uint32_t after = 0;

    *out_ms = upload->created_ms;
    while (count == PARTS_PAGE) {
        struct meta_part *parts = nullptr;
        int rc = meta_upload_parts(store->meta, upload->id, after, PARTS_PAGE,
                                   false, &parts, &count, err);

        if (rc != 0) {
            return rc;
        }
        for (size_t i = 0; i < count; i++) {
            *out_ms = larger_u64(*out_ms, parts[i].modified_ms);
            after = parts[i].number;
            meta_part_free(&parts[i]);
        }
        free(parts);
    }
    return 0;
}

int upload_end_by_expiry(struct store *store, const struct meta_upload *upload,
                         uint64_t *at_ms, struct err *err)
{
    struct access_bucket *bucket = nullptr;
    int rc = access_bucket(store, upload->bucket, &bucket, err);
    bool is_ruled =
        rc == 0 &&
        upload_end_of(bucket->lifecycle, upload->key, 0).rule != nullptr;
    uint64_t active_ms;

    access_bucket_free(bucket);
    *at_ms = UINT64_MAX;
    if (is_ruled || (rc != 0 && rc != ERR_NO_BUCKET)) {
        return rc;
    }
    rc = last_activity(store, upload, &active_ms, err);
    if (rc != 0) {
        return rc == ERR_NO_UPLOAD ? 0 : rc;
    }
    *at_ms = active_ms + store->options->upload_expiry_ms;
    return 0;
}
