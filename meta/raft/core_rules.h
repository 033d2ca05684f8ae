/* core_rules.h: the rules of the core that can be switched off, each with its
 * source.
 *
 * The simulator leaves one out (sim --break NAME) to see that it would find
 * out. Sections are of D. Ongaro, "Consensus: Bridging Theory and Practice"
 * (2014).
 */
#ifndef GODWIT_META_RAFT_CORE_RULES_H
#define GODWIT_META_RAFT_CORE_RULES_H

#include <stdint.h>

#define RAFT_RULES(R)                                                          \
    /* 3.3: who hears of a higher term follows in it. */                       \
    R(STEP_DOWN, "step-down")                                                  \
    /* 3.3: what comes from an older term is refused. */                       \
    R(OLD_TERM, "old-term")                                                    \
    /* 3.4: one vote in a term. */                                             \
    R(ONE_VOTE, "one-vote")                                                    \
    /* 3.4: who leads has the votes of a majority. */                          \
    R(VOTES, "votes")                                                          \
    /* 3.6.1: a vote is for who has all that the voter has. */                 \
    R(LOG_VOTE, "log-vote")                                                    \
    /* 3.8: term and vote are stored before anybody hears of them. */          \
    R(STORED_VOTE, "stored-vote")                                              \
    /* 3.5: entries follow the one that the leader has before them. */         \
    R(MATCH, "match")                                                          \
    /* 3.5: the leader's entries replace others at their place, and all behind \
     * them. */                                                                \
    R(CONFLICT, "conflict")                                                    \
    /* 3.8: entries are stored before they are acknowledged. */                \
    R(STORED_ENTRIES, "stored-entries")                                        \
    /* 3.5: only what the leader of this term sent is acknowledged; behind it  \
     * may stand the tail of another. */                                       \
    R(VOUCHED, "vouched")                                                      \
    /* 3.5: what counts is the newest write of an entry that was cut off. */   \
    R(LAST_WRITE, "last-write")                                                \
    /* 3.5: a follower commits nothing that the leader did not vouch for. */   \
    R(COMMIT_BOUND, "commit-bound")                                            \
    /* 3.5: what a majority has stored is committed, and nothing else. */      \
    R(MAJORITY, "majority")                                                    \
    /* 3.6.2: a leader counts no copies of entries of older terms. */          \
    R(OWN_TERM, "own-term")                                                    \
    /* 6.4: a new leader begins with an entry of its own. */                   \
    R(NOTHING, "nothing")                                                      \
    /* 4.1: members change one at a time. */                                   \
    R(ONE_CHANGE, "one-change")                                                \
    /* 4.1, corrected on raft-dev, 10 July 2015: not before the leader has     \
     * committed an entry of its own term. */                                  \
    R(CHANGE_TERM, "change-term")                                              \
    /* 4.1: the newest members in the log count, committed or not. */          \
    R(NEWEST_MEMBERS, "newest-members")                                        \
    /* 5.3: what a snapshot holds and the log has, too, changes nothing. */    \
    R(NEWER_SNAPSHOT, "newer-snapshot")                                        \
    /* 5.1: a snapshot keeps the members of its own index. */                  \
    R(SNAPSHOT_MEMBERS, "snapshot-members")                                    \
    /* 6.2, 6.4: who leads hears a majority, and before a read it says that    \
     * nobody else leads. */                                                   \
    R(READ_MAJORITY, "read-majority")                                          \
    /* 6.4: not before the leader has committed an entry of its own term. */   \
    R(READ_TERM, "read-term")                                                  \
    /* 6.4: a member's question confirms the leader only in the same term. */  \
    R(ASKER_TERM, "asker-term")                                                \
    /* The rest is explained in core.h. F1: the three kinds of evidence. */    \
    R(FORGOT_EMPTY, "forgot-empty")                                            \
    R(FORGOT_WITNESSED, "forgot-witnessed")                                    \
    R(FORGOT_TOLD, "forgot-told")                                              \
    /* F1: a restart does not end the state. */                                \
    R(FORGOT_STORED, "forgot-stored")                                          \
    /* F2: the member does not vote, stand, acknowledge or confirm reads. */   \
    R(FORGOT_VOTE, "forgot-vote")                                              \
    R(FORGOT_STAND, "forgot-stand")                                            \
    R(FORGOT_ACK, "forgot-ack")                                                \
    R(FORGOT_READ, "forgot-read")                                              \
    /* F2: a leader neither counts the member as heard nor promotes it. */     \
    R(FORGOT_COUNT, "forgot-count")                                            \
    /* F3: the member catches up to an entry that is newer than its loss. */   \
    R(FORGOT_FRESH, "forgot-fresh")                                            \
    /* F4: of two voters, the one that remembers is elected, but only with the \
     * votes of all other members. */                                          \
    R(PAIR, "pair")                                                            \
    R(PAIR_MEMBERS, "pair-members")                                            \
    /* F5: a leader sends again what was acknowledged. */                      \
    R(GO_BACK, "go-back")                                                      \
    /* F6: a member ends if the leader contradicts what it has applied, also   \
     * after a restart, in a term of the same number, or by a snapshot. */     \
    R(DIVERGED_APPLIED, "diverged-applied")                                    \
    R(DIVERGED_ID, "diverged-id")                                              \
    R(DIVERGED_SNAPSHOT, "diverged-snapshot")

enum raft_rule {
#define RAFT_RULE_ENUM(name, word) RAFT_RULE_##name,
    RAFT_RULES(RAFT_RULE_ENUM)
#undef RAFT_RULE_ENUM
        RAFT_RULE_COUNT
};
_Static_assert(RAFT_RULE_COUNT < 64, "a bit each");

#endif
