/* typed.h: reads sizes and durations as people type them.
 *
 * typed_size and typed_duration_ms return NULL on success. Otherwise they leave
 * *@out alone and return the cause, which is "" if the text is nothing of the
 * kind.
 *
 * Threads: any.
 */
#ifndef GODWIT_BASE_SETTINGS_TYPED_H
#define GODWIT_BASE_SETTINGS_TYPED_H

#include <stdint.h>

/* Takes "4096", "1.5GiB", "10 G" and "10gb". K, M, G, T and P are powers of
 * 1024, like KiB; kB, MB and so on are powers of 1000. A fraction of a byte is
 * dropped. */
const char *typed_size(const char *s, uint64_t *out);

/* Takes "250ms", "1.5h", "1h30m", "2 weeks" and "1y". A bare number means
 * seconds. Years have 365.25 days and are rounded up to whole days, so that
 * they are never shorter than those of the calendar. */
const char *typed_duration_ms(const char *s, uint64_t *out);

/* The same for how long something is kept or lasts. There, "6m" may well mean
 * months, so it takes m only behind hours. */
const char *typed_lifetime_ms(const char *s, uint64_t *out);

/* These take only the short forms: a whole number, alone or with one of the
 * units K, KiB, M, MiB, G, GiB, T and TiB, or ms, s, m, h and d. Stored
 * documents must keep to them, because agents of every release read those, and
 * because applying the log must always give the same result. */
[[nodiscard]] bool typed_short_size(const char *s, uint64_t *out);
[[nodiscard]] bool typed_short_duration_ms(const char *s, uint64_t *out);

/* Repeats a duration in words, exactly: "6 minutes", "1 day 12 hours" or
 * "7 years". @out needs TYPED_WORDS_MAX bytes. */
#define TYPED_WORDS_MAX 96
char *typed_duration_words(uint64_t ms, char *out);

/* Returns what stands between a message and its @cause: ": ", or "". */
const char *typed_colon(const char *cause);

#endif
