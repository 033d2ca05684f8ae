/* test_apply_user.c: users and access keys in the catalogue.
 *
 * Goal: a user is made once and ends with its keys, but not while it owns
 * buckets; a key is one user's; what access goes by is told to have changed.
 * Method: commands on a database in memory.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "meta/tables/buckets/command_bucket.h"
#include "meta/tables/objects/command_object.h"
#include "meta/tables/users/command_user.h"
#include "tests/lib/apply_base.h"

static int user_put(struct base *b, const char *name, bool create)
{
    COMMAND(&b->command, USER_PUT, .name = bytes_of(name),
            .mode = command_put_mode(create), .policy = bytes_of("p"),
            .time_ms = 7);
    return go(b);
}

static int user_remove(struct base *b, const char *name)
{
    COMMAND(&b->command, USER_REMOVE, .name = bytes_of(name));
    return go(b);
}

static int key_put(struct base *b, const char *user, const char *key)
{
    COMMAND(&b->command, KEY_PUT, .user = bytes_of(user),
            .access_key = bytes_of(key), .secret = bytes_of("secret-secret"),
            .time_ms = 8);
    return go(b);
}

static int key_remove(struct base *b, const char *key)
{
    COMMAND(&b->command, KEY_REMOVE, .access_key = bytes_of(key));
    return go(b);
}

static void a_user_is_made_once_and_ends_with_its_keys(void **state)
{
    struct base b;

    (void)state;
    base_init(&b);
    assert_int_equal(user_put(&b, "u", false), ERR_NOT_FOUND);
    assert_int_equal(key_put(&b, "u", "KEY1"), ERR_NOT_FOUND);
    assert_int_equal(user_put(&b, "u", true), 0);
    assert_int_equal(user_put(&b, "u", true), ERR_EXISTS);
    assert_int_equal(user_put(&b, "u", false), 0);
    assert_int_equal(user_put(&b, "v", true), 0);
    assert_int_equal(key_put(&b, "u", "KEY1"), 0);
    assert_int_equal(key_put(&b, "u", "KEY2"), 0);
    assert_int_equal(key_put(&b, "v", "KEY1"), ERR_EXISTS);
    assert_int_equal(key_remove(&b, "KEY2"), 0);
    assert_int_equal(key_remove(&b, "KEY2"), ERR_NOT_FOUND);
    assert_int_equal(number(&b, "SELECT count(*) FROM access_key"), 1);
    assert_int_equal(user_remove(&b, "u"), 0);
    assert_int_equal(user_remove(&b, "u"), ERR_NOT_FOUND);
    assert_int_equal(number(&b, "SELECT count(*) FROM access_key"), 0);
    assert_int_equal(number(&b, "SELECT count(*) FROM user"), 1);
    base_close(&b);
}

static void who_owns_buckets_stays(void **state)
{
    struct base b;

    (void)state;
    base_init(&b);
    assert_int_equal(user_put(&b, "u", true), 0);
    COMMAND(&b.command, BUCKET_CREATE, .bucket = bytes_of("b"),
            .owner = bytes_of("u"), .time_ms = 1);
    assert_int_equal(go(&b), 0);
    assert_int_equal(user_remove(&b, "u"), ERR_PRECONDITION);
    COMMAND(&b.command, BUCKET_DELETE, .bucket = bytes_of("b"));
    assert_int_equal(go(&b), 0);
    assert_int_equal(user_remove(&b, "u"), 0);
    base_close(&b);
}

static int user_replace(struct base *b, const char *name, const char *read,
                        const char *policy)
{
    COMMAND(&b->command, USER_PUT, .name = bytes_of(name),
            .mode = COMMAND_PUT_REPLACE, .read = bytes_of(read),
            .policy = bytes_of(policy), .time_ms = 9);
    return go(b);
}

static void a_policy_is_replaced_if_it_is_what_was_read(void **state)
{
    struct base b;

    (void)state;
    base_init(&b);
    assert_int_equal(user_replace(&b, "u", "p", "q"), ERR_NOT_FOUND);
    assert_int_equal(user_put(&b, "u", true), 0);
    assert_int_equal(user_replace(&b, "u", "", "q"), ERR_PRECONDITION);
    assert_int_equal(user_replace(&b, "u", "x", "q"), ERR_PRECONDITION);
    assert_int_equal(user_replace(&b, "u", "p", "q"), 0);
    assert_int_equal(user_replace(&b, "u", "p", "r"), ERR_PRECONDITION);
    assert_int_equal(user_replace(&b, "u", "q", ""), 0);
    assert_int_equal(user_replace(&b, "u", "", "r"), 0);
    assert_int_equal(
        number(&b, "SELECT count(*) FROM user WHERE policy = x'72'"), 1);
    base_close(&b);
}

static int user_rename(struct base *b, const char *name, const char *to)
{
    COMMAND(&b->command, USER_RENAME, .name = bytes_of(name),
            .to = bytes_of(to));
    return go(b);
}

static void a_user_takes_its_keys_to_another_name(void **state)
{
    struct base b;

    (void)state;
    base_init(&b);
    assert_int_equal(user_rename(&b, "u", "v"), ERR_NOT_FOUND);
    assert_int_equal(user_put(&b, "u", true), 0);
    assert_int_equal(key_put(&b, "u", "KEY1"), 0);
    assert_int_equal(user_put(&b, "w", true), 0);
    assert_int_equal(user_rename(&b, "u", "w"), ERR_EXISTS);
    assert_int_equal(user_rename(&b, "u", "u"), ERR_EXISTS);
    assert_int_equal(user_rename(&b, "u", "v"), 0);
    assert_int_equal(
        number(&b, "SELECT count(*) FROM access_key WHERE user = 'v'"), 1);
    assert_int_equal(user_remove(&b, "u"), ERR_NOT_FOUND);
    assert_int_equal(user_remove(&b, "v"), 0);
    base_close(&b);
}

static int group_put(struct base *b, const char *name)
{
    COMMAND(&b->command, GROUP_PUT, .name = bytes_of(name),
            .mode = COMMAND_PUT_CREATE, .policy = bytes_of("p"), .time_ms = 7);
    command_add_more(&b->command, 0, &(struct command_more){.alone = true});
    return go(b);
}

static int put_alone(struct base *b, const char *name)
{
    COMMAND(&b->command, USER_PUT, .name = bytes_of(name),
            .mode = COMMAND_PUT_CREATE, .policy = bytes_of("p"), .time_ms = 7);
    command_add_more(&b->command, 0, &(struct command_more){.alone = true});
    return go(b);
}

static int rename_alone(struct base *b, const char *name, const char *to)
{
    COMMAND(&b->command, USER_RENAME, .name = bytes_of(name),
            .to = bytes_of(to));
    command_add_more(&b->command, 0, &(struct command_more){.alone = true});
    return go(b);
}

static void a_name_is_one_whatever_its_case(void **state)
{
    struct base b;

    (void)state;
    base_init(&b);
    assert_int_equal(put_alone(&b, "a/heron"), 0);
    assert_int_equal(put_alone(&b, "a/heron"), ERR_EXISTS);
    assert_int_equal(put_alone(&b, "a/Heron"), ERR_EXISTS);
    assert_int_equal(put_alone(&b, "A/Heron"), 0); /* another account */
    assert_int_equal(put_alone(&b, "/HERON"), 0);
    assert_int_equal(put_alone(&b, "a/role:heron"), 0);
    assert_int_equal(group_put(&b, "a/Heron"), 0);
    assert_int_equal(group_put(&b, "a/heron"), ERR_EXISTS);
    assert_int_equal(put_alone(&b, "a/egret"), 0);
    assert_int_equal(rename_alone(&b, "a/egret", "a/HERON"), ERR_EXISTS);
    assert_int_equal(rename_alone(&b, "a/egret", "a/Egret"), 0);
    /* As release 0.1.0 made them: each is found by its own, and may go. */
    assert_int_equal(user_put(&b, "a/HERON", true), 0);
    assert_int_equal(user_put(&b, "a/HERON", false), 0);
    assert_int_equal(rename_alone(&b, "a/HERON", "a/hEron"), ERR_EXISTS);
    assert_int_equal(rename_alone(&b, "a/HERON", "a/ibis"), 0);
    assert_int_equal(user_remove(&b, "a/heron"), 0);
    assert_int_equal(put_alone(&b, "a/Heron"), 0);
    base_close(&b);
}

static void who_has_users_stays(void **state)
{
    struct base b;

    (void)state;
    base_init(&b);
    assert_int_equal(user_put(&b, "u", true), 0);
    assert_int_equal(user_put(&b, "u/v", true), 0);
    assert_int_equal(user_put(&b, "u0", true), 0);
    assert_int_equal(user_remove(&b, "u"), ERR_PRECONDITION);
    assert_int_equal(user_remove(&b, "u/v"), 0);
    assert_int_equal(user_remove(&b, "u"), 0);
    base_close(&b);
}

/* Does the command that was just encoded tell of a change? */
static bool changes(struct base *b)
{
    uint64_t before = b->apply.access_changes;

    go(b);
    return b->apply.access_changes != before;
}

static void what_access_goes_by_tells_that_it_has_changed(void **state)
{
    struct base b;

    (void)state;
    base_init(&b);
    COMMAND(&b.command, USER_PUT, .name = bytes_of("u"),
            .mode = COMMAND_PUT_CREATE, .time_ms = 1);
    assert_true(changes(&b));
    COMMAND(&b.command, KEY_PUT, .user = bytes_of("u"),
            .access_key = bytes_of("KEY"), .secret = bytes_of("secret-secret"),
            .time_ms = 1);
    assert_true(changes(&b));
    COMMAND(&b.command, BUCKET_CREATE, .bucket = bytes_of("b"),
            .owner = bytes_of("u"), .time_ms = 1);
    assert_true(changes(&b));
    COMMAND(&b.command, BUCKET_CONFIG, .bucket = bytes_of("b"),
            .kind = META_CONFIG_POLICY, .value = bytes_of("x"));
    assert_true(changes(&b));
    COMMAND(&b.command, OBJECT_DELETE, .bucket = bytes_of("b"),
            .key = bytes_of("k"), .time_ms = 1);
    assert_false(changes(&b));
    COMMAND(&b.command, BUCKET_DELETE, .bucket = bytes_of("b"));
    assert_true(changes(&b));
    COMMAND(&b.command, KEY_REMOVE, .access_key = bytes_of("KEY"));
    assert_true(changes(&b));
    COMMAND(&b.command, KEY_REMOVE,
            .access_key = bytes_of("KEY")); /* refused */
    assert_false(changes(&b));
    COMMAND(&b.command, USER_REMOVE, .name = bytes_of("u"));
    assert_true(changes(&b));
    base_close(&b);
}

static void root_is_named_once(void **state)
{
    struct base b;

    (void)state;
    base_init(&b);
    COMMAND(&b.command, ROOT_ACCOUNT, .name = bytes_of("OLDKEY"), .time_ms = 7);
    assert_true(changes(&b));
    assert_int_equal(number(&b,
                            "SELECT number FROM account WHERE"
                            " name = 'OLDKEY' AND created = 7"),
                     1);
    COMMAND(&b.command, ROOT_ACCOUNT, .name = bytes_of("NEWKEY"), .time_ms = 8);
    assert_int_equal(go(&b), ERR_EXISTS);
    assert_int_equal(number(&b, "SELECT count(*) FROM account"), 1);
    COMMAND(&b.command, ROOT_ACCOUNT, .name = bytes_of(""), .time_ms = 8);
    assert_int_equal(go(&b), ERR_BAD_INPUT);
    base_close(&b);
}

static void fields_out_of_bounds_are_refused(void **state)
{
    char text[200];
    struct base b;

    (void)state;
    base_init(&b);
    memset(text, 'a', sizeof text);
    text[META_USER_MAX + 1] = '\0';
    assert_int_equal(user_put(&b, text, true), ERR_BAD_INPUT);
    assert_int_equal(user_put(&b, "", true), ERR_BAD_INPUT);
    assert_int_equal(user_put(&b, "u", true), 0);
    assert_int_equal(key_put(&b, "u", "K"), ERR_BAD_INPUT);
    text[META_USER_MAX + 1] = 'a';
    text[META_ACCESS_KEY_MAX + 1] = '\0';
    assert_int_equal(key_put(&b, "u", text), ERR_BAD_INPUT);
    COMMAND(&b.command, KEY_PUT, .user = bytes_of("u"),
            .access_key = bytes_of("KEY"), .secret = bytes_of("short"),
            .time_ms = 1);
    assert_int_equal(go(&b), ERR_BAD_INPUT);
    base_close(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_user_is_made_once_and_ends_with_its_keys),
        cmocka_unit_test(who_owns_buckets_stays),
        cmocka_unit_test(a_name_is_one_whatever_its_case),
        cmocka_unit_test(who_has_users_stays),
        cmocka_unit_test(a_user_takes_its_keys_to_another_name),
        cmocka_unit_test(a_policy_is_replaced_if_it_is_what_was_read),
        cmocka_unit_test(what_access_goes_by_tells_that_it_has_changed),
        cmocka_unit_test(root_is_named_once),
        cmocka_unit_test(fields_out_of_bounds_are_refused),
    };

    return cmocka_run_group_tests_name("apply_user", tests, NULL, NULL);
}
