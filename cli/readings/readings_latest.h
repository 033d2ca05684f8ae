/* readings_latest.h: finds the newest readings, whatever the history's length.
 *
 * They are in a live piece, or in the newest objects of each folder. The fewer
 * folders there are, the further it looks back.
 *
 * Threads: the main thread.
 */
#ifndef GODWIT_CLI_READINGS_LATEST_H
#define GODWIT_CLI_READINGS_LATEST_H

#include "cli/readings/readings_live.h"

/* Passes the newest reading of each key in each of those to @sink. If the key
 * has an earlier one there, that and the newest follow together, which shows
 * how often it recurs. A folder's newest object that cannot be fetched is added
 * to
 * @failed. Errors are those of readings_live.h, or of @sink. */
[[nodiscard]] int readings_latest_read(const struct readings_job *job,
                                       struct s3_client *c,
                                       struct readings_arrivals *failed,
                                       reading_sink_f sink, void *arg,
                                       struct err *err);
/* Prints the newest reading of each device and key. */
[[nodiscard]] int readings_latest_print(const struct readings_job *job,
                                        struct s3_client *c, struct err *err);

#endif
