/* test_device_erasures.c: what a rule locks, and what an erasure selects.
 *
 * Goal: the store and a device decide alike, although the device has only
 * digests, and code of its own.
 * Method: each row of a table is put to both. The device gets its selectors and
 * rules from the functions that write its orders.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/units.h"
#include "gateway/s3/recordings/device_erasures.h"
#include "meta/meta.h"
#include "meta/tables/erasures/meta_erase.h"
#include "policy/metadata.h"
#include "policy/store_policy.h"
#include "store/documents/s3_attrs.h"
#include "store/erase/erase_walk.h"

#define BUCKET "yard"
#define FOLDER "cam/" /* the device's prefix */
#define FIELD "person"
#define WRITTEN_MS (1000 * DAY_MS)

/* ---- what an erasure selects ---- */

struct selection {
    enum meta_erase_selector by;
    const char *asked;        /* a key, a prefix, or a value of FIELD */
    const char *key, *person; /* of the object; it may lack FIELD */
    bool selected;
};

static const struct selection selections[] = {
    {META_ERASE_KEY, "cam/a", "cam/a", NULL, true},
    {META_ERASE_KEY, "cam/a", "cam/ab", NULL, false},
    {META_ERASE_KEY, "cam/ab", "cam/a", NULL, false},
    {META_ERASE_KEY, "cam/a", "cam/A", NULL, false},
    {META_ERASE_VERSION, "cam/a", "cam/a", NULL, true},
    {META_ERASE_VERSION, "cam/a", "cam/ab", NULL, false},
    {META_ERASE_PREFIX, "", "cam/a", NULL, true},
    {META_ERASE_PREFIX, "ca", "cam/a", NULL, true},
    {META_ERASE_PREFIX, "cam/a", "cam/a", NULL, true},
    {META_ERASE_PREFIX, "cam/a/", "cam/a", NULL, false},
    {META_ERASE_PREFIX, "a", "cam/a", NULL, false},
    {META_ERASE_PREFIX, "cam/*/", "cam/a/b", NULL, false},
    {META_ERASE_PREFIX, "cam/*/", "cam/*/b", NULL, true},
    {META_ERASE_PATTERN, "*/a/", "cam/a/b", NULL, true},
    {META_ERASE_PATTERN, "*/a/", "cam/ab/b", NULL, false},
    {META_ERASE_PATTERN, "cam/*/raw/", "cam/a/raw/b", NULL, true},
    {META_ERASE_PATTERN, "cam/*/raw/", "cam/a/b/raw/c", NULL, false},
    {META_ERASE_PATTERN, "cam/*/raw/", "cam//raw/b", NULL, false},
    {META_ERASE_PATTERN, "*/*/", "cam/a", NULL, false},
    {META_ERASE_SUBJECT, "17", "cam/a", "17", true},
    {META_ERASE_SUBJECT, "17", "cam/17", NULL, false},
    {META_ERASE_SUBJECT, "17", "cam/a", "", false},
    {META_ERASE_SUBJECT, "17", "cam/a", "170", false},
    {META_ERASE_SUBJECT, "17", "cam/a", " 17", true},
    {META_ERASE_SUBJECT, "17", "cam/a", "17 ", false},
    {META_ERASE_SUBJECT, "17", "cam/a", "17,17", true},
    {META_ERASE_SUBJECT, "17", "cam/a", "17, 17", true},
    {META_ERASE_SUBJECT, "17", "cam/a", "17,", false},
    {META_ERASE_SUBJECT, "17", "cam/a", "17,18", false},
    {META_ERASE_SUBJECT, "18", "cam/a", "17,18", false},
    {META_ERASE_SUBJECT, "ann", "cam/a", "Ann", false},
    {META_ERASE_SUBJECT, "Lee, Ann", "cam/a", "Lee, Ann", true},
    {META_ERASE_SUBJECT, "Lee, Ann", "cam/a", "Lee, Ann,Lee, Ann", true},
    {META_ERASE_SUBJECT, "Lee", "cam/a", "Lee, Ann", false},
};

static bool store_selects(const struct meta_erase *e,
                          const struct selection *row)
{
    struct meta_list_entry entry = {.name = (char *)row->key};
    struct buf attrs = {0};
    bool selected;

    s3_attrs_begin(&attrs);
    if (row->person != NULL) {
        s3_attrs_add(&attrs, METADATA_HEADER FIELD, row->person);
    }
    entry.attrs = attrs.data;
    entry.attrs_len = attrs.len;
    selected = erase_selects(e, &entry);
    buf_free(&attrs);
    return selected;
}

static bool device_selects(const struct meta_erase *e,
                           const struct selection *row)
{
    const struct keep_selector selector = device_erasures_selector(e, FOLDER);
    struct keep_candidate c = {.delivered = true}; /* as the store has it */
    bool selected;

    buf_printf(&c.name, BUCKET "/%s", row->key);
    if (row->person != NULL) {
        keep_candidate_add_field(&c, FIELD, row->person);
    }
    selected = keep_selects(&selector, &c);
    keep_candidate_free(&c);
    return selected;
}

static void both_select_the_same_objects(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof selections / sizeof selections[0]; i++) {
        const struct selection *row = &selections[i];
        const struct meta_erase e = {.bucket = (char *)BUCKET,
                                     .selector = row->by,
                                     .key = (char *)row->asked,
                                     .field = (char *)FIELD,
                                     .value = (char *)row->asked};

        if (store_selects(&e, row) != row->selected) {
            fail_msg("row %zu: the store differs", i);
        }
        if (device_selects(&e, row) != row->selected) {
            fail_msg("row %zu: the device differs", i);
        }
    }
}

static void older_agents_get_a_pattern_as_a_prefix_if_it_is_one(void **)
{
    const struct meta_erase e = {.bucket = (char *)BUCKET,
                                 .selector = META_ERASE_PATTERN,
                                 .key = (char *)"fleet/*/cam/"};
    const struct keep_selector own = device_erasures_selector(&e, "fleet/d7/");
    const struct keep_selector literal =
        keep_selector_of(KEEP_BY_PREFIX, BUCKET, "fleet/d7/cam/");

    assert_int_equal(own.kind, KEEP_BY_PREFIX);
    assert_int_equal(own.length, literal.length);
    assert_memory_equal(own.digest, literal.digest, KEEP_DIGEST);
    assert_int_equal(device_erasures_selector(&e, "fleet/d7").kind,
                     KEEP_BY_PATTERN);
}

/* ---- what a rule locks ---- */

#define RULE(name, prefix, retention)             \
    "{\"name\":\"" name "\",\"prefix\":\"" prefix \
    "\",\"retention\":{" retention "}}"
#define PATTERN(name, pattern, retention)           \
    "{\"name\":\"" name "\",\"pattern\":\"" pattern \
    "\",\"retention\":{" retention "}}"
#define HOLD "\"hold\":true"
#define MINIMUM(age, mode) "\"minimum\":\"" age "\",\"mode\":\"" mode "\""
#define MAXIMUM(age) "\"maximum\":\"" age "\""

struct retention {
    const char *rules;
    uint64_t age_ms; /* of the object "cam/a" */
    enum keep_verdict verdict;
};

static const struct retention retentions[] = {
    {RULE("a", "", HOLD), 900 * DAY_MS, KEEP_LOCKED},
    {RULE("a", "ca", HOLD), 0, KEEP_LOCKED},
    {RULE("a", "cam/a", HOLD), 0, KEEP_LOCKED},
    {RULE("a", "cam/ab", HOLD), 0, KEEP_UNLOCKED},
    {RULE("a", "door/", HOLD), 0, KEEP_UNLOCKED},
    {RULE("a", "", "\"versions\":1"), 900 * DAY_MS, KEEP_UNLOCKED},
    {RULE("a", "", MINIMUM("2d", "compliance")), 2 * DAY_MS - 1, KEEP_LOCKED},
    {RULE("a", "", MINIMUM("2d", "compliance")), 2 * DAY_MS, KEEP_UNLOCKED},
    {RULE("a", "", MINIMUM("2d", "governance")), 2 * DAY_MS - 1, KEEP_LOCKED},
    {RULE("a", "", MINIMUM("2d", "governance")), 2 * DAY_MS, KEEP_UNLOCKED},
    {RULE("a", "", MAXIMUM("2d")), 2 * DAY_MS - 1, KEEP_UNLOCKED},
    {RULE("a", "", MAXIMUM("2d")), 2 * DAY_MS, KEEP_EXPIRED},
    {RULE("a", "cam/b", MAXIMUM("2d")), 3 * DAY_MS, KEEP_UNLOCKED},
    {PATTERN("a", "*/", HOLD), 0, KEEP_LOCKED},
    {PATTERN("a", "*/", MAXIMUM("2d")), 2 * DAY_MS, KEEP_EXPIRED},
    {PATTERN("a", "*/*/", MAXIMUM("2d")), 2 * DAY_MS, KEEP_UNLOCKED},
    {PATTERN("a", "door/*/", MAXIMUM("2d")), 2 * DAY_MS, KEEP_UNLOCKED},
    {RULE("a", "*/", MAXIMUM("2d")), 2 * DAY_MS, KEEP_UNLOCKED},
    /* The strictest of several rules counts. */
    {RULE("a", "", MAXIMUM("9d")) "," RULE("b", FOLDER, MAXIMUM("2d")),
     3 * DAY_MS, KEEP_EXPIRED},
    {RULE("a", "", MINIMUM("2d", "compliance")) "," RULE(
         "b", FOLDER, MINIMUM("9d", "governance")),
     3 * DAY_MS, KEEP_LOCKED},
    /* A lock beats a maximum, whichever comes first. */
    {RULE("a", "", MAXIMUM("2d")) "," RULE("b", FOLDER, HOLD), 3 * DAY_MS,
     KEEP_LOCKED},
    {RULE("a", "", HOLD) "," RULE("b", FOLDER, MAXIMUM("2d")), 3 * DAY_MS,
     KEEP_LOCKED},
};

static enum keep_verdict store_verdict(const struct store_policy *policy,
                                       uint64_t age_ms)
{
    const struct store_version v = {
        .key = FOLDER "a", .modified_ms = WRITTEN_MS, .is_latest = true};
    struct store_verdict verdict;

    store_policy_judge(policy, &v, WRITTEN_MS + age_ms, &verdict);
    if (verdict.kept != STORE_KEPT_NOT) {
        return KEEP_LOCKED;
    }
    return verdict.ends_ms != 0 && verdict.ends_ms <= WRITTEN_MS + age_ms
               ? KEEP_EXPIRED
               : KEEP_UNLOCKED;
}

static enum keep_verdict device_verdict(const struct store_policy *policy,
                                        uint64_t age_ms)
{
    struct keep_erasures *orders = mem_calloc(1, sizeof *orders);
    struct keep_candidate c = {.delivered = false};
    enum keep_verdict verdict;

    device_erasures_add_rules(policy, BUCKET, FOLDER, orders);
    buf_str(&c.name, BUCKET "/" FOLDER "a");
    verdict = keep_retention_verdict(orders->retentions,
                                     orders->retention_count, &c, age_ms);
    keep_candidate_free(&c);
    free(orders);
    return verdict;
}

static void both_lock_and_expire_the_same_objects(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof retentions / sizeof retentions[0]; i++) {
        const struct retention *row = &retentions[i];
        char *text = mem_printf("{\"version\":1,\"bucket\":\"" BUCKET
                                "\",\"rules\":[%s]}",
                                row->rules);
        struct store_policy *policy = NULL;
        struct err err = {{0}};

        if (store_policy_read(text, strlen(text), &policy, &err) != 0) {
            fail_msg("row %zu: %s", i, err.text);
        }
        if (store_verdict(policy, row->age_ms) != row->verdict) {
            fail_msg("row %zu: the store differs", i);
        }
        if (device_verdict(policy, row->age_ms) != row->verdict) {
            fail_msg("row %zu: the device differs", i);
        }
        store_policy_free(policy);
        free(text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(both_select_the_same_objects),
        cmocka_unit_test(older_agents_get_a_pattern_as_a_prefix_if_it_is_one),
        cmocka_unit_test(both_lock_and_expire_the_same_objects),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
