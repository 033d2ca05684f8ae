/* readings_follow.h: prints the readings of a feed until a signal ends it.
 *
 * Threads: the main thread.
 */
#ifndef GODWIT_CLI_READINGS_FOLLOW_H
#define GODWIT_CLI_READINGS_FOLLOW_H

#include <stdatomic.h>

#include "cli/readings/readings_run.h"

struct cli_options;

/* Returns what SIGINT or SIGTERM sets. A second such signal ends the process.
 */
[[nodiscard]] const atomic_bool *readings_stop_on_signal(void);

/* Keeps its place in the file @path. Without one, the file lies among the
 * user's state, and its name follows from the store, the prefix and @choices.
 */
[[nodiscard]] int readings_follow(const struct readings_job *job,
                                  const struct cli_options *o, const char *path,
                                  const char *choices, struct err *err);

#endif
