/* test_dn.c: the canonical form of distinguished names.
 *
 * Goal: all spellings of a DN are equal, and different DNs never are (M5).
 * Method: tables of pairs.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "gateway/signin/dn.h"

static int compare(const char *a, const char *b)
{
    char *one = dn_canonical(a), *two = dn_canonical(b), *again;
    int order;

    assert_non_null(one);
    assert_non_null(two);
    again = dn_canonical(one);
    assert_string_equal(again, one);
    order = strcmp(one, two);
    free(one);
    free(two);
    free(again);
    return order;
}

static void spellings_are_equal(void **state)
{
    static const char *const pairs[][2] = {
        {"cn=ann,dc=org", "CN=Ann, DC=ORG"},
        {"cn=ann lee,dc=org", " cn = Ann   Lee , dc=org"},
        {"cn=ann,dc=org", "2.5.4.3=ann;domainComponent=org"},
        {"cn=Lee\\, Ann,dc=org", "cn=lee\\2C ann,dc=org"},
        {"cn=Lee\\, Ann,dc=org", "cn=\"Lee, Ann\",dc=org"},
        {"cn=a+uid=b,dc=org", "uid=B+cn=A,dc=org"},
        {"cn=MÜLLER", "cn=m\\C3\\BCller"},
        {"cn=müller", "cn=Mu\xcc\x88ller"},
        {"cn=ИВАН,ou=東京", "cn=иван,ou=東京"},
        {"cn=\xf0\x90\x90\x80", "cn=\xf0\x90\x90\xa8"}, /* Deseret */
    };

    (void)state;
    for (size_t i = 0; i < sizeof pairs / sizeof pairs[0]; i++) {
        assert_int_equal(compare(pairs[i][0], pairs[i][1]), 0);
    }
}

static void other_names_differ(void **state)
{
    static const char *const pairs[][2] = {
        {"cn=a,ou=b,dc=org", "cn=a\\,ou\\=b,dc=org"},
        {"cn=a+uid=b", "cn=a\\+uid\\=b"},
        {"cn=a+uid=b", "cn=a,uid=b"},
        {"cn=a\\2c", "cn=a\\5c2c"},
        {"cn=a,ou=b", "ou=b,cn=a"},
        {"cn=ann", "uid=ann"},
        {"cn=ann lee", "cn=annlee"},
        {"cn=müller", "cn=muller"},
        {"cn=admin", "cn=admİn"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof pairs / sizeof pairs[0]; i++) {
        assert_int_not_equal(compare(pairs[i][0], pairs[i][1]), 0);
    }
}

static void what_is_no_dn_is_refused(void **state)
{
    static const char *const texts[] = {"",        "ann",       "cn=a,,dc=org",
                                        "cn=a\\",  "cn=a\\00b", "cn=\\ff",
                                        "cn=#0401"};
    char tall[DN_MAX + 2] = "cn=";

    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        assert_null(dn_canonical(texts[i]));
    }
    memset(tall + 3, 'a', DN_MAX - 2);
    assert_null(dn_canonical(tall));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(spellings_are_equal),
        cmocka_unit_test(other_names_differ),
        cmocka_unit_test(what_is_no_dn_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
