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

#include "base/files/fs.h"
#include "base/wire.h"
#include "meta/format.h"
#include "meta/tables/users/command_user.h"
#include "tests/lib/apply_base.h"

#define GOLDEN "tests/golden/commands/key-v7.bin"
#define TERMS(text) (&(struct buf){(uint8_t *)(text), strlen(text), 0})
#define ROWS "SELECT count(*) FROM key_terms"

static void begin(struct base *b)
{
    base_init(b);
    COMMAND(&b->command, USER_PUT, .name = bytes_of("ann"),
            .mode = COMMAND_PUT_CREATE, .time_ms = 1);
    assert_int_equal(go(b), 0);
}

static int create(struct base *b, const char *user, const char *key)
{
    COMMAND(&b->command, KEY_SET, .user = bytes_of(user),
            .access_key = bytes_of(key), .create = true,
            .secret = bytes_of("secret-1"), .terms = bytes_of_buf(TERMS("one")),
            .time_ms = 2);
    return go(b);
}

static int change(struct base *b, const char *user, const char *secret,
                  const char *read)
{
    COMMAND(&b->command, KEY_SET, .user = bytes_of(user),
            .access_key = bytes_of("KEY"),
            .secret = bytes_of(secret != NULL ? secret : ""),
            .terms = bytes_of_buf(TERMS("other")), .read = bytes_of(read),
            .time_ms = 3);
    return go(b);
}

static int use(struct base *b, const char *key, uint64_t time_ms)
{
    COMMAND(&b->command, KEY_USED, .access_key = bytes_of(key),
            .service = bytes_of("s3"), .time_ms = time_ms);
    return go(b);
}

static void a_key_needs_a_user_or_root(void **state)
{
    struct base b;

    (void)state;
    begin(&b);
    assert_int_equal(create(&b, "bob", "KEY"), ERR_NOT_FOUND);
    assert_int_equal(create(&b, META_ROOT_USER, "KEY"), 0);
    assert_int_equal(create(&b, "ann", "KEY"), ERR_EXISTS);
    assert_int_equal(number(&b, ROWS), 1);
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
    COMMAND(&b.command, KEY_REMOVE, .access_key = bytes_of("KEY"));
    assert_int_equal(go(&b), 0);
    assert_int_equal(number(&b, ROWS), 1);
    COMMAND(&b.command, USER_REMOVE, .name = bytes_of("ann"));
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
    assert_int_equal(c.format, 7);
    put_blob(all, one->data, one->len);
    buf_clear(one);
}

static void the_commands_keep_their_bytes_and_wait_for_all_servers(void **state)
{
    struct buf one = {0}, all = {0}, golden = {0};

    (void)state;
    COMMAND(&one, KEY_SET, .user = bytes_of("ann"),
            .access_key = bytes_of("KEY"), .create = true,
            .secret = bytes_of("secret-1"), .terms = bytes_of_buf(TERMS("{}")),
            .time_ms = 2);
    add_sample(&one, &all);
    COMMAND(&one, KEY_SET, .user = bytes_of("ann"),
            .access_key = bytes_of("KEY"), .secret = bytes_of(""),
            .terms = bytes_of_buf(TERMS("")), .read = bytes_of("{}"),
            .time_ms = 3);
    add_sample(&one, &all);
    COMMAND(&one, KEY_USED, .access_key = bytes_of("KEY"),
            .service = bytes_of("s3"), .time_ms = 4);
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
    COMMAND(&b.command, USER_PUT, .name = bytes_of("ann"),
            .mode = COMMAND_PUT_CREATE, .policy = bytes_of("q"), .time_ms = 1);
    assert_int_equal(go(&b), 0);
    COMMAND(&b.command, USER_REMOVE_IF, .name = bytes_of("ann"),
            .read = bytes_of("p"));
    assert_int_equal(b.command.data[0], 132);
    assert_memory_equal(b.command.data + b.command.len - (sizeof bytes - 1),
                        bytes, sizeof bytes - 1);
    assert_int_equal(command_decode(b.command.data, b.command.len, &c, NULL),
                     0);
    assert_int_equal(c.format, 8);
    assert_int_equal(go(&b), ERR_PRECONDITION);
    COMMAND(&b.command, USER_REMOVE_IF, .name = bytes_of("ann"),
            .read = bytes_of("q"));
    assert_int_equal(go(&b), 0);
    COMMAND(&b.command, USER_REMOVE_IF, .name = bytes_of("ann"),
            .read = bytes_of("q"));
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
