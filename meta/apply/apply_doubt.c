/* Doubts (meta/command/command_doubt.h). */
#include "meta/apply/apply_step.h"
#include "meta/command/command_doubt.h"
#include "meta/db/query.h"

int apply_doubt_raise(struct step *s)
{
    struct query q = query_open(
        s->db, s->err,
        "INSERT INTO doubt VALUES (?1, ?2, ?3, ?4, 0) ON CONFLICT (drive)"
        " DO UPDATE SET kind = ?2, evidence = ?3, since = ?4, resolved = 0"
        " WHERE (kind <> ?2 OR evidence <> ?3)"
        " AND (resolved <> 0 OR kind <= ?2)");

    bind_u64(q.row, 1, s->c->drive);
    bind_u64(q.row, 2, s->c->state);
    bind_u64(q.row, 3, s->c->evidence);
    bind_u64(q.row, 4, s->c->time_ms);
    s->a->moves++;
    return query_run(&q);
}

int apply_deletion_resume(struct step *s)
{
    struct query q = query_open(
        s->db, s->err, "UPDATE doubt SET resolved = 1 WHERE resolved = 0");

    s->a->moves++;
    return query_run(&q);
}

int apply_doubt_forget(struct step *s)
{
    struct query q = query_open(
        s->db, s->err, "DELETE FROM doubt WHERE drive = ?1 AND evidence = ?2");

    bind_u64(q.row, 1, s->c->drive);
    bind_u64(q.row, 2, s->c->evidence);
    s->a->moves++;
    return query_run(&q);
}
