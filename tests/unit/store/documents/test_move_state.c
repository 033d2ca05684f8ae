/* test_move_state.c: the state of a move, and the facts that it compares.
 *
 * Goal: a move is never ready, switched or ended before its time; its record
 * keeps any key; facts are equal however a store has ordered them.
 * Method: the pure functions, step by step.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/text.h"
#include "store/documents/move_state.h"
#include "store/remotes/moves/move_digest.h"
#include "store/remotes/moves/move_facts.h"

#define NOW_MS ((uint64_t)1800000000000)

static const char *pass(struct move_state *s, uint64_t failed, uint64_t away)
{
    s->pass.began_ms = NOW_MS - 1000;
    s->pass.tally.count[MOVE_FAILED] = failed;
    move_state_passed(s, away, NOW_MS);
    return move_state_name(s);
}

static int order(struct move_state *s, enum move_order o, bool force,
                 uint64_t away)
{
    return move_state_order(s, o, force, away, NULL);
}

static void each_step_waits_for_a_good_pass(void **state)
{
    struct move_state s = {.started_ms = 1};
    uint64_t number;

    (void)state;
    move_walk_restart(&s.pass);
    assert_string_equal(move_state_name(&s), "listing");
    assert_int_equal(order(&s, MOVE_SWITCH, true, 0), ERR_PRECONDITION);
    assert_string_equal(pass(&s, 1, 9), "incomplete");
    assert_false(move_walk_is_due(&s.pass, NOW_MS + 1000));
    assert_true(move_walk_is_due(&s.pass, NOW_MS + MOVE_REST_MAX_MS));
    assert_true(move_walk_is_due(&s.pass, NOW_MS / 2)); /* a clock went back */
    assert_string_equal(pass(&s, 0, 9), "ready");
    s.fetched.count[MOVE_FAILED] = 1;
    assert_string_equal(move_state_name(&s), "incomplete");
    s.fetched.count[MOVE_FAILED] = 0;
    assert_int_equal(order(&s, MOVE_END, false, 0), ERR_PRECONDITION);

    number = s.pass.number;
    assert_int_equal(order(&s, MOVE_SWITCH, false, 9), 0);
    assert_true(s.pass.number > number && move_walk_is_due(&s.pass, NOW_MS));
    assert_string_equal(pass(&s, 1, 9), "incomplete");
    assert_int_equal(order(&s, MOVE_SWITCH, true, 9), 0);
    assert_string_equal(pass(&s, 1, 9), "switched");

    assert_int_equal(order(&s, MOVE_END, true, 9), ERR_PRECONDITION);
    assert_int_equal(order(&s, MOVE_END, false, 0), 0);
    assert_string_equal(pass(&s, 0, 9), "switched");
    assert_int_equal(order(&s, MOVE_END, false, 0), 0);
    assert_string_equal(pass(&s, 1, 0), "switched");
    assert_int_equal(order(&s, MOVE_END, false, 0), 0);
    pass(&s, 0, 0);
    assert_int_equal(s.order, MOVE_ENDING);
    assert_int_equal(order(&s, MOVE_SWITCH, true, 0), ERR_PRECONDITION);
}

static void the_record_keeps_any_key(void **state)
{
    struct move_state s = {.remote = "old", .started_ms = 1, .order = MOVE_END};
    struct move_state back;
    struct buf record = {0}, key = {0};
    const char *lines = s.pass.tally.problems;

    (void)state;
    strcpy(s.pass.reached, "\"},\"order\":\"\\\n\x01\xc3\xa9");
    buf_str(&key, "\x1b\n!");
    while (key.len < 1000) {
        buf_str(&key, "\xc3\xa9"); /* it is cut within one of these */
    }
    for (int i = 0; i < 50; i++) {
        move_tally_problem(&s.pass.tally, MOVE_FAILED, (char *)key.data, "why");
    }
    assert_true(text_utf8(lines, strlen(lines)));
    assert_null(strchr(lines, '\x1b'));
    assert_string_equal(lines + strlen(lines) - 6, ": why\n");
    move_state_write(&s, &record);
    assert_true(move_state_read(record.data, record.len, &back));
    assert_string_equal(back.remote, "old");
    assert_string_equal(back.pass.reached, s.pass.reached);
    assert_string_equal(back.pass.tally.problems, lines);
    assert_int_equal(back.pass.tally.count[MOVE_FAILED], 50);
    assert_int_equal(back.order, MOVE_END);
    assert_false(move_state_read(NULL, 0, &back));
    for (size_t len = 0; len < 400; len++) { /* for the sanitizers */
        assert_true(!move_state_read(record.data, len, &back) || len > 20);
    }
    buf_free(&record);
    buf_free(&key);
}

static int facts(struct move_facts *f, const char *const *pairs)
{
    move_facts_free(f);
    for (; pairs[0] != NULL; pairs += 2) {
        move_facts_add(f, pairs[0], pairs[1]);
    }
    return move_facts_finish(f, NULL);
}
#define FACTS(f, ...) facts(f, (const char *const[]){__VA_ARGS__, NULL})
#define LOCK(mode, day)                                                    \
    "x-amz-object-lock-mode", mode, "x-amz-object-lock-retain-until-date", \
        "2030-01-" day "T00:00:00Z"

static void facts_are_compared_by_their_meaning(void **state)
{
    struct move_facts a = {0}, b = {0};

    (void)state;
    FACTS(&a, "X-Amz-Meta-B", "1", "Expires", "0", "x-amz-meta-b", "2",
          "x-amz-tagging", "k=v w&a=b%2B", "Server", "one");
    FACTS(&b, "expires", "0", "x-amz-meta-b", "1,2", "content-type",
          "binary/octet-stream", "x-amz-tagging", "a=b%2B&k=v%20w");
    assert_int_equal(move_facts_differ(&a, &b), 0);
    FACTS(&b, "x-amz-object-lock-legal-hold", "ON");
    assert_int_equal(move_facts_differ(&a, &b),
                     COPY_METADATA | COPY_TAGS | COPY_HOLD);
    FACTS(&a, LOCK("COMPLIANCE", "02"));
    FACTS(&b, LOCK("GOVERNANCE", "02"));
    assert_int_equal(move_facts_differ(&a, &b), COPY_RETENTION);
    assert_int_equal(move_facts_differ(&b, &a), COPY_STRICTER);
    FACTS(&b, LOCK("GOVERNANCE", "03"));
    assert_int_equal(move_facts_differ(&a, &b), COPY_RETENTION);
    assert_int_equal(move_facts_differ(&b, &a), COPY_RETENTION);

    /* No header of another store may become an attribute of this one. */
    FACTS(&a, "godwit-acl", "x", "x-amz-checksum-crc32", "AAAAAA==-2");
    assert_true(a.header_count == 0 && a.checksum == NULL);
    assert_int_equal(FACTS(&a, "x-amz-meta-a", "\r"), ERR_BAD_INPUT);
    assert_int_equal(FACTS(&a, LOCK("COMPLIANCE", "99")), ERR_BAD_INPUT);
    assert_int_equal(FACTS(&a, "x-amz-tagging", "a=1&a=2"), ERR_BAD_INPUT);
    move_facts_free(&a);
    move_facts_free(&b);
}

static void digests_are_those_of_release_0_4(void **state)
{
    (void)state;
    assert_int_equal(
        move_digest(
            "{\"Version\": \"2012-10-17\", \"Statement\": [{\"Effect\": "
            "\"Allow\", \"Principal\": \"*\", \"Action\": \"s3:GetObject\", "
            "\"Resource\": \"arn:aws:s3:::photos/*\"}]}"),
        1074260770485325);
    assert_int_equal(
        move_digest("<Tagging><TagSet><Tag><Key>a</Key><Value>1</Value></Tag>"
                    "</TagSet></Tagging>"),
        1773017823712573);
}

static void only_a_whole_and_current_proof_counts(void **state)
{
    const struct move_state good = {.switched_ms = 10,
                                    .proof_bytes = true,
                                    .proof = {.began_ms = 10, .done_ms = 20},
                                    .last = {.done_ms = 30}};
    struct move_state s;

#define ASSERT_AFTER(change, is_proved) \
    (s = good, change, assert_int_equal(move_state_is_proved(&s), is_proved))
    (void)state;
    assert_true(move_state_is_proved(&good));
    ASSERT_AFTER(s.switched_ms = 0, false);
    ASSERT_AFTER(s.switched_ms = 11, false);
    ASSERT_AFTER(s.proof.done_ms = 0, false);
    ASSERT_AFTER(s.proof_bytes = false, false);
    ASSERT_AFTER(s.proof.tally.count[MOVE_AWAY] = 1, false);
    ASSERT_AFTER(s.proof.tally.count[MOVE_MISSING] = 1, false);
    ASSERT_AFTER(s.proof.tally.count[MOVE_DIFFERENT] = 1, false);
    ASSERT_AFTER(s.proof.tally.count[MOVE_FAILED] = 1, false);
    ASSERT_AFTER(s.proof.tally.count[MOVE_CONFLICTS] = 1, false);
    ASSERT_AFTER(
        s.proof.tally.count[MOVE_CONFLICTS] = s.conflicts_accepted = true,
        true);
    ASSERT_AFTER(s.last.tally.newest_ms = 1, false);
    ASSERT_AFTER(s.last.tally.count[MOVE_VERSIONS] = 1, false);
    ASSERT_AFTER(s.last.tally.newest_ms = s.last.done_ms = 5, true);
#undef ASSERT_AFTER
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_step_waits_for_a_good_pass),
        cmocka_unit_test(only_a_whole_and_current_proof_counts),
        cmocka_unit_test(the_record_keeps_any_key),
        cmocka_unit_test(facts_are_compared_by_their_meaning),
        cmocka_unit_test(digests_are_those_of_release_0_4),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
