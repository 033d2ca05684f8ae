#include "edge-agent/source/line_nesting.h"

#include <stdbool.h>
#include <string.h>

#include "edge-agent/source/line_run.h"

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
                          line_run_is_fragment(p, len);
    const enum line_part part = follow(state, p, len);

    if (*state == 0 && is_stray && s.last == ',') {
        *state = AWAITS;
    } else if (*state == 0 && (is_in_list || (len == 1 && *p == '['))) {
        *state = IN_LIST;
    }
    return is_stray && s.has_value && part == LINE_WHOLE ? LINE_ITEM : part;
}
