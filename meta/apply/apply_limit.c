/* Limits, and the allowances by which a partition enforces them. */
#include <string.h>

#include "base/err.h"
#include "meta/apply/apply_step.h"
#include "meta/db/meta_share.h"

/* ---- judging ---- */

int limit_load(struct meta_apply *a, struct err *err)
{
    int step = sqlite3_step(meta_db_stmt(a->db, STMT_ALLOWANCE_ANY));

    if (step != SQLITE_ROW && step != SQLITE_DONE) {
        return meta_db_error(a->db, "allowance", err);
    }
    a->usage.limited = step == SQLITE_ROW;
    meta_db_done(a->db, STMT_ALLOWANCE_ANY);
    return 0;
}

int limit_bounds(struct step *s, struct usage_slot *slot)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_ALLOWANCE_OF_BUCKET);
    bool found;
    int rc;

    bind_u64(q, 1, slot->bucket);
    while ((rc = step_find(s, q, &found)) == 0 && found) {
        const struct command_bytes subject = {
            sqlite3_column_text(q, 1), (size_t)sqlite3_column_bytes(q, 1)};
        struct usage_bound *bound = &slot->bound[sqlite3_column_int(q, 2) != 0];
        struct meta_share share;
        rc = meta_share_on(s->db, &subject, &share, s->err);
        if (rc != 0) {
            break;
        }
        bound->id = column_u64(q, 0);
        for (int i = 0; i < META_QUOTAS; i++) {
            bound->room[i] = (int64_t)share.allowed[i] - (int64_t)share.used[i];
        }
    }
    meta_db_done(s->db, STMT_ALLOWANCE_OF_BUCKET);
    return rc;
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
static int judge_subject(struct step *s)
{
    const struct command_bytes *subject = &s->c->name;
    bool found = memchr(subject->p, '/', subject->len) != NULL;
    int rc = found ? 0 : step_has(s, STMT_BUCKET_ID, subject, &found);

    s->status = found ? 0 : ERR_NO_BUCKET;
    return rc;
}

/* Reads the limits of the subject as the command would leave them. */
static int merge_limits(struct step *s, uint64_t value[META_LIMIT_KINDS])
{
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_LIMIT_GET);
    bool found;
    int rc;

    bind_text(q, 1, s->c->name.p, s->c->name.len);
    rc = step_find(s, q, &found);
    for (unsigned i = 0; i < META_LIMIT_KINDS; i++) {
        value[i] = command_amount(s->c, i);
        if (value[i] == META_LIMIT_KEEP) {
            value[i] = found ? column_u64(q, (int)i + 1) : 0;
        }
    }
    meta_db_done(s->db, STMT_LIMIT_GET);
    if (value[META_LIMIT_BYTES] == 0 && value[META_LIMIT_OBJECTS] == 0) {
        uint64_t warn = command_amount(s->c, META_LIMIT_WARN);
        s->status = warn != 0 && warn != META_LIMIT_KEEP ? ERR_BAD_INPUT : 0;
        value[META_LIMIT_WARN] = 0;
    }
    return rc;
}

int apply_limit_set(struct step *s)
{
    uint64_t value[META_LIMIT_KINDS], any = 0;
    enum meta_statement name;
    sqlite3_stmt *q;
    int rc = judge_subject(s);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    rc = merge_limits(s, value);
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    for (int i = 0; i < META_LIMIT_KINDS; i++) {
        any |= value[i];
    }
    name = any != 0 ? STMT_LIMIT_PUT : STMT_LIMIT_REMOVE;
    q = meta_db_stmt(s->db, name);
    bind_text(q, 1, s->c->name.p, s->c->name.len);
    for (int i = 0; i < META_LIMIT_KINDS && any != 0; i++) {
        bind_u64(q, i + 2, value[i]);
    }
    s->a->access_changes++;
    return step_run(s, name, q);
}

int apply_allowance(struct step *s)
{
    const struct command *c = s->c;
    bool lowers = c->type == COMMAND_ALLOWANCE_LOWER;
    uint64_t held[META_QUOTAS];
    struct meta_share share;
    sqlite3_stmt *q;
    int rc = usage_write(s->a, s->err);

    if (rc == 0) {
        rc = judge_subject(s);
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    rc = meta_share_on(s->db, &c->name, &share, s->err);
    if (rc != 0) {
        return rc;
    }
    if (lowers ? c->revision <= share.turn : c->revision != share.turn) {
        s->status = ERR_PRECONDITION;
        return 0;
    }
    q = meta_db_stmt(s->db, STMT_ALLOWANCE_PUT);
    bind_text(q, 1, c->name.p, c->name.len);
    bind_u64(q, 2, c->revision);
    for (unsigned i = 0; i < META_QUOTAS; i++) {
        uint64_t allowed = command_amount(c, i);
        if (lowers && allowed > share.allowed[i]) {
            allowed = share.allowed[i];
        }
        bind_u64(q, (int)i + 3, allowed);
        held[i] = allowed > share.used[i] ? allowed : share.used[i];
    }
    s->body = held[META_LIMIT_BYTES];
    s->version = held[META_LIMIT_OBJECTS];
    rc = step_run(s, STMT_ALLOWANCE_PUT, q);
    return rc == 0 ? limit_load(s->a, s->err) : rc;
}
