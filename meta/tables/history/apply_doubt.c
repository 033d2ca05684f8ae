/* Doubts (meta/tables/history/command_doubt.h). */
#include "meta/apply/apply_step.h"
#include "meta/tables/devices/undone_estimate.h"
#include "meta/tables/history/command_doubt.h"

int apply_doubt_raise(struct step *s, const struct command_doubt_raise *c)
{
    s->a->moves++;
    return step_run(
        s, SQL("INSERT INTO doubt VALUES (?1, ?2, ?3, ?4, 0)"
               " ON CONFLICT (drive) DO UPDATE"
               " SET kind = ?2, evidence = ?3, since = ?4, resolved = 0"
               " WHERE (kind <> ?2 OR evidence <> ?3) AND (resolved <> 0"
               " OR kind <= ?2)",
               U64(c->drive), U64(c->kind), U64(c->evidence), U64(c->time_ms)));
}

int apply_undone_add(struct step *s, const struct command_undone_add *c)
{
    bool is_known = false;
    int rc = step_has(
        s, &is_known,
        SQL("SELECT 1 FROM undone WHERE place = '' AND low = ?1", U64(c->era)));

    if (rc != 0 || is_known) {
        return rc;
    }
    return step_run(s, SQL("INSERT OR IGNORE INTO undone (place, low, "
                           "high) " SQL_UNDONE_ESTIMATE,
                           U64(c->era), U64(c->time_ms)));
}

int apply_deletion_resume(struct step *s,
                          const struct command_deletion_resume *c)
{
    (void)c;
    s->a->moves++;
    return step_run(s, SQL("UPDATE doubt SET resolved = 1 WHERE resolved = 0"));
}

int apply_doubt_forget(struct step *s, const struct command_doubt_forget *c)
{
    s->a->moves++;
    return step_run(s,
                    SQL("DELETE FROM doubt WHERE drive = ?1 AND evidence = ?2",
                        U64(c->drive), U64(c->evidence)));
}
