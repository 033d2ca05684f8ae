/* readings_history.h: reads a device's part of the archive into a chart.
 *
 * A few readers work at once, which bounds their memory, and the others wait.
 * Each keeps its connections and the keys of the segments that it has opened.
 *
 * Threads: any, and each call may block.
 */
#ifndef GODWIT_CLI_READINGS_HISTORY_H
#define GODWIT_CLI_READINGS_HISTORY_H

#include "cli/readings/readings_chart.h"
#include "cli/readings/readings_run.h"

struct cli_options;
struct readings_history;

/* Of one chart. It is five years of a device that delivers every hour. */
constexpr size_t READINGS_HISTORY_OBJECTS_MAX = 50'000;

/* What one chart has read. It starts zeroed, but for its chart and period. */
struct readings_past {
    struct readings_chart *chart;
    struct readings_span period;
    size_t objects;
    uint64_t skipped; /* unreadable objects, which the job allows */
    char undone[64];  /* as in struct readings_plan */
};

/* Keeps both arguments. */
struct readings_history *readings_history_new(const struct readings_job *job,
                                              const struct cli_options *o);
/* Makes all present and later reads fail. */
void readings_history_break(struct readings_history *h);
void readings_history_free(struct readings_history *h);

/* Adds the readings below @prefix, as the store knows it, to the chart. Returns
 * ERR_LIMIT for too many objects, and another error if any cannot be read. */
[[nodiscard]] int readings_history_read(struct readings_history *h,
                                        const char *prefix,
                                        struct readings_past *past,
                                        struct err *err);

#endif
