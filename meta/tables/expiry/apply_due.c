/* When to look at which key of a bucket whose rules end something, so that
 * nobody has to go through all of them.
 *
 * Apply does not know the rules. It notes in the order of the log which keys
 * have changed, which costs a put next to nothing; who goes by the rules looks
 * at those, and says when to look at each again
 * (store/expiry/lifecycle_walk.h). Buckets without such rules have neither.
 *
 * INVARIANT: a key with a time has a version.
 *
 * Of a bucket that is removed, or has no such rules any more, a million keys
 * may have changed. They are let go of some at a time, whenever the time is
 * told, since nothing else is applied meanwhile. Until then table due has its
 * number below zero, with no key, and up to which number they are to go.
 */
#include <string.h>

#include "base/err.h"
#include "meta/apply/apply_step.h"

static int set_rules(struct step *s, uint64_t bucket, uint64_t rules)
{
    return step_run(s, SQL("UPDATE bucket SET due = ?2 WHERE id = ?1",
                           U64(bucket), U64(rules)));
}

static int clear_times(struct step *s, uint64_t bucket, uint64_t max)
{
    return step_run(
        s, SQL("DELETE FROM due WHERE bucket = ?1 AND key IN (SELECT key"
               " FROM due WHERE bucket = ?1 ORDER BY key LIMIT ?2)",
               U64(bucket), U64(max)));
}

static int remove_time(struct step *s, uint64_t bucket,
                       const struct command_bytes *key)
{
    return step_run(s, SQL("DELETE FROM due WHERE bucket = ?1 AND key = ?2",
                           U64(bucket), BLOB(*key)));
}

int due_note(struct step *s, uint64_t bucket, const struct command_bytes *key,
             bool left)
{
    if (s->bucket_due == META_DUE_NONE) {
        return 0;
    }
    if (!left) {
        return remove_time(s, bucket, key);
    }
    /* Many versions of one key may go at once. */
    if (bytes_same(s->changed, *key)) {
        return 0;
    }
    s->changed = *key;
    return step_run(s,
                    SQL("INSERT INTO changed VALUES (?1, ?2, ?3)", U64(bucket),
                        U64(version_number(s, s->changes++)), BLOB(*key)));
}

/* Let go of some changes up to number @upto. */
static int sweep(struct step *s, uint64_t bucket, uint64_t upto, bool *more)
{
    int rc = step_run(
        s, SQL("DELETE FROM changed WHERE bucket = ?1"
               " AND number IN (SELECT number FROM changed WHERE bucket = ?1"
               " AND number <= ?2 ORDER BY number LIMIT ?3)",
               U64(bucket), U64(upto), U64(DUE_SWEEP_MAX)));

    *more = rc == 0 && sqlite3_changes(s->db->sqlite) == DUE_SWEEP_MAX;
    return rc;
}

int due_forget(struct step *s, uint64_t bucket)
{
    uint64_t upto = version_number(s, 0);
    bool more;
    int rc = sweep(s, bucket, upto, &more);

    if (rc == 0 && more) {
        rc = step_run(
            s, SQL("INSERT INTO due VALUES (-?1, x'', ?2)"
                   " ON CONFLICT (bucket, key) DO UPDATE SET at = excluded.at",
                   U64(bucket), U64(upto)));
    }
    return rc == 0 ? set_rules(s, bucket, META_DUE_NONE) : rc;
}

int due_sweep(struct step *s)
{
    struct query q = step_query(
        s, SQL("SELECT -bucket, at FROM due WHERE bucket < 0 ORDER BY bucket"
               " LIMIT 1"));
    bool found, more;
    uint64_t bucket, upto;
    int rc = QUERY_ROW(q, &found, TO(bucket), TO(upto));

    if (rc != 0 || !found) {
        return rc;
    }
    rc = sweep(s, bucket, upto, &more);
    return rc == 0 && !more ? clear_times(s, -bucket, 1) : rc;
}

/* Some of the bucket's times, and with the last the changes; s->body: are there
 * more? */
static int clear_some(struct step *s, uint64_t bucket)
{
    bool more;
    int rc = clear_times(s, bucket, META_DELETE_MAX);

    if (rc != 0) {
        return rc;
    }
    rc = step_has(
        s, &more,
        SQL("SELECT 1 FROM due WHERE bucket = ?1 LIMIT 1", U64(bucket)));
    s->body = rc == 0 && more;
    return rc == 0 && !more ? due_forget(s, bucket) : rc;
}

/* Whoever has looked at keys before @position comes late from now on; status
 * ERR_PRECONDITION when somebody has looked later. All changes up to number
 * @upto are seen with that. */
static int see_at(struct step *s, uint64_t bucket, uint64_t position,
                  uint64_t upto)
{
    bool follows;
    int rc =
        step_has(s, &follows,
                 SQL("UPDATE bucket SET seen = max(seen, ?2, ?3) WHERE id = ?1"
                     " AND seen <= ?3 RETURNING 1",
                     U64(bucket), U64(upto), U64(position)));

    if (rc != 0 || !follows) {
        s->status = rc == 0 ? ERR_PRECONDITION : 0;
        return rc;
    }
    return upto > 0 ? step_run(s, SQL("DELETE FROM changed"
                                      " WHERE bucket = ?1 AND number <= ?2",
                                      U64(bucket), U64(upto)))
                    : 0;
}

int apply_due_rules(struct step *s, const struct command_due_rules *c)
{
    uint64_t rules = c->rules, bucket;
    bool whole = rules != META_DUE_NONE && rules != META_DUE_FILLING;
    int rc = step_bucket(s, &c->bucket, &bucket);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    if (whole && s->bucket_due == META_DUE_NONE) {
        s->status = ERR_PRECONDITION; /* nobody has filled it */
        return 0;
    }
    rc = see_at(s, bucket, whole ? c->position : version_number(s, 0), 0);
    if (rc == 0 && s->status == 0 && rules == META_DUE_NONE) {
        rc = clear_some(s, bucket);
        rules = s->body != 0 ? META_DUE_FILLING : META_DUE_NONE;
    }
    return rc == 0 && s->status == 0 ? set_rules(s, bucket, rules) : rc;
}

static int set_time(struct step *s, uint64_t bucket,
                    const struct command_due *item)
{
    return step_run(
        s, SQL("INSERT INTO due SELECT ?1, ?2, ?3 WHERE EXISTS (SELECT 1"
               " FROM version WHERE bucket = ?1 AND key = ?2)"
               " OR EXISTS (SELECT 1 FROM history WHERE bucket = ?1"
               " AND key = ?2) ON CONFLICT (bucket, key) DO UPDATE"
               " SET at = excluded.at",
               U64(bucket), BLOB(item->key), U64(item->at_ms)));
}

int apply_due_times(struct step *s, const struct command_due_times *c)
{
    uint64_t bucket;
    struct command_list rest = c->items;
    struct command_due item;
    int rc = step_bucket(s, &c->bucket, &bucket);

    if (rc != 0 || s->status != 0 || s->bucket_due == META_DUE_NONE) {
        return rc;
    }
    rc = see_at(s, bucket, c->position, c->changes);
    while (rc == 0 && s->status == 0 && COMMAND_NEXT(&rest, &item)) {
        rc = item.at_ms == 0 ? remove_time(s, bucket, &item.key)
                             : set_time(s, bucket, &item);
    }
    return rc;
}
