/* Timelines (meta/tables/history/command_timeline.h). The table timeline has a
 * row for each. The current point is in the table state, which every
 * transaction writes anyway. */
#include "meta/apply/apply_step.h"
#include "meta/tables/history/command_timeline.h"

static int end_current(struct step *s)
{
    return step_run(s,
                    SQL("UPDATE timeline SET changed = ?2 WHERE id = ?1",
                        U64(s->a->state.timeline), U64(s->a->state.changed)));
}

static int forget_oldest(struct step *s)
{
    return step_run(
        s, SQL("DELETE FROM timeline WHERE number <= (SELECT max(number)"
               " FROM timeline) - ?1",
               U64(META_TIMELINES_MAX)));
}

int apply_timeline_begin(struct step *s, const struct command_timeline_begin *c)
{
    int rc =
        step_run(s, SQL("INSERT OR IGNORE INTO timeline (id, changed, begun)"
                        " VALUES (?1, 0, ?2)",
                        U64(c->id), U64(c->time_ms)));

    if (rc != 0 || sqlite3_changes(s->db->sqlite) == 0) {
        return rc;
    }
    rc = end_current(s);
    if (rc == 0) {
        rc = forget_oldest(s);
    }
    if (s->a->state.timeline ==
        0) { /* anything before may have been a change */
        s->a->state.changed = step_entry(s);
    }
    s->a->state.timeline = c->id;
    s->a->moves++;
    return rc;
}

bool timeline_has_begun(const struct step *s)
{
    return s->a->state.timeline != 0;
}

void timeline_note(struct step *s)
{
    if (s->status == 0 && timeline_has_begun(s) &&
        command_row((int)s->c->type)->kind != COMMAND_IS_UPKEEP) {
        s->a->state.changed = step_entry(s);
        s->a->moves++;
    }
}
