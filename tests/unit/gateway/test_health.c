/* test_health.c: what is known becomes states, and what to do.
 *
 * Goal: a server that is well says so; each thing that can be wrong has its
 * check, its state and its advice.
 * Method: one fact after the other made bad.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "gateway/admin/health.h"

static const struct health_facts well = {
    .leader_known = true, .servers = 2, .drives = 6, .free_percent = 50};

static void all_is_well(void **state)
{
    struct health_check checks[HEALTH_CHECKS];

    (void)state;
    assert_int_equal(health_judge(&well, checks), HEALTH_OK);
    for (size_t i = 0; i < HEALTH_CHECKS; i++) {
        assert_int_equal(checks[i].state, HEALTH_OK);
        assert_string_equal(checks[i].todo, "");
        assert_string_not_equal(checks[i].says, "");
    }
}

static void each_fact_has_its_check(void **state)
{
    struct alarm alarm = {.name = "fire", .title = "A drive burns."};
    struct health_facts f[13];
    static const struct {
        const char *name;
        enum health_state state;
    } expected[] = {
        {"ready", HEALTH_FAILING},     {"ready", HEALTH_FAILING},
        {"catalogue", HEALTH_FAILING}, {"servers", HEALTH_WARNING},
        {"drives", HEALTH_WARNING},    {"space", HEALTH_WARNING},
        {"space", HEALTH_WARNING},     {"data", HEALTH_FAILING},
        {"data", HEALTH_WARNING},      {"memory", HEALTH_WARNING},
        {"events", HEALTH_WARNING},    {"clock", HEALTH_WARNING},
        {"alarms", HEALTH_WARNING},
    };

    (void)state;
    for (size_t i = 0; i < 13; i++) {
        f[i] = well;
    }
    f[0].unready = "starting";
    f[1].unready = "removed";
    f[1].removed = true;
    f[2].leader_known = false;
    f[3].servers_silent = 1;
    f[4].drives_failed = 1;
    f[5].drives_full = 1;
    f[6].free_percent = 9;
    f[7].shards.chunks_lost = 1;
    f[8].slots_homeless = 1;
    f[9].pool_percent = 95;
    f[10].events_lost = 1;
    f[11].time = (struct time_facts){
        .own_ms = 1, .agreed_ms = 1, .latest_ms = 2 * TIMEKEEPER_APART_MS};
    f[12].alarms = (struct alarms){&alarm, 1};
    for (size_t i = 0; i < 13; i++) {
        struct health_check checks[HEALTH_CHECKS];
        assert_int_equal(health_judge(&f[i], checks), expected[i].state);
        for (size_t j = 0; j < HEALTH_CHECKS; j++) {
            bool is_it = strcmp(checks[j].name, expected[i].name) == 0;
            assert_int_equal(checks[j].state,
                             is_it ? expected[i].state : HEALTH_OK);
            assert_int_equal(checks[j].todo[0] != '\0', is_it);
        }
    }
}

static void data_is_well_only_if_all_was_checked_and_repaired(void **state)
{
    static const struct {
        struct survey shards;
        const char *says;
    } cases[] = {
        {{.unchecked = {1, 0}}, "has not finished on this server"},
        {{.unchecked = {3, 2}}, "has not finished on server 2 and 2 more"},
        {{.unchecked = {1, 2}, .paused = {1, 2}}, "not running on server 2"},
        {{.chunks_queued = 7}, "rebuilt (chunks: 7)"},
        {{.chunks_queued = 7, .unchecked = {1, 2}}, "chunks: at least 7"},
        {{.silent = {1, 3}}, "server 3 did not answer"},
        {{.cut_off = {1, 3}}, "server 3 cannot use every drive"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct health_check checks[HEALTH_CHECKS], *data = checks;
        struct health_facts f = well;
        f.shards = cases[i].shards;
        assert_int_equal(health_judge(&f, checks), HEALTH_WARNING);
        while (strcmp(data->name, "data") != 0) {
            data++;
        }
        assert_non_null(strstr(data->says, cases[i].says));
        assert_string_not_equal(data->todo, "");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_is_well),
        cmocka_unit_test(each_fact_has_its_check),
        cmocka_unit_test(data_is_well_only_if_all_was_checked_and_repaired),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
