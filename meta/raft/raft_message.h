/* raft_message.h: what members say to each other, and its bytes.
 *
 *     u8 version (1), u8 type, then by the type, little-endian:
 *
 *     1 APPEND     u64 term; u64 index and u64 term of the entry before;
 *                  u64 commit; u32 count; each: u64 term, u16 type, blob data
 *     2 APPENDED   u64 term; u64 rejected; u64 index
 *     3 ASK_VOTE   u64 term; u64 candidate; u64 index and u64 term of the last
 *                  entry; u8 flags: 1 disrupt, 2 pre-vote
 *     4 VOTE       u64 term; u8 granted; u8 pre-vote: 1 false, 2 true (0 is
 *                  read as false)
 *     5 SNAPSHOT   u64 term; u64 index and u64 term of its last entry; u64
 *                  index of the members; blob data; u32 count; each: u64 id,
 *                  u8 role, text address
 *     6 STAND      u64 term; u64 index and u64 term of the last entry
 *
 * CONFIRM and CONFIRMED do not travel as messages, but as a question of their
 * own (docs/internals/WIRE.md, service 3), which the network asks and answers.
 * So do ASK_TARGET and TARGET.
 *
 * A message may come with a note, which travels beside it
 * (docs/internals/WIRE.md). Later releases may add to its end.
 *
 *     u64 forgot; u64 admitted; u64 target; u64 term, u64 index and u64 term of
 *     that entry, as held; terms (raft_terms.h); u64 server and u64 index, as
 *     needed; u64 commit; u8 fitness; u8 unheard; u64 delay
 *
 * Threads: any.
 */
#ifndef GODWIT_META_RAFT_MESSAGE_H
#define GODWIT_META_RAFT_MESSAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/raft/raft_fitness.h"
#include "meta/raft/raft_servers.h"
#include "meta/raft/raft_terms.h"

struct buf;
struct err;
struct raft_entry;
struct wire_reader;

#define RAFT_MESSAGE_ENTRIES_MAX 100000
#define RAFT_BASE_DATA 16

/* Where a log begins: what a snapshot says. */
struct raft_base {
    uint64_t index, term; /* of the last entry that is not needed any more */
    uint64_t servers_index;
    struct raft_servers servers; /* as they were at @index */
    uint8_t
        data[RAFT_BASE_DATA]; /* the state machine's; u64 format, u64 index */
};

void raft_base_copy(struct raft_base *to, const struct raft_base *from);
void raft_base_close(struct raft_base *b);
/* As in a SNAPSHOT behind its term, and in the file of a snapshot. A reader
 * that fails leaves what is to be closed. */
void raft_base_encode(const struct raft_base *b, struct buf *out);
void raft_base_decode(struct wire_reader *r, struct raft_base *out);

enum raft_message_type {
    RAFT_APPEND = 1, /* AppendEntries */
    RAFT_APPENDED,   /* its answer */
    RAFT_ASK_VOTE,   /* RequestVote */
    RAFT_VOTE,       /* its answer */
    RAFT_SNAPSHOT,   /* InstallSnapshot; its answer is APPENDED */
    RAFT_STAND,      /* TimeoutNow */
    RAFT_CONFIRM,    /* are you still in my term? For reads */
    RAFT_CONFIRMED,  /* its answer: the term in which the member is */
    RAFT_ASK_TARGET, /* commit a new entry for me (core.h, F3) */
    RAFT_TARGET,     /* its answer: a commit index at or after that entry */
};

/* What a member is known to have stored: a term, and a committed entry. It can
 * lose neither unless it forgets. Zeros are unknown. */
struct raft_held {
    uint64_t term, index, index_term;
};

/* Member @server lacks the entries after @index. Zeros: nobody lacks any. */
struct raft_need {
    uint64_t server, index;
};

/* What members tell each other of their progress. Zeros mean all is well. */
struct raft_health {
    enum raft_fitness fitness; /* the sender's */
    bool is_unheard;           /* the leader does not hear the recipient */
    /* The sender's longest recent wait. A leader sends that of a majority. */
    uint64_t delay_ms;
};

/* core.h explains F1 to F6, and L2. */
struct raft_note {
    bool present;
    /* F2: a random number while the sender has forgotten, and otherwise 0. */
    uint64_t forgot;
    /* F4: that number of the recipient, and the recipient's target. */
    uint64_t admitted, target;
    struct raft_held held; /* F1: by the recipient */
    /* F6: terms of the leader's log, from the entry before the first one sent.
     * A SNAPSHOT has all of them. */
    const struct raft_term *terms;
    unsigned term_count;
    struct raft_need need; /* L2 */
    uint64_t commit;       /* the sender's, which C1 keeps out of an APPEND */
    struct raft_health health;
};

/* What a type does not need is zero. */
struct raft_message {
    enum raft_message_type type;
    uint64_t peer; /* to or from whom */
    uint64_t term;
    /* APPEND: the entry before the first one sent. APPENDED: what is stored as
     * the leader has it; when rejected, where it may go on. ASK_VOTE, STAND:
     * the last entry. */
    uint64_t index, index_term;
    uint64_t rejected; /* APPENDED: the index of the APPEND that did not fit */
    uint64_t commit;
    struct raft_entry *const *entries; /* whose they are says who fills it in */
    size_t count;
    uint64_t candidate;
    bool pre_vote, disrupt, granted;
    const struct raft_base *base;
    uint64_t round; /* pairs CONFIRM or ASK_TARGET with its answer */
    struct raft_note note;
};

void raft_message_encode(const struct raft_message *m, struct buf *out);
/* Entries and base are the message's: raft_message_free. @out's peer is left to
 * the caller, who knows from whom it came. ERR_BAD_INPUT. */
int raft_message_decode(const void *p, size_t len, struct raft_message *out,
                        struct err *err);
void raft_message_free(struct raft_message *m); /* of a decoded one */

/* A note that is not present has no bytes. */
void raft_note_encode(const struct raft_note *n, struct buf *out);
/* @out points into @terms. ERR_BAD_INPUT. */
int raft_note_decode(const void *p, size_t len, struct raft_note *out,
                     struct raft_terms *terms, struct err *err);

#endif
