/* Events that their target has refused (meta/tables/events/command_refused.h).
 */
#include "base/err.h"
#include "meta/apply/apply_step.h"
#include "meta/tables/events/command_refused.h"

/* Runs the statements of @list, if any, if the target exists. */
static int run_all(struct step *s, const struct command_bytes *target,
                   const struct sql *list)
{
    bool found;
    int rc = event_target_exists(s, target, &found);

    s->status = rc == 0 && !found ? ERR_NOT_FOUND : 0;
    s->a->events++;
    return found && list != NULL ? step_run_list(s, list) : rc;
}

int apply_event_set_aside(struct step *s,
                          const struct command_event_set_aside *c)
{
    const struct sql_value target = TEXT(c->target), number = U64(c->number);
    bool full;
    int rc = step_has(
        s, &full,
        SQL("SELECT 1 FROM event_target WHERE name = ?1 AND min(room, ?2)"
            " <= (SELECT count(*) FROM event_refused WHERE target = ?1)",
            target, U64(META_REFUSED_MAX)));

    s->status = full ? ERR_LIMIT : 0;
    if (rc != 0 || full) {
        return rc;
    }
    return run_all(
        s, &c->target,
        SQL_LIST(
            SQL("INSERT INTO event_refused SELECT ?1, ?2, 0, ?3, ?4, content"
                " FROM event WHERE target = ?1 AND number = ?2",
                target, number, U64(c->time_ms), TEXT(c->reason)),
            SQL("DELETE FROM event WHERE target = ?1 AND number = ?2", target,
                number),
            SQL("UPDATE event_target SET waiting = waiting - changes(),"
                " trouble = '', trouble_since = 0 WHERE name = ?1",
                target)));
}

#define OLDEST                                                            \
    " FROM event_refused WHERE target = ?1 AND retry = 1 ORDER BY number" \
    " LIMIT (SELECT max(0, (room - waiting + 1) / 2) FROM event_target"   \
    " WHERE name = ?1)"

int apply_event_requeue(struct step *s, const struct command_event_requeue *c)
{
    const struct sql_value target = TEXT(c->target);

    return run_all(
        s, &c->target,
        SQL_LIST(
            SQL("INSERT INTO event SELECT ?1, number, content" OLDEST, target),
            SQL("DELETE FROM event_refused WHERE target = ?1"
                " AND number IN (SELECT number" OLDEST ")",
                target),
            SQL("UPDATE event_target SET waiting = waiting + changes()"
                " WHERE name = ?1",
                target)));
}

#define CHOSEN " WHERE target = ?1 AND retry = 0 AND ?2 IN (0, number)"

/* Every partition gets these commands, and the first one audits them. */
static int run_on_chosen(struct step *s, const struct command_event_retry *c,
                         struct sql sql)
{
    bool is_here = c->number == 0 || c->partition == s->a->partition;

    if (c->number != 0) {
        audit_detail(s, "id=" META_REFUSED_ID, c->partition,
                     (unsigned long long)c->number);
    }
    return run_all(s, &c->target, is_here ? SQL_LIST(sql) : NULL);
}

int apply_event_retry(struct step *s, const struct command_event_retry *c)
{
    return run_on_chosen(s, c,
                         SQL("UPDATE event_refused SET retry = 1" CHOSEN,
                             TEXT(c->target), U64(c->number)));
}

int apply_event_drop(struct step *s, const struct command_event_retry *c)
{
    return run_on_chosen(s, c,
                         SQL("DELETE FROM event_refused" CHOSEN,
                             TEXT(c->target), U64(c->number)));
}
