/* move_all.h: `godwit move all`, which takes the steps of a migration in turn.
 *
 * The command keeps no state of its own. Each run asks the store how far the
 * migration has come, and takes the steps that are left. A step that is
 * interrupted can be taken again.
 *
 * Threads: the main thread.
 */
#ifndef GODWIT_CLI_MOVE_ALL_H
#define GODWIT_CLI_MOVE_ALL_H

#include <stdbool.h>

struct err;
struct move_options;
struct s3_client;

/* The steps, in their order. */
enum move_all_step {
    MOVE_ALL_SPACE,
    MOVE_ALL_USERS,
    MOVE_ALL_USERS_CHECK,
    MOVE_ALL_START,
    MOVE_ALL_COPY,
    MOVE_ALL_USERS_AGAIN,
    MOVE_ALL_CUT_OVER,
    MOVE_ALL_LAST_BYTES,
    MOVE_ALL_COUNT,
    MOVE_ALL_PROVE,
    MOVE_ALL_END,
    MOVE_ALL_RECORD,
    MOVE_ALL_STEPS
};

struct move_all_facts {
    bool has_users, is_frozen; /* the options */
    bool is_proved;   /* by the store's record; some moves may have ended */
    bool has_moves;   /* from this remote */
    bool is_switched; /* it has moves, and all of them are switched */
};
/* Returns true if a migration that is not complete needs @step. It is pure. */
bool move_all_needs(enum move_all_step step, struct move_all_facts f);

/* With @o->check it changes nothing, and fails unless the migration is
 * complete. */
int move_all(const struct move_options *o, struct s3_client *client,
             const char *remote, struct err *err);

#endif
