/* test_copy_vote.c: what the servers' digests say about a copy of the
 * catalogue, and whose turn it is to replace one. Method: a table of cases.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "store/repair/copy_vote.h"
#include "store/repair/replace_turn.h"

#define SERVERS_MAX 9

/* Each character is a server, and the first one judges. A small letter is a
 * digest, and a capital is the same digest at another index. '-' does not
 * answer, and '#' has another shape. '1' and '2' are the digests a and b in a
 * fetched copy that is unconfirmed. Servers count from 1. */
static const struct {
    const char *servers;
    enum copy_verdict verdict;
    uint32_t rival;
    const char *why;
} cases[] = {
    {"a", COPY_AGREED, 0, "an only copy"},
    {"aaa", COPY_AGREED, 0, "all agree"},
    {"aa-", COPY_AGREED, 0, "one is away"},
    {"aaB", COPY_AGREED, 0, "one lags"},
    {"aab", COPY_AGREED, 0, "the wrong one judges itself"},
    {"aaabb", COPY_AGREED, 0, "so do two"},
    {"aaa------", COPY_AGREED, 0, "two witnesses suffice in a large cluster"},
    {"a##", COPY_AGREED, 0, "the others have another schema"},
    {"aa##-", COPY_AGREED, 0, "most of the comparable ones agree"},
    {"a-", COPY_UNSURE, 0, "the only other one is away"},
    {"aBB", COPY_UNSURE, 0, "rows of another index contradict nothing"},
    {"aAA", COPY_UNSURE, 0, "nor do they confirm anything"},
    {"a#-", COPY_UNSURE, 0, "the only comparable one is away"},
    {"aa---", COPY_UNSURE, 0, "one witness among five"},
    {"abb", COPY_OUTVOTED, 2, "two of three"},
    {"acbbb", COPY_OUTVOTED, 3, "the source is one of the majority"},
    {"aabbb", COPY_OUTVOTED, 3, "three of five"},
    {"ab", COPY_DISPUTED, 2, "two servers have no majority"},
    {"abc", COPY_DISPUTED, 2, "all differ"},
    {"ab-", COPY_DISPUTED, 2, "the third is away"},
    {"abB", COPY_DISPUTED, 2, "the third is at another index"},
    {"ab#", COPY_DISPUTED, 2, "the third has another schema"},
    {"aabb", COPY_DISPUTED, 3, "half is no majority"},
    {"abb--", COPY_DISPUTED, 2, "most of those who answer are none either"},
    {"aaab---", COPY_DISPUTED, 4, "witnesses do not outweigh a dissent"},
    {"ab2", COPY_DISPUTED, 2, "a copy does not outvote with its source"},
    {"a1b", COPY_DISPUTED, 3, "nor does it acquit its source"},
    {"1ab", COPY_DISPUTED, 3, "or itself"},
    {"a22", COPY_DISPUTED, 2, "copies alone still raise the alarm"},
    {"1bb", COPY_OUTVOTED, 2, "a copy is outvoted like any other"},
    {"a2bbb", COPY_OUTVOTED, 0, "the majority does not need the copy"},
    {"a11", COPY_AGREED, 0, "none differs"},
    {"1a-", COPY_AGREED, 0, "none is known to differ"},
};

static struct copy_vote vote_of(char c, uint32_t server)
{
    bool is_unconfirmed = c == '1' || c == '2';

    c = is_unconfirmed ? (char)(c - '1' + 'a') : c;
    return (struct copy_vote){.server = server,
                              .is_unconfirmed = is_unconfirmed,
                              .answered = c != '-',
                              .index = c >= 'A' && c <= 'Z' ? 8 : 7,
                              .shape = c == '#' ? 3 : 1,
                              .digest = {[ROW_SLICE_DIGEST - 1] = c | 0x20}};
}

static void each_case_has_its_verdict(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct copy_vote votes[SERVERS_MAX];
        size_t count = strlen(cases[i].servers);
        enum copy_verdict verdict;
        uint32_t rival = 0;

        for (size_t n = 0; n < count; n++) {
            votes[n] = vote_of(cases[i].servers[n], (uint32_t)n + 1);
        }
        verdict = copy_vote_decide(votes, count, &votes[0], &rival);
        if (verdict != cases[i].verdict ||
            (cases[i].rival != 0 && rival != cases[i].rival)) {
            fail_msg("%s (%s): verdict %d, rival %u", cases[i].servers,
                     cases[i].why, verdict, rival);
        }
    }
}

static bool confirms(const char *servers)
{
    struct copy_vote votes[SERVERS_MAX];

    for (size_t n = 0; servers[n] != '\0'; n++) {
        votes[n] = vote_of(servers[n], (uint32_t)n + 1);
    }
    return copy_vote_confirms(votes, strlen(servers), &votes[0]);
}

static void a_copy_needs_a_witness_beside_its_source(void **state)
{
    (void)state;
    assert_true(confirms("1aa"));
    assert_true(confirms("1aab-"));
    assert_true(confirms("11a"));
    assert_true(confirms("1a"));
    assert_false(confirms("1a-"));
    assert_false(confirms("1aA"));
    assert_false(confirms("1ab"));
    assert_false(confirms("111a-"));
}

static void one_server_has_the_turn_until_it_ends_or_lapses(void **state)
{
    const uint64_t renewed_ms = 5 + REPLACE_TURN_MS - 1;
    _Atomic uint64_t turn = 0;

    (void)state;
    assert_true(replace_turn_grant(&turn, 1, false, 5));
    assert_false(replace_turn_grant(&turn, 2, true, 6));
    assert_false(replace_turn_grant(&turn, 2, false, 7));
    assert_true(replace_turn_grant(&turn, 1, false, renewed_ms));
    assert_false(
        replace_turn_grant(&turn, 2, false, renewed_ms + REPLACE_TURN_MS - 1));
    assert_true(
        replace_turn_grant(&turn, 2, false, renewed_ms + REPLACE_TURN_MS));
    assert_true(
        replace_turn_grant(&turn, 2, true, renewed_ms + REPLACE_TURN_MS));
    assert_true(
        replace_turn_grant(&turn, 3, false, renewed_ms + REPLACE_TURN_MS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_case_has_its_verdict),
        cmocka_unit_test(a_copy_needs_a_witness_beside_its_source),
        cmocka_unit_test(one_server_has_the_turn_until_it_ends_or_lapses),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
