/* reach.h: decides whether a server is reachable, and through whom.
 *
 * Two protocols gather evidence, and each asks here about its own. The pings of
 * cluster/ bring offers to relay (cluster/relay.c). The polls of drives try one
 * relay after the other (node/peers_net.c).
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_NET_REACH_H
#define GODWIT_NET_REACH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The direct link from this server to another. A time is a clock_mono_ms, and
 * may be later than now. It is 0 for never. */
struct reach_link {
    uint64_t answered_ms; /* the other server's last answer */
    uint64_t called_ms;   /* its last request to this server */
    bool has_failed;      /* the last attempt to ask it has failed */
};

/* What is known about a third server's way to the server in question. */
enum reach_evidence {
    REACH_UNTRIED,
    REACH_OFFERS, /* its last answer said that it hears the server */
    REACH_ASKED,  /* a request through it is on its way */
    REACH_WORKS,  /* the last request through it was answered */
    REACH_FAILED, /* a request through it has just failed */
};

struct reach_relay {
    uint32_t server;
    struct reach_link link; /* to the relay */
    enum reach_evidence evidence;
};

struct reach_facts {
    uint64_t now_ms;
    struct reach_link link;
    uint64_t patience_ms; /* for so long, an answer on @link counts */
    bool is_early;        /* silence on @link means nothing yet */
    /* Of two relays that are equally good, the first is chosen. */
    const struct reach_relay *relays;
    size_t relay_count;
    uint64_t relay_patience_ms; /* for so long, a relay's sign of life counts */
};

enum reach_answer {
    REACH_DIRECT,
    REACH_RELAYED, /* it answers only through the relay */
    REACH_AWAITED, /* it is too early to tell, or a relay must be tried first */
    REACH_SILENT,
};

struct reach {
    enum reach_answer answer;
    /* The best relay, or 0. Unless the answer is REACH_RELAYED, it is only the
     * one to try next. */
    uint32_t relay;
};

struct reach reach_decide(const struct reach_facts *f);

/* Returns true if reach_decide would answer REACH_DIRECT for this @link. */
bool reach_is_direct(struct reach_link link, uint64_t now_ms,
                     uint64_t patience_ms);

#endif
