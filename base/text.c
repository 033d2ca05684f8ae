#include "base/text.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/buf.h"
#include "base/calendar.h"
#include "base/clock.h"
#include "base/units.h"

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

/* ---- writing times ----
 * A listing has thousands of them, so this does without strftime. */

static struct tm tm_of(uint64_t time_ms)
{
    struct calendar_date date = calendar_date_of(time_ms / DAY_MS);
    int seconds = (int)(time_ms % DAY_MS / 1000);

    return (struct tm){
        .tm_year = (int)date.year - 1900,
        .tm_mon = (int)date.month - 1,
        .tm_mday = (int)date.day,
        .tm_wday = (int)((time_ms / DAY_MS + 4) % 7), /* from a Thursday */
        .tm_hour = seconds / 3600,
        .tm_min = seconds / 60 % 60,
        .tm_sec = seconds % 60,
    };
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
static char *put_clock(char *out, const struct tm *tm, const char *separator)
{
    out = put_text(put_padded(out, tm->tm_hour, 2), separator);
    out = put_text(put_padded(out, tm->tm_min, 2), separator);
    return put_padded(out, tm->tm_sec, 2);
}

static char *put_day(char *out, const struct tm *tm, const char *separator)
{
    out = put_text(put_padded(out, tm->tm_year + 1900, 4), separator);
    out = put_text(put_padded(out, tm->tm_mon + 1, 2), separator);
    return put_padded(out, tm->tm_mday, 2);
}

char *text_iso8601(uint64_t time_ms, char *out)
{
    struct tm tm = tm_of(time_ms);
    char *p = put_text(put_day(out, &tm, "-"), "T");

    p = put_text(put_clock(p, &tm, ":"), ".");
    strcpy(put_padded(p, (unsigned)(time_ms % 1000), 3), "Z");
    return out;
}

char *text_basic8601(uint64_t time_ms, char *out)
{
    struct tm tm = tm_of(time_ms);
    char *p = put_text(put_day(out, &tm, ""), "T");

    strcpy(put_clock(p, &tm, ""), "Z");
    return out;
}

char *text_http_date(uint64_t time_ms, char *out)
{
    static const char days[][4] = {"Sun", "Mon", "Tue", "Wed",
                                   "Thu", "Fri", "Sat"};
    static const char months[][4] = {"Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                     "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
    struct tm tm = tm_of(time_ms);
    char *p = put_text(put_text(out, days[tm.tm_wday]), ", ");

    p = put_text(put_padded(p, tm.tm_mday, 2), " ");
    p = put_text(put_text(p, months[tm.tm_mon]), " ");
    p = put_text(put_padded(p, tm.tm_year + 1900, 4), " ");
    strcpy(put_clock(p, &tm, ":"), " GMT");
    return out;
}

/* ---- reading times ----
 * No program here calls setlocale, so days and months have English names. */

/* Reads the beginning of @s by @format, and returns the rest, or NULL. strptime
 * also takes 31 February, a leap second, a wrong weekday and missing zeros. So
 * the time, when written by @spelling, must give the same text again. */
static const char *scan_spelt(const char *s, const char *format,
                              const char *spelling, uint64_t *time_ms)
{
    struct tm tm = {.tm_year = 70, .tm_mday = 1};
    const char *rest = strptime(s, format, &tm);
    struct calendar_date date;
    char again[TEXT_TIME_MAX];
    size_t len;

    if (rest == nullptr) {
        return nullptr;
    }
    if (strstr(format, "%y") != nullptr) {
        /* RFC 9110 asks for the latest year that is at most 50 years away. */
        int last = tm_of(clock_real_ms()).tm_year + 50;

        tm.tm_year = last - (last - tm.tm_year % 100) % 100;
    }
    if (tm.tm_year < 70) {
        return nullptr;
    }
    date = (struct calendar_date){tm.tm_year + 1900, tm.tm_mon + 1, tm.tm_mday};
    *time_ms =
        calendar_days_of(date) * DAY_MS +
        (uint64_t)(tm.tm_hour * 3600 + tm.tm_min * 60 + tm.tm_sec) * 1000;
    tm = tm_of(*time_ms);
    len = strftime(again, sizeof again, spelling, &tm);
    return len == (size_t)(rest - s) && memcmp(again, s, len) == 0 ? rest
                                                                   : nullptr;
}

static const char *scan(const char *s, const char *format, uint64_t *time_ms)
{
    return scan_spelt(s, format, format, time_ms);
}

static bool parse_whole(const char *s, const char *format, uint64_t *time_ms)
{
    uint64_t ms;
    const char *rest = scan(s, format, &ms);

    if (rest == nullptr || *rest != '\0') {
        return false;
    }
    *time_ms = ms;
    return true;
}

/* Converts @wall_ms to UTC. @zone is a sign, and then a time in @format. */
static bool parse_offset(const char *zone, const char *format, uint64_t wall_ms,
                         uint64_t *time_ms)
{
    uint64_t offset_ms;

    if ((*zone != '+' && *zone != '-') ||
        !parse_whole(zone + 1, format, &offset_ms) ||
        (*zone == '+' && offset_ms > wall_ms)) {
        return false;
    }
    *time_ms = *zone == '+' ? wall_ms - offset_ms : wall_ms + offset_ms;
    return true;
}

bool text_parse_basic8601(const char *s, uint64_t *time_ms)
{
    return parse_whole(s, "%Y%m%dT%H%M%SZ", time_ms);
}

bool text_parse_rfc3339(const char *s, uint64_t *time_ms)
{
    char format[] = "%Y-%m-%dT%H:%M:%S";
    const char *between = strpbrk(s, "Tt ");
    uint64_t ms;

    if (between == nullptr) {
        return false;
    }
    *strchr(format, 'T') = *between;
    s = scan(s, format, &ms);
    if (s == nullptr) {
        return false;
    }
    if (*s == '.') { /* what is finer than milliseconds is cut off */
        size_t digits = strspn(++s, "0123456789");

        if (digits < 1 || digits > 9) {
            return false;
        }
        for (unsigned worth = 100; digits-- > 0; worth /= 10) {
            ms += (unsigned)(*s++ - '0') * worth;
        }
    }
    if (text_ieq(s, "Z")) {
        *time_ms = ms;
        return true;
    }
    return parse_offset(s, "%H:%M", ms, time_ms) ||
           parse_offset(s, "%H%M", ms, time_ms);
}

/* ISO 8601 has neither a space nor lower case. */
static bool parse_iso_time(const char *s, uint64_t *time_ms)
{
    return strpbrk(s, " tz") == nullptr && text_parse_rfc3339(s, time_ms);
}

bool text_parse_iso8601(const char *s, uint64_t *time_ms)
{
    const uint64_t year_10000_ms = 253402300800000;
    uint64_t ms = 0;

    if (!parse_iso_time(s, &ms) || ms >= year_10000_ms) {
        return false;
    }
    *time_ms = ms;
    return true;
}

bool text_parse_day_or_time(const char *s, uint64_t *time_ms)
{
    return parse_iso_time(s, time_ms) || parse_whole(s, "%Y-%m-%d", time_ms);
}

/* Mail's zones and days of one digit pass too: many clients write dates so, and
 * S3 takes them. */
static bool parse_imf(const char *s, uint64_t *time_ms)
{
    static const char format[] = "%a, %d %b %Y %H:%M:%S";
    uint64_t ms;
    const char *zone = scan(s, format, &ms);

    if (zone == nullptr) {
        zone = scan_spelt(s, format, "%a, %-d %b %Y %H:%M:%S", &ms);
    }
    if (zone == nullptr || *zone++ != ' ') {
        return false;
    }
    if (strcmp(zone, "GMT") == 0 || strcmp(zone, "UTC") == 0) {
        *time_ms = ms;
        return true;
    }
    return parse_offset(zone, "%H%M", ms, time_ms);
}

bool text_parse_http_date(const char *s, uint64_t *time_ms)
{
    return parse_imf(s, time_ms) ||
           parse_whole(s, "%A, %d-%b-%y %H:%M:%S GMT", time_ms) ||
           parse_whole(s, "%a %b %e %H:%M:%S %Y", time_ms) ||
           parse_whole(s, "%a %b %d %H:%M:%S %Y", time_ms);
}
