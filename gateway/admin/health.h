/* health.h: is all well here, and if not, what is to be done?
 *
 * Threads: any.
 */
#ifndef GODWIT_GATEWAY_HEALTH_H
#define GODWIT_GATEWAY_HEALTH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/alarm.h"
#include "cluster/survey.h"
#include "store/jobs/timekeeper.h"

/* The catalogue may be without a leader for so long: an election takes less
 * when a majority is there. */
#define HEALTH_LEADERLESS_MS 5000

/* What this server knows at the moment. */
struct health_facts {
    const char *unready;              /* why it does not serve; NULL: it does */
    bool removed;                     /* from its cluster */
    bool leader_known;                /* of the catalogue */
    const char *no_room;              /* for it, and why; NULL: there is */
    bool unwritten;                   /* ... so that nothing is written */
    uint64_t servers, servers_silent; /* others */
    uint64_t drives, drives_failed, drives_full;
    unsigned free_percent; /* of the fullest drive */
    struct survey shards;
    uint64_t slots_homeless;
    uint64_t corrupt_blocks;               /* since the start; rebuilt */
    uint64_t pool_percent;                 /* of the memory for bodies */
    uint64_t targets_failing, events_lost; /* where the catalogue is led */
    struct time_facts time;
    struct alarms alarms; /* of all servers, this one first */
};

enum health_state {
    HEALTH_OK,
    HEALTH_WARNING, /* it serves; somebody should look */
    HEALTH_FAILING, /* requests fail, or bytes are gone */
};
const char *health_state_name(enum health_state s);

#define HEALTH_CHECKS 10
#define HEALTH_SAYS_MAX 256

struct health_check {
    const char *name;
    enum health_state state;
    char says[HEALTH_SAYS_MAX]; /* how it is */
    const char *todo;           /* what to do; "" when it is well */
    /* The same even when it is well: it also holds for other servers. */
    const char *remedy;
};

/* Judge all; gives the worst state. */
enum health_state health_judge(const struct health_facts *f,
                               struct health_check out[HEALTH_CHECKS]);

#endif
