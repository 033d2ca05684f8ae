/* readings_chart.h: the thinned lines of one member, for a period.
 *
 * Each device has a line for each key that recurs, and one with the key "" for
 * all its other readings.
 *
 * It does no I/O. Threads: one at a time.
 */
#ifndef GODWIT_CLI_READINGS_CHART_H
#define GODWIT_CLI_READINGS_CHART_H

#include "cli/readings/readings_board.h"

struct json_writer;
struct readings_chart;

/* These bound an answer at about 20 MiB. */
constexpr size_t READINGS_CHART_LINES_MAX = 40;
constexpr size_t READINGS_CHART_POINTS_MAX = 4000; /* of each line */

struct readings_choice {
    const char *member;
    const char *key; /* nullptr: all keys */
    struct readings_span period;
    size_t points_max;
};

/* Keeps the texts of @choice. */
struct readings_chart *readings_chart_new(const struct readings_choice *choice);
void readings_chart_free(struct readings_chart *c);

/* Turns to the device @d, and takes its recent points. It keeps nothing of @d.
 */
void readings_chart_begin(struct readings_chart *c,
                          const struct readings_device *d);
/* Takes the member of @r, if that is a number of the present device. */
void readings_chart_add(struct readings_chart *c, const struct reading *r);
/* Writes the array "points", or returns ERR_LIMIT for too many lines. */
[[nodiscard]] int readings_chart_write(struct readings_chart *c,
                                       struct json_writer *w, struct err *err);

#endif
