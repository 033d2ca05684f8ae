/* The table gone has a row with key 0 and version 0 for each bucket whose
 * deletions it records. Keys are hashed, so that it keeps no erased name. */
#include "meta/tables/moves/apply_move.h"

#include "base/err.h"
#include "meta/tables/moves/command_migration.h"

#define CLEAR_MAX 5000 /* rows; nothing else is applied meanwhile */

static int find(struct step *s, uint64_t bucket, uint64_t key, uint64_t which,
                bool *found)
{
    return lookup_is_gone(s->db, s->err, bucket, key, which,
                          s->c->more.replica.modified_ms, found);
}

int move_note_gone(struct step *s, uint64_t bucket,
                   const struct command_bytes *key, uint64_t which,
                   uint64_t modified_ms)
{
    bool watched = false;
    int rc = s->c->more.replica.moved ? 0 : find(s, bucket, 0, 0, &watched);

    if (rc != 0 || !watched) {
        return rc;
    }
    /* The clock of the old store may be ahead. */
    return step_run(
        s,
        SQL("INSERT INTO gone VALUES (?1, ?2, ?3, ?4) ON CONFLICT DO UPDATE"
            " SET time = max(time, ?4)",
            U64(bucket), U64(command_replica_key(key->p, key->len)), U64(which),
            U64(modified_ms > s->c->time_ms ? modified_ms : s->c->time_ms)));
}

static int judge_erasures(struct step *s)
{
    bool found;
    int rc =
        step_has(s, &found,
                 SQL("SELECT 1 FROM erasure WHERE id > ?1 AND bucket = ?2",
                     U64(s->c->more.replica.stamp - 1), TEXT(s->c->bucket)));

    if (found && s->status == 0) {
        s->status = ERR_PRECONDITION;
    }
    return rc;
}

int move_is_gone(struct step *s, uint64_t bucket, bool *gone)
{
    const struct command *c = s->c;
    bool watched = false;
    int rc = c->more.replica.moved ? find(s, bucket, 0, 0, &watched) : 0;

    *gone = false;
    if (rc == 0 && c->more.replica.moved && c->more.replica.stamp != 0) {
        rc = judge_erasures(s);
    }
    return rc == 0 && watched
               ? find(s, bucket, command_replica_key(c->key.p, c->key.len),
                      c->more.replica.name, gone)
               : rc;
}

static int clear(struct step *s, uint64_t bucket, uint64_t max)
{
    return step_run(s, SQL("DELETE FROM gone WHERE (bucket, key,"
                           " version) IN (SELECT bucket, key, version FROM gone"
                           " WHERE bucket = ?1 LIMIT ?2)",
                           U64(bucket), U64(max)));
}

int move_forget(struct step *s, uint64_t bucket)
{
    return clear(s, bucket, INT64_MAX);
}

int apply_move_watch(struct step *s, const struct command_move_watch *c)
{
    uint64_t bucket;
    int rc = step_bucket(s, &c->bucket, &bucket);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    if (!c->on) {
        rc = clear(s, bucket, CLEAR_MAX);
        s->body = sqlite3_changes(s->db->sqlite) == CLEAR_MAX;
        return rc;
    }
    return step_run(
        s, SQL("INSERT OR IGNORE INTO gone VALUES (?1, 0, 0, 0)", U64(bucket)));
}

int apply_migration_set(struct step *s, const struct command_migration_set *c)
{
    return step_run(
        s, SQL("INSERT OR REPLACE INTO migration SELECT ?1, ?2, ?3, ?4"
               " WHERE NOT EXISTS (SELECT 1 FROM migration"
               " WHERE remote = ?1 AND stage >= ?3)",
               TEXT(c->remote), TEXT(c->url), U64(c->stage), U64(c->time_ms)));
}
