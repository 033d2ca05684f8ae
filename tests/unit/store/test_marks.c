/* test_marks.c: what a drive remembers, and what may be deleted because of it.
 *
 * Goal: a lacking point stays until it is given up; orphans are explained only
 * by a covered history; the bytes stay what they are.
 * Method: marks of two partitions, and a table of findings.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "meta/meta.h"
#include "object/object_gc.h"
#include "store/open/marks.h"

static const struct meta_point first[] = {{0, 11, 100, 0}, {1, 12, 50, 0}};

static void a_drive_without_a_note_is_unproven_if_it_has_shards(void **state)
{
    struct buf none = {0};
    struct marks m;

    (void)state;
    marks_decode(&none, true, &m);
    assert_false(m.unproven);
    marks_decode(&none, false, &m);
    assert_true(m.unproven);
    assert_int_equal(m.count, 0);
}

static void the_bytes_stay_and_a_cut_note_is_none(void **state)
{
    static const uint8_t golden[] = {1, 0,  7, 0, 0, 0, 0, 0, 0, 0, /* head */
                                     0, 11, 0, 0, 0, 0, 0, 0, 0, 100, 0, 0, 0,
                                     0, 0,  0, 0, 0, 0, 0, 0, 0, 0,   0, 0};
    struct marks m = {.forgotten = 7}, read;
    struct buf note = {0};

    (void)state;
    marks_advance(&m, first, 1, false);
    marks_encode(&m, &note);
    assert_int_equal(note.len, sizeof golden);
    assert_memory_equal(note.data, golden, sizeof golden);
    marks_decode(&note, false, &read);
    assert_false(read.unproven);
    assert_int_equal(read.forgotten, 7);
    assert_false(marks_advance(&read, first, 1, false));
    marks_free(&read);
    note.len--;
    marks_decode(&note, false, &read);
    assert_true(read.unproven);
    assert_int_equal(read.count, 0);
    buf_free(&note);
    marks_free(&m);
}

static void a_lacking_point_stays_until_it_is_given_up(void **state)
{
    struct meta_point now[] = {{0, 21, 90, 0}, {1, 12, 60, 0}};
    struct marks m = {0};
    struct meta_witness seen[2] = {{0}};
    uint64_t evidence;

    (void)state;
    assert_true(marks_advance(&m, first, 2, false));
    assert_int_equal(marks_evidence(&m), 0);
    m.items[0].lacking = true;
    evidence = marks_evidence(&m);
    assert_int_not_equal(evidence, 0);
    assert_true(marks_advance(&m, now, 2, false));
    assert_int_equal(m.count, 3);
    assert_int_equal(marks_evidence(&m), evidence);
    marks_witness(&m, seen);
    assert_int_equal(seen[0].index, 100);
    assert_int_equal(seen[1].index, 60);
    assert_true(marks_show_rollback(&m, now, 2));
    now[0].era = 5; /* a restore explains it */
    assert_false(marks_show_rollback(&m, now, 2));
    marks_advance(&m, now, 2, false);
    marks_witness(&m, seen);
    assert_int_equal(seen[0].era, 0); /* the restore may be undone */
    marks_accept(&m);
    assert_true(marks_advance(&m, now, 2, false));
    assert_int_equal(m.count, 2);
    marks_free(&m);
}

static void ever_new_catalogues_do_not_make_the_note_grow(void **state)
{
    struct marks m = {0};

    (void)state;
    for (uint64_t i = 1; i < 20; i++) {
        marks_advance(&m, &(struct meta_point){0, i, i, 0}, 1, false);
        m.items[m.count - 1].lacking = true;
    }
    assert_int_equal(m.count, MARKS_LACKING_MAX + 1);
    assert_int_equal(m.items[0].point.timeline, 1);
    marks_free(&m);
}

static void a_passed_point_stays_while_a_restore_may_be_undone(void **state)
{
    struct meta_witness seen[1] = {{0}};
    struct marks m = {0};

    (void)state;
    marks_advance(&m, first, 1, false);
    for (uint64_t era = 1; era < 9; era++) {
        marks_advance(&m, &(struct meta_point){0, era, 200, era}, 1, true);
    }
    assert_int_equal(m.count, 2);
    assert_int_equal(marks_evidence(&m), 0);
    marks_witness(&m, seen);
    assert_int_equal(seen[0].era, first[0].era);
    assert_int_equal(seen[0].index, first[0].index);

    assert_true(
        marks_advance(&m, &(struct meta_point){0, 8, 200, 8}, 1, false));
    assert_int_equal(m.count, 1);
    marks_free(&m);
}

static void orphans_need_an_explanation(void **state)
{
    static const struct {
        uint64_t old_runs, all_shards, forgotten;
        bool unproven, explained;
    } rows[] = {
        {MARKS_ORPHANS_USUAL, 300, 1000, false, true},
        {MARKS_ORPHANS_USUAL + 1, 300, 1000, false, false},
        {1000, 100000, 1000, false, true}, /* 1% */
        {1001, 100000, 1000, false, false},
        {5000, 5000, 6000, false, true}, /* the drive missed the deletions */
        {5000, 5000, 5000, false, false},
        {5000, 5000, 0, false, false}, /* an older catalogue */
        {1, 100000, 9000, true, false},
        {0, 100000, 1000, true, true},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct marks m = {.unproven = rows[i].unproven,
                                .forgotten = 1000};
        const struct object_orphans found = {.old_runs = rows[i].old_runs,
                                             .all_shards = rows[i].all_shards};
        assert_int_equal(marks_explain(&m, &found, rows[i].forgotten),
                         rows[i].explained);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_drive_without_a_note_is_unproven_if_it_has_shards),
        cmocka_unit_test(the_bytes_stay_and_a_cut_note_is_none),
        cmocka_unit_test(a_lacking_point_stays_until_it_is_given_up),
        cmocka_unit_test(ever_new_catalogues_do_not_make_the_note_grow),
        cmocka_unit_test(a_passed_point_stays_while_a_restore_may_be_undone),
        cmocka_unit_test(orphans_need_an_explanation),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
