/* test_json_write.c: the JSON writer.
 *
 * Goal: commas and brackets stand where RFC 8259 wants them, and text is
 * escaped. Method: write documents and compare their bytes.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/json/json_write.h"

static void finish_as(struct json_writer *w, const char *expected)
{
    json_write_finish(w);
    assert_string_equal((char *)w->out->data, expected);
    buf_free(w->out);
}

static void every_kind_of_value(void **state)
{
    struct buf b = {0};
    struct json_writer w = json_write_start(&b);

    (void)state;
    json_write_text(&w, "a", "x");
    json_write_u64(&w, "b", UINT64_MAX);
    json_write_i64(&w, "c", -1);
    json_write_bool(&w, "d", false);
    json_write_raw(&w, "e", "%.1f", 0.5);
    buf_str(json_write_value(&w, "f"), "null");
    json_write_textf(&w, "g", "%s", "");
    finish_as(&w,
              "{\"a\":\"x\",\"b\":18446744073709551615,\"c\":-1,"
              "\"d\":false,\"e\":0.5,\"f\":null,\"g\":\"\"}");
}

static void commas_follow_the_nesting(void **state)
{
    struct buf b = {0};
    struct json_writer w = {.out = &b};

    (void)state;
    json_write_array(&w, NULL);
    json_write_object(&w, NULL);
    json_write_end(&w);
    json_write_object(&w, NULL);
    json_write_array(&w, "a");
    json_write_end(&w);
    json_write_array(&w, "b");
    json_write_u64(&w, NULL, 1);
    json_write_u64(&w, NULL, 2);
    finish_as(&w, "[{},{\"a\":[],\"b\":[1,2]}]");
}

static void names_and_texts_are_escaped(void **state)
{
    struct buf b = {0};
    struct json_writer w = json_write_start(&b);

    (void)state;
    json_write_textf(&w, "\"", "%s\n\t\xc3\xa9", "\\");
    finish_as(&w, "{\"\\\"\":\"\\\\\\n\\u0009\xc3\xa9\"}");
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_kind_of_value),
        cmocka_unit_test(commas_follow_the_nesting),
        cmocka_unit_test(names_and_texts_are_escaped),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
