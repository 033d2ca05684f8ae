/* move.h: migrates ("moves") buckets from an old store into this one.
 *
 * The names and metadata of the object versions are copied first, and their
 * bytes later. A *pass* lists the old store and adds the versions that this
 * store does not have yet. store/documents/move_state.h explains the steps of a
 * move. Three separate jobs on the leader carry them out, so that no step waits
 * for another:
 *
 *     move-names   runs the passes (move_names.c, move_take.c)
 *     move-bytes   fetches the bytes from the old store (move_bytes.c)
 *     move-proof   compares both stores on request, and fetches again what
 *                  differs (move_proof.c)
 *
 * A pass or a comparison ("proof") saves its position after each page of 1,000
 * versions, so only one page is repeated after a crash or a change of leader.
 * An operator's request only changes the stored state of the move, and the jobs
 * then do the work.
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_MOVE_H
#define GODWIT_STORE_MOVE_H

#include "meta/tables/classes/meta_away.h"
#include "store/documents/move_state.h"

struct json_writer;
struct meta_erase;
struct meta_remote;
struct store;

/* Gets the state of a bucket's move. Returns ERR_NO_BUCKET if there is no such
 * bucket, and ERR_NOT_FOUND if the bucket has no move. */
int move_get(struct store *store, const char *bucket, struct move_state *out,
             struct err *err);
/* Counts the bytes of @bucket that have not been fetched yet from the store
 * that the bucket is being migrated from. */
int move_away(struct store *store, const char *bucket,
              struct meta_away_count *out, struct err *err);

/* Gets a text for the receipt of the erasure request @e. The text says whether
 * copies of the erased objects may remain in a store that the bucket was
 * migrated from. *@out is set to one of these:
 *
 *     "not erased"  the bucket was migrated from another store at some time
 *     "none"        the bucket was never migrated
 *     "unknown"     the bucket has been deleted */
int move_old_copies(struct store *store, const struct meta_erase *e,
                    const char **out, struct err *err);

/* Looks up the remote @name like meta_remote_get, but words the error message
 * for an operator. */
int move_get_remote(struct store *store, const char *name,
                    struct meta_remote *out, struct err *err);
/* Returns true if the remotes @a and @b are one, or share host and port. */
bool move_same_remote(struct store *store, const char *a, const char *b);
/* Fetches the configuration document @setting of @bucket from a remote store.
 * If @bucket is NULL, it fetches the remote's list of buckets instead. It
 * writes the members of the answer to /-/moves/source into the open object.
 * Returns ERR_NOT_FOUND if there is no such remote, and ERR_PRECONDITION if the
 * remote refuses or does not answer. */
int move_ask_remote(struct store *store, const char *remote, const char *bucket,
                    const char *setting, struct json_writer *w,
                    struct err *err);

/* Does the same for the answer of another Godwit to GET @path of its admin API.
 * @pairs is the query, as for s3_client_ask. */
int move_ask_godwit(struct store *store, const char *remote, const char *path,
                    const char *const *pairs, struct json_writer *w,
                    struct err *err);

/* Returns true if the store at @remote is known to be a MinIO. */
bool move_is_from_minio(struct store *store, const char *remote,
                        const char *bucket);

/* Adds @flag, of enum access_block, to the bucket's public access block.
 * Returns ERR_BUSY if another request has just changed that block. */
[[nodiscard]] int move_add_block(struct store *store, const char *bucket,
                                 unsigned flag, struct err *err);

/* Both numbers count the bytes on the drives, including parity. */
struct move_size {
    uint64_t needed_bytes; /* that the move of a bucket has yet to store */
    uint64_t spare_bytes;  /* that it may store; UINT64_MAX if unknown */
};
/* Measures the move of @bucket, which need not exist here yet. Until a pass has
 * finished, the need is an estimate, and may be too low (move_size.c). It can
 * fail like move_ask_remote. */
int move_measure(struct store *store, const char *remote, const char *bucket,
                 struct move_size *out, struct err *err);

enum move_verb {
    MOVE_DO_START,
    MOVE_DO_SWITCH,
    MOVE_DO_PROVE,
    MOVE_DO_END,
    MOVE_DO_CATCH_UP, /* the passes of a cut-over */
    MOVE_DO_CUT_OVER, /* its switch, once all buckets have caught up */
    MOVE_VERBS
};
/* The name of each value of enum move_verb. */
extern const char *const move_verbs[MOVE_VERBS];

struct move_request {
    enum move_verb verb;
    const char *bucket, *remote;
    /* For MOVE_DO_SWITCH and MOVE_DO_END: proceed even if some versions could
     * not be migrated. For MOVE_DO_START: the settings were copied again.
     * For MOVE_DO_PROVE: accept this store's side of all conflicts. */
    bool force;
    /* For MOVE_DO_PROVE: read all bytes of the objects too. */
    bool bytes;
    /* For MOVE_DO_START: change the move's rate limit to @rate. */
    bool sets_rate;
    uint64_t rate;
    /* For MOVE_DO_START: lines about settings that were not copied, or NULL. */
    const char *left_out;
    /* For MOVE_DO_START: see struct move_state. */
    bool all_buckets, copies_rules;
    const struct command_actor *actor;
};
/* Records an operator's request, which the jobs then carry out. A request to
 * start a move that is already running makes its next pass begin at once.
 * Returns ERR_NO_BUCKET if there is no such bucket, and ERR_NOT_FOUND if the
 * bucket has no move. Returns ERR_PRECONDITION if the move is not ready for
 * this request, or if the bucket is being moved from another remote. A request
 * to start can also fail like move_ask_remote. */
int move_request(struct store *store, const struct move_request *r,
                 struct err *err);

/* Appends the result of the last comparison ("proof") of @bucket with the old
 * store, as a JSON Web Signature made with the audit log's key. Returns
 * ERR_PRECONDITION if no comparison has finished, and ERR_UNAVAILABLE if this
 * server has no root key. */
int move_signed_proof(struct store *store, const char *bucket, struct buf *out,
                      struct err *err);

#endif
