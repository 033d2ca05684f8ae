#include "meta/tables/replication/apply_lock_setter.h"

#include "base/check.h"
#include "base/number.h"
#include "meta/apply/apply_step.h"
#include "meta/db/stored_lock.h"
#include "meta/tables/replication/apply_rule_lock.h"

#define OF_VERSION " WHERE bucket = ?1 AND key = ?2 AND version = ?3"
#define VERSION_KEY(bucket, key, v)                              \
    U64(bucket), U64(command_replica_key((key)->p, (key)->len)), \
        U64(version_number_of(v))

/* The parts of one lock. Each is 1 for a hold, or the end of a retention. */
struct parts {
    uint64_t client, source;
    /* The source has sent the client's lock back, so two one-way links form a
     * two-way link. */
    bool echoed;
};

bool lock_stamp_is_of_rule(uint64_t stamp)
{
    return (uint16_t)(stamp | 1) == (LOCK_STAMP_OF_RULE | 1);
}

static bool is_hold(const struct step *s)
{
    return s->c->type == COMMAND_OBJECT_HOLD;
}

/* A migrated version is at home here, like one that was written here. */
static bool has_source(const struct version_row *v)
{
    return (v->flags & (VERSION_IS_REPLICA | VERSION_IS_MOVED)) ==
           VERSION_IS_REPLICA;
}

/* Returns the whole lock of @v that is of the command's kind. */
static uint64_t lock_of_version(const struct step *s,
                                const struct version_row *v)
{
    struct version_lock l = stored_lock_of_row(v->flags, v->lock, v->retain_ms);

    return is_hold(s) ? l.hold : l.governance_ms;
}

static uint64_t lock_of_command(const struct step *s)
{
    const struct command_more *m = &s->c->more;

    if (is_hold(s)) {
        return m->hold;
    }
    return m->lock == META_LOCK_GOVERNANCE ? m->retain_ms : 0;
}

/* ---- rows ---- */

static int read_parts(struct step *s, uint64_t bucket,
                      const struct version_row *v, struct parts *out)
{
    struct query q;
    int rc;

    *out = (struct parts){.client = 0};
    if ((v->flags & VERSION_HAS_SETTERS) == 0) {
        return 0;
    }
    q = step_query(
        s, SQL("SELECT client, source, echoed FROM lock_setter" OF_VERSION
               " AND hold = ?4",
               VERSION_KEY(bucket, &s->c->key, v), U64(is_hold(s))));
    rc = QUERY_ROW(q, NULL, TO(out->client), TO(out->source), TO(out->echoed));
    /* A migration or a restore may have changed the lock since. */
    if (out->client > lock_of_version(s, v)) {
        *out = (struct parts){.client = 0};
    }
    return rc;
}

static int write_parts(struct step *s, uint64_t bucket, struct version_row *v,
                       const struct parts *p)
{
    if (p->client == 0) {
        return step_run(
            s, SQL("DELETE FROM lock_setter" OF_VERSION " AND hold = ?4",
                   VERSION_KEY(bucket, &s->c->key, v), U64(is_hold(s))));
    }
    v->flags |= VERSION_HAS_SETTERS;
    return step_run(s, SQL("INSERT OR REPLACE INTO lock_setter"
                           " VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)",
                           VERSION_KEY(bucket, &s->c->key, v), U64(is_hold(s)),
                           U64(p->client), U64(p->source), U64(p->echoed)));
}

int lock_setter_note_default(struct step *s, uint64_t bucket, uint8_t lock,
                             uint64_t retain_ms, uint64_t *flags)
{
    struct version_row v = {.seq = s->place.number, .flags = *flags};
    unsigned brought = s->made.given ? s->made.lock : s->c->more.lock;
    int rc;

    if (!s->c->more.default_lock || brought != META_LOCK_NONE ||
        lock != META_LOCK_GOVERNANCE) {
        return 0;
    }
    rc = write_parts(s, bucket, &v, &(struct parts){.client = retain_ms});
    *flags = v.flags;
    return rc;
}

int lock_setter_note_removed(struct step *s, uint64_t bucket,
                             const struct command_bytes *key,
                             const struct version_row *v)
{
    if ((v->flags & VERSION_HAS_SETTERS) == 0) {
        return 0;
    }
    return step_run(s, SQL("DELETE FROM lock_setter" OF_VERSION,
                           VERSION_KEY(bucket, key, v)));
}

/* ---- the whole lock ---- */

static int change_whole(struct step *s, uint64_t bucket, struct version_row *v,
                        bool *changed)
{
    int rc;

    *changed = true;
    if (!is_hold(s)) {
        return s->c->more.replica.site != 0
                   ? retention_merge(s, bucket, v, changed)
                   : retention_set(s, bucket, v);
    }
    rc = replica_stamp(s, bucket, v, changed);
    if (*changed) {
        v->flags &= ~(uint64_t)VERSION_HELD;
        v->flags |= VERSION_HOLD_SAID | (s->c->more.hold ? VERSION_HELD : 0);
    }
    return rc;
}

static void keep_part(const struct step *s, struct version_row *v,
                      uint64_t part)
{
    if (!is_hold(s)) {
        retention_keep_governed(s, v, part);
    } else if (part != 0) {
        v->flags |= VERSION_HELD;
    }
}

/* ---- a client's change ---- */

static int change_by_client(struct step *s, uint64_t bucket,
                            struct version_row *v, struct parts *p,
                            bool *changed)
{
    uint64_t before = lock_of_version(s, v), wanted = lock_of_command(s);
    int rc = change_whole(s, bucket, v, changed);

    if (rc != 0) {
        return rc;
    }
    if (s->c->more.lock_setter != LOCK_BY_CLIENT || !has_source(v)) {
        p->source = 0;
    } else if (p->client == 0 && wanted >= before) {
        p->source = before;
    }
    p->client = wanted;
    keep_part(s, v, p->source);
    /* No other store knows a version whose changes get no stamp. */
    if ((v->flags & (VERSION_IS_REPLICA | VERSION_IS_STAMPED |
                     VERSION_RETENTION_STAMPED)) == 0) {
        return 0;
    }
    return write_parts(s, bucket, v, p);
}

/* ---- another store's change ---- */

static bool is_one_way(const struct step *s, const struct version_row *v,
                       const struct parts *p)
{
    return s->c->more.lock_setter == LOCK_BY_STORE && has_source(v) &&
           !p->echoed;
}

/* How another store's change relates to what this store has. */
struct arrival {
    bool replaces;  /* the sender's earlier lock, instead of adding to it */
    bool is_latest; /* it also replaces what was changed here */
    bool is_echo;   /* of the client's part */
};

static int classify(struct step *s, uint64_t bucket,
                    const struct version_row *v, const struct parts *p,
                    struct arrival *out)
{
    uint64_t stamp = s->c->more.replica.stamp, last = 0, own = 0;
    int rc = is_hold(s)
                 ? replica_read_hold_stamp(s, bucket, v, &last)
                 : retention_read_stamps(s, bucket, &s->c->key, v, &last, &own);

    out->replaces = is_hold(s) || stamp > last;
    out->is_latest = stamp > larger_u64(last, own);
    out->is_echo = (s->bucket_flags & BUCKET_LINKED) != 0 && stamp == last &&
                   lock_of_command(s) == p->client &&
                   !lock_stamp_is_of_rule(stamp);
    return rc;
}

static int change_by_store(struct step *s, uint64_t bucket,
                           struct version_row *v, struct parts *p,
                           bool *changed)
{
    struct arrival a = {.replaces = false};
    int rc = classify(s, bucket, v, p, &a);

    CHECK(p->client != 0);
    if (rc == 0) {
        rc = change_whole(s, bucket, v, changed);
    }
    if (rc != 0) {
        return rc;
    }
    p->echoed = p->echoed || a.is_echo;
    if (is_one_way(s, v, p)) {
        p->source = larger_u64(lock_of_command(s), a.replaces ? 0 : p->source);
    } else {
        p->source = 0;
        if (a.is_latest && !lock_stamp_is_of_rule(s->c->more.replica.stamp)) {
            p->client = 0;
        } else if (a.is_latest && is_hold(s) && !s->c->more.hold) {
            /* The sender has not heard of this hold, and would ignore it now.
             */
            rc = replica_stamp_hold(s, bucket, &s->c->key, v, 1);
        }
    }
    keep_part(s, v, p->client);
    if (rc != 0) {
        return rc;
    }
    return write_parts(s, bucket, v, p);
}

int lock_setter_apply(struct step *s, uint64_t bucket, struct version_row *v,
                      bool *changed)
{
    struct parts p;
    int rc;

    CHECK(v->there);
    CHECK(is_hold(s) || s->c->type == COMMAND_OBJECT_RETAIN);
    if (s->c->more.lock_setter == LOCK_BY_UNKNOWN) {
        return change_whole(s, bucket, v, changed);
    }
    rc = read_parts(s, bucket, v, &p);
    if (rc != 0) {
        return rc;
    }
    if (s->c->more.replica.site == 0) {
        return change_by_client(s, bucket, v, &p, changed);
    }
    return p.client != 0 ? change_by_store(s, bucket, v, &p, changed)
                         : change_whole(s, bucket, v, changed);
}

int lock_setter_may_bypass(struct step *s, uint64_t bucket,
                           const struct version_row *v, bool *may)
{
    uint64_t now_ms = s->a->state.clock_ms;
    struct parts p;
    int rc = read_parts(s, bucket, v, &p);

    CHECK(!is_hold(s));
    *may = s->c->more.bypass;
    if (s->c->more.lock_setter == LOCK_BY_RULE) {
        *may =
            *may && v->by_rules.governance_ms <= now_ms && p.client <= now_ms;
    } else if (is_one_way(s, v, &p)) {
        *may = *may && p.client <= now_ms;
    }
    return rc;
}
