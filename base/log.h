/* log.h: writes log lines to stderr, in the logfmt format.
 *
 *     time=2026-11-23T01:02:03.456Z level=info msg="serving"
 * listen=127.0.0.1:9000
 *
 * Each line is one write(2), so lines of different threads do not mix. Values
 * with spaces, quotes, '=' or control bytes are quoted and escaped. Lower
 * layers return errors; only the layer that handles an error logs it. Use the
 * level "error" when a person must act, "warn" when the server has recovered by
 * itself, "info" for starts and stops, and "debug" for the rest. Never log
 * secret keys or object data.
 *
 * log_line(LOG_INFO, "serving", "listen", addr, "drives", "6", NULL);
 *
 * Threads: any.
 */
#ifndef GODWIT_BASE_LOG_H
#define GODWIT_BASE_LOG_H

#include <stdbool.h>

enum log_level { LOG_ERROR, LOG_WARN, LOG_INFO, LOG_DEBUG };

void log_set_level(enum log_level level); /* LOG_INFO at start */
bool log_level_parse(const char *name, enum log_level *out);
bool log_enabled(enum log_level level);

/* Logs @msg with extra fields. Every @msg must be a constant (log_tally.h). The
 * arguments after @msg are pairs of strings, a key and its value, and end with
 * NULL. */
void log_line(enum log_level level, const char *msg, ...)
    __attribute__((sentinel));

/* Logs @msg, with the formatted text as the field "err". */
void log_errf(enum log_level level, const char *msg, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

/* Sends log lines to @fn instead of stderr, for tests. NULL restores stderr. */
void log_capture(void (*fn)(const char *line, void *arg), void *arg);

#endif
