/* test_peer_release.c: which releases are too old to work with this one.
 *
 * Method: releases that are counted from the program's own, and other texts.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "client/peer_release.h"

static bool refuses(unsigned major, unsigned minor, unsigned patch)
{
    char text[64];

    snprintf(text, sizeof text, "%u.%u.%u", major, minor, patch);
    return peer_release_is_too_old(text);
}

static void only_the_previous_release_may_be_behind(void **)
{
    unsigned major, minor;

    assert_int_equal(sscanf(GODWIT_VERSION, "%u.%u", &major, &minor), 2);
    for (unsigned other = 0; minor > 0 && other < minor + 100; other++) {
        assert_int_equal(refuses(major, other, 0), other + 1 < minor);
        assert_int_equal(refuses(major, other, 99), other + 1 < minor);
    }
    assert_false(refuses(major + 1, 0, 0));
}

static void an_unknown_release_is_not_an_old_one(void **)
{
    static const char *const unknown[] = {
        "",     "next",   "0",       "0.1",     "0.1.",
        ".1.0", "0.-1.0", "0.1.0.0", "0.1.0 x", "0.99999999999999999999.0"};

    assert_true(peer_release_is_too_old("0.1.0"));
    for (size_t i = 0; i < sizeof unknown / sizeof unknown[0]; i++) {
        assert_false(peer_release_is_too_old(unknown[i]));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_previous_release_may_be_behind),
        cmocka_unit_test(an_unknown_release_is_not_an_old_one),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
