/* test_restore_rules.c: the manual shows the table that a restore follows. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/files/fs.h"
#include "meta/restore/restore_rules.h"

#define MANUAL "docs/reference/RESTORES.md"

static void the_manual_has_exactly_these_rows(void **state)
{
    static const char *const words[] = {[RESTORE_UNDONE] = "undone",
                                        [RESTORE_KEPT] = "kept",
                                        [RESTORE_REFUSED] = "refused"};
    struct buf manual = {0}, table = {0};

    (void)state;
    buf_str(&table, "---|\n");
    for (int change = 0; change < CHANGE_KINDS; change++) {
        const struct restore_rule *rule = restore_rule_of(change);
        buf_printf(&table, "| %s |", rule->words);
        for (int mode = 0; mode < RESTORE_MODES; mode++) {
            buf_printf(&table, " %s |", words[rule->outcomes[mode]]);
        }
        buf_char(&table, '\n');
    }
    buf_char(&table, '\n');
    assert_int_equal(fs_read(MANUAL, 1 << 20, &manual, NULL), 0);
    if (strstr((char *)manual.data, (char *)table.data) == NULL) {
        puts((char *)table.data);
        fail_msg(MANUAL " lacks the table above");
    }
    buf_free(&manual);
    buf_free(&table);
}

/* Each mechanism asks only about the options that concern it, and a rejoin has
 * only two mechanisms. */
static void no_row_promises_what_no_mechanism_does(void **state)
{
    (void)state;
    for (int change = 0; change < CHANGE_KINDS; change++) {
        const enum restore_outcome *of = restore_rule_of(change)->outcomes;
        bool by_going_back =
            change >= CHANGE_VERSION_LOCK && change <= CHANGE_DESTINATION;
        bool is_access = change >= CHANGE_REVOCATION && change <= CHANGE_ACCESS;
        assert_true(by_going_back ||
                    of[RESTORE_TO_MOMENT] == of[RESTORE_PLAIN]);
        assert_true(is_access || of[RESTORE_REVIVING] == of[RESTORE_PLAIN]);
        assert_true(change == CHANGE_ERASURE || change == CHANGE_REVOCATION ||
                    of[RESTORE_REJOIN] == RESTORE_UNDONE);
        assert_true(change < CHANGE_OBJECT ||
                    of[RESTORE_PLAIN] == RESTORE_UNDONE);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_manual_has_exactly_these_rows),
        cmocka_unit_test(no_row_promises_what_no_mechanism_does),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
