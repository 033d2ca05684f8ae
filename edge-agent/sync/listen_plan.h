/* listen_plan.h: when a device polls for orders, and how long it lets the
 * server hold the poll.
 *
 * A *probe* is a poll that the server answers at once. One comes first, and
 * after every failure. If it succeeds right after a held poll was cut, the link
 * works, so something on the way drops idle connections. The wait then shrinks.
 * Longer waits are tried again, ever more seldom while they fail.
 *
 * Times are those of clock_elapsed_ms. Only the jitter is not pure.
 * Threads: any; a plan belongs to its caller.
 */
#ifndef GODWIT_EDGE_LISTEN_PLAN_H
#define GODWIT_EDGE_LISTEN_PLAN_H

#include <stdbool.h>
#include <stdint.h>

#define LISTEN_WAIT_MIN_S 10 /* shorter waits would cost over 60 MB a month */
#define LISTEN_THRIFTY_MS (15 * 60 * 1000)

enum listen_outcome {
    LISTEN_NEWS,        /* valid orders that differ from the last ones */
    LISTEN_NOTHING,     /* the server has nothing new */
    LISTEN_CUT,         /* the connection ended, or the answer never came */
    LISTEN_UNREACHABLE, /* there was no connection */
    LISTEN_FAILED,      /* the server or the device has a passing trouble */
    LISTEN_REFUSED,     /* a refusal, or an answer that is not valid */
};

struct listen_plan {
    unsigned gateways;
    unsigned wait_max_s; /* LISTEN_WAIT_S, unless the caller raises it */
    bool thrifty;        /* the data budget is low; the caller sets this */
    bool probe;
    uint64_t due_ms;   /* of the next poll */
    uint64_t paced_ms; /* runs ahead of the clock while news come fast */
    unsigned failures; /* polls without a valid answer, in a row */
    unsigned broken;   /* held polls that ended early, in a row */
    unsigned wait_s;
    unsigned proven_s;  /* the last wait that was held to its end, or 0 */
    unsigned shorter_s; /* the wait to take if the probe succeeds, or 0 */
    unsigned held, held_before_longer;
};

void listen_plan_init(struct listen_plan *p, unsigned gateways);
/* Makes a probe due at once. */
void listen_plan_probe(struct listen_plan *p);
/* Returns the wait of the next poll, which is 0 for a probe. */
unsigned listen_plan_wait_s(const struct listen_plan *p);
/* That poll has ended, @waited_ms after it was sent. */
void listen_plan_note(struct listen_plan *p, enum listen_outcome outcome,
                      uint64_t waited_ms, uint64_t now_ms);

#endif
