#include "base/settings/typed.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "base/names.h"
#include "base/text.h"
#include "base/units.h"

#define DIGITS "0123456789"
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define YEAR_MS (DAY_MS * 1461 / 4)
#define UNIT_MAX 16

static const char too_large[] = "it is too large";

/* A number and its unit. */
struct amount {
    uint64_t whole;
    const char *fraction; /* its digits */
    size_t fraction_len;
    char unit[UNIT_MAX];
};

/* Advances *@p past the amount and the spaces around it. */
static const char *take_amount(const char **p, struct amount *a)
{
    const char *s = *p + strspn(*p, " ");
    size_t len = strspn(s, DIGITS);

    if (!text_u64_n(s, len, &a->whole)) {
        return len > 0 ? too_large : "";
    }
    s += len;
    a->fraction = s + (*s == '.');
    a->fraction_len = strspn(a->fraction, DIGITS);
    s = a->fraction_len > 0 ? a->fraction + a->fraction_len : s;
    if (*s == ',') {
        return "a comma is ambiguous; write a fraction with a point, and "
               "thousands without a sign";
    }
    s += strspn(s, " ");
    len = strspn(s, LETTERS);
    if (len >= UNIT_MAX) {
        return "";
    }
    snprintf(a->unit, sizeof a->unit, "%.*s", (int)len, s);
    *p = s + len + strspn(s + len, " ");
    return len == 0 && a->fraction_len > 0 ? "a fraction needs a unit" : NULL;
}

/* Adds the amount, in units of @factor, to *@sum. */
static const char *add(const struct amount *a, uint64_t factor, uint64_t *sum)
{
    uint64_t part = 0;

    for (size_t i = a->fraction_len; i-- > 0;) {
        part = (part + (uint64_t)(a->fraction[i] - '0') * factor) / 10;
    }
    if (a->whole > (UINT64_MAX - part) / factor ||
        *sum > UINT64_MAX - part - a->whole * factor) {
        return too_large;
    }
    *sum += a->whole * factor + part;
    return NULL;
}

/* Returns true if @word is in @list, which begins and ends with a space. */
static bool is_one_of(const char *word, const char *list)
{
    char padded[UNIT_MAX + 2];

    snprintf(padded, sizeof padded, " %.*s ", UNIT_MAX - 1, word);
    text_lower(padded);
    return strstr(list, padded) != NULL;
}

/* Returns 0 for an unknown unit. */
static uint64_t size_factor(const char *unit)
{
    static const char prefixes[] = "kmgtp";
    const char *prefix = strchr(prefixes, *unit | 0x20);
    uint64_t factor = 1;

    if (*unit == '\0' || is_one_of(unit, " b byte bytes ")) {
        return 1;
    }
    if (prefix == NULL || (unit[1] && !is_one_of(unit + 1, " b i ib "))) {
        return 0;
    }
    for (const char *p = prefixes; p <= prefix; p++) {
        factor *= text_ieq(unit + 1, "b") ? 1000 : 1024;
    }
    return factor;
}

const char *typed_size(const char *s, uint64_t *out)
{
    struct amount a;
    const char *cause = take_amount(&s, &a);
    uint64_t sum = 0;

    if (cause != NULL) {
        return cause;
    }
    if (strcasestr(a.unit, "bit") != NULL ||
        (a.unit[0] < 'a' && strlen(a.unit) == 2 && a.unit[1] == 'b')) {
        return "that unit can mean bits; give bytes, as in MB or MiB";
    }
    if (*s != '\0' || size_factor(a.unit) == 0) {
        return "";
    }
    cause = add(&a, size_factor(a.unit), &sum);
    *out = cause == NULL ? sum : *out;
    return cause;
}

/* Returns 0 for an unknown unit. */
static uint64_t duration_factor(const char *unit)
{
    static const struct {
        const char *names;
        uint64_t ms;
    } units[] = {{" ms millisecond milliseconds ", 1},
                 {" s sec secs second seconds ", 1000},
                 {" m min mins minute minutes ", 60000},
                 {" h hr hrs hour hours ", 3600000},
                 {" d day days ", DAY_MS},
                 {" w week weeks ", 7 * DAY_MS},
                 {" y yr yrs year years ", YEAR_MS}};

    for (size_t i = 0; i < sizeof units / sizeof units[0]; i++) {
        if (is_one_of(unit, units[i].names)) {
            return units[i].ms;
        }
    }
    return 0;
}

/* *@above is the factor of the term before: units must get smaller. */
static const char *add_term(const struct amount *a, uint64_t *above,
                            uint64_t *sum)
{
    uint64_t factor = duration_factor(a->unit);
    const char *cause;

    if (strcmp(a->unit, "M") == 0) {
        return "M can mean minutes or months; write min, or give days";
    }
    if (is_one_of(a->unit, " mo mon month months ")) {
        return "months differ in length; give days";
    }
    if (factor == 0 || factor >= *above) {
        return "";
    }
    *above = factor;
    cause = add(a, factor, sum);
    if (cause == NULL && factor == YEAR_MS) {
        const struct amount rest = {.whole = (DAY_MS - *sum % DAY_MS) % DAY_MS};
        cause = add(&rest, 1, sum);
    }
    return cause;
}

const char *typed_duration_ms(const char *s, uint64_t *out)
{
    uint64_t sum = 0, above = UINT64_MAX;
    const char *cause;

    do {
        struct amount a;
        cause = take_amount(&s, &a);
        if (cause == NULL && a.unit[0] == '\0' && *s == '\0' &&
            above == UINT64_MAX) {
            cause = add(&a, 1000, &sum);
        } else if (cause == NULL) {
            cause = add_term(&a, &above, &sum);
        }
    } while (cause == NULL && *s != '\0');
    *out = cause == NULL ? sum : *out;
    return cause;
}

const char *typed_lifetime_ms(const char *s, uint64_t *out)
{
    struct amount a;
    uint64_t factor = 0;

    for (const char *p = s; *p != '\0' && take_amount(&p, &a) == nullptr;) {
        if (strcmp(a.unit, "m") == 0 && factor != duration_factor("h")) {
            return "m can mean minutes or months; write min, or give days";
        }
        factor = duration_factor(a.unit);
    }
    return typed_duration_ms(s, out);
}

bool typed_short_size(const char *s, uint64_t *out)
{
    static const char *const units[] = {"",  "K",   "KiB", "M",   "MiB",
                                        "G", "GiB", "T",   "TiB", nullptr};

    return names_have(units, s + strspn(s, DIGITS)) &&
           typed_size(s, out) == nullptr;
}

bool typed_short_duration_ms(const char *s, uint64_t *out)
{
    static const char *const units[] = {"", "ms", "s", "m", "h", "d", nullptr};

    return names_have(units, s + strspn(s, DIGITS)) &&
           typed_duration_ms(s, out) == nullptr;
}

char *typed_duration_words(uint64_t ms, char *out)
{
    static const struct {
        const char *name;
        uint64_t ms;
    } units[] = {{"year", YEAR_MS}, {"day", DAY_MS},  {"hour", 3600000},
                 {"minute", 60000}, {"second", 1000}, {"millisecond", 1}};
    /* Only what typed_duration_ms makes of whole years is called that. */
    bool is_years = ms % DAY_MS == 0 && ms % YEAR_MS < DAY_MS;
    int len = 0;

    snprintf(out, TYPED_WORDS_MAX, "0 seconds");
    for (size_t i = !is_years; ms > 0; i++) {
        uint64_t n = ms / units[i].ms;
        if (n > 0) {
            len += snprintf(out + len, TYPED_WORDS_MAX - (size_t)len,
                            "%s%llu %s%s", len > 0 ? " " : "",
                            (unsigned long long)n, units[i].name,
                            n == 1 ? "" : "s");
            ms = i == 0 ? 0 : ms % units[i].ms;
        }
    }
    return out;
}

const char *typed_colon(const char *cause)
{
    return cause != NULL && *cause != '\0' ? ": " : "";
}
