/* readings_views.h: writes a board's latest values, as JSON or for Prometheus.
 *
 * docs/reference/READINGS.md describes both.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_CLI_READINGS_VIEWS_H
#define GODWIT_CLI_READINGS_VIEWS_H

#include "cli/readings/readings_board.h"

struct buf;
struct json_writer;

struct readings_view {
    /* Each of its words must be in a value's device, key, member or text. */
    const char *search;
    bool only_stale;
    /* If there are any of these, it shows them alone, with all their values. */
    const char *const *devices;
    size_t device_count;
    size_t offset, limit; /* among the devices that match */
    uint64_t now_ms;
};

/* Writes the members "devices", "matching", "total" and "stale". */
void readings_write_latest(const struct readings_board *b,
                           const struct readings_view *v,
                           struct json_writer *w);
void readings_write_metrics(const struct readings_board *b, bool is_following,
                            struct buf *out);
/* Appends a finite @number, with digits enough to read the same one back. */
void readings_put_number(struct buf *out, double number);

#endif
