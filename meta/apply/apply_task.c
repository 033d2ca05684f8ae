/* Users of remotes and event targets, and held events
 * (meta/command/command_task.h). */
#include "base/err.h"
#include "meta/apply/apply_step.h"
#include "meta/command/command_task.h"
#include "meta/db/query.h"

#define COUNT(a) (sizeof(a) / sizeof(a)[0])

/* Runs each statement with the parameters ?1 and ?2. */
static int run_all(struct step *s, const char *const *sql, size_t count,
                   const struct command_bytes *one,
                   const struct command_bytes *two)
{
    int rc = 0;

    for (size_t i = 0; i < count && rc == 0; i++) {
        struct query q = query_open(s->db, s->err, sql[i]);
        bind_text(q.row, 1, one->p, one->len);
        if (sqlite3_bind_parameter_count(q.row) > 1) {
            bind_text(q.row, 2, two->p, two->len);
        }
        rc = query_run(&q);
    }
    return rc;
}

static int find_target(struct step *s)
{
    bool found;
    int rc = step_has(s, STMT_EVENT_TARGET_GET, &s->c->name, &found);

    s->status = rc == 0 && !found ? ERR_NOT_FOUND : 0;
    return rc;
}

/* ---- users ---- */

int apply_target_users(struct step *s)
{
    static const char *const sql[] = {
        "INSERT OR REPLACE INTO event_users VALUES (?1, ?2)"};
    int rc = find_target(s);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    s->a->access_changes++;
    return run_all(s, sql, COUNT(sql), &s->c->name, &s->c->note);
}

/* Each name gets two commas of its own, so that neighbours match too. */
#define FOLLOW(table)                                            \
    "UPDATE " table                                              \
    " SET users = trim(replace(replace("                         \
    "',' || replace(users, ',', ',,') || ',', ',' || ?1 || ','," \
    " iif(?2 = '', '', ',' || ?2 || ',')), ',,', ','), ',')"     \
    " WHERE instr(',' || users || ',', ',' || ?1 || ',') > 0"

int apply_users_follow(struct step *s)
{
    static const char *const sql[] = {(FOLLOW("remote")),
                                      (FOLLOW("event_users"))};

    s->a->access_changes++;
    return run_all(s, sql, COUNT(sql), &s->c->name, &s->c->note);
}

/* ---- holds ---- */

#define OF_HOLD " WHERE target = ?1 AND bucket = ?2"
#define HELD " FROM event_held" OF_HOLD
/* In an event, the bucket's name follows its length at offset 26. */
#define QUEUED                                                  \
    " FROM event WHERE target = ?1 AND substr(content, 27, 2 +" \
    " length(?2)) = CAST(char(length(?2), 0) || ?2 AS BLOB)"

static const char *const hold_begin[] = {
    "INSERT INTO event_hold VALUES (?1, ?2, 0, 0)"
    " ON CONFLICT DO UPDATE SET releasing = 0",
    ("INSERT INTO event_held SELECT ?1, ?2, number, content" QUEUED),
    ("UPDATE event_hold SET waiting = waiting + changes()" OF_HOLD),
    ("DELETE" QUEUED),
    "UPDATE event_target SET waiting = waiting - changes() WHERE name = ?1"};

/* The limit of 1,000 keeps each step short. */
#define OLDEST                                             \
    HELD " ORDER BY number LIMIT (SELECT max(0, min(1000," \
         " (room - waiting + 1) / 2)) FROM event_target WHERE name = ?1)"

static const char *const hold_release[] = {
    ("INSERT INTO event SELECT ?1, number, content" OLDEST),
    ("UPDATE event_hold SET waiting = waiting - changes(), releasing = "
     "1" OF_HOLD),
    ("DELETE" HELD " AND number IN (SELECT number" OLDEST ")"),
    "UPDATE event_target SET waiting = waiting + changes() WHERE name = ?1",
    ("DELETE FROM event_hold" OF_HOLD " AND waiting = 0")};

static const char *const hold_drop[] = {
    ("DELETE" HELD),
    "UPDATE event_target SET lost = lost + changes() WHERE name = ?1",
    ("DELETE FROM event_hold" OF_HOLD)};

int apply_event_hold(struct step *s)
{
    static const struct {
        const char *const *sql;
        size_t count;
    } modes[HOLD_MODES] = {[HOLD_BEGIN] = {hold_begin, COUNT(hold_begin)},
                           [HOLD_RELEASE] = {hold_release, COUNT(hold_release)},
                           [HOLD_DROP] = {hold_drop, COUNT(hold_drop)}};
    const struct command *c = s->c;
    int rc = find_target(s);

    return rc != 0 || s->status != 0
               ? rc
               : run_all(s, modes[c->flags].sql, modes[c->flags].count,
                         &c->name, &c->bucket);
}

int task_hold_event(struct step *s, const struct command_bytes *target,
                    const struct command_bytes *bucket,
                    const struct command_bytes *content, bool *held)
{
    static const char *const count[] = {
        "UPDATE event_hold SET waiting = waiting + 1" OF_HOLD};
    static const char *const lose[] = {
        "UPDATE event_target SET lost = lost + 1 WHERE name = ?1"};
    sqlite3_stmt *hold = meta_db_stmt(s->db, STMT_EVENT_HOLD_ROOM);
    struct query q;
    bool room;
    int rc;

    bind_text(hold, 1, target->p, target->len);
    bind_text(hold, 2, bucket->p, bucket->len);
    rc = step_find(s, hold, held);
    room = rc == 0 && *held && column_u64(hold, 0) != 0;
    meta_db_done(s->db, STMT_EVENT_HOLD_ROOM);
    if (!room) {
        return rc == 0 && *held ? run_all(s, lose, 1, target, bucket) : rc;
    }
    q = query_open(s->db, s->err,
                   "INSERT INTO event_held VALUES (?1, ?2, ?3, ?4)");
    bind_text(q.row, 1, target->p, target->len);
    bind_text(q.row, 2, bucket->p, bucket->len);
    bind_u64(q.row, 3, version_number(s, s->events));
    bind_bytes(q.row, 4, content->p, content->len);
    rc = query_run(&q);
    return rc == 0 ? run_all(s, count, 1, target, bucket) : rc;
}

int task_forget_target(struct step *s)
{
    static const char *const sql[] = {
        "DELETE FROM event_held WHERE target = ?1",
        "DELETE FROM event_hold WHERE target = ?1",
        "DELETE FROM event_refused WHERE target = ?1",
        "DELETE FROM event_users WHERE target = ?1"};

    return run_all(s, sql, COUNT(sql), &s->c->name, &s->c->name);
}
