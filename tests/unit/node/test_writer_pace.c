/* test_writer_pace.c: when a writer lets its next batch grow.
 *
 * Goal: only a busy writer waits, and only while others use its disk.
 * Method: a table of facts; writers that begin and end on a fake clock.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/clock.h"
#include "node/writer_pace.h"

#define SHARD ((uint64_t)64 << 10)

static void only_a_busy_writer_on_a_shared_disk_waits(void **state)
{
    static const struct {
        const char *name;
        struct writer_facts facts;
        uint64_t wait_ms;
    } cases[] = {
        {"six drives on one disk", {12000, 8, 5, SHARD}, 10},
        {"two drives on one disk", {12000, 8, 1, SHARD}, 6},
        {"a disk of its own", {12000, 8, 0, SHARD}, 0},
        {"a lone upload", {12000, 1, 5, SHARD}, 0},
        {"an upload during a rebuild", {12000, 0, 5, SHARD}, 0},
        {"nothing has come", {12000, 8, 5, 0}, 0},
        {"enough has come", {12000, 8, 5, WRITER_PACE_ENOUGH_BYTES}, 0},
        {"a fast disk", {900, 8, 5, SHARD}, 0},
        {"a disk that stalled",
         {9000000, 8, 5, SHARD},
         WRITER_PACE_WAIT_MS_MAX},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        if (writer_pace_wait_ms(&cases[i].facts) != cases[i].wait_ms) {
            fail_msg("%s", cases[i].name);
        }
    }
}

static uint64_t read_time(void *data)
{
    return *(const uint64_t *)data;
}

static unsigned other_writers_at_end(struct writer_pace *pace)
{
    struct writer_facts facts = {0};

    writer_pace_end(pace, &facts);
    return facts.other_writers;
}

static void others_count_while_they_write_to_the_same_disk(void **state)
{
    static const uint64_t file_systems[] = {7, 7, 7, 8, 0, 0};
    struct writer_pace paces[6] = {{0}};

    (void)state;
    for (size_t i = 0; i < 6; i++) {
        writer_pace_begin(&paces[i], file_systems[i]);
    }
    assert_int_equal(other_writers_at_end(&paces[0]), 2);
    assert_int_equal(other_writers_at_end(&paces[1]), 1);
    assert_int_equal(other_writers_at_end(&paces[2]), 0);
    assert_int_equal(other_writers_at_end(&paces[3]), 0);
    assert_int_equal(other_writers_at_end(&paces[4]), 0); /* unknown disks */
    assert_int_equal(other_writers_at_end(&paces[5]), 0);
}

static void the_mean_counts_batches_but_not_the_time_between(void **state)
{
    uint64_t now_us = 0;
    struct clock_ops ops = {.mono_us = read_time, .data = &now_us};
    struct writer_pace pace = {0};
    struct writer_facts facts = {0};

    (void)state;
    clock_use(&ops);
    for (int i = 0; i < 50; i++) {
        now_us += 1000000;
        writer_pace_begin(&pace, 7);
        now_us += 4000;
        writer_pace_end(&pace, &facts);
    }
    clock_use(NULL);
    assert_in_range(facts.batch_us, 3950, 4000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_busy_writer_on_a_shared_disk_waits),
        cmocka_unit_test(others_count_while_they_write_to_the_same_disk),
        cmocka_unit_test(the_mean_counts_batches_but_not_the_time_between),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
