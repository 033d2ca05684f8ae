/* test_release.c: the signed line of a release, and the order of versions.
 *
 * Goal: a line has one spelling, versions compare as numbers, and a share is as
 * large as it says. Method: chosen texts, and many names.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/err.h"
#include "fleet/release.h"

#define SUM "00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff"
#define HEAD "godwit-edge-release-1 "

static void a_line_has_one_spelling(void **state)
{
    static const char good[] = HEAD "1.20.3 armhf 77 " SUM " 30aa";
    static const char *const bad[] = {
        "",
        HEAD "1 armhf 77 " SUM,
        HEAD "1 armhf 77 " SUM " 30aa ",
        HEAD "1 armhf 77 " SUM " 30AA",
        HEAD "1 armhf 77 " SUM " 30a",
        HEAD "1 armhf 77 " SUM " " SUM SUM SUM,
        HEAD "1 armhf 077 " SUM " 30aa",
        HEAD "1 armhf 0 " SUM " 30aa",
        HEAD "1 armhf 16777217 " SUM " 30aa",
        HEAD "1 mips 77 " SUM " 30aa",
        HEAD "../1 armhf 77 " SUM " 30aa",
        HEAD "1.000000000000000000000000000000001 armhf 77 " SUM " 30aa",
        "godwit-edge-release-2 1 armhf 77 " SUM " 30aa",
    };
    struct buf line = {0};
    struct release r;

    (void)state;
    assert_int_equal(release_parse(good, &r, NULL), 0);
    assert_int_equal(r.size, 77);
    release_statement(&r, &line);
    assert_string_equal((char *)line.data, HEAD "1.20.3 armhf 77 " SUM);
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        assert_int_equal(release_parse(bad[i], &r, NULL), ERR_BAD_INPUT);
    }
    buf_free(&line);
}

static void versions_compare_as_numbers(void **state)
{
    static const char *const rising[] = {"",    "0",    "0.0.0.1", "0.1.0",
                                         "0.9", "0.10", "1",       "1.0.1"};

    (void)state;
    for (size_t i = 0; i < sizeof rising / sizeof rising[0]; i++) {
        for (size_t j = 0; j < sizeof rising / sizeof rising[0]; j++) {
            assert_int_equal(release_is_newer(rising[i], rising[j]), i > j);
        }
    }
    assert_false(release_is_newer("1.0", "1"));
    assert_false(release_version_ok("1."));
    assert_false(release_version_ok("1.2.3.4.5"));
}

static void the_processor_is_read_from_the_program(void **state)
{
    uint8_t elf[20] = {0x7f, 'E', 'L', 'F', 2, 1, [18] = 183};

    (void)state;
    assert_string_equal(release_arch_of(elf, sizeof elf), "arm64");
    assert_null(release_arch_of(elf, sizeof elf - 1));
    elf[18] = 40;
    assert_null(release_arch_of(elf, sizeof elf));
    elf[4] = 1;
    assert_string_equal(release_arch_of(elf, sizeof elf), "armhf");
}

static void a_share_is_as_large_as_it_says(void **state)
{
    unsigned in = 0;

    (void)state;
    for (int i = 0; i < 5000; i++) {
        char name[16];
        snprintf(name, sizeof name, "cam%d", i);
        assert_false(release_is_in_share(name, 0));
        assert_true(release_is_in_share(name, 100));
        in += release_is_in_share(name, 10);
    }
    assert_in_range(in, 430, 570);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_line_has_one_spelling),
        cmocka_unit_test(versions_compare_as_numbers),
        cmocka_unit_test(the_processor_is_read_from_the_program),
        cmocka_unit_test(a_share_is_as_large_as_it_says),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
