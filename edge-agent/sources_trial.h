/* sources_trial.h: runs the agent with the sources that parcels have set.
 *
 * New sources are tried in a child (update/supervisor.h), which stops when it
 * has passed. This process then goes on as the agent, with the new sources or
 * with the previous ones. The launcher takes no part, because it may be of a
 * release that knows no such sources.
 *
 * Until then the agent keeps the topics of the previous sources, and the
 * positions in their logs.
 *
 * If sources that have passed can no longer start, the agent runs with the
 * device's own settings and reports why, so that a parcel can repair it.
 *
 * Threads: the main one.
 */
#ifndef GODWIT_EDGE_SOURCES_TRIAL_H
#define GODWIT_EDGE_SOURCES_TRIAL_H

struct agent_config;
struct err;

/* Like agent_run, which is all that it does without --update-key. */
[[nodiscard]] int sources_trial_run(const struct agent_config *c, int *signo,
                                    struct err *err);

#endif
