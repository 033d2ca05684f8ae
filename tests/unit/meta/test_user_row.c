/* test_user_row.c: which names belong to accounts.
 *
 * Method: one name of each form.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "meta/tables/users/command_user.h"
#include "meta/tables/users/user_row.h"

static void only_a_name_without_a_slash_is_an_accounts(void **state)
{
    static const struct {
        const char *row, *within;
    } rows[] = {{"shop/ann", "ann"},
                {"/ann", "ann"},
                {"shop/role:ci", "role:ci"},
                {"/person:corp:a/b", "person:corp:a/b"},
                {META_ROOT_USER, ""}};

    (void)state;
    assert_true(user_row_is_account("shop"));
    assert_null(user_row_within("shop"));
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_false(user_row_is_account(rows[i].row));
        assert_string_equal(user_row_within(rows[i].row), rows[i].within);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_name_without_a_slash_is_an_accounts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
