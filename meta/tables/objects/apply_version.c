/* Versions of a key: which is newest, which is null, which must stay.
 *
 * Table version has what a key names; history has what it named before, and
 * delete markers. INVARIANT: a key has a row in version exactly when the newest
 * of its versions is no marker; that row is the newest.
 *
 * Source: AWS S3 User Guide, "Retaining multiple versions of objects with S3
 * Versioning", "Adding objects to versioning-suspended buckets", "Deleting
 * object versions", "Locking objects with Object Lock".
 */
#include "base/calendar.h"
#include "base/check.h"
#include "base/err.h"
#include "base/units.h"
#include "base/wire.h"
#include "meta/command/partition.h"
#include "meta/db/stored_lock.h"
#include "meta/tables/moves/apply_move.h"
#include "meta/tables/objects/version_order.h"
#include "meta/tables/replication/apply_lock_setter.h"
#include "meta/tables/replication/apply_rule_lock.h"

#define SPARE_NUMBERS (NUMBERS_PER_COMMAND - META_DELETE_MAX)

_Static_assert(META_DELETE_MAX <= NUMBERS_PER_COMMAND, "a number for each");

uint64_t version_number(const struct step *s, uint32_t i)
{
    return partition_unmark(s->id) * NUMBERS_PER_COMMAND + i;
}

uint64_t version_number_between(uint64_t low, uint64_t high)
{
    uint64_t base = low - low % NUMBERS_PER_COMMAND;
    uint64_t next = low + 1;

    /* If there is room, it leaves some on both sides. */
    if (base + 3 * NUMBERS_PER_COMMAND <= high) {
        return base + 2 * NUMBERS_PER_COMMAND - SPARE_NUMBERS / 2;
    }
    if (next % NUMBERS_PER_COMMAND < META_DELETE_MAX) {
        next += META_DELETE_MAX - next % NUMBERS_PER_COMMAND;
    }
    return next < high ? next : 0;
}

bool version_is_later(uint64_t number, uint64_t other)
{
    return number / NUMBERS_PER_COMMAND > other / NUMBERS_PER_COMMAND;
}

uint64_t version_number_from(uint64_t index)
{
    return index * META_IDS_PER_ENTRY * NUMBERS_PER_COMMAND;
}

static bool bucket_is(const struct step *s, uint64_t flag)
{
    return (s->bucket_flags & flag) != 0;
}

/* Could the bucket have a history? */
static bool has_history(const struct step *s)
{
    return bucket_is(s, BUCKET_VERSIONED | BUCKET_SUSPENDED);
}

/* ---- finding ---- */

/* Reads a row of the key's history, with what the policy says of it. */
static int history_by(struct step *s, enum version_lookup which,
                      uint64_t bucket, const struct command_bytes *key,
                      uint64_t value, struct version_row *v)
{
    int rc = step_version_row(s, which, bucket, key, value, v);

    return rc == 0 ? policy_see(s, bucket, key, v) : rc;
}

int version_find(struct step *s, uint64_t bucket,
                 const struct command_bytes *key, uint64_t which,
                 struct version_row *v)
{
    int rc = step_version(s, bucket, key, v);

    if (rc != 0 || which == META_VERSION_CURRENT ||
        (v->there && v->name == which)) {
        return rc;
    }
    if (which == META_VERSION_NULL) {
        return history_by(s, LOOKUP_NULL, bucket, key, 0, v);
    }
    rc = history_by(s, LOOKUP_NUMBER, bucket, key, which, v);
    return rc == 0 && !(v->there && v->name == which)
               ? history_by(s, LOOKUP_NAME, bucket, key, which, v)
               : rc;
}

uint64_t version_number_of(const struct version_row *v)
{
    return version_name_in_row(v->flags, v->seq, 0);
}

int version_find_number(struct step *s, uint64_t bucket,
                        const struct command_bytes *key, uint64_t number,
                        struct version_row *v)
{
    int rc;

    if (number == META_VERSION_NULL) {
        return version_find(s, bucket, key, number, v);
    }
    rc = step_version(s, bucket, key, v);
    if (rc == 0 && !(v->there && v->seq == number)) {
        rc = history_by(s, LOOKUP_NUMBER, bucket, key, number, v);
    }
    v->there = v->there && version_number_of(v) == number;
    return rc;
}

int version_find_unchanged(struct step *s, uint64_t bucket, uint64_t which,
                           uint64_t body, const struct command_bytes *attrs,
                           struct version_row *v)
{
    struct query q;
    int rc = version_find(s, bucket, &s->c->key, which, v);

    s->status = ERR_PRECONDITION;
    if (rc != 0 || !v->there || (v->flags & VERSION_IS_MARKER) != 0 ||
        v->body != body) {
        return rc;
    }
    q = step_version_again(s, bucket, &s->c->key, v);
    if (query_next(&q) && column_is(q.row, VERSION_COLUMN_ATTRS, attrs)) {
        s->status = 0;
    }
    return query_close(&q);
}

/* ---- judging ---- */

/* Does it go by the cluster's time? Nobody's clock alone ends a retention. */
static bool is_retained(const struct step *s, const struct version_row *v)
{
    return v->retain_ms > s->a->state.clock_ms;
}

enum version_kept version_kept(const struct step *s,
                               const struct version_row *v, bool bypass,
                               uint64_t *until_ms)
{
    struct version_lock lock = version_lock_union(
        stored_lock_of_row(v->flags, v->lock, v->retain_ms), v->by_rules);

    *until_ms = version_lock_until(lock, bypass, s->a->state.clock_ms);
    if (!v->there) {
        return VERSION_FREE;
    }
    if (lock.hold) {
        return VERSION_ON_HOLD;
    }
    return *until_ms > 0 ? VERSION_RETAINED : VERSION_FREE;
}

void version_judge_retained(struct step *s, const struct version_row *v,
                            bool bypass)
{
    uint64_t until_ms;

    if (version_kept(s, v, bypass, &until_ms) != VERSION_FREE) {
        s->status = ERR_RETAINED;
    }
}

/* Finds the version that a put or a delete marker would remove for good. */
static int find_replaced(struct step *s, uint64_t bucket,
                         const struct command_bytes *key,
                         const struct version_row *old, struct version_row *out)
{
    if (replica_is_foreign(s) ? s->c->more.replica.name != META_VERSION_NULL
                              : bucket_is(s, BUCKET_VERSIONED)) {
        *out = (struct version_row){.there = false};
        return 0;
    }
    *out = *old;
    return has_history(s) &&
                   !(old->there && (old->flags & VERSION_IS_NULL) != 0)
               ? history_by(s, LOOKUP_NULL, bucket, key, 0, out)
               : 0;
}

int version_judge_delete(struct step *s, uint64_t bucket,
                         const struct command_bytes *key,
                         const struct version_row *old)
{
    struct version_row replaced;
    int rc = find_replaced(s, bucket, key, old, &replaced);

    if (rc == 0) {
        version_judge_retained(s, &replaced, false);
    }
    return rc;
}

int version_judge_put(struct step *s, const struct command_bytes *attrs,
                      uint64_t bucket, const struct version_row *old)
{
    int rc;

    if ((s->c->more.lock != META_LOCK_NONE || s->c->more.hold) &&
        !bucket_is(s, BUCKET_LOCKED)) {
        s->status = ERR_NO_LOCK;
        return 0;
    }
    rc = policy_judge_attrs(s, attrs, bucket);
    if (rc == 0) {
        rc = policy_judge_purpose(s, attrs, bucket);
    }
    if (rc == 0) {
        rc = policy_judge_name(s, bucket, &s->c->key);
    }
    return rc == 0 && s->status == 0
               ? version_judge_delete(s, bucket, &s->c->key, old)
               : rc;
}

int version_judge_room(struct step *s, uint64_t bucket,
                       const struct version_row *old, uint64_t size_bytes,
                       const uint64_t ended[META_QUOTAS])
{
    const uint64_t adds[META_QUOTAS] = {size_bytes, !old->there};
    uint64_t frees[META_QUOTAS] = {ended[0], ended[1]};
    struct version_row replaced;
    int rc;

    if (!s->a->usage.limited) {
        return 0;
    }
    rc = find_replaced(s, bucket, &s->c->key, old, &replaced);
    if (rc == 0 && replaced.there) {
        frees[META_COUNT_BYTES] += replaced.size_bytes;
    }
    return rc == 0 ? limit_judge(s, bucket, adds, frees) : rc;
}

/* ---- moving ---- */

/* A version of the key stops being a @from and becomes a @to. */
static int note_move(struct step *s, uint64_t bucket,
                     const struct command_bytes *key, enum usage_row from,
                     enum usage_row to)
{
    int rc = usage_note(s, bucket, key, from, -1, 0);

    return rc == 0 ? usage_note(s, bucket, key, to, 1, 0) : rc;
}

static int remove_current(struct step *s, uint64_t bucket,
                          const struct command_bytes *key)
{
    return step_run(s, SQL("DELETE FROM version WHERE bucket = ?1 AND key = ?2"
                           " AND version = 0",
                           U64(bucket), BLOB(*key)));
}

static int remove_older(struct step *s, uint64_t bucket,
                        const struct command_bytes *key, uint64_t seq)
{
    return step_run(
        s,
        SQL("DELETE FROM history WHERE bucket = ?1 AND key = ?2 AND seq = ?3",
            U64(bucket), BLOB(*key), U64(seq)));
}

/* What the key names becomes history. */
static int retire(struct step *s, uint64_t bucket,
                  const struct command_bytes *key)
{
    int rc = step_run(
        s,
        SQL("INSERT INTO history (" VERSION_COLUMNS ") SELECT " VERSION_COLUMNS
            " FROM version WHERE bucket = ?1 AND key = ?2 AND version = 0",
            U64(bucket), BLOB(*key)));

    if (rc == 0) {
        rc = remove_current(s, bucket, key);
    }
    if (rc == 0) {
        s->a->state.objects--;
        rc = note_move(s, bucket, key, USAGE_CURRENT, USAGE_OLDER);
    }
    return rc;
}

/* The key names nothing: let it name the newest of its history, unless that is
 * a marker. *@left: it has one. */
static int promote(struct step *s, uint64_t bucket,
                   const struct command_bytes *key, bool *left)
{
    struct version_row v;
    int rc = history_by(s, LOOKUP_NEWEST, bucket, key, 0, &v);

    *left = v.there;
    if (rc != 0 || !v.there || (v.flags & VERSION_IS_MARKER) != 0) {
        return rc;
    }
    rc = step_run(
        s, SQL("INSERT INTO version (version, " VERSION_COLUMNS
               ") SELECT 0, " VERSION_COLUMNS
               " FROM history WHERE bucket = ?1 AND key = ?2 AND seq = ?3",
               U64(bucket), BLOB(*key), U64(v.seq)));
    if (rc == 0) {
        rc = remove_older(s, bucket, key, v.seq);
    }
    if (rc == 0) {
        s->a->state.objects++;
        rc = note_move(s, bucket, key, USAGE_OLDER, USAGE_CURRENT);
    }
    return rc;
}

/* Remove a row and let go of its bytes. */
static int drop(struct step *s, uint64_t bucket,
                const struct command_bytes *key, const struct version_row *v)
{
    enum usage_row row = (v->flags & VERSION_IS_MARKER) != 0 ? USAGE_MARKER
                         : v->in_history                     ? USAGE_OLDER
                                                             : USAGE_CURRENT;
    int rc;

    if (v->in_history) {
        rc = remove_older(s, bucket, key, v->seq);
    } else {
        rc = remove_current(s, bucket, key);
        s->a->state.objects--;
    }
    if (rc == 0) {
        rc = usage_note(s, bucket, key, row, -1, v->size_bytes);
    }
    return rc == 0 && row != USAGE_MARKER ? apply_body_release(s, v->body) : rc;
}

/* A moved null version that is overwritten counts as deleted. What replaces it
 * may be dated earlier, so deleting that would not keep it away. */
static int note_overwritten(struct step *s, uint64_t bucket,
                            const struct command_bytes *key,
                            const struct version_row *v)
{
    return (v->flags & VERSION_IS_MOVED) != 0
               ? move_note_gone(s, bucket, key, v->name, v->modified_ms)
               : 0;
}

/* A null version takes the place of the one in the history. */
static int drop_null(struct step *s, uint64_t bucket,
                     const struct command_bytes *key)
{
    struct version_row v;
    int rc = history_by(s, LOOKUP_NULL, bucket, key, 0, &v);

    if (rc == 0 && v.there) {
        rc = note_overwritten(s, bucket, key, &v);
    }
    return rc == 0 && v.there ? drop(s, bucket, key, &v) : rc;
}

int version_make_room(struct step *s, uint64_t bucket,
                      const struct command_bytes *key,
                      const struct version_row *old, bool *kept)
{
    bool null = old->there && (old->flags & VERSION_IS_NULL) != 0;
    bool replaces = s->place.name == META_VERSION_NULL;
    int rc = 0;

    *kept = s->place.late;
    if (replaces && has_history(s) && !null) {
        rc = drop_null(s, bucket, key);
    } else if (replaces && old->there) {
        rc = note_overwritten(s, bucket, key, old);
    }
    if (rc == 0 && !*kept && old->there && has_history(s) &&
        !(replaces && null)) {
        *kept = true;
        rc = retire(s, bucket, key);
    }
    return rc;
}

static int put_marker(struct step *s, uint64_t bucket,
                      const struct command_bytes *key)
{
    bool expiry = s->c->type == COMMAND_EXPIRE && bucket_is(s, BUCKET_ORDERED);
    uint64_t flags =
        VERSION_IS_MARKER | replica_flags(s) | (expiry ? VERSION_IS_EXPIRY : 0);
    uint64_t name = replica_stored_name(s);
    int rc = step_run(
        s,
        SQL("INSERT INTO history (" VERSION_COLUMNS
            ") VALUES (?1, ?2, ?3, 0, '', ?4, 0, x'', ?5, 0, 0, x'', ?6, ?7)",
            U64(bucket), BLOB(*key), U64(s->place.number),
            U64(s->place.modified_ms), U64(flags), U64(name),
            TEXT(s->version_id)));

    s->version = s->place.name | META_VERSION_MARKER;
    return rc == 0 ? replica_note_made(s, bucket, key, 0) : rc;
}

/* A marker of what never was there is a new name, too. */
static int judge_marker(struct step *s, uint64_t bucket,
                        const struct command_bytes *key)
{
    struct version_row newest;
    int rc = history_by(s, LOOKUP_NEWEST, bucket, key, 0, &newest);

    return rc == 0 && !newest.there ? policy_judge_name(s, bucket, key) : rc;
}

int version_delete_newest(struct step *s, uint64_t bucket,
                          const struct command_bytes *key,
                          const struct version_row *v, uint32_t i)
{
    bool kept;
    int rc = replica_place(s, bucket, key, v, i);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    if (!has_history(s)) {
        return v->there ? version_remove(s, bucket, key, v)
                        : move_note_gone(s, bucket, key, META_VERSION_NULL, 0);
    }
    if (!v->there && bucket_is(s, BUCKET_RULED)) {
        rc = judge_marker(s, bucket, key);
        if (rc != 0 || s->status != 0) {
            return rc;
        }
    }
    rc = version_make_room(s, bucket, key, v, &kept);
    if (rc == 0 && v->there && !kept) {
        rc = drop(s, bucket, key, v);
    }
    if (rc == 0) {
        rc = put_marker(s, bucket, key);
    }
    if (rc == 0) {
        rc = usage_note(s, bucket, key, USAGE_MARKER, 1, 0);
    }
    if (rc == 0) {
        rc = due_note(s, bucket, key, true);
    }
    return rc == 0 ? event_note_removed(s, bucket, key, s->version, true) : rc;
}

/* The marker is dated as early as it can be, so that it hides no later write
 * of another site, and prolongs the life of no older version. */
int version_hide(struct step *s, uint64_t bucket,
                 const struct command_bytes *key, struct version_row *v,
                 uint32_t i)
{
    int rc = retire(s, bucket, key);

    CHECK(v->there && !v->in_history);
    CHECK(i < META_DELETE_MAX);
    v->in_history = true;
    s->place.number = s->place.name = version_number(s, i);
    if (s->bucket_shared != 0) {
        s->place.name = version_name_shared(s->bucket_shared, s->place.number);
    }
    s->place.modified_ms = v->modified_ms + 1;
    if (rc == 0) {
        rc = put_marker(s, bucket, key);
    }
    if (rc != 0) {
        return rc;
    }
    return usage_note(s, bucket, key, USAGE_MARKER, 1, 0);
}

/* What a version is called in answers and events. @v must stay valid until its
 * event is noted. */
static uint64_t name_of(struct step *s, const struct version_row *v)
{
    s->version_id = (struct command_bytes){(const uint8_t *)v->id, v->id_len};
    return has_history(s) ? v->name : META_VERSION_CURRENT;
}

/* A rule's lock may have ended just now, and must end at the remote first. */
static int replicate_removal(struct step *s, uint64_t bucket,
                             const struct command_bytes *key,
                             struct version_row v)
{
    int rc = rule_lock_note_removed(s, bucket, key, &v);

    if (rc == 0) {
        rc = link_note_removed(s, bucket, key, &v);
    }
    if (rc == 0) {
        rc = replica_note_removed(s, bucket, key, &v);
    }
    if (rc == 0) {
        rc = lock_setter_note_removed(s, bucket, key, &v);
    }
    return rc == 0 ? retention_note_removed(s, bucket, key, &v) : rc;
}

int version_remove(struct step *s, uint64_t bucket,
                   const struct command_bytes *key, const struct version_row *v)
{
    struct version_row current = {.there = false};
    bool left;
    int rc = drop(s, bucket, key, v);

    if (rc == 0 && v->in_history) {
        rc = step_version(s, bucket, key, &current);
    }
    left = current.there;
    if (rc == 0 && !left && has_history(s)) {
        rc = promote(s, bucket, key, &left);
    }
    if (rc == 0 && !left) {
        rc = walk_leave_key(s, bucket, key);
    }
    if (rc == 0) {
        rc = due_note(s, bucket, key, left);
    }
    if (rc == 0) {
        rc = replicate_removal(s, bucket, key, *v);
    }
    if (rc == 0) {
        rc = move_note_gone(s, bucket, key, v->name, v->modified_ms);
    }
    return rc == 0 ? event_note_removed(s, bucket, key, name_of(s, v), false)
                   : rc;
}

/* ---- Object Lock ---- */

/* The same day @years later; of 29 February the first of March, so that nothing
 * is retained shorter than it was said. */
static uint64_t add_years(uint64_t time_ms, uint32_t years)
{
    struct calendar_date date = calendar_date_of(time_ms / DAY_MS);

    date.year += years;
    return calendar_days_of(date) * DAY_MS + time_ms % DAY_MS;
}

/* The default of the bucket. */
static int default_retention(struct step *s, uint64_t bucket, uint64_t now,
                             uint8_t *lock, uint64_t *retain_ms)
{
    struct query q =
        lookup_config(s->db, s->err, bucket, META_CONFIG_OBJECT_LOCK);

    if (query_next(&q) && sqlite3_column_bytes(q.row, 0) == META_LOCK_CONFIG) {
        const uint8_t *p = sqlite3_column_blob(q.row, 0);
        uint32_t count = load_u32(p + 4);
        *lock = p[0];
        if (p[0] != META_LOCK_NONE) {
            *retain_ms = p[1] == META_LOCK_YEARS ? add_years(now, count)
                                                 : now + count * DAY_MS;
        }
    }
    return query_close(&q);
}

int version_retention(struct step *s, uint64_t bucket, uint8_t *lock,
                      uint64_t *retain_ms, uint64_t *governed_ms)
{
    /* A gateway whose clock lags must not make it short. */
    uint64_t latest = s->a->state.latest_ms;
    uint64_t now = s->c->time_ms > latest ? s->c->time_ms : latest;
    int rc = 0;

    *lock = s->made.given ? s->made.lock : (uint8_t)s->c->more.lock;
    *retain_ms = s->made.given ? s->made.retain_ms : s->c->more.retain_ms;
    *governed_ms = 0;
    /* A minimum ends at the same time at all sites, however late one joins. */
    if (s->c->more.lock_setter == LOCK_BY_SHARED_CLIENT) {
        now = s->c->more.replica.modified_ms;
    }
    if (*lock == META_LOCK_NONE && bucket_is(s, BUCKET_LOCKED) &&
        !s->c->more.replica.moved &&
        (s->c->more.replica.site == 0 || s->c->more.default_lock ||
         !timeline_has_begun(s))) {
        rc = default_retention(s, bucket, now, lock, retain_ms);
    }
    return rc == 0
               ? policy_retention(s, bucket, now, lock, retain_ms, governed_ms)
               : rc;
}

/* ---- configuration ---- */

static bool lock_config_valid(const struct command_bytes *v)
{
    uint32_t count;

    if (v->len != META_LOCK_CONFIG || v->p[2] != 0 || v->p[3] != 0) {
        return false;
    }
    count = load_u32(v->p + 4);
    if (v->p[0] == META_LOCK_NONE) {
        return v->p[1] == 0 && count == 0;
    }
    return v->p[0] <= META_LOCK_COMPLIANCE &&
           (v->p[1] == META_LOCK_DAYS || v->p[1] == META_LOCK_YEARS) &&
           count > 0 &&
           count <=
               META_LOCK_COUNT_MAX / (v->p[1] == META_LOCK_YEARS ? 365 : 1);
}

static int config_versioning(struct step *s,
                             const struct command_bucket_config *c,
                             uint64_t bucket)
{
    const struct command_bytes *v = &c->value;
    bool enable = v->len == 1 && v->p[0] == META_VERSIONING_ENABLED;

    if (v->len == 0 && !has_history(s)) {
        return 0;
    }
    if (!enable && bucket_is(s, BUCKET_LOCKED | BUCKET_LINKED)) {
        s->status = ERR_BUCKET_STATE;
        return 0;
    }
    if (!enable && (v->len != 1 || v->p[0] != META_VERSIONING_SUSPENDED)) {
        s->status = ERR_BAD_INPUT;
        return 0;
    }
    return bucket_set_flags(
        s, bucket,
        (s->bucket_flags & (BUCKET_LOCKED | BUCKET_TELLS | BUCKET_RULED |
                            BUCKET_LINKED | BUCKET_ORDERED)) |
            (enable ? BUCKET_VERSIONED : BUCKET_SUSPENDED));
}

static int config_lock(struct step *s, const struct command_bucket_config *c,
                       uint64_t bucket)
{
    const struct command_bytes *v = &c->value;

    if (v->len == 0 && !bucket_is(s, BUCKET_LOCKED)) {
        return 0;
    }
    if (v->len == 0 || !bucket_is(s, BUCKET_VERSIONED)) {
        s->status = ERR_BUCKET_STATE;
        return 0;
    }
    if (!lock_config_valid(v)) {
        s->status = ERR_BAD_INPUT;
        return 0;
    }
    return bucket_set_flags(s, bucket, s->bucket_flags | BUCKET_LOCKED);
}

int version_config(struct step *s, const struct command_bucket_config *c,
                   uint64_t bucket)
{
    switch (c->kind) {
        case META_CONFIG_VERSIONING:
            return config_versioning(s, c, bucket);
        case META_CONFIG_OBJECT_LOCK:
            return config_lock(s, c, bucket);
        case META_CONFIG_NOTIFICATION:
            return event_config(s, c, bucket);
        case META_CONFIG_STORE_POLICY:
            return policy_config(s, c, bucket);
        case META_CONFIG_REPLICATION:
            return link_config(s, c, bucket);
        default:
            return 0;
    }
}

int version_config_put(struct step *s, uint64_t bucket,
                       enum meta_config_kind kind, const void *value,
                       size_t len)
{
    return step_run(
        s,
        len > 0
            ? SQL("INSERT OR REPLACE INTO bucket_config VALUES (?1, ?2, ?3)",
                  U64(bucket), U64(kind), BLOB_OF(value, len))
            : SQL("DELETE FROM bucket_config WHERE bucket = ?1 AND kind = ?2",
                  U64(bucket), U64(kind)));
}

/* ---- what is said of a version ---- */

/* May the retention of @v become what the command says? */
static void judge_retention(struct step *s, const struct version_row *v)
{
    const struct command *c = s->c;
    bool weaker = c->more.lock != v->lock || c->more.retain_ms < v->retain_ms;

    if (c->more.lock == META_LOCK_NONE ? c->more.retain_ms != 0
                                       : c->more.retain_ms <= c->time_ms) {
        s->status = ERR_BAD_INPUT;
    } else if (v->lock != META_LOCK_NONE && is_retained(s, v) && weaker &&
               (v->lock == META_LOCK_COMPLIANCE || !c->more.bypass)) {
        s->status = ERR_RETAINED;
    }
}

/* Leaves @v->there false, without a status, if a replica's version is missing.
 */
static int judge_set(struct step *s, uint64_t *bucket, struct version_row *v)
{
    const struct command *c = s->c;
    bool replica = c->more.replica.site != 0;
    int rc = step_bucket(s, &c->bucket, bucket);

    if (rc == 0 && s->status == 0) {
        rc = replica ? replica_find(s, *bucket, v)
                     : version_find(s, *bucket, &c->key, c->more.version, v);
    }
    if (rc != 0 || s->status != 0 || (replica && !v->there)) {
        return rc;
    }
    if ((c->type == COMMAND_OBJECT_RETAIN || c->type == COMMAND_OBJECT_HOLD) &&
        !bucket_is(s, BUCKET_LOCKED)) {
        s->status = ERR_NO_LOCK;
    } else if (!v->there) {
        s->status = c->more.version == META_VERSION_CURRENT ? ERR_NO_KEY
                                                            : ERR_NO_VERSION;
    } else if ((v->flags & VERSION_IS_MARKER) != 0) {
        s->status = ERR_IS_MARKER;
    } else if (c->type == COMMAND_OBJECT_RETAIN && !replica) {
        judge_retention(s, v);
    }
    return 0;
}

int version_write(struct step *s, uint64_t bucket,
                  const struct command_bytes *key, const struct version_row *v,
                  const struct command_bytes *tags)
{
    return step_run(
        s, SQL_UPDATE_VERSION(
               v, "flags = ?4, lock = ?5, retain = ?6, tags = ifnull(?7, tags)",
               "", U64(bucket), BLOB(*key), U64(v->seq), U64(v->flags),
               U64(v->lock), U64(v->retain_ms),
               NULL_UNLESS(tags != NULL, BLOB(*tags))));
}

static void describe_set(struct step *s)
{
    static const char *const modes[] = {"none", "governance", "compliance"};
    const struct command_more *more = &s->c->more;

    if (s->c->type == COMMAND_OBJECT_RETAIN) {
        audit_detail(s, "mode=%s until_ms=%llu", modes[more->lock],
                     (unsigned long long)more->retain_ms);
    } else if (s->c->type == COMMAND_OBJECT_HOLD) {
        audit_detail(s, "hold=%s", more->hold ? "on" : "off");
    }
}

int apply_object_set(struct step *s, const struct command_object_set *c)
{
    struct version_row v;
    uint64_t bucket;
    bool wins = true;
    int rc = judge_set(s, &bucket, &v);

    describe_set(s);
    if (rc != 0 || s->status != 0 || !v.there) {
        return rc;
    }
    rc = s->c->type == COMMAND_OBJECT_TAGS
             ? replica_stamp(s, bucket, &v, &wins)
             : lock_setter_apply(s, bucket, &v, &wins);
    if (rc == 0 && wins && s->c->type == COMMAND_OBJECT_HOLD) {
        rc = rule_lock_note_hold(s, bucket, &v);
    }
    if (rc != 0 || !wins) {
        return rc;
    }
    s->version = name_of(s, &v);
    rc = version_write(
        s, bucket, &c->key, &v,
        s->c->type == COMMAND_OBJECT_TAGS ? &s->c->more.tags : NULL);
    if (rc == 0) {
        rc = due_note(s, bucket, &c->key, true);
    }
    if (rc == 0) {
        rc = link_note_changed(s, bucket, &c->key, &v,
                               s->c->type == COMMAND_OBJECT_TAGS
                                   ? META_OWED_TAGS
                                   : META_OWED_LOCK);
    }
    if (rc == 0 && s->c->type == COMMAND_OBJECT_TAGS) {
        rc = event_note_set(
            s, bucket, s->c->more.tags.len > 0 ? EVENT_TAGGED : EVENT_UNTAGGED,
            &v);
    }
    return rc;
}

int apply_object_attrs(struct step *s, const struct command_object_attrs *c)
{
    struct version_row v;
    uint64_t bucket;
    bool same;
    int rc = judge_set(s, &bucket, &v);

    if (rc != 0 || s->status != 0 || !v.there) {
        return rc;
    }
    rc = policy_judge_attrs(s, &c->attrs, bucket);
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    rc = step_has(
        s, &same,
        SQL_UPDATE_VERSION(&v, "attrs = ?5", " AND attrs = ?4 RETURNING 1",
                           U64(bucket), BLOB(c->key), U64(v.seq), BLOB(c->read),
                           BLOB(c->attrs)));
    if (rc != 0) {
        return rc;
    }
    if (!same) {
        s->status = ERR_PRECONDITION;
        return 0;
    }
    s->version = name_of(s, &v);
    return s->c->more.replica.moved ? 0
                                    : event_note_set(s, bucket, EVENT_ACL, &v);
}
