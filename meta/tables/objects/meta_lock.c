#include "meta/tables/objects/meta_lock.h"

#include <string.h>

#include "base/clock.h"
#include "meta/db/stored_lock.h"
#include "meta/read/meta_internal.h"
#include "policy/store_policy.h"

/* S3 has room for one retention, so compliance mode is shown while it lasts. */
static void show(struct meta_object *o, struct version_lock l)
{
    o->whole_lock = l;
    o->hold = l.hold;
    o->hold_said = o->hold_said || l.hold;
    if (l.governance_ms > l.compliance_ms &&
        l.compliance_ms <= clock_real_ms()) {
        o->lock = META_LOCK_GOVERNANCE;
        o->retain_ms = l.governance_ms;
    } else {
        o->lock = l.compliance_ms != 0 ? META_LOCK_COMPLIANCE : META_LOCK_NONE;
        o->retain_ms = l.compliance_ms;
    }
}

int meta_lock_read(struct meta_db *db, const char *key, uint64_t flags,
                   struct meta_object *o, struct err *err)
{
    const struct command_bytes name = bytes_of(key);
    const struct store_policy *policy = NULL;
    struct version_lock added, queued = {.hold = false};
    uint64_t now_ms;
    int rc = 0;

    /* A policy that locks anything has enabled Object Lock. */
    if (o->is_marker || (db->bucket.flags & BUCKET_LOCKED) == 0) {
        show(o, o->own_lock);
        return 0;
    }
    if ((db->bucket.flags & BUCKET_RULED) != 0) {
        rc = stored_lock_policy(db, db->bucket.id, &policy, err);
    }
    if (rc == 0 && (flags & VERSION_HAS_RULE_LOCK) != 0) {
        rc = stored_lock_queued(db, db->bucket.id, &name, o->number, &queued,
                                err);
    }
    if (rc != 0) {
        return rc;
    }
    now_ms = clock_real_ms();
    added = version_lock_beyond(
        store_policy_lock(policy, name.p, name.len, o->modified_ms),
        o->own_lock, 0);
    o->has_unqueued_lock = version_lock_differs(added, queued, now_ms);
    show(o, version_lock_union(o->own_lock, added));
    return 0;
}

void meta_lock_hide_rules(struct meta_object *o)
{
    o->hold_said = o->hold_said && o->hold == o->own_lock.hold;
    show(o, o->own_lock);
}
