/* test_handover.c: which orders suit a device, and when a handover is over.
 *
 * Goal: each refusal has its reason, and the former rights end only on the
 * device's word. Method: tables of documents.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/err.h"
#include "base/json/json_merge.h"
#include "base/json/json_tree.h"
#include "fleet/handover.h"
#include "fleet/parcel.h"

#define AGE "\"age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p\""
#define ZEROS "00000000000000000000000000000000"
#define ORDER                                                            \
    "{\"godwit-edge-handover\":1,\"serial\":8,\"device\":\"d\",\"key\":" \
    "\"" ZEROS ZEROS                                                     \
    "\",\"bucket\":\"b\",\"prefix\":\"p/\",\"recipients\":[" AGE "]}"

static void each_refusal_has_its_reason(void **)
{
    static const uint8_t key[32] = {};
    static const struct {
        const char *patch, *reason;
        bool cluster, names;
    } rows[] = {
        {.patch = "{}"},
        {.patch = "{\"recipients\":null}", .cluster = true},
        {.patch = "{}", .reason = "seals to the cluster", .cluster = true},
        {.patch = "{}", .reason = "seals the device's names", .names = true},
        {.patch = "{\"recipients\":null}", .reason = "no recipients"},
        {.patch = "{\"recipients\":[]}", .reason = "no recipients"},
        {.patch = "{\"recipients\":[1,2,3,4,5,6,7,8]}", .reason = "too many"},
        {.patch = "{\"recipients\":[\"age1\"]}", .reason = "age1"},
        {.patch = "{\"serial\":7}", .reason = "not newer"},
        {.patch = "{\"serial\":9007199254740992}", .reason = "malformed"},
        {.patch = "{\"godwit-edge-handover\":2}", .reason = "malformed"},
        {.patch = "{\"bucket\":null}", .reason = "malformed"},
        {.patch = "{\"prefix\":\"\"}", .reason = "malformed"},
        {.patch = "{\"device\":\"e\"}", .reason = "another device"},
        {.patch = "{\"key\":null}", .reason = "another device"},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct handover_device d = {"d", key, 7, rows[i].cluster,
                                          rows[i].names};
        struct json_tree *patch = json_tree_of(rows[i].patch);
        char *text = json_merge(ORDER, json_tree_root(patch));
        struct json_tree *order = json_tree_of(text);
        struct parcel keys = {};
        struct err err = {};
        int rc = handover_validate(json_tree_root(order), &d, &keys, &err);

        if (rows[i].reason == nullptr) {
            assert_int_equal(rc, 0);
            assert_int_equal(keys.recipient_count, !rows[i].cluster);
        } else {
            assert_int_equal(rc, ERR_BAD_INPUT);
            assert_non_null(strstr(err.text, rows[i].reason));
        }
        json_tree_free(order);
        json_tree_free(patch);
        free(text);
    }
}

#define OFFER "{\"handover\":{\"number\":3,\"serial\":8}}"
#define SAID(serial, backlog, recordings)                           \
    "{\"handover_serial\":" #serial ",\"former_backlog\":" #backlog \
    ",\"former_recordings\":" #recordings "}"

static void only_the_device_ends_a_handover(void **)
{
    static const struct {
        const char *settings, *report;
        uint64_t number;
        enum handover_state state;
        bool is_over;
    } rows[] = {
        {"{}", nullptr, 3, HANDOVER_NONE, false},
        {"{}", SAID(8, 0, 0), 3, HANDOVER_DONE, false},
        {OFFER, nullptr, 3, HANDOVER_CHANGING, false},
        {OFFER, SAID(7, 0, 0), 3, HANDOVER_CHANGING, false},
        {OFFER, "{\"handover_refused\":7}", 3, HANDOVER_CHANGING, false},
        {OFFER, "{\"handover_refused\":8}", 3, HANDOVER_REFUSED, false},
        {OFFER, "{\"handover_serial\":8}", 3, HANDOVER_DONE, false},
        {OFFER, SAID(8, 1, 0), 3, HANDOVER_DONE, false},
        {OFFER, SAID(8, 0, 1), 3, HANDOVER_DONE, false},
        {OFFER, SAID(8, 0, 0), 3, HANDOVER_DONE, true},
        {OFFER, "{}", 4, HANDOVER_NONE, true},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct json_tree *settings = json_tree_of(rows[i].settings);
        struct json_tree *report = json_tree_of(rows[i].report);
        const struct json_node *s = json_tree_root(settings);
        const struct json_node *r = json_tree_root(report);

        assert_int_equal(handover_state_of(s, rows[i].number, r),
                         rows[i].state);
        assert_int_equal(handover_is_over(s, rows[i].number, r),
                         rows[i].is_over);
        json_tree_free(settings);
        json_tree_free(report);
    }
}

static void the_longer_prefix_decides_whose_a_key_is(void **)
{
    static const struct {
        const char *bucket, *key;
        bool is_former;
    } rows[] = {
        {"a", "old/x", true},      {"a", "older/x", false},
        {"c", "old/x", false},     {"b", "top/x", true},
        {"b", "top/new/x", false}, {"b", "top/new/in/x", true},
    };
    struct json_tree *settings = json_tree_of(
        "{\"bucket\":\"b\",\"prefix\":\"top/new/\",\"handover\":{\"former\":["
        "{\"bucket\":\"a\",\"prefix\":\"old/\"},"
        "{\"bucket\":\"b\",\"prefix\":\"top/\"},"
        "{\"bucket\":\"b\",\"prefix\":\"top/new/in/\"}]}}");

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_int_equal(handover_is_former(json_tree_root(settings),
                                            rows[i].bucket, rows[i].key),
                         rows[i].is_former);
    }
    json_tree_free(settings);
}

#define TWO_OWNERS                                            \
    "{\"handover\":{\"number\":3,\"serial\":500,\"former\":[" \
    "{\"since_ms\":0,\"until_ms\":100},{\"since_ms\":200,\"until_ms\":500}]}}"
#define CONFIRMED "{\"handover_serial\":500,\"handover_ms\":600}"

static void a_request_reaches_only_its_owners_time(void **)
{
    constexpr uint64_t END = PERIODS_TIME_MAX;
    static const struct {
        const char *settings, *report;
        uint64_t asked_ms;
        bool of_group;
        uint64_t from_ms, to_ms;
    } rows[] = {
        {"{}", nullptr, 50, true, 0, END},
        {TWO_OWNERS, CONFIRMED, 50, false, 0, 100},
        {TWO_OWNERS, CONFIRMED, 150, true, 0, 0},
        {TWO_OWNERS, nullptr, 300, true, 200, 500},
        {TWO_OWNERS, nullptr, 550, true, END, END},
        {TWO_OWNERS, nullptr, 550, false, 0, END},
        {TWO_OWNERS, CONFIRMED, 550, true, 600, END},
        {TWO_OWNERS, CONFIRMED, 700, false, 0, END},
        {"{}", CONFIRMED, 300, true, 0, 500},
        {"{}", CONFIRMED, 700, true, 600, END},
        {"{}", "{\"handover_serial\":500}", 300, true, 0, END},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct json_tree *settings = json_tree_of(rows[i].settings);
        struct json_tree *report = json_tree_of(rows[i].report);
        const struct period p =
            handover_reach(json_tree_root(settings), 3, json_tree_root(report),
                           rows[i].asked_ms, rows[i].of_group);

        assert_int_equal(p.from_ms, rows[i].from_ms);
        assert_int_equal(p.to_ms, rows[i].to_ms);
        json_tree_free(settings);
        json_tree_free(report);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_refusal_has_its_reason),
        cmocka_unit_test(only_the_device_ends_a_handover),
        cmocka_unit_test(the_longer_prefix_decides_whose_a_key_is),
        cmocka_unit_test(a_request_reaches_only_its_owners_time),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
