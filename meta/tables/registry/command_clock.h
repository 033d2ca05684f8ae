/* command_clock.h: commands that move the cluster time.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_CLOCK_H
#define GODWIT_META_COMMAND_CLOCK_H

#include "meta/command/command.h"

/* This struct holds one reading of a server's clock. CLOCK_VOTE uses
 * such readings to advance the cluster time. The cluster time is the shared
 * clock that decides when locks and objects expire. The command sets the
 * cluster time to the latest time that has been reached on a majority of the
 * active meta servers.
 *
 * @votes must be sorted by server id; a standalone server may use any id. The
 * command fails with ERR_PRECONDITION if it has readings from fewer than a
 * majority. */
struct command_clock {
    uint32_t server;
    uint64_t time_ms;
};
FIELD_LIST(clock, FIELD_U32(server, 0, UINT32_MAX),
           FIELD_U64(time_ms, FIELD_SIGNED))
/* CLOCK_FOLLOW is like CLOCK_VOTE, but the cluster time also moves back if a
 * majority of the clocks were set back. New retention periods still start from
 * the highest cluster time so far. */
struct command_clock_vote {
    struct command_list votes; /* of struct command_clock */
};
static inline bool command_votes_are_sorted(const void *votes)
{
    struct command_list rest = *(const struct command_list *)votes;
    struct command_clock vote;

    for (int64_t last = -1; COMMAND_NEXT(&rest, &vote); last = vote.server) {
        if (vote.server <= last) {
            return false;
        }
    }
    return true;
}
FIELD_LIST(clock_vote, FIELD_ITEMS(votes, clock, 0, META_SERVERS_MAX,
                                   .valid = command_votes_are_sorted))

/* An operator uses this command after the cluster time has moved back
 * (CLOCK_FOLLOW), to confirm that the earlier, higher time was wrong.
 * Until then, new retention periods start from the highest time that the
 * cluster has ever reached. After the command, they start from the current
 * cluster time. @latest_ms is that highest time, and is used only for the audit
 * log. */
struct command_clock_set_back {
    uint64_t latest_ms, time_ms;
};
FIELD_LIST(clock_set_back, FIELD_U64(latest_ms, FIELD_ANY), FIELD_TIME(time_ms))

#endif
