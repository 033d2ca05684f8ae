#include "store/objects/link_status.h"

#include "base/err.h"
#include "meta/meta.h"
#include "meta/tables/replication/meta_link.h"
#include "store/documents/s3_replication.h"
#include "store/store.h"

/* What the catalogue and the rules say of one version. */
struct facts {
    enum s3_cover cover;
    enum meta_owed_state owed;
    bool walking; /* a scan may yet queue it */
};

static struct facts facts_of(struct store *store,
                             const struct s3_replication *rules,
                             const char *bucket, const char *key,
                             const struct meta_object *o)
{
    struct facts f = {.cover = s3_replication_covers(
                          rules, key, o->tags, o->tags_len, o->is_marker)};
    uint64_t walked;

    f.owed = meta_owed_of(store->meta, bucket, key, o->number, &walked);
    if (f.owed == META_OWED_NOTHING && o->has_unqueued_lock &&
        meta_format(store->meta) >= META_FORMAT_LOCKS) {
        f.owed = META_OWED_PENDING;
    }
    f.walking = rules->walk != 0 && walked != rules->walk;
    return f;
}

const char *link_status(struct store *store, const struct s3_replication *rules,
                        const char *bucket, const char *key,
                        const struct meta_object *o)
{
    struct facts f;
    bool before;

    if (o->is_replica || rules == NULL) {
        return o->is_replica && !o->is_moved ? "REPLICA" : "";
    }
    f = facts_of(store, rules, bucket, key, o);
    if (f.cover != S3_COVER_ENABLED) {
        return f.cover == S3_COVER_PAUSED && f.owed != META_OWED_NOTHING
                   ? "PENDING"
                   : "";
    }
    before = o->modified_ms < rules->since_ms;
    if (before &&
        !s3_replication_rule_of(rules, key, o->tags, o->tags_len)->existing) {
        return "";
    }
    if (f.owed != META_OWED_NOTHING) {
        return f.owed == META_OWED_FAILED ? "FAILED" : "PENDING";
    }
    if (f.walking && (before || o->is_unsent)) {
        return "PENDING";
    }
    return o->is_unsent ? "" : "COMPLETED";
}

int link_needs(struct store *store, const struct s3_replication *rules,
               const char *bucket, const struct meta_list_entry *e, bool *needs,
               struct err *err)
{
    struct meta_object o = {0};
    int rc = meta_version_get(store->meta, bucket, e->name, e->version, false,
                              &o, err);

    *needs = false;
    if (rc == 0) {
        struct facts f = facts_of(store, rules, bucket, e->name, &o);
        *needs = f.owed != META_OWED_NOTHING ||
                 (f.cover == S3_COVER_ENABLED && f.walking) ||
                 (f.cover == S3_COVER_PAUSED && o.is_unsent);
    }
    meta_object_free(&o);
    return rc == ERR_NO_KEY || rc == ERR_NO_VERSION ? 0 : rc;
}
