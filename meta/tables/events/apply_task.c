/* Users of remotes and event targets, and held events
 * (meta/tables/events/command_task.h). */
#include "base/err.h"
#include "meta/apply/apply_step.h"
#include "meta/tables/events/command_task.h"

static int find_target(struct step *s, const struct command_bytes *target)
{
    bool found;
    int rc = event_target_exists(s, target, &found);

    s->status = rc == 0 && !found ? ERR_NOT_FOUND : 0;
    return rc;
}

/* ---- users ---- */

int apply_target_users(struct step *s, const struct command_target_users *c)
{
    int rc = find_target(s, &c->target);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    s->a->access_changes++;
    return step_run(s, SQL("INSERT OR REPLACE INTO event_users VALUES (?1, ?2)",
                           TEXT(c->target), TEXT(c->users)));
}

/* Each name gets two commas of its own, so that neighbours match too. */
#define FOLLOW(table)                                            \
    "UPDATE " table                                              \
    " SET users = trim(replace(replace("                         \
    "',' || replace(users, ',', ',,') || ',', ',' || ?1 || ','," \
    " iif(?2 = '', '', ',' || ?2 || ',')), ',,', ','), ',')"     \
    " WHERE instr(',' || users || ',', ',' || ?1 || ',') > 0"

int apply_users_follow(struct step *s, const struct command_users_follow *c)
{
    const struct sql_value from = TEXT(c->from), to = TEXT(c->to);

    s->a->access_changes++;
    return step_run_all(s, SQL(FOLLOW("remote"), from, to),
                        SQL(FOLLOW("event_users"), from, to));
}

/* ---- holds ---- */

#define OF_HOLD " WHERE target = ?1 AND bucket = ?2"
#define HELD " FROM event_held" OF_HOLD
/* In an event, the bucket's name follows its length at offset 26. */
#define QUEUED                                                  \
    " FROM event WHERE target = ?1 AND substr(content, 27, 2 +" \
    " length(?2)) = CAST(char(length(?2), 0) || ?2 AS BLOB)"

static int hold_begin(struct step *s, struct sql_value target,
                      struct sql_value bucket)
{
    return step_run_all(
        s,
        SQL("INSERT INTO event_hold VALUES (?1, ?2, 0, 0)"
            " ON CONFLICT DO UPDATE SET releasing = 0",
            target, bucket),
        SQL("INSERT INTO event_held SELECT ?1, ?2, number, content" QUEUED,
            target, bucket),
        SQL("UPDATE event_hold SET waiting = waiting + changes()" OF_HOLD,
            target, bucket),
        SQL("DELETE" QUEUED, target, bucket),
        SQL("UPDATE event_target SET waiting = waiting - changes()"
            " WHERE name = ?1",
            target));
}

/* The limit of 1,000 keeps each step short. */
#define OLDEST                                             \
    HELD " ORDER BY number LIMIT (SELECT max(0, min(1000," \
         " (room - waiting + 1) / 2)) FROM event_target WHERE name = ?1)"

static int hold_release(struct step *s, struct sql_value target,
                        struct sql_value bucket)
{
    return step_run_all(
        s,
        SQL("INSERT INTO event SELECT ?1, number, content" OLDEST, target,
            bucket),
        SQL("UPDATE event_hold SET waiting = waiting - changes(),"
            " releasing = 1" OF_HOLD,
            target, bucket),
        SQL("DELETE" HELD " AND number IN (SELECT number" OLDEST ")", target,
            bucket),
        SQL("UPDATE event_target SET waiting = waiting + changes()"
            " WHERE name = ?1",
            target),
        SQL("DELETE FROM event_hold" OF_HOLD " AND waiting = 0", target,
            bucket));
}

static int hold_drop(struct step *s, struct sql_value target,
                     struct sql_value bucket)
{
    return step_run_all(
        s, SQL("DELETE" HELD, target, bucket),
        SQL("UPDATE event_target SET lost = lost + changes() WHERE name = ?1",
            target),
        SQL("DELETE FROM event_hold" OF_HOLD, target, bucket));
}

int apply_event_hold(struct step *s, const struct command_event_hold *c)
{
    static int (*const modes[HOLD_MODES])(struct step *, struct sql_value,
                                          struct sql_value) = {
        [HOLD_BEGIN] = hold_begin,
        [HOLD_RELEASE] = hold_release,
        [HOLD_DROP] = hold_drop};
    int rc = find_target(s, &c->target);

    return rc != 0 || s->status != 0
               ? rc
               : modes[c->mode](s, TEXT(c->target), TEXT(c->bucket));
}

int task_hold_event(struct step *s, const struct command_bytes *target,
                    const struct command_bytes *bucket,
                    const struct command_bytes *content, bool *held)
{
    struct query q = step_query(
        s, SQL("SELECT event_hold.waiting < room FROM event_hold, event_target"
               " WHERE target = ?1 AND bucket = ?2 AND name = ?1",
               TEXT(*target), TEXT(*bucket)));
    bool room;
    int rc = QUERY_ROW(q, held, TO(room));

    if (rc != 0 || !*held) {
        return rc;
    }
    if (!room) {
        return event_note_lost(s, target);
    }
    return step_run_all(
        s,
        SQL("INSERT INTO event_held VALUES (?1, ?2, ?3, ?4)", TEXT(*target),
            TEXT(*bucket), U64(version_number(s, s->events)), BLOB(*content)),
        SQL("UPDATE event_hold SET waiting = waiting + 1" OF_HOLD,
            TEXT(*target), TEXT(*bucket)));
}

int task_forget_target(struct step *s,
                       const struct command_event_target_remove *c)
{
    const struct sql_value name = TEXT(c->name);

    return step_run_all(
        s, SQL("DELETE FROM event_held WHERE target = ?1", name),
        SQL("DELETE FROM event_hold WHERE target = ?1", name),
        SQL("DELETE FROM event_refused WHERE target = ?1", name),
        SQL("DELETE FROM event_users WHERE target = ?1", name));
}
