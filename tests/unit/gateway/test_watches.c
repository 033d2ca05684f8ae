/* Goal: a watch takes bounded memory, counts what it drops, and ends by itself.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/err.h"
#include "gateway/http/watches.h"

static const struct watch_facts get = {"photos", "ann", 404, 1000, false};
static const struct watch_filter everything;

static struct watch_batch collect(struct watches *w, size_t room,
                                  uint64_t now_ms, bool begins)
{
    struct watch_batch batch;
    bool began;

    assert_int_equal(
        watches_collect(w, 1, &everything, room, now_ms, &batch, &began, NULL),
        0);
    assert_int_equal(began, begins);
    return batch;
}

static void filters_match_by_each_field(void **state)
{
    static const struct watch_filter yes[] = {{.bucket = "photos"},
                                              {.user = "ann"},
                                              {.status = "5xx,404"},
                                              {.status = "4XX"},
                                              {.least_us = 1000}};
    static const struct watch_filter no[] = {{.bucket = "photo"},
                                             {.user = "anne"},
                                             {.status = "403,5xx"},
                                             {.bucket = "photos", .user = "b"},
                                             {.least_us = 1001}};
    static const char *const bad[] = {"",    "4",    "40",   "4040", "4x4",
                                      "600", "404,", ",404", "4xxx", "40x"};

    (void)state;
    for (size_t i = 0; i < sizeof yes / sizeof yes[0]; i++) {
        assert_true(watch_filter_matches(&yes[i], &get));
        assert_false(watch_filter_matches(&no[i], &get));
    }
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        assert_false(watch_status_is_valid(bad[i]));
    }
    assert_true(watch_status_is_valid("200,5xx"));
}

static void a_full_queue_only_counts(void **state)
{
    struct watches *w = watches_new();
    struct watch_batch batch;
    struct buf line = {0};

    (void)state;
    buf_printf(&line, "%999s", "");
    collect(w, SIZE_MAX, 0, true);
    for (int i = 0; i < 5000; i++) {
        watches_add(w, &get, &line);
    }
    batch = collect(w, 2500, 1, false);
    assert_int_equal(batch.matched, 5000);
    assert_int_equal(batch.lines.len, WATCH_BYTES_MAX / 1000 * 1000 - 1);
    buf_free(&batch.lines);
    for (int i = 0; i < 3; i++) {
        watches_add(w, &get, &line);
    }
    batch = collect(w, 2500, 2, false);
    assert_int_equal(batch.matched, 5003);
    assert_int_equal(batch.lines.len, 1999);
    buf_free(&batch.lines);
    buf_free(&line);
    watches_free(w);
}

static void the_next_request_ends_a_watch_that_lapsed(void **state)
{
    struct watches *w = watches_new();
    uint64_t queue;

    (void)state;
    assert_false(watches_any(w));
    queue = collect(w, 100, 0, true).queue;
    collect(w, 100, 10, false);
    assert_true(watches_want(w, &get, 9 + WATCH_LAPSE_MS));
    assert_false(watches_want(w, &get, 10 + WATCH_LAPSE_MS));
    assert_false(watches_any(w));
    assert_true(collect(w, 100, 10 + WATCH_LAPSE_MS, true).queue != queue);
    watches_free(w);
}

static void watchers_are_limited(void **state)
{
    struct watches *w = watches_new();
    struct watch_batch batch;
    bool began;

    (void)state;
    for (uint64_t i = 0; i <= WATCHES_MAX; i++) {
        assert_int_equal(
            watches_collect(w, i, &everything, 100, 0, &batch, &began, NULL),
            i < WATCHES_MAX ? 0 : ERR_LIMIT);
    }
    collect(w, 100, 1, false);
    assert_int_equal(watches_count(w, WATCH_LAPSE_MS), 1);
    watches_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(filters_match_by_each_field),
        cmocka_unit_test(a_full_queue_only_counts),
        cmocka_unit_test(the_next_request_ends_a_watch_that_lapsed),
        cmocka_unit_test(watchers_are_limited),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
