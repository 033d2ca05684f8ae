/* meta_fitness.h: what Raft has measured of this server's progress
 * (raft/raft_fitness.h), for the rest of the program.
 *
 * Threads: any; no function waits for a disk.
 */
#ifndef GODWIT_META_MEMBERS_META_FITNESS_H
#define GODWIT_META_MEMBERS_META_FITNESS_H

#include "meta/raft/raft_fitness.h"

struct meta;

/* A server whose clock is outvoted should not lead, because the leader's jobs
 * sign their requests to other stores with that clock. */
void meta_set_clock_outvoted(struct meta *m, bool outvoted);

/* These two return the worst of all partitions, and take no lock. */
enum raft_fitness meta_fitness(struct meta *m);
uint64_t meta_stalled_ms(struct meta *m);

/* Returns true if this server leads @partition, and @server is fit to do so, or
 * would be if it had a vote. */
bool meta_is_successor(struct meta *partition, uint32_t server);

#endif
