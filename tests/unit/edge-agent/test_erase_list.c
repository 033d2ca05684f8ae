/* test_erase_list.c: an erasure takes what it covers, and nothing else.
 *
 * Method: made-up clocks. Orders pass through JSON, and the list through its
 * file, on their way to each decision.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/wire.h"
#include "edge-agent/keep/erase_list.h"
#include "tests/lib/device_clock.h"

#define HOUR 3600000LL

static struct timebase *times;
static struct erase_list list;
static struct keep_erasures orders;

static int begin(void **state)
{
    (void)state;
    device_boot(SOME_DATE_MS);
    times = timebase_new(1);
    timebase_confirm(times, SOME_DATE_MS, 1);
    orders = (struct keep_erasures){0};
    return 0;
}

static int end(void **state)
{
    (void)state;
    erase_list_free(&list);
    timebase_free(times);
    return 0;
}

static void reboot(int64_t clock_ms)
{
    static uint64_t boot = 1;
    struct buf table = {0};
    struct wire_reader in;

    timebase_encode(times, &table);
    timebase_free(times);
    device_boot(clock_ms);
    times = timebase_new(++boot);
    wire_init(&in, table.data, table.len);
    timebase_decode(times, &in);
    buf_free(&table);
}

static struct stamp an_hour_later(void)
{
    uptime_ms += HOUR;
    return timebase_now(times);
}

static void order(enum keep_selector_kind kind, const char *scope,
                  const char *text, int64_t hour)
{
    orders.items[orders.count++] = (struct keep_erasure){
        ++orders.upto, (uint64_t)(SOME_DATE_MS + hour * HOUR),
        keep_selector_of(kind, scope, text)};
}

/* Returns true if the orders call for a sweep. */
static bool obey(void)
{
    struct buf bytes = {0};
    struct json_writer w = json_write_start(&bytes);
    struct json_tree *tree;
    bool sweep = false;

    keep_erasures_write(&w, &orders);
    json_write_finish(&w);
    tree = json_tree_of((const char *)bytes.data);
    assert_int_equal(keep_erasures_read(json_tree_root(tree), &orders, NULL),
                     0);
    json_tree_free(tree);
    assert_int_equal(
        erase_list_take(&list, &orders, timebase_now(times), 0, &sweep, NULL),
        0);
    buf_clear(&bytes);
    erase_list_encode(&list, &bytes);
    erase_list_free(&list);
    bytes.len--;
    assert_int_equal(erase_list_decode(&list, &bytes), ERR_CORRUPT);
    bytes.len++;
    assert_int_equal(erase_list_decode(&list, &bytes), 0);
    buf_free(&bytes);
    return sweep;
}

static bool goes(struct stamp period, const char *name, const char *person)
{
    struct keep_candidate c = {0};
    enum erase_action action;

    buf_str(&c.name, name);
    keep_candidate_add_field(&c, "person", person);
    action = erase_list_decide(&list, times, &period, &c);
    keep_candidate_free(&c);
    return action != ERASE_NOTHING;
}

static void selectors_match_as_in_the_store(void **state)
{
    static const struct {
        const char *name, *person;
        bool goes;
    } cases[] = {
        {"b/k", "", true},       {"b/k2", "", false},
        {"c/k", "", false},      {"b/anna/1", "", true},
        {"b/an", "", false},     {"b/v", "", false},
        {"b/x", "17", true},     {"b/x", "17, 17", true},
        {"b/x", "17,18", false}, {"b/x", "170", false},
        {"b/x", "Li, A", true},  {"b/x", "Li, A,Li, A", true},
        {"b/x", "Li", false},    {"b/x", "19", false},
    };
    const struct stamp then = an_hour_later();

    (void)state;
    order(KEEP_BY_KEY, "b", "k", 1);
    order(KEEP_BY_PREFIX, "b", "ann", 1);
    order(KEEP_BY_DELIVERED_KEY, "b", "v", 1);
    order(KEEP_BY_SUBJECT, "person", "17", 1);
    order(KEEP_BY_SUBJECT, "person", "Li, A", 1);
    order(KEEP_BY_SUBJECT, "room", "19", 1);
    assert_true(obey());
    assert_false(obey());
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_int_equal(goes(then, cases[i].name, cases[i].person),
                         cases[i].goes);
    }
}

static void an_undated_recording_goes_only_if_it_may_be_older(void **state)
{
    struct stamp undated, later;

    (void)state;
    (void)an_hour_later();
    reboot(0);
    undated = an_hour_later();
    reboot(0);
    later = an_hour_later();
    timebase_confirm(times, SOME_DATE_MS + 9 * HOUR, 1);
    order(KEEP_BY_KEY, "b", "before", 0);
    order(KEEP_BY_KEY, "b", "meanwhile", 5);
    obey();
    assert_false(goes(undated, "b/before", ""));
    assert_true(goes(undated, "b/meanwhile", ""));
    assert_false(goes(later, "b/meanwhile", ""));
}

static void no_date_makes_it_take_what_follows_its_arrival(void **state)
{
    const struct stamp before = an_hour_later();

    (void)state;
    order(KEEP_BY_PREFIX, "b", "", 1000);
    obey();
    assert_false(goes(an_hour_later(), "b/k", ""));
    reboot(0);
    assert_false(goes(an_hour_later(), "b/k", ""));
    assert_true(goes(before, "b/k", ""));
}

static void a_minimum_postpones_an_erasure_and_a_maximum(void **state)
{
    const struct stamp then = an_hour_later();

    (void)state;
    orders.retentions[orders.retention_count++] = (struct keep_retention){
        keep_selector_of(KEEP_BY_PREFIX, "b", "old"), .maximum_ms = HOUR};
    orders.retentions[orders.retention_count++] = (struct keep_retention){
        keep_selector_of(KEEP_BY_PREFIX, "b", ""), .minimum_ms = 2 * HOUR};
    order(KEEP_BY_KEY, "b", "k", 1);
    obey();
    assert_int_equal(erase_list_mark(&list, 1).upto, 0);
    list.items[0].state = ERASE_DONE;
    (void)an_hour_later();
    assert_false(goes(then, "b/k", "") || goes(then, "b/old", ""));
    assert_int_equal(erase_list_mark(&list, 1).locked_to, 1);
    uptime_ms += 24 * HOUR;
    erase_list_prune(&list, times);
    assert_true(goes(then, "b/k", "") && goes(then, "b/old", ""));
    assert_false(goes(then, "b/other", ""));
    list.items[0].state = ERASE_DONE;
    erase_list_prune(&list, times);
    assert_int_equal(list.count, 0);
}

static void what_is_not_understood_is_not_confirmed(void **state)
{
    struct json_tree *tree = json_tree_of(
        "{\"erasures_upto\":1,\"erasures\":[{\"id\":1,\"time\":1,\"tag\":\"\"}]"
        "}");

    (void)state;
    assert_int_equal(keep_erasures_read(json_tree_root(tree), &orders, NULL),
                     ERR_BAD_INPUT);
    json_tree_free(tree);
    assert_int_equal(keep_mark_parse("7 0 0").upto, 7);
    assert_int_equal(keep_mark_parse("7 0").upto, 0);
    assert_int_equal(keep_mark_parse("7 0 0 0").upto, 0);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, begin, end)

static void an_inherited_erasure_waits_for_orders_and_is_in_no_mark(
    void **state)
{
    const struct stamp before = an_hour_later();

    (void)state;
    order(KEEP_BY_PREFIX, "b", "", 2);
    assert_int_equal(erase_list_inherit(&list, &orders, NULL), 0);
    assert_false(goes(before, "b/a", ""));
    orders = (struct keep_erasures){0};
    uptime_ms += 2 * HOUR;
    assert_true(obey());
    assert_true(goes(before, "b/a", ""));
    assert_false(goes(timebase_now(times), "b/a", ""));
    assert_int_equal(erase_list_mark(&list, 7).upto, 7);
    list.items[0].state = ERASE_LOCKED;
    assert_int_equal(erase_list_mark(&list, 7).locked_to, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(selectors_match_as_in_the_store),
        TEST(an_undated_recording_goes_only_if_it_may_be_older),
        TEST(no_date_makes_it_take_what_follows_its_arrival),
        TEST(a_minimum_postpones_an_erasure_and_a_maximum),
        TEST(what_is_not_understood_is_not_confirmed),
        TEST(an_inherited_erasure_waits_for_orders_and_is_in_no_mark),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
