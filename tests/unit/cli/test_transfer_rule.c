/* test_transfer_rule.c: --no-clobber, and the use of an interrupted download.
 *
 * Goal: only a store that is known to obey the condition is spared the look,
 * and no byte of a part file is used without a checksum.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/transfer/transfer_rule.h"

#define COUNT(a) (sizeof(a) / sizeof(a)[0])

static void no_clobber_looks_unless_the_condition_holds(void **state)
{
    static const struct {
        struct clobber_facts facts; /* key, honours, plain */
        enum clobber_step step;
    } rows[] = {
        {{PRESENCE_UNASKED, true, true}, CLOBBER_WRITE},
        {{PRESENCE_UNASKED, true, false}, CLOBBER_LOOK},
        {{PRESENCE_UNASKED, false, true}, CLOBBER_LOOK},
        {{PRESENCE_UNASKED, false, false}, CLOBBER_LOOK},
        {{PRESENCE_PRESENT, true, false}, CLOBBER_EXISTS},
        {{PRESENCE_PRESENT, false, true}, CLOBBER_EXISTS},
        {{PRESENCE_ABSENT, false, true}, CLOBBER_WRITE},
        {{PRESENCE_ABSENT, false, false}, CLOBBER_WRITE},
        {{PRESENCE_DENIED, true, false}, CLOBBER_WRITE},
        {{PRESENCE_DENIED, false, true}, CLOBBER_WRITE_BLINDLY},
        {{PRESENCE_DENIED, false, false}, CLOBBER_REFUSE},
    };

    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        if (transfer_rule_clobber(rows[i].facts) != rows[i].step) {
            fail_msg("row %zu", i);
        }
    }
}

static void a_part_file_is_used_only_with_a_checksum(void **state)
{
    static const struct {
        struct resume_facts facts; /* part, object, ETag, checksum */
        enum resume_step step;
    } rows[] = {
        {{0, 9, true, true}, RESUME_ANEW},
        {{10, 9, true, true}, RESUME_ANEW},
        {{4, 9, false, true}, RESUME_ANEW},
        {{4, 9, true, true}, RESUME_BY_CHECKSUM},
        {{9, 9, true, true}, RESUME_BY_CHECKSUM},
        {{4, 9, true, false}, RESUME_BY_RECORD},
        {{9, 9, true, false}, RESUME_BY_RECORD},
    };

    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        if (transfer_rule_resume(rows[i].facts) != rows[i].step) {
            fail_msg("row %zu", i);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_clobber_looks_unless_the_condition_holds),
        cmocka_unit_test(a_part_file_is_used_only_with_a_checksum),
    };

    return cmocka_run_group_tests_name("transfer_rule", tests, NULL, NULL);
}
