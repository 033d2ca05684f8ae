/* test_spool_move.c: a full spool keeps what matters, and notices what it lost.
 *
 * Goal: important objects outlive the segments that they were written to, small
 * ones are packed, and no power cut or failed call during a move loses or
 * doubles one. A missing segment is counted. Method: a disk in memory
 * (tests/lib/spool_world.h).
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/log.h"
#include "tests/lib/spool_world.h"

#define READING 732 /* 700 bytes, sealed */

static struct world *world_new(uint64_t seed, enum spool_full when_full,
                               unsigned segments)
{
    struct world *w = mem_alloc(sizeof *w);

    world_init(w, seed);
    w->options.when_full = when_full;
    w->options.max_bytes = segments * SPOOL_SEGMENT;
    return w;
}

static void world_free(struct world *w)
{
    world_close(w);
    free(w);
}

static struct spool_status status_of(struct world *w)
{
    struct spool_status st;

    spool_status(w->spool, &st);
    return st;
}

static int put_reading(struct world *w, uint8_t class_id, size_t size,
                       bool commit)
{
    struct spool_object o = {
        .kind = SPOOL_OBJECT, .class_id = class_id, .key = "b/k", .key_len = 3};
    uint64_t id;
    uint8_t *p;
    int code = spool_begin(w->spool, 3, 0, size, class_id, &p, NULL);

    if (code == 0) {
        memset(p, class_id, size);
        spool_end(w->spool, &o, &id);
    }
    return code == 0 && commit ? spool_commit(w->spool, NULL) : code;
}

/* 20,000 readings, 1% of them alarms, in rounds of @round; restarted now and
 * then. Returns the fewest that were held in the second half. */
static uint64_t overflow(struct world *w, unsigned round, uint8_t reserved)
{
    struct spool_rules rules = {.max_bytes = w->options.max_bytes,
                                .max_objects = w->options.max_objects,
                                .when_full = w->options.when_full,
                                .priority = {0, 1, 2, 3, 4, 5, 6, 7, 8, 9},
                                .reserved[9] = reserved};
    uint64_t fewest = UINT64_MAX;

    w->options.shed = NULL;
    for (unsigned i = 0; i < 20000; i++) {
        if (i % 7000 == 0) {
            spool_close(w->spool);
            world_open(w);
            spool_set_rules(w->spool, &rules);
        }
        assert_int_equal(
            put_reading(w, i % 100 == 0 ? 9 : 5, READING, (i + 1) % round == 0),
            0);
        if (i > 10000 && i % 100 == 99 && status_of(w).objects < fewest) {
            fewest = status_of(w).objects;
        }
    }
    assert_int_equal(status_of(w).class_objects[9], 200);
    assert_int_equal(status_of(w).counters.damaged_objects, 0);
    return fewest;
}

static void every_alarm_is_kept_and_the_spool_stays_full(void **state)
{
    static const struct {
        unsigned round, reserved, disk_segments, fewest;
    } rows[] = {
        {1, 0, 0, 6000},   /* unpacked, 2,040 fit */
        {100, 0, 0, 8000}, /* a restart leaves a segment partly filled */
        {100, 30, 0, 5000},
        {100, 0, 6, 5500},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct world *w = world_new(1, SPOOL_LOWEST, 8);
        /* The cursor and its lists take 18 blocks. */
        w->sim->size_max =
            rows[i].disk_segments * (SPOOL_SEGMENT + 4 * SPOOL_BLOCK);
        assert_in_range(overflow(w, rows[i].round, (uint8_t)rows[i].reserved),
                        rows[i].fewest, 20000);
        assert_true(status_of(w).segments <= 8);
        world_free(w);
    }
}

static void small_readings_are_packed_before_any_is_refused(void **state)
{
    struct world *w = world_new(1, SPOOL_REFUSE, 4);
    uint64_t count = 0, objects, damaged;

    (void)state;
    world_open(w);
    while (put_reading(w, 5, 42, true) == 0) {
        count++;
    }
    assert_in_range(count, 8000, 30000); /* unpacked, 1,020 fit */
    spool_close(w->spool);
    world_open(w);
    assert_int_equal(spool_verify(w->spool, &objects, &damaged, NULL), 0);
    assert_int_equal(objects, count);
    assert_int_equal(damaged, 0);
    world_free(w);
}

static void nothing_is_shed_in_vain(void **state)
{
    struct world *w = world_new(1, SPOOL_LOWEST, 4);
    unsigned i = 0;

    (void)state;
    world_open(w);
    while (i < 4 * 17) { /* 17 fill a segment */
        assert_int_equal(put_reading(w, i++ % 17 == 3 ? 1 : 5, 61000, true), 0);
    }
    assert_int_equal(put_reading(w, 1, 61000, true), ERR_FULL);
    assert_int_equal(w->sheds, 0);
    world_free(w);
}

#define LARGE 60000 /* 17 fill a segment */

/* Puts an object, which must be accepted. Returns how many it has cost. */
static unsigned cost_of_put(struct world *w, uint8_t class_id)
{
    unsigned before = w->sheds;

    assert_int_equal(put_reading(w, class_id, LARGE, true), 0);
    return w->sheds - before;
}

/* Class 1 has less than half of each segment. */
static void a_small_lower_class_gives_way_bit_by_bit(void **state)
{
    struct world *w = world_new(1, SPOOL_LOWEST, 10);
    uint64_t high = 0;

    (void)state;
    world_open(w);
    for (unsigned n = 0; n < 400; n++) {
        uint8_t class_id = n % 5 < 2 ? 1 : 9;
        unsigned before = w->sheds;
        int code = put_reading(w, class_id, LARGE, true);

        /* Later, class 9 fills the spool, and leaves no room for class 1. */
        assert_true(code == 0 || (class_id == 1 && n >= 200));
        high += class_id == 9;
        if (n < 200) {
            assert_in_range(w->sheds - before, 0, 17);
            assert_int_equal(status_of(w).class_objects[9], high);
        }
    }
    assert_int_equal(status_of(w).segments, 10);
    /* The files were also zeroed once. */
    assert_true(spool_flash_bytes(w->spool) <
                2 * 400 * LARGE + 10 * SPOOL_SEGMENT);
    world_free(w);
}

static void a_stream_of_the_lower_class_moves_the_higher_one_once(void **state)
{
    struct world *w = world_new(1, SPOOL_LOWEST, 4);

    (void)state;
    world_open(w);
    for (unsigned n = 0; n < 200; n++) {
        (void)put_reading(w, n < 4 * 17 && n % 5 > 0 ? 9 : 1, LARGE, true);
        if (n == 75) {
            spool_close(w->spool);
            world_open(w);
        }
    }
    assert_true(spool_flash_bytes(w->spool) < 3 * 4 * SPOOL_SEGMENT);
    world_free(w);
}

/* The spool fills up under the rule "refuse", so nothing moves out of its eight
 * segments, and none is free. Each has 3 or 4 objects of class 9, 28 in all. */
static struct world *unprepared(enum spool_full when_full, unsigned segments,
                                uint8_t reserved)
{
    struct world *w = world_new(1, SPOOL_REFUSE, 8);
    struct spool_rules rules = {.max_bytes = segments * SPOOL_SEGMENT,
                                .max_objects = w->options.max_objects,
                                .when_full = when_full,
                                .priority = {0, 1, 2, 3, 4, 5, 6, 7, 8, 9},
                                .reserved[9] = reserved};

    world_open(w);
    for (unsigned n = 0; n < 8 * 17; n++) {
        assert_int_equal(cost_of_put(w, n % 5 == 0 ? 9 : 1), 0);
    }
    assert_int_equal(spool_end_segment(w->spool, NULL), 0);
    spool_set_rules(w->spool, &rules);
    return w;
}

static void an_unprepared_spool_borrows_one_segment(void **state)
{
    (void)state;
    for (uint8_t class_id = 1; class_id <= 9; class_id += 4) {
        struct world *w = unprepared(SPOOL_LOWEST, 8, 0);

        for (int n = 0; n < 60; n++) {
            assert_in_range(cost_of_put(w, class_id), 0, 2 * 17);
        }
        assert_int_equal(status_of(w).class_objects[9],
                         class_id == 9 ? 88 : 28);
        assert_int_equal(status_of(w).segments, 9);
        world_free(w);
    }
}

/* It is above a lowered bound, or its disk is full. */
static void a_spool_that_cannot_borrow_loses_one_whole_segment(void **state)
{
    (void)state;
    for (unsigned segments = 4; segments <= 8; segments += 4) {
        struct world *w = unprepared(SPOOL_LOWEST, segments, 0);

        w->sim->size_max = segments == 8 ? 1 : 0;
        for (int n = 0; n < 40; n++) {
            assert_in_range(cost_of_put(w, 9), 0, 17);
        }
        assert_int_equal(status_of(w).class_objects[9], 28 - 4 + 40);
        assert_int_equal(status_of(w).segments, 8);
        world_free(w);
    }
}

static void a_late_reserve_waits_for_deliveries(void **state)
{
    struct world *w = unprepared(SPOOL_OLDEST, 8, 40);

    (void)state;
    assert_int_equal(put_reading(w, 1, LARGE, true), ERR_FULL);
    assert_int_equal(w->sheds, 0);
    deliver(w, 5 * 17, true);
    for (int n = 0; n < 100; n++) {
        (void)cost_of_put(w, 1);
    }
    world_free(w);
}

/* Puts a clip of class 9, which is too large to move. */
static void put_clip(struct world *w)
{
    struct spool_object o = {
        .kind = SPOOL_OBJECT, .class_id = 9, .key = "b/k", .key_len = 3};
    struct spool_upload u = {0};
    uint64_t id;
    uint8_t *p;

    assert_int_equal(spool_reserve(w->spool, &u, 10 * LARGE, 9, NULL), 0);
    for (int i = 0; i < 10; i++) {
        assert_int_equal(spool_part_begin(w->spool, &u, LARGE, 9, &p, NULL), 0);
        memset(p, 9, LARGE);
        spool_part_end(w->spool, &u);
    }
    assert_int_equal(spool_finish(w->spool, &u, &o, &id, NULL), 0);
    assert_int_equal(spool_commit(w->spool, NULL), 0);
}

/* Each segment has a clip, so no room comes from dropping only readings. */
static void a_reserve_keeps_a_lower_class_between_clips(void **state)
{
    struct world *w = world_new(1, SPOOL_LOWEST, 10);
    struct spool_rules rules = {.max_bytes = w->options.max_bytes,
                                .max_objects = w->options.max_objects,
                                .when_full = SPOOL_LOWEST,
                                .priority = {0, 1, 2, 3, 4, 5, 6, 7, 8, 9},
                                .reserved[1] = 20};

    (void)state;
    world_open(w);
    spool_set_rules(w->spool, &rules);
    for (unsigned n = 0; n < 40; n++) {
        put_clip(w);
        for (int i = 0; i < 40; i++) {
            (void)put_reading(w, 1, 4000, true);
        }
        /* By then, the readings have filled their 2 MiB. */
        assert_true(n < 15 || status_of(w).class_objects[1] >= 500);
    }
    assert_true(w->sheds > 0);
    world_free(w);
}

static void a_clip_costs_only_the_readings_beside_another(void **)
{
    struct world *w = world_new(1, SPOOL_LOWEST, 8);

    world_open(w);
    for (unsigned n = 0; n < 40; n++) {
        for (int i = 0; i < 10; i++) {
            (void)put_reading(w, 1, 100, true);
        }
        put_clip(w);
        /* Eleven clips fit, each with ten readings before it. */
        assert_true(n < 10 || status_of(w).class_objects[1] >= 90);
    }
    assert_true(w->sheds > 0);
    world_free(w);
}

static bool has_moved(const struct world *w)
{
    for (int i = 0; i < FILES - 1; i++) {
        struct spool_head head;
        if (spool_head_read(w->sim->files[i].now, &head, NULL) == 0 &&
            head.moved) {
            return true;
        }
    }
    return false;
}

static void put_some(struct world *w)
{
    for (int i = 0; i < 4; i++) {
        uint32_t number = w->next++;
        if (put(w, number, NULL) != 0) {
            w->fates[number] = SENT;
        }
    }
    (void)spool_commit(w->spool, NULL);
}

/* Classes 0 to 9 are mixed, and every 13th object has parts. */
static void a_move_survives_cuts_kills_and_failures(void **state)
{
    struct world *w = world_new(1, SPOOL_LOWEST, 4);
    unsigned moves = 0;

    (void)state;
    world_open(w);
    while (w->next < NUMBERS / 4) {
        uint64_t how = draw(w->sim) % 3;
        w->sim->cut_at = w->sim->calls + 8 + (long)(draw(w->sim) % 50);
        w->sim->fail_at =
            how == 0 ? w->sim->cut_at - (long)(draw(w->sim) % 8) : -1;
        while (!w->sim->cut && w->next < NUMBERS - 4) {
            put_some(w);
        }
        moves += has_moved(w);
        if (how == 1) { /* a kill first, and the power goes soon after */
            spool_close(w->spool);
            w->waiting_count = 0;
            w->sim->cut = false;
            w->sim->cut_at = -1;
            world_open(w);
            world_check(w, true);
            w->sim->cut_at = w->sim->calls + (long)(draw(w->sim) % 10);
            put_some(w);
        }
        restart(w);
        if (status_of(w).class_objects[9] > 60) {
            deliver(w, 60, false);
        }
    }
    assert_true(moves > 10);
    world_free(w);
}

static void a_stream_follows_an_object_that_moves(void **state)
{
    struct world *w = world_new(1, SPOOL_LOWEST, 4);
    struct spool_stream *stream;
    struct buf got = {0};
    bool more;

    (void)state;
    world_open(w);
    assert_true(in_parts(109));
    assert_int_equal(put(w, 109, NULL), 0);
    assert_int_equal(spool_commit(w->spool, NULL), 0);
    assert_int_equal(spool_stream_open(w->spool, w->ids[109], &stream, NULL),
                     0);
    assert_int_equal(spool_stream_next(stream, &got, &more, NULL), 0);
    for (int i = 0; i < 200; i++) {
        assert_int_equal(put_reading(w, 1, 60000, true), 0);
    }
    assert_true(more && has_moved(w));
    assert_int_equal(spool_stream_next(stream, &got, &more, NULL), 0);
    assert_int_equal(got.len, size_of(109));
    for (size_t i = 0; i < got.len; i++) {
        assert_int_equal(got.data[i], byte_of(109, i));
    }
    spool_stream_close(stream);
    buf_free(&got);
    world_free(w);
}

/* The cursor is saved on a timer, so an object may be waiting for its commit.
 */
static void an_object_that_waited_for_its_commit_is_missed(void **state)
{
    struct world *w = world_new(1, SPOOL_REFUSE, 8);

    (void)state;
    world_open(w);
    for (int n = 0; n < 40; n++) { /* 15, 15 and 10 */
        assert_int_equal(put_reading(w, 5, 64000, n != 20), 0);
        if (n == 20) {
            assert_int_equal(spool_save(w->spool, NULL), 0);
            assert_int_equal(spool_commit(w->spool, NULL), 0);
        }
    }
    spool_close(w->spool);
    w->sim->files[1].exists = false;
    world_open(w);
    assert_int_equal(status_of(w).objects, 25);
    assert_int_equal(status_of(w).counters.damaged_objects, 15);
    world_free(w);
}

static void a_lost_segment_is_counted(void **state)
{
    (void)state;
    for (int i = 0; i < 6; i++) {
        struct world *w = world_new(1, SPOOL_REFUSE, 8);
        struct sim_file *f = &w->sim->files[i / 2];
        uint64_t objects, damaged;
        world_open(w);
        for (int n = 0; n < 600; n++) { /* 254, 254 and 92 */
            assert_int_equal(put_reading(w, 5, READING, true), 0);
            if (n == 520) {
                spool_count_rejected(w->spool); /* something to save */
                assert_int_equal(spool_save(w->spool, NULL), 0);
            }
        }
        spool_close(w->spool);
        memset(f->now, 0, FILE_SIZE);
        f->exists = i % 2 == 0;
        for (int start = 0; start < 2; start++) { /* it is counted once */
            world_open(w);
            assert_int_equal(spool_verify(w->spool, &objects, &damaged, NULL),
                             0);
            assert_int_equal(objects, i < 4 ? 346 : 508);
            assert_int_equal(damaged, start > 0 ? 0 : i < 4 ? 254 : 13);
            assert_int_equal(status_of(w).counters.damaged_objects,
                             i < 4 ? 254 : 13);
            assert_true(spool_coming_id(w->spool) > 600);
            spool_close(w->spool);
        }
        w->spool = NULL;
        world_free(w);
    }
}

static void a_read_only_disk_is_read_and_nothing_is_shed(void **state)
{
    struct world *w = world_new(1, SPOOL_OLDEST, 4);
    unsigned sheds;

    (void)state;
    world_open(w);
    while (w->sheds == 0) {
        put_some(w);
    }
    sheds = w->sheds;
    w->sim->read_only = true;
    for (int start = 0; start < 2; start++) {
        for (int i = 0; i < 3; i++) {
            assert_int_equal(put_reading(w, 5, READING, true), ERR_READ_ONLY);
        }
        world_check(w, true);
        spool_close(w->spool);
        world_open(w);
    }
    assert_int_equal(w->sheds, sheds);
    w->sim->read_only = false;
    put_some(w);
    assert_int_equal(w->fates[w->next - 1], ACKED);
    restart(w);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_alarm_is_kept_and_the_spool_stays_full),
        cmocka_unit_test(small_readings_are_packed_before_any_is_refused),
        cmocka_unit_test(nothing_is_shed_in_vain),
        cmocka_unit_test(a_small_lower_class_gives_way_bit_by_bit),
        cmocka_unit_test(a_stream_of_the_lower_class_moves_the_higher_one_once),
        cmocka_unit_test(an_unprepared_spool_borrows_one_segment),
        cmocka_unit_test(a_spool_that_cannot_borrow_loses_one_whole_segment),
        cmocka_unit_test(a_late_reserve_waits_for_deliveries),
        cmocka_unit_test(a_reserve_keeps_a_lower_class_between_clips),
        cmocka_unit_test(a_clip_costs_only_the_readings_beside_another),
        cmocka_unit_test(a_move_survives_cuts_kills_and_failures),
        cmocka_unit_test(a_stream_follows_an_object_that_moves),
        cmocka_unit_test(a_read_only_disk_is_read_and_nothing_is_shed),
        cmocka_unit_test(a_lost_segment_is_counted),
        cmocka_unit_test(an_object_that_waited_for_its_commit_is_missed),
    };

    log_set_level(LOG_ERROR);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
