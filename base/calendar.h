/* calendar.h: converts between Gregorian dates and days since 1970-01-01.
 *
 * This is not left to the C library, because applying the log must give the
 * same result on every server, and because glibc's gmtime_r and timegm take a
 * lock that all threads share.
 *
 * Source: H. Hinnant, "chrono-Compatible Low-Level Date Algorithms".
 * Threads: any.
 */
#ifndef GODWIT_BASE_CALENDAR_H
#define GODWIT_BASE_CALENDAR_H

#include <stdint.h>

struct calendar_date {
    uint64_t year;       /* from 1970 */
    unsigned month, day; /* from 1 */
};

struct calendar_date calendar_date_of(uint64_t days);
/* A day after the end of its month counts on into the next month. */
uint64_t calendar_days_of(struct calendar_date date);

#endif
