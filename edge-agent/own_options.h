/* own_options.h: takes the options that belong to one command out of its
 * arguments. They are no settings of the agent.
 *
 * Threads: any.
 */
#ifndef GODWIT_EDGE_OWN_OPTIONS_H
#define GODWIT_EDGE_OWN_OPTIONS_H

struct buf;
struct err;

/* Writes them as a query. A trigger's --prefix is not the agent's. */
void own_options_of_trigger(int *argc, char **argv, struct buf *query);
/* Writes them as lines of a request's head. ERR_BAD_INPUT. */
int own_options_of_put(int *argc, char **argv, struct buf *fields,
                       struct err *err);

#endif
