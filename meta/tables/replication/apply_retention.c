/* The retention of a version that several sites share.
 *
 * Sites merge their retentions, so that each mode lasts until the latest date
 * that any site has set. Only a bypass of governance mode can weaken one. The
 * bypass gets a stamp, which travels with every later retention of the version:
 *
 * - A higher stamp than this site's replaces the governance retention, unless a
 *   client has changed the retention here after that bypass.
 * - Under a lower stamp, a governance retention is ignored. The sender had not
 *   heard of the bypass, and will answer it by the first rule.
 *
 * No stamp weakens a compliance retention.
 */
#include "meta/apply/apply_step.h"

#include "base/number.h"
#include "meta/tables/replication/apply_lock_setter.h"
#include "meta/tables/replication/apply_rule_lock.h"

/* A row of the table retention_stamp. */
struct stamps {
    uint64_t weakened; /* the last bypass, or REPLICA_NEVER_WEAKENED */
    uint64_t changed;  /* the last change by a client of this site, or 0 */
};

#define OF_VERSION " WHERE bucket = ?1 AND key = ?2 AND version = ?3"
#define VERSION_KEY(bucket, key, v)                              \
    U64(bucket), U64(command_replica_key((key)->p, (key)->len)), \
        U64(version_number_of(v))

static int read_stamps(struct step *s, uint64_t bucket,
                       const struct command_bytes *key,
                       const struct version_row *v, struct stamps *out)
{
    struct query q;

    *out = (struct stamps){.weakened = REPLICA_NEVER_WEAKENED};
    if ((v->flags & VERSION_RETENTION_STAMPED) == 0) {
        return 0;
    }
    q = step_query(
        s, SQL("SELECT weakened, changed FROM retention_stamp" OF_VERSION,
               VERSION_KEY(bucket, key, v)));
    return QUERY_ROW(q, NULL, TO(out->weakened), TO(out->changed));
}

int retention_read_stamps(struct step *s, uint64_t bucket,
                          const struct command_bytes *key,
                          const struct version_row *v, uint64_t *weakened,
                          uint64_t *changed)
{
    struct stamps stamps;
    int rc = read_stamps(s, bucket, key, v, &stamps);

    *weakened = stamps.weakened;
    *changed = stamps.changed;
    return rc;
}

static int write_stamps(struct step *s, uint64_t bucket,
                        const struct command_bytes *key, struct version_row *v,
                        const struct stamps *stamps)
{
    v->flags |= VERSION_RETENTION_STAMPED;
    v->flags |=
        stamps->weakened != REPLICA_NEVER_WEAKENED ? VERSION_IS_WEAKENED : 0;
    return step_run(s, SQL("INSERT OR REPLACE INTO retention_stamp"
                           " VALUES (?1, ?2, ?3, ?4, ?5)",
                           VERSION_KEY(bucket, key, v), U64(stamps->weakened),
                           U64(stamps->changed)));
}

int retention_note_removed(struct step *s, uint64_t bucket,
                           const struct command_bytes *key,
                           const struct version_row *v)
{
    if ((v->flags & VERSION_RETENTION_STAMPED) == 0) {
        return 0;
    }
    return step_run(s, SQL("DELETE FROM retention_stamp" OF_VERSION,
                           VERSION_KEY(bucket, key, v)));
}

/* ---- a change by another site ---- */

/* Adds a retention to that of @v, so that each mode lasts until
 * the later of its dates. Returns false if that changes nothing. */
static bool add_retention(enum meta_lock_mode mode, uint64_t until_ms,
                          struct version_row *v)
{
    uint64_t until[] = {
        [META_LOCK_GOVERNANCE] = v->flags >> VERSION_GOVERNED_SHIFT,
        [META_LOCK_COMPLIANCE] = 0};
    uint64_t governed;

    until[v->lock] = larger_u64(until[v->lock], v->retain_ms);
    if (mode == META_LOCK_NONE ||
        until_ms <= larger_u64(until[mode], until[META_LOCK_COMPLIANCE])) {
        return false;
    }
    until[mode] = until_ms;
    v->lock = until[META_LOCK_COMPLIANCE] > 0 ? META_LOCK_COMPLIANCE
                                              : META_LOCK_GOVERNANCE;
    v->retain_ms = until[v->lock];
    governed = until[META_LOCK_GOVERNANCE];
    governed =
        governed < VERSION_GOVERNED_MAX ? governed : VERSION_GOVERNED_MAX;
    v->flags &= VERSION_FLAGS;
    v->flags |=
        governed > v->retain_ms ? governed << VERSION_GOVERNED_SHIFT : 0;
    return true;
}

static void drop_lock(struct version_row *v)
{
    v->lock = META_LOCK_NONE;
    v->retain_ms = 0;
}

void retention_keep_governed(const struct step *s, struct version_row *v,
                             uint64_t until_ms)
{
    if (until_ms > s->a->state.clock_ms) {
        add_retention(META_LOCK_GOVERNANCE, until_ms, v);
    }
}

int retention_merge(struct step *s, uint64_t bucket, struct version_row *v,
                    bool *changed)
{
    const struct command *c = s->c;
    uint64_t stamp = c->more.replica.stamp; /* 0 from a site of release 0.2.0 */
    struct stamps own;
    bool newer, echo = false;
    int rc;

    if (stamp == 0 || !timeline_has_begun(s)) {
        *changed = add_retention(c->more.lock, c->more.retain_ms, v);
        return 0;
    }
    rc = read_stamps(s, bucket, &c->key, v, &own);
    if (rc == 0) {
        rc = rule_lock_is_echo(s, bucket, v, &echo);
    }
    newer = stamp > own.weakened;
    if (newer && stamp > own.changed) {
        v->flags &= VERSION_FLAGS;
        if (v->lock == META_LOCK_GOVERNANCE) {
            drop_lock(v);
        }
    }
    /* An ended compliance retention must not hide a new governance one. */
    if (v->retain_ms <= s->a->state.clock_ms &&
        c->more.retain_ms > s->a->state.clock_ms) {
        drop_lock(v);
    }
    *changed =
        !echo && c->more.retain_ms != REPLICA_NOT_RETAINED &&
        (stamp >= own.weakened || c->more.lock == META_LOCK_COMPLIANCE) &&
        add_retention(c->more.lock, c->more.retain_ms, v);
    if (rc != 0 || !newer) {
        return rc;
    }
    *changed = true;
    own.weakened = stamp;
    return write_stamps(s, bucket, &c->key, v, &own);
}

/* ---- a change by a client, or by a rule ---- */

static int stamp_change(struct step *s, uint64_t bucket,
                        const struct command_bytes *key, struct version_row *v,
                        bool weakens, uint16_t digest)
{
    struct stamps own;
    int rc = read_stamps(s, bucket, key, v, &own);
    uint64_t last_ms =
        larger_u64(own.weakened, own.changed) >> REPLICA_STAMP_SHIFT;

    own.changed = (larger_u64(s->c->time_ms, last_ms + 1) & REPLICA_TIME_MAX)
                      << REPLICA_STAMP_SHIFT |
                  digest;
    own.weakened = weakens ? own.changed : own.weakened;
    return rc == 0 ? write_stamps(s, bucket, key, v, &own) : rc;
}

int retention_stamp_bypass(struct step *s, uint64_t bucket,
                           const struct command_bytes *key,
                           struct version_row *v, uint16_t digest)
{
    return stamp_change(s, bucket, key, v, true, digest);
}

int retention_set(struct step *s, uint64_t bucket, struct version_row *v)
{
    const struct command *c = s->c;
    uint64_t until_ms =
        larger_u64(v->retain_ms, v->flags >> VERSION_GOVERNED_SHIFT);
    bool weakens = c->more.bypass && until_ms > larger_u64(s->a->state.clock_ms,
                                                           c->more.retain_ms);
    bool stamps;
    int rc = link_stamps_changes(s, bucket, &stamps);

    v->lock = (uint8_t)c->more.lock;
    v->retain_ms = c->more.retain_ms;
    v->flags &= c->more.bypass ? VERSION_FLAGS : UINT64_MAX;
    if (rc != 0 || !timeline_has_begun(s) ||
        (!stamps && (v->flags & VERSION_IS_REPLICA) == 0)) {
        return rc;
    }
    return stamp_change(s, bucket, &c->key, v, weakens, 0);
}
