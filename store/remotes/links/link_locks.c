#include "store/remotes/links/link_locks.h"

#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/monitor/alarm.h"
#include "client/s3_client.h"
#include "meta/meta.h"
#include "store/documents/s3_replication.h"
#include "store/keys/remote.h"
#include "store/keys/remote_abilities.h"
#include "store/remotes/links/link_internal.h"

/* A destination that gains Object Lock is noticed within this time, or by the
 * next check. */
#define RECORD_FRESH_MS 10000
#define ANSWER_MS 5000 /* that somebody waits for a remote */

static const struct alarm_kind replicas_unlocked = {
    "link-replicas-unlocked",
    "Replicas lack the locks of a policy, because their bucket has no Object "
    "Lock.",
    "To lock them too, enable Object Lock at the destination, and run godwit "
    "link check. Or accept the loss with godwit remote add --accept locks."};

bool link_locks_may_be_lost(struct store *store,
                            const struct s3_replication *rules)
{
    struct remote_marks m;

    return remote_recorded(store, rules->remote, "", &m, &(struct err){}) ==
               0 &&
           (m.of[MARK_ASSUMED] & REMOTE_MAY_LOSE_LOCKS) != 0;
}

bool link_locks_are_optional(const struct link_transfer *t,
                             const struct meta_object *o)
{
    if (o->own_lock.hold ||
        version_lock_until(o->own_lock, false, clock_real_ms()) != 0) {
        return link_locks_may_be_lost(t->store, t->rules);
    }
    return o->hold_said || o->is_weakened || link_retention(o) != NULL;
}

void link_locks_strip(struct meta_object *o)
{
    o->lock = META_LOCK_NONE;
    o->hold = o->hold_said = o->is_weakened = false;
}

/* S3 and Godwit use the first wording, and MinIO the second. The code beside
 * it, InvalidRequest, has many meanings. */
static bool names_missing_lock(const struct err *refusal)
{
    return strstr(refusal->text, "missing Object Lock Configuration") != NULL ||
           strstr(refusal->text, "missing ObjectLockConfiguration") != NULL;
}

bool link_locks_unsupported(const struct link_transfer *t,
                            const struct err *refusal)
{
    struct err ignored = {{0}};
    const char *remote = t->rules->remote, *bucket = t->rules->bucket;
    uint64_t now_ms = clock_mono_ms();

    /* The sites of a group share Object Lock, so the setting is on its way. */
    if (t->rules->options.group) {
        return false;
    }
    /* The link's key need not have the right to read the setting. */
    if (refusal != NULL && names_missing_lock(refusal)) {
        return true;
    }
    if (refusal != NULL ||
        now_ms >= atomic_load(&t->shared->locks_known_until_ms)) {
        if (remote_probe_lacks(t->store, t->client, remote, bucket,
                               S3_LACKS_LOCKS, &ignored) != 0) {
            return false;
        }
        atomic_store(&t->shared->locks_known_until_ms,
                     now_ms + RECORD_FRESH_MS);
    }
    return (remote_lacks(t->store, remote, bucket) & S3_LACKS_LOCKS) != 0;
}

int link_locks_validate(struct store *store, const struct s3_replication *rules,
                        struct err *err)
{
    struct s3_client *client = nullptr;
    struct err silence = {};
    unsigned lacks = 0;

    /* The sites of a group share Object Lock. */
    if (!rules->options.group && !link_locks_may_be_lost(store, rules) &&
        remote_connect(store, rules->remote, ANSWER_MS, &client, &silence) ==
            0) {
        s3_abilities_probe(client, rules->bucket, S3_LACKS_LOCKS, &lacks,
                           &silence);
    }
    s3_client_free(client);
    if (lacks == 0) {
        return 0;
    }
    return err_set(err, ERR_PRECONDITION,
                   "the link's destination lacks Object Lock; enable it there, "
                   "or let the replicas lose their locks with godwit remote "
                   "add %s --accept locks",
                   rules->remote);
}

void link_locks_raise_alarm(const struct link_transfer *t)
{
    atomic_store(&t->shared->omits_locks, true);
    if (!link_locks_may_be_lost(t->store, t->rules)) {
        alarm_raise(&replicas_unlocked, t->shared->own_site,
                    "This concerns the link of the bucket %s.", t->bucket);
    }
}

void link_locks_clear_alarm(struct link_shared *s)
{
    if (atomic_exchange(&s->omits_locks, false)) {
        alarm_clear(&replicas_unlocked, s->own_site);
    }
}
