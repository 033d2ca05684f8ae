/* running_state.h: chooses the finding that `godwit diagnose` deals with first,
 * and names its state as docs/operate/RECOVER.md does.
 *
 * Threads: any; a pure function.
 */
#ifndef GODWIT_CLI_RUNNING_STATE_H
#define GODWIT_CLI_RUNNING_STATE_H

struct json_node;

struct running_state {
    const char *name;
    const struct json_node *finding; /* NULL if the store is healthy */
};

/* @findings is the list that belongs to the /-/status @status. */
struct running_state running_state(const struct json_node *status,
                                   const struct json_node *findings);

#endif
