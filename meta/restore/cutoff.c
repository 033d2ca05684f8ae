#include "meta/restore/cutoff.h"

#include "base/check.h"
#include "base/number.h"
#include "meta/command/command_decode.h"
#include "meta/raft/raft_entry.h"
#include "meta/raft/raft_log.h"
#include "meta/tables/audit/audit_stamp.h"

/* A vote on the time may repeat a reading that is some seconds old, so a
 * shorter delay does not show that the server was behind. */
#define LAG_MS 10000

static uint64_t proposed_ms_of(struct command *c)
{
    struct command_clock vote;

    if (c->type == COMMAND_CLOCK_FOLLOW &&
        COMMAND_NEXT(&c->as_CLOCK_FOLLOW.votes, &vote)) {
        return vote.time_ms;
    }
    return audit_stamp_of(c).time_ms;
}

/* Every start proposes ROOT_ACCOUNT, and all but the first in vain. */
static bool is_change(const struct command *c)
{
    return command_row((int)c->type)->kind != COMMAND_IS_UPKEEP &&
           c->type != COMMAND_ROOT_ACCOUNT;
}

struct entry_dates cutoff_dates_of(const struct raft_log_entry *e)
{
    struct entry_dates d = {.proposed_ms = 0};
    struct command_batch batch;
    struct command_bytes bytes;
    struct command c;

    if (e->type != RAFT_ENTRY_COMMAND ||
        command_batch_open(&batch, e->data, e->len, NULL) != 0) {
        return d;
    }
    while (command_batch_next(&batch, &bytes) &&
           command_decode(bytes.p, bytes.len, &c, NULL) == 0) {
        uint64_t proposed_ms = proposed_ms_of(&c);
        d.proposed_ms = larger_u64(d.proposed_ms, proposed_ms);
        d.requested_ms = larger_u64(d.requested_ms, c.time_ms);
        d.has_change |= is_change(&c);
        d.has_undated_change |=
            proposed_ms == 0 && c.time_ms == 0 && is_change(&c);
    }
    return d;
}

enum entry_age {
    ENTRY_EARLIER,       /* it was made by the moment */
    ENTRY_LATER,         /* it was made after the moment */
    ENTRY_UNDATED,       /* it has a change that may be either */
    ENTRY_BEGUN_EARLIER, /* its requests began by the moment */
    ENTRY_UPKEEP,        /* it has no time, and nobody would miss it */
};

static enum entry_age age_of(uint64_t until_ms, uint64_t logged_ms,
                             struct entry_dates d)
{
    if (logged_ms <= until_ms) {
        return ENTRY_EARLIER;
    }
    if (larger_u64(d.proposed_ms, d.requested_ms) > until_ms) {
        return ENTRY_LATER;
    }
    if (d.proposed_ms != 0) {
        return ENTRY_EARLIER;
    }
    if (d.has_undated_change) {
        return ENTRY_UNDATED;
    }
    return d.requested_ms != 0 ? ENTRY_BEGUN_EARLIER : ENTRY_UPKEEP;
}

static void advance(struct cutoff *c, uint64_t index, enum entry_age age)
{
    CHECK(!c->ended);
    switch (age) {
        case ENTRY_EARLIER:
            c->last = index;
            c->blocked = c->disputed = false;
            break;
        case ENTRY_LATER:
            c->ended = true;
            break;
        case ENTRY_UNDATED:
            c->blocked = true;
            break;
        case ENTRY_BEGUN_EARLIER:
            c->disputed = c->blocked;
            c->last = c->blocked ? c->last : index;
            break;
        case ENTRY_UPKEEP:
            break;
    }
}

bool cutoff_add(struct cutoff *c, uint64_t index, uint64_t logged_ms,
                struct entry_dates dates)
{
    bool is_proposal = dates.proposed_ms != 0;

    if (!c->ended) {
        advance(c, index, age_of(c->until_ms, logged_ms, dates));
    }
    if (is_proposal && logged_ms > c->until_ms) {
        c->lagged |= logged_ms > dates.proposed_ms + LAG_MS;
    }
    /* In a dispute, the next proposal shows whether the server was behind. */
    return !c->ended || (c->disputed && !is_proposal);
}

/* A server that was not behind got the undated change after the moment, because
 * it was made after the moment. */
bool cutoff_is_unsure(const struct cutoff *c)
{
    return c->disputed && c->lagged;
}
