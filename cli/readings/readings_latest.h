/* readings_latest.h: finds the newest readings, whatever the history's length.
 *
 * They are in the newest object of each folder, or in a live piece.
 *
 * Threads: the main thread.
 */
#ifndef GODWIT_CLI_READINGS_LATEST_H
#define GODWIT_CLI_READINGS_LATEST_H

#include "cli/readings/readings_run.h"

/* Passes the newest reading of each key in each of those objects to @sink, in
 * no order. If the key has an earlier one there, that and the newest follow
 * together, which shows how often it recurs. Errors are those of
 * readings_live.h, or of @sink. */
[[nodiscard]] int readings_latest_stored(const struct readings_job *job,
                                         struct s3_client *c,
                                         reading_sink_f sink, void *arg,
                                         struct err *err);
/* Prints the newest reading of each device and key. It also asks the devices
 * for those that they have not delivered yet. */
[[nodiscard]] int readings_latest_print(const struct readings_job *job,
                                        struct s3_client *c, struct err *err);

#endif
