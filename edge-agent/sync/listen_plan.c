#include "edge-agent/sync/listen_plan.h"

#include "base/check.h"
#include "base/number.h"
#include "base/rng.h"
#include "base/units.h"
#include "fleet/listen.h"

#define PAUSE_MIN_MS 1000
#define PAUSE_MAX_MS (5 * MINUTE_MS)
#define REFUSED_PAUSE_MAX_MS HOUR_MS /* each attempt costs a handshake */
/* After a burst, no server makes a device poll more than once a second. */
#define NEWS_MS 1000
#define NEWS_BURST_MS MINUTE_MS
/* A longer wait that fails in silence leaves the device deaf for that long. */
#define HELD_BEFORE_LONGER_MIN 4
#define HELD_BEFORE_LONGER_MAX 1024

void listen_plan_init(struct listen_plan *p, unsigned gateways)
{
    CHECK(gateways > 0);
    *p = (struct listen_plan){.gateways = gateways,
                              .wait_max_s = LISTEN_WAIT_S,
                              .probe = true,
                              .wait_s = LISTEN_WAIT_S,
                              .held_before_longer = HELD_BEFORE_LONGER_MIN};
}

void listen_plan_probe(struct listen_plan *p)
{
    p->probe = true;
    p->due_ms = 0;
}

unsigned listen_plan_wait_s(const struct listen_plan *p)
{
    return p->probe ? 0 : p->wait_s;
}

/* ---- the wait ---- */

static bool is_trying_longer(const struct listen_plan *p)
{
    return p->proven_s != 0 && p->wait_s > p->proven_s;
}

static unsigned wait_after_cut(const struct listen_plan *p, uint64_t waited_ms)
{
    uint64_t waited_s = waited_ms / 1000;

    if (is_trying_longer(p)) {
        return p->proven_s;
    }
    /* A silent drop does not show when it happened. */
    return (unsigned)larger_u64(
        waited_s < p->wait_s ? waited_s * 3 / 4 : p->wait_s / 2,
        LISTEN_WAIT_MIN_S);
}

static void shorten(struct listen_plan *p)
{
    p->held_before_longer =
        is_trying_longer(p)
            ? smaller_u32(4 * p->held_before_longer, HELD_BEFORE_LONGER_MAX)
            : HELD_BEFORE_LONGER_MIN;
    p->wait_s = p->shorter_s;
    p->shorter_s = p->proven_s = p->held = 0;
}

static void note_held(struct listen_plan *p)
{
    if (is_trying_longer(p)) {
        p->held_before_longer = HELD_BEFORE_LONGER_MIN;
    }
    p->proven_s = p->wait_s;
    p->broken = 0;
    if (++p->held >= p->held_before_longer) {
        p->held = 0;
        p->wait_s = smaller_u32(p->wait_s * 3 / 2, p->wait_max_s);
    }
}

/* ---- pauses ---- */

static uint64_t pause_after_failure(struct listen_plan *p,
                                    enum listen_outcome outcome,
                                    uint64_t waited_ms)
{
    uint64_t most =
        outcome == LISTEN_REFUSED ? REFUSED_PAUSE_MAX_MS : PAUSE_MAX_MS;

    p->shorter_s = 0;
    if (p->probe) {
        /* The pause grows only when every gateway has had its turn. */
        unsigned rounds = ++p->failures / p->gateways;
        return rng_pause_ms(p->failures % p->gateways == 0 ? rounds : 0,
                            PAUSE_MIN_MS, most);
    }
    if (outcome == LISTEN_CUT && waited_ms >= LISTEN_WAIT_MIN_S * 1000) {
        p->shorter_s = wait_after_cut(p, waited_ms);
    }
    if (waited_ms >= MINUTE_MS) {
        p->broken = 0; /* a moving device often loses its link */
    }
    p->probe = true;
    return rng_pause_ms(p->broken++, PAUSE_MIN_MS, most);
}

static uint64_t pause_after_news(struct listen_plan *p, uint64_t now_ms)
{
    p->paced_ms = larger_u64(p->paced_ms, now_ms) + NEWS_MS;
    return p->paced_ms - now_ms > NEWS_BURST_MS ? NEWS_MS : 0;
}

static uint64_t pause_after(struct listen_plan *p, enum listen_outcome outcome,
                            uint64_t waited_ms, uint64_t now_ms)
{
    /* The clocks of the two ends may run at slightly different rates. */
    bool lasted = waited_ms >= (uint64_t)listen_plan_wait_s(p) * 950;

    if (outcome != LISTEN_NEWS && !(outcome == LISTEN_NOTHING && lasted)) {
        return pause_after_failure(p, outcome, waited_ms);
    }
    p->failures = 0;
    if (p->probe) {
        p->probe = false;
        if (p->shorter_s != 0) {
            shorten(p);
        }
        return 0;
    }
    if (outcome == LISTEN_NEWS) {
        p->broken = 0;
        return pause_after_news(p, now_ms);
    }
    note_held(p);
    /* Where the wait must stay short, rare probes cost less than listening. */
    if (p->thrifty && p->wait_s < LISTEN_WAIT_S / 4 &&
        p->held_before_longer > HELD_BEFORE_LONGER_MIN) {
        p->probe = true;
        return LISTEN_THRIFTY_MS;
    }
    return 0;
}

void listen_plan_note(struct listen_plan *p, enum listen_outcome outcome,
                      uint64_t waited_ms, uint64_t now_ms)
{
    p->due_ms = now_ms + pause_after(p, outcome, waited_ms, now_ms);
    CHECK(p->wait_s >= LISTEN_WAIT_MIN_S && p->wait_s <= p->wait_max_s);
}
