/* test_agent_needs.c: which agent a policy needs, and which agent a device has.
 *
 * Goal: an agent is too old from exactly the release that lacks a field, and it
 * leaks only under a policy that redacts or keeps.
 * Method: examples, each against every release.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "fleet/agent_needs.h"
#include "fleet/habit.h"

static const struct {
    const char *policy, *bucket_redacts;
    const char *release, *field;
    enum agent_fit older; /* how an agent before @release fits */
} examples[] = {
    {"{\"rate\":1,\"classes\":{\"3\":{\"priority\":1}}}", "",
     .release = "0.1.0"},
    {"{\"redact\":{\"json\":[\"gps\"],\"metadata\":[\"a.b\"]}}", "",
     .release = "0.1.0"},
    {"{\"report\":\"1s\"}", "", "0.2.0", "report", AGENT_DISOBEYS},
    {"{\"report\":\"1s\",\"redact\":{\"json\":[]}}", "", "0.2.0", "report",
     AGENT_DISOBEYS},
    {"{\"report\":\"1s\",\"redact\":{\"metadata\":[\"a\"]}}", "", "0.2.0",
     "report", AGENT_LEAKS},
    {"{\"report\":\"1s\"}", "{\"json\":[\"gps\"]}", "0.2.0", "report",
     AGENT_LEAKS},
    {"{\"gather\":[{},{\"subject\":\"a\"}]}", "", "0.3.0", "gather.*.subject",
     AGENT_DISOBEYS},
    {"{\"redact\":{\"json\":[\"a\",\"b.c\"]}}", "", "0.5.0",
     "a nested member in redact.json", AGENT_LEAKS},
    {"{}", "{\"json\":[\"b.c\"]}", "0.5.0", "a nested member in redact.json",
     AGENT_LEAKS},
    {"{\"keep\":[]}", "", "0.6.0", "keep", AGENT_DISOBEYS},
    {"{\"gather\":[],\"keep\":[{\"size\":9}]}", "", "0.6.0", "keep",
     AGENT_LEAKS},
    {"{\"keep\":[{\"size\":9,\"zone\":\"UTC\"}]}", "", "0.7.0", "keep.*.zone",
     AGENT_LEAKS},
};

static void each_release_lacks_only_later_fields(void **)
{
    for (size_t i = 0; i < sizeof examples / sizeof examples[0]; i++) {
        for (int minor = 1; minor <= 10; minor++) {
            struct agent_release agent;
            struct agent_need need;

            snprintf(agent.name, sizeof agent.name, "0.%d.0", minor);
            need = agent_need_of_policy(agent, examples[i].policy,
                                        examples[i].bucket_redacts);
            if (minor >= examples[i].release[2] - '0') {
                assert_int_equal(need.fit, AGENT_OBEYS);
                continue;
            }
            assert_int_equal(need.fit, examples[i].older);
            assert_string_equal(need.release, examples[i].release);
            assert_string_equal(need.field, examples[i].field);
        }
    }
}

static void an_unknown_agent_lacks_nothing(void **)
{
    static const char *const others[] = {nullptr, "curl/7.88.1",
                                         "godwit-edge/next"};

    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        assert_int_equal(agent_need_of_policy(agent_release_named(others[i]),
                                              "{\"keep\":[{}]}", nullptr)
                             .fit,
                         AGENT_OBEYS);
    }
}

static void only_a_policy_that_withholds_bars_deliveries(void **)
{
    assert_null(agent_least_to_deliver("{}"));
    assert_null(
        agent_least_to_deliver("{\"policy\":{\"document\":\"{\\\"policy\\\":{"
                               "\\\"gather\\\":[]}}\"}}"));
    assert_string_equal(
        agent_least_to_deliver(
            "{\"policy\":{\"document\":\"{\\\"policy\\\":{\\\"gather\\\":[]},"
            "\\\"redact\\\":{\\\"json\\\":[\\\"a\\\"]}}\"}}"),
        "0.2.0");
}

static void a_report_tells_the_release(void **)
{
    static const struct {
        struct agent_release sender;
        const char *report, *reported, *settled;
    } rows[] = {
        {{"0.1.0"}, "{\"version\":\"0.1.0\"}", "0.1.0", "0.1.0"},
        {{"0.1.0"}, "{\"rejected\":0}", "0.2.0", "0.2.0"},
        {{"0.4.0"}, "{\"version\":\"7.0\",\"rejected\":0}", "0.4.0", "0.4.0"},
        {{"0.9.0"}, "{\"keeps\":1,\"keeps_times\":1}", "0.9.0", "0.9.0"},
        {{"0.9.0"}, "{\"keeps\":1,\"keeps_times\":0}", "0.9.0", "0.6.0"},
        {{"0.9.0"}, "{\"keeps\":0,\"keeps_times\":0}", "0.9.0", "0.5.0"},
        {{""}, "{}", "0.5.0", "0.5.0"},
        {{""}, "{\"version\":\"0.1.0\"}", "0.1.0", "0.1.0"},
        {{""}, "{\"version\":\"0.1.0\",\"rejected\":0}", "0.2.0", "0.2.0"},
        {{""}, "{\"version\":\"0.4.0\",\"rejected\":0}", "0.4.0", "0.4.0"},
        {{""}, "{\"version\":\"7.0\",\"rejected\":0}", "0.5.0", "0.5.0"},
        {{""}, "{\"keeps\":1}", "0.6.0", "0.6.0"},
        {{""}, "{\"keeps\":1,\"keeps_times\":1}", "", ""},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct habit habit = {};
        struct buf stored = {};
        struct agent_release reported, settled;

        strcpy(habit.agent, rows[i].sender.name);
        habit_put(&habit, rows[i].report, strlen(rows[i].report), &stored);
        reported = agent_release_reported((char *)stored.data);
        settled = agent_release_settled((char *)stored.data);
        assert_string_equal(reported.name, rows[i].reported);
        assert_string_equal(settled.name, rows[i].settled);
        buf_free(&stored);
    }
    assert_string_equal(agent_release_reported(nullptr).name, "");
}

static void the_second_release_calls_itself_the_first(void **)
{
    static const char both[] = "godwit-edge/0.1.0";

    assert_string_equal(agent_release_at_most(both).name, "0.2.0");
    assert_string_equal(agent_release_asking(both, nullptr).name, "0.1.0");
    assert_string_equal(agent_release_asking(both, "{}").name, "0.1.0");
    assert_string_equal(agent_release_asking(both, "{\"rejected\":0}").name,
                        "0.2.0");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_release_lacks_only_later_fields),
        cmocka_unit_test(an_unknown_agent_lacks_nothing),
        cmocka_unit_test(only_a_policy_that_withholds_bars_deliveries),
        cmocka_unit_test(a_report_tells_the_release),
        cmocka_unit_test(the_second_release_calls_itself_the_first),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
