/* move.h: migrates ("moves") buckets from an old store into this one.
 *
 * The names and metadata of the versions are copied first, and their bytes
 * later. A *pass* lists the old store and takes over the versions that are new.
 * store/documents/move_state.h explains the steps. Three jobs on the leader
 * carry them out, so that no step waits for another:
 *
 *     move-names   runs the passes (move_names.c, move_take.c)
 *     move-bytes   fetches the bytes from the old store (move_bytes.c)
 *     move-proof   compares both stores on request (move_proof.c)
 *
 * A pass or a comparison ("proof") saves its position after each page of 1,000
 * versions, so only one page is repeated after a crash or a change of leader.
 * An operator's request only changes the stored state of the move.
 *
 * Threads: any that may block.
 */
#ifndef GODWIT_STORE_MOVE_H
#define GODWIT_STORE_MOVE_H

#include "meta/read/meta_away.h"
#include "store/documents/move_state.h"

struct meta_erase;
struct meta_remote;
struct store;

/* Gets the state of a bucket's move. Returns ERR_NO_BUCKET if there is no such
 * bucket, and ERR_NOT_FOUND if the bucket has no move. */
int move_get(struct store *store, const char *bucket, struct move_state *out,
             struct err *err);
/* Counts the bytes of @bucket that are still in the old store. */
int move_away(struct store *store, const char *bucket,
              struct meta_away_count *out, struct err *err);

/* Sets *@out to what the receipt of @e says about copies in an old store: "not
 * erased" if the bucket was ever moved in, "none" if it was not, or "unknown"
 * if it has been deleted. */
int move_old_copies(struct store *store, const struct meta_erase *e,
                    const char **out, struct err *err);

/* Like meta_remote_get, with a message for the operator. */
int move_get_remote(struct store *store, const char *name,
                    struct meta_remote *out, struct err *err);
/* Asks a remote for the document @setting of @bucket, or for its list of
 * buckets if @bucket is NULL, and appends the answer in the JSON form of
 * /-/moves/source. Returns ERR_NOT_FOUND if there is no such remote, and
 * ERR_PRECONDITION if the remote refuses or does not answer. */
int move_ask_remote(struct store *store, const char *remote, const char *bucket,
                    const char *setting, struct buf *json, struct err *err);

enum move_verb {
    MOVE_DO_START,
    MOVE_DO_SWITCH,
    MOVE_DO_PROVE,
    MOVE_DO_END,
    MOVE_VERBS
};
extern const char *const move_verbs[MOVE_VERBS]; /* the name of each verb */

struct move_request {
    enum move_verb verb;
    const char *bucket, *remote;
    bool force; /* SWITCH, END: proceed even if some versions failed to move */
    bool bytes; /* PROVE: read all bytes */
    bool sets_rate; /* START: @rate replaces that of the move */
    uint64_t rate;
    const struct command_actor *actor;
};
/* Records a request, which the jobs then carry out. Starting a running move
 * makes its next pass begin now. Returns ERR_NO_BUCKET if there is no such
 * bucket; ERR_NOT_FOUND if the bucket has no move; ERR_PRECONDITION if the move
 * is not ready for this request or is from another remote; or, for a start, an
 * error of move_ask_remote. */
int move_request(struct store *store, const struct move_request *r,
                 struct err *err);

/* Appends the last proof of @bucket as a JSON Web Signature, signed with the
 * audit log's key. Returns ERR_PRECONDITION if the bucket has no finished
 * proof, and ERR_UNAVAILABLE if this server has no root key. */
int move_signed_proof(struct store *store, const char *bucket, struct buf *out,
                      struct err *err);

#endif
