/* Limits, and the allowances by which a partition enforces them. */
#include <string.h>

#include "base/err.h"
#include "meta/apply/apply_step.h"
#include "meta/db/meta_share.h"

/* ---- judging ---- */

int limit_load(struct meta_apply *a, struct err *err)
{
    return sql_has(a->db, err, &a->usage.limited,
                   SQL("SELECT 1 FROM allowance a WHERE " IS_LIMITED));
}

int limit_bounds(struct step *s, struct usage_slot *slot)
{
    struct query q = step_query(
        s, SQL("SELECT a.id, subject, subject <> name FROM bucket b"
               " JOIN allowance a ON subject IN (name, 'account/' || owner)"
               " WHERE b.id = ?1 AND " IS_LIMITED,
               U64(slot->bucket)));

    while (query_next(&q)) {
        const struct command_bytes subject = column_bytes(q.row, 1);
        struct usage_bound *bound = &slot->bound[column_u64(q.row, 2) != 0];
        struct meta_share share;
        q.status = meta_share_on(s->db, &subject, &share, s->err);
        if (q.status != 0) {
            break;
        }
        bound->id = column_u64(q.row, 0);
        for (int i = 0; i < META_QUOTAS; i++) {
            bound->room[i] = (int64_t)share.allowed[i] - (int64_t)share.used[i];
        }
    }
    return query_close(&q);
}

/* Returns what is left of bound number @which of @slot, after the changes that
 * wait in memory. Several buckets can share the bound of their account. */
static int64_t room_left(const struct apply_usage *u,
                         const struct usage_slot *slot, int which, int quota)
{
    uint64_t room = (uint64_t)slot->bound[which].room[quota];

    for (size_t i = 0; i < u->slots; i++) {
        if (u->slot[i].bound[which].id == slot->bound[which].id) {
            room -= u->slot[i].change[quota];
        }
    }
    return (int64_t)room;
}

int limit_judge(struct step *s, uint64_t bucket,
                const uint64_t adds[META_QUOTAS],
                const uint64_t frees[META_QUOTAS])
{
    const struct apply_usage *u = &s->a->usage;
    uint64_t need[META_QUOTAS];
    struct usage_slot *slot;
    int rc;

    if (!u->limited) {
        return 0;
    }
    for (int i = 0; i < META_QUOTAS; i++) {
        need[i] = adds[i] > frees[i] ? adds[i] - frees[i] : 0;
    }
    rc = usage_slot(s, bucket, &slot);
    for (int which = 0; which < 2 && rc == 0; which++) {
        for (int i = 0; i < META_QUOTAS && slot->bound[which].id != 0; i++) {
            if (need[i] > 0 &&
                (int64_t)need[i] > room_left(u, slot, which, i)) {
                s->status = ERR_QUOTA;
                s->version = command_need_pack(need);
            }
        }
    }
    return rc;
}

/* ---- the commands ---- */

/* Sets status ERR_NO_BUCKET if the subject is a bucket that is not here. */
static int judge_subject(struct step *s, const struct command_bytes *subject)
{
    bool found = memchr(subject->p, '/', subject->len) != NULL;
    int rc = found ? 0
                   : step_has(s, &found,
                              SQL("SELECT 1 FROM bucket WHERE name = ?1",
                                  TEXT(*subject)));

    s->status = found ? 0 : ERR_NO_BUCKET;
    return rc;
}

/* Reads the limits of the subject as the command would leave them. */
static int merge_limits(struct step *s, const struct command_limit_set *c,
                        uint64_t value[META_LIMIT_KINDS])
{
    struct query q = step_query(
        s, SQL("SELECT * FROM limits WHERE subject = ?1", TEXT(c->subject)));
    bool found = query_next(&q);

    for (unsigned i = 0; i < META_LIMIT_KINDS; i++) {
        value[i] = command_u64(&c->values, i);
        if (value[i] == META_LIMIT_KEEP) {
            value[i] = found ? column_u64(q.row, (int)i + 1) : 0;
        }
    }
    if (value[META_LIMIT_BYTES] == 0 && value[META_LIMIT_OBJECTS] == 0) {
        uint64_t warn = command_u64(&c->values, META_LIMIT_WARN);
        s->status = warn != 0 && warn != META_LIMIT_KEEP ? ERR_BAD_INPUT : 0;
        value[META_LIMIT_WARN] = 0;
    }
    return query_close(&q);
}

static void describe_limits(struct step *s, const struct command_limit_set *c)
{
    for (unsigned i = 0; i < META_LIMIT_KINDS; i++) {
        unsigned long long value = command_u64(&c->values, i);
        if (value != META_LIMIT_KEEP) {
            audit_detail(s, "%s=%llu", meta_limit_names[i], value);
        }
    }
}

int apply_limit_set(struct step *s, const struct command_limit_set *c)
{
    uint64_t value[META_LIMIT_KINDS], any = 0;
    int rc = judge_subject(s, &c->subject);

    describe_limits(s, c);
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    rc = merge_limits(s, c, value);
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    for (int i = 0; i < META_LIMIT_KINDS; i++) {
        any |= value[i];
    }
    s->a->access_changes++;
    if (any == 0) {
        return step_run(
            s, SQL("DELETE FROM limits WHERE subject = ?1", TEXT(c->subject)));
    }
    _Static_assert(META_LIMIT_KINDS == 6, "a column for each");
    return step_run(
        s, SQL("INSERT OR REPLACE INTO limits"
               " VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)",
               TEXT(c->subject), U64(value[0]), U64(value[1]), U64(value[2]),
               U64(value[3]), U64(value[4]), U64(value[5])));
}

int apply_allowance(struct step *s, const struct command_allowance *c)
{
    bool lowers = s->c->type == COMMAND_ALLOWANCE_LOWER;
    uint64_t allowed[META_QUOTAS], held[META_QUOTAS];
    struct meta_share share;
    int rc = usage_write(s->a, s->err);

    if (rc == 0) {
        rc = judge_subject(s, &c->subject);
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    rc = meta_share_on(s->db, &c->subject, &share, s->err);
    if (rc != 0) {
        return rc;
    }
    if (lowers ? c->turn <= share.turn : c->turn != share.turn) {
        s->status = ERR_PRECONDITION;
        return 0;
    }
    for (unsigned i = 0; i < META_QUOTAS; i++) {
        allowed[i] = command_u64(&c->amounts, i);
        if (lowers && allowed[i] > share.allowed[i]) {
            allowed[i] = share.allowed[i];
        }
        held[i] = allowed[i] > share.used[i] ? allowed[i] : share.used[i];
    }
    s->body = held[META_LIMIT_BYTES];
    s->version = held[META_LIMIT_OBJECTS];
    rc = step_run(
        s, SQL("INSERT INTO allowance VALUES (NULL, ?1, ?2, ?3, ?4)"
               " ON CONFLICT (subject) DO UPDATE"
               " SET turn = ?2, bytes = ?3, objects = ?4",
               TEXT(c->subject), U64(c->turn), U64(allowed[META_LIMIT_BYTES]),
               U64(allowed[META_LIMIT_OBJECTS])));
    return rc == 0 ? limit_load(s->a, s->err) : rc;
}
