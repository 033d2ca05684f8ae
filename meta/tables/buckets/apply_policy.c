/* What the policy of a bucket demands, judged for every command (policy/
 * store_policy.h), so that there is no way around it.
 *
 * Versions that come get their minimum age as a retention of their own
 * (version_retention), which outlives the rule; for those that were there
 * before, the rule is asked whenever something would remove them.
 */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/wire.h"
#include "erasure/map_list.h"
#include "meta/apply/apply_step.h"
#include "meta/db/stored_lock.h"
#include "meta/tables/classes/command_away.h"
#include "meta/tables/devices/apply_fetch.h"
#include "policy/store_policy.h"

/* That of the bucket which step_bucket found; NULL: none. Until the next. */
static int policy_of(struct step *s, uint64_t bucket,
                     const struct store_policy **out)
{
    int rc;

    *out = NULL;
    if ((s->bucket_flags & BUCKET_RULED) == 0) {
        return 0;
    }
    if (s->ruled == bucket) { /* asked several times by a command, and by one
                                 of many keys for each */
        *out = stored_lock_last_policy(s->db);
        return 0;
    }
    rc = stored_lock_policy(s->db, bucket, out, s->err);
    if (*out != NULL) {
        s->ruled = bucket;
    }
    return rc;
}

/* ---- versions ---- */

static uint8_t lock_of(enum store_mode mode)
{
    return mode == STORE_MODE_COMPLIANCE   ? META_LOCK_COMPLIANCE
           : mode == STORE_MODE_GOVERNANCE ? META_LOCK_GOVERNANCE
                                           : META_LOCK_NONE;
}

int policy_see(struct step *s, uint64_t bucket, const struct command_bytes *key,
               struct version_row *v)
{
    const struct store_policy *p;
    int rc;

    v->by_rules = (struct version_lock){.hold = false};
    if (!v->there || (v->flags & VERSION_IS_MARKER) != 0) {
        return 0;
    }
    rc = policy_of(s, bucket, &p);
    v->by_rules = store_policy_lock(p, key->p, key->len, v->modified_ms);
    return rc;
}

int policy_retention(struct step *s, uint64_t bucket, uint64_t now_ms,
                     uint8_t *lock, uint64_t *retain_ms, uint64_t *governed_ms)
{
    const struct store_policy *p;
    struct store_care care;
    uint64_t until_ms;
    int rc = policy_of(s, bucket, &p);

    if (rc != 0 || p == NULL || s->c->more.with_rules) {
        return rc;
    }
    store_policy_care(p, s->c->key.p, s->c->key.len, &care);
    until_ms = now_ms + care.minimum_ms;
    if (care.minimum_ms == 0 || until_ms < *retain_ms) {
        return 0; /* if the rule is stricter, it cannot go before */
    }
    if (lock_of(care.mode) >= *lock) {
        *lock = lock_of(care.mode);
        *retain_ms = until_ms;
    } else { /* nobody asked for compliance until then */
        *governed_ms =
            until_ms < VERSION_GOVERNED_MAX ? until_ms : VERSION_GOVERNED_MAX;
    }
    return 0;
}

int policy_judge_attrs(struct step *s, const struct command_bytes *attrs,
                       uint64_t bucket)
{
    const struct store_policy *p;
    struct object_facts facts;
    int rc = policy_of(s, bucket, &p);

    if (rc != 0 || p == NULL) {
        return rc;
    }
    object_facts_read(attrs->p, attrs->len, &facts);
    if (store_policy_unsealed(p, s->c->key.p, s->c->key.len, &facts) != NULL) {
        step_refuse(s, ERR_POLICY, COMMAND_REFUSED_UNSEALED);
    }
    return 0;
}

int policy_judge_purpose(struct step *s, const struct command_bytes *attrs,
                         uint64_t bucket)
{
    const struct store_policy *p;
    struct object_facts facts;
    int rc = policy_of(s, bucket, &p);

    if (rc != 0 || p == NULL || s->status != 0 || s->c->more.with_rules) {
        return rc;
    }
    object_facts_read(attrs->p, attrs->len, &facts);
    if (store_policy_aimless(p, s->c->key.p, s->c->key.len, &facts) != NULL) {
        step_refuse(s, ERR_POLICY, COMMAND_REFUSED_AIMLESS);
    }
    return 0;
}

int policy_judge_name(struct step *s, uint64_t bucket,
                      const struct command_bytes *key)
{
    const struct store_policy *p;
    int rc = policy_of(s, bucket, &p);

    if (rc == 0 && s->status == 0 && !s->c->more.with_rules &&
        store_policy_readable(p, key->p, key->len) != NULL) {
        step_refuse(s, ERR_POLICY, COMMAND_REFUSED_READABLE);
    }
    return rc;
}

/* ---- residency ---- */

int policy_is_resident(struct step *s, uint64_t bucket, bool *is)
{
    const struct store_policy *p;
    int rc = policy_of(s, bucket, &p);

    *is = rc == 0 && p != NULL && p->realm != 0;
    return rc;
}

/* The realm of the group that a manifest names (object/manifest.h). Only the
 * first partition has a layout: the others take it to be @realm, as who
 * proposed says by putting it there. */
static int realm_of(struct step *s, const uint8_t *manifest, uint32_t *realm)
{
    struct query q = lookup_layout(s->db, s->err);

    if (query_next(&q)) {
        struct command_bytes layout = column_bytes(q.row, 1);
        if (!map_list_realm(layout.p, layout.len, load_u32(manifest + 4),
                            realm)) {
            *realm = 0;
        }
    }
    return query_close(&q);
}

int policy_judge_content(struct step *s, const struct command_content *content,
                         uint64_t bucket)
{
    const struct store_policy *p;
    struct meta_away away;
    uint32_t realm = 0;
    int rc = policy_of(s, bucket, &p);

    if (rc != 0 || p == NULL || p->realm == 0 ||
        content->kind == COMMAND_EMPTY) {
        return rc;
    }
    if (content->kind == COMMAND_MANIFEST &&
        command_away_decode(content->bytes.p, content->bytes.len, &away)) {
        /* This store has not placed plain bytes; it will fetch them into the
         * bucket's zones. */
        realm = away.sealed ? 0 : p->realm;
    } else if (content->kind == COMMAND_MANIFEST) {
        realm = p->realm;
        rc = realm_of(s, content->bytes.p, &realm);
    }
    if (realm != p->realm) {
        step_refuse(s, ERR_POLICY, COMMAND_REFUSED_ELSEWHERE);
    }
    return rc;
}

/* Some policies want every server in their zones, and none may be let in
 * elsewhere as long as they stand: both are judged in the first partition,
 * which has the servers. */

static int judge_servers(struct step *s, const struct store_policy *new)
{
    struct query q =
        step_query(s, SQL("SELECT DISTINCT z.name FROM server s"
                          " JOIN zone z ON z.id = s.zone WHERE s.state <> 2"));

    while (query_next(&q)) {
        struct command_bytes zone = column_bytes(q.row, 0);
        if (!store_policy_admits(new, zone.p, zone.len)) {
            step_refuse(s, ERR_POLICY, COMMAND_REFUSED_OUTSIDE);
        }
    }
    return query_close(&q);
}

static bool lists(const struct store_zones *zones,
                  const struct command_bytes *zone)
{
    for (size_t i = 0; i < zones->count; i++) {
        if (bytes_same(bytes_of(zones->names[i]), *zone)) {
            return true;
        }
    }
    return false;
}

int policy_judge_zone(struct step *s, const struct command_bytes *zone,
                      const struct command_bytes *from)
{
    /* In bucket 0, the kinds are partitions. */
    struct query q = step_query(
        s,
        SQL("SELECT bucket FROM bucket_config WHERE kind = ?1 AND bucket <> 0",
            U64(META_CONFIG_STORE_POLICY)));

    while (query_next(&q)) {
        const struct store_policy *p;
        q.status = stored_lock_policy(s->db, column_u64(q.row, 0), &p, s->err);
        if (p == NULL) {
            continue;
        }
        if (!store_policy_admits(p, zone->p, zone->len)) {
            step_refuse(s, ERR_POLICY, COMMAND_REFUSED_FOREIGN);
        } else if (from != NULL && lists(&p->data, from) &&
                   !lists(&p->data, zone)) {
            step_refuse(s, ERR_POLICY, COMMAND_REFUSED_ELSEWHERE);
        }
    }
    s->ruled = 0; /* another one was read */
    return query_close(&q);
}

/* ---- the policy itself ---- */

/* An earlier release would refuse the command, and its copy would differ. */
uint32_t command_bucket_config_format(const void *command)
{
    const struct command_bucket_config *c = command;
    struct store_policy *p = nullptr;
    bool has_patterns =
        c->kind == META_CONFIG_STORE_POLICY && c->value.len > 0 &&
        store_policy_read(c->value.p, c->value.len, &p, nullptr) == 0 &&
        store_policy_has_patterns(p);

    store_policy_free(p);
    return has_patterns ? STORE_PATTERNS_FORMAT : 0;
}

/* Nor when the bucket is empty: one that is can be deleted and made anew. */
static int judge_weakening(struct step *s, uint64_t bucket,
                           const struct store_policy *new)
{
    const struct store_policy *old;
    int rc = policy_of(s, bucket, &old);

    if (rc == 0 && store_policy_weakens(old, new) != NULL) {
        step_refuse(s, ERR_POLICY, COMMAND_REFUSED_WEAKER);
    }
    return rc;
}

/* Versions are kept from now on, and may be retained. Without the option
 * keeps_link, which older releases lack, this stops the bucket's link. */
static int lock_bucket(struct step *s, uint64_t bucket)
{
    static const uint8_t enabled[1] = {META_VERSIONING_ENABLED};
    static const uint8_t no_default[META_LOCK_CONFIG];
    uint64_t link = s->c->more.keeps_link ? BUCKET_LINKED | BUCKET_ORDERED : 0;
    int rc;

    if ((s->bucket_flags & BUCKET_LOCKED) != 0) {
        return 0;
    }
    s->bucket_flags = (s->bucket_flags & (BUCKET_TELLS | link)) |
                      BUCKET_VERSIONED | BUCKET_LOCKED;
    rc = version_config_put(s, bucket, META_CONFIG_VERSIONING, enabled,
                            sizeof enabled);
    return rc == 0 ? version_config_put(s, bucket, META_CONFIG_OBJECT_LOCK,
                                        no_default, sizeof no_default)
                   : rc;
}

int policy_config(struct step *s, const struct command_bucket_config *c,
                  uint64_t bucket)
{
    const struct command_bytes *v = &c->value;
    struct store_policy *new = NULL;
    int rc;

    if (v->len > 0 && (store_policy_read(v->p, v->len, &new, NULL) != 0 ||
                       !bytes_same(bytes_of(new->bucket), c->bucket))) {
        store_policy_free(new);
        s->status = ERR_BAD_INPUT;
        return 0;
    }
    if (new != NULL &&new->realm != 0 &&
        (s->bucket_flags & BUCKET_LINKED) != 0) {
        store_policy_free(new);
        return step_refuse(s, ERR_POLICY, COMMAND_REFUSED_ELSEWHERE);
    }
    rc = judge_weakening(s, bucket, new);
    if (rc == 0 && s->status == 0 && new != NULL) {
        rc = judge_servers(s, new);
    }
    if (rc == 0 && s->status == 0 && store_policy_locks(new)) {
        rc = lock_bucket(s, bucket);
    }
    store_policy_free(new);
    if (rc == 0 && s->status == 0) {
        rc = fetch_wake_bucket(s, c->bucket);
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    return bucket_set_flags(s, bucket,
                            (s->bucket_flags & ~(uint64_t)BUCKET_RULED) |
                                (v->len > 0 ? BUCKET_RULED : 0));
}
