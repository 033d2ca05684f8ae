/* test_rollout.c: what counts against a rollout, and when it halts.
 *
 * Goal: a rollout is blamed for what follows its offer, and for nothing else.
 * Method: one device's report when it is told, its later report, and the time.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/units.h"
#include "fleet/rollout.h"

constexpr uint64_t SINCE = 100 * DAY_MS;

#define OFFER "{\"id\":7,\"serial\":5,\"share\":100,\"sources\":true}"
#define PARCEL(state) \
    "\"parcel\":\"" state "\",\"parcel_serial\":5,\"parcel_sources\":true"
#define NONE "{\"parcel\":\"none\"}"
#define CURRENT "{" PARCEL("current") "}"
#define DOWN ",\"sources_down\":1,\"source_error\":\"tail app\"}"

struct story {
    const char *told, *later; /* the reports; without @told it was never told */
    uint64_t later_ms, now_ms; /* after it was told */
    enum rollout_state state;
    bool is_against, is_new, has_halted;
};

static void assert_story(const struct story *s)
{
    struct json_tree *offer = json_tree_of(OFFER),
                     *told = json_tree_of(s->told);
    struct json_tree *later = json_tree_of(s->later);
    const struct rollout r = {.kind = ROLLOUT_PARCEL,
                              .offer = json_tree_root(offer),
                              .id = 7,
                              .share = 100,
                              .since_ms = SINCE,
                              .halted_ms = s->has_halted};
    struct rollout_device d = {.name = "cam",
                               .report = json_tree_root(told),
                               .habit = {.since_ms = 1, .gap_ms = MINUTE_MS},
                               .enrolled_ms = s->is_new ? SINCE + 1 : 1,
                               .seen_ms = SINCE + 1};

    if (told != nullptr) {
        rollout_note_told(&r, &d);
    }
    d.report = json_tree_root(later);
    d.seen_ms += s->later_ms;
    struct rollout_standing got =
        rollout_standing_of(&r, &d, SINCE + s->now_ms);

    assert_string_equal(rollout_state_name(got.state),
                        rollout_state_name(s->state));
    assert_int_equal(got.is_against, s->is_against);
    assert_true(got.is_reached || !got.is_against);
    json_tree_free(offer);
    json_tree_free(told);
    json_tree_free(later);
}

static void only_what_follows_the_offer_counts(void **state)
{
    static const struct story stories[] = {
        {NONE, CURRENT, 1, MINUTE_MS, .state = ROLLOUT_CURRENT},
        {NONE, "{" PARCEL("trial") "}", 1, MINUTE_MS, .state = ROLLOUT_TRIAL},
        {NONE, "{" PARCEL("failed") ",\"parcel_failed\":7}", 1, 2,
         ROLLOUT_FAILED, .is_against = true},
        /* It has failed an earlier offer, and tries again. */
        {NONE, "{" PARCEL("failed") ",\"parcel_failed\":6}", 1, 2,
         .state = ROLLOUT_WAITING},
        {NONE, "{" PARCEL("current") DOWN, 1, 2, ROLLOUT_FAILED,
         .is_against = true},
        {"{\"parcel\":\"none\"" DOWN, "{" PARCEL("current") DOWN, 1, 2,
         .state = ROLLOUT_CURRENT},
        {NONE, "{" PARCEL("current") DOWN, 2 * DAY_MS, 2 * DAY_MS,
         .state = ROLLOUT_CURRENT},
        /* Silence after the offer, after taking it, and in a late trial. */
        {NONE, NONE, 0, HOUR_MS, ROLLOUT_SILENT, .is_against = true},
        {NONE, CURRENT, 1, HOUR_MS, ROLLOUT_SILENT, .is_against = true},
        {NONE, "{" PARCEL("trial") "}", 2 * DAY_MS, 3 * DAY_MS, ROLLOUT_SILENT,
         .is_against = true},
        /* Silence long afterwards, of a new device, and from the beginning. */
        {NONE, CURRENT, 2 * DAY_MS, 9 * DAY_MS, .state = ROLLOUT_CURRENT},
        {NONE, CURRENT, 1, 9 * DAY_MS, ROLLOUT_CURRENT, .is_new = true},
        {nullptr, NONE, 0, HOUR_MS, .state = ROLLOUT_SILENT},
        {nullptr, NONE, 0, 2, ROLLOUT_HELD, .has_halted = true},
        /* An agent of 0.8.0 takes the sources for a file. */
        {NONE,
         "{\"parcel\":\"failed\",\"parcel_serial\":5,\"parcel_failed\":7}", 1,
         HOUR_MS, .state = ROLLOUT_UNABLE},
    };

    (void)state;
    for (size_t i = 0; i < sizeof stories / sizeof stories[0]; i++) {
        assert_story(&stories[i]);
    }
}

/* It reports every minute, so it is due after 5 and overdue after 10. */
static struct rollout_device last_seen(uint64_t ms, bool was_told)
{
    static const struct json_node report = {};

    return (struct rollout_device){
        .report = &report,
        .habit = {.since_ms = 1,
                  .gap_ms = MINUTE_MS,
                  .told[ROLLOUT_UPDATE].at_ms = was_told ? SINCE : 0},
        .seen_ms = SINCE + ms};
}

static bool is_cut_off(struct rollout_device a, struct rollout_device b,
                       uint64_t ms)
{
    struct rollout_hearing h = {};

    rollout_hear(&h, &a, SINCE + ms);
    rollout_hear(&h, &b, SINCE + ms);
    return rollout_is_cut_off(h, SINCE + ms);
}

static void only_a_bystander_shows_an_outage(void **state)
{
    const struct rollout_device told = last_seen(0, true);
    const struct rollout_device other = last_seen(0, false);

    (void)state;
    assert_true(is_cut_off(told, other, 6 * MINUTE_MS));
    assert_false(is_cut_off(told, other, 4 * MINUTE_MS));
    assert_false(is_cut_off(told, told, HOUR_MS));
    assert_false(is_cut_off(told, last_seen(HOUR_MS, false), HOUR_MS + 1));
    /* Somebody was heard after the bystander was due, or shortly before. */
    assert_false(is_cut_off(last_seen(6 * MINUTE_MS, true), other, HOUR_MS));
    assert_false(
        is_cut_off(last_seen(4 * MINUTE_MS, true), other, 6 * MINUTE_MS));
}

static bool is_excused(uint64_t outage_ms, uint64_t later_ms)
{
    const struct rollout_device d = last_seen(0, true);

    return rollout_excuses(&d, SINCE + outage_ms, SINCE + outage_ms + later_ms);
}

static void an_outage_excuses_until_a_device_has_tried_again(void **state)
{
    (void)state;
    assert_false(is_excused(0, 1));
    assert_true(is_excused(HOUR_MS, 70 * MINUTE_MS));
    assert_false(is_excused(HOUR_MS, 71 * MINUTE_MS));
    assert_true(is_excused(9 * DAY_MS, 6 * HOUR_MS));
    assert_false(is_excused(9 * DAY_MS, 7 * HOUR_MS));
}

static bool halts(uint64_t tolerate, uint64_t against, uint64_t reached,
                  uint64_t selected)
{
    return rollout_must_halt(
        &(struct rollout){.tolerate = tolerate},
        (struct rollout_tally){selected, reached, against});
}

static void it_halts_above_the_tolerated_part(void **state)
{
    (void)state;
    assert_true(halts(10, 1, 1, 9));
    assert_false(halts(10, 2, 2, 1000));
    assert_true(halts(10, 3, 3, 1000));
    assert_false(halts(10, 10, 100, 1000));
    assert_true(halts(10, 11, 100, 1000));
    assert_true(halts(0, 1, 500, 1000));
    assert_false(halts(0, 0, 0, 0));
    assert_false(halts(100, 9, 9, 9));
}

/* Returns the record's new time, or 0 if the step is refused. */
static uint64_t since_after(uint64_t halted_ms, uint64_t share, bool is_same)
{
    const struct rollout old = {
        .share = 10, .since_ms = 5, .halted_ms = halted_ms};
    [[gnu::cleanup(buf_free)]] struct buf text = {};
    struct json_writer w = json_write_start(&text);
    struct err err = {};

    if (rollout_put_step(&old, &(struct rollout_step){share, 10, 99, is_same},
                         &w, &err) != 0) {
        assert_non_null(strstr(err.text, "has halted"));
        return 0;
    }
    json_write_finish(&w);
    struct json_tree *record = json_tree_of((const char *)text.data);
    uint64_t since_ms = json_u64_or(json_tree_root(record), "since_ms", 0);

    json_tree_free(record);
    return since_ms;
}

static void a_higher_share_forgets_nothing(void **state)
{
    (void)state;
    assert_int_equal(since_after(0, 50, true), 5);
    assert_int_equal(since_after(8, 50, true), 0);
    assert_int_equal(since_after(8, 10, true), 99);
    assert_int_equal(since_after(8, 50, false), 99);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_what_follows_the_offer_counts),
        cmocka_unit_test(only_a_bystander_shows_an_outage),
        cmocka_unit_test(an_outage_excuses_until_a_device_has_tried_again),
        cmocka_unit_test(it_halts_above_the_tolerated_part),
        cmocka_unit_test(a_higher_share_forgets_nothing),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
