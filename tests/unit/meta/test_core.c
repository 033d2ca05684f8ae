/* Goal: the core keeps each rule of Raft, and each rule of core_rules.h can be
 * seen to be kept.
 * Method: a table; in each row a rule, a member's state, and what it does at
 * each event, in the words of tests/lib/core_script.h. A row that names a rule
 * of core_rules.h must fail when that one is switched off.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/lib/core_script.h"

#define STEPS_MAX 12
#define ANY "*" /* other rows say what is done here */
#define KEPT(rule) (1u << RAFT_RULE_##rule)

struct row {
    const char *rule;
    uint32_t kept;
    unsigned voters;
    uint64_t term, vote;
    const char *log; /* terms of its entries */
    struct {
        const char *event, *actions;
    } steps[STEPS_MAX];
};

static const struct row rows[] = {
    /* ---- 3.4, 9.6: elections ---- */
    {"Who hears no leader asks whether it would be elected, in no new term",
     0,
     3,
     2,
     0,
     "12",
     {{"wait 99", ""},
      {"wait 102",
       "ask 2 in 3 last 2/2 pre-vote; "
       "ask 3 in 3 last 2/2 pre-vote; "},
      {"vote by 2 in 3 pre-vote yes", "save 3 for 1; "},
      {"save 3 for 1", "ask 2 in 3 last 2/2; ask 3 in 3 last 2/2; "}}},
    {"A majority makes a leader, which begins with an entry of its own",
     KEPT(NOTHING),
     3,
     2,
     0,
     "12",
     {{"wait 201", ANY},
      {"vote by 2 in 3 pre-vote yes", "save 3 for 1; "},
      {"save 3 for 1", ANY},
      {"vote by 2 in 3 yes",
       "store 3-3 in 3; "
       "append to 2 after 2/2 [3] commit 0; "
       "append to 3 after 2/2 [3] commit 0; "}}},
    {"Less than a majority makes none",
     KEPT(VOTES),
     5,
     2,
     0,
     "12",
     {{"wait 201", ANY},
      {"vote by 2 in 3 pre-vote yes", ""},
      {"vote by 2 in 3 pre-vote yes", ""},
      {"vote by 3 in 3 pre-vote no", ""},
      {"vote by 4 in 3 pre-vote yes", "save 3 for 1; "}}},
    {"One vote in a term",
     KEPT(ONE_VOTE),
     3,
     2,
     0,
     "12",
     {{"ask by 2 in 3 last 2/2", "save 3 for 2; "},
      {"save 3 for 2", "vote to 2 in 3 yes; "},
      {"ask by 3 in 3 last 9/2", "vote to 3 in 3 no; "},
      {"ask by 2 in 3 last 2/2", "vote to 2 in 3 yes; "}}},
    {"A vote that was given before the start counts",
     KEPT(ONE_VOTE),
     3,
     2,
     3,
     "12",
     {{"ask by 2 in 2 last 9/2", "vote to 2 in 2 no; "}}},
    {"Nobody hears of a vote that is not stored",
     KEPT(STORED_VOTE),
     3,
     2,
     0,
     "12",
     {{"ask by 2 in 3 last 2/2", "save 3 for 2; "},
      {"save 3 for 0", ""},
      {"save 3 for 2", "vote to 2 in 3 yes; "}}},
    {"A vote is for who has all that the voter has",
     KEPT(LOG_VOTE),
     3,
     2,
     0,
     "122",
     {{"ask by 2 in 3 last 2/2", "save 3 for 0; "},
      {"save 3 for 0", "vote to 2 in 3 no; "},
      {"ask by 2 in 4 last 9/1", "save 4 for 0; "},
      {"save 4 for 0", "vote to 2 in 4 no; "},
      {"ask by 3 in 4 last 3/2", "save 4 for 3; "}}},
    {"Who hears a leader lets nobody disturb it",
     0,
     3,
     2,
     0,
     "12",
     {{"append by 2 in 2 after 2/2 commit 0", "appended to 2 in 2 to 2; "},
      {"wait 50", ""},
      {"ask by 3 in 9 last 9/8", "vote to 3 in 2 no; "},
      {"ask by 3 in 9 last 9/8 pre-vote", "vote to 3 in 9 pre-vote no; "},
      {"wait 50", ""},
      {"ask by 3 in 3 last 9/2 pre-vote", "vote to 3 in 3 pre-vote yes; "}}},
    {"... but who was told to stand",
     0,
     3,
     2,
     0,
     "12",
     {{"append by 2 in 2 after 2/2 commit 0", ANY},
      {"ask by 3 in 3 last 2/2 disrupt", "save 3 for 3; "}}},
    {"C2: a refused pre-vote tells of a higher term, and who asked goes there",
     0,
     3,
     5,
     0,
     "12",
     {{"ask by 2 in 3 last 9/2 pre-vote", "vote to 2 in 5 pre-vote no; "},
      {"wait 201", ANY},
      {"vote by 2 in 9 pre-vote no", "save 9 for 0; "}}},
    {"C6: who has no vote by its own members gives it",
     0,
     0,
     2,
     0,
     "",
     {{"ask by 2 in 3 last 1/1", "save 3 for 2; "},
      {"save 3 for 2", "vote to 2 in 3 yes; "},
      {"wait 500", ""}}},
    {"Who hears of a higher term follows in it",
     KEPT(STEP_DOWN),
     3,
     2,
     0,
     "12",
     {{"lead", ANY},
      {"appended by 2 in 7 to 0", "save 7 for 0; "},
      {"propose 1", "proposal refused; "}}},
    {"Who is alone leads in a term of its own",
     0,
     1,
     2,
     1,
     "12",
     {{"wait 0", "save 3 for 1; "},
      {"save 3 for 1", "store 3-3 in 3; "},
      {"store 3 in 3", "apply to 3; "}}},

    /* ---- 3.5: the log ---- */
    {"Entries follow the one that the leader has before them",
     KEPT(MATCH),
     3,
     2,
     0,
     "122",
     {{"append by 2 in 3 after 3/3 [3] commit 0", "save 3 for 0; "},
      {"save 3 for 0", "refused to 2 in 3 at 3, has 1; "},
      {"append by 2 in 3 after 9/3 [3] commit 0",
       "refused to 2 in 3 at 9, has 3; "}}},
    {"The leader's entries replace others, and all behind them",
     KEPT(CONFLICT),
     3,
     2,
     0,
     "1222",
     {{"append by 2 in 3 after 1/1 [2 3] commit 0",
       "save 3 for 0; cut from 3; store 3-3 in 3; "},
      {"save 3 for 0", ""},
      {"store 3 in 3", "appended to 2 in 3 to 3; "}}},
    {"A message that comes late takes nothing back",
     0,
     3,
     2,
     0,
     "1222",
     {{"append by 2 in 2 after 1/1 [2] commit 0",
       "appended to 2 in 2 to 2; "}}},
    {"Entries are stored before they are acknowledged",
     KEPT(STORED_ENTRIES),
     3,
     2,
     0,
     "12",
     {{"append by 2 in 2 after 2/2 [2 2] commit 0", "store 3-4 in 2; "},
      {"append by 2 in 2 after 4/2 commit 0", "appended to 2 in 2 to 2; "},
      {"store 4 in 2", "appended to 2 in 2 to 4; "}}},
    {"What the leader did not send is not acknowledged",
     KEPT(VOUCHED),
     3,
     2,
     0,
     "1222",
     {{"append by 2 in 2 after 2/2 commit 0", "appended to 2 in 2 to 2; "}}},
    {"A write of what was cut off since does not count",
     KEPT(LAST_WRITE),
     3,
     3,
     0,
     "1",
     {{"append by 2 in 3 after 1/1 [3 3] commit 0", "store 2-3 in 3; "},
      {"append by 3 in 4 after 1/1 [4] commit 0", ANY},
      {"save 4 for 0", ANY},
      {"append by 2 in 5 after 1/1 [3 3] commit 0",
       "save 5 for 0; cut from 2; store 2-3 in 5; "},
      {"save 5 for 0", ""},
      {"store 3 in 3", ""},
      {"store 2 in 4", ""},
      {"store 3 in 5", "appended to 2 in 5 to 3; "}}},
    {"A leader of an older term is refused",
     KEPT(OLD_TERM),
     3,
     5,
     0,
     "12",
     {{"append by 2 in 4 after 2/2 [4] commit 3",
       "refused to 2 in 5 at 2, has 1; "}}},
    {"A follower commits what the leader vouched for",
     KEPT(COMMIT_BOUND),
     3,
     2,
     0,
     "1222",
     {{"append by 2 in 2 after 2/2 commit 9",
       "appended to 2 in 2 to 2; apply to 2; "}}},
    {"What is committed is applied once it is stored",
     0,
     3,
     2,
     0,
     "12",
     {{"append by 2 in 2 after 2/2 [2] commit 3",
       "store 3-3 in 2; apply to 2; "},
      {"store 3 in 2", "appended to 2 in 2 to 3; apply to 3; "}}},
    {"C8: entries that were let go of are committed",
     0,
     3,
     2,
     0,
     "12222",
     {{"append by 2 in 2 after 5/2 commit 4", ANY},
      {"put 4", "with 3 members; "},
      {"append by 2 in 3 after 1/1 [2] commit 4", "save 3 for 0; "},
      {"save 3 for 0", "appended to 2 in 3 to 4; "}}},

    /* ---- 3.6.2, 10.2: leading ---- */
    {"What a majority has stored is committed",
     KEPT(MAJORITY),
     5,
     2,
     0,
     "12",
     {{"lead", ANY},
      {"appended by 2 in 3 to 3", ""},
      {"appended by 3 in 3 to 3", "apply to 3; "}}},
    {"... by an entry of the leader's own term",
     KEPT(OWN_TERM),
     3,
     2,
     0,
     "122",
     {{"lead", ANY},
      {"appended by 2 in 3 to 3", ""},
      {"appended by 2 in 3 to 4", "apply to 4; "}}},
    {"The leader sends while it writes, and waits for no answer",
     0,
     3,
     2,
     0,
     "12",
     {{"lead", ANY},
      {"propose 2",
       "store 4-5 in 3; "
       "append to 2 after 3/3 [3 3] commit 0; "
       "append to 3 after 3/3 [3 3] commit 0; "},
      {"propose 1",
       "store 6-6 in 3; "
       "append to 2 after 5/3 [3] commit 0; "
       "append to 3 after 5/3 [3] commit 0; "}}},
    {"Two others are a majority before the leader has written",
     0,
     3,
     2,
     0,
     "12",
     {{"lead", ANY},
      {"propose 1", ANY},
      {"appended by 2 in 3 to 4", "apply to 3; "},
      {"appended by 3 in 3 to 4", ""},
      {"store 4 in 3", "apply to 4; "}}},
    {"Who refuses is asked further back",
     0,
     3,
     2,
     0,
     "12222",
     {{"lead", ANY},
      {"refused by 2 in 3 at 5, has 1", ""},
      {"appended by 2 in 3 to 1",
       "append to 2 after 1/1 [2 2 2 2 3] commit 0; "}}},
    {"C1: a heartbeat commits nothing behind the entry that it names",
     KEPT(COMMIT_BOUND),
     3,
     2,
     0,
     "12222",
     {{"lead", ANY},
      {"appended by 3 in 3 to 6", "apply to 6; "},
      {"refused by 2 in 3 at 5, has 1", ""},
      {"beat 20",
       "append to 2 after 1/1 commit 1; append to 3 after 6/3 commit 6; "}}},
    {"C3: who refuses may name an entry that there is not",
     0,
     3,
     2,
     0,
     "12222",
     {{"lead", ANY},
      {"refused by 2 in 3 at 9, has 4", ""},
      {"appended by 2 in 3 to 4", "append to 2 after 4/2 [2 3] commit 0; "}}},
    {"Who needs what was let go of gets a snapshot",
     0,
     3,
     2,
     0,
     "12222",
     {{"lead", ANY},
      {"appended by 3 in 3 to 6", "apply to 6; "},
      {"put 5", "with 3 members; "},
      {"refused by 2 in 3 at 5, has 1", "snapshot to 2 of 5/2; "},
      {"appended by 2 in 3 to 5", "append to 2 after 5/2 [3] commit 6; "}}},
    {"A leader that hears no majority leads no more",
     0,
     3,
     2,
     0,
     "12",
     {{"lead", ANY},
      {"wait 60", ""},
      {"appended by 2 in 3 to 3", "apply to 3; "},
      {"wait 60", ""},
      {"wait 60", ""},
      {"propose 1", "proposal refused; "}}},

    /* ---- 5: snapshots ---- */
    {"A snapshot is installed when the state machine has its rows",
     0,
     3,
     2,
     0,
     "12",
     {{"snapshot by 2 in 2 of 9/2", "fetch 9 from 2; "},
      {"snapshot by 2 in 2 of 9/2", "appended to 2 in 2 to 0; "},
      {"fetch", "install 9; "},
      {"append by 2 in 2 after 9/2 [2] commit 9", "appended to 2 in 2 to 0; "},
      {"install", "appended to 2 in 2 to 9; "},
      {"append by 2 in 2 after 9/2 [2] commit 9", "store 10-10 in 2; "}}},
    {"... not when the log has it",
     KEPT(NEWER_SNAPSHOT),
     3,
     2,
     0,
     "1222",
     {{"snapshot by 2 in 2 of 3/2", "appended to 2 in 2 to 3; apply to 3; "}}},
    {"A snapshot keeps the members of its own index",
     KEPT(SNAPSHOT_MEMBERS),
     1,
     2,
     0,
     "12",
     {{"lead", ANY},
      {"make 4 spare", "store 4-4 in 3; "},
      {"put 3", "with 1 members; "}}},

    /* ---- 4.1, 4.2: members ---- */
    {"Members change one at a time",
     KEPT(ONE_CHANGE),
     3,
     2,
     0,
     "12",
     {{"lead", ANY},
      {"appended by 2 in 3 to 3", "apply to 3; "},
      {"make 4 spare", "store 4-4 in 3; "},
      {"make 5 spare", "change refused; "}}},
    {"... after an entry of the leader's own term",
     KEPT(CHANGE_TERM),
     3,
     2,
     0,
     "12",
     {{"append by 2 in 2 after 2/2 commit 2", ANY},
      {"lead", ANY},
      {"make 4 spare", "change refused; "},
      {"appended by 2 in 3 to 3", "apply to 3; "},
      {"make 4 spare", "store 4-4 in 3; "}}},
    {"C5: others get a change when the leader has it on its disk",
     0,
     3,
     2,
     0,
     "12",
     {{"lead", ANY},
      {"appended by 2 in 3 to 3", "apply to 3; "},
      {"make 3 gone", "store 4-4 in 3; "},
      {"store 4 in 3", "append to 2 after 3/3 [3] commit 3; "},
      {"appended by 2 in 3 to 4", "apply to 4; change done; "}}},
    {"The newest members count, committed or not",
     KEPT(NEWEST_MEMBERS),
     3,
     2,
     0,
     "12",
     {{"lead", ANY},
      {"appended by 2 in 3 to 3", "apply to 3; "},
      {"make 3 gone", ANY},
      {"store 4 in 3", ANY},
      {"appended by 3 in 3 to 4", ""},
      {"appended by 2 in 3 to 4", "apply to 4; change done; "}}},
    {"A member catches up before it votes",
     0,
     1,
     2,
     0,
     "12",
     {{"lead", ANY},
      {"make 2 spare", ANY},
      {"store 4 in 3", "apply to 4; change done; "},
      {"make 2 voter", ""},
      {"refused by 2 in 3 at 4, has 0", ""},
      {"appended by 2 in 3 to 0", "append to 2 after 0/0 [1 2 3 3] commit 4; "},
      {"appended by 2 in 3 to 4", "store 5-5 in 3; "},
      {"store 5 in 3", "append to 2 after 4/3 [3] commit 4; "},
      {"appended by 2 in 3 to 5", "apply to 5; change done; "}}},
    {"C4: spare members get nothing",
     0,
     1,
     2,
     0,
     "12",
     {{"lead", ANY},
      {"make 2 spare", ANY},
      {"store 4 in 3", ANY},
      {"propose 1", "store 5-5 in 3; "}}},
    {"A leader that is removed leads until that is committed",
     0,
     3,
     2,
     0,
     "12",
     {{"lead", ANY},
      {"appended by 2 in 3 to 3", ANY},
      {"make 1 gone", "store 4-4 in 3; "},
      {"store 4 in 3",
       "append to 2 after 3/3 [3] commit 3; "
       "append to 3 after 3/3 [3] commit 3; "},
      {"appended by 2 in 3 to 4", ""},
      {"appended by 3 in 3 to 4", "apply to 4; change done; "},
      {"propose 1", "proposal refused; "},
      {"wait 500", ""}}},

    /* ---- 3.10: hand-over ---- */
    {"C7: an heir stands when it has stored all, and nothing new is proposed",
     0,
     3,
     2,
     0,
     "12",
     {{"lead", ANY},
      {"hand over to 2", ""},
      {"propose 1", "proposal refused; "},
      {"appended by 2 in 3 to 3", "stand to 2 in 3 last 3/3; apply to 3; "},
      {"ask by 2 in 4 last 3/3 disrupt", "save 4 for 2; hand-over done; "}}},
    {"... and when it does not, the leader goes on",
     0,
     3,
     2,
     0,
     "12",
     {{"lead", ANY},
      {"hand over to 2", ""},
      {"wait 90", ""},
      {"appended by 3 in 3 to 3", "apply to 3; "},
      {"wait 10", "hand-over refused; "},
      {"propose 1", ANY}}},
    {"Who is told to stand by its leader does, with all it has",
     0,
     3,
     2,
     0,
     "12",
     {{"append by 2 in 2 after 2/2 commit 0", ANY},
      {"stand by 3 in 2 last 2/2", ""},
      {"stand by 2 in 2 last 3/2", ""},
      {"stand by 2 in 2 last 2/2", "save 3 for 1; "},
      {"save 3 for 1",
       "ask 2 in 3 last 2/2 disrupt; "
       "ask 3 in 3 last 2/2 disrupt; "}}},

    /* ---- 6.4: reads ---- */
    {"A majority says that nobody else leads, after the question",
     KEPT(READ_MAJORITY),
     3,
     2,
     0,
     "12",
     {{"lead", ANY},
      {"appended by 2 in 3 to 3", "apply to 3; "},
      {"read 7", "confirm to 2 in 3 round 1; confirm to 3 in 3 round 1; "},
      {"read 8", ""},
      {"confirmed by 2 in 3 round 1",
       "confirm to 2 in 3 round 2; "
       "confirm to 3 in 3 round 2; "
       "read 7 at 3; "},
      {"confirmed by 3 in 3 round 1", ""},
      {"confirmed by 3 in 3 round 2", "read 8 at 3; "}}},
    {"No read before an entry of the leader's own term",
     KEPT(READ_TERM),
     3,
     2,
     0,
     "12",
     {{"lead", ANY},
      {"read 7", ""},
      {"appended by 2 in 3 to 3",
       "confirm to 2 in 3 round 1; confirm to 3 in 3 round 1; apply to 3; "},
      {"confirmed by 2 in 4 round 1", "save 4 for 0; read 7 no; "}}},
    {"Rounds overlap if answers are slow, and a later one counts for all",
     0,
     3,
     2,
     0,
     "12",
     {{"lead", ANY},
      {"appended by 2 in 3 to 3", "apply to 3; "},
      {"read 7", "confirm to 2 in 3 round 1; confirm to 3 in 3 round 1; "},
      {"wait 2", ""},
      {"read 8", "confirm to 2 in 3 round 2; confirm to 3 in 3 round 2; "},
      {"wait 2", ""},
      {"read 9", "confirm to 2 in 3 round 3; confirm to 3 in 3 round 3; "},
      {"confirmed by 3 in 3 round 2", "read 7 at 3; read 8 at 3; "},
      {"confirmed by 2 in 3 round 1", ""},
      {"confirmed by 2 in 3 round 3", "read 9 at 3; "}}},
    {"Of three voters, the one that asks and the leader are a majority; "
     "the asker is sent the commit index at once, and only once",
     0,
     3,
     2,
     0,
     "12",
     {{"lead", ANY},
      {"appended by 2 in 3 to 3", "apply to 3; "},
      {"read 7 by 2 in 3", "append to 2 after 3/3 commit 3; read 7 at 3; "},
      {"read 8 by 2 in 3", "read 8 at 3; "}}},
    {"... but not if the asker is in another term",
     KEPT(READ_MAJORITY),
     3,
     2,
     0,
     "12",
     {{"lead", ANY},
      {"appended by 2 in 3 to 3", "apply to 3; "},
      {"read 7 by 2 in 4",
       "confirm to 2 in 3 round 1; confirm to 3 in 3 round 1; "},
      {"read 8 by 2 in 0", ""}}},
    {"... or is no voter",
     KEPT(READ_MAJORITY),
     3,
     2,
     0,
     "12",
     {{"lead", ANY},
      {"appended by 2 in 3 to 3", "apply to 3; "},
      {"make 4 spare", ANY},
      {"read 7 by 4 in 3",
       "confirm to 2 in 3 round 1; confirm to 3 in 3 round 1; "}}},
    {"... or asks before an entry of the leader's own term is committed",
     0,
     3,
     2,
     0,
     "12",
     {{"lead", ANY},
      {"read 7 by 2 in 3", ""},
      {"appended by 2 in 3 to 3",
       "confirm to 2 in 3 round 1; confirm to 3 in 3 round 1; apply to 3; "}}},
    {"... or if there are five voters",
     0,
     5,
     2,
     0,
     "12",
     {{"lead", ANY},
      {"appended by 2 in 3 to 3", ""},
      {"appended by 3 in 3 to 3", "apply to 3; "},
      {"read 7 by 2 in 3",
       "confirm to 2 in 3 round 1; confirm to 3 in 3 round 1; "
       "confirm to 4 in 3 round 1; confirm to 5 in 3 round 1; "}}},
};

/* Does the core do what @r says? @at gets the first step where it does not. */
static bool holds(const struct row *r, uint32_t broken, struct script *s,
                  size_t *at)
{
    bool same = true;

    script_open(s, r->voters, r->term, r->vote, r->log, broken);
    for (*at = 0; same && *at < STEPS_MAX && r->steps[*at].event != NULL;) {
        const char *wanted = r->steps[*at].actions;
        script_run(s, r->steps[*at].event);
        same = strcmp(wanted, ANY) == 0 || strcmp(wanted, s->text) == 0;
        *at += same;
    }
    script_close(s);
    return same;
}

static void each_rule_is_kept(void **state)
{
    bool all = true;

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct script s;
        size_t at;
        if (!holds(&rows[i], 0, &s, &at)) {
            print_error("%s\n  at:     %s\n  wanted: %s\n  got:    %s\n",
                        rows[i].rule, rows[i].steps[at].event,
                        rows[i].steps[at].actions, s.text);
            all = false;
        }
    }
    assert_true(all);
}

/* A read-only disk shows all that was ever acknowledged. */
static void who_is_alone_has_committed_what_it_stored(void **state)
{
    struct raft_entry *e = script_entry(2, 1, RAFT_ENTRY_COMMAND);
    struct raft_core_options o = {
        .id = 1, .election_ms = 100, .heartbeat_ms = 10, .alone = true};
    struct raft_servers servers = {0};
    struct raft_event time = {0};
    struct raft_actions a = {0};
    struct raft_entry *entries[2];
    struct raft_core *c;

    (void)state;
    raft_servers_add(&servers, 1, "a", RAFT_VOTER);
    entries[0] = raft_servers_encode(&servers);
    entries[0]->index = entries[0]->term = 1;
    entries[1] = e;
    c = raft_core_new(
        &o,
        &(struct raft_core_saved){.term = 1, .entries = entries, .count = 2},
        0);
    raft_core_step(c, &time, &a);
    assert_int_equal(a.apply, 2);
    raft_core_free(c);
    raft_actions_close(&a);
    raft_entry_free(entries[0]);
    raft_entry_free(entries[1]);
    raft_servers_close(&servers);
}

/* Or a history that the simulator finds without it would prove nothing. */
static void a_rule_that_is_switched_off_is_not_kept(void **state)
{
    uint32_t seen = 0;

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct script s;
        size_t at;
        if (rows[i].kept != 0 && holds(&rows[i], rows[i].kept, &s, &at)) {
            fail_msg("nothing changes without: %s", rows[i].rule);
        }
        seen |= rows[i].kept;
    }
    assert_int_equal(seen, (1u << RAFT_RULE_COUNT) - 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_rule_is_kept),
        cmocka_unit_test(a_rule_that_is_switched_off_is_not_kept),
        cmocka_unit_test(who_is_alone_has_committed_what_it_stored),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
