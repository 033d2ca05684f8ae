/* moment.h: reads a moment in the past, as people type it.
 *
 *     2026-11-23 14:05          in the local time zone
 *     2026-11-23T14:05:07.250Z  also with UTC, GMT, +01:00, +0100 or +01
 *     10m ago, 1h30m ago, 2 hours ago
 *
 * Threads: the main thread, because it uses the local time zone.
 */
#ifndef GODWIT_CLI_MOMENT_H
#define GODWIT_CLI_MOMENT_H

#include <stdint.h>

struct err;

/* Returns ERR_BAD_INPUT, with the cause, if @text does not name exactly one
 * moment up to @now_ms. */
int moment_parse(const char *text, uint64_t now_ms, uint64_t *out,
                 struct err *err);

#endif
