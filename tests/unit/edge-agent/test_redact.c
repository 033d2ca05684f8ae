/* test_redact.c: members of a JSON object are left out.
 *
 * Goal: those that are named go, by whatever escapes they are written; all else
 * stays as it came; what cannot be judged is refused. Method: pairs by hand.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/settings/config.h"
#include "edge-agent/intake/redact.h"
#include "edge-agent/intake/redact_records.h"

static char gps[] = "gps", owner[] = "a.b \"c\"";
static char *items[] = {gps, owner};
static const struct config_list names = {items, 2};

static int redact(const char *json, size_t len, const struct config_list *list,
                  struct buf *out, struct err *err)
{
    const char *doubt = nullptr;
    int code = redact_json(json, len, &(struct redact_rules){.names = list},
                           out, &doubt, err);

    assert_null(doubt);
    return code;
}

static void named_members_go_and_others_stay_as_they_are(void **state)
{
    static const char *const rows[][2] = {
        {"{\"gps\":1}", "{}"},
        {"{}", "{}"},
        {"{\"a\":1,\"a\":2}", "{\"a\":1,\"a\":2}"},
        {"{\"a\":1,\"g\\u0070s\":2,\"a\":2}", "{\"a\":1,\"a\":2}"},
        {" { \"a\":1, \"b\":2 } ", " { \"a\":1, \"b\":2 } "},
        {"{\"t\": 21.50 ,\"gps\":[1,{\"x\":\"}\"}], \"u\":\"a,b\"}",
         "{\"t\": 21.50 ,\"u\":\"a,b\"}"},
        {"{\"g\\u0070s\":1,\"a\":{\"gps\":2}}", "{\"a\":{}}"},
        {"{\"gps\":1,\"g\\u0070s\":2}", "{}"},
        {"{\"log\":\"\\ud83d\\ude00\\u0000\\/ {\\\"gps\\\":\\\"\\u00e4\\\", "
         "\\\"t\\\":1}\\n\"}",
         "{\"log\":\"\\ud83d\\ude00\\u0000\\/ {\\\"t\\\":1}\\n\"}"},
        {"{\"a.b \\\"c\\\"\":\"\\\\\",\"x\":\"\\\"\"}", "{\"x\":\"\\\"\"}"},
        {"{\"GPS\":1,\"gps \":2,\"gps\":3}", "{\"GPS\":1,\"gps \":2}"},
        {"{\"a\":\"x\\u0000y\",\"gps\":\"\\u0000\"}", "{\"a\":\"x\\u0000y\"}"},
        {"{\"gps\\u0000x\":1,\"gps\":2,\"g\\u0000\":3,\"g\":4}",
         "{\"g\\u0000\":3,\"g\":4}"},
        {"[{\"gps\":1}]", "[{}]"},
        {"\"gps\"", "\"gps\""},
        {"{\"a\":1e5,\"gps\":null,\"b\":true}", "{\"a\":1e5,\"b\":true}"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct buf out = {0};
        struct err err = {{0}};
        assert_int_equal(
            redact(rows[i][0], strlen(rows[i][0]), &names, &out, &err), 0);
        assert_string_equal((char *)out.data, rows[i][1]);
        assert_true(redact_can_read(&out));
        buf_free(&out);
    }
}

static void a_name_with_dots_is_a_path(void **state)
{
    static char short_path[] = "f.gps", long_path[] = "f.a.b";
    static char *paths[] = {short_path, long_path};
    static const char *const rows[][2] = {
        {"{\"gps\":1,\"f\" : {\"gps\":2,\"t\":[ 3 ]}}",
         "{\"gps\":1,\"f\" : {\"t\":[ 3 ]}}"},
        {"{\"f\":1,\"f\":{\"gps\":1},\"f\":[{\"a\":{\"b\":3},\"a\":{"
         "\"b\":4}}]}",
         "{\"f\":1,\"f\":{},\"f\":[{\"a\":{},\"a\":{}}]}"},
        {"{\"f\\u0000\":{\"gps\\u0000\":1}}", "{\"f\\u0000\":{}}"},
        {"{\"f\":[1, {\"gps\":2},[{\"gps\":3}],{}]}", "{\"f\":[1,{},[{}],{}]}"},
        {"{\"f.gps\":1,\"f.a\":{\"b\":2},\"f\":{\"a.b\":3,\"a\":{\"b\":4}}}",
         "{\"f.a\":{},\"f\":{\"a\":{}}}"},
        {"{\"x\":{\"f\":{\"gps\":1}}, \"f\":{\"gp\":1,\"gps2\":2,\"a\":\"b\"}}",
         "{\"x\":{\"f\":{}},\"f\":{\"gp\":1,\"gps2\":2,\"a\":\"b\"}}"},
        {"{\"f\":\"{\\\"gps\\\":1}\",\"g\":\"{\\\"gps\\\":2}\"}",
         "{\"f\":\"{}\",\"g\":\"{\\\"gps\\\":2}\"}"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct buf out = {0};

        assert_int_equal(redact(rows[i][0], strlen(rows[i][0]),
                                &(struct config_list){paths, 2}, &out, NULL),
                         0);
        assert_string_equal((char *)out.data, rows[i][1]);
        buf_free(&out);
    }
}

static void what_cannot_be_judged_is_refused(void **state)
{
    static const char *const rows[] = {"",
                                       "{",
                                       "{\"gps\":1",
                                       "{gps:1}",
                                       "{\"gps\":1}{\"gps\":2}",
                                       "{\"a\":\"\xff\"}"};
    char deep[200];
    struct err err = {{0}};
    struct buf out = {0};

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_int_equal(redact(rows[i], strlen(rows[i]), &names, &out, &err),
                         ERR_BAD_INPUT);
    }
    memset(deep, '[', 100);
    memset(deep + 100, ']', 100);
    assert_int_equal(redact(deep, 200, &names, &out, &err), ERR_LIMIT);
    assert_int_equal(out.len, 0);
}

static void json_is_known_by_its_type(void **state)
{
    static const char *const yes[] = {"application/json",
                                      "Application/JSON; charset=utf-8",
                                      "application/geo+json",
                                      "application/ld+json;x",
                                      "text/json",
                                      "application/jsonl",
                                      "application/json-seq",
                                      "application/x-ndjson",
                                      "application/geo+json-seq",
                                      "application/x-jsonlines"};
    static const char *const no[] = {"text/plain; a=b/json",
                                     "application/ubjson",
                                     "x-",
                                     "application/+jsonx",
                                     "",
                                     "application/"};

    (void)state;
    for (size_t i = 0; i < sizeof yes / sizeof yes[0]; i++) {
        assert_true(redact_is_json(yes[i]));
    }
    for (size_t i = 0; i < sizeof no / sizeof no[0]; i++) {
        assert_false(redact_is_json(no[i]));
    }
    assert_false(redact_is_json(NULL));
}

/* Gives the result for @text in runs of @run bytes: "refused", or the output
 * with a '?' before it if something was copied unchecked. */
static void stream(const char *text, size_t run, enum redact_unreadable mode,
                   struct buf *result)
{
    const struct redact_rules rules = {.names = &names, .unreadable = mode};
    struct redact_records *r = redact_records_new(&rules, false);
    struct buf out = {0};
    size_t len = strlen(text);
    int code = 0;

    for (size_t at = 0; code == 0 && at < len; at += run) {
        code = redact_records_update(
            r, text + at, len - at < run ? len - at : run, &out, NULL);
    }
    code = code == 0 ? redact_records_final(r, &out, NULL) : code;
    buf_char(&out, '\0');
    buf_clear(result);
    buf_printf(result, "%s%s",
               code == 0 && redact_records_unchecked(r) ? "?" : "",
               code == 0 ? (char *)out.data : "refused");
    buf_free(&out);
    redact_records_free(r);
}

static void records_are_found_wherever_the_stream_is_cut(void **state)
{
    static const char *const rows[][2] = {
        {"", ""},
        {"21.5", "21.5"},
        {"{\"gps\":1,\"t\":\"}\\\"\"}\n", "{\"t\":\"}\\\"\"}\n"},
        {"{\"gps\":1}\r\n{\"a\": 2}{\"gps\":[3]}", "{}\r\n{\"a\": 2}{}"},
        {"[{\"gps\":1}, 2,\"{\",[{\"gps\":3}],null]",
         "[{}, 2,\"{\",[{}],null]"},
        {"\xef\xbb\xbf{\"gps\":1}", "\xef\xbb\xbf{}"},
        {"\x1e{\"gps\":1}\n", "\x1e{}\n"},
    };
    struct buf result = {0};

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        for (size_t run = 1; run < 50; run++) {
            stream(rows[i][0], run, REDACT_REFUSE, &result);
            assert_string_equal((char *)result.data, rows[i][1]);
        }
    }
    buf_free(&result);
}

static void json_in_utf16_or_utf32_is_refused(void **state)
{
#define ROW(bytes, code)              \
    {                                 \
        bytes, sizeof bytes - 1, code \
    }
    static const struct {
        const char *bytes;
        size_t len;
        int code;
    } rows[] = {
        ROW("\xff\xfe{\0\"\0g\0", ERR_BAD_INPUT),
        ROW("\xfe\xff\0[\0{\0\n\0\"\0g", ERR_BAD_INPUT),
        ROW("\0\0\0{\0\0\0\"", ERR_BAD_INPUT),
        ROW("\xff\xfet\0{\0\"\0", 0),
        ROW("\0\0\0 ftyp{\"", 0),
        ROW("\0\0\0\"ftyp", 0),
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct redact_rules rules = {.names = &names};
        struct redact_records *r = redact_records_new(&rules, false);
        struct buf out = {0};
        int code = 0;
        for (size_t at = 0; code == 0 && at < rows[i].len; at++) {
            code = redact_records_update(r, rows[i].bytes + at, 1, &out, NULL);
        }
        assert_int_equal(code, rows[i].code);
        buf_free(&out);
        redact_records_free(r);
    }
}

static void unreadable_content_is_refused_or_flagged(void **state)
{
    /* The input, and the results of REDACT_REFUSE_JSON and REDACT_COPY. */
    static const char *const rows[][3] = {
        {"\xff\xd8 image", "?\xff\xd8 image", "?\xff\xd8 image"},
        {"[10:15] gps=1", "?[10:15] gps=1", "?[10:15] gps=1"},
        {"{\x01}x", "?{\x01}x", "?{\x01}x"},
        {"time,gps\n", "?time,gps\n", "?time,gps\n"},
        {"{ \"gps\":1", "refused", "?{ \"gps\":1"},
        {"09:00 x \"gps\": 1", "refused", "?09:00 x \"gps\": 1"},
        {"{\"s\":\"\\\"gps\\\":1\"}", "refused", "?{\"s\":\"\\\"gps\\\":1\"}"},
        {"[{\"gps\":1}", "refused", "?[{}"},
        {"{\"gps\":1} x", "refused", "?{} x"},
        {"{\"a\":}\n{\"gps\":1}", "refused", "?{\"a\":}\n{}"},
    };
    struct buf result = {0};

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        for (size_t run = 1; run < 20; run++) {
            stream(rows[i][0], run, REDACT_REFUSE, &result);
            assert_string_equal((char *)result.data, "refused");
            stream(rows[i][0], run, REDACT_REFUSE_JSON, &result);
            assert_string_equal((char *)result.data, rows[i][1]);
            stream(rows[i][0], run, REDACT_COPY, &result);
            assert_string_equal((char *)result.data, rows[i][2]);
        }
    }
    buf_free(&result);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(named_members_go_and_others_stay_as_they_are),
        cmocka_unit_test(a_name_with_dots_is_a_path),
        cmocka_unit_test(what_cannot_be_judged_is_refused),
        cmocka_unit_test(records_are_found_wherever_the_stream_is_cut),
        cmocka_unit_test(json_in_utf16_or_utf32_is_refused),
        cmocka_unit_test(unreadable_content_is_refused_or_flagged),
        cmocka_unit_test(json_is_known_by_its_type),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
