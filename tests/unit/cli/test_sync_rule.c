/* test_sync_rule.c: what sync takes for unchanged.
 *
 * Goal: times decide only when they are evidence, whatever the clocks show.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/files/sync_rule.h"

#define MS 1000000ull /* in nanoseconds */

static struct sync_entry object(const char *etag, uint64_t time_ms)
{
    return (struct sync_entry){.file = {.size = 5, .regular = true},
                               .etag = (char *)etag,
                               .time_ms = time_ms};
}

static enum sync_verdict upload(struct sync_rule r, uint64_t mtime_ms,
                                uint64_t ctime_ms)
{
    struct sync_entry there = object("a", 100000);
    struct sync_entry file = {.file = {.size = 5,
                                       .regular = true,
                                       .mtime_ns = mtime_ms * MS,
                                       .ctime_ns = ctime_ms * MS}};

    r.direction = COPY_UP;
    return sync_rule_judge(&r, &file, &there);
}

static void only_a_clearly_older_file_is_not_read(void **state)
{
    const struct sync_rule plain = {.checksum = false};

    (void)state;
    assert_int_equal(upload(plain, 97999, 97999), SYNC_SAME);
    assert_int_equal(upload(plain, 98000, 1), SYNC_COMPARE);
    assert_int_equal(upload(plain, 1, 98000), SYNC_COMPARE);
    assert_int_equal(upload((struct sync_rule){.checksum = true}, 1, 1),
                     SYNC_COMPARE);
    assert_int_equal(upload((struct sync_rule){.is_doubted = true}, 1, 1),
                     SYNC_COMPARE);
    assert_int_equal(
        upload((struct sync_rule){.store_ahead_ms = 60000}, 50000, 50000),
        SYNC_COMPARE);
}

static void without_checksums_only_a_newer_multipart_copy_is_trusted(
    void **state)
{
    struct sync_rule r = {.direction = COPY_ACROSS};
    struct sync_entry old = object("a", 1000), other = object("b", 9000);
    struct sync_entry parts = object("c-2", 9000);

    (void)state;
    assert_true(sync_rule_trusts_time(&r, &old, &parts));
    assert_false(sync_rule_trusts_time(&r, &parts, &old));
    assert_false(sync_rule_trusts_time(&r, &old, &other));
    r.checksum = true;
    assert_false(sync_rule_trusts_time(&r, &old, &parts));
}

static void an_object_that_has_left_the_listing_is_not_yet_gone(void **state)
{
    static const struct {
        struct extra_facts facts; /* listed, key, same */
        enum extra_step step;
    } rows[] = {
        {{true, PRESENCE_UNASKED, true}, EXTRA_DELETE},
        {{true, PRESENCE_UNASKED, false}, EXTRA_KEEP_CHANGED},
        {{false, PRESENCE_UNASKED, false}, EXTRA_LOOK},
        {{false, PRESENCE_ABSENT, false}, EXTRA_GONE},
        {{false, PRESENCE_PRESENT, true}, EXTRA_DELETE},
        {{false, PRESENCE_PRESENT, false}, EXTRA_KEEP_CHANGED},
        {{false, PRESENCE_DENIED, false}, EXTRA_KEEP_UNSEEN},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (sync_rule_extra(rows[i].facts) != rows[i].step) {
            fail_msg("row %zu", i);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_object_that_has_left_the_listing_is_not_yet_gone),
        cmocka_unit_test(only_a_clearly_older_file_is_not_read),
        cmocka_unit_test(
            without_checksums_only_a_newer_multipart_copy_is_trusted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
