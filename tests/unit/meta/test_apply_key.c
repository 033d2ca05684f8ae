/* test_apply_key.c: the terms and the last use of access keys.
 *
 * Goal: terms are stored with their key, change only as they were read, go with
 * their key, and keep older programs from opening the database.
 * Method: commands applied to a database in memory; a golden file.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/fs.h"
#include "base/wire.h"
#include "meta/command/command_user.h"
#include "meta/format.h"
#include "tests/lib/apply_base.h"

#define GOLDEN "tests/golden/commands-key-v7.bin"
#define TERMS(text) (&(struct buf){(uint8_t *)(text), strlen(text), 0})
#define ROWS "SELECT count(*) FROM key_terms"

static void begin(struct base *b)
{
    base_init(b);
    command_user_put(&b->command, "ann", true, "", 0, 1);
    assert_int_equal(go(b), 0);
}

static int create(struct base *b, const char *user, const char *key)
{
    command_key_create(&b->command, user, key, "secret-1", TERMS("one"), 2);
    return go(b);
}

static int change(struct base *b, const char *user, const char *secret,
                  const char *read)
{
    command_key_change(&b->command, user, "KEY", secret, TERMS("other"), read,
                       3);
    return go(b);
}

static int use(struct base *b, const char *key, uint64_t time_ms)
{
    command_key_used(&b->command, key, "s3", time_ms);
    return go(b);
}

static void a_key_needs_a_user_or_root(void **state)
{
    struct base b;

    (void)state;
    begin(&b);
    assert_int_equal(create(&b, "bob", "KEY"), ERR_NOT_FOUND);
    assert_int_equal(number(&b, "PRAGMA user_version") >> 16,
                     META_FORMAT_SINCE);
    assert_int_equal(create(&b, META_ROOT_USER, "KEY"), 0);
    assert_int_equal(create(&b, "ann", "KEY"), ERR_EXISTS);
    assert_int_equal(number(&b, ROWS), 1);
    assert_int_equal(number(&b, "PRAGMA user_version") >> 16,
                     META_FORMAT_KEY_TERMS);
    base_close(&b);
}

static void terms_change_only_as_they_were_read(void **state)
{
    static const char first_secret[] =
        "SELECT secret = 'secret-1' FROM access_key";
    struct base b;

    (void)state;
    begin(&b);
    assert_int_equal(change(&b, "ann", NULL, NULL), ERR_NOT_FOUND);
    assert_int_equal(create(&b, "ann", "KEY"), 0);
    assert_int_equal(change(&b, "bob", "secret-2", "one"), ERR_NOT_FOUND);
    assert_int_equal(change(&b, "ann", "secret-2", NULL), ERR_PRECONDITION);
    assert_int_equal(change(&b, "ann", "short", "one"), ERR_BAD_INPUT);
    assert_int_equal(change(&b, "ann", NULL, "one"), 0);
    assert_int_equal(number(&b, first_secret), 1);
    assert_int_equal(change(&b, "ann", "secret-2", "other"), 0);
    assert_int_equal(number(&b, first_secret), 0);
    base_close(&b);
}

static void the_latest_use_stays_and_goes_with_its_key(void **state)
{
    struct base b;

    (void)state;
    begin(&b);
    assert_int_equal(use(&b, "KEY", 9), ERR_NOT_FOUND);
    assert_int_equal(create(&b, "ann", "KEY"), 0);
    assert_int_equal(use(&b, "KEY", 9), 0);
    assert_int_equal(use(&b, "KEY", 8), 0);
    assert_int_equal(change(&b, "ann", NULL, "one"), 0);
    assert_int_equal(number(&b, "SELECT used FROM key_terms"), 9);
    assert_int_equal(create(&b, "ann", "SECOND"), 0);
    command_key_remove(&b.command, "KEY");
    assert_int_equal(go(&b), 0);
    assert_int_equal(number(&b, ROWS), 1);
    command_user_remove(&b.command, "ann");
    assert_int_equal(go(&b), 0);
    assert_int_equal(number(&b, ROWS), 0);
    base_close(&b);
}

/* Checks the command in @one, and moves it to @all. */
static void add_sample(struct buf *one, struct buf *all)
{
    struct command c;

    assert_int_equal(command_decode(one->data, one->len - 1, &c, NULL),
                     ERR_BAD_INPUT);
    assert_int_equal(command_decode(one->data, one->len, &c, NULL), 0);
    assert_int_equal(format_of_options(&c), 7);
    put_blob(all, one->data, one->len);
    buf_clear(one);
}

static void the_commands_keep_their_bytes_and_wait_for_all_servers(void **state)
{
    struct buf one = {0}, all = {0}, golden = {0};

    (void)state;
    command_key_create(&one, "ann", "KEY", "secret-1", TERMS("{}"), 2);
    add_sample(&one, &all);
    command_key_change(&one, "ann", "KEY", NULL, TERMS(""), "{}", 3);
    add_sample(&one, &all);
    command_key_used(&one, "KEY", "s3", 4);
    add_sample(&one, &all);
    if (getenv("GOLDEN_WRITE") != NULL) {
        assert_int_equal(fs_write(GOLDEN, all.data, all.len, 0644, NULL), 0);
    }
    assert_int_equal(fs_read(GOLDEN, 1 << 20, &golden, NULL), 0);
    assert_int_equal(golden.len, all.len);
    assert_memory_equal(golden.data, all.data, all.len);
    buf_free(&one);
    buf_free(&all);
    buf_free(&golden);
}

static void a_user_is_removed_only_as_it_was_read(void **state)
{
    static const char bytes[] = "\x03\0\0\0ann\x01\0\0\0p";
    struct command c;
    struct base b;

    (void)state;
    base_init(&b);
    command_user_put(&b.command, "ann", true, "q", 1, 1);
    assert_int_equal(go(&b), 0);
    command_user_remove_if(&b.command, "ann", "p", 1);
    assert_int_equal(b.command.data[0], 132);
    assert_memory_equal(b.command.data + b.command.len - (sizeof bytes - 1),
                        bytes, sizeof bytes - 1);
    assert_int_equal(command_decode(b.command.data, b.command.len, &c, NULL),
                     0);
    assert_int_equal(format_of_options(&c), 8);
    assert_int_equal(go(&b), ERR_PRECONDITION);
    command_user_remove_if(&b.command, "ann", "q", 1);
    assert_int_equal(go(&b), 0);
    command_user_remove_if(&b.command, "ann", "q", 1);
    assert_int_equal(go(&b), ERR_NOT_FOUND);
    base_close(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_key_needs_a_user_or_root),
        cmocka_unit_test(a_user_is_removed_only_as_it_was_read),
        cmocka_unit_test(terms_change_only_as_they_were_read),
        cmocka_unit_test(the_latest_use_stays_and_goes_with_its_key),
        cmocka_unit_test(
            the_commands_keep_their_bytes_and_wait_for_all_servers),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
