/* name_time.h: reads from a clip's name when it began.
 *
 * A pattern has the conversions of strftime that recorders put into names: %Y,
 * %y, %m, %d, %H, %M, %S, %F, %T, %s and %%, and %f for the digits of a
 * fraction of a second. A star stands for the rest of a folder's name. It may
 * match anywhere in the name. The C libraries' strptime lacks some of these,
 * and takes numbers of any width.
 *
 * Threads: any.
 */
#ifndef GODWIT_FLEET_NAME_TIME_H
#define GODWIT_FLEET_NAME_TIME_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define NAME_TIME_PATTERN_MAX 128

/* A zeroed zone is the machine's own. */
struct name_zone {
    bool is_fixed;
    int32_t east_s; /* of UTC */
};

#define NAME_TIME_AGE_MAX_MS ((uint64_t)366 * 24 * 60 * 60 * 1000)

/* Returns NULL, or what is wrong with @pattern. */
const char *name_time_check(const char *pattern);
/* Takes "local", "UTC", or an offset such as "+02:00". */
bool name_zone_parse(const char *text, struct name_zone *out);
/* Returns the time in ms since 1970, or 0 if @name has none. Of a local hour
 * that comes twice, it takes the later one unless that is after @limit_ms. A
 * serial number may look like a time, so one from the year before @limit_ms is
 * preferred. */
uint64_t name_time_read(const char *pattern, struct name_zone zone,
                        const char *name, uint64_t limit_ms);

#endif
