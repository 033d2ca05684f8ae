/* test_policy_slips.c: a bucket's policy on its way in.
 *
 * Goal: what is written gets the stored form that means the same, and a rule
 * that cannot be meant is found with its right spelling. Method: tables.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "policy/policy_slips.h"
#include "policy/policy_text.h"
#include "policy/store_policy.h"

/* The rows have ' for ". The caller frees the result. */
static char *policy_of(const char *members)
{
    char *text = mem_printf("{'version':1,'bucket':'cctv',%s}\n", members);

    for (char *p = strchr(text, '\''); p != nullptr; p = strchr(p, '\'')) {
        *p = '"';
    }
    return text;
}

static struct store_policy *stored_from(const char *members, struct buf *stored)
{
    struct store_policy *policy = nullptr;
    char *text = policy_of(members);
    struct err err = {};

    policy_text_to_stored(text, strlen(text), stored);
    if (store_policy_read(stored->data, stored->len, &policy, &err) != 0) {
        fail_msg("%s: %s", members, err.text);
    }
    free(text);
    return policy;
}

static void a_residency_is_strict_unless_it_says_otherwise(void **)
{
    static const struct {
        const char *members;
        bool is_strict;
    } rows[] = {
        {"'residency':{'data':['a']}", false},
        {"'residency':{'data':['a'],'strict':false}", false},
        {"'residency':{'data':['a'],'keys':['a']}", true},
        {"'residency':{ 'catalogue':['a'],'data':['a'] }", true},
        {"'residency':{'data':['a'],'keys':['a'],'strict':true}", true},
        {"'residency':{ 'strict' : false , 'data':['a'],'keys':['a']}", false},
        {"'residency':{'data':['a'], 'strict':false, 'keys':['a']}", false},
        {"'residency':{'data':['a'],'keys':['a'],'strict':false }", false},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct buf stored = {}, written = {}, again = {};
        struct store_policy *policy = stored_from(rows[i].members, &stored);

        assert_int_equal(policy->strict, rows[i].is_strict);
        policy_text_to_written(stored.data, stored.len, &written);
        policy_text_to_stored(written.data, written.len, &again);
        assert_string_equal((char *)again.data, (char *)stored.data);
        store_policy_free(policy);
        buf_free(&stored);
        buf_free(&written);
        buf_free(&again);
    }
}

static void minutes_are_stored_as_seconds(void **)
{
    struct buf stored = {};
    struct store_policy *policy = stored_from(
        "'rules':[{'name':'6min','recode':{'after':'7min','ec':'2+1'},"
        "'retention':{'maximum':'6min','minimum':'5min'}}]",
        &stored);

    assert_string_equal(policy->rules[0].name, "6min");
    assert_int_equal(policy->rules[0].minimum_ms, 300000);
    assert_int_equal(policy->rules[0].maximum_ms, 360000);
    assert_int_equal(policy->rules[0].recode_ms, 420000);
    store_policy_free(policy);
    buf_free(&stored);
}

static int note(void *lines, const struct policy_slip *slip, struct err *)
{
    buf_printf(
        lines, "%s; unless %s\n", slip->text,
        slip->unless_key.text != nullptr ? slip->unless_key.text : "nothing");
    return 0;
}

#define HOLD(prefix) \
    "'rules':[{'name':'a','prefix':'" prefix "','retention':{'hold':true}}]"
#define PATTERN(pattern) \
    "'rules':[{'name':'a','pattern':'" pattern "','retention':{'hold':true}}]"
#define BESIDE_SEALED(pattern)                                          \
    "'rules':[{'name':'a','prefix':'p/','privacy':{'names':'sealed'}}," \
    "{'name':'b','pattern':'" pattern "','retention':{'hold':true}}]"
#define MAXIMUM(prefix, time)                \
    "'rules':[{'name':'a','prefix':'" prefix \
    "','retention':{"                        \
    "'maximum':'" time "'}}]"

#define NESTED(wide, narrow)                    \
    "'rules':[{'name':'all','retention':{" wide \
    "}},{'name':'a','prefix':'a/','retention':{" narrow "}}]"
#define CUT_SHORT NESTED("'maximum':'30d'", "'maximum':'1y'")

static void slips_are_found_unless_they_are_stored_already(void **)
{
    static const struct {
        const char *members, *present, *said;
    } rows[] = {
        {HOLD("gate/*"), nullptr, "write \"gate/\"; unless gate/*"},
        {HOLD("*"), nullptr, "write \"\""},
        {HOLD("*.mp4"), nullptr, "no wildcard"},
        {HOLD("fleet/*/cam/"), nullptr, "write \"pattern\": \"fleet/*/cam/\""},
        {HOLD("fleet/*/cam/"), HOLD("fleet/*/cam/"), nullptr},
        {HOLD("fleet/*/cam/"), PATTERN("fleet/*/cam/"), "no wildcard"},
        {PATTERN("fleet/*/cam/"), nullptr, nullptr},
        {PATTERN("cctv/*/cam/"), nullptr, "write \"*/cam/\"; unless cctv/\n"},
        {PATTERN("${GROUP}/*/"), nullptr, "no variable"},
        {BESIDE_SEALED("p/*/cam/"), nullptr,
         "rules[1].pattern: \"p/*/cam/\" would match no key: names are sealed"},
        {BESIDE_SEALED("p/cam/*/"), nullptr, "names are sealed"},
        {BESIDE_SEALED("p/*/AAAAAAAAAAAAAAAAAAAAAAAA/"), nullptr,
         "names are sealed"},
        {BESIDE_SEALED("p/AAAAAAAAAAAAAAAAAAAAAAAA/*/"), nullptr, nullptr},
        {BESIDE_SEALED("*/cam/"), nullptr, nullptr},
        {HOLD("/gate/"), nullptr, "write \"gate/\"; unless /gate/"},
        {HOLD("./gate/"), nullptr, "write \"gate/\""},
        {HOLD("s3://cctv/gate/"), nullptr, "write \"gate/\""},
        {HOLD("arn:aws:s3:::cctv/gate/*"), nullptr, "write \"gate/\""},
        {HOLD("cctv/gate/"), nullptr, "write \"gate/\"; unless cctv/\n"},
        {HOLD("cctv/gate/*"), nullptr, "unless cctv/gate/*"},
        {HOLD("case%201/"), nullptr, "write \"case 1/\""},
        {HOLD("${CASE}/"), nullptr, "no variable"},
        {HOLD("{{ case }}/"), nullptr, "no variable"},
        {"'rules':[{'name':'a','prefix':'p/','privacy':{'names':'sealed'}},"
         "{'name':'b','prefix':'p/gate/','retention':{'hold':true}}]",
         nullptr, "rules[1].prefix: \"p/gate/\" would match no key: names are"},
        {HOLD(""), nullptr, nullptr},
        {HOLD("cctv-2/"), nullptr, nullptr},
        {HOLD("$RECYCLE.BIN/"), nullptr, nullptr},
        {HOLD("100%/"), nullptr, nullptr},
        {HOLD(".trash/"), nullptr, nullptr},
        {MAXIMUM("", "6m"), nullptr, "\"6min\" for minutes, or \"183d\" for"},
        {MAXIMUM("", "6min"), nullptr, nullptr},
        {MAXIMUM("", "6ms"), nullptr, nullptr},
        {MAXIMUM("a/", "6m"), MAXIMUM("a/", "6m"), nullptr},
        {MAXIMUM("a/", "7m"), MAXIMUM("a/", "6m"), "\"7min\""},
        {MAXIMUM("", "6m"), MAXIMUM("a/", "6m"), "\"6min\""},
        {HOLD("a/*"), HOLD("a/*"), nullptr},
        {HOLD("a/*"), MAXIMUM("a/*", "1d"), "write \"a/\""},
        {CUT_SHORT, nullptr, "rules[1].retention.maximum: has no effect"},
        {CUT_SHORT, CUT_SHORT, nullptr},
        {CUT_SHORT, MAXIMUM("a/", "1y"), "because the rule \"all\""},
        {NESTED("'maximum':'7d'", "'maximum':'1y'"), CUT_SHORT, "no effect"},
        {NESTED("'maximum':'1y'", "'maximum':'30d'"), nullptr, nullptr},
        {NESTED("'maximum':'30d'", "'minimum':'1y','maximum':'1y'"), nullptr,
         nullptr},
        {NESTED("'versions':1", "'versions':5"), nullptr, "versions: has no"},
        {NESTED("'versions':5", "'versions':1"), nullptr, nullptr},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct buf stored = {}, old = {}, lines = {};
        struct store_policy *present = rows[i].present != nullptr
                                           ? stored_from(rows[i].present, &old)
                                           : nullptr;

        store_policy_free(stored_from(rows[i].members, &stored));
        assert_int_equal(policy_slips_each(stored.data, stored.len, present,
                                           note, &lines, nullptr),
                         0);
        buf_str(&lines, "");
        if (rows[i].said == nullptr
                ? lines.len > 0
                : strstr((char *)lines.data, rows[i].said) == nullptr) {
            fail_msg("%s: %s", rows[i].members, (char *)lines.data);
        }
        store_policy_free(present);
        buf_free(&stored);
        buf_free(&old);
        buf_free(&lines);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_residency_is_strict_unless_it_says_otherwise),
        cmocka_unit_test(minutes_are_stored_as_seconds),
        cmocka_unit_test(slips_are_found_unless_they_are_stored_already),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
