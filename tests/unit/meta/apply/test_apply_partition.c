/* test_apply_partition.c: deleting a bucket that spans partitions.
 *
 * Goal: a command that comes late deletes neither a bucket nor its objects.
 * Method: commands applied to a database in memory, in the order of a race.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/lib/apply_base.h"

#define BUCKETS "SELECT count(*) FROM bucket"

static int shadow(struct base *b, uint64_t revision, uint8_t state)
{
    COMMAND(&b->command, BUCKET_SHADOW, .bucket = bytes_of("bkt"),
            .revision = revision, .state = state);
    return go(b);
}

static void a_late_command_neither_removes_nor_revives_a_shadow(void **state)
{
    struct base b;

    (void)state;
    base_init(&b);
    assert_int_equal(shadow(&b, 5, META_SHADOW_OPEN), 0);
    assert_int_equal(shadow(&b, 4, META_SHADOW_GONE), ERR_PRECONDITION);
    assert_int_equal(number(&b, BUCKETS), 1);
    assert_int_equal(shadow(&b, 6, META_SHADOW_GONE), 0);
    assert_int_equal(shadow(&b, 6, META_SHADOW_GONE), 0);
    assert_int_equal(shadow(&b, 5, META_SHADOW_OPEN), ERR_PRECONDITION);
    assert_int_equal(number(&b, BUCKETS), 0);
    base_close(&b);
}

static void a_shadow_with_an_object_stays(void **state)
{
    struct base b;

    (void)state;
    base_init(&b);
    assert_int_equal(shadow(&b, 1, META_SHADOW_OPEN), 0);
    COMMAND(&b.command, OBJECT_PUT, .bucket = bytes_of("bkt"),
            .key = bytes_of("k"), .etag = bytes_of("e"), .time_ms = 1);
    assert_int_equal(go(&b), 0);
    assert_int_equal(shadow(&b, 2, META_SHADOW_GONE), ERR_BUCKET_NOT_EMPTY);
    assert_int_equal(number(&b, BUCKETS), 1);
    base_close(&b);
}

static void a_closed_bucket_is_not_deleted_without_its_ticket(void **state)
{
    struct base b;

    (void)state;
    base_init(&b);
    COMMAND(&b.command, BUCKET_CREATE, .bucket = bytes_of("bkt"),
            .owner = bytes_of("ann"), .time_ms = 1);
    assert_int_equal(go(&b), 0);
    COMMAND(&b.command, BUCKET_CLOSE, .bucket = bytes_of("bkt"));
    assert_int_equal(go(&b), 0);
    COMMAND(&b.command, BUCKET_DELETE, .bucket = bytes_of("bkt"));
    assert_int_equal(go(&b), ERR_BUSY);
    assert_int_equal(number(&b, BUCKETS), 1);
    base_close(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_late_command_neither_removes_nor_revives_a_shadow),
        cmocka_unit_test(a_shadow_with_an_object_stays),
        cmocka_unit_test(a_closed_bucket_is_not_deleted_without_its_ticket),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
