/* Goal: a member that has forgotten keeps the rules F1 to F6 of
 * meta/raft/core.h, and so do the others.
 * Method: a table, as in test_core.c.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/err.h"
#include "tests/lib/core_rows.h"

#define DIVERGED "WRONG: " RAFT_CORE_DIVERGED "; "

static const struct row rows[] = {
    /* ---- F1: evidence ---- */
    {"A member with an empty log does not vote",
     KEPT(FORGOT_EMPTY),
     0,
     0,
     0,
     "",
     {{"ask by 2 in 3 last 1/1", "save 3 for 0 forgot; "},
      {"save 3 for 0", "vote to 2 in 3 no; forgot; "}}},
    {"... nor one whose drives saw more than its log holds",
     KEPT(FORGOT_WITNESSED),
     3,
     2,
     0,
     "122",
     {{"open witnessed 4", ""},
      {"ask by 2 in 3 last 3/2 pre-vote",
       "vote to 2 in 3 pre-vote no; forgot; "}}},
    {"... but one whose log holds all that they saw",
     0,
     3,
     2,
     0,
     "122",
     {{"open witnessed 3", ""},
      {"ask by 2 in 3 last 3/2 pre-vote", "vote to 2 in 3 pre-vote yes; "}}},
    {"The only voter leads whatever its drives saw",
     0,
     1,
     2,
     0,
     "12",
     {{"open witnessed 9", ""},
      {"wait 0", "save 3 for 1; "},
      {"save 3 for 1", "store 3-3 in 3; "}}},
    {"A restart restores no vote, even if the log so far names no other voter",
     KEPT(FORGOT_STORED),
     1,
     2,
     0,
     "12",
     {{"open forgot", ""}, {"wait 500", ""}}},
    {"A leader tells a member what it once held, also in later terms",
     0,
     3,
     2,
     0,
     "12",
     {{"lead", ANY},
      {"appended by 2 in 3 to 3", "apply to 3; "},
      {"notes", ""},
      {"appended by 3 in 4 to 0", "save 4 for 0; "},
      {"save 4 for 0", ""},
      {"wait 201",
       "ask 2 in 5 last 3/3 pre-vote; held 3/3 in 3; ask 3 in 5 last 3/3 "
       "pre-vote; "}}},
    {"A member that is told so and lacks the entry has forgotten",
     KEPT(FORGOT_TOLD),
     3,
     2,
     0,
     "12",
     {{"append by 2 in 2 after 2/2 commit 0 note held 2/2 in 2",
       "appended to 2 in 2 to 2; "},
      {"append by 2 in 2 after 3/2 commit 3 note held 3/2 in 2",
       "save 2 for 0 forgot; "}}},
    {"... also if it has another entry there",
     KEPT(FORGOT_TOLD),
     3,
     3,
     0,
     "122",
     {{"ask by 2 in 4 last 9/3 pre-vote note held 3/3 in 3",
       "save 3 for 0 forgot; "}}},
    {"... or lacks only the term",
     KEPT(FORGOT_TOLD),
     3,
     2,
     0,
     "12",
     {{"ask by 2 in 4 last 9/3 pre-vote note held 2/2 in 3",
       "save 2 for 0 forgot; "}}},

    /* ---- F2: what it does not do ---- */
    {"It does not vote, even for a longer log",
     KEPT(FORGOT_VOTE),
     3,
     2,
     0,
     "12",
     {{"open forgot", ""},
      {"ask by 2 in 3 last 9/2", "save 3 for 0 forgot; "},
      {"save 3 for 0", "vote to 2 in 3 no; forgot; "}}},
    {"It does not stand, even if it is told to",
     KEPT(FORGOT_STAND),
     3,
     2,
     0,
     "12",
     {{"open forgot", ""},
      {"append by 2 in 2 after 2/2 commit 2", ANY},
      {"stand by 2 in 2 last 2/2", ""},
      {"wait 500", ""}}},
    {"It confirms no reads",
     KEPT(FORGOT_READ),
     3,
     2,
     0,
     "12",
     {{"see", "reads in 2; "}, {"open forgot", ""}, {"see", "reads in 0; "}}},
    {"It is silent without a target, and then acknowledges only what is "
     "committed",
     KEPT(FORGOT_ACK),
     3,
     2,
     0,
     "12",
     {{"open forgot", ""},
      {"append by 2 in 2 after 2/2 [2 2] commit 3 note",
       "store 3-4 in 2; ask 2 for target; apply to 2; "},
      {"store 4 in 2", "apply to 3; "},
      {"target 4", "appended to 2 in 2 to 3; forgot; "}}},
    {"It still tells a leader of an older term",
     0,
     3,
     5,
     0,
     "12",
     {{"open forgot", ""},
      {"append by 2 in 4 after 2/2 commit 0",
       "refused to 2 in 5 at 2, has 1; forgot; "}}},
    {"A leader that hears only such a member steps down",
     KEPT(FORGOT_COUNT),
     3,
     2,
     0,
     "12",
     {{"lead", ANY},
      {"wait 60", ""},
      {"appended by 2 in 3 to 0 note forgot", ""},
      {"wait 60", ""},
      {"propose 1", "proposal refused; "}}},
    {"A leader promotes it only when it has caught up",
     KEPT(FORGOT_COUNT),
     1,
     2,
     0,
     "12",
     {{"lead", ANY},
      {"make 2 spare", ANY},
      {"store 4 in 3", ANY},
      {"make 2 voter", ""},
      {"appended by 2 in 3 to 4 note forgot", ""},
      {"appended by 2 in 3 to 4", "store 5-5 in 3; "}}},

    /* ---- F3: catching up ---- */
    {"A leader's commit index alone does not restore the vote",
     KEPT(FORGOT_FRESH),
     3,
     2,
     0,
     "12",
     {{"open forgot", ""},
      {"append by 2 in 2 after 2/2 commit 2 note",
       "ask 2 for target; apply to 2; "},
      {"append by 2 in 2 after 2/2 commit 2 note", ""},
      {"wait 100", ""},
      {"append by 2 in 2 after 2/2 commit 2 note", "ask 2 for target; "},
      {"target 2 late", ""},
      {"see", "reads in 0; "}}},
    {"It has caught up when the target is committed and stored",
     0,
     3,
     2,
     0,
     "12",
     {{"open forgot", ""},
      {"append by 2 in 2 after 3/2 commit 3 note", "ask 2 for target; "},
      {"target 3", "refused to 2 in 2 at 3, has 2; forgot; "},
      {"append by 2 in 2 after 2/2 [2 2] commit 3 note",
       "store 3-4 in 2; apply to 2; "},
      {"see", "reads in 0; "},
      {"store 4 in 2", "save 2 for 0; apply to 3; "},
      {"save 2 for 0", "appended to 2 in 2 to 4; "},
      {"ask by 3 in 3 last 4/2 disrupt", "save 3 for 3; "}}},
    {"A deposed leader's entries do not count towards the target",
     0,
     3,
     2,
     0,
     "12",
     {{"open forgot", ""},
      {"append by 2 in 2 after 2/2 commit 2 note", ANY},
      {"target 3", ANY},
      {"append by 2 in 2 after 2/2 [2 2] commit 2 note", "store 3-4 in 2; "},
      {"store 4 in 2", "appended to 2 in 2 to 2; forgot; "}}},

    /* ---- F4: two voters ---- */
    {"The voter that remembers is elected, and admits the other",
     KEPT(PAIR),
     2,
     2,
     0,
     "12",
     {{"wait 201", ANY},
      {"vote by 2 in 3 pre-vote no", ""},
      {"vote by 2 in 3 pre-vote no note forgot", "save 3 for 1; "},
      {"save 3 for 1", ANY},
      {"vote by 2 in 3 no note forgot",
       "store 3-3 in 3; append to 2 after 2/2 [3] commit 0; admit to 3; "},
      {"wait 60", ""},
      {"appended by 2 in 3 to 2 note forgot", ""},
      {"wait 60", ""},
      {"propose 1",
       "store 4-4 in 3; append to 2 after 3/3 [3] commit 0; admit to 3; "}}},
    {"The admitted voter acknowledges what is not committed yet",
     0,
     2,
     2,
     0,
     "12",
     {{"open forgot", ""},
      {"ask by 2 in 3 last 2/2 pre-vote", ANY},
      {"append by 2 in 3 after 2/2 [3] commit 0 note admit to 3", ANY},
      {"save 3 for 0", ""},
      {"store 3 in 3", "save 3 for 0; "},
      {"save 3 for 0", "appended to 2 in 3 to 3; "}}},
    {"Members without a vote must agree",
     KEPT(PAIR_MEMBERS),
     3,
     2,
     0,
     "12",
     {{"lead", ANY},
      {"appended by 2 in 3 to 3", ANY},
      {"make 3 standby", ANY},
      {"store 4 in 3", ANY},
      {"wait 201", ANY},
      {"wait 201",
       "ask 2 in 4 last 4/3 pre-vote; ask 3 in 4 last 4/3 pre-vote; "},
      {"vote by 2 in 4 pre-vote no note forgot", ""},
      {"vote by 3 in 4 pre-vote yes", "save 4 for 1; "}}},
    {"Nobody is elected so while a voter's removal is not committed",
     0,
     3,
     2,
     0,
     "12",
     {{"lead", ANY},
      {"appended by 2 in 3 to 3", ANY},
      {"make 3 gone", ANY},
      {"store 4 in 3", ANY},
      {"wait 201", ANY},
      {"wait 201", "ask 2 in 4 last 4/3 pre-vote; "},
      {"vote by 2 in 4 pre-vote no note forgot", ""}}},
    {"Of three voters, one that remembers is not enough",
     0,
     3,
     2,
     0,
     "12",
     {{"wait 201", ANY},
      {"vote by 2 in 3 pre-vote no note forgot", ""},
      {"vote by 3 in 3 pre-vote no note forgot", ""}}},

    /* ---- F5: going back ---- */
    {"A leader sends again what was acknowledged",
     KEPT(GO_BACK),
     3,
     2,
     0,
     "122",
     {{"lead", ANY},
      {"appended by 2 in 3 to 4", "apply to 4; "},
      {"refused by 2 in 3 at 4, has 0", ""},
      {"appended by 2 in 3 to 0",
       "append to 2 after 0/0 [1 2 2 3] commit 4; "}}},

    /* ---- F6: a leader that lacks committed entries ---- */
    {"Entries that were applied before the start are not replaced",
     KEPT(DIVERGED_APPLIED),
     3,
     2,
     0,
     "1222",
     {{"open applied 3", ""},
      {"append by 2 in 3 after 2/2 [3] commit 0", DIVERGED}}},
    {"... but those after them are",
     0,
     3,
     2,
     0,
     "1222",
     {{"open applied 3", ""},
      {"append by 2 in 3 after 3/2 [3] commit 0 note terms 2:2-3#0 3:4-4#5",
       "save 3 for 0; cut from 4; store 4-4 in 3; "}}},
    {"Entries that a snapshot replaced are compared, too",
     0,
     3,
     2,
     0,
     "12222",
     {{"append by 2 in 2 after 5/2 commit 5", ANY},
      {"put 5", ANY},
      {"append by 3 in 3 after 3/3 commit 0", DIVERGED}}},
    {"Two leaders of one term are told apart",
     KEPT(DIVERGED_ID),
     3,
     2,
     0,
     "12",
     {{"lead", ANY},
      {"append by 2 in 4 after 3/3 commit 0 note terms 3:3-3#5 4:4-4#6",
       DIVERGED}}},
    {"A snapshot does not replace entries that its log never had",
     KEPT(DIVERGED_SNAPSHOT),
     3,
     2,
     0,
     "1222",
     {{"open applied 4", ""},
      {"snapshot by 2 in 3 of 90/3 note terms 1:1-1#0 2:2-3#0 3:4-99#5",
       DIVERGED}}},
    {"... but those that it had",
     0,
     3,
     2,
     0,
     "1222",
     {{"open applied 4", ""},
      {"snapshot by 2 in 3 of 90/3 note terms 1:1-1#0 2:2-4#0 3:5-99#5",
       "save 3 for 0; fetch 90 from 2; "}}},
};

#define ROW_COUNT (sizeof rows / sizeof rows[0])

static void each_rule_for_a_loss_is_kept(void **state)
{
    (void)state;
    rows_hold(rows, ROW_COUNT);
}

static void each_rule_for_a_loss_has_a_row(void **state)
{
    (void)state;
    assert_int_equal(rows_need(rows, ROW_COUNT),
                     KEPT(COUNT) - KEPT(FORGOT_EMPTY));
}

static bool contradict(const struct raft_terms *t, uint64_t committed,
                       struct raft_term other)
{
    return raft_terms_contradict(t, committed, &other);
}

static void only_the_newest_terms_are_kept(void **state)
{
    struct raft_terms t = {0};

    (void)state;
    for (uint64_t i = 10; i < 10 * (RAFT_TERMS_MAX + 3); i++) {
        raft_terms_add(&t, i, i / 10, i);
    }
    assert_int_equal(t.count, RAFT_TERMS_MAX);
    assert_int_equal(t.list[0].first, 30);
    assert_false(contradict(&t, 999, (struct raft_term){2, 20, 29, 1}));
    assert_true(contradict(&t, 999, (struct raft_term){2, 20, 30, 20}));
    assert_false(contradict(&t, 999, (struct raft_term){5, 50, 59, 50}));
    assert_true(contradict(&t, 999, (struct raft_term){5, 50, 59, 51}));
    assert_true(contradict(&t, 999, (struct raft_term){5, 49, 59, 0}));
    assert_false(contradict(&t, 48, (struct raft_term){5, 49, 70, 0}));
    raft_terms_keep(&t, 44);
    assert_int_equal(t.count, 2);
    assert_int_equal(t.list[1].last, 44);
}

static void a_note_is_decoded_whole_or_refused(void **state)
{
    struct raft_term terms[] = {{2, 3, 9, 77}, {4, 10, 10, 0}};
    struct raft_note n = {true,  1, 2,      3, {4, 5, 6},
                          terms, 2, {7, 8}, 9, {RAFT_STALLED, true, 10}};
    struct raft_note got;
    struct raft_terms room;
    struct buf b = {0};

    (void)state;
    raft_note_encode(&n, &b);
    for (size_t len = 1; len < b.len; len++) {
        assert_int_equal(raft_note_decode(b.data, len, &got, &room, NULL),
                         ERR_BAD_INPUT);
    }
    buf_char(&b, 1); /* as a later release may */
    assert_int_equal(raft_note_decode(b.data, b.len, &got, &room, NULL), 0);
    assert_true(got.present && got.forgot == 1 && got.admitted == 2 &&
                got.target == 3);
    assert_memory_equal(&got.held, &n.held, sizeof n.held);
    assert_true(got.need.server == 7 && got.need.index == 8 && got.commit == 9);
    assert_true(got.health.fitness == RAFT_STALLED && got.health.is_unheard &&
                got.health.delay_ms == 10);
    assert_int_equal(got.term_count, 2);
    assert_memory_equal(got.terms, terms, sizeof terms);
    terms[1].first = 9;
    buf_clear(&b);
    raft_note_encode(&n, &b);
    assert_int_equal(raft_note_decode(b.data, b.len, &got, &room, NULL),
                     ERR_BAD_INPUT);
    buf_free(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_rule_for_a_loss_is_kept),
        cmocka_unit_test(each_rule_for_a_loss_has_a_row),
        cmocka_unit_test(only_the_newest_terms_are_kept),
        cmocka_unit_test(a_note_is_decoded_whole_or_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
