/* sim.h: a cluster of members in one thread, judged at every step.
 *
 * Real: the core and its driver (meta/raft/core.h, driver.h), as the server
 * runs them; for some seeds the catalogue, too (meta/apply/meta_apply.h).
 * Simulated: clock, network, disks, crashes, clients. All draws come from one
 * generator, so a seed is one history.
 *
 *     sim_main.c      arguments, many seeds
 *     sim_world.c     the clock and its events, faults, clients, the end
 *     sim_member.c    a member's life: start, crash, what comes to it
 *     sim_core.c      what stands around core and driver in a member
 *     sim_disk.c      what outlives a crash
 *     sim_forget.c    folders that are wiped, rolled back or cloned
 *     sim_log.c       entries and runs of them
 *     sim_net.c       links
 *     sim_state.c     state machines: a chain of digests, or the catalogue
 *     sim_check.c     what must always hold
 *
 * A crash is an end without a word, as of a process that is killed: all events
 * of that life are forgotten, its memory is released, and of what was being
 * written a prefix may have reached the disk.
 *
 * Units: us of the one true clock; each member has its own, which runs at
 * another rate.
 * Threads: one.
 */
#ifndef GODWIT_TESTS_SIM_H
#define GODWIT_TESTS_SIM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/list.h"
#include "meta/raft/raft_vote.h"

#define SIM_MEMBERS_MAX 7
#define SIM_QUEUE_MAX 64
#define SIM_MS 1000ull
#define SIM_SECOND 1000000ull
#define SIM_ELECTION_MS 500
#define SIM_HEARTBEAT_MS 50
#define SIM_FAILURE_MAX 400

struct buf;
struct raft_driver;
struct sim;
struct sim_base;
struct sim_core;
struct sim_member;
struct sim_event;

/* ---- sim_log.c ---- */

/* An entry of some log; never changes, shared by all that hold it. @chain is a
 * digest of this one and all before it. */
struct sim_entry {
    unsigned refs;
    uint16_t type;
    uint64_t index, term, hash, chain;
    size_t len;
    uint8_t data[];
};

struct sim_log {
    uint64_t before; /* index of the entry before the first one here ... */
    uint64_t before_term, before_chain; /* ... and what it was */
    struct sim_entry **entries;
    size_t count, room;
};

uint64_t sim_hash(uint64_t seed, const void *p, size_t len);
struct sim_entry *sim_entry_new(const struct sim_log *follows, uint64_t term,
                                unsigned type, const void *data, size_t len);
struct sim_entry *sim_entry_ref(struct sim_entry *e);
void sim_entry_free(struct sim_entry *e); /* a reference */
uint64_t sim_log_last(const struct sim_log *l);
uint64_t sim_log_last_term(const struct sim_log *l);
uint64_t sim_log_chain(const struct sim_log *l); /* of the last */
struct sim_entry *sim_log_at(const struct sim_log *l, uint64_t index);
uint64_t sim_log_term(const struct sim_log *l, uint64_t index); /* 0: none */
void sim_log_push(struct sim_log *l, struct sim_entry *e);      /* takes */
void sim_log_truncate(struct sim_log *l, uint64_t index);       /* and above */
void sim_log_cut(struct sim_log *l, uint64_t index);            /* and below */
void sim_log_reset(struct sim_log *l, uint64_t index, uint64_t term,
                   uint64_t chain);
void sim_log_copy(struct sim_log *to, const struct sim_log *from);
void sim_log_free(struct sim_log *l);

/* ---- sim_state.c ---- */

struct sim_state {
    uint64_t applied, hash;
    struct sim_base *base; /* the catalogue; NULL: the digest alone */
};

void sim_state_init(struct sim_state *st, bool real);
void sim_state_close(struct sim_state *st);
void sim_state_copy(struct sim_state *to, const struct sim_state *from);
/* False and a failure: it could not be applied. */
bool sim_state_apply(struct sim *s, struct sim_state *st, uint64_t index,
                     const void *data, size_t len);
/* An entry without commands. */
void sim_state_empty(struct sim_state *st, uint64_t index);
bool sim_state_same(struct sim *s, struct sim_state *a, struct sim_state *b);

/* ---- disks: sim_disk.c ---- */

/* As in the log and in snapshots. */
enum sim_role { SIM_STANDBY, SIM_VOTER, SIM_SPARE };
enum sim_type { SIM_COMMAND = 1, SIM_NOTHING, SIM_SERVERS };

struct sim_server {
    uint64_t id;
    int role;
};

struct sim_snapshot {
    uint64_t index, term, chain, configuration_index; /* index 0: none */
    struct sim_server servers[SIM_MEMBERS_MAX];
    unsigned server_count;
    uint8_t data[16];
};

/* What outlives a crash. */
struct sim_disk {
    struct sim_log log;
    struct raft_vote vote;
    struct sim_snapshot snapshot;
    struct sim_state state; /* the database */
    uint64_t copied;        /* up to here it is another member's */
    uint64_t witnessed;     /* the highest index that its drives saw applied */
};

/* ---- members ---- */

/* What a member knows of itself. */
struct sim_view {
    bool leads, serves;
    uint64_t term, commit, last, stored, applied;
    struct sim_server servers[SIM_MEMBERS_MAX];
    unsigned server_count;
};

struct sim_member {
    struct sim *s;
    unsigned id; /* from 1 */
    char address[8];
    struct sim_disk disk;
    bool up;
    bool full;     /* writes find no room, for a while */
    uint64_t life; /* counts starts; events of an older one are forgotten */
    uint64_t rate_ppm, offset_us;
    uint64_t paused_until;
    uint64_t slow_until;  /* its disk */
    uint64_t hangs_until; /* its disk finishes no write */
    bool lacks_space;     /* but its writes still succeed */
    bool was_only_voter;

    /* sim_forget.c */
    struct sim_disk copy, original;
    uint64_t lost_at, lost_before; /* times; 0: it has caught up */
    bool has_lost;                 /* ever */
    bool unaware;                  /* nothing on its disk shows the loss */

    /* Of this life. */
    struct sim_core *core;
    struct sim_log log; /* as it has it in memory */
    bool installing;    /* a snapshot: the log is ahead of what is committed */
    struct sim_state state; /* what is applied; the disk has it later */
    bool fetching, leading;
    uint64_t queue[SIM_QUEUE_MAX]; /* proposals */
    size_t queue_count;
    bool handing_over;
    uint64_t stop_at; /* at the latest, cleanly; 0: it stays */
    bool told;        /* of its loss */
    /* For the checks. */
    bool says_forgot[SIM_MEMBERS_MAX + 1];    /* in its last APPENDED */
    bool abstains[SIM_MEMBERS_MAX + 1];       /* ... in its last VOTE */
    uint64_t counted_at[SIM_MEMBERS_MAX + 1]; /* it last heard them count */
    uint64_t seen_commit, seen_lead_term, led_at;
};

/* ---- the world ---- */

enum sim_event_kind {
    SIM_TICK,
    SIM_MESSAGE,
    SIM_WRITTEN,
    SIM_KEPT,
    SIM_FETCHED,
    SIM_START,
    SIM_HEAL,
    SIM_FAULT,
    SIM_CLIENT,
    SIM_CHANGE,
    SIM_HAND_OVER,
};

struct sim_event {
    uint64_t at, order;
    enum sim_event_kind kind;
    unsigned member; /* whose; 0: the world's */
    uint64_t life;
    unsigned from;
    uint64_t number;
    uint8_t *bytes;       /* of a message; freed with it */
    size_t len, note_len; /* the note follows */
};

struct sim_proposal {
    uint64_t hash;
    size_t len;
    uint8_t *bytes;
    uint64_t acked; /* the index, or 0 */
    bool refused;   /* who proposed it was told that it never will be */
    /* If a member proposes it to get its target. */
    unsigned asker;
    uint64_t round;
    bool arrived;
};

/* What is known of an index: all entries that ever stood there, and the one
 * that was committed. */
struct sim_variant {
    uint64_t term, chain;
    uint64_t born; /* when it was first written */
};

struct sim_place {
    struct sim_entry *truth;
    uint64_t truth_term; /* of the member that saw it committed first */
    unsigned truth_member;
    uint64_t servers; /* index of the entry that names the members by then */
    struct sim_variant *variants;
    size_t variant_count;
};

struct sim_options {
    uint64_t seed;
    uint64_t broken; /* rules of the core: meta/raft/core_rules.h */
    bool trace;
};

/* What a seed makes of the world. */
struct sim_knobs {
    unsigned voters, servers; /* the rest joins */
    bool real_state, fifo, members_change;
    bool crash, torn, partition, one_way, pause, slow, full, hand_over;
    bool forget, diverge;
    uint64_t loss_ppm, again_ppm, delay_min, delay_max, long_ppm;
    uint64_t write_min, write_max;
    uint64_t fault_every, client_every, change_every;
    unsigned snapshot_entries, trailing_entries;
    unsigned filed_entries; /* the most that are kept for a member that lags */
    uint64_t run_for;
};

struct sim {
    struct sim_options options;
    struct sim_knobs knobs;
    uint64_t rng;
    uint64_t now, order, steps;
    struct sim_event **events;
    size_t event_count, event_room;
    struct sim_member members[SIM_MEMBERS_MAX + 1]; /* from 1 */
    bool blocked[SIM_MEMBERS_MAX + 1][SIM_MEMBERS_MAX + 1];
    uint64_t link_free[SIM_MEMBERS_MAX + 1][SIM_MEMBERS_MAX + 1];
    bool faults_over, load_over;
    struct sim_place *places; /* by index */
    size_t place_count;
    unsigned *leaders; /* by term */
    size_t leader_count;
    struct sim_proposal *proposals; /* by number; 0 is none */
    size_t proposal_count, proposal_room;
    uint64_t acked, last_acked_at;
    uint64_t acked_index;       /* the highest */
    uint64_t committed;         /* the highest index */
    bool has_had_pair;          /* a leader of two voters */
    struct sim_member *witness; /* sim_diverge: it alone remembers */
    bool witness_ended;
    uint64_t reads;
    struct random_command *commands; /* with a real state */
    bool failed;
    char failure[SIM_FAILURE_MAX];
    /* What happened, for the curious. */
    uint64_t elections, crashes, snapshots, installs, loads, changes, messages;
    uint64_t handed_over, losses, divergences, stalls;
};

/* One history. True: all held. Else @failure says what did not; what happened
 * is added to @totals. */
bool sim_run(const struct sim_options *options, char failure[SIM_FAILURE_MAX],
             struct sim *totals);

uint64_t sim_draw(struct sim *s, uint64_t below); /* 0 .. below - 1 */
bool sim_chance(struct sim *s, uint64_t ppm);
uint64_t sim_between(struct sim *s, uint64_t low, uint64_t high);
void sim_fail(struct sim *s, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
void sim_trace(struct sim *s, const struct sim_member *m, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
/* Later. The event is the world's; fill what else it needs. */
struct sim_event *sim_at(struct sim *s, uint64_t after,
                         enum sim_event_kind kind, struct sim_member *m);
uint64_t sim_propose_new(struct sim *s); /* the number of a new proposal */
void sim_run_until(struct sim *s, uint64_t until);

/* ---- sim_member.c ---- */

void sim_member_init(struct sim *s, struct sim_member *m, unsigned id);
void sim_member_close(struct sim_member *m);
void sim_member_bootstrap(struct sim_member *m); /* first voters */
void sim_member_start(struct sim_member *m);
void sim_member_crash(struct sim_member *m, const char *why);
void sim_member_event(struct sim_member *m, struct sim_event *e);
uint64_t sim_member_time_us(const struct sim_member *m);
/* How long after now a tick of @us by the member's own clock is. */
uint64_t sim_member_after(struct sim_member *m, uint64_t us);
struct sim_change {
    unsigned id;
    int role;
    bool remove, known; /* it is a member */
};
/* Some server that may be added, promoted, demoted or removed. False: not now.
 */
bool sim_draw_change(struct sim_member *m, struct sim_change *out);
/* The rows of member @from, if it can be reached and has them up to @index.
 * True: @m has, too. As meta_copy.c. */
bool sim_member_fetch(struct sim_member *m, unsigned from, uint64_t index);

/* ---- sim_core.c ---- */

void sim_core_start(struct sim_member *m); /* on its disk */
void sim_core_end(struct sim_member *m);   /* what of its writes is there? */
void sim_core_event(struct sim_member *m, struct sim_event *e);
void sim_core_see(const struct sim_member *m, struct sim_view *out);
bool sim_core_idle(const struct sim_member *m); /* it writes nothing */
struct raft_driver *sim_core_driver(struct sim_member *m);
void sim_core_propose(struct sim_member *m, uint64_t number);

/* ---- sim_forget.c ---- */

void sim_forget_fault(struct sim_member *m);
void sim_forget_end(struct sim *s); /* of the faults */
/* Returns true if @m does not know of its loss, and @e would not tell it. */
bool sim_forget_withholds(struct sim_member *m, const struct sim_event *e);
void sim_forget_check_message(struct sim_member *m, const struct buf *bytes);
/* After a tick: a leader must have heard a majority that has not forgotten. */
void sim_forget_check_heard(struct sim_member *m);
/* @m was elected. If a second voter abstained, all other members have voted. */
void sim_forget_check_pair(struct sim_member *m, const struct sim_view *v);
uint64_t sim_forget_read_term(struct sim_member *m); /* and checks it */
/* Have so many voters forgotten that there need be no leader? */
bool sim_forget_may_stall(struct sim *s);
/* After a history that ended well: all members but one are rolled back and go
 * on without it. When it meets them, it must end with its disk unchanged. */
void sim_diverge(struct sim *s);
/* In a sound cluster of three or more voters under load, one member becomes
 * half alive, or all become slow (sim_stall.c). */
void sim_stall(struct sim *s);

/* The steps by which a member gets its target. */
#define SIM_READ_OF_TARGET ((uint64_t)1 << 63) /* and the proposal's number */
void sim_target_ask(void *arg, uint64_t to, uint64_t round);
void sim_target_committed(struct sim_member *m, uint64_t number);
void sim_target_read(struct sim_member *m, uint64_t number, uint64_t index);
void sim_target_receive(struct sim_member *m, const struct sim_event *e);

/* ---- sim_disk.c ---- */

void sim_disk_close(struct sim_disk *d); /* it is empty then */
void sim_disk_copy(struct sim_disk *to, const struct sim_disk *from);
uint64_t sim_disk_time(struct sim_member *m); /* of a write */
void sim_disk_append(struct sim_member *m, struct sim_entry *const *entries,
                     size_t n);
void sim_disk_cut(struct sim_member *m, uint64_t index); /* and below */
/* The member's log becomes what opening gives: entries above the snapshot. */
void sim_disk_load(struct sim_member *m);
/* What a snapshot speaks of was written once: fills in its digest. */
void sim_disk_check_snapshot(struct sim_member *m, struct sim_snapshot *p);
/* It is written, after the rows that it speaks of. */
void sim_disk_keep(struct sim_member *m, const struct sim_snapshot *p);

/* ---- sim_net.c ---- */

/* What raft's messages do not say: are you still in my term? u8 kind, u64 term,
 * u64 round. */
#define SIM_ASK_TERM 0xf0
#define SIM_TELL_TERM 0xf1
/* READ_INDEX, in the same form: the asker's term, and the last entry that was
 * acknowledged when its read began. */
#define SIM_ASK_INDEX 0xf2
/* In the same form: the number of a proposal, and an index. */
#define SIM_TARGET_PROPOSE 0xf3
#define SIM_TARGET_COMMITTED 0xf4
#define SIM_TARGET_READ 0xf5
#define SIM_TARGET_INDEX 0xf6
#define SIM_TERM_BYTES 17

void sim_net_send(struct sim_member *m, unsigned to, const void *bytes,
                  size_t len, size_t note_len);
bool sim_net_arrives(struct sim *s, const struct sim_event *e);
void sim_net_heal(struct sim *s);

/* ---- sim_check.c ---- */

/* A read that began when entry @floor was acknowledged goes by @index. */
void sim_check_read(struct sim_member *m, uint64_t floor, uint64_t index);
void sim_check_entry(struct sim_member *m, const struct sim_entry *e);
/* The index of the members that hold at a committed entry; 0: not known. */
uint64_t sim_check_servers(const struct sim *s, uint64_t index);
/* The digest up to an entry that was seen; 0: never seen. */
uint64_t sim_check_chain(struct sim *s, uint64_t index, uint64_t term);
/* When that entry was first written; 0: never. */
uint64_t sim_check_born(struct sim *s, uint64_t index, uint64_t term);
/* Forget all that came after entry @index, which all members have. */
void sim_check_rewind(struct sim *s, uint64_t index);
void sim_check_member(struct sim_member *m);
void sim_check_acked(struct sim_member *m, uint64_t proposal, uint64_t index,
                     const void *data, size_t len);
void sim_check_end(struct sim *s);
void sim_check_free(struct sim *s);

#endif
