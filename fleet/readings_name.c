#include "fleet/readings_name.h"

#include <string.h>

#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"

#define SUFFIX ".jsonl"
#define TIME_LEN 16 /* 20261226T090000Z */
#define MS_DIGITS 3
#define MESSAGE_DIGITS 12 /* hexadecimal */
#define NUMBER_DIGITS 10
#define SPAN_DIGITS 5
#define RANDOM_DIGITS 18
#define RANDOM_END 1000000000000000000

char *readings_name_make(const char *stem, uint64_t first_ms, uint64_t last_ms,
                         uint64_t number, uint64_t tag)
{
    bool in_reach =
        last_ms >= first_ms && last_ms - first_ms < READINGS_SPAN_MAX_MS;
    uint64_t span = in_reach ? last_ms / 1000 - first_ms / 1000 : 0;
    char time[TEXT_TIME_MAX];

    return mem_printf("%s%s-%0*llu%0*llu%0*llu" SUFFIX, stem,
                      text_basic8601(first_ms, time), NUMBER_DIGITS,
                      (unsigned long long)number, SPAN_DIGITS,
                      (unsigned long long)span, RANDOM_DIGITS,
                      (unsigned long long)(tag % RANDOM_END));
}

bool readings_name_parse(const char *name, struct readings_name *out)
{
    const char *dash = strrchr(name, '-');
    size_t digits = dash != NULL ? strspn(dash + 1, "0123456789") : 0;
    char time[TIME_LEN + 1] = "";
    uint64_t time_ms, span;

    if (digits == 0 || strcmp(dash + 1 + digits, SUFFIX) != 0 ||
        dash - name < TIME_LEN) {
        return false;
    }
    memcpy(time, dash - TIME_LEN, TIME_LEN);
    if (!text_parse_basic8601(time, &time_ms)) {
        return false;
    }
    *out =
        (struct readings_name){(size_t)(dash - name) - TIME_LEN, time_ms, 0, 0};
    if (digits >= NUMBER_DIGITS + SPAN_DIGITS + RANDOM_DIGITS &&
        text_u64_n(dash + 1 + digits - RANDOM_DIGITS - SPAN_DIGITS, SPAN_DIGITS,
                   &span) &&
        span * 1000 <= READINGS_SPAN_MAX_MS) {
        out->end_ms = time_ms + (span + 1) * 1000;
        text_u64_n(dash + 1 + digits - RANDOM_DIGITS, RANDOM_DIGITS, &out->tag);
    }
    return true;
}

bool readings_name_has_agent_id(const char *name)
{
    return strspn(strrchr(name, '-') + 1, "0123456789") >= NUMBER_DIGITS;
}

bool readings_name_parse_message(const char *name, struct readings_name *out)
{
    const char *slash = strrchr(name, '/');
    const char *dot = slash != NULL ? strchr(slash, '.') : NULL;
    const char *zone = dot != NULL ? strstr(dot, "Z-") : NULL;
    char time[TIME_LEN + 1] = "";
    uint64_t time_ms, ms;

    if (zone == NULL || dot - slash != TIME_LEN ||
        zone - dot != 1 + MS_DIGITS ||
        strspn(zone + strlen("Z-"), "0123456789abcdef") != MESSAGE_DIGITS) {
        return false;
    }
    memcpy(time, slash + 1, TIME_LEN - 1);
    time[TIME_LEN - 1] = 'Z';
    if (!text_parse_basic8601(time, &time_ms) ||
        !text_u64_n(dot + 1, MS_DIGITS, &ms)) {
        return false;
    }
    *out = (struct readings_name){(size_t)(slash - name), time_ms + ms,
                                  time_ms + ms + 1, 0};
    return true;
}

bool readings_name_suggests_readings(const char *name)
{
    const char *dot = strrchr(name_last(name), '.');

    /* The dot of a time or of a number begins no extension. */
    return dot == nullptr || (dot[1] >= '0' && dot[1] <= '9') ||
           names_have_any_case(STRINGS(".json", SUFFIX), dot);
}
