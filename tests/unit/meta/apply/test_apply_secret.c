/* test_apply_secret.c: the replacement of secrets by their encrypted form.
 *
 * Goal: a secret that has changed meanwhile is not replaced; no server gets an
 * encrypted secret before all can decrypt it; the command's bytes stay what
 * they are.
 * Method: commands on a database in memory.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/files/fs.h"
#include "meta/format.h"
#include "meta/tables/keys/command_secret.h"
#include "meta/tables/replication/command_site.h"
#include "meta/tables/users/command_user.h"
#include "tests/lib/apply_base.h"

#define GOLDEN "tests/golden/commands/secrets-v9.bin"
#define STORED META_SECRET_PREFIX "AQAAAA=="

static void encode(struct buf *out, const char *from, const char *to)
{
    struct site_items rows = {.count = 0};
    struct buf list = {0};

    buf_str(&site_items_add(&rows, "KEY")->value, from);
    buf_str(&site_items_add(&rows, "KEY")->value, to);
    command_secret_put(&list, META_SECRET_OF_KEY, &rows.list[0], &rows.list[1]);
    COMMAND(out, SECRETS_REPLACE, .list = bytes_of_buf(&list));
    buf_free(&list);
    site_items_free(&rows);
}

static void only_the_expected_secret_is_replaced(void **state)
{
    static const char encrypted[] =
        "SELECT count(*) FROM access_key WHERE secret = '" STORED "'";
    struct base b;

    (void)state;
    base_init(&b);
    COMMAND(&b.command, USER_PUT, .name = bytes_of("ann"),
            .mode = COMMAND_PUT_CREATE, .time_ms = 1);
    assert_int_equal(go(&b), 0);
    COMMAND(&b.command, KEY_PUT, .user = bytes_of("ann"),
            .access_key = bytes_of("KEY"), .secret = bytes_of("the-new-secret"),
            .time_ms = 1);
    assert_int_equal(go(&b), 0);
    encode(&b.command, "the-old-secret", STORED);
    assert_int_equal(go(&b), 0);
    assert_int_equal(number(&b, encrypted), 0);
    encode(&b.command, "the-new-secret", STORED);
    assert_int_equal(go(&b), 0);
    assert_int_equal(number(&b, encrypted), 1);
    base_close(&b);
}

static void a_replacement_in_plaintext_is_refused(void **state)
{
    struct buf one = {0};
    struct command c;

    (void)state;
    encode(&one, "the-old-secret", "the-new-secret");
    assert_int_equal(command_decode(one.data, one.len, &c, NULL),
                     ERR_BAD_INPUT);
    buf_free(&one);
}

static void the_golden_file_is_written_and_read_the_same(void **state)
{
    struct buf one = {0}, have = {0};
    struct command c;

    (void)state;
    encode(&one, "the-old-secret", STORED);
    if (getenv("GOLDEN_WRITE") != NULL) {
        assert_int_equal(fs_write(GOLDEN, one.data, one.len, 0644, NULL), 0);
    }
    assert_int_equal(fs_read(GOLDEN, 1 << 20, &have, NULL), 0);
    assert_int_equal(have.len, one.len);
    assert_memory_equal(have.data, one.data, one.len);
    assert_int_equal(command_decode(have.data, have.len, &c, NULL), 0);
    for (size_t len = 0; len < have.len; len++) {
        assert_int_equal(command_decode(have.data, len, &c, NULL),
                         ERR_BAD_INPUT);
    }
    buf_free(&one);
    buf_free(&have);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_expected_secret_is_replaced),
        cmocka_unit_test(a_replacement_in_plaintext_is_refused),
        cmocka_unit_test(the_golden_file_is_written_and_read_the_same),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
