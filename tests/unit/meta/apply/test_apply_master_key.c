/* test_apply_master_key.c: master keys in the catalogue.
 *
 * Goal: numbers of a name follow each other, whoever proposes; a disabled name
 * takes no new ones; another root key wraps all of them or none; what access
 * goes by is told to have changed.
 * Method: commands on a database in memory.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "meta/tables/users/meta_user.h"
#include "tests/lib/apply_base.h"
#include "tests/lib/commands.h"

static int put(struct base *b, const char *name, uint32_t number)
{
    COMMAND(&b->command, MASTER_KEY_PUT, .name = bytes_of(name),
            .number = number, .wrapped = bytes_of("wrapped"), .time_ms = 5);
    return go(b);
}

static int set(struct base *b, const char *name, bool disabled)
{
    COMMAND(&b->command, MASTER_KEY_STATE, .name = bytes_of(name),
            .disabled = disabled);
    return go(b);
}

static void numbers_of_a_name_follow_each_other(void **state)
{
    struct base b;

    (void)state;
    base_init(&b);
    assert_int_equal(put(&b, "s3", 2), ERR_NOT_FOUND);
    assert_int_equal(put(&b, "s3", 1), 0);
    assert_int_equal(put(&b, "s3", 1), ERR_EXISTS);
    assert_int_equal(put(&b, "s3", 3), ERR_NOT_FOUND);
    assert_int_equal(put(&b, "s3", 2), 0);
    assert_int_equal(put(&b, "s3", 1), ERR_EXISTS);
    assert_int_equal(put(&b, "other", 1), 0);
    assert_int_equal(number(&b, "SELECT count(*) FROM master_key"), 3);
    base_close(&b);
}

static void a_disabled_name_takes_no_new_number(void **state)
{
    struct base b;

    (void)state;
    base_init(&b);
    assert_int_equal(set(&b, "k", true), ERR_NOT_FOUND);
    assert_int_equal(put(&b, "k", 1), 0);
    assert_int_equal(put(&b, "k", 2), 0);
    assert_int_equal(put(&b, "l", 1), 0);
    assert_int_equal(set(&b, "k", true), 0);
    assert_int_equal(
        number(&b, "SELECT count(*) FROM master_key WHERE disabled = 1"), 2);
    assert_int_equal(put(&b, "k", 3), ERR_PRECONDITION);
    assert_int_equal(set(&b, "k", false), 0);
    assert_int_equal(put(&b, "k", 3), 0);
    base_close(&b);
}

static void every_change_is_told(void **state)
{
    struct base b;
    uint64_t before;

    (void)state;
    base_init(&b);
    before = b.apply.access_changes;
    assert_int_equal(put(&b, "k", 1), 0);
    assert_int_equal(b.apply.access_changes, before + 1);
    assert_int_equal(put(&b, "k", 1), ERR_EXISTS);
    assert_int_equal(b.apply.access_changes, before + 1);
    assert_int_equal(set(&b, "k", true), 0);
    assert_int_equal(b.apply.access_changes, before + 2);
    base_close(&b);
}

static const uint8_t old_mark[META_ROOT_MARK] = "oldmark";
static const uint8_t new_mark[META_ROOT_MARK] = "newmark";

/* All @count numbers of "k" wrapped by the root key of @to. */
static int change(struct base *b, const uint8_t *from, const uint8_t *to,
                  uint32_t count, uint64_t revision)
{
    struct command_rewrapped keys[4];

    for (uint32_t i = 0; i < count; i++) {
        keys[i] =
            (struct command_rewrapped){.name = BYTES("k"),
                                       .number = i + 1,
                                       .wrapped = bytes_at(to, META_ROOT_MARK)};
    }
    COMMAND(&b->command, ROOT_KEY, .from = from, .to = to, .revision = revision,
            .keys = COMMAND_LIST(keys, count), .time_ms = 9);
    return go(b);
}

static int put_by(struct base *b, const uint8_t *mark, uint32_t number)
{
    COMMAND(&b->command, MASTER_KEY_PUT, .name = bytes_of("k"),
            .number = number, .wrapped = bytes_at(mark, META_ROOT_MARK),
            .time_ms = 5);
    return go(b);
}

static void another_root_key_wraps_all_or_nothing(void **state)
{
    struct base b;

    (void)state;
    base_init(&b);
    assert_int_equal(put(&b, "k", 1), 0); /* of before there were marks */
    assert_int_equal(put_by(&b, old_mark, 2), 0);
    assert_int_equal(change(&b, old_mark, new_mark, 1, 0), ERR_PRECONDITION);
    assert_int_equal(change(&b, old_mark, new_mark, 3, 0), ERR_PRECONDITION);
    assert_int_equal(number(&b, "SELECT count(*) FROM root_key"), 0);
    assert_int_equal(b.apply.erased, 0);
    assert_int_equal(change(&b, old_mark, new_mark, 2, 0), 0);
    assert_int_equal(number(&b,
                            "SELECT count(*) FROM master_key"
                            " WHERE wrapped = x'6e65776d61726b00'"),
                     2);
    assert_int_equal(b.apply.erased, b.next - 1); /* traces go */
    assert_int_equal(number(&b, "SELECT entry FROM root_key"), b.next - 1);
    /* Who has not heard of it adds nothing that the new one does not open. */
    assert_int_equal(put_by(&b, old_mark, 3), ERR_MISMATCH);
    assert_int_equal(put(&b, "k", 3), ERR_MISMATCH);
    assert_int_equal(put_by(&b, new_mark, 3), 0);
    assert_int_equal(change(&b, old_mark, new_mark, 3, 0), ERR_PRECONDITION);
    assert_int_equal(change(&b, new_mark, old_mark, 3, 0), 0);
    base_close(&b);
}

static void a_server_that_came_meanwhile_stops_the_change(void **state)
{
    static const uint8_t id[META_FINGERPRINT] = "id";
    struct command_server server = {.name = BYTES("a"),
                                    .address = BYTES("127.0.0.1:1"),
                                    .endpoint = BYTES(""),
                                    .zone = BYTES("z"),
                                    .roles = META_SERVER_ROLES,
                                    .fingerprint = id,
                                    .format = 1};
    struct base b;
    uint64_t revision;

    (void)state;
    base_init(&b);
    assert_int_equal(put(&b, "k", 1), 0);
    COMMAND(&b.command, CLUSTER_INIT, .cluster = id, .server = server,
            .time_ms = 5);
    assert_int_equal(go(&b), 0);
    revision = (uint64_t)number(&b, "SELECT revision FROM cluster");
    assert_int_equal(change(&b, old_mark, new_mark, 1, revision - 1),
                     ERR_PRECONDITION);
    assert_int_equal(change(&b, old_mark, new_mark, 1, revision), 0);
    base_close(&b);
}

static void there_is_an_end_to_them(void **state)
{
    struct base b;

    (void)state;
    base_init(&b);
    number(&b,
           "INSERT INTO master_key WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL"
           " SELECT i + 1 FROM n WHERE i < 10000)"
           " SELECT 'many', i, 0, 0, x'00' FROM n RETURNING 1");
    assert_int_equal(put(&b, "k", 1), ERR_LIMIT);
    base_close(&b);
}

static void fields_out_of_bounds_are_refused(void **state)
{
    char name[META_MASTER_NAME_MAX + 2];
    struct base b;

    (void)state;
    base_init(&b);
    memset(name, 'a', sizeof name);
    name[sizeof name - 1] = '\0';
    assert_int_equal(put(&b, name, 1), ERR_BAD_INPUT);
    assert_int_equal(put(&b, "", 1), ERR_BAD_INPUT);
    assert_int_equal(put(&b, "k", 0), ERR_BAD_INPUT);
    base_close(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(numbers_of_a_name_follow_each_other),
        cmocka_unit_test(a_disabled_name_takes_no_new_number),
        cmocka_unit_test(every_change_is_told),
        cmocka_unit_test(another_root_key_wraps_all_or_nothing),
        cmocka_unit_test(a_server_that_came_meanwhile_stops_the_change),
        cmocka_unit_test(there_is_an_end_to_them),
        cmocka_unit_test(fields_out_of_bounds_are_refused),
    };

    return cmocka_run_group_tests_name("apply_master_key", tests, NULL, NULL);
}
