/* move_state.h: the progress of a *move*, which migrates one bucket from
 * another S3 store (the old store) into this one.
 *
 * A *pass* is a scan that compares all versions in the old store with those in
 * this store. It adds the missing versions to the catalogue, but does not copy
 * their data. A separate job fetches the data later; until then, the data is
 * said to be *away*. Passes repeat until the move ends. A move goes through
 * these states:
 *
 *     listing -> ready -> switched -> (no record)
 *
 * A move is ready once a pass has finished without a failure, for as long as
 * the old store answers. It still lacks what was written there since. So for a
 * *cut-over* the operator stops those writes, a last pass copies the rest, and
 * one more pass confirms that nothing changes. Only then may clients be
 * switched.
 *
 * If the bucket was empty when the move started, deletions are copied
 * too: until the switch, each pass removes the versions that were deleted in
 * the old store. The move's state is stored as JSON in the bucket's record
 * META_RECORD_MOVE.
 *
 * If the old store is MinIO, the first pass creates versions from the bucket
 * listing alone, and counts them as MOVE_LISTED. The listing omits the Expires
 * header and checksums, so the second pass starts at once and requests the
 * headers of each version.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_MOVE_STATE_H
#define GODWIT_STORE_MOVE_STATE_H

#include "base/err.h"
#include "meta/tables/replication/command_link.h"

struct json_writer;

/* The counters of a move, which migrates a bucket from another S3 store. They
 * are updated while the bucket is compared with that store. docs/openapi.yaml
 * explains each counter. */
#define MOVE_COUNTS(X)         \
    X(VERSIONS, "versions")    \
    X(KEYS, "keys")            \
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
    X(CONFLICTS, "conflicts")  \
    X(FAILED, "failed")

enum move_count {
#define X(name, text) MOVE_##name,
    MOVE_COUNTS(X)
#undef X
        MOVE_COUNT_KINDS
};

#define MOVE_REST_MAX_MS ((uint64_t)3600000) /* between two passes */
/* The highest rate limit of a move, in bytes per second. A higher one would
 * cause an overflow in pace.c. */
#define MOVE_RATE_MAX ((uint64_t)1 << 40)
/* The space for descriptions of problems. It is small because the state of a
 * move is saved after each page of a listing. */
#define MOVE_PROBLEMS_SIZE 2048

/* Begins each line about rules, erasures or devices that are not copied. */
#define MOVE_OF_GODWIT "Godwit's "

struct move_tally {
    uint64_t count[MOVE_COUNT_KINDS];
    /* Describes the first few problems, one per line. */
    char problems[MOVE_PROBLEMS_SIZE];
    /* Lines about what a pass has left out, or what a proof could not know. */
    char notes[MOVE_PROBLEMS_SIZE];
    uint64_t newest_ms; /* the latest time that the old store has listed */
};

/* Adds a printable line to @lines, unless it is there already or has no room.
 */
void move_lines_add(char lines[MOVE_PROBLEMS_SIZE], const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Calls move_lines_add for each line of @more. */
void move_lines_merge(char lines[MOVE_PROBLEMS_SIZE], const char *more);
/* Removes the lines that begin with @start. */
void move_lines_remove(char lines[MOVE_PROBLEMS_SIZE], const char *start);

/* Adds a line about the object @key to @t->problems, if there is room. */
void move_tally_note(struct move_tally *t, const char *key, const char *why);
/* Records a problem with the object @key: increments the counter @kind, and
 * adds a line to @t->problems if there is room. */
void move_tally_problem(struct move_tally *t, enum move_count kind,
                        const char *key, const char *why);
void move_tally_add(struct move_tally *sum, const struct move_tally *t);

/* The progress of one scan over all versions of a bucket. The scan is either a
 * pass, which brings this store up to date with the old store, or a proof,
 * which compares the two stores. */
struct move_walk {
    /* The sequence number of the scan. It increases each time the scan starts
     * from the first key, and is 0 if the scan has never been started. */
    uint64_t number;
    uint64_t began_ms, done_ms; /* 0: not yet */
    /* The scan pauses until this time. */
    uint64_t due_ms;
    /* The last object key that the scan has processed and counted. */
    char reached[META_KEY_MAX + 1];
    /* Why the scan cannot continue, or "" if it can. */
    char trouble[ERR_TEXT_SIZE];
    struct move_tally tally;
};

/* The operator's pending request for a move (a bucket migration). MOVE_SWITCH
 * is a request to record that the clients now use this store. MOVE_END is a
 * request to end the move. A request waits for one more full pass over the old
 * store, except that a forced MOVE_END does not wait. MOVE_ENDING means that
 * the request to end has been accepted, and the move is about to be removed.
 * MOVE_CATCH_UP and MOVE_CONFIRM stand for the two passes of a cut-over. */
enum move_order {
    MOVE_NO_ORDER,
    MOVE_CATCH_UP,
    MOVE_CONFIRM,
    MOVE_SWITCH,
    MOVE_END,
    MOVE_ENDING
};

#define MOVE_SETTINGS 7

struct move_state {
    char remote[META_REMOTE_NAME_MAX + 1];
    uint64_t started_ms, switched_ms;
    /* If true, versions that are deleted in the old store are also removed from
     * this store. This stops once the clients have been switched to this store.
     * The field is true only if the bucket was empty when the move started. A
     * bucket that was not empty might hold objects from earlier moves, which
     * must not be removed. */
    bool mirrors;
    /* The old store's URL when the move started; empty for older releases. */
    char start_url[META_REMOTE_URL_MAX + 1];
    uint64_t first_erasure; /* store/remotes/moves/move_erased.h */
    /* How many bytes per second the jobs may read from the old store. 0 means
     * no limit. */
    uint64_t rate;
    enum move_order order;
    bool force;
    /* A cut-over has confirmed that the old store stands still, and no later
     * pass has found otherwise. */
    bool caught_up;
    /* @pass is the current scan of the old store's bucket, and @last is the
     * most recent scan that finished. */
    struct move_walk pass, last;
    struct move_walk proof;
    /* A proof is a scan that compares this bucket with the old store. If this
     * field is true, the proof also reads and compares the data of every
     * version. */
    bool proof_bytes;
    /* The operator accepts this store's side of the proof's conflicts. */
    bool conflicts_accepted;
    /* The old store's URL at the time when the proof was started. A proof is a
     * scan that compares this bucket with the old store. */
    char proof_url[META_REMOTE_URL_MAX + 1];
    /* The results of the last finished attempt to fetch the objects' bytes from
     * the old store. */
    struct move_tally fetched;
    /* Why the leader cannot read objects' bytes from the old store, or "". */
    char read_trouble[ERR_TEXT_SIZE];
    /* A line for each setting or property that the move does not copy. */
    char left_out[MOVE_PROBLEMS_SIZE];
    /* Digests of the old store's settings when they were copied; 0: unknown. */
    uint64_t settings[MOVE_SETTINGS];
    bool all_buckets; /* the operator has asked for all of the old store's */
    /* The operator has asked for the rules and erasures of an old Godwit. */
    bool copies_rules;
    /* The digest of the rules that were copied (move_rules.h). */
    uint64_t rules;
    /* The locks of those rules do not become the versions' own. This is false
     * if release 0.6.0 has begun the move, whose locks are to stay. */
    bool keeps_setters;
    bool no_events; /* what the move copies raises no events */
    bool unordered; /* the old store does not list its keys in their order */
};

/* Parses the stored state of a move into @out. Returns false if @record is
 * empty or damaged. */
bool move_state_read(const void *record, size_t len, struct move_state *out);
void move_state_write(const struct move_state *s, struct buf *out);
/* These two functions write a struct's fields as members of the open object. */
void move_state_members(const struct move_state *s, struct json_writer *w);
void move_tally_members(const struct move_tally *t, struct json_writer *w);
/* Returns the name of the move's state: "listing", "incomplete", "ready",
 * "switching", "switched" or "ending". */
const char *move_state_name(const struct move_state *s);

/* Returns true if some versions may have been created from the old store's
 * listing alone, which omits some headers. The running pass must then request
 * the headers of each version from the old store. */
bool move_state_lacks_headers(const struct move_state *s);

/* Returns true if the running pass is the last before the switch, which also
 * compares the tags and locks of every version. */
bool move_state_is_last_pass(const struct move_state *s);
/* Returns true if the running pass is one of the two of a cut-over. */
bool move_state_is_cutting_over(const struct move_state *s);
/* Returns true if the move removes what the old store has deleted. */
bool move_state_follows_deletions(const struct move_state *s);
/* Returns true if the last pass found conflicts that no proof has accepted. */
bool move_state_has_open_conflicts(const struct move_state *s);
/* Returns true if a proof that began after the switch has compared all bytes
 * without a fault, and no pass has seen other versions in the old store. */
bool move_state_is_proved(const struct move_state *s);

/* Restarts the scan @w from the first key. If a job is working on a page of the
 * listing, the results for that page are discarded. */
void move_walk_restart(struct move_walk *w);
/* Returns true if the scan @w should run now: it was started, has not finished,
 * and is not pausing. */
bool move_walk_is_due(const struct move_walk *w, uint64_t now_ms);
/* Records the operator's request @order and restarts the current pass over the
 * old store. The request takes effect when the restarted pass has finished,
 * except that a forced MOVE_END does not wait for the pass. @away is the number
 * of bytes that are still only in the old store. Returns ERR_PRECONDITION, with
 * the reason, if the move is not ready for the request. */
int move_state_order(struct move_state *s, enum move_order order, bool force,
                     uint64_t away, struct err *err);
/* Completes a cut-over. Returns ERR_PRECONDITION unless the move has caught up.
 */
int move_state_cut_over(struct move_state *s, uint64_t now_ms, struct err *err);
/* Marks the running pass over the old store as finished, and schedules the next
 * pass. @away is the number of bytes that remain to be fetched from the old
 * store.
 *
 * The function also handles the operator's pending request, if there is one. A
 * request to switch the clients takes effect if the pass had no failure or the
 * request was forced. A request to end the move has the same condition, and
 * also requires that @away is 0, and that any conflicts are accepted. A request
 * that does not take effect is dropped. */
void move_state_passed(struct move_state *s, uint64_t away, uint64_t now_ms);

#endif
