/* test_sync_rule.c: what sync takes for unchanged.
 *
 * Goal: only evidence of identity spares a comparison, whatever the clocks
 * show.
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

static void age_is_no_evidence_but_a_record_is(void **state)
{
    const struct sync_entry newer = object("c-2", 100000);
    const struct sync_entry sources[] = {
        [COPY_UP] = {.file = {.size = 5, .regular = true, .ctime_ns = MS}},
        [COPY_ACROSS] = object("a", 1)};

    (void)state;
    for (int i = 0; i < 2; i++) {
        struct sync_rule r = {.direction = i == 0 ? COPY_UP : COPY_ACROSS};
        const struct sync_entry *from = &sources[r.direction];

        assert_int_equal(sync_rule_judge(&r, from, &newer, false),
                         SYNC_COMPARE);
        assert_int_equal(sync_rule_judge(&r, from, &newer, true), SYNC_SAME);
        r.checksum = true;
        assert_int_equal(sync_rule_judge(&r, from, &newer, true), SYNC_COMPARE);
    }
}

static void a_file_settles_after_a_tick_of_its_disk(void **state)
{
    const struct folder_file fine = {.ctime_ns = 1001 * MS};
    const struct folder_file coarse = {.ctime_ns = 1000 * MS};

    (void)state;
    assert_false(sync_rule_is_settled(&fine, 0));
    assert_false(sync_rule_is_settled(&fine, 1001 + SYNC_TICK_MS));
    assert_true(sync_rule_is_settled(&fine, 1002 + SYNC_TICK_MS));
    assert_false(sync_rule_is_settled(&coarse, 3000));
    assert_true(sync_rule_is_settled(&coarse, 3001));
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
        cmocka_unit_test(age_is_no_evidence_but_a_record_is),
        cmocka_unit_test(a_file_settles_after_a_tick_of_its_disk),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
