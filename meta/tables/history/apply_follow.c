/* Where a copy of the catalogue is kept (meta/tables/history/command_follow.h).
 */
#include "base/err.h"
#include "meta/apply/apply_step.h"

#define PLACE(c) TEXT((c)->url), TEXT((c)->path)

static int deactivate(struct step *s)
{
    return step_run(
        s,
        SQL("UPDATE follow SET remote = '', author = x'' WHERE remote <> ''"));
}

/* A new place has nothing of what was erased before. */
int apply_follow_set(struct step *s, const struct command_follow_set *c)
{
    bool found;
    int rc = remote_exists(s, &c->remote, &found);

    s->status = found ? 0 : ERR_NOT_FOUND;
    if (rc != 0 || !found || (rc = deactivate(s)) != 0) {
        return rc;
    }
    return step_run(
        s, SQL("INSERT INTO follow VALUES (?1, ?2, ?4, ?5, ?3, 0, ?6, ?6)"
               " ON CONFLICT DO UPDATE SET remote = ?4, author = ?5,"
               " since = ?3",
               PLACE(c), U64(c->time_ms), TEXT(c->remote), BLOB(c->author),
               U64(step_entry(s))));
}

int apply_follow_stop(struct step *s, const struct command_follow_stop *c)
{
    int rc = deactivate(s);

    (void)c;
    s->status = sqlite3_changes(s->db->sqlite) > 0 ? 0 : ERR_NOT_FOUND;
    return rc;
}

int apply_follow_done(struct step *s, const struct command_follow_done *c)
{
    return step_run(s, SQL("UPDATE follow SET copied = max(copied, ?3),"
                           " wiped = max(wiped, ?4), whole = max(whole, ?5)"
                           " WHERE url = ?1 AND path = ?2",
                           PLACE(c), U64(c->copied_ms), U64(c->wiped),
                           U64(c->whole ? c->wiped : 0)));
}

int follow_uses_remote(struct step *s, const struct command_remote_remove *c,
                       bool *used)
{
    return step_has(
        s, used, SQL("SELECT 1 FROM follow WHERE remote = ?1", TEXT(c->name)));
}
