/* test_reseal_stamp.c: the stamps by which stores agree on a version's bytes.
 *
 * Goal: of two different reseals exactly one wins, and that is the one which
 * has followed the other, whatever the clocks say.
 * Method: examples.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "store/documents/reseal_stamp.h"

static void only_well_formed_stamps_are_read(void **)
{
    static const char *const malformed[] = {
        nullptr, "",   " bypass",    "-1",
        "7x",    "7 ", "7 bypassed", "18446744073709551615"};
    char text[RESEAL_STAMP_TEXT];

    assert_string_equal(reseal_stamp_text(reseal_stamp_parse("7"), text), "7");
    assert_string_equal(reseal_stamp_text(reseal_stamp_parse("7 bypass"), text),
                        "7 bypass");
    for (size_t i = 0; i < sizeof malformed / sizeof malformed[0]; i++) {
        assert_int_equal(reseal_stamp_parse(malformed[i]).time_ms, 0);
    }
}

static void one_of_two_reseals_wins(void **)
{
    const struct reseal_stamp none = {};
    const struct reseal_stamp first = reseal_stamp_next(none, 900, true);
    const struct reseal_stamp by_slow_clock =
        reseal_stamp_next(first, 5, false);

    assert_true(reseal_stamp_wins(first, "a", none, "b"));
    assert_true(reseal_stamp_wins(by_slow_clock, "a", first, "b"));
    assert_false(reseal_stamp_wins(first, "b", by_slow_clock, "a"));
    assert_false(by_slow_clock.bypassed);
    assert_true(reseal_stamp_wins(first, "b", first, "a"));
    assert_false(reseal_stamp_wins(first, "a", first, "b"));
    assert_false(reseal_stamp_wins(first, "a", first, "a"));
    assert_false(reseal_stamp_wins(none, "b", none, "a"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_well_formed_stamps_are_read),
        cmocka_unit_test(one_of_two_reseals_wins),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
