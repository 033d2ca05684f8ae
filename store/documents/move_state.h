/* move_state.h: how far the move of one bucket from an old store has come.
 *
 * A *pass* compares all versions of the old store with those here, and takes
 * over what is new. The bytes of those versions are *away* until another job
 * has fetched them. Passes repeat until the move ends:
 *
 *     listing -> ready -> switched -> (no record)
 *
 * A move is ready, so that clients may be switched, once a pass had no failure.
 * Until it is switched, passes also remove what the old store has deleted. The
 * state is stored as JSON in the bucket's record META_RECORD_MOVE.
 *
 * The first pass takes versions from MinIO's listing alone, and counts them as
 * MOVE_LISTED. That listing omits Expires and checksums, so the second pass
 * follows at once and asks for each version.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_MOVE_STATE_H
#define GODWIT_STORE_MOVE_STATE_H

#include "base/err.h"
#include "meta/command/command_link.h"

/* What a pass or a proof counts. docs/openapi.yaml explains each. */
#define MOVE_COUNTS(X)         \
    X(VERSIONS, "versions")    \
    X(BYTES, "bytes")          \
    X(EQUAL, "equal")          \
    X(TAKEN, "taken")          \
    X(LISTED, "only_listed")   \
    X(REMOVED, "removed")      \
    X(CHANGED, "changed_here") \
    X(DELETED, "deleted_here") \
    X(ONLY_HERE, "only_here")  \
    X(AWAY, "away")            \
    X(MISSING, "missing")      \
    X(DIFFERENT, "different")  \
    X(FAILED, "failed")

enum move_count {
#define X(name, text) MOVE_##name,
    MOVE_COUNTS(X)
#undef X
        MOVE_COUNT_KINDS
};

#define MOVE_REST_MAX_MS ((uint64_t)3600000) /* between two passes */
#define MOVE_RATE_MAX ((uint64_t)1 << 40)    /* avoids an overflow in pace.c */
#define MOVE_PROBLEMS_SIZE 2048 /* small, as it is saved after each page */

struct move_tally {
    uint64_t count[MOVE_COUNT_KINDS];
    char problems[MOVE_PROBLEMS_SIZE]; /* the first few, a line for each */
};

/* Counts a problem with @key as @kind, and describes it if there is room. */
void move_tally_problem(struct move_tally *t, enum move_count kind,
                        const char *key, const char *why);
void move_tally_add(struct move_tally *sum, const struct move_tally *t);

/* A pass or a proof. */
struct move_walk {
    uint64_t number;                /* counts its starts; 0 if it never ran */
    uint64_t began_ms, done_ms;     /* 0: not yet */
    uint64_t due_ms;                /* it rests until then */
    char reached[META_KEY_MAX + 1]; /* the last key that is counted */
    char trouble[ERR_TEXT_SIZE];    /* why it is stuck, or "" */
    struct move_tally tally;
};

/* An operator's request, which the next complete pass carries out. */
enum move_order { MOVE_NO_ORDER, MOVE_SWITCH, MOVE_END, MOVE_ENDING };

struct move_state {
    char remote[META_REMOTE_NAME_MAX + 1];
    uint64_t started_ms, switched_ms;
    /* Passes also remove what the old store has deleted. This is set only if
     * the bucket was empty at the start, so that it has nothing from earlier
     * moves. */
    bool mirrors;
    uint64_t first_erasure; /* store/moves/move_erased.h */
    uint64_t
        rate; /* bytes a second that jobs read from the old store; 0: any */
    enum move_order order;
    bool force;
    struct move_walk pass, last; /* the current pass, and the one before */
    struct move_walk proof;
    bool proof_bytes;                        /* the proof reads all bytes */
    char proof_url[META_REMOTE_URL_MAX + 1]; /* of the store that it compares */
    struct move_tally fetched; /* the last complete attempt to fetch bytes */
};

/* Returns false if @record is empty or damaged. */
bool move_state_read(const void *record, size_t len, struct move_state *out);
void move_state_write(const struct move_state *s, struct buf *out);
/* These append members of a JSON object, without its braces. */
void move_state_members(const struct move_state *s, struct buf *out);
void move_tally_members(const struct move_tally *t, struct buf *out);
/* Returns listing, incomplete, ready, switching, switched or ending. */
const char *move_state_name(const struct move_state *s);

/* Returns true if versions here may lack what a listing omits, so that the
 * running pass must ask the old store for each. */
bool move_state_lacks_headers(const struct move_state *s);

/* Restarts @w. The results of the page in progress are discarded. */
void move_walk_restart(struct move_walk *w);
/* Returns true if @w has begun, is unfinished, and is not pausing. */
bool move_walk_is_due(const struct move_walk *w, uint64_t now_ms);
/* Records an order, which the next pass to begin will carry out. @away is the
 * number of bytes that are still in the old store. Returns ERR_PRECONDITION,
 * with the reason, if the move is not ready for it. */
int move_state_order(struct move_state *s, enum move_order order, bool force,
                     uint64_t away, struct err *err);
/* Completes the running pass, and carries out the order if the pass allows it.
 */
void move_state_passed(struct move_state *s, uint64_t away, uint64_t now_ms);

#endif
