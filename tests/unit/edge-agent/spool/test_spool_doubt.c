/* Goal: an error that passes costs no object, and one that stays costs only the
 * objects in its block, which are counted once.
 *
 * Method: the disk in memory, with one block that cannot be read, gives a wrong
 * bit, or cannot be written.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/log.h"
#include "edge-agent/spool/spool_doubt.h"
#include "edge-agent/spool/spool_reference.h"
#include "edge-agent/spool/spool_refused.h"
#include "tests/lib/spool_world.h"

#define CURSOR (FILES - 1)
#define LAST (SPOOL_SEGMENT / SPOOL_BLOCK - 1)

enum kind { SOUND, UNREADABLE, GARBLED, UNWRITABLE };

static struct fault {
    enum kind kind;
    int file;
    uint64_t block;
} fault;

static struct world *w;
static uint64_t now_ms;

static bool hits(enum kind kind, int file, uint64_t at, size_t len)
{
    return fault.kind == kind && file == fault.file &&
           at < (fault.block + 1) * SPOOL_BLOCK &&
           at + len > fault.block * SPOOL_BLOCK;
}

static int faulty_read(void *data, int file, uint64_t at, void *p, size_t len,
                       struct err *err)
{
    uint64_t bit = fault.block * SPOOL_BLOCK + 27;
    int code = sim_read(data, file, at, p, len, err);

    if (hits(GARBLED, file, at, len) && bit >= at && bit < at + len) {
        ((uint8_t *)p)[bit - at] ^= 1;
    }
    return hits(UNREADABLE, file, at, len) ? err_set(err, ERR_IO, "bad block")
                                           : code;
}

static int faulty_write(void *data, int file, uint64_t at, const void *p,
                        size_t len, struct err *err)
{
    return hits(UNWRITABLE, file, at, len)
               ? err_set(err, ERR_IO, "bad block")
               : sim_write(data, file, at, p, len, err);
}

/* As after a kill. */
static void start(void)
{
    struct spool_disk disk = sim_disk(w->sim);

    disk.read = faulty_read;
    disk.write = faulty_write;
    spool_close(w->spool);
    assert_int_equal(spool_open(&disk, &w->options, &w->spool, NULL), 0);
    assert_false(spool_doubt_tick(w->spool, now_ms));
}

static void tick(void)
{
    now_ms += SPOOL_AGAIN_MS;
    (void)spool_doubt_tick(w->spool, now_ms);
}

/* Stores small objects, each in a block of its own. */
static int store(unsigned count)
{
    int code = 0;

    for (; count > 0 && code == 0; count--) {
        do {
            w->next++;
        } while (in_parts(w->next));
        code = put(w, w->next, NULL);
        code = code == 0 ? spool_commit(w->spool, NULL) : code;
    }
    return code;
}

static struct spool_status status(void)
{
    struct spool_status st;

    spool_status(w->spool, &st);
    return st;
}

/* Segment 0 has a footer, 1 has none, and 2 is the newest. Each has five
 * objects. The cursor knows only the first object of the newest. */
static void begin(void)
{
    fault.kind = SOUND;
    w = mem_alloc(sizeof *w);
    world_init(w, 1);
    start();
    assert_int_equal(store(5), 0);
    assert_int_equal(spool_end_segment(w->spool, NULL), 0);
    assert_int_equal(store(5), 0);
    start();
    assert_int_equal(store(5), 0);
}

static void end(void)
{
    world_close(w);
    free(w);
}

static const struct {
    struct fault fault;
    unsigned hidden;
} rows[] = {
    {{UNREADABLE, 0, 0}, 5},      {{GARBLED, 0, 0}, 5},
    {{UNREADABLE, 0, LAST}, 0},   {{UNREADABLE, 1, 2}, 1},
    {{GARBLED, 1, 4}, 1},         {{UNREADABLE, 2, 0}, 5},
    {{GARBLED, 2, 0}, 5},         {{GARBLED, 2, 2}, 1},
    {{UNREADABLE, 2, 4}, 1},      {{GARBLED, 2, 4}, 1},
    {{UNREADABLE, CURSOR, 0}, 0}, {{UNREADABLE, CURSOR, 1}, 0},
};

static void an_error_that_passes_costs_nothing(void **state)
{
    (void)state;
    for (size_t i = 0; i < 2 * (sizeof rows / sizeof rows[0]); i++) {
        unsigned hidden = rows[i / 2].hidden;

        begin();
        fault = rows[i / 2].fault;
        start();
        assert_int_equal(status().objects, 15 - hidden);
        assert_int_equal(store(3), 0);
        deliver(w, 100, true);
        tick();
        fault.kind = SOUND;
        (i % 2 == 0 ? start : tick)();
        world_check(w, true); /* nothing is lost, and nothing comes back */
        assert_int_equal(status().objects, hidden);
        deliver(w, 100, true);
        start();
        assert_int_equal(status().counters.damaged_objects, 0);
        assert_int_equal(spool_floor(w->spool), spool_coming_id(w->spool));
        end();
    }
}

static bool holds(uint64_t id)
{
    return spool_index_get(spool_held(w->spool), id) != NULL;
}

/* Stores an empty version of the key "obj/@number", and returns its id. */
static uint64_t store_version(uint32_t number)
{
    char key[32];
    const struct spool_object o = object_of(number, key);
    uint64_t id;
    uint8_t *p;

    assert_int_equal(
        spool_begin(w->spool, o.key_len, o.meta_len, 0, o.class_id, &p, NULL),
        0);
    spool_end(w->spool, &o, &id);
    assert_int_equal(spool_commit(w->spool, NULL), 0);
    return id;
}

static bool send(uint64_t id)
{
    return spool_note_sending(w->spool, &id, 1, true);
}

static void send_and_confirm(uint64_t id)
{
    assert_true(send(id));
    spool_drop(w->spool, id, SPOOL_DELIVERED);
}

/* Hides the objects 1 to 5, and returns a newer version of object 2. */
static uint64_t begin_with_a_hidden_version(void)
{
    begin();
    fault = (struct fault){UNREADABLE, 0, 0};
    start();
    return store_version(2);
}

static void end_without_that_version(void (*read_again)(void))
{
    fault.kind = SOUND;
    read_again();
    assert_true(holds(1) && !holds(2) && holds(3));
    assert_int_equal(status().counters.damaged_objects, 1);
    end();
}

static void cut_power(void)
{
    w->sim->garbles = true;
    sim_power_on(w->sim);
    start();
}

static void a_version_is_noted_before_its_answer_comes(void **state)
{
    void (*const ways[])(void) = {tick, start, cut_power};

    (void)state;
    for (size_t i = 0; i < 3; i++) {
        uint64_t id = begin_with_a_hidden_version();

        assert_true(send(id));
        end_without_that_version(ways[i]);
    }
}

static void a_torn_note_costs_no_earlier_one(void **state)
{
    (void)state;
    for (long i = 0; i < 24; i++) {
        uint64_t id = begin_with_a_hidden_version(), other = store_version(100);

        assert_true(send(id));
        w->sim->random += (uint64_t)i;
        w->sim->cut_at = w->sim->calls + i % 5;
        (void)send(other);
        end_without_that_version(cut_power);
    }
}

static void a_note_outlasts_any_number_of_deliveries(void **state)
{
    uint64_t id = begin_with_a_hidden_version(), later[600];

    (void)state;
    send_and_confirm(id);
    assert_int_equal(spool_take_ids(w->spool, 16000, later, NULL), 0);
    for (uint32_t i = 0; i < 600; i++) {
        later[i] = store_version(100 + i);
    }
    assert_true(spool_note_sending(w->spool, later, 600, true));
    for (uint32_t i = 0; i < 600; i++) {
        spool_drop(w->spool, later[i], SPOOL_DELIVERED);
    }
    assert_int_equal(spool_save(w->spool, NULL), 0);
    end_without_that_version(start);
}

/* The disk is read-only or full, or an update is on trial. */
static void without_a_note_only_the_first_of_a_key_is_sent(void **)
{
    for (int i = 0; i < 3; i++) {
        uint64_t newer, first;

        begin();
        newer = store_version(2);
        first = store_version(100);
        w->sim->read_only = i == 0;
        w->sim->size_max = i == 1;
        fault = (struct fault){UNREADABLE, 0, 0};
        start();
        assert_false(spool_note_sending(w->spool, &newer, 1, i < 2));
        assert_false(note_file(w, "obj/3", i < 2));
        assert_true(spool_must_wait(w->spool, newer));
        assert_true(spool_note_sending(w->spool, &first, 1, i < 2));
        fault.kind = SOUND;
        tick();
        send_and_confirm(2);
        assert_true(spool_note_sending(w->spool, &newer, 1, i < 2));
        assert_int_equal(status().counters.damaged_objects, 0);
        end();
    }
}

static bool is_stranded(uint64_t id)
{
    return spool_index_get(spool_held(w->spool), id)->stranded;
}

static void what_unreadable_notes_may_concern_is_not_sent(void **)
{
    for (uint64_t blocks = 1; blocks <= 2; blocks++) {
        uint8_t *notes;

        send_and_confirm(begin_with_a_hidden_version());
        assert_true(spool_needs_notes(w->spool));
        notes = w->sim->files[FILES].now;
        notes[9] ^= 1;
        fault = (struct fault){blocks == 2 ? UNREADABLE : SOUND, FILES, 1};
        start();
        assert_true(blocks == 1 ? !holds(2) : is_stranded(2));
        assert_false(is_stranded(6)); /* it was never hidden */
        fault.kind = SOUND;
        tick();
        assert_int_equal(spool_refused_count(w->spool), 0);
        assert_false(is_stranded(1));
        end_without_that_version(tick);
    }
}

static void a_version_waits_until_the_older_one_is_known_to_be_given_up(void **)
{
    uint64_t newer;

    begin();
    newer = store_version(2);
    spool_drop(w->spool, 2, SPOOL_DAMAGED);
    w->sim->read_only = true;
    assert_false(send(newer));
    assert_true(send(3));
    w->sim->read_only = false;
    assert_true(send(newer));
    for (uint64_t block = 0; block < 2; block++) {
        fault = (struct fault){UNREADABLE, CURSOR, block};
        start();
        assert_false(holds(2));
    }
    end();
}

/* The older version appears while the request waits for its connection. */
static void a_version_that_is_under_way_is_not_followed_by_an_older_one(
    void **state)
{
    uint64_t id = begin_with_a_hidden_version();

    (void)state;
    fault.kind = SOUND;
    tick();
    assert_true(holds(2));
    send_and_confirm(id);
    end_without_that_version(tick);
}

static void a_file_that_bypasses_the_spool_is_noted(void **state)
{
    uint64_t id = begin_with_a_hidden_version();

    (void)state;
    spool_drop(w->spool, id, SPOOL_SHED);
    assert_true(note_file(w, "obj/2", true));
    end_without_that_version(start);
}

static void a_delivered_version_is_not_taken_for_an_overtaken_one(void **state)
{
    uint64_t id = begin_with_a_hidden_version(), newer = store_version(2);

    (void)state;
    send_and_confirm(id);
    assert_true(send(newer));
    end_without_that_version(start);
}

static void what_was_given_up_does_not_come_back(void **state)
{
    (void)state;
    begin();
    fault = (struct fault){UNREADABLE, 1, 0};
    start();
    for (int i = 1; i < SPOOL_READINGS; i++) {
        tick();
    }
    fault.kind = SOUND;
    for (uint64_t id = 10; id <= 11; id++) { /* 1 is of 10's class, and waits */
        spool_drop(w->spool, id, SPOOL_DAMAGED);
        assert_int_equal(spool_save_shed(w->spool, NULL), 0);
        start();
        assert_true(holds(1) && !holds(id));
    }
    end();
}

static void a_damaged_object_stops_no_delivery_from_a_failing_disk(void **state)
{
    (void)state;
    send_and_confirm(begin_with_a_hidden_version());
    fault.kind = SOUND;
    tick();
    w->sim->cut = true; /* Every write fails. */
    assert_int_equal(spool_save_shed(w->spool, NULL), 0);
    end_without_that_version(cut_power);
}

static void the_notes_go_when_no_older_object_is_left(void **state)
{
    (void)state;
    send_and_confirm(begin_with_a_hidden_version());
    fault.kind = SOUND;
    tick();
    assert_true(w->sim->files[FILES].exists);
    deliver(w, 100, true);
    send_and_confirm(store_version(2));
    assert_int_equal(spool_save(w->spool, NULL), 0);
    assert_false(w->sim->files[FILES].exists);
    end();
}

static void a_flawed_segment_hides_no_delivered_object(void **state)
{
    (void)state;
    begin();
    /* Object 1 is of the same class, and waits. */
    spool_drop(w->spool, 10, SPOOL_DELIVERED);
    assert_int_equal(spool_save(w->spool, NULL), 0);
    fault = (struct fault){UNREADABLE, 1, 0};
    start();
    fault.kind = SOUND;
    tick();
    assert_true(holds(9) && !holds(10));
    end();
}

static void a_segment_is_given_up_after_repeated_failures(void **state)
{
    (void)state;
    for (int by_starts = 0; by_starts < 2; by_starts++) {
        begin();
        fault = (struct fault){UNREADABLE, 0, 0};
        start();
        deliver(w, 100, true);
        for (int i = 1; i < SPOOL_READINGS; i++) {
            assert_true(spool_read_again(w->spool)); /* this does not count */
            assert_int_equal(spool_missing_count(w->spool), 5);
            assert_int_equal(status().counters.damaged_objects, 0);
            (by_starts ? start : tick)();
        }
        assert_int_equal(spool_save(w->spool, NULL), 0);
        start();
        assert_int_equal(spool_missing_count(w->spool), 0);
        assert_int_equal(status().counters.damaged_objects, 5);
        assert_int_equal(spool_floor(w->spool), spool_coming_id(w->spool));
        end();
    }
}

static void the_newest_segment_is_counted_once(void **state)
{
    (void)state;
    begin();
    deliver(w, 100, true);
    fault = (struct fault){UNREADABLE, 2, 0};
    for (int i = 1; i <= 2 * SPOOL_READINGS; i++) {
        start();
        assert_int_equal(status().counters.damaged_objects,
                         i >= SPOOL_READINGS);
    }
    end();
}

static void an_object_whose_parts_cannot_be_found_waits(void **state)
{
    (void)state;
    begin();
    assert_int_equal(put(w, 31, NULL), 0);
    assert_true(in_parts(31));
    assert_int_equal(spool_end_segment(w->spool, NULL), 0);
    fault = (struct fault){UNREADABLE, 2, 5};
    start();
    assert_int_equal(spool_missing_count(w->spool), 1);
    deliver(w, 100, true);
    fault.kind = SOUND;
    tick();
    world_check(w, true);
    assert_int_equal(status().objects, 1);
    end();
}

static void an_object_is_given_up_after_repeated_failures(void **state)
{
    (void)state;
    for (int by_starts = 0; by_starts < 2; by_starts++) {
        begin();
        for (int i = 1; i < SPOOL_READINGS; i++) {
            assert_false(spool_misread(w->spool, 3));
            assert_false(spool_misread(w->spool, 3));
            assert_int_equal(spool_save(w->spool, NULL), 0);
            (by_starts ? start : tick)();
        }
        assert_false(spool_misread(w->spool, 4));
        assert_true(spool_misread(w->spool, 3));
        end();
    }
}

static void nothing_is_given_up_while_the_whole_disk_fails(void **state)
{
    (void)state;
    begin();
    fault = (struct fault){UNREADABLE, 0, 0};
    start();
    w->sim->cut = true;
    for (int i = 0; i < 2 * SPOOL_READINGS; i++) {
        assert_false(spool_misread(w->spool, 8));
        tick();
    }
    w->sim->cut = false;
    fault.kind = SOUND;
    tick();
    world_check(w, true);
    end();
}

static void a_bad_block_costs_its_neighbours_nothing(void **state)
{
    uint64_t objects, damaged;

    (void)state;
    begin();
    fault = (struct fault){UNREADABLE, 0, 2};
    assert_int_equal(spool_verify(w->spool, &objects, &damaged, NULL), 0);
    assert_true(objects == 15 && damaged == 1);
    fault = (struct fault){GARBLED, 1, 0}; /* the seal header, which all need */
    assert_int_equal(spool_verify(w->spool, &objects, &damaged, NULL), 0);
    assert_true(objects == 15 && damaged == 5);
    end();
}

static void writes_go_round_a_bad_block(void **state)
{
    static const struct fault faults[] = {
        {UNWRITABLE, 0, 0}, {UNWRITABLE, CURSOR, 0}, {UNWRITABLE, CURSOR, 1}};

    (void)state;
    for (size_t i = 0; i < sizeof faults / sizeof faults[0]; i++) {
        unsigned failures = 0;

        begin();
        deliver(w, 100, true);
        fault = faults[i];
        for (int n = 0; n < 10; n++) {
            (void)spool_end_segment(w->spool, NULL);
            failures += store(1) != 0;
            deliver(w, n % 2, false);
        }
        assert_in_range(failures, 1, 2);
        start();
        world_check(w, true);
        end();
    }
}

static void parts_that_cannot_be_found_keep_no_segment(void **state)
{
    (void)state;
    for (enum kind kind = UNREADABLE; kind <= UNWRITABLE; kind += 2) {
        struct spool_upload open = {0};
        uint8_t *payload;

        begin();
        assert_int_equal(
            spool_part_begin(w->spool, &open, 0, 0, &payload, NULL), 0);
        spool_part_end(w->spool, &open);
        assert_int_equal(spool_end_segment(w->spool, NULL), 0);
        assert_int_equal(put(w, 31, NULL), 0);
        fault = (struct fault){kind, 3, 0};
        assert_int_equal(spool_end_segment(w->spool, NULL),
                         kind == UNWRITABLE ? ERR_IO : 0);
        spool_drop(w->spool, w->ids[31], SPOOL_DAMAGED);
        assert_int_equal(status().segments_free, 1);
        deliver(w, 100, true);
        assert_int_equal(status().segments_free, 3);
        spool_abort(w->spool, &open);
        assert_int_equal(status().segments_free, 4);
        end();
    }
}

static int open_forbidden(void *data, uint32_t number, bool create, int *file,
                          struct err *err)
{
    return number == 1 ? err_set(err, ERR_DENIED, "not ours")
                       : sim_open(data, number, create, file, err);
}

static void a_segment_of_another_user_is_no_damage(void **state)
{
    struct spool_disk disk;
    struct spool *refused;
    struct err err;

    (void)state;
    begin();
    disk = sim_disk(w->sim);
    disk.open = open_forbidden;
    for (int i = 0; i < SPOOL_READINGS; i++) {
        assert_int_equal(spool_open(&disk, &w->options, &refused, &err),
                         ERR_DENIED);
        assert_string_equal(err.text, "spool: segment 1: not ours");
    }
    start();
    world_check(w, true);
    end();
}

static void an_old_footer_hides_no_new_object(void **state)
{
    static const uint8_t zeros[SPOOL_BLOCK];

    (void)state;
    fault.kind = SOUND;
    w = mem_alloc(sizeof *w);
    world_init(w, 1);
    start();
    assert_int_equal(store(5), 0);
    assert_int_equal(spool_end_segment(w->spool, NULL), 0);
    deliver(w, 100, true);
    /* The power goes while the head of the only segment is replaced. */
    assert_int_equal(put(w, 100, NULL), 0);
    assert_int_equal(sim_write(w->sim, 0, 0, zeros, sizeof zeros, NULL), 0);
    w->waiting_count = 0;
    start();
    assert_int_equal(store(3), 0);
    start();
    world_check(w, true);
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_error_that_passes_costs_nothing),
        cmocka_unit_test(a_flawed_segment_hides_no_delivered_object),
        cmocka_unit_test(a_segment_is_given_up_after_repeated_failures),
        cmocka_unit_test(the_newest_segment_is_counted_once),
        cmocka_unit_test(a_version_is_noted_before_its_answer_comes),
        cmocka_unit_test(a_torn_note_costs_no_earlier_one),
        cmocka_unit_test(a_note_outlasts_any_number_of_deliveries),
        cmocka_unit_test(without_a_note_only_the_first_of_a_key_is_sent),
        cmocka_unit_test(what_unreadable_notes_may_concern_is_not_sent),
        cmocka_unit_test(
            a_version_waits_until_the_older_one_is_known_to_be_given_up),
        cmocka_unit_test(
            a_version_that_is_under_way_is_not_followed_by_an_older_one),
        cmocka_unit_test(a_file_that_bypasses_the_spool_is_noted),
        cmocka_unit_test(a_delivered_version_is_not_taken_for_an_overtaken_one),
        cmocka_unit_test(what_was_given_up_does_not_come_back),
        cmocka_unit_test(
            a_damaged_object_stops_no_delivery_from_a_failing_disk),
        cmocka_unit_test(the_notes_go_when_no_older_object_is_left),
        cmocka_unit_test(an_object_whose_parts_cannot_be_found_waits),
        cmocka_unit_test(an_object_is_given_up_after_repeated_failures),
        cmocka_unit_test(nothing_is_given_up_while_the_whole_disk_fails),
        cmocka_unit_test(a_bad_block_costs_its_neighbours_nothing),
        cmocka_unit_test(writes_go_round_a_bad_block),
        cmocka_unit_test(an_old_footer_hides_no_new_object),
        cmocka_unit_test(a_segment_of_another_user_is_no_damage),
        cmocka_unit_test(parts_that_cannot_be_found_keep_no_segment),
    };

    log_set_level(LOG_ERROR);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
