/* test_spool.c: what a spool takes, sheds, finds and refuses.
 *
 * Goal: bounds and policies hold, and damage costs one object.
 * Method: a disk in memory (tests/lib/spool_world.h), full, small or flipped;
 * once, real files.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/log.h"
#include "tests/lib/spool_world.h"
#include "tests/lib/temp_dir.h"

static int fill_up(struct world *w)
{
    int code = 0;

    while (code == 0 && w->next < NUMBERS - 1) {
        code = put(w, w->next, NULL);
        if (code == 0) {
            w->next++;
            code = spool_commit(w->spool, NULL);
        }
    }
    return code;
}

/* Rounds that fill up by themselves, with no commit between, move a record to
 * the next block: the footer must leave that much room. */
static void no_footer_reaches_into_a_record(void **state)
{
    struct spool_object o = {.kind = SPOOL_OBJECT, .key = "k", .key_len = 1};
    /* All but the last three end a round so near the end of a segment that one
     * block more is one too many. */
    static const size_t sizes[] = {12700, 13300, 14100, 14900, 15800,
                                   31200, 79500, 1500,  5000,  65000};
    uint64_t objects, damaged, id;

    (void)state;
    for (size_t n = 0; n < sizeof sizes / sizeof sizes[0]; n++) {
        size_t size = sizes[n];
        struct world *w = mem_alloc(sizeof *w);
        size_t puts = 3 * SPOOL_SEGMENT / size;
        uint8_t *p;
        world_init(w, 1);
        world_open(w);
        for (size_t i = 0; i < puts; i++) {
            assert_int_equal(spool_begin(w->spool, 1, 0, size, 0, &p, NULL), 0);
            memset(p, (int)i, size);
            spool_end(w->spool, &o, &id);
        }
        assert_int_equal(spool_commit(w->spool, NULL), 0);
        assert_int_equal(spool_verify(w->spool, &objects, &damaged, NULL), 0);
        assert_int_equal(objects, puts);
        assert_int_equal(damaged, 0);
        world_close(w);
        free(w);
    }
}

static void a_full_spool_refuses_and_serves_again(void **state)
{
    struct world *w = mem_alloc(sizeof *w);

    (void)state;
    world_init(w, 1);
    world_open(w);
    assert_int_equal(fill_up(w), ERR_FULL);
    world_check(w, true);
    restart(w);
    assert_int_equal(fill_up(w), ERR_FULL);
    deliver(w, 400, true);
    assert_int_equal(put(w, w->next++, NULL), 0);
    assert_int_equal(spool_commit(w->spool, NULL), 0);
    world_check(w, true);
    assert_int_equal(w->sheds, 0);
    world_close(w);
    free(w);
}

static void a_full_disk_is_a_full_spool(void **state)
{
    struct world *w = mem_alloc(sizeof *w);

    (void)state;
    world_init(w, 1);
    w->sim->size_max = 3 * SPOOL_SEGMENT + SPOOL_SEGMENT / 2;
    world_open(w);
    assert_int_equal(fill_up(w), ERR_FULL);
    world_check(w, true);
    deliver(w, 400, true);
    assert_int_equal(put(w, w->next++, NULL), 0);
    assert_int_equal(spool_commit(w->spool, NULL), 0);
    restart(w);
    world_close(w);
    free(w);
}

/* What was left of a segment when the disk was full is none after a start. */
static void a_disk_that_is_full_at_the_start_sheds(void **state)
{
    struct world *w = mem_alloc(sizeof *w);

    (void)state;
    world_init(w, 1);
    w->options.when_full = SPOOL_OLDEST;
    w->sim->size_max = 4 * SPOOL_SEGMENT + SPOOL_SEGMENT / 2;
    world_open(w);
    while (w->sheds == 0) {
        assert_int_equal(put(w, w->next++, NULL), 0);
        assert_int_equal(spool_commit(w->spool, NULL), 0);
    }
    assert_true(w->sim->files[4].exists &&
                w->sim->files[4].size < SPOOL_SEGMENT);
    spool_close(w->spool);
    world_open(w);
    assert_int_equal(put(w, w->next++, NULL), 0);
    assert_int_equal(spool_commit(w->spool, NULL), 0);
    w->sim->size_max = 0; /* there is room again */
    while (w->sim->files[5].size < SPOOL_SEGMENT) {
        assert_int_equal(put(w, w->next++, NULL), 0);
        assert_int_equal(spool_commit(w->spool, NULL), 0);
    }
    world_check(w, true);
    world_close(w);
    free(w);
}

static void the_oldest_are_shed_and_counted(void **state)
{
    struct world *w = mem_alloc(sizeof *w);
    struct spool_status st;

    (void)state;
    world_init(w, 1);
    w->options.when_full = SPOOL_OLDEST;
    world_open(w);
    while (w->next < 2000) {
        assert_int_equal(put(w, w->next++, NULL), 0);
        assert_int_equal(spool_commit(w->spool, NULL), 0);
    }
    world_check(w, true);
    spool_status(w->spool, &st);
    assert_true(w->sheds > 0);
    assert_int_equal(st.counters.shed_objects, w->sheds);
    assert_int_equal(st.objects + w->sheds, 2000);
    assert_int_equal(st.counters.accepted_objects, 2000);
    assert_int_equal(spool_next(w->spool, 0), w->sheds + 1);
    assert_true(st.segments <= 8);
    world_close(w);
    free(w);
}

static void the_lowest_class_is_shed_first(void **state)
{
    struct world *w = mem_alloc(sizeof *w);
    struct spool_status st;

    (void)state;
    world_init(w, 1);
    w->options.when_full = SPOOL_LOWEST;
    w->options.max_objects = 20;
    world_open(w);
    for (uint32_t i = 0; i < 24; i++) { /* classes 0 to 9, 0 to 9, 0 to 3 */
        assert_int_equal(put(w, i, NULL), 0);
        assert_int_equal(spool_commit(w->spool, NULL), 0);
    }
    spool_status(w->spool, &st);
    assert_int_equal(st.objects, 20);
    assert_int_equal(w->sheds, 4);
    /* 20 (class 0) took the place of 0; 21 of 10; 22 of 20; 23 of 1. */
    assert_int_equal(w->fates[0], DROPPED);
    assert_int_equal(w->fates[10], DROPPED);
    assert_int_equal(w->fates[20], DROPPED);
    assert_int_equal(w->fates[1], DROPPED);
    assert_int_equal(w->fates[11], ACKED);
    /* Nothing of its class or below is left for an object of class 0. */
    assert_int_equal(put(w, 30, NULL), ERR_FULL);
    world_close(w);
    free(w);
}

static void the_newest_of_a_key_is_found(void **state)
{
    struct world *w = mem_alloc(sizeof *w);
    struct spool_object o = {.kind = SPOOL_OBJECT, .key = "k", .key_len = 1};
    struct buf payload = {0};
    uint64_t first, second, id;
    uint8_t *p;

    (void)state;
    world_init(w, 1);
    world_open(w);
    assert_int_equal(spool_find(w->spool, "k", 1, &id, NULL), ERR_NO_KEY);
    for (uint64_t i = 0; i < 2; i++) {
        assert_int_equal(spool_begin(w->spool, 1, 0, 1, 0, &p, NULL), 0);
        *p = (uint8_t)('a' + i);
        spool_end(w->spool, &o, i == 0 ? &first : &second);
    }
    assert_int_equal(spool_commit(w->spool, NULL), 0);
    assert_int_equal(spool_find(w->spool, "k", 1, &id, NULL), 0);
    assert_int_equal(id, second);
    assert_int_equal(spool_payload(w->spool, id, &payload, NULL), 0);
    assert_string_equal((char *)payload.data, "b");
    spool_drop(w->spool, second, SPOOL_DELIVERED);
    assert_int_equal(spool_find(w->spool, "k", 1, &id, NULL), 0);
    assert_int_equal(id, first);
    o.kind = SPOOL_DELETE;
    assert_int_equal(spool_begin(w->spool, 1, 0, 0, 0, &p, NULL), 0);
    spool_end(w->spool, &o, &id);
    assert_int_equal(spool_commit(w->spool, NULL), 0);
    assert_int_equal(spool_find(w->spool, "k", 1, &id, NULL), ERR_NO_KEY);
    assert_int_equal(spool_get(w->spool, 99, &o, &payload, NULL),
                     ERR_NOT_FOUND);
    buf_free(&payload);
    world_close(w);
    free(w);
}

/* It was delivered before an older one, and its parts were written over: its
 * last record alone is there at the start. */
static void what_was_delivered_is_not_damaged(void **state)
{
    struct world *w = mem_alloc(sizeof *w);
    struct spool_upload u = {0};
    struct spool_object o = {.kind = SPOOL_OBJECT, .key = "k", .key_len = 1};
    struct spool_status st;
    uint64_t id;
    uint8_t *p;

    (void)state;
    world_init(w, 1);
    world_open(w);
    assert_int_equal(put(w, 0, NULL), 0);
    assert_int_equal(spool_end_segment(w->spool, NULL), 0);
    for (int i = 0; i < 2; i++) { /* the last part in the segment of its end */
        assert_int_equal(spool_part_begin(w->spool, &u, 9, 0, &p, NULL), 0);
        memset(p, 0, 9);
        spool_part_end(w->spool, &u);
        if (i == 0) {
            assert_int_equal(spool_end_segment(w->spool, NULL), 0);
        }
    }
    assert_int_equal(spool_finish(w->spool, &u, &o, &id, NULL), 0);
    assert_int_equal(put(w, 1, NULL), 0);
    assert_int_equal(spool_end_segment(w->spool, NULL), 0);
    spool_drop(w->spool, id, SPOOL_DELIVERED);
    assert_int_equal(put(w, 2, NULL), 0); /* where the first part stood */
    assert_int_equal(spool_commit(w->spool, NULL), 0);
    for (int i = 0; i < 2; i++) {
        spool_status(w->spool, &st);
        assert_int_equal(st.segments, 3);
        assert_int_equal(st.objects, 3);
        assert_int_equal(st.counters.damaged_objects, 0);
        spool_close(w->spool);
        world_open(w);
    }
    world_check(w, true);
    world_close(w);
    free(w);
}

static void too_long_is_refused(void **state)
{
    struct world *w = mem_alloc(sizeof *w);
    uint8_t *p;

    (void)state;
    world_init(w, 1);
    world_open(w);
    assert_int_equal(
        spool_begin(w->spool, SPOOL_KEY_MAX + 1, 0, 0, 0, &p, NULL), ERR_LIMIT);
    assert_int_equal(
        spool_begin(w->spool, 1, SPOOL_META_MAX + 1, 0, 0, &p, NULL),
        ERR_LIMIT);
    assert_int_equal(
        spool_begin(w->spool, 1, 0, SPOOL_PAYLOAD_MAX + 1, 0, &p, NULL),
        ERR_LIMIT);
    world_close(w);
    free(w);
}

static void a_flipped_bit_is_found_and_costs_one_object(void **state)
{
    struct world *w = mem_alloc(sizeof *w);
    uint64_t objects, damaged;
    struct buf payload = {0};

    (void)state;
    world_init(w, 1);
    world_open(w);
    for (uint32_t i = 0; i < 5; i++) {
        assert_int_equal(put(w, i, NULL), 0);
        assert_int_equal(spool_commit(w->spool, NULL), 0);
    }
    assert_int_equal(spool_verify(w->spool, &objects, &damaged, NULL), 0);
    assert_int_equal(objects, 5);
    assert_int_equal(damaged, 0);
    /* Each round is a block here: the third holds object 2. */
    w->sim->files[0].now[2 * SPOOL_BLOCK + SPOOL_RECORD + 30] ^= 1;
    assert_int_equal(spool_verify(w->spool, &objects, &damaged, NULL), 0);
    assert_int_equal(damaged, 1);
    assert_int_equal(spool_payload(w->spool, w->ids[2], &payload, NULL),
                     ERR_CORRUPT);
    spool_close(w->spool);
    memcpy(w->sim->files[0].safe, w->sim->files[0].now, FILE_SIZE);
    world_open(w);
    assert_int_equal(spool_verify(w->spool, &objects, &damaged, NULL), 0);
    assert_int_equal(objects, 4); /* those after it are there */
    assert_int_equal(damaged, 1);
    buf_free(&payload);
    world_close(w);
    free(w);
}

/* Nobody reads the bytes of these: the key alone says what is done. */
static void a_flipped_bit_in_a_key_is_found_without_bytes(void **state)
{
    struct world *w = mem_alloc(sizeof *w);
    struct spool_object gone = {
        .kind = SPOOL_DELETE, .key = "bucket/some/key", .key_len = 15};
    struct spool_object o;
    struct buf text = {0};
    uint64_t id, objects, damaged;
    uint8_t *p;

    (void)state;
    world_init(w, 1);
    world_open(w);
    assert_int_equal(spool_begin(w->spool, gone.key_len, 0, 0, 0, &p, NULL), 0);
    spool_end(w->spool, &gone, &id);
    assert_int_equal(put(w, 5, NULL), 0); /* in parts */
    assert_true(in_parts(5));
    assert_int_equal(spool_commit(w->spool, NULL), 0);
    for (int i = 0; i < 2; i++) {
        const struct index_entry *e;
        uint64_t which = i == 0 ? id : w->ids[5];
        assert_int_equal(spool_get(w->spool, which, &o, &text, NULL), 0);
        e = spool_index_get(spool_held(w->spool), which);
        w->sim->files[e->slot].now[e->at + SPOOL_RECORD + 4] ^= 1;
        /* It asks the disk again. */
        assert_int_equal(spool_verify(w->spool, &objects, &damaged, NULL), 0);
        assert_int_equal(damaged, i + 1);
        assert_int_equal(spool_get(w->spool, which, &o, &text, NULL),
                         ERR_CORRUPT);
    }
    buf_free(&text);
    world_close(w);
    free(w);
}

static void a_newer_version_is_left_alone(void **state)
{
    struct world *w = mem_alloc(sizeof *w);
    struct spool_disk disk;
    struct spool_head head = {.sequence = 9};
    uint8_t block[SPOOL_BLOCK] = {0};
    uint32_t crc;

    (void)state;
    world_init(w, 1);
    world_open(w);
    assert_int_equal(put(w, 0, NULL), 0);
    assert_int_equal(spool_commit(w->spool, NULL), 0);
    spool_close(w->spool);
    w->spool = NULL;
    spool_head_write(&head, block);
    memcpy(w->sim->files[0].now, block, SPOOL_HEAD);
    w->sim->files[0].now[8] = 4; /* and the checksum that goes with it */
    crc = crc32c(0, w->sim->files[0].now + 8, SPOOL_HEAD - 8);
    memcpy(w->sim->files[0].now + 4, &crc, sizeof crc);
    disk = sim_disk(w->sim);
    assert_int_equal(spool_open(&disk, &w->options, &w->spool, NULL),
                     ERR_VERSION);
    w->spool = NULL;
    world_close(w);
    free(w);
}

static void real_files_hold_what_they_were_given(void **state)
{
    struct world *w = mem_alloc(sizeof *w);
    char *dir = temp_dir_new();
    struct spool_disk disk;
    struct spool_status before, after;

    (void)state;
    world_init(w, 1);
    w->options.max_bytes = 64 * SPOOL_SEGMENT;
    assert_int_equal(spool_disk_open(dir, &disk, NULL), 0);
    assert_int_equal(spool_open(&disk, &w->options, &w->spool, NULL), 0);
    while (w->next < 1500) {
        assert_int_equal(put(w, w->next++, NULL), 0);
        if (w->next % 50 == 0) {
            assert_int_equal(spool_commit(w->spool, NULL), 0);
            deliver(w, 25, true);
        }
    }
    world_check(w, true);
    spool_status(w->spool, &before);
    spool_close(w->spool);
    assert_int_equal(spool_open(&disk, &w->options, &w->spool, NULL), 0);
    world_check(w, true);
    spool_status(w->spool, &after);
    assert_int_equal(after.objects, before.objects);
    assert_int_equal(after.bytes, before.bytes);
    assert_int_equal(after.oldest_id, before.oldest_id);
    assert_int_equal(after.oldest_time_ms, before.oldest_time_ms);
    assert_int_equal(after.newest_id, before.newest_id);
    spool_close(w->spool);
    w->spool = NULL;
    spool_disk_close(&disk);
    temp_dir_free(dir);
    world_close(w);
    free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_footer_reaches_into_a_record),
        cmocka_unit_test(a_full_spool_refuses_and_serves_again),
        cmocka_unit_test(a_full_disk_is_a_full_spool),
        cmocka_unit_test(a_disk_that_is_full_at_the_start_sheds),
        cmocka_unit_test(the_oldest_are_shed_and_counted),
        cmocka_unit_test(the_lowest_class_is_shed_first),
        cmocka_unit_test(the_newest_of_a_key_is_found),
        cmocka_unit_test(what_was_delivered_is_not_damaged),
        cmocka_unit_test(too_long_is_refused),
        cmocka_unit_test(a_flipped_bit_is_found_and_costs_one_object),
        cmocka_unit_test(a_flipped_bit_in_a_key_is_found_without_bytes),
        cmocka_unit_test(a_newer_version_is_left_alone),
        cmocka_unit_test(real_files_hold_what_they_were_given),
    };

    log_set_level(LOG_ERROR);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
