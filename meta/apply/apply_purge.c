/* The steps of a purge (meta/command/command_purge.h). */
#include "meta/apply/apply_step.h"

int apply_purge_ask(struct step *s)
{
    s->body = s->id;
    return step_run(
        s,
        SQL("INSERT INTO purge VALUES (1, ?1, ?2, ?3, ?4) ON CONFLICT"
            " DO UPDATE SET upto = max(upto, ?2), step = ?3, task = ?4",
            U64(step_entry(s)), U64(s->c->upto), U64(s->id), U64(s->c->state)));
}

/* An answer to an earlier step is ignored. */
int apply_purge_tell(struct step *s)
{
    return step_run(
        s, SQL("INSERT OR REPLACE INTO purge_server SELECT ?1, ?2, ?3"
               " FROM purge WHERE step = ?2",
               U64(s->c->server), U64(s->c->request), TEXT(s->c->reason)));
}
