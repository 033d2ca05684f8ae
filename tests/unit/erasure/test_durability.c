/* test_durability.c: years of simulated failures.
 *
 * Goal: the expected loss is the one that theory and counting give; what is
 * rebuilt and read is what the code needs; the same input gives the same.
 * Method: fleets that fail so often that losses can be counted.
 */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/err.h"
#include "erasure/durability.h"

#define DAY 86400.0
#define YEAR (365.25 * DAY)
#define GB 1000000000ull

/* A slot has 20 GB, and is rebuilt in some days. */
static struct durability_input fleet(struct ec_policy policy, double rate)
{
    return (struct durability_input){.policy = policy,
                                     .groups = 300,
                                     .zones = 3,
                                     .nodes = 10,
                                     .drives = 2,
                                     .drive_bytes = 330 * GB,
                                     .drive_rate = rate,
                                     .rebuild_bytes_s = 2e5,
                                     .repair_after_s = 600,
                                     .replace_after_s = 5 * DAY,
                                     .years = 50,
                                     .seed = 7};
}

static struct durability simulate(const struct durability_input *in)
{
    struct durability d;
    struct err err = {{0}};

    if (durability_simulate(in, &d, &err) != 0) {
        fail_msg("%s", err.text);
    }
    return d;
}

static void is_near(double got, double want, double slack)
{
    if (!(fabs(got - want) <= slack * want)) {
        fail_msg("%g, and %g was expected", got, want);
    }
}

/* Of a pair: one is lost at twice the rate, and the other while it is rebuilt:
 * 2 * rate * (time missing) * rate. */
static void losses_are_as_many_as_theory_and_counting_say(void **state)
{
    struct durability_input in = fleet((struct ec_policy){.k = 1, .m = 1}, 0.5);
    double years = in.years * in.groups;
    struct durability d;

    (void)state;
    in.rebuild_bytes_s = 5e4;
    d = simulate(&in);
    assert_true(d.groups_lost > 100);
    assert_int_equal(d.calculated, 0);
    is_near((double)d.drives_lost, 0.5 * 60 * in.years, 0.1);
    is_near(d.loss_rate, 2 * 0.5 * 0.5 * d.missing_mean_s / YEAR, 0.15);
    is_near((double)d.groups_lost / years, d.loss_rate, 0.25);
}

/* So rare that it was not seen: what is calculated is near what is seen when
 * all fails ten times as often, and scaled by the third power. */
static void what_is_too_rare_is_calculated(void **state)
{
    struct durability_input in =
        fleet((struct ec_policy){.k = 4, .m = 2}, 0.05);
    struct durability rare, often;

    (void)state;
    in.years = 20;
    in.rebuild_bytes_s = 2e6;
    rare = simulate(&in);
    in.drive_rate = 0.5;
    in.years = 100;
    often = simulate(&in);
    assert_true(rare.calculated > 0 && often.calculated == 0);
    assert_true(rare.loss_rate > often.loss_rate / 1000 / 4);
    assert_true(rare.loss_rate < often.loss_rate / 1000 * 4);
}

static void repair_reads_what_the_code_needs(void **state)
{
    static const struct {
        struct ec_policy policy;
        double reads;
    } cases[] = {{{.k = 1, .m = 2}, 1},
                 {{.k = 4, .m = 2}, 4},
                 {{.k = 6, .m = 4, .l = 2}, 3.6 /* 8 of 10 locally */}};

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct durability_input in = fleet(cases[i].policy, 0.1);
        struct durability d;
        in.rebuild_bytes_s = 1e8;
        d = simulate(&in);
        is_near(d.read_bytes / d.rebuilt_bytes, cases[i].reads, 0.05);
        is_near(d.rebuilt_bytes, (double)d.drives_lost * 330 * GB, 0.15);
    }
}

static void whole_nodes_and_growth(void **state)
{
    struct durability_input in =
        fleet((struct ec_policy){.k = 4, .m = 2}, 0.01);
    struct durability d, again;

    (void)state;
    in.node_rate = 0.2;
    d = simulate(&in);
    is_near((double)d.nodes_lost, 0.2 * 30 * in.years, 0.15);
    assert_true(d.drives_lost > 1.5 * (double)d.nodes_lost);
    is_near(d.growth, 2 / 62.0, 0.2);
    assert_true(d.growth_excess < 1.2);
    assert_int_equal(d.survival.drives, 2);
    again = simulate(&in);
    assert_memory_equal(&d, &again, sizeof d);
    in.seed++;
    again = simulate(&in);
    assert_true(again.drives_lost != d.drives_lost);
    in.zones = in.nodes = 1; /* alone: with it all is lost, again and again */
    in.drives = 6;
    assert_true(simulate(&in).groups_lost > in.groups);
}

/* Each of two nodes holds three slots of 4+2, so either takes all with it. */
static void slots_that_share_a_node_are_lost_together(void **state)
{
    struct durability_input in =
        fleet((struct ec_policy){.k = 4, .m = 2}, 0.01);
    struct durability d;

    (void)state;
    in.zones = 1;
    in.nodes = 2;
    in.drives = 6;
    in.node_rate = 0.005;
    in.rebuild_bytes_s = 1e8;
    d = simulate(&in);
    assert_int_equal(d.calculated, 0);
    is_near(d.loss_rate, 2 * in.node_rate, 0.05);
}

static bool not_on(void *arg, double share)
{
    *(double *)arg = share;
    return false;
}

static void bad_numbers_are_refused_and_it_can_be_ended(void **state)
{
    struct durability_input in = fleet((struct ec_policy){.k = 4, .m = 2}, 0);
    struct durability d;
    double share = 0;

    (void)state;
    assert_int_equal(durability_simulate(&in, &d, NULL), ERR_BAD_INPUT);
    in.drive_rate = 1;
    in.go_on = not_on;
    in.arg = &share;
    assert_int_equal(durability_simulate(&in, &d, NULL), ERR_CLOSED);
    assert_true(share > 0 && share < 1);
    in.nodes = 2000;
    assert_int_equal(durability_simulate(&in, &d, NULL), ERR_LIMIT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(losses_are_as_many_as_theory_and_counting_say),
        cmocka_unit_test(what_is_too_rare_is_calculated),
        cmocka_unit_test(repair_reads_what_the_code_needs),
        cmocka_unit_test(whole_nodes_and_growth),
        cmocka_unit_test(slots_that_share_a_node_are_lost_together),
        cmocka_unit_test(bad_numbers_are_refused_and_it_can_be_ended),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
