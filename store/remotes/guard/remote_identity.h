/* remote_identity.h: makes sure that a remote's own store answers at its
 * address.
 *
 * Every request of a client from remote_client passes through remote_guard.c,
 * and fails with ERR_UNAVAILABLE unless the store has the recorded marks.
 * docs/reference/STORES.md says when each kind of store is asked for them.
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_REMOTE_IDENTITY_H
#define GODWIT_STORE_REMOTE_IDENTITY_H

#include "store/keys/remote.h"

/* Checks now that @r has its recorded @bucket, unless that is "". Returns
 * ERR_MISMATCH if not, and ERR_BUCKET_STATE if a use cannot accept what it has.
 */
int remote_verify(struct store *store, const struct meta_remote *r,
                  const char *bucket, struct remote_marks *seen,
                  struct err *err);

/* A link, a move, a storage class or the followed copy. */
struct remote_use {
    enum { USE_LINK, USE_MOVE, USE_CLASS, USE_FOLLOW } kind;
    const char *bucket, *prefix; /* at the remote */
    const char *name;            /* of the bucket here, or of the class */
    const struct s3_replication *rules; /* of a link */
};
typedef int remote_use_fn(void *arg, struct remote_use u, struct err *err);
/* Calls @fn for each use of @remote, until it fails. */
int remote_uses_each(struct store *store, const char *remote, remote_use_fn *fn,
                     void *arg, struct err *err);
/* Does the same for the uses of the remote's @bucket. */
int remote_uses_of_bucket(struct store *store, const char *remote,
                          const char *bucket, remote_use_fn *fn, void *arg,
                          struct err *err);
/* Returns ERR_MISMATCH if the remote has nothing of what @u has left there. */
int remote_use_agrees(struct store *store, struct s3_client *client,
                      struct remote_use u, struct err *err);
/* Returns ERR_MISMATCH unless the contents show that the bucket of @u, whose
 * date is now @date_ms, is the same as before. @known are its recorded
 * marks. */
int remote_use_survives(struct store *store, struct s3_client *client,
                        struct remote_use u, uint64_t date_ms,
                        const struct remote_marks *known, struct err *err);
/* Returns ERR_DENIED, and names the right, if a use of the remote @old would
 * lose one with the key of @next. */
int remote_try_rights(struct store *store, const struct meta_remote *old,
                      const struct meta_remote *next, struct err *err);

/* If the key of @r may not delete the data of the class @u, appends a sentence
 * to @warning. Such a key still serves reads, so it is not refused. */
void remote_try_deletion(struct store *store, const struct meta_remote *r,
                         struct remote_use u, struct buf *warning);

enum remote_change {
    REMOTE_SAME_URL, /* a remote that is in use keeps its store */
    REMOTE_NEW_URL,  /* another store must have the data of the classes */
    REMOTE_REPLACED  /* the operator accepts whatever answers */
};
/* Makes the store that answers now that of @r, with the buckets that it has,
 * and has the links send what it lacks. The audit log names @actor, unless that
 * is NULL. */
int remote_accept(struct store *store, const struct meta_remote *r,
                  enum remote_change change, const struct command_actor *actor,
                  struct err *err);
/* Does the same for @bucket alone, if it was created again at the same store,
 * and only links use it. Returns true if it has accepted the bucket. */
bool remote_accept_destination(struct store *store, const char *remote,
                               const char *bucket);

#endif
