#include "base/text.h"

#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/units.h"

#define YEAR_FIRST 1970 /* of times that can be told */
#define YEAR_LAST 9999  /* of four digits */

bool text_u64_n(const char *s, size_t len, uint64_t *out)
{
    uint64_t v = 0;

    if (len == 0) {
        return false;
    }
    for (size_t i = 0; i < len; i++) {
        uint64_t digit = (uint64_t)(unsigned char)s[i] - '0';
        if (digit > 9 || v > (UINT64_MAX - digit) / 10) {
            return false;
        }
        v = v * 10 + digit;
    }
    *out = v;
    return true;
}

bool text_u64(const char *s, uint64_t *out)
{
    return text_u64_n(s, strlen(s), out);
}

char *text_size_human(uint64_t bytes, char *out)
{
    static const char *const units[] = {"B",   "KiB", "MiB", "GiB",
                                        "TiB", "PiB", "EiB"};
    size_t u = 0;
    double v = (double)bytes;
    unsigned tenths;

    /* What would be rounded to 1024.0 is 1 of the next unit. */
    while (u + 1 < sizeof units / sizeof units[0] && v >= 1023.95) {
        v /= 1024;
        u++;
    }
    tenths = (unsigned)(v * 10 + 0.5);
    if (tenths % 10 == 0) {
        snprintf(out, TEXT_SIZE_MAX, "%u %s", tenths / 10, units[u]);
    } else {
        snprintf(out, TEXT_SIZE_MAX, "%u.%u %s", tenths / 10, tenths % 10,
                 units[u]);
    }
    return out;
}

bool text_starts(const char *s, const char *prefix)
{
    return strncmp(s, prefix, strlen(prefix)) == 0;
}

bool text_ends(const char *s, const char *suffix)
{
    size_t len = strlen(s), n = strlen(suffix);

    return len >= n && strcmp(s + len - n, suffix) == 0;
}

int text_order(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* tolower() asks the locale. */
static int lower(char c)
{
    return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : (unsigned char)c;
}

bool text_ieq_all(const char *a, const char *b)
{
    while (*a != 0 && (*a == *b || lower(*a) == lower(*b))) {
        a++;
        b++;
    }
    return *a == 0 && *b == 0;
}

void text_lower(char *s)
{
    for (; *s != 0; s++) {
        *s = (char)lower(*s);
    }
}

static bool is_control(char c)
{
    return ((unsigned char)c < ' ' && c != '\t') || c == 127;
}

/* Eight bytes at a time, of which the sum tells whether one of them is below
 * blank or DEL (a tab, too: then each is looked at). */
size_t text_control_len(const char *s)
{
    const unsigned char *u = (const unsigned char *)s;

    if (u[0] < ' ' || u[0] == 0x7f) {
        return 1;
    }
    if (u[0] == 0xc2) {
        return u[1] >= 0x80 && u[1] < 0xa0 ? 2 : 0;
    }
    /* U+202A to U+202E, and U+2066 to U+2069 */
    return u[0] == 0xe2 && ((u[1] == 0x80 && u[2] >= 0xaa && u[2] <= 0xae) ||
                            (u[1] == 0x81 && u[2] >= 0xa6 && u[2] <= 0xa9))
               ? 3
               : 0;
}

bool text_has_control(const char *s, size_t len)
{
    const uint64_t ones = 0x0101010101010101u, high = ones << 7;
    size_t i = 0;

    for (uint64_t v; i + sizeof v <= len; i += sizeof v) {
        uint64_t dels;
        memcpy(&v, s + i, sizeof v);
        dels = v ^ ones * 127;
        if ((((v - ones * ' ') & ~v) | ((dels - ones) & ~dels)) & high) {
            for (size_t j = i; j < i + sizeof v; j++) {
                if (is_control(s[j])) {
                    return true;
                }
            }
        }
    }
    for (; i < len; i++) {
        if (is_control(s[i])) {
            return true;
        }
    }
    return false;
}

char *text_hex(const void *p, size_t len, char *out)
{
    static const char digits[] = "0123456789abcdef";
    const uint8_t *in = p;

    for (size_t i = 0; i < len; i++) {
        out[2 * i] = digits[in[i] >> 4];
        out[2 * i + 1] = digits[in[i] & 15];
    }
    out[2 * len] = 0;
    return out;
}

/* 0 to 15, or -1. A table needs no branches, which would be mispredicted. */
static int hex_digit(char c)
{
    static const uint8_t plus_one[256] = {
        ['0'] = 1,  ['1'] = 2,  ['2'] = 3,  ['3'] = 4,  ['4'] = 5,  ['5'] = 6,
        ['6'] = 7,  ['7'] = 8,  ['8'] = 9,  ['9'] = 10, ['A'] = 11, ['B'] = 12,
        ['C'] = 13, ['D'] = 14, ['E'] = 15, ['F'] = 16, ['a'] = 11, ['b'] = 12,
        ['c'] = 13, ['d'] = 14, ['e'] = 15, ['f'] = 16};

    return plus_one[(unsigned char)c] - 1;
}

bool text_unhex(const char *s, size_t s_len, void *out, size_t len)
{
    uint8_t *o = out;
    int bad = 0; /* below 0: a digit is none */

    if (s_len % 2 != 0 || s_len / 2 != len) {
        return false;
    }
    for (size_t i = 0; i < s_len; i++) {
        bad |= hex_digit(s[i]);
    }
    for (size_t i = 0; i < len && bad >= 0; i++) {
        o[i] = (uint8_t)(hex_digit(s[2 * i]) << 4 | hex_digit(s[2 * i + 1]));
    }
    return bad >= 0;
}

static bool uri_unreserved(uint8_t c)
{
    return (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') ||
           (c >= '0' && c <= '9') || c == '-' || c == '_' || c == '.' ||
           c == '~';
}

void text_uri_encode(struct buf *b, const void *s, size_t len, bool keep_slash)
{
    static const char digits[] = "0123456789ABCDEF";
    const uint8_t *p = s;

    buf_reserve(b, len);
    for (size_t i = 0; i < len; i++) {
        if (uri_unreserved(p[i]) || (keep_slash && p[i] == '/')) {
            buf_char(b, (char)p[i]);
        } else {
            char escape[3] = {'%', digits[p[i] >> 4], digits[p[i] & 15]};
            buf_append(b, escape, sizeof escape);
        }
    }
}

static bool decode(struct buf *b, const char *s, size_t len, char plus)
{
    uint8_t *out;

    for (size_t i = 0; i < len; i++) {
        if (s[i] == '%') {
            if (len - i < 3 || hex_digit(s[i + 1]) < 0 ||
                hex_digit(s[i + 2]) < 0) {
                return false;
            }
            i += 2;
        }
    }
    buf_reserve(b, len);
    out = b->data + b->len;
    for (size_t i = 0; i < len; i++) {
        if (s[i] == '%') {
            *out++ = (uint8_t)(hex_digit(s[i + 1]) << 4 | hex_digit(s[i + 2]));
            i += 2;
        } else {
            *out++ = (uint8_t)(s[i] == '+' ? plus : s[i]);
        }
    }
    *out = 0;
    b->len = (size_t)(out - b->data);
    return true;
}

bool text_uri_decode(struct buf *b, const char *s, size_t len)
{
    return decode(b, s, len, '+');
}

bool text_query_decode(struct buf *b, const char *s, size_t len)
{
    return decode(b, s, len, ' ');
}

/* Length of the well-formed sequence at @p, or 0. Source: The Unicode
 * Standard, table 3-7: only the second byte has bounds of its own. */
static size_t utf8_one(const uint8_t *p, size_t left)
{
    uint8_t low = 0x80;
    uint8_t high = 0xbf;
    size_t n;

    if (p[0] < 0x80) {
        return 1;
    }
    n = p[0] >= 0xf0 ? 4 : p[0] >= 0xe0 ? 3 : 2;
    if (p[0] < 0xc2 || p[0] > 0xf4 || left < n) {
        return 0;
    }
    low = p[0] == 0xe0 ? 0xa0 : p[0] == 0xf0 ? 0x90 : low;
    high = p[0] == 0xed ? 0x9f : p[0] == 0xf4 ? 0x8f : high;
    if (p[1] < low || p[1] > high) {
        return 0;
    }
    for (size_t i = 2; i < n; i++) {
        if (p[i] < 0x80 || p[i] > 0xbf) {
            return 0;
        }
    }
    return n;
}

bool text_utf8(const void *p, size_t len)
{
    const uint8_t *s = p;

    for (size_t i = 0; i < len;) {
        size_t n = utf8_one(s + i, len - i);
        if (n == 0) {
            return false;
        }
        i += n;
    }
    return true;
}

/* Dates are computed here and not by the C library, whose answers depend on
 * the locale and the time zone. */

struct date {
    unsigned year, month, day; /* month and day from 1 */
    unsigned hour, minute, second, ms;
    int east; /* of GMT, minutes; where a form has a zone */
};

static const char *const month_names[] = {"Jan", "Feb", "Mar", "Apr",
                                          "May", "Jun", "Jul", "Aug",
                                          "Sep", "Oct", "Nov", "Dec"};
static const char *const day_names[] = {
    "Sunday",   "Monday", "Tuesday",  "Wednesday",
    "Thursday", "Friday", "Saturday",
};

static bool leap_year(unsigned year)
{
    return year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
}

static unsigned month_days(unsigned year, unsigned month)
{
    static const unsigned char days[] = {31, 28, 31, 30, 31, 30,
                                         31, 31, 30, 31, 30, 31};
    return month == 2 && leap_year(year) ? 29 : days[month - 1];
}

/* Days from 1970-01-01 to the first day of @year. */
static uint64_t year_days(uint64_t year)
{
    uint64_t y = year - 1;
    return (year - YEAR_FIRST) * 365 + (y / 4 - 1969 / 4) -
           (y / 100 - 1969 / 100) + (y / 400 - 1969 / 400);
}

/* Years begin on 1 March here, so that a leap day is the last of its year.
 * Source: H. Hinnant, "chrono-Compatible Low-Level Date Algorithms". */
static void date_of(uint64_t time_ms, struct date *d)
{
    uint64_t days = time_ms / DAY_MS + 719468; /* since 0000-03-01 */
    uint64_t ms = time_ms % DAY_MS;
    unsigned in_era = (unsigned)(days % 146097); /* of 400 years */
    unsigned year =
        (in_era - in_era / 1460 + in_era / 36524 - in_era / 146096) / 365;
    unsigned in_year = in_era - (365 * year + year / 4 - year / 100);
    unsigned month = (5 * in_year + 2) / 153; /* 0 is March */

    d->year = (unsigned)(days / 146097 * 400) + year + (month >= 10);
    d->month = month < 10 ? month + 3 : month - 9;
    d->day = in_year - (153 * month + 2) / 5 + 1;
    d->hour = (unsigned)(ms / 3600000);
    d->minute = (unsigned)(ms / 60000 % 60);
    d->second = (unsigned)(ms / 1000 % 60);
    d->ms = (unsigned)(ms % 1000);
}

/* Leap seconds (:60) are refused: no time here can hold one. */
static bool date_ms(const struct date *d, uint64_t *time_ms)
{
    uint64_t days;

    if (d->year < YEAR_FIRST || d->year > YEAR_LAST || d->month < 1 ||
        d->month > 12 || d->day < 1 || d->day > month_days(d->year, d->month) ||
        d->hour > 23 || d->minute > 59 || d->second > 59) {
        return false;
    }
    days = year_days(d->year) + d->day - 1;
    for (unsigned m = 1; m < d->month; m++) {
        days += month_days(d->year, m);
    }
    *time_ms = days * DAY_MS + d->hour * (uint64_t)3600000 +
               d->minute * (uint64_t)60000 + d->second * (uint64_t)1000 + d->ms;
    return true;
}

/* 0 is Sunday; 1970-01-01 was a Thursday. */
static unsigned weekday(uint64_t time_ms)
{
    return (unsigned)((time_ms / DAY_MS + 4) % 7);
}

/* Decimal digits of @v, at least @width of them; gives what is behind them. */
static char *put_padded(char *out, unsigned v, unsigned width)
{
    char digits[10]; /* the last one first */
    unsigned n = 0;

    do {
        digits[n++] = (char)('0' + v % 10);
        v /= 10;
    } while (v > 0 || n < width);
    while (n > 0) {
        *out++ = digits[--n];
    }
    return out;
}

static char *put_text(char *out, const char *text)
{
    while (*text != 0) {
        *out++ = *text++;
    }
    return out;
}

/* "01:02:03", with @separator between them unless it is "". */
static char *put_clock(char *out, const struct date *d, const char *separator)
{
    out = put_text(put_padded(out, d->hour, 2), separator);
    out = put_text(put_padded(out, d->minute, 2), separator);
    return put_padded(out, d->second, 2);
}

static char *put_day(char *out, const struct date *d, const char *separator)
{
    out = put_text(put_padded(out, d->year, 4), separator);
    out = put_text(put_padded(out, d->month, 2), separator);
    return put_padded(out, d->day, 2);
}

char *text_iso8601(uint64_t time_ms, char *out)
{
    struct date d;
    char *p;

    date_of(time_ms, &d);
    p = put_text(put_day(out, &d, "-"), "T");
    p = put_text(put_clock(p, &d, ":"), ".");
    strcpy(put_padded(p, d.ms, 3), "Z");
    return out;
}

char *text_basic8601(uint64_t time_ms, char *out)
{
    struct date d;
    char *p;

    date_of(time_ms, &d);
    p = put_text(put_day(out, &d, ""), "T");
    strcpy(put_clock(p, &d, ""), "Z");
    return out;
}

char *text_http_date(uint64_t time_ms, char *out)
{
    struct date d;
    char *p = out;

    date_of(time_ms, &d);
    memcpy(p, day_names[weekday(time_ms)], 3);
    p = put_text(put_padded(put_text(p + 3, ", "), d.day, 2), " ");
    p = put_text(put_text(p, month_names[d.month - 1]), " ");
    p = put_text(put_padded(p, d.year, 4), " ");
    strcpy(put_clock(p, &d, ":"), " GMT");
    return out;
}

/* Scanners move *@s past what they read. */

static bool scan_literal(const char **s, const char *literal)
{
    if (!text_starts(*s, literal)) {
        return false;
    }
    *s += strlen(literal);
    return true;
}

static bool scan_digits(const char **s, unsigned count, unsigned *out)
{
    unsigned v = 0;

    for (unsigned i = 0; i < count; i++) {
        char c = (*s)[i];
        if (c < '0' || c > '9') {
            return false;
        }
        v = v * 10 + (unsigned)(c - '0');
    }
    *s += count;
    *out = v;
    return true;
}

static bool scan_month(const char **s, unsigned *month)
{
    for (unsigned i = 0; i < 12; i++) {
        if (scan_literal(s, month_names[i])) {
            *month = i + 1;
            return true;
        }
    }
    return false;
}

/* "01:02:03" */
static bool scan_clock(const char **s, struct date *d)
{
    return scan_digits(s, 2, &d->hour) && scan_literal(s, ":") &&
           scan_digits(s, 2, &d->minute) && scan_literal(s, ":") &&
           scan_digits(s, 2, &d->second);
}

/* ".5", ".123456789": what is finer than milliseconds is cut off. */
static bool scan_fraction(const char **s, unsigned *ms)
{
    size_t digits;
    unsigned v = 0;

    if (**s != '.') {
        *ms = 0;
        return true;
    }
    digits = strspn(*s + 1, "0123456789");
    if (digits < 1 || digits > 9) {
        return false;
    }
    for (size_t i = 0; i < 3; i++) {
        v = v * 10 + (i < digits ? (unsigned)((*s)[1 + i] - '0') : 0);
    }
    *s += 1 + digits;
    *ms = v;
    return true;
}

bool text_parse_basic8601(const char *s, uint64_t *time_ms)
{
    struct date d = {0};

    return scan_digits(&s, 4, &d.year) && scan_digits(&s, 2, &d.month) &&
           scan_digits(&s, 2, &d.day) && scan_literal(&s, "T") &&
           scan_digits(&s, 2, &d.hour) && scan_digits(&s, 2, &d.minute) &&
           scan_digits(&s, 2, &d.second) && scan_literal(&s, "Z") && *s == 0 &&
           date_ms(&d, time_ms);
}

static bool scan_day(const char **s, struct date *d)
{
    return scan_digits(s, 4, &d->year) && scan_literal(s, "-") &&
           scan_digits(s, 2, &d->month) && scan_literal(s, "-") &&
           scan_digits(s, 2, &d->day);
}

static bool scan_day_and_time(const char **s, struct date *d)
{
    return scan_day(s, d) && scan_literal(s, "T") && scan_clock(s, d) &&
           scan_fraction(s, &d->ms);
}

bool text_parse_iso8601(const char *s, uint64_t *time_ms)
{
    const uint64_t year_10000_ms = 253402300800000;
    uint64_t ms = 0;

    if (!text_parse_rfc3339(s, &ms) || ms >= year_10000_ms) {
        return false;
    }
    *time_ms = ms;
    return true;
}

bool text_parse_rfc3339(const char *s, uint64_t *time_ms)
{
    struct date d = {0};
    unsigned hours = 0, minutes = 0;
    uint64_t wall_ms, offset_ms;
    bool west = false;

    if (!scan_day_and_time(&s, &d) || !date_ms(&d, &wall_ms)) {
        return false;
    }
    if (!scan_literal(&s, "Z")) {
        west = scan_literal(&s, "-");
        if (!(west || scan_literal(&s, "+")) || !scan_digits(&s, 2, &hours)) {
            return false;
        }
        s += *s == ':';
        if (!scan_digits(&s, 2, &minutes) || hours > 23 || minutes > 59) {
            return false;
        }
    }
    offset_ms = (hours * 60 + minutes) * (uint64_t)60000;
    if (*s != 0 || (!west && offset_ms > wall_ms)) {
        return false;
    }
    *time_ms = west ? wall_ms + offset_ms : wall_ms - offset_ms;
    return true;
}

bool text_parse_day_or_time(const char *s, uint64_t *time_ms)
{
    struct date d = {0};
    const char *rest = s;

    return scan_day(&rest, &d) && *rest == 0 ? date_ms(&d, time_ms)
                                             : text_parse_rfc3339(s, time_ms);
}

/* " GMT", or " UTC" or " +0130" as in mail. */
static bool scan_zone(const char **s, int *east)
{
    bool west = text_starts(*s, " -");
    unsigned hours, minutes;

    if (scan_literal(s, " GMT") || scan_literal(s, " UTC")) {
        *east = 0;
        return true;
    }
    if (!(scan_literal(s, " +") || scan_literal(s, " -")) ||
        !scan_digits(s, 2, &hours) || !scan_digits(s, 2, &minutes) ||
        hours > 23 || minutes > 59) {
        return false;
    }
    *east = (int)(hours * 60 + minutes) * (west ? -1 : 1);
    return true;
}

/* " 06 Nov 1994 08:49:37 GMT" after "Sun,". Mail's zones and days of one digit
 * pass too: many clients write dates so, and S3 takes them. */
static bool parse_imf(const char *s, struct date *d)
{
    return scan_literal(&s, " ") &&
           (scan_digits(&s, 2, &d->day) || scan_digits(&s, 1, &d->day)) &&
           scan_literal(&s, " ") && scan_month(&s, &d->month) &&
           scan_literal(&s, " ") && scan_digits(&s, 4, &d->year) &&
           scan_literal(&s, " ") && scan_clock(&s, d) &&
           scan_zone(&s, &d->east) && *s == 0;
}

/* The latest year ending in @yy that is not more than 50 years away, as RFC
 * 9110 asks. Whole years decide: a few months at the edge do not matter. */
static unsigned full_year(unsigned yy)
{
    struct date now;
    unsigned last;

    date_of(clock_real_ms(), &now);
    last = now.year + 50;
    return last - (last % 100 + 100 - yy) % 100;
}

/* " 06-Nov-94 08:49:37 GMT" after "Sunday," */
static bool parse_rfc850(const char *s, struct date *d)
{
    unsigned yy;

    if (!(scan_literal(&s, " ") && scan_digits(&s, 2, &d->day) &&
          scan_literal(&s, "-") && scan_month(&s, &d->month) &&
          scan_literal(&s, "-") && scan_digits(&s, 2, &yy) &&
          scan_literal(&s, " ") && scan_clock(&s, d) &&
          scan_literal(&s, " GMT") && *s == 0)) {
        return false;
    }
    d->year = full_year(yy);
    return true;
}

/* " Nov  6 08:49:37 1994" after "Sun" */
static bool parse_asctime(const char *s, struct date *d)
{
    return scan_literal(&s, " ") && scan_month(&s, &d->month) &&
           scan_literal(&s, " ") &&
           (scan_literal(&s, " ") ? scan_digits(&s, 1, &d->day)
                                  : scan_digits(&s, 2, &d->day)) &&
           scan_literal(&s, " ") && scan_clock(&s, d) &&
           scan_literal(&s, " ") && scan_digits(&s, 4, &d->year) && *s == 0;
}

bool text_parse_http_date(const char *s, uint64_t *time_ms)
{
    struct date d = {0};
    unsigned day = 0;
    size_t name_len = strcspn(s, ", ");
    int64_t east_ms;
    bool full;
    uint64_t ms;

    while (day < 7 && strncmp(s, day_names[day], 3) != 0) {
        day++;
    }
    if (day == 7) {
        return false;
    }
    full = name_len == strlen(day_names[day]) &&
           strncmp(s, day_names[day], name_len) == 0;
    if (!full && name_len != 3) {
        return false;
    }
    s += name_len;
    if (!(full        ? *s == ',' && parse_rfc850(s + 1, &d)
          : *s == ',' ? parse_imf(s + 1, &d)
                      : parse_asctime(s, &d))) {
        return false;
    }
    /* A date that contradicts its own weekday is no date. */
    if (!date_ms(&d, &ms) || weekday(ms) != day) {
        return false;
    }
    east_ms = (int64_t)d.east * 60000;
    if ((int64_t)ms < east_ms) { /* before 1970 */
        return false;
    }
    *time_ms = (uint64_t)((int64_t)ms - east_ms);
    return true;
}
