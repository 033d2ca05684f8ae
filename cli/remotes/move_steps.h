/* move_steps.h: the steps of a migration, as `godwit move` takes them.
 *
 * A step prints what it does, and each failure of a bucket or user. It goes on
 * with the others, and returns ERR_IO at the end.
 *
 * Threads: the main thread.
 */
#ifndef GODWIT_CLI_MOVE_STEPS_H
#define GODWIT_CLI_MOVE_STEPS_H

#include "cli/frame/cli.h"

/* cmd_move.c explains the options. */
struct move_options {
    struct cli_options common;
    char *users, *source, *key, *proofs, *rate, *remote_ca;
    bool force, bytes, check, keep_key, frozen, rules, root_keys, allows_wider;
    /* These two are no options of the command line. */
    char rate_bytes[24]; /* @rate as a number, or "" */
    bool resumes;        /* the step is one of move_all.h */
};

struct move_step {
    const char *action; /* a verb, such as "start" */
    const char *remote; /* NULL: all, which only "status" allows */
    char *const *buckets;
    int count; /* 0: all */
};
bool move_steps_has(const char *action);
int move_steps_act(const struct move_options *o, struct s3_client *client,
                   const struct move_step *step, struct err *err);

/* Imports the users from the folder @o->users. */
int move_steps_users(const struct move_options *o, struct s3_client *client,
                     struct err *err);
/* Makes the key of @remote a root key of this store. */
int move_steps_keep_key(struct s3_client *client, const char *remote,
                        struct err *err);
/* Fails if a start of all buckets at @remote would find too little space, or
 * skip one whose move has ended. It changes nothing. */
[[nodiscard]] int move_steps_validate_all(struct s3_client *client,
                                          const char *remote, struct err *err);

#endif
