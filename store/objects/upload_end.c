#include "store/objects/upload_end.h"

#include "base/number.h"
#include "base/units.h"
#include "store/documents/s3_lifecycle.h"

struct upload_end upload_end_of(const struct s3_lifecycle *rules,
                                uint64_t expiry_ms, const char *key,
                                uint64_t begun_ms)
{
    struct upload_end end = {.at_ms = begun_ms + expiry_ms};

    if (rules != NULL) {
        end.at_ms = smaller_u64(
            end.at_ms, s3_lifecycle_upload(rules, key, begun_ms, &end.rule));
    }
    return end;
}

const struct s3_lifecycle_rule *upload_end_rule_too_long(
    const struct s3_lifecycle *rules, uint64_t expiry_ms)
{
    for (size_t i = 0; i < rules->count; i++) {
        const struct s3_lifecycle_rule *r = &rules->rules[i];

        if (r->enabled && r->abort_days * DAY_MS > expiry_ms) {
            return r;
        }
    }
    return NULL;
}

bool upload_end_has_rule(const struct s3_lifecycle *rules)
{
    return upload_end_rule_too_long(rules, 0) != NULL;
}
