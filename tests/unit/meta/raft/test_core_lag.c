/* Goal: a member that lags is served by the rules L1 to L3 of
 * meta/raft/core.h.
 * Method: a table, as in test_core.c.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/lib/core_rows.h"

static const struct row rows[] = {
    /* ---- L1: entries from the files ---- */
    {"What is in the files is sent from there, a message at a time",
     0,
     3,
     2,
     0,
     "112222",
     {{"lead", ANY},
      {"appended by 3 in 3 to 7", "apply to 7; "},
      {"put 6 filed 5", ANY},
      {"refused by 2 in 3 at 6, has 1", ""},
      {"appended by 2 in 3 to 1", "load 4 from 2; "},
      {"load 2 [1 2]", "append to 2 after 1/1 [1 2] commit 3; "},
      {"wait 1", ""},
      {"appended by 2 in 3 to 3", "load 2 from 4; "},
      {"load 4 [2 2]", "append to 2 after 3/2 [2 2] commit 5; "},
      {"appended by 2 in 3 to 5", "append to 2 after 5/2 [2 3] commit 7; "}}},
    {"What cannot be read is replaced by a snapshot",
     0,
     3,
     2,
     0,
     "112222",
     {{"lead", ANY},
      {"appended by 3 in 3 to 7", "apply to 7; "},
      {"put 6 filed 5", ANY},
      {"refused by 2 in 3 at 6, has 1", ""},
      {"appended by 2 in 3 to 1", ANY},
      {"load 2 []", "snapshot to 2 of 6/2; "}}},
    {"... and so is an entry of another history",
     0,
     3,
     2,
     0,
     "112222",
     {{"lead", ANY},
      {"appended by 3 in 3 to 7", "apply to 7; "},
      {"put 6 filed 5", ANY},
      {"refused by 2 in 3 at 6, has 1", ""},
      {"appended by 2 in 3 to 1", ANY},
      {"load 2 [1 1]", "append to 2 after 1/1 [1] commit 2; "},
      {"appended by 2 in 3 to 2", "load 3 from 3; "},
      {"load 3 [1]", "snapshot to 2 of 6/2; "}}},
    {"A member that goes back too far is asked for the oldest entry",
     0,
     3,
     2,
     0,
     "122222",
     {{"lead", ANY},
      {"appended by 3 in 3 to 7", "apply to 7; "},
      {"put 6 filed 2", ANY},
      {"refused by 2 in 3 at 6, has 1", ""},
      {"beat 10",
       "append to 2 after 3/2 commit 3; append to 3 after 7/3 commit 7; "},
      {"appended by 2 in 3 to 3", "load 2 from 4; "}}},

    /* ---- L2: who needs what ---- */
    {"The slowest member counts, until its entries are gone",
     0,
     3,
     2,
     0,
     "122222",
     {{"lead", ANY},
      {"appended by 3 in 3 to 7", "apply to 7; "},
      {"appended by 2 in 3 to 3", ANY},
      {"need", "2 after 3; "},
      {"put 6 filed 2", ANY},
      {"need", "2 after 3; "},
      {"put 7 filed 2", ANY},
      {"need", "3 after 7; "}}},
    {"... or until it has been silent for an hour",
     0,
     3,
     2,
     0,
     "122222",
     {{"lead", ANY},
      {"appended by 3 in 3 to 7", "apply to 7; "},
      {"appended by 2 in 3 to 3", ANY},
      {"sleep 3599000", ""},
      {"appended by 3 in 3 to 7", ""},
      {"need", "2 after 3; "},
      {"sleep 1000", ""},
      {"appended by 3 in 3 to 7", ""},
      {"need", "3 after 7; "}}},
    {"The next leader goes on from what the last one said",
     0,
     3,
     2,
     0,
     "122222",
     {{"append by 3 in 2 after 6/2 commit 6 note need 2 after 3", ANY},
      {"need", "2 after 3; "},
      {"lead", ANY},
      {"appended by 3 in 3 to 7", ANY},
      {"need", "2 after 3; "}}},
    {"A follower keeps all that it has if the leader asks for more",
     0,
     3,
     2,
     0,
     "122222",
     {{"append by 3 in 2 after 6/2 commit 6 note need 2 after 3", ANY},
      {"put 5 filed 2", ANY},
      {"append by 3 in 2 after 6/2 commit 6 note need 2 after 1", ANY},
      {"need", "2 after 2; "}}},
    {"All is needed after a start, and nothing after a message without a note",
     0,
     3,
     2,
     0,
     "122222",
     {{"need", "1 after 0; "},
      {"append by 3 in 2 after 6/2 commit 6", ANY},
      {"need", "nobody; "}}},

    /* ---- L3: snapshots ---- */
    {"The offer stays while the member answers",
     0,
     3,
     2,
     0,
     "122222",
     {{"lead", ANY},
      {"appended by 3 in 3 to 7", "apply to 7; "},
      {"put 5", ANY},
      {"refused by 2 in 3 at 4, has 0", "snapshot to 2 of 5/2; "},
      {"put 7 filed 1", ANY},
      {"sleep 2000", ""},
      {"refused by 2 in 3 at 7, has 0", "snapshot to 2 of 5/2; "},
      {"need", "2 after 5; "},
      {"appended by 2 in 3 to 5", "load 1 from 6; "}}},
    {"... but not when it is silent",
     0,
     3,
     2,
     0,
     "122222",
     {{"lead", ANY},
      {"appended by 3 in 3 to 7", "apply to 7; "},
      {"put 5", ANY},
      {"refused by 2 in 3 at 4, has 0", "snapshot to 2 of 5/2; "},
      {"put 7 filed 1", ANY},
      {"sleep 60000", ""},
      {"appended by 3 in 3 to 7", "snapshot to 2 of 7/3; "},
      {"need", "3 after 7; "}}},
    {"... nor when the entries after it are gone",
     0,
     3,
     2,
     0,
     "122222",
     {{"lead", ANY},
      {"appended by 3 in 3 to 7", "apply to 7; "},
      {"put 5", ANY},
      {"refused by 2 in 3 at 4, has 0", "snapshot to 2 of 5/2; "},
      {"put 7", ANY},
      {"sleep 2000", ""},
      {"refused by 2 in 3 at 7, has 0", "snapshot to 2 of 7/3; "}}},
};

static void each_rule_for_a_lag_is_kept(void **state)
{
    (void)state;
    rows_hold(rows, sizeof rows / sizeof rows[0]);
}

static void terms_are_known_from_the_last_gap_on(void **state)
{
    struct raft_terms t = {3, {{1, 1, 4, 0}, {2, 7, 9, 0}, {5, 10, 10, 0}}};

    (void)state;
    assert_int_equal(raft_terms_known_from(&t), 7);
    assert_int_equal(raft_terms_at(&t, 4), 1);
    assert_int_equal(raft_terms_at(&t, 5), 0);
    assert_int_equal(raft_terms_at(&t, 7), 2);
    assert_int_equal(raft_terms_at(&t, 10), 5);
    assert_int_equal(raft_terms_at(&t, 11), 0);
    t.list[0].last = 6;
    assert_int_equal(raft_terms_known_from(&t), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_rule_for_a_lag_is_kept),
        cmocka_unit_test(terms_are_known_from_the_last_gap_on),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
