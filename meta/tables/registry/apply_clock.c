/* The cluster's time: what a majority of those who keep the catalogue have on
 * their own clocks. Whatever ends by time, ends by it, and so by no one
 * machine's clock: one that runs ahead vouches for nothing, one that lags holds
 * nothing back.
 *
 * The time follows a majority whose clocks were set back: if it did not, a lock
 * that ends in 30 days would be over at once after all clocks had been 40 days
 * ahead. But a machine without a battery starts in the past, and 30 days from
 * there would be too short. So two times are kept, and the safe one is taken:
 * things end by the time, and periods that begin now begin at the latest that
 * it has been, until an operator says that this was wrong.
 */
#include <stdlib.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "meta/db/meta_sql.h"
#include "meta/tables/registry/apply_registry.h"

/* A server reports the time far more often, so a longer step is a jump. */
#define JUMP_MS ((uint64_t)60000)

static int latest_first(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

    return (x < y) - (x > y);
}

/* Does the server keep the catalogue? */
static int may_vote(struct step *s, uint32_t server, bool *may)
{
    return step_has(
        s, may,
        SQL("SELECT 1 FROM server WHERE id = ?1 AND " SERVER_KEEPS_CATALOGUE,
            U64(server)));
}

/* The clocks of those who may vote; *@count of them. */
static int take_votes(struct step *s, const struct command_clock_vote *c,
                      bool alone, uint64_t *clocks, uint64_t *count)
{
    struct command_list rest = c->votes;
    int rc = 0;

    *count = 0;
    for (uint32_t i = 0; i < c->votes.count && rc == 0; i++) {
        struct command_clock vote;
        bool may = alone && c->votes.count == 1;
        COMMAND_NEXT(&rest, &vote);
        if (!alone) {
            rc = may_vote(s, vote.server, &may);
        }
        if (may) {
            clocks[(*count)++] = vote.time_ms;
        }
    }
    return rc;
}

/* The latest has a row of its own only while it is another than the time. */
static int set(struct step *s, uint64_t time_ms, uint64_t latest_ms)
{
    struct meta_state *state = &s->a->state;
    bool had = state->latest_ms > state->clock_ms, has = latest_ms > time_ms;
    int rc = 0;

    if (time_ms != state->clock_ms) {
        rc = step_run(s, SQL("INSERT OR REPLACE INTO clock VALUES (1, ?1)",
                             U64(time_ms)));
    }
    if (rc == 0 && has && !(had && latest_ms == state->latest_ms)) {
        rc = step_run(s,
                      SQL("INSERT OR REPLACE INTO clock_latest VALUES (1, ?1)",
                          U64(latest_ms)));
    } else if (rc == 0 && had && !has) {
        rc = step_run(s, SQL("DELETE FROM clock_latest"));
    }
    if (rc == 0 && time_ms < state->clock_ms) {
        rc = step_run(
            s, SQL("UPDATE garbage SET since = ?1 + (since & " META_SQL_KEPT
                   ") WHERE since > ?1 AND since % " META_SQL_KEPT " > ?1",
                   U64(time_ms)));
    }
    state->clock_ms = time_ms;
    state->latest_ms = latest_ms;
    return rc;
}

/* When the time went back, set() dated the garbage back with it. If the clocks
 * were wrong then and now return, no time has passed for that garbage, and its
 * delay must not end at once. Ordinary steps do count, or nothing would be
 * collected after the clocks had been ahead. */
static int keep_ages(struct step *s, uint64_t time_ms)
{
    const struct meta_state *state = &s->a->state;
    uint64_t regained_ms = smaller_u64(time_ms, state->latest_ms);

    if (regained_ms <= state->clock_ms + JUMP_MS) {
        return 0;
    }
    return step_run(
        s, SQL("UPDATE garbage SET since = since + ?2"
               " WHERE since % " META_SQL_KEPT " <= ?1",
               U64(state->clock_ms), U64(regained_ms - state->clock_ms)));
}

static int take_time(struct step *s, uint64_t time_ms, bool follow)
{
    const struct meta_state *state = &s->a->state;
    int rc;

    if (time_ms < state->clock_ms && !follow) {
        return 0;
    }
    rc = s->c->more.keeps_ages ? keep_ages(s, time_ms) : 0;
    if (rc != 0) {
        return rc;
    }
    return set(s, time_ms,
               time_ms > state->latest_ms ? time_ms : state->latest_ms);
}

static int vote(struct step *s, const struct command_clock_vote *c, bool follow)
{
    uint64_t *clocks = mem_calloc((size_t)c->votes.count + 1, sizeof *clocks);
    uint64_t electorate, count = 0;
    int rc = step_number(
        s, &electorate,
        SQL("SELECT count(*) FROM server WHERE " SERVER_KEEPS_CATALOGUE));

    if (rc == 0) {
        rc = take_votes(s, c, electorate == 0, clocks, &count);
    }
    if (electorate == 0) { /* a store that is one machine */
        electorate = 1;
    }
    if (rc == 0 && count * 2 <= electorate) {
        s->status = ERR_PRECONDITION;
    } else if (rc == 0) {
        qsort(clocks, count, sizeof *clocks, latest_first);
        rc = take_time(s, clocks[electorate / 2], follow);
    }
    free(clocks);
    return rc == 0 ? due_sweep(s) : rc;
}

int apply_clock_vote(struct step *s, const struct command_clock_vote *c)
{
    return vote(s, c, false);
}

int apply_clock_follow(struct step *s, const struct command_clock_vote *c)
{
    return vote(s, c, true);
}

/* Uploads that began in what was the future would be abandoned there, and join
 * tokens would end there. That is left as it is until somebody says which time
 * was wrong: taken for older than they are, uploads would be aborted. */
int apply_clock_set_back(struct step *s, const struct command_clock_set_back *c)
{
    uint64_t now = s->a->state.clock_ms;
    int rc = set(s, now, now);

    audit_detail(s, "from_ms=%llu", (unsigned long long)c->latest_ms);
    if (rc != 0) {
        return rc;
    }
    return step_run_all(
        s, SQL("UPDATE upload SET created = ?1 WHERE created > ?1", U64(now)),
        SQL("UPDATE token SET expires = ?1 + expires - created,"
            " created = ?1 WHERE created > ?1",
            U64(now)));
}
