#include "meta/tables/replication/apply_rule_lock.h"

#include "base/check.h"
#include "meta/apply/apply_step.h"
#include "meta/db/stored_lock.h"
#include "meta/tables/replication/lock_setter.h"

/* Each version may take one of the command's numbers in each queue. */
#define SCAN_VERSIONS (META_DELETE_MAX / META_QUEUES)

#define OF_VERSION " WHERE bucket = ?1 AND key = ?2 AND version = ?3"
#define VERSION_KEY(bucket, key, number) \
    U64(bucket), U64(command_replica_key((key)->p, (key)->len)), U64(number)

static const struct version_lock no_lock;

/* ---- rows ---- */

static bool has_row(const struct version_row *v)
{
    return (v->flags & VERSION_HAS_RULE_LOCK) != 0;
}

static int read_row(struct step *s, uint64_t bucket,
                    const struct command_bytes *key,
                    const struct version_row *v, struct version_lock *out)
{
    *out = no_lock;
    return has_row(v) ? stored_lock_queued(s->db, bucket, key,
                                           version_number_of(v), out, s->err)
                      : 0;
}

static int write_row(struct step *s, uint64_t bucket,
                     const struct command_bytes *key, struct version_row *v,
                     struct version_lock l)
{
    if (!version_lock_exceeds(l, no_lock, 0)) {
        v->flags &= ~(uint64_t)VERSION_HAS_RULE_LOCK;
        return step_run(s, SQL("DELETE FROM rule_lock" OF_VERSION,
                               VERSION_KEY(bucket, key, version_number_of(v))));
    }
    v->flags |= VERSION_HAS_RULE_LOCK;
    return step_run(
        s,
        SQL("INSERT OR REPLACE INTO rule_lock VALUES (?1, ?2, ?3, ?4, ?5, ?6)",
            VERSION_KEY(bucket, key, version_number_of(v)), U64(l.hold),
            U64(l.compliance_ms), U64(l.governance_ms)));
}

/* ---- one version ---- */

/* The caller writes the new flags of @v. */
static int queue_change(struct step *s, uint64_t bucket,
                        const struct command_bytes *key, struct version_row *v)
{
    uint64_t now_ms = s->a->state.clock_ms;
    struct version_lock own =
        stored_lock_of_row(v->flags, v->lock, v->retain_ms);
    struct version_lock added = version_lock_beyond(v->by_rules, own, now_ms);
    struct version_lock queued, ended;
    uint16_t digest;
    int rc = read_row(s, bucket, key, v, &queued);

    CHECK(v->there);
    if (rc != 0 || !version_lock_differs(added, queued, now_ms)) {
        return rc;
    }
    ended = version_lock_beyond(queued, version_lock_union(own, added), now_ms);
    /* A removal has no option, so the version remembers this one. */
    if (s->c->more.lock_setter == LOCK_BY_RULE) {
        v->flags |= VERSION_HAS_SETTERS;
    }
    digest = (v->flags & VERSION_HAS_SETTERS) != 0 ? LOCK_STAMP_OF_RULE : 0;
    if (ended.hold || (added.hold && !queued.hold)) {
        v->flags |= VERSION_HOLD_SAID;
        /* As for a client's change, a hold wins a tie. */
        rc = replica_stamp_hold(s, bucket, key, v, digest | v->by_rules.hold);
    }
    if (rc == 0 && ended.governance_ms != 0) {
        rc = retention_stamp_bypass(s, bucket, key, v, digest);
    }
    if (rc == 0) {
        rc = write_row(s, bucket, key, v, added);
    }
    return rc == 0 ? link_note_changed(s, bucket, key, v, META_OWED_LOCK) : rc;
}

static int queue_version(struct step *s, uint64_t bucket,
                         const struct command_bytes *key, uint64_t number)
{
    struct version_row v;
    uint64_t flags;
    int rc = version_find_number(s, bucket, key, number, &v);

    if (rc != 0 || !v.there) {
        return rc;
    }
    flags = v.flags;
    rc = queue_change(s, bucket, key, &v);
    return rc == 0 && v.flags != flags ? version_write(s, bucket, key, &v, NULL)
                                       : rc;
}

int rule_lock_note_removed(struct step *s, uint64_t bucket,
                           const struct command_bytes *key,
                           struct version_row *v)
{
    int rc;

    if (!has_row(v)) {
        return 0;
    }
    rc = queue_change(s, bucket, key, v);
    return rc == 0 ? write_row(s, bucket, key, v, no_lock) : rc;
}

int rule_lock_is_echo(struct step *s, uint64_t bucket,
                      const struct version_row *v, bool *is)
{
    const struct command_more *m = &s->c->more;
    struct version_lock queued;
    int rc = read_row(s, bucket, &s->c->key, v, &queued);

    *is = has_row(v) && m->lock == META_LOCK_GOVERNANCE &&
          m->retain_ms == queued.governance_ms;
    return rc;
}

/* ---- the scan ---- */

/* The scan takes the keys in order, and the versions of each newest first. It
 * has passed the version of @key with this @seq. */
struct place {
    struct buf key;
    uint64_t seq;
    bool done;
};

static int write_place(struct step *s, uint64_t bucket,
                       struct command_bytes key, uint64_t seq, bool done)
{
    return step_run(s, SQL("UPDATE rule_scan SET key = ?2, seq = ?3, done = ?4"
                           " WHERE bucket = ?1",
                           U64(bucket), BLOB(key), U64(seq), U64(done)));
}

int rule_lock_rescan(struct step *s, uint64_t bucket)
{
    return write_place(s, bucket, bytes_of(""), 0, false);
}

/* Finds the command's bucket, and records the policy by which its versions are
 * about to be queued. So even a return to the last policy causes a scan. */
static int open_bucket(struct step *s, uint64_t *bucket)
{
    int rc = step_bucket(s, &s->c->bucket, bucket);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    return step_run(
        s, SQL("INSERT INTO rule_scan VALUES (?1, ifnull((SELECT value"
               " FROM bucket_config WHERE bucket = ?1 AND kind = ?2), x''),"
               " x'', 0, 0) ON CONFLICT DO UPDATE"
               " SET policy = excluded.policy, key = x'', seq = 0, done = 0"
               " WHERE policy <> excluded.policy",
               U64(*bucket), U64(META_CONFIG_STORE_POLICY)));
}

int apply_owed_lock(struct step *s, const struct command_owed_lock *c)
{
    uint64_t bucket;
    int rc = open_bucket(s, &bucket);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    return queue_version(s, bucket, &c->key, c->number);
}

static int read_place(struct step *s, uint64_t bucket, struct place *at)
{
    struct query q = step_query(
        s, SQL("SELECT key, seq, done FROM rule_scan WHERE bucket = ?1",
               U64(bucket)));

    if (query_next(&q)) {
        column_append(q.row, 0, &at->key);
        at->seq = column_u64(q.row, 1);
        at->done = column_u64(q.row, 2) != 0;
    }
    return query_close(&q);
}

#define FIRST_OF(table, where, order)                   \
    "SELECT * FROM (SELECT key, seq, flags FROM " table \
    " WHERE bucket = ?1 AND " where " ORDER BY " order " LIMIT 1)"
/* clang-format off */
#define NEXT_VERSION \
    FIRST_OF("version", "key >= ?2 AND (key > ?2 OR seq < ?3)", "key") \
    " UNION ALL " FIRST_OF("history", "key = ?2 AND seq < ?3", "seq DESC") \
    " UNION ALL " FIRST_OF("history", "key > ?2", "key, seq DESC") \
    " ORDER BY key, seq DESC LIMIT 1"
/* clang-format on */

/* Moves @at to the next version, and queues that. At the end it has no key. */
static int scan_next(struct step *s, uint64_t bucket, struct place *at)
{
    struct command_bytes key = bytes_of_buf(&at->key);
    struct query q =
        step_query(s, SQL(NEXT_VERSION, U64(bucket), BLOB(key), U64(at->seq)));
    struct place next = {.done = !query_next(&q)};
    uint64_t number = 0;
    int rc;

    if (!next.done) {
        column_append(q.row, 0, &next.key);
        next.seq = column_u64(q.row, 1);
        number = version_name_in_row(column_u64(q.row, 2), next.seq, 0);
    }
    rc = query_close(&q);
    buf_free(&at->key);
    *at = next;
    key = bytes_of_buf(&at->key);
    return rc == 0 && !at->done ? queue_version(s, bucket, &key, number) : rc;
}

int apply_owed_locks(struct step *s, const struct command_owed_locks *c)
{
    struct place at = {.done = true};
    uint64_t bucket;
    int rc = open_bucket(s, &bucket);

    (void)c;
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    rc = read_place(s, bucket, &at);
    for (unsigned i = 0; i < SCAN_VERSIONS && rc == 0 && !at.done; i++) {
        rc = scan_next(s, bucket, &at);
    }
    if (rc == 0) {
        rc = write_place(s, bucket, bytes_of_buf(&at.key), at.seq, at.done);
    }
    s->a->owed++; /* so that the sender goes on */
    buf_free(&at.key);
    return rc;
}

/* ---- a hold beside a rule's ---- */

/* The rule's hold travels under the stamp of the client that has lifted its
 * own. Under the rule's stamp, the other site would keep that client's. */
static int take_over_hold(struct step *s, uint64_t bucket,
                          struct version_row *v)
{
    struct version_lock queued = no_lock;
    int rc = open_bucket(s, &bucket);

    if (rc == 0) {
        rc = read_row(s, bucket, &s->c->key, v, &queued);
    }
    if (rc != 0) {
        return rc;
    }
    queued.hold = true;
    v->flags |= VERSION_HAS_SETTERS;
    return write_row(s, bucket, &s->c->key, v, queued);
}

int rule_lock_note_hold(struct step *s, uint64_t bucket, struct version_row *v)
{
    const struct command_more *m = &s->c->more;

    if (m->replica.site == 0 && m->lock_setter != LOCK_BY_UNKNOWN &&
        v->by_rules.hold && (v->flags & VERSION_HELD) == 0 &&
        (s->bucket_flags & BUCKET_LINKED) != 0) {
        return take_over_hold(s, bucket, v);
    }
    if (!has_row(v) || m->replica.site == 0) {
        return 0;
    }
    return step_run(s,
                    SQL("UPDATE rule_lock SET hold = 0" OF_VERSION,
                        VERSION_KEY(bucket, &s->c->key, version_number_of(v))));
}
