/* core_internal.h: what the files of the core share.
 *
 *     core.c          events to rules, and what a step gives out
 *     core_vote.c     elections
 *     core_follow.c   what a leader sends: entries, snapshots
 *     core_lead.c     leading: what members get, what is committed, reads
 *     core_lag.c      members that need more than is in memory
 *     core_change.c   changes of members, and of who leads
 *     core_forgot.c   a member that has forgotten what it stored
 *     core_fitness.c  a member's progress, and a leader that makes none
 *     core_log.h      entries in memory
 *
 * Threads: the core's.
 */
#ifndef GODWIT_META_RAFT_CORE_INTERNAL_H
#define GODWIT_META_RAFT_CORE_INTERNAL_H

#include "meta/raft/core.h"
#include "meta/raft/core_log.h"

#define CORE_HELD_MAX 32 /* more are lost, as by the network */

/* How much is known of a member's log. */
enum core_peer_state {
    CORE_PROBE,    /* not where ours and its agree: ask */
    CORE_STREAM,   /* it has all before next, or soon will */
    CORE_SNAPSHOT, /* it needs what our log has let go of */
};

struct core_peer {
    uint64_t id;
    enum core_peer_state state;
    bool votes, gets; /* ... entries */
    bool granted;     /* its vote or pre-vote, whichever was asked for last */
    bool voted;       /* for this member, in the term in which it last stood */
    bool now;         /* ask at once */
    uint64_t next, match;
    uint64_t sure; /* what is in flight began behind this */
    uint64_t heard_ms, sent_ms;
    uint64_t snapshot_ms;
    /* In this term, and even if it has forgotten. */
    bool answered;
    uint64_t answered_ms;  /* or when the term began */
    uint64_t needs;        /* the entries after this, as far as is known */
    uint64_t round;        /* the last that it confirmed */
    uint64_t told;         /* the commit index that it was last sent */
    struct raft_held held; /* kept from one term to the next */
    /* Its number (struct raft_note) if it has forgotten, by its last answer to
     * entries, and by its answer in this election. */
    uint64_t forgot, abstains;
    struct raft_health health; /* by its last answer to entries */
};

/* For how long pending work has stayed at the index @done. */
struct core_stall {
    uint64_t done, ms;
};

struct core_fitness {
    struct raft_progress own;
    struct core_stall storing, applying;
    uint64_t delay_ms;    /* this member's longest recent wait */
    uint64_t measured_ms; /* when those were updated */
    uint64_t compared_ms; /* when the majority's delay was */
    uint64_t yield_ms;    /* no hand-over for unfitness begins before this */
    uint64_t failed_term; /* as in struct raft_core_view */
    bool is_unheard;      /* by the last heartbeat */
};

/* Zeros unless this member has forgotten. */
struct core_forgot {
    uint64_t nonce;       /* tells the answers to this loss from earlier ones */
    uint64_t target;      /* 0: it is not known yet */
    bool admitted;        /* F4 */
    uint64_t ask_ms;      /* when to ask for the target again */
    struct raft_message withheld; /* the last answer that was not sent */
};

/* The members by an entry of the log, or by the snapshot. */
struct core_members {
    uint64_t index;
    struct raft_servers servers;
};

struct core_change {
    bool on;
    uint64_t index; /* of its entry; 0: the member catches up */
    uint64_t server;
    uint64_t begun_ms, round_ms, round_end;
    unsigned rounds;
};

struct core_read {
    uint64_t read, index;
    uint64_t asker; /* another member that asked; 0: none */
    uint64_t round; /* 0: it waits for an entry of this term */
};

struct raft_core {
    struct raft_core_options o;
    uint64_t now, random;
    struct raft_actions *out; /* of this step */

    /* To be stored. */
    uint64_t term, vote;
    bool unsaved;
    bool found;     /* at the start, and not saved since */
    bool is_voting; /* it has cast a vote that is not saved yet (E1) */
    struct raft_message held[CORE_HELD_MAX]; /* until that is */
    unsigned held_count;
    struct core_log log;
    uint64_t filed_after; /* the files have the entries after this */
    uint64_t stored;
    uint64_t cut_term;     /* writes of earlier terms do not count */
    uint64_t append_first; /* of this step; 0: none */
    struct raft_base base;
    struct core_members *members; /* by index, the snapshot's first */
    size_t member_count, member_room;
    struct core_forgot forgot;
    struct raft_terms terms;
    uint64_t terms_saved; /* the newest term that was saved with them */

    uint64_t commit, applied;
    uint64_t applied_before; /* the start */
    enum raft_state state;
    uint64_t leader, heard_ms, deadline_ms;
    struct raft_need need; /* by the last leader, which may be this member */
    struct core_fitness fitness;

    /* Following. */
    uint64_t vouched; /* the leader of this term has the same log up to here */
    uint64_t leader_commit;
    bool fetching, installing;
    struct raft_base coming;
    struct raft_terms coming_terms;

    /* Standing for election, or leading: the others. */
    struct core_peer *peers;
    unsigned peer_count;
    bool pre_vote, own_vote;
    bool has_stood; /* in this term, and has been a candidate ever since (E2) */

    /* Leading. */
    uint64_t first;           /* index of this term */
    struct raft_base offered; /* L3 */
    bool loading;
    struct core_change change;
    uint64_t heir, heir_until_ms, heir_sent_ms;
    struct core_read reads[RAFT_CORE_READS_MAX];
    size_t read_count;
    uint64_t round, confirmed, round_ms;
};

static inline bool core_holds(const struct raft_core *c, enum raft_rule rule)
{
    return (c->o.broken >> rule & 1) == 0;
}

/* Up to here the log is known to be committed, even if no leader has said so
 * since the start. */
static inline uint64_t core_committed(const struct raft_core *c)
{
    return c->commit > c->applied_before ? c->commit : c->applied_before;
}

/* ---- core.c ---- */

uint64_t core_random(struct raft_core *c);
/* Give out @m, or hold it until term and vote are stored. */
void core_send(struct raft_core *c, const struct raft_message *m);
void core_save(struct raft_core *c, uint64_t term, uint64_t vote);
/* Follow nobody yet, in @term, which is not lower than ours. */
void core_step_down(struct raft_core *c, uint64_t term);
void core_wait(struct raft_core *c); /* for an election timeout anew */
void core_append(struct raft_core *c, struct raft_entry *e); /* takes */
void core_cut(struct raft_core *c, uint64_t index);          /* and above */
/* Members by the snapshot alone, and terms up to it. */
void core_base(struct raft_core *c, const struct raft_base *b);
/* Which of these are the others? Who was known keeps what is known. */
void core_make_peers(struct raft_core *c);
struct core_peer *core_peer(struct raft_core *c, uint64_t id);
/* Are @others and this member, if it counts itself, a majority of voters? */
bool core_majority(const struct raft_core *c, unsigned others, bool itself);
bool core_settled(const struct raft_core *c);

/* ---- core_vote.c ---- */

void core_vote_time(struct raft_core *c);
void core_vote_saved(struct raft_core *c);
void core_vote_asked(struct raft_core *c, const struct raft_message *m);
void core_vote_got(struct raft_core *c, const struct raft_message *m);
void core_vote_stand(struct raft_core *c, const struct raft_message *m);

/* ---- core_follow.c ---- */

void core_follow_append(struct raft_core *c, const struct raft_message *m);
void core_follow_snapshot(struct raft_core *c, const struct raft_message *m);
void core_follow_stored(struct raft_core *c);
void core_follow_fetched(struct raft_core *c);
void core_follow_installed(struct raft_core *c);

/* ---- core_forgot.c ---- */

/* These two look for evidence: at the start, and in each message. */
void core_forgot_open(struct raft_core *c, const struct raft_core_saved *saved);
void core_forgot_check(struct raft_core *c, const struct raft_message *m);
/* The leader of this term has sent @m. */
void core_forgot_heard(struct raft_core *c, const struct raft_message *m);
void core_forgot_target(struct raft_core *c, const struct raft_message *m);
/* Sends the APPENDED @m to the leader, as far as this member may. */
void core_forgot_answer(struct raft_core *c, struct raft_message m);
/* Does this candidate win although the only other voter has forgotten? */
bool core_forgot_pair_elects(const struct raft_core *c);

/* ---- core_fitness.c ---- */

void core_fitness_time(struct raft_core *c, const struct raft_machine *machine);
/* Returns what a message to @to, which may be NULL, says of progress. */
struct raft_health core_fitness_note(const struct raft_core *c,
                                     const struct core_peer *to);
/* The leader of this term has sent @h. */
void core_fitness_heartbeat(struct raft_core *c, const struct raft_health *h);
/* Notes a silent leader. Call it before an event can end that leader's term. */
void core_fitness_watch_leader(struct raft_core *c);

/* ---- core_lead.c ---- */

void core_lead_begin(struct raft_core *c, bool pair); /* elected by F4 */
void core_lead_end(struct raft_core *c);
void core_lead_time(struct raft_core *c);
void core_lead_appended(struct raft_core *c, const struct raft_message *m);
void core_lead_confirmed(struct raft_core *c, const struct raft_message *m);
void core_lead_propose(struct raft_core *c, const struct raft_event *e);
void core_lead_read(struct raft_core *c, const struct raft_event *e);
/* Sends @count entries that follow @index. */
void core_lead_send(struct raft_core *c, struct core_peer *p, uint64_t index,
                    struct raft_entry *const *entries, size_t count);
/* After each event: commit, go on with changes, send what is to be sent. */
void core_lead_settle(struct raft_core *c);

/* ---- core_lag.c ---- */

/* Returns the lowest index after which entries can be sent. */
uint64_t core_lag_oldest(const struct raft_core *c);
/* @p needs an entry that is only in the files, or not even there. */
void core_lag_load(struct raft_core *c, const struct core_peer *p);
void core_lag_offer(struct raft_core *c, struct core_peer *p);
void core_lag_loaded(struct raft_core *c, const struct raft_event *e);
/* Leading: who is the slowest member that is waited for? */
struct raft_need core_lag_need(const struct raft_core *c);

/* ---- core_change.c ---- */

void core_change_begin(struct raft_core *c, const struct raft_event *e);
void core_change_hand_over(struct raft_core *c, uint64_t to);
void core_change_settle(struct raft_core *c);
void core_change_end(struct raft_core *c); /* it leads no more */

#endif
