#include "store/objects/link_status.h"

#include "base/check.h"
#include "base/err.h"
#include "meta/meta.h"
#include "store/documents/s3_replication.h"
#include "store/objects/sse.h"
#include "store/store.h"

static const struct {
    const char *status;
    bool keeps;
} meanings[LINK_STATES] = {
    [LINK_IS_UNWANTED] = {"", false},
    [LINK_IS_LEAVING] = {"", true},
    [LINK_IS_QUEUED] = {"PENDING", true},
    [LINK_IS_FAILING] = {"FAILED", true},
    [LINK_IS_UNSCANNED] = {"PENDING", true},
    [LINK_IS_SUSPENDED] = {"PENDING", true},
    [LINK_IS_LACKING] = {"FAILED", true},
    [LINK_IS_UNSENDABLE] = {"", false},
    [LINK_IS_PRESUMED] = {"COMPLETED", true},
    [LINK_IS_PRESUMED_PAUSED] = {"", true},
    [LINK_IS_CONFIRMED] = {"COMPLETED", false},
    [LINK_IS_CONFIRMED_PAUSED] = {"", false},
};

static enum link_state state_when_disabled(const struct link_facts *f)
{
    bool awaits_scan = f->rule_scans && !f->scan_has_ended;

    if (f->owed != META_OWED_NOTHING) {
        return LINK_IS_QUEUED;
    }
    if (f->is_replaced || f->is_unsent || (awaits_scan && f->is_older)) {
        return LINK_IS_SUSPENDED;
    }
    if (f->is_lacking) {
        return LINK_IS_LACKING;
    }
    return awaits_scan ? LINK_IS_PRESUMED_PAUSED : LINK_IS_CONFIRMED_PAUSED;
}

enum link_state link_state_of(const struct link_facts *f)
{
    if (!f->is_wanted) {
        return f->owed == META_OWED_NOTHING ? LINK_IS_UNWANTED
                                            : LINK_IS_LEAVING;
    }
    if (f->is_disabled) {
        return state_when_disabled(f);
    }
    if (f->owed != META_OWED_NOTHING) {
        return f->owed == META_OWED_FAILED ? LINK_IS_FAILING : LINK_IS_QUEUED;
    }
    if (f->is_replaced || (f->scan_runs && (f->is_older || f->is_unsent))) {
        return LINK_IS_UNSCANNED;
    }
    if (f->is_lacking) {
        return LINK_IS_LACKING;
    }
    if (f->is_unsent) {
        return LINK_IS_UNSENDABLE;
    }
    return f->scan_runs ? LINK_IS_PRESUMED : LINK_IS_CONFIRMED;
}

const char *link_state_status(enum link_state state)
{
    CHECK(state < LINK_STATES);
    return meanings[state].status;
}

bool link_state_keeps(enum link_state state)
{
    CHECK(state < LINK_STATES);
    return meanings[state].keeps;
}

static enum link_state read_state(struct store *store,
                                  const struct s3_replication *rules,
                                  const char *bucket, const char *key,
                                  const struct meta_object *o)
{
    const struct s3_replication_rule *rule =
        s3_replication_covering(rules, key, o->tags, o->tags_len, o->is_marker,
                                sse_kind_of(o->attrs, o->attrs_len) == SSE_KMS);
    struct link_facts f = {.is_older = o->modified_ms < rules->since_ms,
                           .is_replaced = (rules->flags & LINK_REPLACED) != 0,
                           .is_unsent = o->is_unsent,
                           .is_lacking = o->is_lacking};
    uint64_t walked;

    if (rule != NULL) {
        /* A replica's date does not tell when it arrived and was skipped. */
        f.is_wanted = s3_replication_wants(rules, rule, o->modified_ms) ||
                      (o->is_replica && o->is_unsent);
        f.is_disabled = !rule->enabled;
        f.rule_scans = rule->existing;
    }
    f.owed = meta_owed_of(store->meta, bucket, key, o->number, &walked);
    if (f.owed == META_OWED_NOTHING && o->has_unqueued_lock) {
        f.owed = META_OWED_PENDING;
    }
    f.scan_runs = rules->walk != 0 && walked != rules->walk;
    f.scan_has_ended = rules->scanned || (rules->existing && !f.scan_runs);
    return link_state_of(&f);
}

const char *link_status(struct store *store, const struct s3_replication *rules,
                        const char *bucket, const char *key,
                        const struct meta_object *o)
{
    if (o->is_replica || rules == NULL) {
        return o->is_replica && !o->is_moved ? "REPLICA" : "";
    }
    return link_state_status(read_state(store, rules, bucket, key, o));
}

int link_needs(struct store *store, const struct s3_replication *rules,
               const char *bucket, const struct meta_list_entry *e, bool *needs,
               struct err *err)
{
    struct meta_object o = {0};
    int rc = meta_version_get(store->meta, bucket, e->name, e->version, false,
                              &o, err);

    *needs = rc == 0 &&
             link_state_keeps(read_state(store, rules, bucket, e->name, &o));
    meta_object_free(&o);
    return rc == ERR_NO_KEY || rc == ERR_NO_VERSION ? 0 : rc;
}
