/* test_apply_account.c: the records of accounts' names.
 *
 * Goal: a failed creation cannot change an account; the command's bytes stay
 * what they are.
 * Method: commands on a database in memory.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/files/fs.h"
#include "meta/db/query.h"
#include "meta/tables/users/command_account.h"
#include "meta/tables/users/command_user.h"
#include "tests/lib/apply_base.h"

#define GOLDEN "tests/golden/commands/account-v9.bin"

/* Returns the epoch that the name has afterwards. */
static uint64_t propose(struct base *b, uint64_t epoch,
                        enum command_account_mode mode, int status)
{
    const struct meta_account account = {META_ACCOUNT_TENANT, epoch};

    COMMAND(&b->command, ACCOUNT_TERMS, .name = bytes_of("ann"),
            .kind = account.kind, .epoch = account.epoch, .mode = mode);
    assert_int_equal(go(b), status);
    assert_int_equal(sql_number(&b->db, NULL, &epoch,
                                SQL("SELECT epoch FROM account_terms")),
                     0);
    return epoch;
}

static void each_mode_changes_only_what_it_may(void **state)
{
    struct base b;

    (void)state;
    base_init(&b);
    assert_int_equal(propose(&b, 1, COMMAND_ACCOUNT_KEEP, 0), 1);
    assert_int_equal(propose(&b, 2, COMMAND_ACCOUNT_KEEP, 0), 1);
    assert_int_equal(propose(&b, 3, COMMAND_ACCOUNT_NEW, 0), 3);
    COMMAND(&b.command, USER_PUT, .name = bytes_of("ann"),
            .mode = COMMAND_PUT_CREATE, .time_ms = 1);
    assert_int_equal(go(&b), 0);
    assert_int_equal(propose(&b, 4, COMMAND_ACCOUNT_NEW, ERR_EXISTS), 3);
    assert_int_equal(propose(&b, 5, COMMAND_ACCOUNT_SET, 0), 5);
    base_close(&b);
}

static void the_golden_file_is_written_and_read_the_same(void **state)
{
    const struct meta_account account = {META_ACCOUNT_COLLEAGUE, 7};
    struct buf one = {0}, have = {0};
    struct command c;

    (void)state;
    COMMAND(&one, ACCOUNT_TERMS, .name = bytes_of("ann"), .kind = account.kind,
            .epoch = account.epoch, .mode = COMMAND_ACCOUNT_NEW);
    if (getenv("GOLDEN_WRITE") != NULL) {
        assert_int_equal(fs_write(GOLDEN, one.data, one.len, 0644, NULL), 0);
    }
    assert_int_equal(fs_read(GOLDEN, 1 << 20, &have, NULL), 0);
    assert_int_equal(have.len, one.len);
    assert_memory_equal(have.data, one.data, one.len);
    assert_int_equal(command_decode(have.data, have.len, &c, NULL), 0);
    assert_int_equal(command_decode(have.data, have.len - 1, &c, NULL),
                     ERR_BAD_INPUT);
    buf_free(&one);
    buf_free(&have);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_mode_changes_only_what_it_may),
        cmocka_unit_test(the_golden_file_is_written_and_read_the_same),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
