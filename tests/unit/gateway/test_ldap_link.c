/* test_ldap_link.c: which addresses and filters a directory may have.
 *
 * Goal: no password crosses a network unencrypted. Method: tables; nothing
 * connects here (tests/e2e/access/test_directory.py does).
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/err.h"
#include "gateway/signin/ldap_link.h"

static void plain_ldap_is_for_this_machine_only(void **state)
{
    static const struct {
        const char *url;
        bool starttls, good;
    } rows[] = {
        {"ldaps://dc1.example.org", false, true},
        {"ldaps://dc1.example.org:3269/", false, true},
        {"ldap://dc1.example.org", true, true},
        {"ldap://127.0.0.1:3890", false, true},
        {"ldap://[::1]", false, true},
        {"ldap://dc1.example.org", false, false},
        {"ldap://127.0.0.1.example.org", false, false},
        {"ldap://127.0.0.1 ldap://dc1.example.org", false, false},
        {"ldaps://dc1.example.org", true, false},
        {"ldaps://dc1.example.org/dc=org", false, false},
        {"ldaps://", false, false},
        {"ldapi://", false, false},
        {"ldap", false, false},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_int_equal(
            ldap_link_check_url(rows[i].url, rows[i].starttls, NULL),
            rows[i].good ? 0 : ERR_BAD_INPUT);
    }
}

static void malformed_filters_are_noticed(void **state)
{
    (void)state;
    assert_true(ldap_link_is_filter("(&(uid=ann)(!(title=former)))"));
    assert_true(ldap_link_is_filter("(member:1.2.840.113556.1.4.1941:=cn=a)"));
    assert_false(ldap_link_is_filter("(&(uid=ann)"));
    assert_false(ldap_link_is_filter("(uid)"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(plain_ldap_is_for_this_machine_only),
        cmocka_unit_test(malformed_filters_are_noticed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
