/* timekeeper.h: reports the time to the catalogue, and detects wrong clocks.
 *
 * All expiry is decided by the cluster's time, which the catalogue keeps
 * (meta/tables/registry/apply_clock.c), and not by a server's own clock. On a
 * single server, a job reports the current time to the catalogue. In a cluster,
 * the leader does that (cluster/keeper.c). A warning is logged if clocks
 * disagree.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_TIMEKEEPER_H
#define GODWIT_STORE_TIMEKEEPER_H

#include <stdbool.h>
#include <stdint.h>

#include "crypto/requests/sigv4.h"

struct json_writer;
struct store;

/* Clocks may differ by this much without a warning. S3 allows the same clock
 * skew for signed requests. */
#define TIMEKEEPER_APART_MS SIGV4_SKEW_MAX_MS

enum time_trouble {
    TIME_GOOD,
    TIME_WAS_AHEAD, /* the cluster's time has moved backwards */
    /* This machine's clock is ahead of the cluster's time. */
    TIME_OWN_AHEAD,
    /* This machine's clock is behind the cluster's time. */
    TIME_OWN_BEHIND,
};

struct time_facts {
    uint64_t own_ms; /* by this machine's clock */
    /* The cluster's time, or 0 if it has not been set yet. */
    uint64_t agreed_ms;
    /* The highest value that the cluster's time has reached so far. */
    uint64_t latest_ms;
    bool alone; /* not in a cluster */
};
enum time_trouble time_judge(const struct time_facts *f);

#define TIME_SAYS_MAX 160
/* Writes a description of the state of the clocks to @says. Returns advice for
 * the operator, or "" if the clocks agree. */
const char *time_advice(const struct time_facts *f, char says[TIME_SAYS_MAX]);

void timekeeper_facts(struct store *store, struct time_facts *out);
/* Writes a report on the clocks into the open object: the times from
 * timekeeper_facts, and the description and the advice from time_advice. */
void timekeeper_json(struct store *store, struct json_writer *w);

/* Corrects the cluster's time at startup, in case the system clocks were set
 * back while the server was down. Otherwise the time stored in the catalogue
 * would be in the future, and objects would expire early. Call it before
 * serving requests or applying lifecycle rules. In a cluster it waits up to 20
 * seconds for the leader to correct the time, unless the server is stopping. */
void timekeeper_begin(struct store *store);

/* Returns the time of this machine's clock, capped so that it is never far
 * ahead of the cluster's time. Use it where overestimating an age would do
 * harm. */
uint64_t timekeeper_now_ms(struct store *store);

/* Reports the current time to the catalogue, without waiting. Call it before
 * proposing a command that checks a retention period. On a single server, the
 * catalogue's time is then at most a second old when that command is applied.
 * In a cluster the function does nothing, so a retention period may end a few
 * seconds late. */
void timekeeper_tell_soon(struct store *store);

#endif
