#include "store/objects/link_status.h"

#include "meta/meta.h"
#include "meta/read/meta_link.h"
#include "store/documents/s3_replication.h"
#include "store/store.h"

const char *link_status(struct store *store, const struct s3_replication *rules,
                        const char *bucket, const char *key,
                        const struct meta_object *o)
{
    const struct s3_replication_rule *rule;
    uint64_t walked;
    bool before;

    if (o->is_replica || rules == NULL) {
        return o->is_replica && !o->is_moved ? "REPLICA" : "";
    }
    rule = s3_replication_rule_of(rules, key, o->tags, o->tags_len);
    before = o->modified_ms < rules->since_ms;
    if (rule == NULL || (before && !rule->existing)) {
        return "";
    }
    switch (meta_owed_of(store->meta, bucket, key, o->number, &walked)) {
        case META_OWED_FAILED:
            return "FAILED";
        case META_OWED_PENDING:
            return "PENDING";
        default:
            return before && walked != rules->walk ? "PENDING" : "COMPLETED";
    }
}
