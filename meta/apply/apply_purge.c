/* The steps of a purge (meta/command/command_purge.h). */
#include "meta/apply/apply_step.h"
#include "meta/db/query.h"

int apply_purge_ask(struct step *s)
{
    struct query q = query_open(
        s->db, s->err,
        "INSERT INTO purge VALUES (1, ?1, ?2, ?3, ?4) ON CONFLICT DO UPDATE"
        " SET upto = max(upto, ?2), step = ?3, task = ?4");

    bind_u64(q.row, 1, step_entry(s));
    bind_u64(q.row, 2, s->c->upto);
    bind_u64(q.row, 3, s->id);
    bind_u64(q.row, 4, s->c->state);
    s->body = s->id;
    return query_run(&q);
}

/* An answer to an earlier step is ignored. */
int apply_purge_tell(struct step *s)
{
    struct query q =
        query_open(s->db, s->err,
                   "INSERT OR REPLACE INTO purge_server"
                   " SELECT ?1, ?2, ?3 FROM purge WHERE step = ?2");

    bind_u64(q.row, 1, s->c->server);
    bind_u64(q.row, 2, s->c->request);
    bind_text(q.row, 3, s->c->reason.p, s->c->reason.len);
    return query_run(&q);
}
