/* moment.h: reads moments and periods, as people type them.
 *
 *     2026-11-23 14:05          in the local time zone
 *     2026-11-23T14:05:07.250Z  also with UTC, GMT, +01:00, +0100 or +01
 *     10m ago, 1h30m ago, 2 hours ago
 *
 * Threads: any, while none changes the local time zone.
 */
#ifndef GODWIT_CLI_MOMENT_H
#define GODWIT_CLI_MOMENT_H

#include <stdint.h>

struct err;

/* Returns ERR_BAD_INPUT, with the cause, if @text does not name exactly one
 * moment up to @now_ms. */
int moment_parse(const char *text, uint64_t now_ms, uint64_t *out,
                 struct err *err);

/* Reads one end of a period, which may lie in the future. It also takes "now",
 * "24h" for "24h ago", and a day for its beginning. */
int moment_parse_bound(const char *text, uint64_t now_ms, uint64_t *out,
                       struct err *err);

struct moment_period {
    uint64_t since_ms, until_ms;
};

/* Reads the values of --since and --until, and names the option in an error.
 * Each may also be a time of day. @since is then the last such time before now
 * or before a dated @until, and @until is the first one after @since. */
int moment_parse_period(const char *since, const char *until, uint64_t now_ms,
                        struct moment_period *out, struct err *err);

/* Writes "2026-11-23 14:02:00 to 14:07:00 +0100", in the local time zone. */
#define MOMENT_PERIOD_TEXT 104
char *moment_format_period(struct moment_period p,
                           char out[MOMENT_PERIOD_TEXT]);

#endif
