/* The steps of a purge (meta/tables/erasures/command_purge.h). */
#include "meta/apply/apply_step.h"

int apply_purge_ask(struct step *s, const struct command_purge_ask *c)
{
    s->body = s->id;
    return step_run(
        s, SQL("INSERT INTO purge VALUES (1, ?1, ?2, ?3, ?4) ON CONFLICT"
               " DO UPDATE SET upto = max(upto, ?2), step = ?3, task = ?4",
               U64(step_entry(s)), U64(c->upto), U64(s->id), U64(c->task)));
}

/* An answer to an earlier step is ignored. */
int apply_purge_tell(struct step *s, const struct command_purge_tell *c)
{
    return step_run(s,
                    SQL("INSERT OR REPLACE INTO purge_server SELECT ?1, ?2, ?3"
                        " FROM purge WHERE step = ?2",
                        U64(c->server), U64(c->step), TEXT(c->waiting)));
}
