/* test_series.c: a clip begins where its own predecessor has ended. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <string.h>

#include "edge-agent/intake/series.h"

/* Returns when the object began. Times are in seconds. */
static int64_t arrive(struct series_table *t, const char *name, int64_t end,
                      int64_t writing)
{
    const struct series_clue clue = {
        name, strlen(name), end * 1000, writing * 1000, DURATION_OF_WRITING, 0};
    int64_t begin_ms = series_begin(t, &clue);

    series_note(t, &clue, clue.end_ms);
    return begin_ms / 1000;
}

static void two_cameras_are_told_apart(void **state)
{
    static const char *const names[][3] = {
        {"front9.ts", "rear9.ts", "front10.ts"},
        {"cam1-0009.mp4", "cam2-0009.mp4", "cam1-0010.mp4"},
        {"0009_cam1.mp4", "0009_cam2.mp4", "0010_cam1.mp4"},
        {"cam/1/2027-01-01T23:59", "cam/2/2027-01-01T23:59",
         "cam/1/2027-01-02T00:00"},
        {"10.0.0.21/0009.ts", "10.0.0.22/0009.ts", "10.0.0.21/0010.ts"},
        {"cam_01_0009", "cam_02_0009", "cam_01_0010"},
        {"cam1/af3e", "cam2/77b0", "cam1/c9d1"}};

    (void)state;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        struct series_table t = {.count = 0};
        (void)arrive(&t, names[i][0], 100, 0);
        (void)arrive(&t, names[i][1], 159, 0);
        assert_int_equal(arrive(&t, names[i][2], 160, 0), 100);
    }
}

static void counters_of_any_form_continue_a_series(void **state)
{
    struct series_table t = {.count = 0};

    (void)state;
    for (int i = 0; i < 120; i++) {
        char name[64];
        snprintf(name, sizeof name, "day/%d/seg%d.ts", i / 50, i);
        assert_int_equal(arrive(&t, name, i + 1, 0), i + (i == 0));
    }
}

static void a_long_pause_or_a_known_beginning_leaves_a_gap(void **state)
{
    struct series_table t = {.count = 0};

    (void)state;
    assert_int_equal(arrive(&t, "001", 100, 1), 99);
    assert_int_equal(arrive(&t, "002", 200, 1), 100);
    assert_int_equal(arrive(&t, "003", 300, 20), 280);
    assert_int_equal(arrive(&t, "004", 1000, 0), 1000);
}

static void a_flood_of_names_does_not_push_out_a_slow_camera(void **state)
{
    struct series_table t = {.count = 0};

    (void)state;
    (void)arrive(&t, "cam/001", 0, 0);
    (void)arrive(&t, "cam/002", 300, 0);
    for (int i = 0; i < 200; i++) {
        const char name[] = {(char)('a' + i % 26), (char)('a' + i / 26), '\0'};
        (void)arrive(&t, name, 301 + i, 0);
    }
    assert_int_equal(arrive(&t, "cam/003", 600, 0), 300);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(two_cameras_are_told_apart),
        cmocka_unit_test(counters_of_any_form_continue_a_series),
        cmocka_unit_test(a_long_pause_or_a_known_beginning_leaves_a_gap),
        cmocka_unit_test(a_flood_of_names_does_not_push_out_a_slow_camera),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
