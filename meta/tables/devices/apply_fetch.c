/* A row of table fetch has the totals of its members, so that neither a listing
 * nor a device's progress reads a whole group. A member is "listed" while its
 * device's orders contain the request. */
#include "meta/tables/devices/apply_fetch.h"

#include "base/check.h"
#include "base/err.h"
#include "base/number.h"
#include "base/text.h"
#include "base/units.h"
#include "meta/apply/apply_step.h"
#include "meta/command/values.h"

/* How many finished requests a device or group keeps, and how many triggers. A
 * large group keeps fewer, so that they have about HISTORY_MEMBERS rows. */
#define HISTORY_MAX 100
#define HISTORY_MIN 10
#define HISTORY_MEMBERS 100000
#define HISTORY_MS (90 * DAY_MS) /* also ends that of removed devices */
#define PRUNED_PER_FETCH 2       /* more than are added, so a surplus shrinks */
/* A cancellation stays until its devices have heard of it, or for HISTORY_MS.
 * An absent device can know only its oldest requests, so this many suffice. */
#define CANCELLATIONS_MAX (2 * META_FETCH_OPEN_MAX)

/* ---- totals ---- */

/* Adds a member to the totals of its fetch, or with a @sign of -1 takes it out.
 */
static int tally(struct step *s, uint64_t fetch, struct command_bytes name,
                 int sign)
{
    return step_run(
        s,
        SQL("UPDATE fetch AS f SET waiting = waiting + ?3 * (state = 0),"
            " delivering = delivering + ?3 * (state = 1),"
            " done = done + ?3 * (state = 2),"
            " cancelled = cancelled + ?3 * (state = 3),"
            " failed = failed + ?3 * (state > 3),"
            " incomplete = f.incomplete + ?3 * m.incomplete,"
            " objects = f.objects + ?3 * m.objects,"
            " bytes = f.bytes + ?3 * m.bytes,"
            " pending = f.pending + ?3 * m.pending,"
            " pending_bytes = f.pending_bytes + ?3 * m.pending_bytes,"
            " undated = f.undated + ?3 * m.undated"
            " FROM fetch_member m WHERE seq = ?1 AND fetch = ?1 AND name = ?2",
            U64(fetch), TEXT(name), U64(sign)));
}

/* Call it after the totals have changed. */
static int note_end(struct step *s, uint64_t fetch)
{
    return step_run(s, SQL("UPDATE fetch SET ended ="
                           " iif(waiting + delivering > 0, NULL,"
                           " ifnull(ended, max(created, ?2))) WHERE seq = ?1",
                           U64(fetch), U64(s->a->state.latest_ms)));
}

/* Runs @change, which updates one member, and corrects the totals. */
static int change_member(struct step *s, uint64_t fetch,
                         struct command_bytes name, struct sql change)
{
    int rc = tally(s, fetch, name, -1);

    if (rc == 0) {
        rc = step_run(s, change);
    }
    if (rc == 0) {
        rc = tally(s, fetch, name, 1);
    }
    if (rc != 0) {
        return rc;
    }
    return note_end(s, fetch);
}

/* ---- history ---- */

/* Removes a few of the fetches that @surplus finds, one at a time. */
static int prune(struct step *s, struct sql surplus)
{
    for (int i = 0; i < PRUNED_PER_FETCH; i++) {
        uint64_t fetch = 0;
        int rc = step_number(s, &fetch, surplus);

        if (rc != 0 || fetch == 0) {
            return rc;
        }
        rc = step_run_all(
            s, SQL("DELETE FROM fetch_member WHERE fetch = ?1", U64(fetch)),
            SQL("DELETE FROM fetch WHERE seq = ?1", U64(fetch)));
        if (rc != 0) {
            return rc;
        }
    }
    return 0;
}

/* Makes space for another fetch, and gives its place in their order. */
static int begin_fetch(struct step *s, struct sql surplus, uint64_t *fetch)
{
    uint64_t old_ms = larger_u64(s->c->time_ms, HISTORY_MS) - HISTORY_MS;
    int rc =
        step_number(s, fetch, SQL("SELECT ifnull(max(seq), 0) + 1 FROM fetch"));

    if (rc == 0) {
        rc = prune(s, surplus);
    }
    if (rc != 0) {
        return rc;
    }
    return prune(s, SQL("SELECT seq FROM fetch WHERE ended < ?1"
                        " ORDER BY ended, seq LIMIT 1",
                        U64(old_ms)));
}

/* ---- requests ---- */

/* The devices that the target ?1 names, which is a group if ?2 is true. */
/* clang-format off */
#define TARGETED                                                              \
    "(SELECT name, state = 1 AND (" SQL_DEVICE_SETTING("policy.keeps") " IS 1" \
    " OR EXISTS"                                                              \
    " (SELECT 1 FROM device_kept k WHERE k.number = d.number AND objects > 0))" \
    " AS keeps, (SELECT count(*) FROM fetch_member m WHERE m.name = d.name"   \
    " AND listed = 1 AND m.state < 2) AS unfinished"                          \
    " FROM (SELECT * FROM device WHERE NOT ?2 AND name = ?1 UNION ALL"        \
    " SELECT * FROM device WHERE ?2 AND "                                     \
    SQL_DEVICE_SETTING("group") " = ?1) d)"
/* clang-format on */

struct audience {
    uint64_t devices;
    uint64_t members;   /* those that keep */
    uint64_t available; /* the members that can take another request */
};

static int validate_ask(struct step *s, const struct command_fetch_ask *c,
                        struct audience *a)
{
    uint64_t unfinished = 0;
    bool taken = false;
    struct query q = step_query(
        s, SQL("SELECT count(*), sum(keeps), sum(keeps AND unfinished < ?3),"
               " (SELECT count(*) FROM fetch WHERE target = ?1"
               " AND of_group = ?2 AND NOT triggered AND ended IS NULL),"
               " EXISTS (SELECT 1 FROM fetch WHERE id = ?4) FROM " TARGETED,
               TEXT(c->target), U64(c->of_group), U64(META_FETCH_OPEN_MAX),
               U64(c->id)));
    int rc = QUERY_ROW(q, NULL, TO(a->devices), TO(a->members),
                       TO(a->available), TO(unfinished), TO(taken));

    if (taken) {
        s->status = ERR_EXISTS;
    } else if (a->members == 0) {
        s->status = ERR_NOT_FOUND;
    } else if (a->available == 0 || unfinished >= META_FETCH_GROUP_OPEN_MAX) {
        s->status = ERR_LIMIT;
    }
    return rc;
}

static int wake_members(struct step *s, uint64_t fetch)
{
    return step_run(
        s, SQL("INSERT INTO device_kept (number, changed) SELECT number, ?2"
               " FROM fetch_member CROSS JOIN device USING (name)"
               " WHERE fetch = ?1 AND listed = 1"
               " ON CONFLICT (number) DO UPDATE SET changed = ?2",
               U64(fetch), U64(s->id)));
}

static void audit_request(struct step *s, const struct command_fetch_ask *c)
{
    char since[TEXT_TIME_MAX], until[TEXT_TIME_MAX];

    audit_detail(s, "of=%s id=%016llx since=%s until=%s%s%s%s",
                 c->of_group ? "group" : "device", (unsigned long long)c->id,
                 text_iso8601(c->since_ms, since),
                 text_iso8601(c->until_ms, until), c->urgent ? " urgent" : "",
                 c->uncertain ? " uncertain" : "", c->again ? " again" : "");
    if (c->prefix.len > 0 && s->c->more.hides_prefix) {
        audit_detail(s, "with_prefix");
    } else if (c->prefix.len > 0) {
        /* The encoding keeps a prefix from passing for further words. */
        audit_detail(s, "prefix=");
        text_uri_encode(&s->audit.detail, c->prefix.p, c->prefix.len, true);
    }
}

static int insert_request(struct step *s, const struct command_fetch_ask *c,
                          const struct audience *a, uint64_t fetch)
{
    return step_run_all(
        s,
        SQL("INSERT INTO fetch (seq, id, target, of_group, since, until,"
            " prefix, urgent, uncertain, user, user_arn, created, waiting,"
            " failed, skipped, again) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8,"
            " ?9, ?10, ?11, ?12, ?13, ?14, ?15, ?16)",
            U64(fetch), U64(c->id), TEXT(c->target), U64(c->of_group),
            U64(c->since_ms), U64(c->until_ms), TEXT(c->prefix), U64(c->urgent),
            U64(c->uncertain), TEXT(c->user), TEXT(c->user_arn),
            U64(c->time_ms), U64(a->available), U64(a->members - a->available),
            U64(a->devices - a->members), U64(c->again)),
        SQL("INSERT INTO fetch_member (fetch, name, state, listed)"
            " SELECT ?4, name, iif(unfinished < ?3, 0, ?5), unfinished < ?3"
            " FROM " TARGETED " WHERE keeps",
            TEXT(c->target), U64(c->of_group), U64(META_FETCH_OPEN_MAX),
            U64(fetch), U64(FETCH_OVERLOADED)));
}

int apply_fetch_ask(struct step *s, const struct command_fetch_ask *c)
{
    struct audience a = {0};
    uint64_t fetch = 0, history;
    int rc = validate_ask(s, c, &a);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    CHECK(a.members > 0);
    audit_request(s, c);
    history = smaller_u64(HISTORY_MAX,
                          larger_u64(HISTORY_MIN, HISTORY_MEMBERS / a.members));
    rc = begin_fetch(s,
                     SQL("SELECT seq FROM fetch WHERE target = ?1"
                         " AND of_group = ?2 AND NOT triggered"
                         " AND ended NOT NULL AND (cancelled = 0 OR NOT EXISTS"
                         " (SELECT 1 FROM fetch_member"
                         " WHERE fetch = seq AND listed))"
                         " ORDER BY ended DESC, seq DESC LIMIT 1 OFFSET ?3",
                         TEXT(c->target), U64(c->of_group), U64(history - 1)),
                     &fetch);
    if (rc == 0) {
        rc = insert_request(s, c, &a, fetch);
    }
    if (rc == 0) {
        rc = wake_members(s, fetch);
    }
    return rc;
}

int apply_fetch_cancel(struct step *s, const struct command_fetch_cancel *c)
{
    struct command_fetch_ask asked = {.id = c->id};
    char target[META_DEVICE_MAX + 1] = "";
    uint64_t fetch = 0;
    struct query q =
        step_query(s, SQL("SELECT seq, target, of_group, since, until"
                          " FROM fetch WHERE id = ?1 AND NOT triggered",
                          U64(c->id)));
    int rc = QUERY_ROW(q, NULL, TO(fetch), TO(target), TO(asked.of_group),
                       TO(asked.since_ms), TO(asked.until_ms));

    if (rc != 0 || fetch == 0) {
        s->status = ERR_NOT_FOUND;
        return rc;
    }
    audit_detail(s, "name=%s", target);
    audit_request(s, &asked);
    rc = step_run_all(
        s,
        SQL("UPDATE fetch_member AS m SET state = ?2, listed = state > 0 OR"
            " (SELECT count(*) FROM fetch_member WHERE name = m.name"
            " AND listed = 1 AND fetch < ?1) < ?3"
            " WHERE fetch = ?1 AND state < 2",
            U64(fetch), U64(FETCH_CANCELLED), U64(CANCELLATIONS_MAX)),
        SQL("UPDATE fetch SET cancelled = cancelled + waiting + delivering,"
            " waiting = 0, delivering = 0 WHERE seq = ?1",
            U64(fetch)));
    if (rc == 0) {
        rc = note_end(s, fetch);
    }
    if (rc != 0) {
        return rc;
    }
    return wake_members(s, fetch);
}

/* ---- what a device says ---- */

/* Unfinished triggers give way too, though last, because only the device
 * decides how many it has. */
static int insert_trigger(struct step *s, struct command_bytes name,
                          uint64_t id)
{
    uint64_t fetch = 0;
    int rc = begin_fetch(
        s,
        SQL("SELECT seq FROM fetch WHERE target = ?1 AND of_group = 0"
            " AND triggered ORDER BY ended NOT NULL, seq DESC LIMIT 1 OFFSET "
            "?2",
            TEXT(name), U64(HISTORY_MAX - 1)),
        &fetch);

    if (rc != 0) {
        return rc;
    }
    return step_run_all(
        s,
        SQL("INSERT INTO fetch (seq, id, target, created, triggered, waiting)"
            " VALUES (?1, ?2, ?3, ?4, 1, 1)",
            U64(fetch), U64(id), TEXT(name), U64(s->c->time_ms)),
        SQL("INSERT INTO fetch_member (fetch, name) VALUES (?1, ?2)",
            U64(fetch), TEXT(name)));
}

static int put_trigger(struct step *s, struct command_bytes name,
                       const struct command_fetch_trigger *t)
{
    bool known = false;
    int rc = step_has(s, &known,
                      SQL("SELECT 1 FROM fetch WHERE id = ?1", U64(t->id)));

    if (rc == 0 && !known) {
        rc = insert_trigger(s, name, t->id);
    }
    if (rc != 0) {
        return rc;
    }
    return step_run(
        s, SQL("UPDATE fetch SET since = ?3, until = ?4, prefix = ?5,"
               " reason = ?6, urgent = ?7"
               " WHERE id = ?1 AND target = ?2 AND triggered",
               U64(t->id), TEXT(name), U64(t->since_ms), U64(t->until_ms),
               TEXT(t->prefix), TEXT(t->reason), U64(t->urgent)));
}

/* The answer to a request is final, so a late message cannot undo it. A trigger
 * can be extended, or get its date, after it has finished. */
static int put_progress(struct step *s, struct command_bytes name,
                        const struct command_fetch_progress *p)
{
    enum fetch_state state = FETCH_WAITING;
    uint64_t fetch = 0;
    struct query q = step_query(
        s, SQL("SELECT seq, state FROM fetch JOIN fetch_member ON fetch = seq"
               " WHERE id = ?1 AND name = ?2 AND (listed OR triggered)",
               U64(p->id), TEXT(name)));
    int rc = QUERY_ROW(q, NULL, TO(fetch), TO(state));

    if (rc != 0 || fetch == 0) {
        return rc;
    }
    if (state != FETCH_CANCELLED) {
        state = p->finished ? FETCH_DONE : FETCH_DELIVERING;
    }
    return change_member(
        s, fetch, name,
        SQL("UPDATE fetch_member SET state = ?3, listed = listed AND NOT ?4,"
            " reported = ?5, incomplete = ?6, objects = ?7, bytes = ?8,"
            " pending = ?9, pending_bytes = ?10, undated = ?11, progress = ?12"
            " WHERE fetch = ?1 AND name = ?2",
            U64(fetch), TEXT(name), U64(state), U64(p->finished),
            U64(s->c->time_ms), U64(p->incomplete), U64(p->delivered_objects),
            U64(p->delivered_bytes), U64(p->pending_objects),
            U64(p->pending_bytes), U64(p->uncertain_objects), TEXT(p->json)));
}

/* A count that has fallen, but not to 0, has risen since a restart. */
static int put_holdings(struct step *s, const struct command_device_kept *c)
{
    return step_run_all(
        s,
        SQL("INSERT OR IGNORE INTO device_kept (number, changed)"
            " VALUES (?1, ?2)",
            U64(c->number), U64(s->id)),
        SQL("UPDATE device_kept SET mark = ?2, changed = ?4"
            " WHERE number = ?1 AND ?3 AND mark <> ?2",
            U64(c->number), TEXT(c->mark), U64(c->mark.p != NULL), U64(s->id)),
        SQL("UPDATE device_kept SET holdings = ?2, reported = ?3, objects = ?4,"
            " refused_at = iif(?5 IN (0, refused), refused_at, ?3),"
            " damaged_at = iif(?6 IN (0, damaged), damaged_at, ?3),"
            " refused = ?5, damaged = ?6 WHERE number = ?1 AND ?2 <> ''",
            U64(c->number), TEXT(c->holdings), U64(c->time_ms), U64(c->objects),
            U64(c->triggers_refused), U64(c->damaged_objects)));
}

int apply_device_kept(struct step *s, const struct command_device_kept *c)
{
    struct command_list triggers = c->triggers, items = c->progress;
    struct command_fetch_trigger trigger;
    struct command_fetch_progress progress;
    char name[META_DEVICE_MAX + 1] = "";
    struct query q =
        step_query(s, SQL("SELECT name FROM device WHERE number = ?1"
                          " AND number <> 0 AND state = ?2",
                          U64(c->number), U64(META_DEVICE_ENROLLED)));
    int rc = QUERY_ROW(q, NULL, TO(name));

    if (rc != 0 || *name == '\0') {
        s->status = ERR_DENIED;
        return rc;
    }
    rc = put_holdings(s, c);
    while (rc == 0 && COMMAND_NEXT(&triggers, &trigger)) {
        rc = put_trigger(s, bytes_of(name), &trigger);
    }
    while (rc == 0 && COMMAND_NEXT(&items, &progress)) {
        rc = put_progress(s, bytes_of(name), &progress);
    }
    return rc;
}

/* ---- changes of a device ---- */

int fetch_wake_device(struct step *s, struct command_bytes name)
{
    return step_run(s, SQL("UPDATE device_kept SET changed = ?2 WHERE number ="
                           " (SELECT number FROM device WHERE name = ?1)",
                           TEXT(name), U64(s->id)));
}

int fetch_wake_bucket(struct step *s, struct command_bytes bucket)
{
    /* clang-format off */
    return step_run(
        s, SQL("UPDATE device_kept SET changed = ?2 WHERE (SELECT ?1 = "
               SQL_DEVICE_SETTING("bucket") " OR ?1 IN (SELECT"
               " json_extract(value, '$.bucket') FROM " SQL_DEVICE_FORMER ")"
               " FROM device d"
               " WHERE d.number = device_kept.number AND d.number <> 0)",
               TEXT(bucket), U64(s->id)));
    /* clang-format on */
}

/* A mark begins with the last id that it confirms. */
int fetch_unconfirm(struct step *s, uint64_t erasure)
{
    return step_run(s, SQL("UPDATE device_kept SET mark = '', changed = ?2"
                           " WHERE CAST(mark AS INTEGER) >= ?1",
                           U64(erasure), U64(s->id)));
}

int fetch_fail_device(struct step *s, struct command_bytes name,
                      enum fetch_state why)
{
    int rc = fetch_wake_device(s, name);

    CHECK(why > FETCH_CANCELLED);
    while (rc == 0) {
        uint64_t fetch = 0;

        rc = step_number(s, &fetch,
                         SQL("SELECT fetch FROM fetch_member WHERE name = ?1"
                             " AND iif(listed, ?2, state < 2) LIMIT 1",
                             TEXT(name), U64(why != FETCH_ENROLLED_ANEW)));
        if (rc != 0 || fetch == 0) {
            break;
        }
        rc = change_member(s, fetch, name,
                           SQL("UPDATE fetch_member SET listed = 0,"
                               " state = iif(state < 2, ?3, state)"
                               " WHERE fetch = ?1 AND name = ?2",
                               U64(fetch), TEXT(name), U64(why)));
    }
    return rc;
}
