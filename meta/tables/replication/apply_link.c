/* What other stores must still hear of a linked bucket.
 *
 * A row of table owed is written in the transaction of the change, and goes
 * when the other store has confirmed it. A bucket that is not linked has not
 * the flag BUCKET_LINKED, and costs a look at that.
 *
 * INVARIANT (owed): the first row of a key has a time to be sent at, and all
 * others but removals are BEHIND. So of a key's versions one change is under
 * way at a time, the oldest first, and a change that is refused delays only its
 * own key. A removal waits for those changes, so that the remote has the new
 * version before it loses the old one. It does not wait for another removal,
 * which a lock may delay for years, and an erasure waits for nothing. Every row
 * is of a version that is there, or of a removal (META_OWED_REMOVAL); table
 * link has how many there are. All this holds for each of a bucket's queues by
 * itself; functions that work on one take its id as @bucket.
 */
#include <string.h>

#include "base/err.h"
#include "meta/apply/apply_step.h"
#include "meta/tables/buckets/command_record.h"
#include "meta/tables/replication/apply_lock_setter.h"
#include "meta/tables/replication/apply_rule_lock.h"

#define BEHIND ((uint64_t)INT64_MAX)

struct owed_row {
    bool there;
    uint64_t number, what, size_bytes, next;
};

#define OF_ROW " WHERE bucket = ?1 AND key = ?2 AND version = ?3"

static int read_row(struct step *s, uint64_t bucket,
                    const struct command_bytes *key, uint64_t version,
                    struct owed_row *r)
{
    struct query q =
        step_query(s, SQL("SELECT number, what, size, next FROM owed" OF_ROW,
                          U64(bucket), BLOB(*key), U64(version)));

    return QUERY_ROW(q, &r->there, TO(r->number), TO(r->what),
                     TO(r->size_bytes), TO(r->next));
}

/* The lowest version of the key above @above that has a row; 0: none has. */
static int first_of(struct step *s, uint64_t bucket,
                    const struct command_bytes *key, uint64_t above,
                    uint64_t *version, uint64_t *next)
{
    struct query q = step_query(
        s, SQL("SELECT version, next FROM owed WHERE bucket = ?1 AND key = ?2"
               " AND version > ?3 ORDER BY version LIMIT 1",
               U64(bucket), BLOB(*key), U64(above)));

    *version = *next = 0;
    return QUERY_ROW(q, NULL, TO(*version), TO(*next));
}

static int set_next(struct step *s, uint64_t bucket,
                    const struct command_bytes *key, uint64_t version,
                    uint64_t next)
{
    return step_run(s, SQL("UPDATE owed SET next = ?4" OF_ROW, U64(bucket),
                           BLOB(*key), U64(version), U64(next)));
}

static int count(struct step *s, uint64_t bucket, int64_t rows, int64_t bytes)
{
    return step_run(s,
                    SQL("UPDATE link SET owed = owed + ?2, bytes = bytes + ?3"
                        " WHERE bucket = ?1",
                        U64(bucket), U64(rows), U64(bytes)));
}

/* The key's first row above @above, if it has one, can be sent from now on. */
static int let_first(struct step *s, uint64_t bucket,
                     const struct command_bytes *key, uint64_t above)
{
    uint64_t first, next;
    int rc = first_of(s, bucket, key, above, &first, &next);

    if (rc != 0 || first == 0 || next != BEHIND) {
        return rc;
    }
    s->a->owed++;
    return set_next(s, bucket, key, first, s->a->state.clock_ms);
}

static bool is_removal(uint64_t version)
{
    return (version & META_OWED_REMOVAL) != 0;
}

static bool is_parked(uint64_t next)
{
    return next >= META_OWED_PARKED && next != BEHIND;
}

/* The row @version has had its turn, whatever came of it. If the key owes only
 * removals, the next of them may go. */
static int pass_turn(struct step *s, uint64_t bucket,
                     const struct command_bytes *key, uint64_t version)
{
    uint64_t first, next;
    int rc;

    if (!is_removal(version) || !timeline_has_begun(s)) {
        return 0;
    }
    rc = first_of(s, bucket, key, 0, &first, &next);
    return rc == 0 && is_removal(first) ? let_first(s, bucket, key, version)
                                        : rc;
}

static int remove_row(struct step *s, uint64_t bucket,
                      const struct command_bytes *key, uint64_t version,
                      const struct owed_row *r)
{
    int rc = step_run(s, SQL("DELETE FROM owed" OF_ROW, U64(bucket), BLOB(*key),
                             U64(version)));

    if (rc == 0) {
        rc = count(s, bucket, -1, -(int64_t)r->size_bytes);
    }
    if (rc == 0) {
        rc = let_first(s, bucket, key, 0);
    }
    return rc == 0 ? pass_turn(s, bucket, key, version) : rc;
}

/* ---- noting ---- */

static int add_row(struct step *s, uint64_t bucket,
                   const struct command_bytes *key, uint64_t version,
                   uint64_t what, uint64_t size_bytes, uint64_t first)
{
    bool apart = timeline_has_begun(s) &&
                 (is_removal(first) || (what & META_OWED_ERASED) != 0);
    uint64_t next;
    int rc = 0;

    if (first > version && !apart) {
        rc = set_next(s, bucket, key, first, BEHIND);
    }
    if (rc != 0) {
        return rc;
    }
    next =
        first != 0 && first < version && !apart ? BEHIND : s->a->state.clock_ms;
    rc = step_run(
        s,
        SQL("INSERT INTO owed VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, 0, '')",
            U64(bucket), BLOB(*key), U64(version),
            U64(version_number(s, s->owed++)), U64(what), U64(size_bytes),
            U64(s->c->time_ms), U64(next)));
    s->a->owed += next != BEHIND;
    return rc == 0 ? count(s, bucket, 1, (int64_t)size_bytes) : rc;
}

static int owe(struct step *s, uint64_t bucket, const struct command_bytes *key,
               uint64_t version, uint64_t what, uint64_t size_bytes)
{
    struct owed_row r = {.there = false};
    uint64_t first, next;
    int rc = first_of(s, bucket, key, 0, &first, &next);

    if (rc == 0 && first != 0) {
        rc = read_row(s, bucket, key, version, &r);
    }
    if (rc != 0 || !r.there) {
        return rc == 0
                   ? add_row(s, bucket, key, version, what, size_bytes, first)
                   : rc;
    }
    if ((what & META_OWED_WALK) != 0 && (r.what & META_OWED_NEW) != 0) {
        what &= ~(uint64_t)META_OWED_OLDER; /* it is queued in its turn */
    }
    /* With other tags, an enabled rule may cover it. */
    next = is_parked(r.next) ? s->a->state.clock_ms : r.next;
    s->a->owed += is_parked(r.next);
    return step_run(
        s,
        SQL("UPDATE owed SET number = ?4, what = ?5, next = ?6" OF_ROW,
            U64(bucket), BLOB(*key), U64(version),
            U64(version_number(s, s->owed++)), U64(r.what | what), U64(next)));
}

static bool is_ordered(const struct step *s)
{
    return (s->bucket_flags & BUCKET_ORDERED) != 0;
}

/* A queue's row in the table link stays when the link is removed. */
int link_stamps_changes(struct step *s, uint64_t bucket, bool *stamps)
{
    *stamps = is_ordered(s);
    return *stamps || !s->c->more.ordered
               ? 0
               : step_has(
                     s, stamps,
                     SQL("SELECT 1 FROM link WHERE bucket = ?1", U64(bucket)));
}

/* As on AWS, each side expires versions by its own lifecycle rules. */
static bool is_lifecycle(const struct step *s)
{
    return s->c->type == COMMAND_EXPIRE;
}

/* Sets *@queues to the number of the bucket's queues that get its changes. */
static int count_queues(struct step *s, uint64_t bucket, unsigned *queues)
{
    uint64_t walk;
    int rc = step_number(s, &walk,
                         SQL("SELECT walk FROM link WHERE bucket = ?1",
                             U64(META_QUEUE_ID(bucket, META_QUEUE_SECOND))));

    *queues = walk != 0 ? META_QUEUES : 1;
    return rc;
}

int link_note(struct step *s, uint64_t bucket, const struct command_bytes *key,
              uint64_t version, unsigned what, uint64_t size_bytes)
{
    unsigned queues;
    int rc;

    if ((s->bucket_flags & BUCKET_LINKED) == 0 ||
        (is_ordered(s) && is_lifecycle(s))) {
        return 0;
    }
    rc = count_queues(s, bucket, &queues);
    for (unsigned i = 0; i < queues && rc == 0; i++) {
        rc = owe(s, META_QUEUE_ID(bucket, i), key, version, what, size_bytes);
    }
    return rc;
}

/* Returns what is owed of a version of which the remote may have nothing. */
static unsigned what_of_found(const struct version_row *v)
{
    return META_OWED_NEW | META_OWED_WALK |
           (v->in_history ? META_OWED_OLDER : 0) |
           ((v->flags & VERSION_IS_UNSENT) != 0
                ? META_OWED_TAGS | META_OWED_LOCK
                : 0);
}

int link_note_changed(struct step *s, uint64_t bucket,
                      const struct command_bytes *key,
                      const struct version_row *v, unsigned what)
{
    bool unsent = (v->flags & VERSION_IS_UNSENT) != 0;

    return link_note(
        s, bucket, key, version_number_of(v),
        unsent ? what_of_found(v) | (what & META_OWED_RESEALED) : what,
        unsent ? v->size_bytes : 0);
}

/* Returns what may keep the replica of the removed version @v, although it did
 * not keep @v. @r is what was still owed of @v, and @weakened the stamp of its
 * last bypass. */
static uint64_t what_of_locks(const struct step *s, const struct version_row *v,
                              const struct owed_row *r, uint64_t weakened)
{
    bool untold = (r->there && (r->what & META_OWED_LOCK) != 0) ||
                  (v->flags & VERSION_IS_UNSENT) != 0;
    uint64_t until_ms;
    bool kept = version_kept(s, v, false, &until_ms) != VERSION_FREE;
    bool bypassed = kept || (untold && (v->flags & VERSION_IS_WEAKENED) != 0);
    bool by_rule = s->c->more.lock_setter == LOCK_BY_RULE ||
                   (!kept && lock_stamp_is_of_rule(weakened));

    if (!timeline_has_begun(s)) {
        return 0;
    }
    return (bypassed ? META_OWED_BYPASSED : 0) |
           (bypassed && by_rule ? META_OWED_RULE_ENDED : 0) |
           (untold && (v->flags & VERSION_HOLD_SAID) != 0 ? META_OWED_LIFTED
                                                          : 0);
}

static uint64_t what_of_removal(const struct step *s,
                                const struct version_row *v)
{
    bool erased = s->c->type == COMMAND_ERASE_SOME ||
                  s->c->type == COMMAND_ERASE_SHARE ||
                  s->c->type == COMMAND_LEDGER_ERASE ||
                  s->c->more.replica.how == REPLICA_ERASE;
    bool brought = v->name != version_number_of(v) &&
                   v->name != version_name_shared(s->bucket_shared, v->seq);
    bool marker =
        erased && (v->flags & VERSION_IS_MARKER) != 0 && timeline_has_begun(s);

    return (v->modified_ms & REPLICA_TIME_MAX) << META_OWED_TIME_SHIFT |
           (s->c->more.with_replicas ? META_OWED_EXPIRED : 0) |
           (erased ? META_OWED_ERASED : 0) | (marker ? META_OWED_MARKER : 0) |
           (brought ? META_OWED_BROUGHT : 0) |
           (v->name >= META_VERSION_SHARED ? META_OWED_SHARED : 0) |
           ((v->flags & VERSION_IS_REPLICA) != 0 ? META_OWED_REPLICA : 0);
}

static int owe_removal(struct step *s, uint64_t bucket,
                       const struct command_bytes *key,
                       const struct version_row *v)
{
    uint64_t version = version_number_of(v), weakened = 0, changed = 0;
    /* No other store has the marker that an expiry has made. */
    bool is_sent = !is_lifecycle(s) || (s->c->more.with_replicas &&
                                        (v->flags & VERSION_IS_EXPIRY) == 0);
    struct owed_row r;
    int rc = read_row(s, bucket, key, version, &r);

    if (rc == 0 && r.there) {
        rc = remove_row(s, bucket, key, version, &r);
    }
    if (rc == 0 && (v->flags & VERSION_HAS_SETTERS) != 0) {
        rc = retention_read_stamps(s, bucket, key, v, &weakened, &changed);
    }
    return rc == 0 && is_ordered(s) && is_sent
               ? owe(s, bucket, key, version | META_OWED_REMOVAL,
                     what_of_removal(s, v) | what_of_locks(s, v, &r, weakened),
                     0)
               : rc;
}

/* Only an erasure is always sent and confirmed. But for a version with a
 * foreign id, even that depends on the remote's listing. */
static bool may_leave_replica(const struct step *s, const struct version_row *v)
{
    bool is_erased_there = (s->bucket_flags & BUCKET_LINKED) != 0 &&
                           is_ordered(s) && !version_name_is_hashed(v->name) &&
                           (what_of_removal(s, v) & META_OWED_ERASED) != 0;

    return (v->flags & VERSION_IS_MARKER) == 0 && !is_erased_there;
}

int link_note_removed(struct step *s, uint64_t bucket,
                      const struct command_bytes *key,
                      const struct version_row *v)
{
    unsigned queues;
    int rc = may_leave_replica(s, v) ? folder_note_left(s, bucket, key) : 0;

    if (rc != 0 || (s->bucket_flags & BUCKET_LINKED) == 0) {
        return rc;
    }
    rc = count_queues(s, bucket, &queues);
    for (unsigned i = 0; i < queues && rc == 0; i++) {
        rc = owe_removal(s, META_QUEUE_ID(bucket, i), key, v);
    }
    return rc;
}

/* ---- linking ---- */

static int make_queue(struct step *s, uint64_t queue)
{
    return step_run(
        s, SQL("INSERT INTO link VALUES (?1, 0, 0, 0, x'', 0) ON CONFLICT"
               " DO NOTHING",
               U64(queue)));
}

static int set_walk(struct step *s, uint64_t bucket, uint64_t id,
                    const struct command_bytes *reached, bool walked)
{
    return step_run(s,
                    SQL("UPDATE link SET walk = ?2, reached = ?3, walked = ?4"
                        " WHERE bucket = ?1",
                        U64(bucket), U64(id), BLOB(*reached), U64(walked)));
}

int link_flags(struct step *s, uint64_t bucket, uint64_t flags)
{
    static const struct command_bytes none = {(const uint8_t *)"", 0};
    bool was = (s->bucket_flags & BUCKET_LINKED) != 0;
    bool is = (flags & BUCKET_LINKED) != 0;
    int rc = 0;

    if (was == is) {
        return 0;
    }
    s->a->owed++;
    if (is) {
        return make_queue(s, bucket);
    }
    rc = rule_lock_rescan(s, bucket);
    /* The sender discards the rows that are left. */
    for (unsigned i = 0; i < META_QUEUES && rc == 0; i++) {
        rc = set_walk(s, META_QUEUE_ID(bucket, i), 0, &none, false);
    }
    return rc;
}

int link_remove(struct step *s, uint64_t bucket)
{
    int rc = step_run_all(
        s, SQL("DELETE FROM rule_lock WHERE bucket = ?1", U64(bucket)),
        SQL("DELETE FROM rule_scan WHERE bucket = ?1", U64(bucket)),
        SQL("DELETE FROM left_folder WHERE bucket = ?1", U64(bucket)));

    for (unsigned n = 0; n < META_QUEUES && rc == 0; n++) {
        const struct sql_value queue = U64(META_QUEUE_ID(bucket, n));
        rc = step_run_all(s, SQL("DELETE FROM owed WHERE bucket = ?1", queue),
                          SQL("DELETE FROM link WHERE bucket = ?1", queue),
                          SQL("DELETE FROM replica WHERE bucket = ?1", queue));
    }
    return rc;
}

int link_config(struct step *s, const struct command_bucket_config *c,
                uint64_t bucket)
{
    const struct command_bytes *v = &c->value;
    uint64_t flags =
        s->bucket_flags & ~(uint64_t)(BUCKET_LINKED | BUCKET_ORDERED);
    struct command_bytes remote;
    bool found = false, resident = false;
    int rc = 0;

    if (v->len > 0) {
        flags |= BUCKET_LINKED;
        flags |= command_link_is_ordered(v->p, v->len) ? BUCKET_ORDERED : 0;
        if (command_link_remote(v->p, v->len, &remote) == 0) {
            s->status = ERR_BAD_INPUT;
            return 0;
        }
        rc = remote_exists(s, &remote, &found);
        if (rc == 0) {
            rc = policy_is_resident(s, bucket, &resident);
        }
        if (!found) {
            s->status = ERR_NOT_FOUND;
        } else if ((s->bucket_flags & BUCKET_VERSIONED) == 0) {
            s->status = ERR_BUCKET_STATE;
        } else if (resident) { /* its data stays in its zones */
            step_refuse(s, ERR_POLICY, COMMAND_REFUSED_ELSEWHERE);
        }
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    rc = link_flags(s, bucket, flags);
    if (rc != 0 || flags == s->bucket_flags) {
        return rc;
    }
    return bucket_set_flags(s, bucket, flags);
}

/* ---- remotes ---- */

int remote_exists(struct step *s, const struct command_bytes *name, bool *found)
{
    return step_has(s, found,
                    SQL("SELECT 1 FROM remote WHERE name = ?1", TEXT(*name)));
}

/* Gives the remote the command's CA, or none. The table is empty as long as any
 * server of the cluster does not know it. */
static int set_ca(struct step *s, struct command_bytes name,
                  struct command_bytes ca)
{
    bool has_ca = ca.len > 0;

    return step_run(
        s, has_ca ? SQL("INSERT OR REPLACE INTO remote_ca VALUES (?1, ?2)",
                        TEXT(name), BLOB(ca))
                  : SQL("DELETE FROM remote_ca WHERE remote = ?1", TEXT(name)));
}

int apply_remote_put_ca(struct step *s, const struct command_remote_put_ca *c)
{
    uint64_t remotes = 0;
    bool found;
    int rc = remote_exists(s, &c->remote.name, &found);

    s->audit.as = COMMAND_REMOTE_PUT;
    if (rc == 0) {
        rc = step_number(s, &remotes, SQL("SELECT count(*) FROM remote"));
    }
    if (rc != 0) {
        return rc;
    }
    if (!found && remotes >= META_REMOTES_MAX) {
        s->status = ERR_LIMIT;
        return 0;
    }
    s->a->owed++;
    s->a->access_changes++;
    rc = step_run(
        s, SQL("INSERT INTO remote VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)"
               " ON CONFLICT (name) DO UPDATE"
               " SET url = ?2, region = ?3, access_key = ?4, secret = ?5,"
               " users = ?6",
               TEXT(c->remote.name), TEXT(c->remote.url),
               TEXT(c->remote.region), TEXT(c->remote.access_key),
               BLOB(c->remote.secret), TEXT(c->remote.users), U64(c->time_ms)));
    return rc == 0 ? set_ca(s, c->remote.name, c->ca) : rc;
}

int apply_remote_put(struct step *s, const struct command_remote_put *c)
{
    return apply_remote_put_ca(
        s, &(struct command_remote_put_ca){.remote = c->remote,
                                           .time_ms = c->time_ms});
}

int apply_remote_identity(struct step *s,
                          const struct command_remote_identity *c)
{
    s->audit.skip = s->c->more.actor.len == 0;
    s->a->access_changes += c->bucket.len == 0;
    return step_run(s, SQL("INSERT OR REPLACE INTO remote_marks SELECT name, "
                           "?2, ?3 FROM remote WHERE name = ?1",
                           TEXT(c->name), TEXT(c->bucket), BLOB(c->marks)));
}

/* Does a bucket's link or move, as @kind says, use the command's remote? */
static int is_used(struct step *s, const struct command_remote_remove *c,
                   unsigned kind, bool *used)
{
    struct query q = bucket_configs_of_kind(s, kind);

    *used = false;
    while (!*used && query_next(&q)) {
        struct command_bytes value = column_bytes(q.row, 0), remote;
        *used = command_link_remote(value.p, value.len, &remote) > 0 &&
                bytes_same(remote, c->name);
    }
    return query_close(&q);
}

int apply_remote_remove(struct step *s, const struct command_remote_remove *c)
{
    bool found, used = false;
    int rc = remote_exists(s, &c->name, &found);

    if (rc == 0 && found) {
        rc = is_used(s, c, META_CONFIG_REPLICATION, &used);
    }
    if (rc == 0 && found && !used) {
        rc = is_used(s, c, META_RECORD_MOVE, &used);
    }
    if (rc == 0 && found && !used) {
        rc = step_has(
            s, &used,
            SQL("SELECT 1 FROM class WHERE remote = ?1", TEXT(c->name)));
    }
    if (rc == 0 && found && !used) {
        rc = follow_uses_remote(s, c, &used);
    }
    s->status = !found ? ERR_NOT_FOUND : used ? ERR_PRECONDITION : 0;
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    rc = step_run_all(
        s, SQL("DELETE FROM remote WHERE name = ?1", TEXT(c->name)),
        SQL("DELETE FROM remote_marks WHERE remote = ?1", TEXT(c->name)));
    return rc == 0 ? set_ca(s, c->name, bytes_of(NULL)) : rc;
}

/* ---- what was sent, and what is to be ---- */

/* Returns the id of the queue that a command's version or walk names. */
static uint64_t queue_of(uint64_t bucket, uint64_t named)
{
    return META_QUEUE_ID(bucket, (named & META_OWED_SECOND) != 0);
}

/* Sets or clears the flag VERSION_IS_UNSENT of the command's version. */
static int mark_unsent(struct step *s, const struct command_owed_told *c,
                       uint64_t bucket, bool unsent)
{
    struct version_row v;
    int rc = version_find_number(s, bucket, &s->c->key,
                                 c->owed.version & ~META_OWED_SECOND, &v);

    if (rc != 0 || !v.there || ((v.flags & VERSION_IS_UNSENT) != 0) == unsent) {
        return rc;
    }
    v.flags ^= VERSION_IS_UNSENT;
    return version_write(s, bucket, &s->c->key, &v, NULL);
}

/* The change that was confirmed was not the last: the rest stays owed. A walk
 * may have added its flags after the sender had read the row, so they stay. */
static int keep_rest(struct step *s, uint64_t bucket, uint64_t version,
                     const struct owed_row *r)
{
    unsigned sent = (r->what & META_OWED_WALK) != 0 && timeline_has_begun(s)
                        ? 0
                        : META_OWED_NEW | META_OWED_WALK;
    uint64_t next = r->next == BEHIND ? BEHIND : s->a->state.clock_ms;

    s->a->owed++;
    return step_run(s, SQL("UPDATE owed SET what = ?4, next = ?5, fails = 0,"
                           " trouble = ''" OF_ROW,
                           U64(bucket), BLOB(s->c->key), U64(version),
                           U64(r->what & ~(uint64_t)sent), U64(next)));
}

/* The change is tried again at the time that the command names. */
static int put_off(struct step *s, const struct command_owed_told *c,
                   uint64_t queue, uint64_t version, const struct owed_row *r)
{
    uint64_t next = is_parked(c->owed.again_ms) && r->number != c->owed.number
                        ? s->a->state.clock_ms
                        : c->owed.again_ms;
    /* While it was sent, something may have been said of an older version. */
    int rc = step_run(
        s, SQL("UPDATE owed SET next = ?4, fails = ?5, trouble = ?6" OF_ROW,
               U64(queue), BLOB(s->c->key), U64(version),
               U64(r->next == BEHIND ? BEHIND : next), U64(c->owed.fails),
               TEXT(c->owed.trouble)));

    return rc == 0 ? pass_turn(s, queue, &s->c->key, version) : rc;
}

/* Reads the row that the command names. */
static int read_told(struct step *s, const struct command_owed_told *c,
                     uint64_t *bucket, uint64_t *queue, struct owed_row *r)
{
    int rc = step_bucket(s, &c->bucket, bucket);

    r->there = false;
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    *queue = queue_of(*bucket, c->owed.version);
    return read_row(s, *queue, &s->c->key, c->owed.version & ~META_OWED_SECOND,
                    r);
}

int apply_owed_told(struct step *s, const struct command_owed_told *c)
{
    uint64_t bucket, queue, version = c->owed.version & ~META_OWED_SECOND;
    struct owed_row r;
    int rc = read_told(s, c, &bucket, &queue, &r);

    if (rc != 0 || !r.there) {
        return rc;
    }
    if (c->owed.again_ms != 0) {
        return put_off(s, c, queue, version, &r);
    }
    if (r.number != c->owed.number) {
        return keep_rest(s, queue, version, &r);
    }
    rc = remove_row(s, queue, &s->c->key, version, &r);
    /* Without a link, the sender has only discarded the row. */
    if (rc == 0 && is_removal(version) &&
        (s->bucket_flags & BUCKET_LINKED) == 0) {
        rc = folder_note_left(s, bucket, &s->c->key);
    }
    return rc == 0 && (r.what & META_OWED_WALK) != 0
               ? mark_unsent(s, c, bucket, false)
               : rc;
}

int apply_owed_skipped(struct step *s, const struct command_owed_told *c)
{
    uint64_t bucket, queue;
    struct owed_row r;
    int rc = read_told(s, c, &bucket, &queue, &r);

    if (rc != 0 || !r.there || r.number != c->owed.number) {
        return rc;
    }
    rc = remove_row(s, queue, &s->c->key, c->owed.version & ~META_OWED_SECOND,
                    &r);
    return rc == 0 ? mark_unsent(s, c, bucket, true) : rc;
}

/* One version that the walk has met. Unless it is current, it may go only to a
 * store that orders versions by their times: in others it would become the
 * newest. */
static int owe_walked(struct step *s, const struct command_owed_walk *c,
                      uint64_t bucket, const struct command_walked *item)
{
    struct version_row v;
    int rc = version_find(s, bucket, &item->key, item->version, &v);

    if (rc != 0 || !v.there || v.name != item->version) {
        return rc;
    }
    if ((v.in_history && s->c->type == COMMAND_OWED_WALK) ||
        (s->c->type == COMMAND_OWED_UNSENT &&
         (v.flags & VERSION_IS_UNSENT) == 0) ||
        (v.flags & VERSION_IS_EXPIRY) != 0) {
        return 0;
    }
    return owe(s, queue_of(bucket, c->id), &item->key, version_number_of(&v),
               what_of_found(&v), v.size_bytes);
}

int apply_owed_walk(struct step *s, const struct command_owed_walk *c)
{
    uint64_t bucket, queue;
    struct command_list rest = c->items;
    struct command_walked item;
    int rc = step_bucket(s, &c->bucket, &bucket);

    /* Programs of format 8 log each OWED_HISTORY, and all servers must agree.
     */
    s->audit.skip = timeline_has_begun(s);
    if (rc == 0 && s->status == 0 && (s->bucket_flags & BUCKET_LINKED) == 0) {
        s->status = ERR_PRECONDITION;
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    queue = queue_of(bucket, c->id);
    rc = queue != bucket ? make_queue(s, queue) : 0;
    while (rc == 0 && COMMAND_NEXT(&rest, &item)) {
        rc = owe_walked(s, c, bucket, &item);
    }
    return rc == 0 ? set_walk(s, queue, c->id & ~META_OWED_SECOND, &c->reached,
                              c->end)
                   : rc;
}
