/* test_site_upgrade.c: the one policy of sites whose rules have differed.
 *
 * Goal: it has every site's restrictions and locks, and ends a version only as
 * all sites did.
 * Method: merges policies, and asks the result about keys.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "base/err.h"
#include "policy/store_policy.h"
#include "store/remotes/sites/site_upgrade.h"

#define POLICY(members) "{\"version\":1,\"bucket\":\"bkt\"," members "}"
#define RULES(list) POLICY("\"rules\":[" list "]")
#define LOGS                               \
    "{\"name\":\"logs\",\"prefix\":\"log/" \
    "\",\"retention\":{\"maximum\":\"1s\"}}"
#define FILES(members) "{\"name\":\"files\",\"prefix\":\"file/\"," members "}"

static const char *const policies[] = {
    RULES(LOGS "," FILES("\"retention\":{\"minimum\":\"2s\",\"maximum\":\"3s\","
                         "\"mode\":\"compliance\",\"versions\":0}")),
    RULES(FILES("\"privacy\":{\"sealing\":\"cluster\",\"may_open\":[\"/ann\"]},"
                "\"retention\":{\"hold\":true}") "," LOGS),
    ""};

static void restrictions_add_up_and_only_common_deletions_stay(void **state)
{
    (void)state;
    for (size_t count = 2; count <= 3; count++) {
        struct store_policy *p = nullptr;
        struct store_care file, log;
        struct buf text = {};
        struct err err = {};
        assert_int_equal(site_upgrade_merge(policies, count, &text, &err), 0);
        assert_int_equal(store_policy_read(text.data, text.len, &p, &err), 0);
        store_policy_care(p, "file/a", 6, &file);
        store_policy_care(p, "log/a", 5, &log);
        assert_int_equal(log.maximum_ms, count == 2 ? 1000 : 0);
        assert_null(file.maximum_by);
        assert_null(file.versions_by);
        assert_non_null(file.hold_by);
        assert_int_equal(file.minimum_ms, 2000);
        assert_int_equal(file.mode, STORE_MODE_COMPLIANCE);
        assert_null(store_policy_closed(p, "file/a", false, "/ann"));
        assert_non_null(store_policy_closed(p, "file/a", false, "/eve"));
        assert_string_equal(p->rules[p->count - 1].name, SITE_UNSETTLED_RULE);
        store_policy_free(p);
        buf_free(&text);
    }
}

static void a_restriction_keeps_its_pattern(void **)
{
    static const char *const differing[] = {
        RULES("{\"name\":\"a\",\"pattern\":\"*/cam/"
              "\",\"retention\":{\"hold\":true}}"),
        ""};
    struct store_policy *p = nullptr;
    struct buf text = {};
    struct err err = {};

    assert_int_equal(site_upgrade_merge(differing, 2, &text, &err), 0);
    assert_int_equal(store_policy_read(text.data, text.len, &p, &err), 0);
    assert_true(store_policy_lock(p, "d/cam/a", 7, 0).hold);
    assert_false(store_policy_lock(p, "d/log/a", 7, 0).hold);
    store_policy_free(p);
    buf_free(&text);
}

static void a_setting_of_the_whole_bucket_stays_unless_two_differ(void **state)
{
    const char *const subjects[] = {"", POLICY("\"subject\":\"person\""),
                                    POLICY("\"subject\":\"driver\"")};
    struct buf text = {};
    struct err err = {};

    (void)state;
    assert_int_equal(site_upgrade_merge(subjects, 2, &text, &err), 0);
    assert_non_null(strstr((const char *)text.data, "\"subject\":\"person\""));
    buf_free(&text);
    assert_int_equal(site_upgrade_merge(subjects, 3, &text, &err),
                     ERR_BAD_INPUT);
    assert_string_equal(err.text, "subject: differs");
    buf_free(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(restrictions_add_up_and_only_common_deletions_stay),
        cmocka_unit_test(a_restriction_keeps_its_pattern),
        cmocka_unit_test(a_setting_of_the_whole_bucket_stays_unless_two_differ),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
