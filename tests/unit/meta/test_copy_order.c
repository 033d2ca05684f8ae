/* test_copy_order.c: which of two copies of the catalogue is newer.
 *
 * Goal: a copy is newer only if no partition of it is behind.
 * Method: a table of copies with two partitions, compared both ways.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "meta/backup/copy_order.h"

static void every_partition_counts(void **state)
{
    static const struct copy_reach rival[2] = {{5, 3, 100}, {5, 3, 200}};
    static const struct {
        struct copy_reach copy[2];
        enum copy_order order, reverse;
    } cases[] = {
        {{{5, 3, 100}, {5, 3, 200}}, COPY_IS_SAME, COPY_IS_SAME},
        {{{5, 3, 100}, {5, 3, 201}}, COPY_IS_NEWER, COPY_IS_OLDER},
        {{{5, 3, 101}, {5, 3, 199}}, COPY_IS_NEITHER, COPY_IS_NEITHER},
        /* A later term has replaced the longer log's last entries. */
        {{{5, 4, 90}, {5, 3, 200}}, COPY_IS_NEWER, COPY_IS_OLDER},
        {{{6, 1, 1}, {6, 1, 1}}, COPY_IS_NEWER, COPY_IS_OLDER},
        /* A backup records no term. */
        {{{5, 0, 101}, {5, 0, 200}}, COPY_IS_NEWER, COPY_IS_OLDER},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_int_equal(copy_order_of(cases[i].copy, rival, 2),
                         cases[i].order);
        assert_int_equal(copy_order_of(rival, cases[i].copy, 2),
                         cases[i].reverse);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_partition_counts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
