/* Goal: who votes: an odd number, three before five, the lost replaced, one
 * change at a time, and never so that a majority is lost on the way.
 * Method: small clusters; and random histories that must come to rest.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "cluster/members.h"

#define MAX 8

struct world {
    struct meta_member members[MAX * 4];
    size_t member_count;
    struct member_server servers[MAX];
    size_t server_count;
};

static void add_server(struct world *w, uint32_t id)
{
    w->servers[w->server_count++] = (struct member_server){
        .id = id, .in = true, .meta = true, .heard = true, .fit = true};
}

static struct meta_member *find(struct world *w, uint32_t id)
{
    for (size_t i = 0; i < w->member_count; i++) {
        if (w->members[i].server == id) {
            return &w->members[i];
        }
    }
    return NULL;
}

/* One step; false when there is none. */
static bool step(struct world *w, unsigned max)
{
    struct member_step s =
        members_next(w->members, w->member_count, w->servers, w->server_count,
                     w->members[0].server, max);
    struct meta_member *m = find(w, s.server);

    if (s.server == 0) {
        return false;
    }
    if (s.lead) { /* the first member leads */
        struct meta_member heir = *m;
        assert_int_equal(heir.role, META_VOTER);
        *m = w->members[0];
        w->members[0] = heir;
    } else if (s.remove) {
        assert_non_null(m);
        *m = w->members[--w->member_count];
    } else if (m == NULL) {
        assert_int_equal(s.role, META_SPARE);
        w->members[w->member_count++] =
            (struct meta_member){s.server, META_SPARE};
    } else {
        assert_int_not_equal(m->role, s.role);
        m->role = s.role;
    }
    return true;
}

static unsigned settle(struct world *w, unsigned max)
{
    unsigned voters = 0;
    int steps = 0;

    while (step(w, max)) {
        assert_true(++steps < 100);
    }
    for (size_t i = 0; i < w->member_count; i++) {
        voters += w->members[i].role == META_VOTER;
    }
    return voters;
}

static void begin(struct world *w)
{
    *w = (struct world){.members = {{1, META_VOTER}}, .member_count = 1};
    add_server(w, 1);
}

static void voters_are_one_three_or_five(void **state)
{
    static const unsigned want[] = {1, 1, 3, 3, 5, 5, 5};
    struct world w;

    (void)state;
    begin(&w);
    for (uint32_t n = 1; n <= 7; n++) {
        assert_int_equal(settle(&w, 5), want[n - 1]);
        assert_int_equal(w.member_count, n);
        for (size_t i = want[n - 1]; i < n; i++) { /* the others stand by */
            assert_int_equal(w.members[i].role, META_STANDBY);
        }
        add_server(&w, n + 1);
    }
}

static void a_lost_voter_is_replaced_by_one_that_is_heard(void **state)
{
    struct world w;

    (void)state;
    begin(&w);
    for (uint32_t id = 2; id <= 4; id++) {
        add_server(&w, id);
    }
    assert_int_equal(settle(&w, 5), 3);
    assert_int_equal(find(&w, 4)->role, META_STANDBY);
    w.servers[1].heard = false; /* server 2 */
    assert_int_equal(settle(&w, 5), 3);
    assert_int_equal(find(&w, 4)->role, META_VOTER);
    assert_int_equal(find(&w, 2)->role, META_SPARE);
    w.servers[1].heard = true;
    assert_int_equal(settle(&w, 5), 3);
    assert_int_equal(find(&w, 2)->role, META_STANDBY);
}

static void a_lost_voter_without_a_standby_keeps_its_vote(void **state)
{
    struct world w;

    (void)state;
    begin(&w);
    add_server(&w, 2);
    add_server(&w, 3);
    assert_int_equal(settle(&w, 5), 3);
    w.servers[2].heard = false;
    /* Two of three go on; to make one of it would only lose safety. */
    assert_int_equal(settle(&w, 5), 3);
}

static void a_server_without_the_role_stands_by(void **state)
{
    struct world w;

    (void)state;
    begin(&w);
    for (uint32_t id = 2; id <= 4; id++) {
        add_server(&w, id);
    }
    settle(&w, 5);
    w.servers[2].meta = false;
    assert_int_equal(settle(&w, 5), 3);
    assert_int_not_equal(find(&w, 3)->role, META_VOTER);
    assert_int_equal(find(&w, 4)->role, META_VOTER);
}

static void a_removed_server_leaves(void **state)
{
    struct world w;

    (void)state;
    begin(&w);
    for (uint32_t id = 2; id <= 4; id++) {
        add_server(&w, id);
    }
    settle(&w, 5);
    w.servers[2].in = false;
    assert_int_equal(settle(&w, 5), 3);
    assert_null(find(&w, 3));
}

/* The others stop listening to a leader that was removed. If it had taken a
 * vote away first, those that are left could be fewer than a majority for ever.
 */
static void a_removed_leader_leaves_the_votes_to_its_successor(void **state)
{
    struct world w;
    struct member_step s;

    (void)state;
    begin(&w);
    add_server(&w, 2);
    add_server(&w, 3);
    assert_int_equal(settle(&w, 5), 3);
    w.servers[0].in = false;
    s = members_next(w.members, w.member_count, w.servers, w.server_count, 1,
                     5);
    assert_int_equal(s.server, 0);
    s = members_next(w.members, w.member_count, w.servers, w.server_count, 2,
                     5);
    assert_int_equal(s.server, 1);
    assert_true(s.remove);
}

static void every_history_comes_to_rest(void **state)
{
    (void)state;
    for (unsigned seed = 1; seed <= 300; seed++) {
        struct world w;
        srand(seed);
        begin(&w);
        for (int round = 0; round < 20; round++) {
            size_t at = (size_t)rand() % MAX;
            if (w.server_count < MAX && rand() % 2 == 0) {
                add_server(&w, (uint32_t)w.server_count + 1);
            } else if (at > 0 && at < w.server_count) {
                w.servers[at].heard = rand() % 2;
                w.servers[at].meta = rand() % 4 != 0;
                w.servers[at].in = rand() % 8 != 0;
            }
            settle(&w, 5);
            assert_int_equal(find(&w, 1)->role, META_VOTER);
        }
        for (size_t i = 0; i < w.server_count; i++) {
            w.servers[i].heard = w.servers[i].meta = w.servers[i].in = true;
        }
        assert_int_equal(settle(&w, 5) % 2, 1);
    }
}

static bool has_quorum(const struct world *w)
{
    return members_have_quorum(w->members, w->member_count, w->servers,
                               w->server_count);
}

/* @drained has a bit for each of the @count servers. */
static void drain_and_remove(unsigned count, unsigned drained)
{
    struct world w;

    begin(&w);
    for (uint32_t id = 2; id <= count; id++) {
        add_server(&w, id);
    }
    settle(&w, 5);
    for (unsigned i = 0; i < count; i++) {
        w.servers[i].leaving = (drained >> i & 1) != 0;
    }
    assert_int_equal(settle(&w, 5) % 2, 1);
    for (unsigned i = 0; i < count; i++) {
        w.servers[i].in = !w.servers[i].leaving;
    }
    assert_true(has_quorum(&w));
}

static void all_drained_servers_can_go_at_once(void **state)
{
    (void)state;
    for (unsigned count = 2; count <= MAX; count++) {
        for (unsigned drained = 1; drained < (1u << count) - 1; drained++) {
            drain_and_remove(count, drained);
        }
    }
}

static void a_drained_voter_without_a_successor_keeps_its_vote(void **state)
{
    struct world w;

    (void)state;
    begin(&w);
    add_server(&w, 2);
    add_server(&w, 3);
    w.servers[0].leaving = true;
    assert_int_equal(settle(&w, 5), 3);
    w.servers[1].leaving = true;
    w.servers[2].heard = false;
    assert_int_equal(settle(&w, 5), 3);
    assert_true(has_quorum(&w));
    w.servers[1].in = false;
    assert_false(has_quorum(&w));
}

/* Servers join one by one, in the zones that the letters of @zones name. */
static void join_zones(struct world *w, const char *zones)
{
    begin(w);
    w->servers[0].zone = (uint16_t)zones[0];
    for (uint32_t i = 1; zones[i] != '\0'; i++) {
        settle(w, 5);
        add_server(w, i + 1);
        w->servers[i].zone = (uint16_t)zones[i];
    }
}

/* Returns the zones of the voters, once nothing moves. */
static const char *voting_zones(struct world *w)
{
    static char zones[MAX + 1];
    size_t count = 0;

    settle(w, 5);
    for (size_t i = 0; i < w->server_count; i++) {
        if (members_votes(w->members, w->member_count, w->servers[i].id)) {
            zones[count++] = (char)w->servers[i].zone;
        }
    }
    zones[count] = '\0';
    return zones;
}

static void votes_spread_over_the_zones(void **state)
{
    static const char *const cases[][2] = {
        {"aabc", "abc"},     {"aaab", "aab"},       {"aabb", "aab"},
        {"aaabc", "aaabc"},  {"aaabbc", "aabbc"},   {"aaaaabc", "aaabc"},
        {"aabbcc", "aabbc"}, {"aaaaaaaa", "aaaaa"}, {"aaabbbcc", "aabbc"}};
    struct world w;

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        join_zones(&w, cases[i][0]);
        assert_string_equal(voting_zones(&w), cases[i][1]);
    }
    join_zones(&w, "aabc");
    w.servers[3].meta = false;
    assert_string_equal(voting_zones(&w), "aab");
}

static void a_vote_changes_its_zone_only_while_all_is_calm(void **state)
{
    struct world w;

    (void)state;
    for (size_t unfit = 1; unfit < 4; unfit++) {
        join_zones(&w, "aabc");
        w.servers[unfit].fit = false;
        assert_string_equal(voting_zones(&w), "aab");
        w.servers[unfit].fit = true;
        w.servers[unfit].other_version = true;
        assert_string_equal(voting_zones(&w), "aab");
        w.servers[unfit].other_version = false;
        assert_string_equal(voting_zones(&w), "abc");
    }
}

static void a_lost_vote_goes_to_the_zone_that_lost_it(void **state)
{
    struct world w;

    (void)state;
    join_zones(&w, "aabbcac");
    assert_string_equal(voting_zones(&w), "aabbc");
    w.servers[4].heard = false;
    assert_true(step(&w, 5));
    assert_int_equal(find(&w, 7)->role, META_VOTER);
}

static void leads_are_spread_over_the_voters(void **state)
{
    const struct meta_member members[] = {{1, META_VOTER},
                                          {2, META_STANDBY},
                                          {3, META_VOTER},
                                          {4, META_VOTER},
                                          {5, META_SPARE}};

    (void)state;
    assert_int_equal(members_lead(members, 5, 0), 1);
    assert_int_equal(members_lead(members, 5, 1), 3);
    assert_int_equal(members_lead(members, 5, 2), 4);
    assert_int_equal(members_lead(members, 5, 3), 1);
    assert_int_equal(members_lead(members, 0, 3), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(leads_are_spread_over_the_voters),
        cmocka_unit_test(voters_are_one_three_or_five),
        cmocka_unit_test(votes_spread_over_the_zones),
        cmocka_unit_test(a_vote_changes_its_zone_only_while_all_is_calm),
        cmocka_unit_test(a_lost_vote_goes_to_the_zone_that_lost_it),
        cmocka_unit_test(a_lost_voter_is_replaced_by_one_that_is_heard),
        cmocka_unit_test(a_lost_voter_without_a_standby_keeps_its_vote),
        cmocka_unit_test(a_server_without_the_role_stands_by),
        cmocka_unit_test(a_removed_server_leaves),
        cmocka_unit_test(a_removed_leader_leaves_the_votes_to_its_successor),
        cmocka_unit_test(all_drained_servers_can_go_at_once),
        cmocka_unit_test(a_drained_voter_without_a_successor_keeps_its_vote),
        cmocka_unit_test(every_history_comes_to_rest),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
