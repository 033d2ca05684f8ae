/* test_apply_group.c: groups of users in the catalogue.
 *
 * Goal: who is in a group is there, and so is the group; a user that ends is in
 * none any more; each change is told to who judges access.
 * Method: commands on a database in memory.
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
#include "tests/lib/apply_base.h"

static int group_put(struct base *b, const char *name, bool create)
{
    COMMAND(&b->command, GROUP_PUT, .name = bytes_of(name),
            .mode = command_put_mode(create), .policy = bytes_of("p"),
            .time_ms = 7);
    return go(b);
}

static int group_remove(struct base *b, const char *name)
{
    COMMAND(&b->command, GROUP_REMOVE, .name = bytes_of(name));
    return go(b);
}

static int member(struct base *b, const char *group, const char *user, bool in)
{
    COMMAND(&b->command, GROUP_MEMBER, .group = bytes_of(group),
            .user = bytes_of(user), .in = in);
    return go(b);
}

static void user(struct base *b, const char *name)
{
    COMMAND(&b->command, USER_PUT, .name = bytes_of(name),
            .mode = COMMAND_PUT_CREATE, .time_ms = 1);
    assert_int_equal(go(b), 0);
}

static uint64_t members(struct base *b)
{
    return number(b, "SELECT count(*) FROM group_member");
}

static void members_are_users_that_are_there(void **state)
{
    struct base b;
    uint64_t before;

    (void)state;
    base_init(&b);
    user(&b, "ann");
    user(&b, "bob");
    assert_int_equal(group_put(&b, "staff", false), ERR_NOT_FOUND);
    assert_int_equal(member(&b, "staff", "ann", true), ERR_NOT_FOUND);
    assert_int_equal(group_put(&b, "staff", true), 0);
    assert_int_equal(group_put(&b, "staff", true), ERR_EXISTS);
    assert_int_equal(group_put(&b, "staff", false), 0);
    assert_int_equal(member(&b, "staff", "eve", true), ERR_NOT_FOUND);
    before = b.apply.access_changes;
    assert_int_equal(member(&b, "staff", "ann", true), 0);
    assert_int_equal(b.apply.access_changes, before + 1);
    assert_int_equal(member(&b, "staff", "ann", true), 0);
    assert_int_equal(b.apply.access_changes, before + 1);
    assert_int_equal(member(&b, "staff", "bob", true), 0);
    assert_int_equal(members(&b), 2);
    assert_int_equal(member(&b, "staff", "ann", false), 0);
    assert_int_equal(member(&b, "staff", "ann", false), ERR_NOT_FOUND);
    COMMAND(&b.command, USER_REMOVE, .name = bytes_of("bob"));
    assert_int_equal(go(&b), 0);
    assert_int_equal(members(&b), 0);
    assert_int_equal(member(&b, "staff", "ann", true), 0);
    assert_int_equal(group_remove(&b, "staff"), 0);
    assert_int_equal(group_remove(&b, "staff"), ERR_NOT_FOUND);
    assert_int_equal(members(&b), 0);
    base_close(&b);
}

static void a_user_is_in_ten_at_most(void **state)
{
    struct base b;

    (void)state;
    base_init(&b);
    user(&b, "ann");
    for (int i = 0; i <= META_GROUPS_OF_USER_MAX; i++) {
        char name[24];
        snprintf(name, sizeof name, "g%d", i);
        assert_int_equal(group_put(&b, name, true), 0);
        assert_int_equal(member(&b, name, "ann", true),
                         i < META_GROUPS_OF_USER_MAX ? 0 : ERR_LIMIT);
    }
    base_close(&b);
}

static int group_rename(struct base *b, const char *name, const char *to)
{
    COMMAND(&b->command, GROUP_RENAME, .name = bytes_of(name),
            .to = bytes_of(to));
    return go(b);
}

static void a_group_takes_its_members_to_another_name(void **state)
{
    struct base b;

    (void)state;
    base_init(&b);
    user(&b, "ann");
    assert_int_equal(group_rename(&b, "g", "h"), ERR_NOT_FOUND);
    assert_int_equal(group_put(&b, "g", true), 0);
    assert_int_equal(group_put(&b, "taken", true), 0);
    assert_int_equal(member(&b, "g", "ann", true), 0);
    assert_int_equal(group_rename(&b, "g", "taken"), ERR_EXISTS);
    assert_int_equal(group_rename(&b, "g", "h"), 0);
    assert_int_equal(member(&b, "h", "ann", false), 0);
    assert_int_equal(group_remove(&b, "g"), ERR_NOT_FOUND);
    base_close(&b);
}

static int group_replace(struct base *b, const char *read, const char *policy)
{
    COMMAND(&b->command, GROUP_PUT, .name = bytes_of("g"),
            .mode = COMMAND_PUT_REPLACE, .read = bytes_of(read),
            .policy = bytes_of(policy), .time_ms = 9);
    return go(b);
}

static void its_policy_is_replaced_if_it_is_what_was_read(void **state)
{
    struct base b;

    (void)state;
    base_init(&b);
    assert_int_equal(group_replace(&b, "p", "q"), ERR_NOT_FOUND);
    assert_int_equal(group_put(&b, "g", true), 0);
    assert_int_equal(group_replace(&b, "x", "q"), ERR_PRECONDITION);
    assert_int_equal(group_replace(&b, "p", "q"), 0);
    assert_int_equal(group_replace(&b, "p", "r"), ERR_PRECONDITION);
    base_close(&b);
}

static void groups_of_an_account_end_with_it(void **state)
{
    struct base b;

    (void)state;
    base_init(&b);
    user(&b, "ann");
    for (size_t i = 0; i < 4; i++) {
        static const char *const names[] = {"ann/g", "anna/g", "/g", "ann"};
        assert_int_equal(group_put(&b, names[i], true), 0);
    }
    COMMAND(&b.command, USER_REMOVE, .name = bytes_of("ann"));
    assert_int_equal(go(&b), 0);
    assert_int_equal(group_remove(&b, "ann/g"), ERR_NOT_FOUND);
    assert_int_equal(number(&b, "SELECT count(*) FROM user_group"), 3);
    base_close(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(members_are_users_that_are_there),
        cmocka_unit_test(a_user_is_in_ten_at_most),
        cmocka_unit_test(a_group_takes_its_members_to_another_name),
        cmocka_unit_test(its_policy_is_replaced_if_it_is_what_was_read),
        cmocka_unit_test(groups_of_an_account_end_with_it),
    };

    return cmocka_run_group_tests_name("apply_group", tests, NULL, NULL);
}
