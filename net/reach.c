#include "net/reach.h"

#include "base/check.h"

/* How good a relay is, from the worst to the best. */
enum rank { USELESS, LAST_RESORT, WORTH_TRYING, BEING_TRIED, PROVEN };

static bool is_recent(uint64_t then_ms, uint64_t now_ms, uint64_t patience_ms)
{
    return then_ms != 0 && now_ms < then_ms + patience_ms;
}

bool reach_is_direct(struct reach_link link, uint64_t now_ms,
                     uint64_t patience_ms)
{
    return !link.has_failed && is_recent(link.answered_ms, now_ms, patience_ms);
}

static enum rank rank_of(const struct reach_facts *f,
                         const struct reach_relay *r)
{
    const bool answers =
        reach_is_direct(r->link, f->now_ms, f->relay_patience_ms);
    /* A server without drives is not polled, so only its calls show that it
     * runs. */
    const bool runs = answers || (!r->link.has_failed &&
                                  is_recent(r->link.called_ms, f->now_ms,
                                            f->relay_patience_ms));

    switch (r->evidence) {
        case REACH_WORKS:
            return PROVEN;
        case REACH_OFFERS:
            return answers ? PROVEN : USELESS;
        case REACH_ASKED:
            return BEING_TRIED;
        case REACH_UNTRIED:
            return runs ? WORTH_TRYING : USELESS;
        default:
            CHECK(r->evidence == REACH_FAILED);
            return runs ? LAST_RESORT : USELESS;
    }
}

static enum reach_answer answer_of(const struct reach_facts *f, enum rank best,
                                   bool relay_has_failed)
{
    if (reach_is_direct(f->link, f->now_ms, f->patience_ms)) {
        return REACH_DIRECT;
    }
    if (f->is_early) {
        return REACH_AWAITED;
    }
    if (best == PROVEN) {
        return REACH_RELAYED;
    }
    /* One failed relay is enough, or a dead server would be awaited for as long
     * as it takes to try them all. */
    return best == USELESS || relay_has_failed ? REACH_SILENT : REACH_AWAITED;
}

struct reach reach_decide(const struct reach_facts *f)
{
    enum rank best = USELESS;
    bool relay_has_failed = false;
    uint32_t relay = 0;

    for (size_t i = 0; i < f->relay_count; i++) {
        const enum rank rank = rank_of(f, &f->relays[i]);
        relay_has_failed |= f->relays[i].evidence == REACH_FAILED;
        if (rank > best) {
            best = rank;
            relay = f->relays[i].server;
        }
    }
    return (struct reach){answer_of(f, best, relay_has_failed), relay};
}
