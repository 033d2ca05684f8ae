/* Versions that are replicated again (meta/tables/replication/command_mend.h).
 */
#include "meta/apply/apply_step.h"
#include "meta/tables/replication/command_mend.h"

/* A key whose newest version is a delete marker has only a history. */
static int find_newest(struct step *s, uint64_t bucket, struct version_row *v)
{
    const struct command_bytes *key = &s->c->key;
    int rc = version_find(s, bucket, key, META_VERSION_CURRENT, v);

    return rc == 0 && !v->there
               ? step_version_row(s, LOOKUP_NEWEST, bucket, key, 0, v)
               : rc;
}

int apply_owed_again(struct step *s, const struct command_owed_again *c)
{
    unsigned what = (unsigned)c->again.what;
    struct version_row v;
    uint64_t bucket;
    int rc = step_bucket(s, &c->bucket, &bucket);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    if (c->again.newest != 0) {
        rc = find_newest(s, bucket, &v);
        if (rc != 0 || !v.there || v.name != c->again.newest) {
            return rc;
        }
    }
    rc = version_find(s, bucket, &s->c->key, c->again.version, &v);
    if (rc != 0 || !v.there || v.name != c->again.version ||
        (v.flags & VERSION_IS_EXPIRY) != 0) {
        return rc;
    }
    return (what & META_OWED_NEW) != 0
               ? link_note(s, bucket, &s->c->key, version_number_of(&v),
                           what | META_OWED_WALK, v.size_bytes)
               : link_note(s, bucket, &s->c->key, version_number_of(&v), what,
                           0);
}

int apply_replica_lacking(struct step *s,
                          const struct command_replica_lacking *c)
{
    struct version_row v;
    uint64_t bucket;
    int rc = step_bucket(s, &c->bucket, &bucket);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    rc = version_find(s, bucket, &c->key, c->version, &v);
    if (rc != 0 || !v.there || v.name != c->version ||
        ((v.flags & VERSION_IS_LACKING) != 0) == c->lacking) {
        return rc;
    }
    v.flags ^= VERSION_IS_LACKING;
    return version_write(s, bucket, &c->key, &v, NULL);
}

/* An erased version keeps its number, by which a removal that is still owed
 * finds the row. */
int apply_replica_mark(struct step *s, const struct command_replica_mark *c)
{
    bool erased = c->mark == MARK_ERASED;
    uint64_t bucket;
    int rc = step_bucket(s, &c->bucket, &bucket);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    return step_run(
        s, SQL("INSERT INTO replica VALUES (?1, ?2, ?3, ?4, ?5, ?6, 0, 0, ?7)"
               " ON CONFLICT DO UPDATE SET removed = ?7, tags = 0, hold = 0,"
               " version = CASE WHEN ?6 = 0 THEN 0 ELSE max(version, ?6) END"
               " WHERE (removed > 0 OR version = 0) AND removed < ?8",
               U64(bucket), U64(command_replica_key(c->key.p, c->key.len)),
               U64(c->modified_ms), U64(c->site), U64(c->origin),
               U64(erased ? META_VERSION_NULL : 0),
               U64(erased ? META_REMOVED_FOR_EVER : 0),
               U64(META_REMOVED_FOR_EVER)));
}
