/* test_apply_clock.c: the cluster's time.
 *
 * Goal: it is what a majority of those who keep the catalogue have on their
 * clocks; a minority, however far ahead or behind, moves it nowhere. The latest
 * that it has been is remembered until an operator has it set back.
 * Method: votes on a database in memory, in stores of one, three and four.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "meta/tables/history/command_timeline.h"
#include "tests/lib/apply_base.h"
#include "tests/lib/commands.h"

#define YEARS ((uint64_t)3650 * 86400000)

static const uint8_t cluster[META_CLUSTER_ID] = "cluster";
static const uint8_t token[META_TOKEN_HASH] = "token";

static int vote(struct base *b, size_t count, const struct command_clock *votes)
{
    COMMAND(&b->command, CLOCK_VOTE, .votes = COMMAND_LIST(votes, count));
    return go(b);
}

static int follow(struct base *b, size_t count,
                  const struct command_clock *votes)
{
    COMMAND(&b->command, CLOCK_FOLLOW, .votes = COMMAND_LIST(votes, count));
    return go(b);
}

static void server(struct base *b, uint8_t n, uint32_t roles)
{
    uint8_t key[META_FINGERPRINT] = {n};
    char name[8], address[8];
    struct command_server s = {.endpoint = BYTES(""),
                               .zone = BYTES("z"),
                               .roles = roles,
                               .fingerprint = key,
                               .format = 1};

    snprintf(name, sizeof name, "s%u", n);
    snprintf(address, sizeof address, "h:%u", n);
    s.name = bytes_of(name);
    s.address = bytes_of(address);
    if (n == 1) {
        COMMAND(&b->command, CLUSTER_INIT, .cluster = cluster, .server = s,
                .time_ms = 1);
    } else {
        COMMAND(&b->command, SERVER_JOIN, .token = token, .server = s,
                .time_ms = 1);
    }
    assert_int_equal(go(b), 0);
}

/* Servers 1 to @count, all of which keep the catalogue. */
static void init(struct base *b, uint8_t count)
{
    base_init(b);
    server(b, 1, META_SERVER_ROLES);
    COMMAND(&b->command, TOKEN_CREATE, .token = token, .uses = 9,
            .expires_ms = 1000, .note = bytes_of(""), .time_ms = 1);
    assert_int_equal(go(b), 0);
    for (uint8_t n = 2; n <= count; n++) {
        server(b, n, META_SERVER_ROLES);
    }
}

static void alone_a_vote_never_sets_it_back(void **state)
{
    struct base b;

    (void)state;
    base_init(&b);
    assert_int_equal(b.apply.state.clock_ms, 0);
    assert_int_equal(vote(&b, 1, (struct command_clock[]){{0, 500}}), 0);
    assert_int_equal(b.apply.state.clock_ms, 500);
    assert_int_equal(vote(&b, 1, (struct command_clock[]){{0, 400}}), 0);
    assert_int_equal(b.apply.state.clock_ms, 500);
    assert_int_equal(vote(&b, 0, NULL), ERR_PRECONDITION);
    assert_int_equal(vote(&b, 2, (struct command_clock[]){{0, 900}, {1, 900}}),
                     ERR_PRECONDITION);
    assert_int_equal(number(&b, "SELECT ms FROM clock"), 500);
    base_close(&b);
}

static void of_three_it_is_the_second(void **state)
{
    struct base b;

    (void)state;
    init(&b, 3);
    assert_int_equal(
        vote(&b, 3, (struct command_clock[]){{1, 700}, {2, 500}, {3, 600}}), 0);
    assert_int_equal(b.apply.state.clock_ms, 600);
    /* One is years ahead, another years behind. */
    assert_int_equal(
        vote(&b, 3, (struct command_clock[]){{1, YEARS}, {2, 1}, {3, 650}}), 0);
    assert_int_equal(b.apply.state.clock_ms, 650);
    base_close(&b);
}

static void two_of_three_are_enough_and_the_slower_counts(void **state)
{
    struct base b;

    (void)state;
    init(&b, 3);
    assert_int_equal(vote(&b, 2, (struct command_clock[]){{1, YEARS}, {3, 9}}),
                     0);
    assert_int_equal(b.apply.state.clock_ms, 9);
    assert_int_equal(vote(&b, 1, (struct command_clock[]){{1, 50}}),
                     ERR_PRECONDITION);
    assert_int_equal(b.apply.state.clock_ms, 9);
    base_close(&b);
}

static void of_four_two_that_run_ahead_are_no_majority(void **state)
{
    struct base b;

    (void)state;
    init(&b, 4);
    assert_int_equal(vote(&b, 4,
                          (struct command_clock[]){
                              {1, YEARS}, {2, YEARS}, {3, 30}, {4, 20}}),
                     0);
    assert_int_equal(b.apply.state.clock_ms, 30);
    base_close(&b);
}

static void only_who_keeps_the_catalogue_votes(void **state)
{
    struct base b;

    (void)state;
    init(&b, 3);
    server(&b, 4, META_SERVER_NODE);
    server(&b, 5, META_SERVER_GATEWAY);
    assert_int_equal(vote(&b, 4,
                          (struct command_clock[]){
                              {1, 10}, {4, YEARS}, {5, YEARS}, {77, YEARS}}),
                     ERR_PRECONDITION);
    COMMAND(&b.command, SERVER_REMOVE, .server = 3, .force = true);
    assert_int_equal(go(&b), 0);
    /* Of two, both. */
    assert_int_equal(
        vote(&b, 3, (struct command_clock[]){{1, 10}, {3, YEARS}, {5, YEARS}}),
        ERR_PRECONDITION);
    assert_int_equal(vote(&b, 2, (struct command_clock[]){{1, 10}, {2, 20}}),
                     0);
    assert_int_equal(b.apply.state.clock_ms, 10);
    base_close(&b);
}

static void who_votes_twice_is_refused(void **state)
{
    struct base b;

    (void)state;
    init(&b, 3);
    assert_int_equal(
        vote(&b, 2, (struct command_clock[]){{1, YEARS}, {1, YEARS}}),
        ERR_BAD_INPUT);
    assert_int_equal(vote(&b, 2, (struct command_clock[]){{2, 5}, {1, 5}}),
                     ERR_BAD_INPUT);
    assert_int_equal(b.apply.state.clock_ms, 0);
    base_close(&b);
}

static void assert_times(struct base *b, uint64_t time_ms, uint64_t latest_ms)
{
    struct meta_state again;

    assert_int_equal(b->apply.state.clock_ms, time_ms);
    assert_int_equal(b->apply.state.latest_ms, latest_ms);
    assert_int_equal(meta_state_get(&b->db, &again, NULL), 0);
    assert_int_equal(again.clock_ms, time_ms);
    assert_int_equal(again.latest_ms, latest_ms);
    assert_int_equal(number(b, "SELECT count(*) FROM clock_latest"),
                     latest_ms > time_ms);
}

static void it_follows_a_majority_back_and_remembers_the_latest(void **state)
{
    struct base b;

    (void)state;
    init(&b, 3);
    assert_int_equal(
        follow(&b, 3, (struct command_clock[]){{1, 900}, {2, 900}, {3, 900}}),
        0);
    assert_times(&b, 900, 900);
    /* One alone that was set back changes nothing. */
    assert_int_equal(
        follow(&b, 3, (struct command_clock[]){{1, 901}, {2, 20}, {3, 901}}),
        0);
    assert_times(&b, 901, 901);
    assert_int_equal(
        follow(&b, 3, (struct command_clock[]){{1, 902}, {2, 20}, {3, 30}}), 0);
    assert_times(&b, 30, 901);
    assert_int_equal(
        follow(&b, 3, (struct command_clock[]){{1, 40}, {2, 40}, {3, 40}}), 0);
    assert_times(&b, 40, 901);
    /* A vote that an older version left in the log. */
    assert_int_equal(
        vote(&b, 3, (struct command_clock[]){{1, 39}, {2, 39}, {3, 39}}), 0);
    assert_times(&b, 40, 901);
    assert_int_equal(
        follow(&b, 3, (struct command_clock[]){{1, 950}, {2, 950}, {3, 950}}),
        0);
    assert_times(&b, 950, 950);
    base_close(&b);
}

static void an_operator_has_the_latest_forgotten(void **state)
{
    struct base b;

    (void)state;
    base_init(&b);
    assert_int_equal(follow(&b, 1, (struct command_clock[]){{0, YEARS}}), 0);
    assert_int_equal(follow(&b, 1, (struct command_clock[]){{0, 500}}), 0);
    assert_times(&b, 500, YEARS);
    COMMAND(&b.command, CLOCK_SET_BACK, .latest_ms = YEARS, .time_ms = 501);
    assert_int_equal(go(&b), 0);
    assert_times(&b, 500, 500);
    COMMAND(&b.command, CLOCK_SET_BACK, .latest_ms = YEARS,
            .time_ms = 501); /* nothing is left to do */
    assert_int_equal(go(&b), 0);
    assert_times(&b, 500, 500);
    base_close(&b);
}

static void put_manifest(struct base *b, uint8_t run, uint64_t time_ms)
{
    uint8_t manifest[64] = {[8] = run};
    struct meta_content c = {
        .size_bytes = 9, .manifest = manifest, .manifest_len = sizeof manifest};

    COMMAND(&b->command, OBJECT_PUT, .bucket = bytes_of("b"),
            .key = bytes_of("k"), .content = command_content(&c),
            .etag = bytes_of("e"), .time_ms = time_ms);
    assert_int_equal(go(b), 0);
}

/* Else the drives would fill up until the day that was thought to be. */
static void what_was_let_go_in_the_future_is_collected_soon(void **state)
{
    static const uint8_t id[META_UPLOAD_ID] = "upload";
    static const uint8_t late[META_TOKEN_HASH] = "late";
    struct base b;

    (void)state;
    init(&b, 1);
    COMMAND(&b.command, BUCKET_CREATE, .bucket = bytes_of("b"),
            .owner = bytes_of("o"), .time_ms = 1);
    assert_int_equal(go(&b), 0);
    assert_int_equal(follow(&b, 1, (struct command_clock[]){{1, YEARS}}), 0);
    put_manifest(&b, 1, YEARS);
    put_manifest(&b, 2, YEARS);
    COMMAND(&b.command, UPLOAD_CREATE, .bucket = bytes_of("b"),
            .key = bytes_of("u"), .upload = id, .time_ms = YEARS);
    assert_int_equal(go(&b), 0);
    assert_int_equal(number(&b, "SELECT max(since) FROM garbage"), YEARS);
    assert_int_equal(follow(&b, 1, (struct command_clock[]){{1, 500}}), 0);
    assert_int_equal(number(&b, "SELECT max(since) FROM garbage"), 500);
    put_manifest(&b, 3, YEARS);
    assert_int_equal(number(&b, "SELECT count(*) FROM garbage"), 2);
    assert_int_equal(number(&b, "SELECT max(since) FROM garbage"), 500);
    assert_int_equal(number(&b, "SELECT created FROM upload"), YEARS);
    COMMAND(&b.command, TOKEN_CREATE, .token = late, .uses = 1,
            .expires_ms = YEARS + 60, .note = bytes_of(""), .time_ms = YEARS);
    assert_int_equal(go(&b), 0);
    COMMAND(&b.command, CLOCK_SET_BACK, .latest_ms = YEARS, .time_ms = 501);
    assert_int_equal(go(&b), 0);
    assert_int_equal(number(&b, "SELECT created FROM upload"), 500);
    assert_int_equal(
        number(&b, "SELECT expires FROM token WHERE created = 500"), 560);
    base_close(&b);
}

static void garbage_does_not_age_by_the_return_of_a_clock(void **state)
{
    static const struct {
        uint64_t time_ms, since_ms;
        bool keeps_ages;
    } steps[] = {
        {500, 500, true},                  /* the clock falls back */
        {15500, 500, true},                /* time passes */
        {900000, 500, false},              /* an older server reports a jump */
        {YEARS + 7, YEARS - 899500, true}, /* the clock returns */
        {2 * YEARS, YEARS - 899500, true}, /* the servers were stopped */
    };
    struct base b;

    (void)state;
    init(&b, 1);
    COMMAND(&b.command, BUCKET_CREATE, .bucket = bytes_of("b"),
            .owner = bytes_of("o"), .time_ms = 1);
    assert_int_equal(go(&b), 0);
    assert_int_equal(follow(&b, 1, (struct command_clock[]){{1, YEARS}}), 0);
    put_manifest(&b, 1, YEARS);
    put_manifest(&b, 2, YEARS);
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        const struct command_clock own = {1, steps[i].time_ms};
        const struct command_more more = {.keeps_ages = steps[i].keeps_ages};

        COMMAND(&b.command, CLOCK_FOLLOW, .votes = COMMAND_LIST(&own, 1));
        if (more.keeps_ages) {
            command_add_more(&b.command, 0, &more);
        }
        assert_int_equal(go(&b), 0);
        assert_int_equal(number(&b, "SELECT since FROM garbage"),
                         steps[i].since_ms);
    }
    base_close(&b);
}

static void a_slow_upload_does_not_shorten_the_delay(void **state)
{
    struct base b;

    (void)state;
    init(&b, 1);
    COMMAND(&b.command, TIMELINE_BEGIN, .id = 1, .time_ms = 1);
    assert_int_equal(go(&b), 0);
    COMMAND(&b.command, BUCKET_CREATE, .bucket = bytes_of("b"),
            .owner = bytes_of("o"), .time_ms = 1);
    assert_int_equal(go(&b), 0);
    assert_int_equal(vote(&b, 1, (struct command_clock[]){{1, 900}}), 0);
    put_manifest(&b, 1, 100);
    put_manifest(&b, 2, 200);
    assert_int_equal(number(&b, "SELECT since FROM garbage"), 900);
    base_close(&b);
}

static void it_is_read_again_with_the_database(void **state)
{
    struct base b;
    struct meta_state again;

    (void)state;
    init(&b, 3);
    assert_int_equal(
        vote(&b, 3, (struct command_clock[]){{1, 7}, {2, 7}, {3, 7}}), 0);
    assert_int_equal(meta_state_get(&b.db, &again, NULL), 0);
    assert_int_equal(again.clock_ms, 7);
    base_close(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(alone_a_vote_never_sets_it_back),
        cmocka_unit_test(of_three_it_is_the_second),
        cmocka_unit_test(two_of_three_are_enough_and_the_slower_counts),
        cmocka_unit_test(of_four_two_that_run_ahead_are_no_majority),
        cmocka_unit_test(only_who_keeps_the_catalogue_votes),
        cmocka_unit_test(who_votes_twice_is_refused),
        cmocka_unit_test(it_follows_a_majority_back_and_remembers_the_latest),
        cmocka_unit_test(an_operator_has_the_latest_forgotten),
        cmocka_unit_test(what_was_let_go_in_the_future_is_collected_soon),
        cmocka_unit_test(garbage_does_not_age_by_the_return_of_a_clock),
        cmocka_unit_test(a_slow_upload_does_not_shorten_the_delay),
        cmocka_unit_test(it_is_read_again_with_the_database),
    };

    return cmocka_run_group_tests_name("apply_clock", tests, NULL, NULL);
}
