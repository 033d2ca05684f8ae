/* test_live_memory.c: what a server keeps for followers, and their places.
 *
 * Goal: it keeps only what somebody follows, within its bounds, and two places
 * enclose each version once.
 * Method: examples.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/wire.h"
#include "gateway/live/arrival_newest.h"
#include "gateway/live/arrival_place.h"
#include "gateway/live/live_memory.h"
#include "meta/tables/erasures/meta_erase.h"

constexpr uint64_t UNTIL = 1'000'000'000;

static void follow(struct live_memory *m, uint32_t server, const char *prefix)
{
    const struct live_interest i = {
        .server = server, .bucket = "b", .prefix = prefix, .until_ms = UNTIL};
    bool is_new;

    assert_int_equal(live_memory_follow(m, &i, &is_new), 0);
    assert_true(is_new);
}

static struct live_piece piece_of(uint64_t device, const char *key,
                                  uint32_t line)
{
    return (struct live_piece){.number = device,
                               .first_line = line,
                               .taken_ms = line,
                               .bucket = "b",
                               .key = key,
                               .device = "d",
                               .bytes = (const uint8_t *)"x",
                               .len = 1};
}

static void add(struct live_memory *m, struct live_piece p, bool is_own)
{
    live_memory_add(m, &p, is_own, 0);
}

/* @expected has the first lines of the pieces, each with a space after it. */
static void assert_pieces(const struct live_memory *m, struct live_query q,
                          uint64_t now_ms, const char *expected)
{
    struct buf bytes = {}, lines = {};
    struct wire_reader in;
    struct live_piece p;

    q.bucket = "b";
    q.enough_bytes = 1;
    q.age_max_ms = q.age_max_ms != 0 ? q.age_max_ms : UINT64_MAX;
    while (q.after < live_memory_sequence(m)) {
        q.after = live_memory_read(m, &q, now_ms, &bytes);
    }
    buf_str(&lines, "");
    wire_init(&in, bytes.data, bytes.len);
    while (live_piece_read(&in, &p)) {
        buf_printf(&lines, "%u ", p.first_line);
    }
    assert_true(wire_done(&in));
    assert_string_equal(lines.data, expected);
    buf_free(&bytes);
    buf_free(&lines);
}

static const struct live_query all = {.prefix = ""};

static void it_keeps_only_what_somebody_follows(void **)
{
    struct live_memory *m = live_memory_new();

    follow(m, LIVE_SELF, "a/t/");
    follow(m, 7, "c/");
    assert_true(live_memory_is_followed(m, "b", "a/"));
    assert_true(live_memory_is_followed(m, "b", "c/1/"));
    assert_false(live_memory_is_followed(m, "b", "a/u/"));
    assert_false(live_memory_is_followed(m, "other", "a/"));
    add(m, piece_of(1, "a/t/k", 1), false);
    add(m, piece_of(1, "a/u/k", 2), true);
    add(m, piece_of(2, "c/k", 3), true);
    add(m, piece_of(3, "c/k", 4), false);
    assert_pieces(m, all, 0, "1 3 ");
    assert_pieces(m, (struct live_query){.prefix = "a/"}, 0, "1 ");
    assert_pieces(m, (struct live_query){.prefix = "", .after = 1}, 0, "3 ");
    assert_pieces(m, (struct live_query){.prefix = "", .wants_own = true}, 0,
                  "3 ");
    assert_pieces(m, (struct live_query){.prefix = "", .age_max_ms = 9}, 10,
                  "");
    assert_int_equal(live_memory_take_new(m)->server, 7);
    assert_null(live_memory_take_new(m));
    live_memory_sweep(m, 0, UNTIL);
    assert_int_equal(live_memory_bytes(m), 0);
    assert_false(live_memory_is_followed(m, "b", ""));
    live_memory_free(m);
}

static void a_piece_stays_until_its_quiet_device_asks_again(void **)
{
    const struct live_piece piece = piece_of(1, "k", 0);
    struct live_memory *m = live_memory_new();

    follow(m, LIVE_SELF, "");
    live_memory_add(m, &piece, true, UNTIL - 1);
    live_memory_sweep(m, 0, UNTIL + LIVE_QUIET_MS);
    assert_false(live_memory_is_followed(m, "b", ""));
    assert_pieces(m, all, UNTIL + LIVE_QUIET_MS, "0 ");
    live_memory_sweep(m, 0, UNTIL + 2 * LIVE_QUIET_MS);
    assert_int_equal(live_memory_bytes(m), 0);
    live_memory_free(m);
}

static void it_stays_within_its_bounds(void **)
{
    struct live_memory *m = live_memory_new();
    struct live_piece large = piece_of(0, "k", 0);
    uint8_t *bytes = calloc(1, 1 << 20);
    struct live_interest extra = {.bucket = "b", .prefix = "extra"};
    bool is_new;

    follow(m, LIVE_SELF, "");
    add(m, piece_of(2, "k", 99), true);
    for (uint32_t line = 0; line < 20; line++) {
        add(m, piece_of(1, "k", line), true);
    }
    assert_pieces(m, all, 0, "99 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 ");
    large.bytes = bytes;
    large.len = 1 << 20;
    for (large.number = 10; large.number < 80; large.number++) {
        add(m, large, true);
        assert_true(live_memory_bytes(m) <= LIVE_BYTES_MAX);
    }
    for (size_t i = 1; i < LIVE_INTERESTS_MAX; i++) {
        follow(m, LIVE_SELF, DECIMAL(i));
    }
    assert_int_equal(live_memory_follow(m, &extra, &is_new), ERR_BUSY);
    free(bytes);
    live_memory_free(m);
}

static void objects_erasures_and_revocations_clear_pieces(void **)
{
    struct live_memory *m = live_memory_new();
    struct live_piece object = piece_of(1, "t/whole", 5);
    struct live_piece later = piece_of(3, "t/k", 8);
    uint64_t *devices;
    size_t count;

    follow(m, LIVE_SELF, "");
    add(m, piece_of(1, "t/k", 1), true);
    add(m, piece_of(1, "u/k", 2), true);
    add(m, piece_of(1, "t/k", 6), true);
    add(m, piece_of(2, "t/k", 3), true);
    object.kind = LIVE_GATHERED;
    add(m, object, true);
    later.outlived = 1;
    add(m, later, true);
    assert_pieces(m, all, 0, "2 6 3 5 8 ");
    live_memory_sweep(m, 0, LIVE_JOIN_MS + 1);
    devices = live_memory_devices(m, &count);
    assert_int_equal(count, 3);
    free(devices);
    live_memory_drop_device(m, 2);
    assert_pieces(m, all, 0, "2 6 8 ");
    assert_pieces(m, (struct live_query){.prefix = "", .erasure = 1}, 0, "8 ");
    live_memory_sweep(m, 1, 0);
    assert_pieces(m, all, 0, "8 ");
    live_memory_free(m);
}

static void an_erasure_clears_only_the_pieces_that_it_may_select(void **)
{
    static const char *const keys[] = {"a/t/k", "c/t/k", "c/u/k", "d/t/k"};
    const struct meta_erase erasures[] = {
        {.id = 1, .bucket = "other", .selector = META_ERASE_PREFIX, .key = ""},
        {.id = 2, .bucket = "b", .selector = META_ERASE_POLICY, .key = ""},
        {.id = 3, .bucket = "b", .selector = META_ERASE_PREFIX, .key = "a"},
        {.id = 4, .bucket = "b", .selector = META_ERASE_KEY, .key = "c/t/o"}};
    struct live_memory *m = live_memory_new();
    struct live_piece later = piece_of(1, keys[0], 9);

    follow(m, LIVE_SELF, "");
    for (uint32_t i = 0; i < 4; i++) {
        add(m, piece_of(1, keys[i], i), true);
    }
    later.outlived = 3;
    add(m, later, true);
    live_memory_erase(m, 1, erasures + 1, 3);
    assert_int_equal(live_memory_outlived(m), 0);
    live_memory_erase(m, 0, erasures, 4);
    assert_int_equal(live_memory_outlived(m), 4);
    assert_pieces(m, (struct live_query){.prefix = "", .erasure = 4}, 0,
                  "2 3 9 ");
    live_memory_free(m);
}

static void an_erasure_by_pattern_takes_the_pieces_that_match(void **)
{
    struct live_memory *m = live_memory_new();
    const struct live_piece doomed = piece_of(1, "d1/t/k", 1);
    const struct meta_erase erasure = {.id = 1,
                                       .bucket = (char *)doomed.bucket,
                                       .selector = META_ERASE_PATTERN,
                                       .key = (char *)"*/t/"};

    follow(m, LIVE_SELF, "");
    add(m, doomed, true);
    add(m, piece_of(2, "d2/u/k", 2), true);
    live_memory_erase(m, 0, &erasure, 1);
    assert_pieces(m, (struct live_query){.prefix = "", .erasure = 1}, 0, "2 ");
    live_memory_free(m);
}

static void stored_objects_displace_no_waiting_lines(void **)
{
    struct live_memory *m = live_memory_new();
    struct live_piece stored = piece_of(1, "u/k", 2);

    follow(m, LIVE_SELF, "");
    add(m, piece_of(1, "t/k", 1), true);
    stored.kind = LIVE_STORED;
    for (size_t i = 0; i <= LIVE_DEVICE_PIECES_MAX; i++) {
        add(m, stored, true);
    }
    assert_pieces(m, (struct live_query){.prefix = "t/"}, 0, "1 ");
    stored.kind = LIVE_GATHERED;
    stored.key = "t/whole";
    stored.len = 0;
    add(m, stored, true);
    assert_pieces(m, all, 0, "2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 2 ");
    live_memory_free(m);
}

static void the_newest_objects_come_with_their_parts_in_any_order(void **)
{
    constexpr uint64_t COUNT = 211; /* a prime */

    for (uint64_t step = 1; step < COUNT; step++) {
        struct arrival_newest few = {.depth = 2}, many = {.depth = 50};

        for (uint64_t i = 0; i < COUNT; i++) {
            uint64_t n = i * step % COUNT;
            const struct arrival a = {.key = "k",
                                      .taken_ms = n / 2,
                                      .order = n,
                                      .is_part = n % 4 != 0};

            (void)arrival_newest_add(&few, a);
            (void)arrival_newest_add(&many, a);
        }
        assert_int_equal(few.count, 7);
        assert_int_equal(many.count, ARRIVAL_NEWEST_MAX);
        for (size_t i = 0; i < many.count; i++) {
            assert_int_equal(many.items[i].order, COUNT - 1 - i);
        }
        assert_int_equal(few.items[6].order, 204);
        arrival_newest_clear(&few);
        arrival_newest_clear(&many);
    }
}

static void a_place_is_read_as_it_was_written(void **)
{
    static const char *const wrong[] = {"",         "1-2-3",
                                        "1-2-3-",   "1-2-3-4x",
                                        "1--2-3-4", "1-2-3-00000000000000000"};
    struct arrival_place p;
    struct buf text = {};

    assert_true(arrival_place_read("ffffffffffffffff-0-a-1-2", &p));
    assert_int_equal(p.partitions, 2);
    arrival_place_write(&p, &text);
    assert_string_equal(text.data, "ffffffffffffffff-0-a-1-2");
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        assert_false(arrival_place_read(wrong[i], &p));
    }
    buf_free(&text);
}

static void times_count_only_after_the_history_went_back(void **)
{
    struct arrival_place since = {
        .time_ms = 500, .partitions = 1, .positions = {10}};
    struct arrival_place until = {
        .time_ms = 900, .partitions = 1, .positions = {20}};
    struct arrival_window w = arrival_window_of(&since, &until, 0);

    assert_true(arrival_window_has(&w, 10, 0));
    assert_false(arrival_window_has(&w, 9, 600));
    assert_false(arrival_window_has(&w, 20, 600));
    until.era = 1;
    w = arrival_window_of(&since, &until, 0);
    assert_true(arrival_window_has(&w, 9, 600));
    assert_false(arrival_window_has(&w, 9, 499));
    until = (struct arrival_place){.partitions = 1, .positions = {8}};
    w = arrival_window_of(&since, &until, 0);
    assert_true(arrival_window_has(&w, 7, 600));
    w = arrival_window_of(&since, &since, 0);
    assert_true(arrival_window_is_empty(&w));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_keeps_only_what_somebody_follows),
        cmocka_unit_test(a_piece_stays_until_its_quiet_device_asks_again),
        cmocka_unit_test(it_stays_within_its_bounds),
        cmocka_unit_test(objects_erasures_and_revocations_clear_pieces),
        cmocka_unit_test(an_erasure_clears_only_the_pieces_that_it_may_select),
        cmocka_unit_test(an_erasure_by_pattern_takes_the_pieces_that_match),
        cmocka_unit_test(stored_objects_displace_no_waiting_lines),
        cmocka_unit_test(the_newest_objects_come_with_their_parts_in_any_order),
        cmocka_unit_test(a_place_is_read_as_it_was_written),
        cmocka_unit_test(times_count_only_after_the_history_went_back),
    };

    return cmocka_run_group_tests_name("live_memory", tests, nullptr, nullptr);
}
