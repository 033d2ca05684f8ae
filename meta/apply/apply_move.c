/* The table gone has a row with key 0 and version 0 for each bucket whose
 * deletions it records. Keys are hashed, so that it keeps no erased name. */
#include "meta/apply/apply_move.h"

#include "base/err.h"

#define CLEAR_MAX 5000 /* rows; nothing else is applied meanwhile */

static int find(struct step *s, uint64_t bucket, uint64_t key, uint64_t which,
                bool *found)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_GONE_GET);
    int rc;

    bind_u64(q, 1, bucket);
    bind_u64(q, 2, key);
    bind_u64(q, 3, which);
    bind_u64(q, 4, s->c->replica.modified_ms);
    rc = step_find(s, q, found);
    meta_db_done(s->db, STMT_GONE_GET);
    return rc;
}

int move_note_gone(struct step *s, uint64_t bucket,
                   const struct command_bytes *key, uint64_t which,
                   uint64_t modified_ms)
{
    bool watched = false;
    sqlite3_stmt *q;
    int rc = s->c->replica.moved ? 0 : find(s, bucket, 0, 0, &watched);

    if (rc != 0 || !watched) {
        return rc;
    }
    q = meta_db_stmt(s->db, STMT_GONE_PUT);
    bind_u64(q, 1, bucket);
    bind_u64(q, 2, command_replica_key(key->p, key->len));
    bind_u64(q, 3, which);
    /* The clock of the old store may be ahead. */
    bind_u64(q, 4, modified_ms > s->c->time_ms ? modified_ms : s->c->time_ms);
    return step_run(s, STMT_GONE_PUT, q);
}

static int judge_erasures(struct step *s)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_ERASURE_LIST);
    const struct command_bytes *bucket = &s->c->bucket;
    bool found = true;
    int rc = 0;

    bind_u64(q, 1, s->c->replica.stamp - 1);
    bind_u64(q, 2, INT64_MAX);
    while (rc == 0 && found && s->status == 0) {
        rc = step_find(s, q, &found);
        if (rc == 0 && found && column_is(q, 1, bucket)) {
            s->status = ERR_PRECONDITION;
        }
    }
    meta_db_done(s->db, STMT_ERASURE_LIST);
    return rc;
}

int move_is_gone(struct step *s, uint64_t bucket, bool *gone)
{
    const struct command *c = s->c;
    bool watched = false;
    int rc = c->replica.moved ? find(s, bucket, 0, 0, &watched) : 0;

    *gone = false;
    if (rc == 0 && c->replica.moved && c->replica.stamp != 0) {
        rc = judge_erasures(s);
    }
    return rc == 0 && watched
               ? find(s, bucket, command_replica_key(c->key.p, c->key.len),
                      c->replica.name, gone)
               : rc;
}

static int clear(struct step *s, uint64_t bucket, uint64_t max)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_GONE_CLEAR);

    bind_u64(q, 1, bucket);
    bind_u64(q, 2, max);
    return step_run(s, STMT_GONE_CLEAR, q);
}

int move_forget(struct step *s, uint64_t bucket)
{
    return clear(s, bucket, INT64_MAX);
}

int apply_move_watch(struct step *s)
{
    sqlite3_stmt *q;
    uint64_t bucket;
    int rc = step_bucket(s, &s->c->bucket, &bucket);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    if (!s->c->begin) {
        rc = clear(s, bucket, CLEAR_MAX);
        s->body = sqlite3_changes(s->db->sqlite) == CLEAR_MAX;
        return rc;
    }
    q = meta_db_stmt(s->db, STMT_GONE_WATCH);
    bind_u64(q, 1, bucket);
    return step_run(s, STMT_GONE_WATCH, q);
}
