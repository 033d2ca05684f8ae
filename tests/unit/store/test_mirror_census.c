/* test_mirror_census.c: how many mirrors the restore of a cluster needs.
 *
 * Goal: it goes on only if no missing mirror can have a later write.
 * Method: a table of clusters.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/err.h"
#include "store/mirror/census.h"

/* Three characters for each server: '+' if its mirror was read, and how many
 * servers and voters it knew of. The first one restores. */
static int judge(const char *text)
{
    struct census_server all[5] = {0};
    size_t count = strlen(text) / 3;

    for (size_t i = 0; i < count; i++, text += 3) {
        all[i] = (struct census_server){
            text[0] == '+',
            {(uint64_t)(text[1] - '0'), (uint64_t)(text[2] - '0')}};
    }
    return census_judge(all[0].knows, all, count, NULL);
}

static void a_majority_by_every_count_suffices(void **state)
{
    static const char *const rows[] = {
        "+11",       "-11",      "+33+33-00", "-33+33+33", "+33+55+55-00-00",
        "+33+33-55", "+00+31+00"};

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        assert_int_equal(judge(rows[i]), 0);
    }
}

static void stale_counts_and_unread_mirrors_prove_nothing(void **state)
{
    static const char *const rows[] = {
        "+33",          "+33-33-33", "+33+55-00-00-00", "+55+33-00-00-00",
        "+33+00-00-00", "+00+33-00"};

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        assert_int_equal(judge(rows[i]), ERR_PRECONDITION);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_majority_by_every_count_suffices),
        cmocka_unit_test(stale_counts_and_unread_mirrors_prove_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
