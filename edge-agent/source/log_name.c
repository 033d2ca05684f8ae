#include "edge-agent/source/log_name.h"

#include <ctype.h>
#include <stdbool.h>
#include <string.h>

#include "base/text.h"

#define DIGITS "0123456789"
#define DATE_BYTES_MIN 8    /* 20261225 */
#define MONTH_DIGITS 6      /* 202612 */
#define WORDED_DIGITS_MIN 2 /* W53 */
#define ROTATED_SUFFIX 1

/* Returns the length of the word at @p if a date may have it, or else 0. */
static size_t date_word_len(const char *p)
{
    static const char words[] =
        " w cw kw week q jan january feb february mar march apr april may jun "
        "june jul july aug august sep september oct october nov november dec "
        "december mon tue wed thu fri sat sun ";
    char word[sizeof " september "] = " ";
    size_t len = 0;

    for (; isalpha((unsigned char)p[len]); len++) {
        if (len + 3 >= sizeof word) {
            return 0;
        }
        word[len + 1] = (char)tolower((unsigned char)p[len]);
    }
    word[len + 1] = ' ';
    return strstr(words, word) != NULL ? len : 0;
}

/* Returns true if the @len bytes at @p are a date with words, such as
 * "-2026W53" or ".25-Dec-2026". A word alone may name another file. */
static bool is_worded_date(const char *p, size_t len)
{
    size_t digits = 0;

    for (size_t at = 0, step; at < len; at += step) {
        step = date_word_len(p + at);
        if (step == 0 && strchr("0123456789.-_T :", p[at]) == NULL) {
            return false;
        }
        digits += isdigit((unsigned char)p[at]) != 0;
        step += step == 0;
    }
    return digits >= WORDED_DIGITS_MIN;
}

/* Returns true if the @len bytes at @p are a separator and numbers. These may
 * end in a time of day, such as "T10:30:00+01:00" or " 10h30m". */
static bool is_numbering(const char *p, size_t len)
{
    size_t date = strspn(p, "0123456789.-_T");

    return len > 1 && strchr(".-_", *p) != NULL &&
           (date >= len || is_worded_date(p, len) ||
            (date > DATE_BYTES_MIN &&
             strspn(p, "0123456789.-_T :,+Zhms") >= len));
}

static size_t stem_len(const char *name)
{
    const char *dot = strrchr(name, '.');

    return dot != NULL ? (size_t)(dot - name) : strlen(name);
}

/* Returns how @name is made of the log's name @base: ROTATED_SUFFIX; or the
 * character before the numbers if they precede the extension, as in app.1.log
 * and app-2026-12-25.log; or 0 if it is not a rotated name. */
static char rotated_style(const char *name, const char *base)
{
    size_t len = strlen(name), whole = strlen(base), stem = stem_len(base);

    if (len <= whole || strncmp(name, base, stem) != 0) {
        return 0;
    }
    if (strncmp(name, base, whole) == 0 && name[whole] != '_' &&
        is_numbering(name + whole, len - whole)) {
        return ROTATED_SUFFIX;
    }
    return strcmp(name + stem + len - whole, base + stem) == 0 &&
                   is_numbering(name + stem, len - whole)
               ? name[stem]
               : 0;
}

/* Returns true if a date begins at @p with its year. */
static bool is_date(const char *p)
{
    size_t digits = strspn(p, DIGITS);

    if (strncmp(p, "19", 2) != 0 && strncmp(p, "20", 2) != 0) {
        return false;
    }
    return digits >= MONTH_DIGITS ||
           (digits == 4 && p[4] != '\0' &&
            (isdigit((unsigned char)p[5]) || date_word_len(p + 5) > 0));
}

/* Returns the length of the number at @p, together with those that make a date
 * or a time of it. Each of these has at least two digits. */
static size_t number_len(const char *p)
{
    size_t first = strspn(p, DIGITS), len = first;

    while (first > 1) {
        size_t next = len + strspn(p + len, ".-_T :+hm");

        next += date_word_len(p + next);
        next += strspn(p + next, ".-_");
        if (strspn(p + next, DIGITS) < 2 ||
            (len == first && len < MONTH_DIGITS && is_date(p + next))) {
            break;
        }
        len = next + strspn(p + next, DIGITS);
    }
    return len;
}

/* The part of a name that changes from one rotation to the next. */
struct counter {
    size_t start, len;
};

/* Returns how likely the number at @at is the counter: a date most, then one
 * that stands alone, then one that ends a word, as in cam1. A number of the
 * log's name @own is none. */
static int likelihood(const char *model, size_t at, const char *own)
{
    const char *p = model + at;
    size_t digits = strspn(p, DIGITS);

    if (is_date(p) || number_len(p) >= DATE_BYTES_MIN) {
        return is_date(p) ? 3 : 2;
    }
    if (digits == 0 || strncmp(model, own, at + digits + 1) == 0 ||
        strcmp(p, own) == 0 || text_ends(own, p - (at > 0))) {
        return 0;
    }
    return at > 0 && isalpha((unsigned char)p[-1]) ? 1 : 2;
}

/* Returns the length of the stem of @own if @model begins with it, or 0. */
static size_t kept_len(const char *model, const char *own)
{
    return strncmp(model, own, stem_len(own)) == 0 ? stem_len(own) : 0;
}

/* If two numbers are equally likely, the result is empty. */
static struct counter find_counter(const char *model, const char *own)
{
    size_t at = kept_len(model, own);
    struct counter best = {0};

    for (int most = 0; model[at] != '\0';) {
        int score = likelihood(model, at, own);
        size_t len =
            score > 1 ? number_len(model + at) : strspn(model + at, DIGITS);

        if (score >= most) {
            best =
                score > most ? (struct counter){at, len} : (struct counter){0};
            most = score;
        }
        at += len + (len == 0);
    }
    return best;
}

static bool differ_only_in_numbers(const char *a, const char *b)
{
    while (*a != '\0' && *b != '\0') {
        size_t ours = strspn(a, DIGITS), theirs = strspn(b, DIGITS);
        bool are_numbers = ours > 0 && theirs > 0;

        if (!are_numbers && *a != *b) {
            return false;
        }
        a += are_numbers ? ours : 1;
        b += are_numbers ? theirs : 1;
    }
    return *a == *b;
}

bool log_name_may_count_on(const char *name, const char *own, const char *model)
{
    struct counter c = find_counter(model, own);

    if (!differ_only_in_numbers(name, model) ||
        strncmp(name, own, kept_len(model, own)) != 0) {
        return false;
    }
    for (size_t at = 0; model[at] != '\0';) {
        size_t len = strspn(model + at, DIGITS), theirs = strspn(name, DIGITS);

        if ((len != theirs || memcmp(name, model + at, len) != 0) &&
            at - c.start >= c.len && likelihood(model, at, own) < 2) {
            return false;
        }
        name += theirs + (len == 0);
        at += len + (len == 0);
    }
    return true;
}

/* Returns true if @name is @base with a number, and perhaps more, before its
 * extension. */
static bool is_infixed(const char *name, const char *base)
{
    size_t len = strlen(name), whole = strlen(base), stem = stem_len(base);

    return len > whole && strncmp(name, base, stem) == 0 &&
           strchr(".-_", name[stem]) != nullptr &&
           text_ends(name, base + stem) &&
           strcspn(name + stem, DIGITS) < len - whole;
}

bool log_name_is_dated_alike(const char *name, const char *own,
                             const char *model)
{
    struct counter c = find_counter(model, own);

    return is_infixed(name, own) && is_infixed(model, own) &&
           strncmp(name, model, c.start) == 0 && is_date(model + c.start) &&
           is_date(name + c.start);
}

bool log_name_may_follow(const char *name, const char *own, const char *model)
{
    if (differ_only_in_numbers(name, model)) {
        return log_name_may_count_on(name, own, model);
    }
    return strpbrk(name, DIGITS) != nullptr ||
           strpbrk(model, DIGITS) == nullptr;
}

enum log_name log_name_classify(const char *name, const char *base,
                                const char *own, const char *model)
{
    char style = rotated_style(name, base);
    struct counter c = find_counter(model, own);
    size_t label = c.start, len = strlen(name); /* numbers before the counter */
    bool is_alike = c.len > 0 && differ_only_in_numbers(name, model);
    enum log_name unknown =
        style != 0 || is_infixed(name, base) ? NAME_INFIXED : NAME_OTHER;

    if (style == ROTATED_SUFFIX) {
        return NAME_SUFFIXED;
    }
    /* What else the rotation has added to the model may differ each time. */
    if (rotated_style(model, own) == 0 &&
        log_name_is_dated_alike(name, own, model)) {
        return NAME_SERIES;
    }
    while (label > 0 && !isdigit((unsigned char)model[label - 1])) {
        label--;
    }
    label += label > 0 && label < c.start;
    if (strncmp(name, model, label) != 0) {
        if (is_alike && strncmp(own, model, label) == 0) {
            return NAME_NEIGHBOUR;
        }
        return unknown;
    }
    if (style != 0) {
        return style == rotated_style(model, base) && c.start < len &&
                       is_date(name + c.start) == is_date(model + c.start)
                   ? NAME_SERIES
                   : NAME_INFIXED;
    }
    return is_alike && text_ends(name, model + c.start + c.len)
               ? NAME_RENUMBERED
               : unknown;
}
