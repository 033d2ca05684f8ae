/* The places of walks (command_place.h). */
#include "meta/apply/apply_step.h"

int walk_leave_key(struct step *s, uint64_t bucket,
                   const struct command_bytes *key)
{
    return step_run(s, SQL("UPDATE walk SET key = max("
                           " ifnull((SELECT max(key) FROM version"
                           "  WHERE bucket = ?1 AND key <= ?2), x''),"
                           " ifnull((SELECT max(key) FROM history"
                           "  WHERE bucket = ?1 AND key <= ?2), x''))"
                           " WHERE bucket = ?1 AND key = ?2",
                           U64(bucket), BLOB(*key)));
}

int apply_walk_set(struct step *s, const struct command_walk_set *c)
{
    uint64_t bucket = 0;
    int rc = c->bucket.len > 0 ? step_bucket(s, &c->bucket, &bucket) : 0;

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    if (c->state.len == 0) {
        return step_run(s,
                        SQL("DELETE FROM walk WHERE bucket = ?1 AND kind = ?2",
                            U64(bucket), U64(c->kind)));
    }
    rc = step_run(s,
                  SQL("INSERT OR REPLACE INTO walk VALUES (?1, ?2, ?3, ?4)",
                      U64(bucket), U64(c->kind), BLOB(c->key), BLOB(c->state)));
    return rc == 0 ? walk_leave_key(s, bucket, &c->key) : rc;
}
