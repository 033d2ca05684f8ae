/* test_parcel_sources.c: what the sources of a parcel may set.
 *
 * Goal: they replace only the settings that they name, delete no watched file
 * unless they say so, and travel as a file that older agents accept.
 * Method: texts, and the settings or the reason that they give.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/err.h"
#include "fleet/parcel.h"
#include "fleet/parcel_sources.h"

static void assert_sets(const char *text, const char *expected)
{
    [[gnu::cleanup(parcel_sources_free)]] struct parcel_sources s = {};
    [[gnu::cleanup(buf_free)]] struct buf got = {};

    assert_int_equal(parcel_sources_read(text, strlen(text), &s, nullptr), 0);
    buf_str(&got, ">");
    for (size_t i = 0; s.keys[i] != nullptr; i++) {
        buf_printf(&got, " %s", s.keys[i]);
        for (size_t v = 0; v < s.values[i].count; v++) {
            buf_printf(&got, ":%s", s.values[i].items[v]);
        }
    }
    assert_string_equal((const char *)got.data, expected);
}

static void only_the_named_settings_are_replaced(void **state)
{
    (void)state;
    assert_sets("# nothing\n", ">");
    assert_sets("mqtt-topic = a/#\r\nmqtt-topic = \"#\"", "> mqtt-topic:a/#:#");
    assert_sets("lines-wait = 1m\ntail = none\n", "> tail lines-wait:1m");
}

static void folders_bring_all_their_options_and_keep_their_files(void **state)
{
    (void)state;
    assert_sets("watch = cam=/a",
                "> watch:cam=/a watch-leave:yes watch-drop watch-subfolders "
                "watch-latest");
    assert_sets("watch = /a\nwatch-leave = no\nwatch-drop = on",
                "> watch:/a watch-leave:no watch-drop:on watch-subfolders "
                "watch-latest");
}

static void everything_else_is_refused(void **state)
{
    static const char *const cases[][2] = {
        {"update-key = gwu1.00", "unknown setting update-key"},
        {"recipient = age1", "unknown setting recipient"},
        {"config = /etc/other", "unknown setting config"},
        {"command = a=reboot", "unknown setting command"},
        {"mqtt = mqtt://host", "unknown setting mqtt"},
        {"mqtt-topic = #", "has no value"},
        {"watch = spool", "must be absolute"},
        {"tail = app=app.log", "must be absolute"},
        {"tail = none\ntail = a=/a", "given twice"},
        {"watch = /a\nwatch-leave = yes\nwatch-leave = no", "given twice"},
        {"watch = /a\nwatch-leave = none", "not true or false"},
        {"watch = /a\nwatch-drop = yes", "needs watch-leave = no"},
        {"watch-subfolders = yes", "needs the folders too"},
        {"lines-wait = soon", "is not a time"},
        {"tail = a=/\xff", "must be a text"}};

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        [[gnu::cleanup(parcel_sources_free)]] struct parcel_sources s = {};
        struct err err = {};

        assert_int_equal(
            parcel_sources_read(cases[i][0], strlen(cases[i][0]), &s, &err),
            ERR_BAD_INPUT);
        assert_non_null(strstr(err.text, cases[i][1]));
    }
}

#define HASH(c) c c c c c c c c
#define FILE_LINE(digit, rest) "file " HASH(HASH(digit)) " " rest "\n"

static void a_parcel_lists_them_among_its_files(void **state)
{
    static const char statement[] = "godwit-edge-parcel-1 1 b/\n" FILE_LINE(
        "1", "1 .a") FILE_LINE("2", "20 .godwit-sources") FILE_LINE("3", "3 z");
    [[gnu::cleanup(buf_free)]] struct buf text = {}, again = {};
    [[gnu::cleanup(parcel_free)]] struct parcel p = {};

    (void)state;
    buf_printf(&text, "%ssignature 00\n", statement);
    assert_int_equal(parcel_parse(text.data, text.len, &p, nullptr), 0);
    assert_int_equal(p.file_count, 2);
    assert_int_equal(p.bytes, 4);
    assert_int_equal(p.sources.size, 20);
    assert_ptr_equal(parcel_find(&p, HASH(HASH("2"))), &p.sources);
    parcel_statement(&p, &again);
    assert_string_equal((const char *)again.data, statement);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_named_settings_are_replaced),
        cmocka_unit_test(folders_bring_all_their_options_and_keep_their_files),
        cmocka_unit_test(everything_else_is_refused),
        cmocka_unit_test(a_parcel_lists_them_among_its_files),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
