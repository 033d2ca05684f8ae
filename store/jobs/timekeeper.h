/* timekeeper.h: reports the time to the catalogue, and detects wrong clocks.
 *
 * Everything that expires follows the cluster's time
 * (meta/apply/apply_clock.c). On a single server a job reports it; in a cluster
 * the leader does (cluster/keeper.c). Disagreeing clocks are logged.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_TIMEKEEPER_H
#define GODWIT_STORE_TIMEKEEPER_H

#include <stdbool.h>
#include <stdint.h>

struct buf;
struct store;

/* Clocks may differ by this much without a warning. It is also S3's limit for
 * signatures. */
#define TIMEKEEPER_APART_MS ((uint64_t)900000)

enum time_trouble {
    TIME_GOOD,
    TIME_WAS_AHEAD,  /* the cluster's time was once later than now */
    TIME_OWN_AHEAD,  /* this clock is ahead of the cluster's time */
    TIME_OWN_BEHIND, /* this clock is behind the cluster's time */
};

struct time_facts {
    uint64_t own_ms;    /* by this machine's clock */
    uint64_t agreed_ms; /* the cluster's time; 0: not set yet */
    uint64_t latest_ms; /* the highest cluster time so far */
    bool alone;         /* not in a cluster */
};
enum time_trouble time_judge(const struct time_facts *f);

#define TIME_SAYS_MAX 128
/* Describes the state of the clocks in @says, and returns advice, or "" if all
 * is well. */
const char *time_advice(const struct time_facts *f, char says[TIME_SAYS_MAX]);

void timekeeper_facts(struct store *store, struct time_facts *out);
/* Appends the facts, description and advice as one JSON object. */
void timekeeper_json(struct store *store, struct buf *out);

/* Ensures that nothing expires by an outdated time if the clocks were set back
 * while the server was down. Call it before serving requests or applying rules.
 * In a cluster it waits some seconds for the leader, unless the server is
 * stopping. */
void timekeeper_begin(struct store *store);

/* Returns the local time, limited so that it is never far ahead of the
 * cluster's. Use it where overestimating an age would do harm. */
uint64_t timekeeper_now_ms(struct store *store);

/* On a single server, makes sure that the catalogue's time is at most a second
 * old when the next command is applied. It does not wait. In a cluster it does
 * nothing, so a retention may end some seconds late. */
void timekeeper_tell_soon(struct store *store);

#endif
