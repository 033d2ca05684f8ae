/* raft_fitness.h: whether a member can do its job, judged by the progress of
 * its work. Raft itself only asks whether a member is heard, and one whose disk
 * hangs still sends heartbeats.
 *
 * A wait counts only if it is far longer than those of a majority of the
 * voters. So nobody is unfit in a cluster that is slow everywhere, and neither
 * is a member without which there is no majority.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_RAFT_FITNESS_H
#define GODWIT_META_RAFT_FITNESS_H

#include <stdbool.h>
#include <stdint.h>

/* This exceeds the five seconds after which the log goes on without a drive of
 * its mirror that hangs (store/mirror/mirror_drive.h). */
#define RAFT_STALL_MS 6000
/* An unfit member waits at least so many times as long as the majority. */
#define RAFT_STALL_RATIO 4

/* From the best to the worst. The numbers are sent to other servers. */
enum raft_fitness {
    RAFT_FIT,
    RAFT_SHOULD_NOT_LEAD, /* it lacks space, or its clock is wrong */
    RAFT_UNHEARD,         /* it hears the leader, but cannot call it */
    RAFT_STALLED,         /* its log is not made durable, or not applied */
};

struct raft_progress {
    uint64_t stalled_ms; /* work has been pending without any progress */
    uint64_t unheard_ms; /* the leader has been saying that it hears nothing */
    /* A majority of the voters has lately waited no longer than this. */
    uint64_t majority_delay_ms;
    bool should_not_lead;
};

enum raft_fitness raft_fitness_of(const struct raft_progress *p);
/* Returns true if a member in this state can serve requests. */
bool raft_fitness_serves(enum raft_fitness fitness);
/* Returns what is wrong with a member that cannot serve, as a clause. */
const char *raft_fitness_text(enum raft_fitness fitness);

#endif
