/* test_line_nesting.c: the lines of a JSON value that spans several lines.
 *
 * Goal: no value of a member passes for a line that stands for itself, and no
 * ordinary line is taken for such a value. Method: a table of texts.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "edge-agent/source/line_nesting.h"

/* A letter for each line: whole, member or item. */
static const char *const cases[][2] = {
    {"ready\n{\n  \"gps\": [\n    52.5,\n    13.4\n  ]\n}\n  7\n", "wwmiiwww"},
    {"{\n\"gps\": [\n52.5,\n\"N\"\n],\n\"a\": 1\n}\n7\n", "wmiiwmww"},
    {"{\r\n\t\"gps\" : [ {\r\n\t\t\"a\" : 1\r\n\t}, 5 ]\r\n}\r\n", "wmiiw"},
    {"  \"gps\":\n    [1,\n     2]\n  3\n", "miiw"},
    {"  \"gps\":\n\n    5\n  3\n", "mwiw"},
    {"  \"gps\": [\n    {\"lat\": 1}\n  ]\n", "miw"},
    {"  \"gps\": [\n    \"]\\\"]\",\n    NaN\n  ]\n", "miiw"},
    {"  \"gps\": [\nwarning: weak signal\n    1\n  ]\n", "mwiw"},
    {"got {\"gps\": [\n  1\n]}\n  2\n", "wiww"},
    {"  \"gps\": unquoted\n\"ls\": command not found\n", "mw"},
    {"{\"gps\": [\n[1],\n{\"a\": 2},\n{\"a\": 3}\n]}\n", "miiiw"},
    {"  \"gps\": [\n{\"a\": 1}\n{\"a\": 2}\n    1\n  ]\n", "mmmiw"},
    {"{ \"gps\": [ 1\n  , 2\n  ]\n}\n  3\n", "miwww"},
    /* A value that is broken off costs at most the record that could go on. */
    {"{\"b\": 1,\n{\"a\": 1}\n21.5\n", "mmw"},
    {"{\"gps\": [1,\n{\"a\": 1}\n{\"a\": 2}\n21.5\n", "mimw"},
    {"{ \"a\": 1,\n{ \"a\": 2 }\n{ \"a\": 3 }\n[4]\n", "mmmw"},
    {"  \"gps\": [\n21.5\n  at main()\n", "mww"},
    {"  \"gps\": [\n{\n  \"a\": 1\n}\n  7\n", "mwiww"},
    {"got {\"gps\": [1,\nnext line\n21.5\nnext line\n21.5\n", "wwiww"},
    {"[ 1.5] eth0 {\n  42\n[warning\n  43\n", "wwww"},
    /* The line with the name is missing. */
    {"    52.5,\n    \"N\",\n    13.4\n  ]\n}\n  7\n", "iiiwww"},
    {"    -1e3,\nhello\n    null\n  7\n", "iwiw"},
    {"    },\n    {\"lat\": 1}\n  ]\n", "wiw"},
    {"    {\"lat\": 1},\n    {\"lat\": 2}\n  ]\n", "miw"},
    {"    ],\n    [\n      1\n    ]\n  ]\n  7\n", "wwiwww"},
    {"   13.4]}\n  7\n", "iw"},
    /* These only look like that. */
    {"[\n  1,\n  2\n]\n  3,\n", "wwwwi"},
    {"1,2,\n  retry,\n  1 file,\n  12:00,\n  [1, 2]\n  7\n", "wwwwww"},
    {"  File \"a.py\", line 3,\n\tat a.B(B.java:1)\n  ...,\n", "www"},
};

static void the_parts_of_a_value_are_told(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char parts[16] = "";
        uint8_t nesting = 0;
        size_t count = 0;

        for (const char *p = cases[i][0]; *p != '\0'; p = strchr(p, '\n') + 1) {
            parts[count++] =
                "wmi"[line_nesting_step(&nesting, p, strcspn(p, "\n"))];
        }
        assert_string_equal(parts, cases[i][1]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_parts_of_a_value_are_told)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
