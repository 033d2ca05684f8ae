#include "base/calendar.h"

/* Years begin on 1 March here, so that a leap day is the last of its year. */
static constexpr uint64_t EPOCH_DAYS = 719468; /* from 0000-03-01 to 1970 */
static constexpr uint64_t ERA_DAYS = 146097;   /* of 400 years */

struct calendar_date calendar_date_of(uint64_t days)
{
    uint64_t era = (days + EPOCH_DAYS) / ERA_DAYS;
    unsigned in_era = (unsigned)((days + EPOCH_DAYS) % ERA_DAYS);
    unsigned year =
        (in_era - in_era / 1460 + in_era / 36524 - in_era / 146096) / 365;
    unsigned in_year = in_era - (365 * year + year / 4 - year / 100);
    unsigned month = (5 * in_year + 2) / 153; /* 0 is March */

    return (struct calendar_date){
        .year = era * 400 + year + (month >= 10),
        .month = month < 10 ? month + 3 : month - 9,
        .day = in_year - (153 * month + 2) / 5 + 1,
    };
}

uint64_t calendar_days_of(struct calendar_date date)
{
    uint64_t year = date.year - (date.month <= 2);
    unsigned month = (date.month + 9) % 12;

    return 365 * year + year / 4 - year / 100 + year / 400 +
           (153 * month + 2) / 5 + date.day - 1 - EPOCH_DAYS;
}
