/* test_line_run.c: the lines of a JSON value whose beginning is missing.
 *
 * Goal: wherever a value is cut and whatever wraps its lines, the rest is
 * refused, and no whole value or ordinary line is. Method: lines are taken and
 * taken back as a source does it.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "base/buf.h"
#include "edge-agent/source/line_run.h"

constexpr size_t LINES_MAX = 32;

static const struct wrapping {
    const char *before, *after;
    bool escapes;
} wrappings[] = {
    {"", "", false},
    {"Jan  1 00:00:00 box app[7]: ", "", false},
    {"2026-01-01T00:00:00.1Z stdout F ", "", false},
    {"[   12.5] ", "", false},
    {"\x1b[36mapp |\x1b[0m ", "", false},
    {"{\"log\":\"", "\\n\",\"stream\":\"stdout\"}", true},
    {"{\"_PID\":\"7\",\"MESSAGE\":\"", "\"}", true},
};

/* Sets @refused for each line of @text, and returns how many it has. */
static size_t take(const char *text, struct wrapping w, bool is_indented,
                   bool refused[LINES_MAX])
{
    struct line_run run = {};
    bool is_in_run[LINES_MAX] = {};
    size_t count = 0;

    for (const char *p = text; *p != '\0'; p++, count++) {
        [[gnu::cleanup(buf_free)]] struct buf line = {};

        buf_str(&line, w.before);
        for (p += is_indented ? 0 : strspn(p, " "); *p != '\n'; p++) {
            buf_str(&line, w.escapes && *p == '"' ? "\\" : "");
            buf_char(&line, *p);
        }
        buf_str(&line, w.after);
        const enum line_role role =
            line_run_step(&run, (const char *)line.data, line.len);

        if (role == LINE_BEGINS) {
            memset(is_in_run, 0, sizeof is_in_run);
        }
        is_in_run[count] = role == LINE_BEGINS || role == LINE_JOINS;
        refused[count] = false;
        for (size_t i = 0; i <= count; i++) {
            refused[i] |= run.is_stray && is_in_run[i];
        }
    }
    return count;
}

static const char DOCUMENT[] =
    "{\n  \"gps\": [\n    [\n      52.5,\n      13.5\n    ],\n    {\n"
    "      \"lat\": 47.5,\n      \"why\": \"5 m\"\n    },\n    {\"a\": 5},\n"
    "    -1.5e3\n  ],\n  \"speed\": 3\n}\n";

static void the_rest_of_a_value_is_refused(void **state)
{
    (void)state;
    for (size_t i = 0; i < 2 * sizeof wrappings / sizeof *wrappings; i++) {
        for (const char *rest = strchr(DOCUMENT, '\n') + 1; *rest != '\0';
             rest = strchr(rest, '\n') + 1) {
            bool refused[LINES_MAX];
            const size_t count = take(rest, wrappings[i / 2], i % 2, refused);
            const char *p = rest;

            for (size_t n = 0; n < count; n++, p = strchr(p, '\n') + 1) {
                if (!refused[n] && memchr(p, '5', strcspn(p, "\n"))) {
                    fail_msg("wrapping %zu passes line %zu of\n%s", i, n, rest);
                }
            }
        }
    }
}

static void whole_values_and_ordinary_lines_pass(void **state)
{
    static const char *const logs[] = {
        DOCUMENT,
        "21.5\n  7\n1,2,\n3,4,\n[1, 2]\n{\"a\": 1}\n{\"a\": \"1, 2,\"}\n",
        "3\nunexpected token }\n4\n[worker 3]\n5\nretrying in 5,\nok :]\n",
        "  File \"a.py\", line 3,\n\tat a.B(B.java:1)\n  ...,\n  12:00,\n",
        "Error {\n  code: 'X',\n  errno: 2\n}\nserver {\n  a = 1\n  b = 2\n}\n",
        "{'a': [1,\n       2,\n       3],\n 'b': 2}\n[[1 2]\n [3 4]]\n",
        "got {  \"a\": 1,\n  \"b\": 2\n}\n"};

    (void)state;
    for (size_t i = 0; i < 2 * sizeof wrappings / sizeof *wrappings; i++) {
        for (size_t k = 0; k < sizeof logs / sizeof *logs; k++) {
            bool refused[LINES_MAX];
            const size_t count =
                take(logs[k], wrappings[i / 2], i % 2, refused);

            for (size_t n = 0; n < count; n++) {
                if (refused[n]) {
                    fail_msg("wrapping %zu costs line %zu of\n%s", i, n,
                             logs[k]);
                }
            }
        }
    }
}

/* No caller has to take these back, so they may be stored at any moment. */
static void an_indented_item_is_stray_at_once(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof wrappings / sizeof *wrappings; i++) {
        bool refused[LINES_MAX];

        assert_int_equal(
            take("  52.5,\n  13.4\n7\n", wrappings[i], true, refused), 3);
        assert_true(refused[0] && refused[1] && !refused[2]);
        assert_int_equal(take("  \"lat\": 52.5\n", wrappings[i], true, refused),
                         1);
        assert_true(refused[0]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_rest_of_a_value_is_refused),
        cmocka_unit_test(whole_values_and_ordinary_lines_pass),
        cmocka_unit_test(an_indented_item_is_stray_at_once)};

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
