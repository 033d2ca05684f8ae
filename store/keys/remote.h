/* remote.h: the credentials of other S3 stores (*remotes*), which the catalogue
 * holds in encrypted form.
 *
 * A remote's secret key is sealed (store/keys/secret.h) with the remote's name
 * as its owner.
 *
 * Whoever writes a remote or its marks has usually waited for the other store
 * since reading them. So each write names its *basis*, which is what it was
 * formed from, and the catalogue refuses it if that has changed.
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_REMOTE_H
#define GODWIT_STORE_REMOTE_H

#include <stdint.h>

#include "client/s3_trial.h"
#include "meta/command/command.h"

struct buf;
struct err;
struct meta_remote;
struct s3_client;
struct store;

/* Encrypts @secret and appends it to @out. Errors are those of
 * master_keys_derive. */
int remote_seal(struct store *store, const char *name, const char *secret,
                struct buf *out, struct err *err);
/* Decrypts the secret of @r into @out, which the caller wipes. Returns
 * ERR_MISMATCH if the stored secret is damaged. Other errors are those of
 * master_keys_derive. */
int remote_secret(struct store *store, const struct meta_remote *r,
                  char out[META_SECRET_KEY_MAX + 1], struct err *err);
/* Creates an S3 client for the remote @r. The client does not retry, and gives
 * up after @answer_ms without progress. Returns ERR_BAD_INPUT if the address is
 * invalid or would use plain HTTP to another machine. Other errors are those of
 * master_keys_derive. */
int remote_client(struct store *store, const struct meta_remote *r,
                  uint64_t answer_ms, struct s3_client **out, struct err *err);
/* The same for the stored remote @name. */
int remote_connect(struct store *store, const char *name, uint64_t answer_ms,
                   struct s3_client **out, struct err *err);
/* remote_client has this guard the client
 * (store/remotes/guard/remote_identity.h). */
void remote_guard(struct store *store, const struct meta_remote *r,
                  struct s3_client *client);
/* Like remote_client, unguarded, for a remote that is not stored yet. For an
 * untrusted certificate, the error advises to pass the CA as @how says. */
#define REMOTE_CA_OPTION "with --remote-ca"
int remote_client_to_try(struct store *store, const struct meta_remote *r,
                         const char *how, uint64_t answer_ms,
                         struct s3_client **out, struct err *err);

/* Appends to @out the bundle (crypto/tls/ca_bundle.h) of the certificates in
 * @text, for the store at @url. @out is then a string, and empty if @text is.
 * Returns ERR_BAD_INPUT, with a message that names @field. */
int remote_read_ca(const char *field, const char *text, const char *url,
                   struct buf *out, struct err *err);
/* Appends the command that stores @r in place of @old, which is zeroed for a
 * new remote. It fails with ERR_PRECONDITION unless @old is what is stored. */
void remote_put_command(const struct meta_remote *old,
                        const struct meta_remote *r, uint64_t time_ms,
                        struct buf *out);
/* One attempt at a change of the remote or its marks. @stored is zeroed if
 * there is no such remote, and @err then says so. The attempt sets *@overtaken
 * if the catalogue has refused its command because another change came first.
 */
typedef int remote_attempt_fn(void *arg, const struct meta_remote *stored,
                              bool *overtaken, struct err *err);
/* Reads the remote @name and calls @attempt, until that is not overtaken, so
 * that no change undoes another. Returns its result, or at last ERR_BUSY. */
int remote_change(struct store *store, const char *name,
                  remote_attempt_fn *attempt, void *arg, struct err *err);

#define REMOTE_WRONG "the wrong store answers" /* begins such errors */
/* The identity and abilities of a store and of its buckets. The order is that
 * on disk. */
enum remote_mark {
    MARK_PRODUCT,    /* only 0.4.0 writes it: the name in the header Server */
    MARK_GODWIT,     /* replica_store */
    MARK_DEPLOYMENT, /* a hash of MinIO's deployment id */
    MARK_SITE,       /* replica_site; the first that only a bucket has */
    MARK_CREATED,    /* in milliseconds */
    MARK_VERSIONING, /* MARK_OF whether it is enabled */
    MARK_REDATED,    /* 1 if MARK_CREATED has changed under the same contents */
    MARK_NAMING,     /* MARK_OF the protocol that links use; a bucket's last */
    MARK_PROTOCOL,   /* MARK_OF its enum remote_kind */
    MARK_ASSUMED,    /* what the operator has stated of the store */
    MARK_LACKS,      /* what a bucket cannot keep (remote_abilities.h) */
    REMOTE_MARKS
};
#define MARK_OF(value) (1u + (value))
#define REMOTE_LITERAL_KEYS 1u   /* in MARK_ASSUMED: keys are not paths */
#define REMOTE_MAY_LOSE_LOCKS 2u /* and: replicas may arrive unlocked */
struct remote_marks {
    uint64_t of[REMOTE_MARKS]; /* 0: unknown */
};
/* Returns the protocol in a MARK_PROTOCOL or MARK_NAMING. */
static inline enum remote_kind remote_kind_of(uint64_t mark)
{
    return mark != 0 ? (enum remote_kind)(mark - MARK_OF(0)) : REMOTE_PLAIN;
}
/* Gets the marks of @bucket, as the guard of @client has last verified them. */
int remote_guard_marks(struct s3_client *client, const char *bucket,
                       struct remote_marks *out, struct err *err);
/* The same, but they are verified again unless that was done at @since_us of
 * the monotonic clock, or later. */
int remote_guard_marks_since(struct s3_client *client, const char *bucket,
                             uint64_t since_us, struct remote_marks *out,
                             struct err *err);
/* Reads what remote_record has stored. */
int remote_recorded(struct store *store, const char *remote, const char *bucket,
                    struct remote_marks *out, struct err *err);
/* What new marks of a bucket, or of the store, were formed from. */
struct remote_basis {
    const char *remote;
    const char *url;                   /* the address that was asked */
    struct remote_marks store, bucket; /* as they were recorded before that */
};
/* Records @m, and updates @basis. @bucket ""
 * means the store. Returns ERR_PRECONDITION if @basis is out of date. */
int remote_record(struct store *store, struct remote_basis *basis,
                  const char *bucket, struct remote_marks m, struct err *err);
/* Records what @change makes of the present marks, for a decision that holds
 * whatever contacts have found. @change may be called again. Returns
 * ERR_PRECONDITION if the remote no longer has the address of @r. */
typedef void remote_marks_fn(const void *arg, struct remote_marks *m);
int remote_change_marks(struct store *store, const struct meta_remote *r,
                        const char *bucket, remote_marks_fn *change,
                        const void *arg, const struct command_actor *actor,
                        struct err *err);
/* The change that replaces all marks by the struct remote_marks at @marks. */
void remote_replace_marks(const void *marks, struct remote_marks *m);

#endif
