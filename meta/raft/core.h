/* core.h: the rules of Raft. Events go in, actions come out.
 *
 * The core keeps a member's log in memory and knows its term, its members and
 * its part in the cluster. It does nothing itself: no disk, network, clock or
 * thread, and no callback. Time comes with the events, and what is random comes
 * from the seed, so the same events give the same actions.
 *
 * The actions of a step are carried out in this order (driver.h does):
 *
 *  1. save term and vote; cut the log; append; install a snapshot
 *  2. send
 *  3. apply committed entries; answer reads, changes and hand-over
 *  4. fetch a snapshot; load entries from the log's files
 *
 * A message that says something which is to be stored first is given out only
 * after the event that says that it is. The leader sends entries while it
 * writes them (10.2.1) and does not wait for one answer before the next message
 * (10.2.2). Both are bounded for each member, and a slow one holds up nobody.
 *
 * Where the rules come from stands in core_rules.h, and at what is no rule of
 * safety in the code: pre-vote 9.6, servers that disturb 4.2.3, hand-over 3.10,
 * members that catch up before they vote 4.2.1, leaders that hear no majority
 * 6.2. Sections are of D. Ongaro, "Consensus: Bridging Theory and Practice".
 *
 * An election waits for two disks in turn, which may take longer than its
 * timeout. It must end all the same.
 *
 * E1  A member's timeout begins only when the vote that it has cast is stored.
 * E2  A candidate that has timed out asks for pre-votes, and so stays in its
 *     term. It still wins that term if a majority's votes arrive meanwhile.
 *
 * Only the end of the log is in memory. Older entries may still be in its
 * files, and spare a member that lags a snapshot.
 *
 * L1  The leader has them loaded, one message's worth at a time. It knows their
 *     terms without the files (raft_terms.h), and sends no entry of another.
 * L2  It tells all members which entries the slowest one needs, so that the
 *     next leader has them, too. How much is kept is not up to the core.
 * L3  While a member fetches a snapshot, the leader goes on offering that one,
 *     and the member needs the entries after it.
 *
 * These rules go beyond those of Raft:
 *
 * C1  An APPEND commits nothing behind its own entries.
 * C2  A pre-vote that is granted is answered with the term that was asked for,
 *     and one that is refused with the higher of that and the voter's. Without
 *     the higher one nobody is elected when the longest log has the lowest
 *     term.
 * C3  A refused APPEND names the index before its entries, by which the leader
 *     knows which of them is meant. The leader bears a refusal that names
 *     another.
 * C4  Spare members get nothing, not even heartbeats.
 * C5  The leader sends a change of members only once that is on its own disk.
 *     If it is lost with the leader, which is the last voter by it, nobody can
 *     be elected.
 * C6  Whoever is asked votes, also who has no vote by the members that it knows
 *     (4.2.2). Who asks knows whether that counts.
 * C7  A leader that hands over sends STAND when all is stored there.
 * C8  Who has let go of what it is sent answers with what is committed, so the
 *     leader goes on from there.
 *
 * Raft assumes that a member keeps what it has stored. An operator can break
 * that by wiping a folder, or by replacing it with an older copy. The member
 * has then "forgotten" votes and acknowledgements that others still count on.
 *
 * F1  A member has forgotten if its log is empty, if the log ends before an
 *     index that its drives witnessed, or if a leader says that it once held
 *     more. A new member is treated alike. The state is stored with the vote.
 * F2  Such a member does not vote, stand or confirm reads, and acknowledges
 *     only entries that are committed already. A leader does not promote it,
 *     and does not count it when it checks that it hears a majority.
 * F3  It asks a leader to commit a new entry, and is silent until it gets the
 *     answer: its "target", a commit index at or after that entry. It has
 *     caught up when it has stored the log up to the target.
 *     A majority of the other voters stored the new entry, and every majority
 *     that the member was once part of includes one of them. So no later leader
 *     existed, and the log up to the target holds all that was ever committed
 *     with the member's help. A candidate that it once voted for lacks the new
 *     entry, and can no longer win. Merely asking a majority for its term would
 *     not ensure that (Michael et al., "Recovering Shared Objects Without
 *     Stable Storage", 2017).
 * F4  If there are two voters, the other one is in every majority, but is none
 *     by itself. It is elected if all members without a vote agree. The member
 *     then acknowledges as usual, and its target is the term's first entry.
 * F5  A leader sends entries again that a member has acknowledged and lacks.
 * F6  If a loss goes unnoticed, a leader may lack committed entries. A member
 *     that has them ends before it changes anything (raft_terms.h).
 *
 * Threads: one at a time.
 */
#ifndef GODWIT_META_RAFT_CORE_H
#define GODWIT_META_RAFT_CORE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/raft/core_rules.h"
#include "meta/raft/raft_message.h"

struct raft_core;
struct raft_entry;
struct raft_vote;

/* In flight to one member, unless a single entry has more. */
#define RAFT_CORE_FLIGHT_ENTRIES 1024
#define RAFT_CORE_FLIGHT_BYTES ((size_t)16 << 20)
/* In one message: its frame has room for 17 MiB (docs/internals/WIRE.md). */
#define RAFT_CORE_BATCH_BYTES ((size_t)4 << 20)
/* Not yet committed; what is proposed above it is refused. */
#define RAFT_CORE_OPEN_BYTES ((size_t)64 << 20)
#define RAFT_CORE_READS_MAX 1024
/* A member that has been silent for so long needs no entries any more: one that
 * is away, and one that was offered a snapshot. */
#define RAFT_CORE_AWAY_MS 3600000
#define RAFT_CORE_FETCHER_AWAY_MS 60000

/* What raft_actions.wrong says in the case of F6. */
#define RAFT_CORE_DIVERGED \
    "the leader's log conflicts with entries that are committed here"

/* Returns true if waiting reads may start a round trip of their own, when
 * @open rounds await their answers and the last one began @age_ms ago. Between
 * close servers, one round at a time serves many reads with few messages.
 * Between distant ones, overlapping rounds save reads half of their wait. */
bool raft_core_round_is_due(uint64_t open, uint64_t age_ms);

struct raft_core_options {
    uint64_t id; /* of this member, not 0 */
    uint32_t election_ms, heartbeat_ms;
    uint64_t seed;
    /* There is no network: if this is the only voter, all that it has stored is
     * committed, also while its disk takes no vote. */
    bool alone;
    uint64_t broken; /* rules that do not hold, a bit each: tests alone */
};

/* What was stored. All is copied, but for references to the entries. Term and
 * vote are saved once more before anything is said by them: what is found at a
 * start may be what a failed sync left. */
struct raft_core_saved {
    uint64_t term, vote;
    bool forgot;
    const struct raft_terms *terms;    /* NULL: none are known */
    const struct raft_base *base;      /* NULL: no snapshot */
    struct raft_entry *const *entries; /* those behind it, in order */
    size_t count;
    uint64_t filed; /* so many entries up to the snapshot's are in the files */
    /* The state machine has applied the entries of this log up to here. */
    uint64_t applied;
    /* The log once reached this index. It is ignored if the log names this
     * member as the only voter. */
    uint64_t witnessed;
};

enum raft_state { RAFT_FOLLOWER, RAFT_CANDIDATE, RAFT_LEADER };

enum raft_event_type {
    RAFT_TIME,    /* it is now_ms, with @machine; at least every heartbeat_ms */
    RAFT_RECEIVE, /* @message came */
    RAFT_SAVED,   /* @term and the vote for @server are stored */
    RAFT_STORED,  /* entries up to @index, appended in @term, are stored */
    RAFT_PROPOSE, /* @entries; refused unless this member leads */
    RAFT_READ,    /* which index holds all that was committed by now? If another
                   * member asks, it is @server, and it was in @term */
    RAFT_CHANGE, /* @server gets @role, or is removed; who is new is at @address
                  * and begins as a spare */
    RAFT_HAND_OVER,    /* to @server */
    RAFT_SNAPSHOT_PUT, /* @base, by raft_core_base, is stored; entries up to
                        * @index may go, but the last @filed of them stay in
                        * the files */
    RAFT_FETCHED,      /* the state machine holds what was to be fetched */
    RAFT_NOT_FETCHED,  /* that failed; the leader offers it again */
    RAFT_INSTALLED,    /* the snapshot that was to be installed is stored */
    RAFT_LOADED, /* @entries from @index on; none if that cannot be read */
};

/* How the state machine is doing (raft_fitness.h). */
struct raft_machine {
    uint64_t applied; /* the index that it has finished */
    bool is_behind;   /* it was given more than that */
    bool should_not_lead;
};

struct raft_event {
    enum raft_event_type type;
    uint64_t now_ms; /* never goes back */
    struct raft_machine machine;
    const struct raft_message *message;
    const struct raft_base *base;
    uint64_t term, index, filed;
    struct raft_entry *const *entries; /* references are taken when they are */
    size_t count;
    uint64_t read; /* who asks, the caller's */
    uint64_t server;
    const char *address;
    enum raft_role role;
    bool remove;
};

enum raft_outcome {
    RAFT_PENDING,
    RAFT_DONE,
    RAFT_REFUSED, /* nothing was done */
    RAFT_UNKNOWN, /* another leader decides */
};

struct raft_read {
    uint64_t read, index;
    bool ok; /* false: ask who leads */
};

/* Reused from step to step, zeros at first. Pointers hold until the next. */
struct raft_actions {
    bool save; /* term and vote */
    uint64_t term, vote;
    /* Save raft_core_vote for the sake of its terms. Nothing waits for that. */
    bool save_terms;
    uint64_t cut; /* forget entries from here on; 0: none */
    /* Write these; say RAFT_STORED with the last index and @append_term. */
    struct raft_entry *const *append;
    size_t append_count;
    uint64_t append_term;
    const struct raft_base *install; /* in place of the whole log */
    struct raft_message *messages;
    size_t message_count, message_room;
    uint64_t apply; /* entries up to here are committed and stored */
    struct raft_read *reads;
    size_t read_count, read_room;
    enum raft_outcome proposed, changed, handed_over;
    const struct raft_base *fetch; /* have the state machine hold this ... */
    uint64_t fetch_from;           /* ... by that member */
    /* Read up to @load_count entries from @load on; 0: none. */
    uint64_t load;
    size_t load_count;
    /* What no rule allows was seen: this member must end. NULL: all is well. */
    const char *wrong;
};
void raft_actions_close(struct raft_actions *a);

struct raft_core *raft_core_new(const struct raft_core_options *options,
                                const struct raft_core_saved *saved,
                                uint64_t now_ms);
void raft_core_free(struct raft_core *c); /* NULL is nothing */
void raft_core_step(struct raft_core *c, const struct raft_event *e,
                    struct raft_actions *out);

/* ---- what it knows ---- */

struct raft_core_view {
    enum raft_state state;
    uint64_t term, vote;
    uint64_t leader;       /* 0: none is known */
    uint64_t last, stored; /* index of the last entry, and stored */
    uint64_t commit;       /* known to be committed */
    bool settled;          /* leads, and an entry of its term is committed */
    bool changing, handing_over;
    bool forgot; /* and has not caught up yet */
    /* The term to name in CONFIRMED and in READ_INDEX. 0 confirms no leader. */
    uint64_t read_term;
    uint64_t leader_commit; /* as the leader last said; 0 if this one leads */
    enum raft_fitness fitness;
    uint64_t stalled_ms; /* as in struct raft_progress */
    /* The last term whose leader has fallen silent or was unfit, or 0. */
    uint64_t failed_term;
};
void raft_core_see(const struct raft_core *c, struct raft_core_view *out);
/* Gives all that is to be saved with term and vote. */
void raft_core_vote(const struct raft_core *c, struct raft_vote *out);
/* The newest in the log. */
const struct raft_servers *raft_core_servers(const struct raft_core *c);
/* Returns the slowest member that the leader can still serve, and which entries
 * of this log it may need (L2). */
struct raft_need raft_core_need(const struct raft_core *c);
/* Leading: does a member fetch the snapshot that it is offered (L3)? */
bool raft_core_offer_is_fetched(const struct raft_core *c);
/* Returns true if this member leads, and @id would be fit to as a voter. */
bool raft_core_is_successor(const struct raft_core *c, uint64_t id);
/* NULL: it is not in memory. */
struct raft_entry *raft_core_entry(const struct raft_core *c, uint64_t index);
/* The term of the entry at @index, which may be the one before the first in
 * memory. 0: it is not known. */
uint64_t raft_core_term(const struct raft_core *c, uint64_t index);
/* Fill @out for a snapshot of @index, but for its data; the caller closes it.
 * False: there can be none, as @index is not applied, or is let go of. */
bool raft_core_base(const struct raft_core *c, uint64_t index,
                    struct raft_base *out);

#endif
