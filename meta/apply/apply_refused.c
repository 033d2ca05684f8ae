/* Events that their target has refused (meta/command/command_refused.h). */
#include "base/err.h"
#include "meta/apply/apply_step.h"
#include "meta/command/command_refused.h"
#include "meta/db/query.h"

/* Binds as many as @sql uses of: target, event's number, time and reason. */
static struct query open_bound(struct step *s, const char *sql)
{
    const struct command *c = s->c;
    struct query q = query_open(s->db, s->err, sql);
    int count = sqlite3_bind_parameter_count(q.row);

    bind_text(q.row, 1, c->name.p, c->name.len);
    if (count > 1) {
        bind_u64(q.row, 2, c->revision);
    }
    if (count > 2) {
        bind_u64(q.row, 3, c->time_ms);
        bind_text(q.row, 4, c->reason.p, c->reason.len);
    }
    return q;
}

/* Runs the statements up to a NULL, if the target exists. */
static int run_all(struct step *s, const char *const *sql)
{
    bool found;
    int rc = step_has(s, STMT_EVENT_TARGET_GET, &s->c->name, &found);

    s->status = rc == 0 && !found ? ERR_NOT_FOUND : 0;
    for (; rc == 0 && found && *sql != NULL; sql++) {
        struct query q = open_bound(s, *sql);
        rc = query_run(&q);
    }
    s->a->events++;
    return rc;
}

int apply_event_set_aside(struct step *s)
{
    static const char *const sql[] = {
        ("INSERT INTO event_refused SELECT ?1, ?2, 0, ?3, ?4, content"
         " FROM event WHERE target = ?1 AND number = ?2"),
        "DELETE FROM event WHERE target = ?1 AND number = ?2",
        ("UPDATE event_target SET waiting = waiting - changes(), trouble = '',"
         " trouble_since = 0 WHERE name = ?1"),
        NULL};
    struct query q = open_bound(
        s,
        "SELECT room, (SELECT count(*) FROM event_refused WHERE target = ?1)"
        " FROM event_target WHERE name = ?1");
    bool full =
        query_next(&q) && (column_u64(q.row, 1) >= column_u64(q.row, 0) ||
                           column_u64(q.row, 1) >= META_REFUSED_MAX);
    int rc = query_close(&q);

    s->status = full ? ERR_LIMIT : 0;
    return rc != 0 || full ? rc : run_all(s, sql);
}

#define OLDEST                                                            \
    " FROM event_refused WHERE target = ?1 AND retry = 1 ORDER BY number" \
    " LIMIT (SELECT max(0, (room - waiting + 1) / 2) FROM event_target"   \
    " WHERE name = ?1)"

int apply_event_requeue(struct step *s)
{
    static const char *const sql[] = {
        ("INSERT INTO event SELECT ?1, number, content" OLDEST),
        ("DELETE FROM event_refused WHERE target = ?1"
         " AND number IN (SELECT number" OLDEST ")"),
        "UPDATE event_target SET waiting = waiting + changes() WHERE name = ?1",
        NULL};

    return run_all(s, sql);
}

#define CHOSEN " WHERE target = ?1 AND retry = 0 AND ?2 IN (0, number)"

/* Every partition gets these commands, and the first one audits them. */
static int run_on_chosen(struct step *s, const char *statement)
{
    bool is_here = s->c->revision == 0 || s->c->number == s->a->partition;
    const char *const sql[] = {is_here ? statement : NULL, NULL};

    return run_all(s, sql);
}

int apply_event_retry(struct step *s)
{
    return run_on_chosen(s, "UPDATE event_refused SET retry = 1" CHOSEN);
}

int apply_event_drop(struct step *s)
{
    return run_on_chosen(s, "DELETE FROM event_refused" CHOSEN);
}
