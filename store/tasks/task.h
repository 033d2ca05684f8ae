/* task.h: the rights that a bucket's configurations need to act later.
 *
 * A *task* is a configuration that acts after its request has ended. Its author
 * (author.h) must be allowed to do the same directly, both when the task is
 * stored and whenever it acts. docs/reference/ACCESS.md states the rules. Tasks
 * from before format 9, and the links of a site group, have no author.
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_TASK_H
#define GODWIT_STORE_TASK_H

#include <stdbool.h>
#include <stddef.h>

#include "meta/command/command.h"

struct access_user;
struct author;
struct err;
struct meta_object;
struct meta_remote;
struct s3_replication;
struct store;

/* How often a task is checked although nothing has changed, because policies
 * can depend on the time. */
#define TASK_CHECK_MS 60000

enum task_kind { TASK_LINK, TASK_EVENTS, TASK_LOG, TASK_INVENTORY, TASK_KINDS };

struct task {
    enum task_kind kind;
    const char *bucket;
    const uint8_t *value; /* as the catalogue has it, with its author */
    size_t len;
    const char *target; /* TASK_EVENTS: only the rules for it; NULL: all */
    bool is_new;        /* it is about to be stored */
    /* If the author's access key expires before the monotonic time *@until_ms,
     * a check lowers that time to the expiry. It may be NULL. */
    uint64_t *until_ms;
};

/* Returns an empty text if the task has no author. */
struct command_bytes task_author(const struct task *t);

/* Returns 0 if the task may act. ERR_DENIED says that it must pause, and why.
 * ERR_NO_BUCKET means that a bucket is missing. After any other error the
 * answer is unknown. */
int task_check(struct store *store, const struct task *t, struct err *err);
/* The same for the present link of @bucket. Returns 0 if there is none.
 * @until_ms is as in struct task. */
int task_check_link(struct store *store, const char *bucket, uint64_t *until_ms,
                    struct err *err);
/* Returns ERR_DENIED if @site, which the remote has just given for the
 * destination of @rules, is a bucket of this store that the author may not
 * change. A remote's address can change after the rules were put. */
int task_check_site(struct store *store, const struct s3_replication *rules,
                    uint64_t site, struct err *err);
/* Returns ERR_DENIED if the link may not send the version @o of @key. */
int task_check_replica(struct store *store, const char *bucket,
                       const struct s3_replication *rules, const char *key,
                       const struct meta_object *o, struct err *err);

bool task_may_use_remote(struct store *store, const struct author *a,
                         const struct meta_remote *remote);
/* Sets *@loops if @site, the remote's number for the destination of @rules, is
 * a bucket of this store. It then returns ERR_DENIED unless @a could make there
 * the changes that @rules replicate. */
int task_may_loop(struct store *store, const struct author *a,
                  const struct s3_replication *rules, uint64_t site,
                  bool *loops, struct err *err);

/* For a task that may act. Returns ERR_DENIED, with the reason, if it could not
 * be stored today, or if it has no author and one of @users may have stored it
 * without the rights that it needs. */
int task_doubt(struct store *store, const struct task *t,
               struct access_user *const *users, size_t count, struct err *err);

#endif
