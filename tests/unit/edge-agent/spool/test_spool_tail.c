/* test_spool_tail.c: rounds that share blocks, and segments of half the size.
 *
 * Goal: a spool that sheds stays nine tenths full, and no torn write harms an
 * acknowledged record in a shared block. Method: a disk in memory
 * (tests/lib/spool_world.h) on which a torn write destroys whole blocks.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/log.h"

#define FILES 17
#include "tests/lib/spool_world.h"
#include "tests/lib/sweep.h"

#define READING 732 /* 700 bytes, sealed */
#define KEY "sensors/dev42/00000.5"

static struct world *world_new(uint64_t seed, unsigned mib)
{
    struct world *w = mem_alloc(sizeof *w);

    world_init(w, seed);
    w->options.when_full = SPOOL_LOWEST;
    w->options.max_bytes = mib * SPOOL_SEGMENT;
    w->options.may_halve = true;
    w->sim->garbles = true;
    world_open(w);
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

static uint64_t put_reading(struct world *w, uint8_t class_id, size_t size,
                            bool commit)
{
    struct spool_object o = {.kind = SPOOL_OBJECT,
                             .class_id = class_id,
                             .key = KEY,
                             .key_len = sizeof KEY - 1};
    uint64_t id;
    uint8_t *p;

    if (spool_begin(w->spool, o.key_len, 0, size, class_id, &p, NULL) != 0) {
        assert_int_equal(class_id, 1); /* nothing gives way to it */
        return 0;
    }
    memset(p, class_id, size);
    spool_end(w->spool, &o, &id);
    assert_int_equal(commit ? spool_commit(w->spool, NULL) : 0, 0);
    return id;
}

/* Used is what the records of held objects take, without padding or footers. */
static void every_alarm_is_kept_in_nine_tenths_of_8_mib(void **state)
{
    /* With a third class, the newest readings of the lowest one are shed before
     * any other, which leaves a part of their segment empty for a moment. */
    static const struct {
        unsigned round, even_class, permille;
    } rows[] = {{1, 5, 900}, {20, 5, 900}, {20, 1, 890}};
    size_t record = spool_record_size(sizeof KEY - 1, 0, READING);

    (void)state;
    for (size_t r = 0; r < sizeof rows / sizeof rows[0]; r++) {
        struct world *w = world_new(1, 8);
        uint64_t fewest = UINT64_MAX, size = 0;
        spool_close(w->spool);
        w->options.shed = NULL;
        world_open(w);
        for (unsigned i = 1; i <= 20000; i++) {
            struct spool_status st;
            put_reading(w,
                        i % 100 == 0 ? 9
                        : i % 2 == 0 ? (uint8_t)rows[r].even_class
                                     : 5,
                        READING, i % rows[r].round == 0);
            st = status_of(w);
            if (st.counters.shed_objects > 0 && st.objects < fewest) {
                fewest = st.objects;
            }
        }
        assert_int_equal(status_of(w).class_objects[9], 200);
        assert_in_range(fewest * record * 1000 / (8 * SPOOL_SEGMENT),
                        rows[r].permille, 1000);
        assert_true(status_of(w).objects * record * 10 >=
                    9 * 8 * SPOOL_SEGMENT);
        for (int i = 0; i < FILES - 1; i++) {
            size += w->sim->files[i].size;
        }
        assert_int_equal(size, 8 * SPOOL_SEGMENT);
        world_free(w);
    }
}

/* Leaves four segments in use, each with one object. */
static void fill_half(struct world *w)
{
    while (status_of(w).segments < status_of(w).segments_max / 2) {
        assert_int_equal(put(w, 9 + 130 * status_of(w).segments, NULL), 0);
        assert_int_equal(spool_end_segment(w->spool, NULL), 0);
    }
}

/* Commits the next small object alone. */
static void put_alone(struct world *w)
{
    do {
        w->next++;
    } while (in_parts(w->next) || w->fates[w->next] != NEVER);
    if (put(w, w->next, NULL) == 0) {
        (void)spool_commit(w->spool, NULL);
    }
}

static void no_torn_write_harms_a_shared_block(void **state)
{
    (void)state;
    for (long n = 0; n < 48; n += sweep_step(5)) {
        struct world *w = world_new((uint64_t)n + 1, 4);
        fill_half(w);
        /* Around the segment's first round, and around its end. */
        while (n >= 24 && status_of(w).bytes < 500000) {
            put_alone(w);
        }
        w->sim->cut_at = w->sim->calls + (n < 24 ? 12 + n : 2 * (n - 24));
        w->sim->fail_at = n % 3 == 0 ? w->sim->cut_at - n % 4 - 1 : -1;
        while (!w->sim->cut) {
            put_alone(w);
        }
        restart(w);
        assert_int_equal(status_of(w).counters.damaged_objects, 0);
        world_free(w);
    }
}

static void a_tail_is_read_from_a_read_only_disk(void **state)
{
    struct world *w = world_new(1, 4);

    (void)state;
    fill_half(w);
    for (int i = 0; i < 9; i++) {
        put_alone(w);
        world_check(w, true);
    }
    w->sim->read_only = true;
    restart(w);
    assert_int_equal(status_of(w).objects, 4 + 9);
    world_free(w);
}

static void a_flipped_bit_among_shared_blocks_costs_one_object(void **state)
{
    struct world *w = world_new(1, 4);
    const struct index_entry *e;
    uint64_t objects, damaged, id = 0;

    (void)state;
    fill_half(w);
    for (int i = 0; i < 100; i++) {
        uint64_t next = put_reading(w, 5, 42, true);
        id = i == 10 ? next : id;
    }
    e = spool_index_get(spool_held(w->spool), id);
    assert_int_not_equal(e->at % SPOOL_BLOCK, 0);
    w->sim->files[e->slot].now[e->at + SPOOL_RECORD] ^= 1;
    spool_close(w->spool);
    world_open(w);
    assert_int_equal(spool_verify(w->spool, &objects, &damaged, NULL), 0);
    assert_int_equal(objects, 4 + 99);
    world_free(w);
}

static void segments_keep_their_size_when_the_limit_changes(void **state)
{
    struct world *w = world_new(1, 4);

    (void)state;
    fill_half(w);
    assert_int_equal(status_of(w).segments_max, 8);
    w->options.max_bytes = 64 * SPOOL_SEGMENT;
    w->options.when_full = SPOOL_REFUSE;
    restart(w);
    assert_int_equal(status_of(w).segments_max, 128);
    world_free(w);
}

/* The file has the blocks that are not all zeros, each after the number of its
 * file and its own. The first segment has a footer, an object, two pieces and
 * their whole. The second has three pieces and a void whole, and tails. */
static void the_golden_spool_is_read(void **state)
{
    static const uint32_t held[] = {0, 11, 16, 19, 22};
    struct world *w = world_new(1, 8);
    FILE *golden = fopen("tests/golden/spool-v3.bin", "rb");
    uint8_t place[2];

    (void)state;
    assert_non_null(golden);
    spool_close(w->spool);
    while (fread(place, 2, 1, golden) == 1) {
        struct sim_file *f = &w->sim->files[place[0]];
        assert_int_equal(
            fread(f->now + place[1] * SPOOL_BLOCK, SPOOL_BLOCK, 1, golden), 1);
        f->exists = true;
        f->size = place[0] < FILES - 1 ? SPOOL_SEGMENT / 2 : 2 * SPOOL_BLOCK;
    }
    fclose(golden);
    for (size_t i = 0; i < sizeof held / sizeof held[0]; i++) {
        w->fates[held[i]] = ACKED;
    }
    w->options.may_halve = false;
    world_open(w);
    world_check(w, true);
    assert_int_equal(status_of(w).counters.damaged_objects, 0);
    assert_int_equal(spool_mark(w->spool, SPOOL_MARKS - 1), 0x123456789abc);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_alarm_is_kept_in_nine_tenths_of_8_mib),
        cmocka_unit_test(no_torn_write_harms_a_shared_block),
        cmocka_unit_test(a_tail_is_read_from_a_read_only_disk),
        cmocka_unit_test(a_flipped_bit_among_shared_blocks_costs_one_object),
        cmocka_unit_test(the_golden_spool_is_read),
        cmocka_unit_test(segments_keep_their_size_when_the_limit_changes),
    };

    log_set_level(LOG_ERROR);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
