#include "edge-agent/source/line_nesting.h"

#include <stdbool.h>
#include <string.h>

#define DEPTH 0x3f
#define FLAT 0x40
#define AWAITS 0x80
#define IN_LIST                                                   \
    FLAT /* by itself: in an array that is the value of no member \
          */
/* Numbers, true, false and null; and NaN and Infinity, as Python writes them.
 */
#define UNQUOTED "+-.0123456789EINaefilnrstuy"

struct shape {
    unsigned depth; /* after the line */
    bool has_text, has_value, has_member;
    char first, last; /* that are not blank */
};

static bool is_one_of(char c, const char *set)
{
    return c != '\0' && strchr(set, c) != NULL;
}

static struct shape scan(unsigned depth, const char *p, size_t len)
{
    struct shape s = {.depth = depth};

    for (size_t i = 0; i < len; i++) {
        char c = p[i];

        if (is_one_of(c, " \t\r")) {
            continue;
        }
        while (c == '"' && ++i < len && p[i] != '"') {
            i += p[i] == '\\';
        }
        /* In JSON, no object follows a time or a word such as "status:". */
        s.has_text |= c == '{' && s.has_value && !s.has_member &&
                      s.depth >= depth && !is_one_of(s.last, "[,}");
        s.depth += is_one_of(c, "{[") && s.depth < DEPTH;
        s.depth -= is_one_of(c, "}]") && s.depth > 0;
        s.has_member |= c == ':' && s.last == '"';
        s.has_value |= is_one_of(c, "\"" UNQUOTED);
        s.has_text |= !is_one_of(c, "{}[]:,\"" UNQUOTED);
        s.last = c;
        if (s.first == '\0') {
            s.first = c;
        }
    }
    return s;
}

/* Returns true if the line shows that the open value was broken off. */
static bool ends_value(uint8_t state, const char *p, size_t len)
{
    if ((state & FLAT) != 0) { /* It is a record, since no item is due. */
        return is_one_of(*p, "{[") && (state & AWAITS) == 0;
    }
    /* A whole record may come from another writer. */
    return len == 1 ? is_one_of(*p, "}]")
                    : p[0] == '{' && p[1] == '"' && p[len - 1] != '}';
}

/* A first line that ends like {"a":1, is rather a record that was torn. */
static bool awaits_value(uint8_t state, struct shape s)
{
    if (s.last == ',') {
        return s.depth > 0 && (state != 0 || s.depth > 1);
    }
    return s.last == '[' || (s.last == ':' && s.has_member);
}

static enum line_part follow(uint8_t *state, const char *p, size_t len)
{
    bool is_indented = len > 0 && is_one_of(*p, " \t");
    bool is_item, opens, is_interjected;
    struct shape s;

    if (len > 0 && ends_value(*state, p, len)) {
        *state = 0;
    }
    s = scan(*state & DEPTH, p, len);
    if (s.first == '\0') {
        return LINE_WHOLE;
    }
    is_item =
        s.has_value && !s.has_text &&
        (is_indented ? *state != 0 || s.first == ',' : (*state & FLAT) != 0);
    opens = s.has_member && is_one_of(s.last, "{[,:");
    /* Another writer's text does not stand for the value that is due. */
    is_interjected =
        s.has_text && (*state & AWAITS) != 0 && s.depth == (*state & DEPTH);
    if (opens || (*state != 0 && !is_interjected)) {
        bool is_flat =
            *state == 0 ? !is_indented : (*state & FLAT) != 0 && !s.has_text;
        unsigned open = s.depth | (awaits_value(*state, s) ? AWAITS : 0);

        is_flat |= opens && *p == '"';
        *state = (uint8_t)(open | (open != 0 && is_flat ? FLAT : 0));
    }
    if (is_item) {
        return LINE_ITEM;
    }
    return s.has_member && (!s.has_text || (is_indented && s.first == '"'))
               ? LINE_MEMBER
               : LINE_WHOLE;
}

/* Returns the length of the string, number or literal that begins @p, or 0. */
static size_t measure_scalar(const char *p, size_t len)
{
    static const char *const words[] = {"true", "false", "null", "NaN"};
    size_t n = 1;

    if (*p == '"') {
        while (n < len && p[n] != '"') {
            n += 1 + (p[n] == '\\');
        }
        return n < len ? n + 1 : 0;
    }
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        if (len >= strlen(words[i]) &&
            memcmp(p, words[i], strlen(words[i])) == 0) {
            return strlen(words[i]);
        }
    }
    while (n < len && is_one_of(p[n], "+-.0123456789Ee")) {
        n++;
    }
    return is_one_of(*p, "-0123456789") && is_one_of(p[n - 1], "0123456789")
               ? n
               : 0;
}

/* Returns true if the line has only JSON's tokens, and ends with a comma or
 * closes a bracket that it has not opened. */
static bool is_fragment(const char *p, size_t len)
{
    ptrdiff_t depth = 0;
    char last = ',';

    for (size_t i = 0, n; i < len; i += n) {
        n = 1;
        if (is_one_of(p[i], " \t\r")) {
            continue;
        }
        if (p[i] == ':' ? last != '"' : !is_one_of(p[i], "{}[],")) {
            n = is_one_of(last, "{[,:") ? measure_scalar(p + i, len - i) : 0;
        }
        if (n == 0) {
            return false;
        }
        depth += is_one_of(p[i], "{[") - is_one_of(p[i], "}]");
        last = p[i];
    }
    return depth < 0 || last == ',';
}

enum line_part line_nesting_step(uint8_t *state, const char *p, size_t len)
{
    const struct shape s = scan(0, p, len);
    const bool is_indented = len > 0 && is_one_of(*p, " \t");
    const bool is_in_list = *state == IN_LIST && is_indented;

    if (*state == IN_LIST) {
        *state = 0;
    }
    /* The line that began its value is missing, and may have had any name. */
    const bool is_stray = (*state & DEPTH) == 0 && is_indented && !is_in_list &&
                          s.first != '\0' && is_fragment(p, len);
    const enum line_part part = follow(state, p, len);

    if (*state == 0 && is_stray && s.last == ',') {
        *state = AWAITS;
    } else if (*state == 0 && (is_in_list || (len == 1 && *p == '['))) {
        *state = IN_LIST;
    }
    return is_stray && s.has_value && part == LINE_WHOLE ? LINE_ITEM : part;
}
