/* Versions that several sites share (meta/tables/replication/command_link.h).
 *
 * All sites order the versions of a key by time, then site, then number at that
 * site. In a linked bucket a new version is dated after the newest of its key,
 * so a write that has seen another one follows it, even by a slow clock.
 *
 * The table replica has a row for each version from another site. The row stays
 * for a week after the version is removed, so that a delayed or repeated
 * request cannot bring the version back. A version that was made here has a
 * row, with site 0, only once its tags or its hold have changed.
 */
#include "base/err.h"
#include "crypto/digest.h"
#include "meta/tables/erasures/apply_ledger.h"
#include "meta/tables/moves/apply_move.h"
#include "meta/tables/moves/command_move.h"
#include "meta/tables/replication/apply_lock_setter.h"
#include "meta/tables/replication/apply_rule_lock.h"

struct replica_row {
    bool there;
    uint64_t key, modified_ms, site, origin;
    uint64_t version; /* a number or META_VERSION_NULL */
    uint64_t tags_stamp, hold_stamp;
    uint64_t removed_ms;
    bool expected; /* MARK_EXPECTED; the row then counts as not there */
};

/* ---- rows ---- */

static int take_row(struct query q, struct replica_row *r)
{
    int rc = QUERY_ROW(q, &r->there, TO(r->site), TO(r->origin), TO(r->version),
                       TO(r->tags_stamp), TO(r->hold_stamp), TO(r->removed_ms));

    r->expected = r->there && r->version == 0;
    r->there = r->there && !r->expected;
    return rc;
}

/* Returns a new row for the version that the command names. */
static struct replica_row row_of_command(const struct command *c)
{
    return (struct replica_row){
        .key = command_replica_key(c->key.p, c->key.len),
        .modified_ms = c->more.replica.modified_ms,
        .site = c->more.replica.site,
        .origin = c->more.replica.origin};
}

static int read_named(struct step *s, uint64_t bucket, struct replica_row *r)
{
    *r = row_of_command(s->c);
    return take_row(lookup_replica(s->db, s->err, bucket, r->key,
                                   r->modified_ms, r->site, r->origin),
                    r);
}

/* Reads the row of @v, or prepares a new one if it has none. */
static int read_of(struct step *s, uint64_t bucket,
                   const struct command_bytes *key, const struct version_row *v,
                   struct replica_row *r)
{
    uint64_t name = version_number_of(v);

    *r = (struct replica_row){.key = command_replica_key(key->p, key->len),
                              .modified_ms = v->modified_ms,
                              .origin = name,
                              .version = name};
    return take_row(
        lookup_replica_of(s->db, s->err, bucket, r->key, r->modified_ms, name),
        r);
}

static int write_row(struct step *s, uint64_t bucket,
                     const struct replica_row *r)
{
    return step_run(
        s, SQL("INSERT OR REPLACE INTO replica"
               " VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9)",
               U64(bucket), U64(r->key), U64(r->modified_ms), U64(r->site),
               U64(r->origin), U64(r->version), U64(r->tags_stamp),
               U64(r->hold_stamp), U64(r->removed_ms)));
}

/* ---- the name of a new version ---- */

static int share(struct step *s, uint64_t bucket, uint64_t site)
{
    if (s->bucket_shared != 0) {
        return 0;
    }
    s->bucket_shared = site;
    s->a->bucket.len = 0; /* the cached row is out of date */
    return step_run(s, SQL("UPDATE bucket SET shared = ?2 WHERE id = ?1",
                           U64(bucket), U64(s->bucket_shared)));
}

int apply_bucket_share(struct step *s, const struct command_bucket_share *c)
{
    uint64_t bucket;
    int rc = step_bucket(s, &c->bucket, &bucket);

    return rc == 0 && s->status == 0 ? share(s, bucket, c->site) : rc;
}

uint64_t replica_own_name(const struct step *s, uint32_t i)
{
    if ((s->bucket_flags & BUCKET_VERSIONED) == 0) {
        return META_VERSION_NULL;
    }
    return s->bucket_shared != 0
               ? version_name_shared(s->bucket_shared, version_number(s, i))
               : version_number(s, i);
}

bool replica_is_foreign(const struct step *s)
{
    return s->c->more.replica.site == REPLICA_SITE_FOREIGN &&
           s->c->more.replica.name != 0;
}

/* Returns true if @v, which has the replica's name, makes the replica needless:
 * it is the same version by another route, or a later null version. A move
 * replaces no null version that was written here, whatever the clocks say. Only
 * numbers and "null" can be the ids of two different versions. */
static bool stands_for_replica(const struct step *s,
                               const struct version_row *v)
{
    const struct command_replica *c = &s->c->more.replica;
    bool unique = c->name >= META_VERSION_SHARED;

    if (!replica_is_foreign(s)) {
        return unique && v->modified_ms == c->modified_ms;
    }
    return unique || v->modified_ms == c->modified_ms ||
           (c->name == META_VERSION_NULL &&
            (v->modified_ms > c->modified_ms ||
             (c->moved && (v->flags & VERSION_IS_REPLICA) == 0)));
}

/* Names the replica at s->place.number. */
static int name_replica(struct step *s, uint64_t bucket)
{
    const struct command_replica *c = &s->c->more.replica;
    uint64_t site = c->name != 0 ? c->here : s->bucket_shared;
    struct version_row v;
    int rc;

    s->place.name = site != 0 ? version_name_shared(site, s->place.number)
                              : s->place.number;
    if (c->name == 0) {
        return 0;
    }
    rc = version_find(s, bucket, &s->c->key, c->name, &v);
    if (rc == 0 && v.there && stands_for_replica(s, &v)) {
        s->status = ERR_EXISTS;
    } else if (!v.there ||
               (replica_is_foreign(s) && c->name == META_VERSION_NULL)) {
        s->place.name = c->name;
    }
    return rc;
}

uint64_t replica_flags(const struct step *s)
{
    return (s->place.name == META_VERSION_NULL ? VERSION_IS_NULL : 0) |
           (s->c->more.replica.site != 0 ? VERSION_IS_REPLICA : 0) |
           (s->c->more.replica.moved ? VERSION_IS_MOVED : 0);
}

uint64_t replica_stored_name(struct step *s)
{
    const struct command_replica *c = &s->c->more.replica;
    uint64_t name = s->place.name;

    s->version_id = (struct command_bytes){
        (const uint8_t *)c->id, version_name_is_hashed(name) ? c->id_len : 0};
    return name == META_VERSION_NULL || name == s->place.number ? 0 : name;
}

/* ---- the place of a new version ---- */

/* Reads the number, time and flags of the newest row of the key's history whose
 * number is below @number. */
static int read_older(struct step *s, uint64_t bucket,
                      const struct command_bytes *key, uint64_t number,
                      struct version_row *v)
{
    struct query q = step_query(
        s, SQL("SELECT modified, seq, flags FROM history WHERE bucket = ?1"
               " AND key = ?2 AND seq < ?3 ORDER BY seq DESC",
               U64(bucket), BLOB(*key), U64(number)));

    return QUERY_ROW(q, &v->there, TO(v->modified_ms), TO(v->seq),
                     TO(v->flags));
}

/* Sets *@newer to whether the version @of comes after the command's replica. A
 * lifecycle rule's marker counts as the version that it has expired, so that it
 * hides no later write of another site. */
static int is_newer(struct step *s, uint64_t bucket,
                    const struct version_row *of, bool *newer)
{
    const struct command_replica *c = &s->c->more.replica;
    struct version_row row = *of, *v = &row;
    struct replica_row r;
    uint64_t site;
    int rc = 0;

    while (rc == 0 && v->there && (v->flags & VERSION_IS_EXPIRY) != 0) {
        rc = read_older(s, bucket, &s->c->key, v->seq, v);
    }
    *newer = v->there && v->modified_ms > c->modified_ms;
    if (rc != 0 || !v->there || v->modified_ms != c->modified_ms) {
        return rc;
    }
    rc = read_of(s, bucket, &s->c->key, v, &r);
    site = r.site != 0 ? r.site : c->here;
    *newer = site != c->site ? site > c->site
                             : r.origin > c->origin && !replica_is_foreign(s);
    return rc;
}

/* Raises *@low to the highest number below @high that a replica of the key has
 * had, so that the id of a removed one is not given again. */
static int pass_replicas(struct step *s, uint64_t bucket, uint64_t high,
                         uint64_t *low)
{
    uint64_t key = command_replica_key(s->c->key.p, s->c->key.len), highest;
    int rc =
        step_number(s, &highest,
                    SQL("SELECT max(version) FROM replica WHERE bucket = ?1"
                        " AND key = ?2 AND version < ?3 AND site <> 0",
                        U64(bucket), U64(key), U64(high)));

    *low = highest > *low ? highest : *low;
    return rc;
}

/* Finds a number between the version @v and the number @high. If none is free,
 * it goes on below @v: the order of two older versions then differs between
 * sites, which is better than refusing a version. */
static int place_late(struct step *s, uint64_t bucket, struct version_row *v,
                      uint64_t high)
{
    for (;;) {
        uint64_t low = v->there ? v->seq : META_VERSION_NULL;
        int rc = pass_replicas(s, bucket, high, &low);
        s->place.number = version_number_between(low, high);
        if (rc != 0 || s->place.number != 0) {
            return rc;
        }
        if (!v->there) {
            s->status = ERR_LIMIT;
            return 0;
        }
        high = v->seq;
        rc = read_older(s, bucket, &s->c->key, high, v);
        if (rc != 0) {
            return rc;
        }
    }
}

static bool bucket_takes_replica(const struct step *s)
{
    bool null = s->c->more.replica.name == META_VERSION_NULL &&
                s->c->type != COMMAND_OBJECT_DELETE;

    return (s->bucket_flags & BUCKET_VERSIONED) != 0 ||
           (replica_is_foreign(s) &&
            (null || (s->bucket_flags & BUCKET_SUSPENDED) != 0));
}

/* Returns true if @r shows that the command's replica is here or was removed. A
 * move may bring again what it has itself removed, or replaced by another null
 * version, because the old store may give the same id and time twice. */
static bool was_here(const struct command_replica *c,
                     const struct replica_row *r)
{
    if (!r->there || !c->moved) {
        return r->there;
    }
    return r->removed_ms != 0 ? r->tags_stamp != META_MOVE_WITHDRAWN
                              : c->name != META_VERSION_NULL;
}

/* @v is the newest version of the key. */
static int place_replica(struct step *s, uint64_t bucket, struct version_row *v)
{
    const struct command_replica *c = &s->c->more.replica;
    struct replica_row r;
    uint64_t high = 0;
    bool newer, gone = false;
    int rc = read_named(s, bucket, &r);

    if (rc == 0) {
        rc = move_is_gone(s, bucket, &gone);
    }
    if (rc == 0 && !gone && !s->c->more.readmitted) {
        rc = ledger_has_replica(s, &gone);
    }
    if (!bucket_takes_replica(s)) {
        s->status = ERR_BUCKET_STATE;
    } else if (gone || was_here(c, &r) || (c->site == c->here && !r.expected)) {
        s->status = ERR_EXISTS;
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    s->place.modified_ms = c->modified_ms;
    while (rc == 0 && (rc = is_newer(s, bucket, v, &newer)) == 0 && newer) {
        s->place.late = true;
        high = v->seq;
        rc = read_older(s, bucket, &s->c->key, high, v);
    }
    if (rc == 0 && s->place.late) {
        rc = place_late(s, bucket, v, high);
    }
    return rc == 0 && s->status == 0 ? name_replica(s, bucket) : rc;
}

/* Returns true if a client's new version must be dated after its predecessor.
 */
static bool keeps_times_in_order(const struct step *s,
                                 const struct version_row *old)
{
    uint64_t flags = BUCKET_ORDERED;

    if (s->c->more.monotonic) {
        flags |= BUCKET_VERSIONED | BUCKET_SUSPENDED;
    }
    return (s->bucket_flags & flags) != 0 || s->bucket_shared != 0 ||
           (old->there && (old->flags & VERSION_IS_REPLICA) != 0);
}

int replica_place(struct step *s, uint64_t bucket,
                  const struct command_bytes *key,
                  const struct version_row *old, uint32_t i)
{
    struct version_row newest;
    int rc = 0;

    s->place.number = version_number(s, i);
    s->place.name = replica_own_name(s, i);
    s->place.modified_ms = s->c->time_ms;
    s->place.late = false;
    if (s->c->more.replica.site == 0 && !keeps_times_in_order(s, old)) {
        return 0;
    }
    newest = *old;
    if (!newest.there) {
        rc = read_older(s, bucket, key, INT64_MAX, &newest);
    }
    if (rc == 0 && s->c->more.replica.site != 0) {
        return place_replica(s, bucket, &newest);
    }
    if (rc == 0 && newest.there && newest.modified_ms >= s->place.modified_ms) {
        s->place.modified_ms = newest.modified_ms + 1;
    }
    return rc;
}

int replica_note_made(struct step *s, uint64_t bucket,
                      const struct command_bytes *key, uint64_t size_bytes)
{
    bool null = s->place.name == META_VERSION_NULL;
    uint64_t number = null ? META_VERSION_NULL : s->place.number;
    int rc = 0;

    if (s->c->more.replica.site != 0) {
        struct replica_row r = row_of_command(s->c);
        r.version = number;
        rc = write_row(s, bucket, &r);
    }
    /* The number of a later version might equal the name that this one has. */
    if (rc == 0 && s->c->more.replica.name != 0 && !null) {
        rc = share(s, bucket, s->c->more.replica.here);
    }
    return rc == 0
               ? link_note(s, bucket, key, number, META_OWED_NEW, size_bytes)
               : rc;
}

/* ---- changes of a version ---- */

int replica_find(struct step *s, uint64_t bucket, struct version_row *v)
{
    const struct command_replica *c = &s->c->more.replica;
    struct replica_row r;
    int rc = read_named(s, bucket, &r);

    /* A version that was made here has a row only if it was sent back. */
    if (!r.there && c->site == c->here) {
        r = (struct replica_row){.there = true, .version = c->origin};
    }
    v->there = false;
    if (rc == 0 && r.there && r.removed_ms == 0) {
        rc = version_find_number(s, bucket, &s->c->key, r.version, v);
    } else if (rc == 0 && !r.there && c->name >= META_VERSION_SHARED) {
        /* It may have come by another route, such as a move. */
        rc = version_find(s, bucket, &s->c->key, c->name, v);
    }
    /* An earlier bucket of this name may have given the same number. */
    v->there = v->there && v->modified_ms == c->modified_ms;
    s->body = r.there || v->there;
    return rc;
}

#define REPLICA_KEY "bucket, key, modified, site, origin"

/* Each removal also forgets two old ones. None is forgotten while the bucket's
 * own link has trouble, because the other site may then be cut off with a
 * request that it will repeat, or while a parked removal may need its row. */
static int write_removed(struct step *s, uint64_t bucket, struct replica_row *r)
{
    uint64_t now_ms = s->a->state.clock_ms;
    int rc;

    r->removed_ms = now_ms > s->c->time_ms ? now_ms : s->c->time_ms + 1;
    if (s->c->more.replica.moved) {
        r->tags_stamp = META_MOVE_WITHDRAWN;
    }
    rc = write_row(s, bucket, r);
    if (rc != 0 || now_ms < META_REMEMBER_MS) {
        return rc;
    }
    return step_run(
        s,
        SQL("DELETE FROM replica WHERE (" REPLICA_KEY ") IN"
            " (SELECT " REPLICA_KEY " FROM replica INDEXED BY replica_removed"
            " WHERE bucket = ?1 AND removed > 0 AND removed < ?2"
            " AND NOT EXISTS (SELECT 1 FROM owed INDEXED BY owed_failed"
            " WHERE bucket IN (?1, ?1 + (1 << 62)) AND trouble <> '')"
            " AND NOT EXISTS (SELECT 1 FROM owed WHERE bucket = ?1"
            " AND next BETWEEN 1 << 62 AND 9223372036854775806)" /* parked */
            " ORDER BY removed, key, modified, site, origin LIMIT 2)",
            U64(bucket), U64(now_ms - META_REMEMBER_MS)));
}

int replica_note_unknown(struct step *s, uint64_t bucket)
{
    struct replica_row r = row_of_command(s->c);
    struct version_row v = {.modified_ms = r.modified_ms,
                            .flags = VERSION_IS_REPLICA};
    int rc;

    /* In a ring of sites the next one may have the version, so the removal goes
     * on, under a number that no version has. */
    r.version = v.seq = version_number(s, 0);
    v.name = s->c->more.replica.name != 0 ? s->c->more.replica.name : v.seq;
    rc = write_removed(s, bucket, &r);
    return rc == 0 ? link_note_removed(s, bucket, &s->c->key, &v) : rc;
}

int replica_note_removed(struct step *s, uint64_t bucket,
                         const struct command_bytes *key,
                         const struct version_row *v)
{
    struct replica_row r;
    int rc;

    if ((v->flags & (VERSION_IS_REPLICA | VERSION_IS_STAMPED)) == 0) {
        return 0;
    }
    rc = read_of(s, bucket, key, v, &r);
    /* A move asks for a renamed version by its id in the old store. */
    if (rc == 0 && (v->flags & VERSION_IS_MOVED) != 0 && r.origin != v->name) {
        rc = move_note_gone(s, bucket, key, r.origin, v->modified_ms);
    }
    /* The link may need the stamp, to lift the hold before the removal. */
    if (rc != 0 || r.site != 0 ||
        (r.hold_stamp != 0 && timeline_has_begun(s))) {
        return rc == 0 ? write_removed(s, bucket, &r) : rc;
    }
    return step_run(
        s, SQL("DELETE FROM replica WHERE bucket = ?1 AND key = ?2"
               " AND modified = ?3 AND site = 0 AND origin = ?4",
               U64(bucket), U64(r.key), U64(r.modified_ms), U64(r.origin)));
}

/* Returns the stamp of a change made here, which follows the stamp @last. */
static uint64_t next_stamp(const struct command *c, uint64_t last)
{
    uint64_t after_ms = (last >> REPLICA_STAMP_SHIFT) + 1;
    uint64_t ms = c->time_ms > after_ms ? c->time_ms : after_ms;
    uint16_t digest =
        c->more.tags.len > 0
            ? (uint16_t)crc64nvme(0, c->more.tags.p, c->more.tags.len)
            : c->more.hold;

    return (ms & REPLICA_TIME_MAX) << REPLICA_STAMP_SHIFT | digest;
}

int replica_stamp(struct step *s, uint64_t bucket, struct version_row *v,
                  bool *wins)
{
    const struct command *c = s->c;
    struct replica_row r = {.there = false};
    uint64_t *stamp =
        c->type == COMMAND_OBJECT_TAGS ? &r.tags_stamp : &r.hold_stamp;
    bool stamps;
    int rc = link_stamps_changes(s, bucket, &stamps);

    *wins = true;
    if (rc != 0 ||
        (c->more.replica.site == 0 && !stamps &&
         (v->flags & (VERSION_IS_REPLICA | VERSION_IS_STAMPED)) == 0)) {
        return rc;
    }
    rc = read_of(s, bucket, &c->key, v, &r);
    *wins = c->more.replica.site == 0 || c->more.replica.stamp > *stamp;
    if (rc != 0 || !*wins) {
        return rc;
    }
    *stamp = c->more.replica.site != 0 ? c->more.replica.stamp
                                       : next_stamp(c, *stamp);
    v->flags |= r.site == 0 ? VERSION_IS_STAMPED : 0;
    return write_row(s, bucket, &r);
}

int replica_stamp_hold(struct step *s, uint64_t bucket,
                       const struct command_bytes *key, struct version_row *v,
                       uint16_t digest)
{
    struct replica_row r;
    int rc = read_of(s, bucket, key, v, &r);

    if (rc != 0) {
        return rc;
    }
    r.hold_stamp = next_stamp(s->c, r.hold_stamp) | digest;
    v->flags |= r.site == 0 ? VERSION_IS_STAMPED : 0;
    return write_row(s, bucket, &r);
}

int replica_read_hold_stamp(struct step *s, uint64_t bucket,
                            const struct version_row *v, uint64_t *stamp)
{
    struct replica_row r;
    int rc = read_of(s, bucket, &s->c->key, v, &r);

    *stamp = r.hold_stamp;
    return rc;
}
