#include "fleet/name_time.h"

#include <ctype.h>
#include <string.h>
#include <time.h>

#include "base/text.h"

#define ZONE_HOURS_MAX 14

enum field { YEAR, MONTH, DAY, HOUR, MINUTE, SECOND, UNIX_TIME, MS, FIELDS };

struct reading {
    int64_t fields[FIELDS];
};

static const struct conversion {
    char letter;
    enum field field;
    unsigned digits;
    int base;
} conversions[] = {{'Y', YEAR, 4, 0},   {'y', YEAR, 2, 2000},
                   {'m', MONTH, 2, 0},  {'d', DAY, 2, 0},
                   {'H', HOUR, 2, 0},   {'M', MINUTE, 2, 0},
                   {'S', SECOND, 2, 0}, {'s', UNIX_TIME, 10, 0}};

static const struct conversion *conversion_of(char letter)
{
    for (size_t i = 0; i < sizeof conversions / sizeof conversions[0]; i++) {
        if (conversions[i].letter == letter) {
            return &conversions[i];
        }
    }
    return NULL;
}

/* Returns the pattern that @letter abbreviates, or NULL. */
static const char *long_form(char letter)
{
    if (letter == 'F') {
        return "%Y-%m-%d";
    }
    return letter == 'T' ? "%H:%M:%S" : NULL;
}

/* ---- checking ---- */

/* Adds a bit to *@seen for each field. Returns false at an unknown letter. */
static bool find_fields(const char *pattern, unsigned *seen)
{
    for (const char *p = pattern; (p = strchr(p, '%')) != NULL; p += 2) {
        const struct conversion *c = conversion_of(p[1]);

        if (c != NULL) {
            *seen |= 1U << c->field;
        } else if (long_form(p[1]) != NULL) {
            (void)find_fields(long_form(p[1]), seen);
        } else if (p[1] != 'f' && p[1] != '%') {
            return false;
        }
    }
    return true;
}

const char *name_time_check(const char *pattern)
{
    const unsigned to_the_minute = (1U << SECOND) - 1;
    unsigned seen = 0;

    if (strlen(pattern) > NAME_TIME_PATTERN_MAX) {
        return "must have at most 128 bytes";
    }
    if (!find_fields(pattern, &seen)) {
        return "may use only %Y %y %m %d %H %M %S %F %T %s %f and %%";
    }
    if ((seen & to_the_minute) != to_the_minute &&
        (seen & 1U << UNIX_TIME) == 0) {
        return "must give the date, the hour and the minute, as "
               "%Y%m%d-%H%M%S does, or be seconds since 1970, %s";
    }
    return NULL;
}

/* ---- matching ---- */

/* These three return the rest of @text, or NULL if it does not match. */
static const char *take_digits(const char *text, unsigned count, int64_t *out)
{
    for (*out = 0; count > 0; count--, text++) {
        if (!isdigit((unsigned char)*text)) {
            return NULL;
        }
        *out = *out * 10 + (*text - '0');
    }
    return text;
}

static const char *take_fraction(const char *text, int64_t *ms)
{
    const char *first = text;

    *ms = 0;
    for (int unit = 100; isdigit((unsigned char)*text); unit /= 10) {
        *ms += (int64_t)unit * (*text++ - '0');
    }
    return text > first ? text : NULL;
}

static const char *take(const char *text, const char *pattern,
                        struct reading *r)
{
    for (const char *p = pattern; *p != '\0' && text != NULL; p++) {
        const struct conversion *c;

        if (*p == '*') {
            text += strcspn(text, "/");
        } else if (*p != '%' || *++p == '%') {
            text = *text == *p ? text + 1 : NULL;
        } else if ((c = conversion_of(*p)) != NULL) {
            text = take_digits(text, c->digits, &r->fields[c->field]);
            r->fields[c->field] += c->base;
        } else if (long_form(*p) != NULL) {
            text = take(text, long_form(*p), r);
        } else {
            text = take_fraction(text, &r->fields[MS]);
        }
    }
    return text;
}

bool name_zone_parse(const char *text, struct name_zone *out)
{
    struct reading r = {{0}};
    const char *rest;

    *out = (struct name_zone){.is_fixed = !text_ieq(text, "local")};
    if (!out->is_fixed || text_ieq(text, "UTC")) {
        return true;
    }
    rest = *text == '+' || *text == '-' ? take(text + 1, "%H:%M", &r) : NULL;
    if (rest == NULL || *rest != '\0' || r.fields[HOUR] > ZONE_HOURS_MAX ||
        r.fields[MINUTE] >= 60) {
        return false;
    }
    out->east_s = (int32_t)(r.fields[HOUR] * 3600 + r.fields[MINUTE] * 60) *
                  (*text == '-' ? -1 : 1);
    return true;
}

/* ---- dating ---- */

/* Returns 0 if there is no such time, as on the 31st of April. */
static int64_t seconds_of(const struct reading *r, struct name_zone zone,
                          bool is_summer)
{
    const struct tm wanted = {.tm_year = (int)r->fields[YEAR] - 1900,
                              .tm_mon = (int)r->fields[MONTH] - 1,
                              .tm_mday = (int)r->fields[DAY],
                              .tm_hour = (int)r->fields[HOUR],
                              .tm_min = (int)r->fields[MINUTE],
                              .tm_sec = (int)r->fields[SECOND],
                              .tm_isdst = is_summer};
    struct tm normal = wanted;
    int64_t seconds = zone.is_fixed ? timegm(&normal) : mktime(&normal);

    if (seconds <= zone.east_s || seconds <= 0 ||
        normal.tm_mon != wanted.tm_mon || normal.tm_mday != wanted.tm_mday ||
        normal.tm_hour != wanted.tm_hour || normal.tm_min != wanted.tm_min) {
        return 0;
    }
    return seconds - zone.east_s;
}

static uint64_t date_of(const struct reading *r, struct name_zone zone,
                        uint64_t limit_ms)
{
    int64_t seconds = r->fields[UNIX_TIME];

    if (seconds == 0) {
        /* In Ireland, the time that saves daylight is the later one. */
        int64_t a = seconds_of(r, zone, true), b = seconds_of(r, zone, false);
        int64_t earlier = a < b ? a : b, later = a < b ? b : a;

        seconds =
            earlier != 0 && (uint64_t)later * 1000 > limit_ms ? earlier : later;
    }
    return seconds == 0 ? 0 : (uint64_t)(seconds * 1000 + r->fields[MS]);
}

uint64_t name_time_read(const char *pattern, struct name_zone zone,
                        const char *name, uint64_t limit_ms)
{
    uint64_t first_ms = 0;

    for (const char *at = name; *at != '\0'; at++) {
        struct reading r = {{0}};
        uint64_t ms;

        if (take(at, pattern, &r) == NULL ||
            (ms = date_of(&r, zone, limit_ms)) == 0) {
            continue;
        }
        if (ms <= limit_ms && limit_ms - ms <= NAME_TIME_AGE_MAX_MS) {
            return ms;
        }
        first_ms = first_ms != 0 ? first_ms : ms;
        /* The tail of a number that was no time is none either. */
        while (isdigit((unsigned char)at[0]) && isdigit((unsigned char)at[1])) {
            at++;
        }
    }
    return first_ms;
}
