/* meta_net.h: the catalogue's calls between members.
 *
 * A member that does not lead hands what is proposed to the leader, a log entry
 * at a time, and asks it up to where the log was committed before it reads
 * (ReadIndex). A leader answers that once a majority has told it that no newer
 * term has come (dissertation, section 6.4), one round for all who ask. The
 * question carries the term of the member that asks, so with three voters that
 * member and the leader are already a majority.
 *
 *     NET_RAFT   0 message             one message of Raft (raft_message.h);
 *                                      body: its note
 *     NET_META   1 PROPOSE             body: a log entry (command_batch_*)
 *                                      answer: u32 count, then for each: u8
 *                                      status, u64 body, blob codes; and when
 *                                      one is not 0, for each: u64 version
 *     NET_META   2 READ_INDEX          u64 term (optional); answer: u64 index
 *     NET_META   3 CONFIRM             u64 term; answer: u64 its own term
 *
 *     NET_META   4, 5                  meta_copy.h
 *
 * Each head begins with the u64 era of who sends it (meta/db/meta_era.h). A
 * NET_RAFT frame of the era alone is a notice to a member of an earlier one.
 * Of other partitions than the first it has their number in its upper 16 bits;
 * the lower 48 are all ones where there is no era yet.
 *
 * ERR_UNAVAILABLE as an answer means: not the leader, nothing was done.
 *
 * Threads: as each says.
 */
#ifndef GODWIT_META_META_NET_H
#define GODWIT_META_META_NET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;
struct meta;
struct meta_entry;
struct meta_net;
struct raft_read;

/* Before the loop runs. NULL options.net gives NULL, which all take. */
struct meta_net *meta_net_new(struct meta *m);
/* After the loop has ended and the net was stopped. */
void meta_net_free(struct meta_net *n);

/* What each head begins with. */
uint64_t meta_stamp(struct meta *m);

/* Of struct raft_io (driver.h); @arg is a struct meta. Loop. */
void meta_net_send(void *arg, uint64_t to, const struct buf *message,
                   const struct buf *note);
void meta_net_ask_target(void *arg, uint64_t to, uint64_t round);
void meta_net_confirm(void *arg, uint64_t to, uint64_t term, uint64_t round);
void meta_net_read(void *arg, const struct raft_read *read);
/* Hand an entry to the leader; takes @e. False: no leader is known; @e stays
 * the caller's. Loop. */
bool meta_net_forward(struct meta_net *n, struct meta_entry *e);
/* How many entries are with the leader. Loop. */
unsigned meta_net_forwards(const struct meta_net *n);
/* Each tick: reads that wait for a leader, and their deadlines. Loop. */
void meta_net_tick(struct meta_net *n);
/* Call when entries were committed, as reads may be waiting for them. Loop. */
void meta_net_committed(struct meta_net *n);
/* The same when entries were applied. Any thread, without apply_mutex. */
void meta_net_applied(struct meta_net *n);
/* Refuse all that waits; nothing new comes. Loop. */
void meta_net_close(struct meta_net *n);

/* meta_barrier_then for the @count partitions in @groups. Any thread. */
void meta_net_barrier(struct meta *const *groups, unsigned count,
                      void (*done)(void *arg, const char *failure), void *arg);

#endif
