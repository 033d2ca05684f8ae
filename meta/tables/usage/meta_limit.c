#include "meta/tables/usage/meta_limit.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "meta/command/partition.h"
#include "meta/format.h"
#include "meta/meta_groups.h"
#include "meta/tables/usage/command_usage.h"
#include "meta/tables/usage/meta_limit_plan.h"
#include "meta/tables/usage/meta_usage.h"

#define TURNS_MAX 20  /* each time another server's turn came between */
#define RETRIES_MAX 8 /* each time other writes took the room first */

/* Turns of one process would only overtake each other. */
static pthread_mutex_t one_turn = PTHREAD_MUTEX_INITIALIZER;

/* ---- counting ---- */

int meta_count_usage(struct meta *m, uint32_t rows, bool *all, struct err *err)
{
    struct buf command = {0};
    bool done = false;
    int rc;

    rc = meta_usage_counted(meta_partition(m, 0), false, &done, err);
    if (rc == 0 && !done) {
        /* An account's limit needs the owner in every shadow. */
        rc = meta_tell_shadows(m, err);
    }
    *all = true;
    COMMAND(&command, USAGE_COUNT, .rows = rows);
    for (unsigned i = 0; i < meta_partitions(m) && rc == 0; i++) {
        struct meta_proposal p = {0};
        rc = meta_usage_counted(meta_partition(m, i), false, &done, err);
        if (rc == 0 && !done) {
            rc = meta_propose_wait(meta_partition(m, i), &command, &p, err);
            *all = *all && p.body != 0;
        }
    }
    buf_free(&command);
    return rc;
}

/* ---- turns ---- */

struct turn {
    struct meta *m;
    unsigned count; /* of partitions */
    uint64_t number;
    struct meta_limit limit;
    struct meta_share shares[META_PARTITIONS_MAX];
    uint64_t target[META_QUOTAS][META_PARTITIONS_MAX];
    uint64_t held[META_QUOTAS][META_PARTITIONS_MAX];
};

/* One step of the turn, in all partitions. */
static int tell_targets(struct turn *t, bool lower, struct err *err)
{
    struct meta_piece *pieces = meta_pieces_new(t->m);
    int rc;

    for (unsigned i = 0; i < t->count; i++) {
        const uint64_t amount[META_QUOTAS] = {t->target[0][i], t->target[1][i]};
        const struct command_allowance c = {
            .subject = bytes_of(t->limit.subject),
            .amounts = bytes_at(amount, sizeof amount),
            .turn = t->number};
        command_encode(&pieces[i].command,
                       lower ? COMMAND_ALLOWANCE_LOWER : COMMAND_ALLOWANCE_SET,
                       &c);
    }
    rc = meta_pieces_propose(t->m, pieces, err);
    for (unsigned i = 0; i < t->count; i++) {
        t->held[META_LIMIT_BYTES][i] = pieces[i].proposal.body;
        t->held[META_LIMIT_OBJECTS][i] = pieces[i].proposal.version;
    }
    meta_pieces_free(t->m, pieces);
    return rc;
}

static bool has_quota(const struct meta_limit *limit)
{
    return limit->value[META_LIMIT_BYTES] > 0 ||
           limit->value[META_LIMIT_OBJECTS] > 0;
}

static bool has_room(const struct meta_share *share, const uint64_t *amount)
{
    for (int q = 0; q < META_QUOTAS; q++) {
        if (amount[q] > 0 &&
            meta_amount_add(share->used[q], amount[q]) > share->allowed[q]) {
            return false;
        }
    }
    return true;
}

/* ERR_PRECONDITION: another turn or another limit came between. */
static int take_turn(struct turn *t, const struct limit_need *need,
                     struct err *err)
{
    struct meta_limit now;
    int rc;

    t->number = 0;
    for (unsigned i = 0; i < t->count; i++) {
        if (t->shares[i].turn >= t->number) {
            t->number = t->shares[i].turn + 1;
        }
    }
    for (int q = 0; q < META_QUOTAS; q++) {
        limit_targets(t->limit.value[q], t->shares, t->count, q, need,
                      t->target[q]);
    }
    rc = tell_targets(t, true, err);
    if (rc != 0) {
        return rc;
    }
    /* Whoever changes the limit after this read takes a later turn. */
    rc = meta_limit_get(t->m, false, t->limit.subject, &now, err);
    for (int q = 0; q < META_QUOTAS && rc == 0; q++) {
        rc = now.value[q] == t->limit.value[q] ? 0 : ERR_PRECONDITION;
        limit_grant(now.value[q], t->held[q], t->count, need->partition,
                    t->target[q]);
    }
    return rc == 0 ? tell_targets(t, false, err) : rc;
}

/* With @need it takes no turn if that partition has the room by now. */
static int divide(struct meta *m, const char *subject,
                  const struct limit_need *need, struct err *err)
{
    static const struct limit_need nothing;
    struct turn *t = mem_alloc(sizeof *t);
    int rc = ERR_PRECONDITION;

    t->m = m;
    t->count = meta_partitions(m);
    pthread_mutex_lock(&one_turn);
    for (int i = 0; i < TURNS_MAX && rc == ERR_PRECONDITION; i++) {
        rc = meta_limit_get(m, false, subject, &t->limit, err);
        if (rc == 0) {
            rc = meta_shares(m, false, subject, t->shares, err);
        }
        if (rc == 0 && need == NULL) {
            rc = take_turn(t, &nothing, err);
        } else if (rc == 0 &&
                   !has_room(&t->shares[need->partition], need->amount)) {
            rc = take_turn(t, need, err);
        }
    }
    pthread_mutex_unlock(&one_turn);
    free(t);
    return rc == ERR_PRECONDITION
               ? err_set(err, ERR_BUSY,
                         "another server is redistributing this quota among "
                         "the catalogue's partitions; try again")
               : rc;
}

int meta_limit_enforce(struct meta *m, const char *subject, struct err *err)
{
    bool counted = false;
    int rc = meta_usage_counted(m, false, &counted, err);

    return rc == 0 && counted ? divide(m, subject, NULL, err) : rc;
}

int meta_limit_tend(struct meta *m, const struct meta_limit *limit,
                    struct err *err)
{
    struct meta_share shares[META_PARTITIONS_MAX];
    int rc = meta_shares(m, true, limit->subject, shares, err);

    for (int q = 0; q < META_QUOTAS && rc == 0; q++) {
        if (limit_is_uneven(limit->value[q], shares, meta_partitions(m), q)) {
            return meta_limit_enforce(m, limit->subject, err);
        }
    }
    return rc;
}

int meta_limit_sweep(struct meta *m, struct err *err)
{
    int rc = 0;

    for (unsigned i = 0; i < meta_partitions(m) && rc == 0; i++) {
        struct meta_limit *allowed = NULL, now;
        size_t count = 0;
        rc = meta_allowed_local(meta_partition(m, i), &allowed, &count, err);
        for (size_t n = 0; n < count && rc == 0; n++) {
            rc = meta_limit_get(m, true, allowed[n].subject, &now, err);
            if (rc == 0 && !has_quota(&now)) {
                rc = divide(m, now.subject, NULL, err);
            }
        }
        free(allowed);
    }
    return rc;
}

/* ---- writes that find no room ---- */

static int refuse(const struct meta_limit *limit, int quota, struct err *err)
{
    const char *whose = strchr(limit->subject, '/') != NULL
                            ? "the bucket's account"
                            : "the bucket";
    char size[TEXT_SIZE_MAX];

    if (quota == META_LIMIT_OBJECTS) {
        return err_set(err, ERR_QUOTA,
                       "This would take %s above its limit of %llu objects.",
                       whose, (unsigned long long)limit->value[quota]);
    }
    return err_set(err, ERR_QUOTA, "This would take %s above its limit of %s.",
                   whose, text_size_human(limit->value[quota], size));
}

static int judge(struct meta *m, bool local, const struct meta_limit *limit,
                 const uint64_t amount[META_QUOTAS], struct err *err)
{
    struct meta_share shares[META_PARTITIONS_MAX];
    bool counted = false;
    int rc;

    if (!has_quota(limit)) {
        return 0;
    }
    rc = meta_usage_counted(m, local, &counted, err);
    if (rc == 0) {
        rc = meta_shares(m, local, limit->subject, shares, err);
    }
    for (int q = 0; q < META_QUOTAS && rc == 0 && counted; q++) {
        if (!limit_fits(limit->value[q], shares, meta_partitions(m), q,
                        amount[q])) {
            rc = refuse(limit, q, err);
        }
    }
    return rc;
}

static int judge_both(struct meta *m, bool local, const char *bucket,
                      const uint64_t amount[META_QUOTAS],
                      struct meta_limit limits[2], struct err *err)
{
    int rc = meta_limits_of_bucket(m, local, bucket, limits, err);

    for (int i = 0; i < 2 && rc == 0; i++) {
        rc = judge(m, local, &limits[i], amount, err);
    }
    return rc;
}

int meta_limit_judge(struct meta *m, bool local, const char *bucket,
                     const uint64_t amount[META_QUOTAS], struct err *err)
{
    struct meta_limit limits[2];

    return judge_both(m, local, bucket, amount, limits, err);
}

/* Also removes an allowance that a limit left behind when it went. */
static int fetch_room(struct meta *m, const char *bucket,
                      const struct limit_need *need, struct err *err)
{
    struct meta_limit limits[2];
    int rc = judge_both(m, false, bucket, need->amount, limits, err);

    for (int i = 0; i < 2 && rc == 0; i++) {
        rc = divide(m, limits[i].subject, need, err);
    }
    /* The write itself has certainly not happened. */
    return rc == ERR_UNKNOWN ? ERR_UNAVAILABLE : rc;
}

void meta_limit_retry(struct meta *m, const char *bucket, const char *key,
                      const struct buf *command, struct meta_proposal *p)
{
    struct limit_need need = {.partition = meta_partition_of(m, bucket, key)};

    for (int i = 0; i < RETRIES_MAX && p->status == ERR_QUOTA; i++) {
        command_need_unpack(p->version, need.amount);
        p->status = fetch_room(m, bucket, &need, &p->err);
        if (p->status != 0) {
            return;
        }
        meta_propose_wait(m, command, p, NULL);
    }
    if (p->status == ERR_QUOTA) {
        p->status =
            err_set(&p->err, ERR_BUSY,
                    "concurrent writes are competing for the remaining quota");
    }
}

int meta_propose_within(struct meta *m, const char *bucket, const char *key,
                        const struct buf *command, struct meta_proposal *p,
                        struct err *err)
{
    struct meta_proposal own = {0};
    int rc;

    p = p != NULL ? p : &own;
    rc = meta_propose_wait(m, command, p, err);
    if (rc != ERR_QUOTA) {
        return rc;
    }
    meta_limit_retry(m, bucket, key, command, p);
    return p->status == 0 ? 0 : err_set(err, p->status, "%s", p->err.text);
}
