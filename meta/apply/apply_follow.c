/* Where a copy of the catalogue is kept (meta/command/command_follow.h). */
#include "base/err.h"
#include "meta/apply/apply_step.h"
#include "meta/db/query.h"

static struct query at_place(struct step *s, const char *sql)
{
    struct query q = query_open(s->db, s->err, sql);

    bind_text(q.row, 1, s->c->address.p, s->c->address.len);
    bind_text(q.row, 2, s->c->note.p, s->c->note.len);
    bind_u64(q.row, 3, s->c->time_ms);
    return q;
}

static int deactivate(struct step *s)
{
    struct query q = query_open(s->db, s->err,
                                "UPDATE follow SET remote = '', author = x''"
                                " WHERE remote <> ''");

    return query_run(&q);
}

/* A new place has nothing of what was erased before. */
int apply_follow_set(struct step *s)
{
    struct query q;
    bool found;
    int rc = step_has(s, STMT_REMOTE_GET, &s->c->name, &found);

    s->status = found ? 0 : ERR_NOT_FOUND;
    if (rc != 0 || !found || (rc = deactivate(s)) != 0) {
        return rc;
    }
    q = at_place(s,
                 "INSERT INTO follow VALUES (?1, ?2, ?4, ?5, ?3, 0, ?6, ?6)"
                 " ON CONFLICT DO UPDATE SET remote = ?4, author = ?5,"
                 " since = ?3");
    bind_text(q.row, 4, s->c->name.p, s->c->name.len);
    bind_bytes(q.row, 5, s->c->value.p, s->c->value.len);
    bind_u64(q.row, 6, step_entry(s));
    return query_run(&q);
}

int apply_follow_stop(struct step *s)
{
    int rc = deactivate(s);

    s->status = sqlite3_changes(s->db->sqlite) > 0 ? 0 : ERR_NOT_FOUND;
    return rc;
}

int apply_follow_done(struct step *s)
{
    struct query q = at_place(s,
                              "UPDATE follow SET copied = max(copied, ?3),"
                              " wiped = max(wiped, ?4), whole = max(whole, ?5)"
                              " WHERE url = ?1 AND path = ?2");

    bind_u64(q.row, 4, s->c->upto);
    bind_u64(q.row, 5, s->c->force ? s->c->upto : 0);
    return query_run(&q);
}

int follow_uses_remote(struct step *s, bool *used)
{
    struct query q =
        query_open(s->db, s->err, "SELECT 1 FROM follow WHERE remote = ?1");

    bind_text(q.row, 1, s->c->name.p, s->c->name.len);
    *used = query_next(&q);
    return query_close(&q);
}
