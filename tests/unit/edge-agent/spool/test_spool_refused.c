/* test_spool_refused.c: objects that the store has refused.
 *
 * Goal: they outlive any power cut, do not bring back what was delivered after
 * them, and give way first where the rule for a full spool drops objects.
 * Method: a disk in memory (tests/lib/spool_world.h).
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/log.h"
#include "edge-agent/spool/spool_doubt.h"
#include "edge-agent/spool/spool_refused.h"
#include "tests/lib/spool_world.h"

static struct world *world_new(uint64_t seed, enum spool_full when_full,
                               uint64_t max_objects)
{
    struct world *w = mem_alloc(sizeof *w);

    world_init(w, seed);
    w->options.when_full = when_full;
    w->options.max_objects = max_objects;
    world_open(w);
    return w;
}

static void reopen(struct world *w)
{
    spool_close(w->spool);
    world_open(w);
}

/* As with --s3-endpoint. */
static struct world *world_of_s3(uint64_t seed)
{
    struct world *w = world_new(seed, SPOOL_REFUSE, 100000);

    w->options.stores_repeats = true;
    reopen(w);
    return w;
}

static void world_free(struct world *w)
{
    world_close(w);
    free(w);
}

static int put_small(struct world *w, uint8_t class_id)
{
    struct spool_object o = {
        .kind = SPOOL_OBJECT, .class_id = class_id, .key = "b/k", .key_len = 3};
    uint64_t id;
    uint8_t *p;
    int code = spool_begin(w->spool, 3, 0, 0, class_id, &p, NULL);

    if (code == 0) {
        spool_end(w->spool, &o, &id);
    }
    return code;
}

static bool holds(struct world *w, uint64_t id)
{
    return spool_index_get(spool_held(w->spool), id) != NULL;
}

/* Refuses every seventh object, and delivers the others. */
static void answer_all(struct world *w)
{
    for (uint32_t i = 0; i < w->next; i++) {
        if (w->fates[i] == ACKED && i % 7 == 3) {
            spool_refuse(w->spool, w->ids[i], "no");
        } else if (w->fates[i] == ACKED || w->fates[i] == DROPPED) {
            spool_drop(w->spool, w->ids[i], SPOOL_DELIVERED);
            w->fates[i] = DROPPED;
        }
    }
    if (spool_save(w->spool, NULL) == 0 && !w->sim->cut) {
        for (uint32_t i = 0; i < w->next; i++) {
            w->fates[i] = w->fates[i] == DROPPED ? SAVED : w->fates[i];
        }
    }
}

static void they_alone_outlive_a_power_cut(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 12; seed++) {
        struct world *w = world_new(seed, SPOOL_REFUSE, 100000);
        for (int cycle = 0; cycle < 6; cycle++) {
            struct spool_status st;
            w->sim->cut_at = w->sim->calls + (long)(draw(w->sim) % 60);
            while (!w->sim->cut) {
                for (int i = 0; i < 9; i++) {
                    (void)put(w, w->next++, NULL);
                }
                (void)spool_commit(w->spool, NULL);
                answer_all(w);
            }
            restart(w); /* fails for a lost object, and for a saved one */
            spool_status(w->spool, &st);
            assert_int_equal(st.counters.damaged_objects, 0);
        }
        world_free(w);
    }
}

/* More runs than a page has room for, on a full disk; then both lists fail. */
static void a_list_never_loses_an_object(void **state)
{
    struct world *w = world_of_s3(1);
    struct sim_file *cursor = &w->sim->files[FILES - 1];

    (void)state;
    for (int i = 0; i < 10000; i++) {
        assert_int_equal(put_small(w, 5), 0);
    }
    assert_int_equal(spool_commit(w->spool, NULL), 0);
    spool_save_last(w->spool);
    w->sim->size_max = 1;
    for (uint64_t id = 1; id < 10000; id += 2) {
        spool_refuse(w->spool, id, "no");
        spool_drop(w->spool, id + 1, SPOOL_DELIVERED);
    }
    assert_int_equal(spool_save(w->spool, NULL), 0);
    for (int damaged = 0; damaged < 2; damaged++) {
        spool_close(w->spool);
        world_open(w);
        for (uint64_t id = 1; id <= 10000; id++) {
            assert_int_equal(holds(w, id), id % 2 == 1 || damaged);
        }
        cursor->now[8192 + 40] ^= 1;
        cursor->now[8192 + 32768 + 40] ^= 1;
    }
    world_free(w);
}

static void a_delivery_that_overtook_the_refusal_is_not_repeated(void **state)
{
    struct world *w = world_new(1, SPOOL_REFUSE, 100);

    (void)state;
    assert_int_equal(put_small(w, 5), 0);
    assert_int_equal(put_small(w, 5), 0);
    assert_int_equal(spool_commit(w->spool, NULL), 0);
    spool_drop(w->spool, 2, SPOOL_DELIVERED);
    assert_int_equal(spool_save(w->spool, NULL), 0);
    spool_refuse(w->spool, 1, "no");
    assert_int_equal(spool_save(w->spool, NULL), 0);
    spool_close(w->spool);
    world_open(w);
    assert_true(holds(w, 1) && !holds(w, 2));
    world_free(w);
}

static void they_give_way_first_and_only_by_the_rule(void **state)
{
    static const uint8_t classes[] = {1, 9, 5, 5};
    static const struct {
        enum spool_full rule;
        uint8_t coming;
        uint64_t shed[3];
    } rows[] = {{SPOOL_REFUSE, 9, {0, 0, 0}},
                {SPOOL_OLDEST, 5, {2, 4, 1}},
                {SPOOL_LOWEST, 9, {4, 2, 1}},
                {SPOOL_LOWEST, 5, {4, 1, 3}}};

    (void)state;
    for (size_t r = 0; r < sizeof rows / sizeof rows[0]; r++) {
        struct world *w = world_new(1, rows[r].rule, 4);
        for (size_t i = 0; i < 4; i++) {
            assert_int_equal(put_small(w, classes[i]), 0);
        }
        assert_int_equal(spool_commit(w->spool, NULL), 0);
        spool_refuse(w->spool, 4, "no");
        spool_refuse(w->spool, 2, "never");
        assert_string_equal(
            spool_refusal(w->spool, spool_refused_after(w->spool, 2)), "no");
        for (size_t i = 0; i < 3; i++) {
            uint64_t id = rows[r].shed[i];
            assert_int_equal(put_small(w, rows[r].coming), id ? 0 : ERR_FULL);
            assert_false(holds(w, id));
            assert_int_equal(w->sheds, id ? i + 1 : 0);
        }
        assert_int_equal(spool_refused_count(w->spool),
                         holds(w, 2) + holds(w, 4));
        world_free(w);
    }
}

static void a_full_disk_brings_no_delivered_object_back(void **state)
{
    struct world *w = world_of_s3(1);

    (void)state;
    assert_int_equal(put_small(w, 5), 0);
    assert_int_equal(put_small(w, 5), 0);
    assert_int_equal(spool_commit(w->spool, NULL), 0);
    w->sim->size_max = 1;
    spool_drop(w->spool, 2, SPOOL_DELIVERED);
    assert_int_equal(spool_save(w->spool, NULL), 0);
    spool_close(w->spool);
    world_open(w);
    assert_true(holds(w, 1) && !holds(w, 2));
    world_free(w);
}

/* Object 1 waits. Objects 2 and 3 are versions of a key, and so are 4 and 5.
 * Only a list can tell that the older one of each pair was delivered. */
static struct world *put_versions(struct world *w)
{
    static const uint8_t classes[] = {5, 5, 9, 5, 9};

    for (size_t i = 0; i < sizeof classes; i++) {
        assert_int_equal(put_small(w, classes[i]), 0);
    }
    assert_int_equal(spool_commit(w->spool, NULL), 0);
    return w;
}

static struct world *deliver_past_a_waiting_object(uint64_t seed)
{
    struct world *w = put_versions(world_of_s3(seed));

    spool_drop(w->spool, 2, SPOOL_DELIVERED);
    spool_drop(w->spool, 3, SPOOL_DELIVERED);
    return w;
}

enum mishap { KILL, POWER_CUT, ERROR, MISHAPS };

static void start_again(struct world *w, enum mishap mishap)
{
    spool_close(w->spool);
    if (mishap != KILL) {
        sim_power_on(w->sim);
    }
    w->sim->cut = false;
    w->sim->cut_at = -1;
    world_open(w);
}

static void save_badly(struct world *w, enum mishap mishap, long call)
{
    *(mishap == ERROR ? &w->sim->fail_at : &w->sim->cut_at) =
        w->sim->calls + call;
    (void)spool_save(w->spool, NULL);
    start_again(w, mishap);
}

static void no_version_comes_back_without_the_newer_one(void **state)
{
    (void)state;
    for (long i = 0; i < 8 * MISHAPS; i++) { /* a save has eight calls */
        struct world *w = deliver_past_a_waiting_object((uint64_t)i + 1);
        struct spool_status st;
        bool again;

        save_badly(w, (enum mishap)(i / 8), i % 8);
        again = holds(w, 2);
        assert_int_equal(holds(w, 3), again);
        /* The older version may have been sent again by now. */
        start_again(w, KILL);
        assert_true(holds(w, 1) && holds(w, 2) == again &&
                    holds(w, 3) == again);
        spool_status(w->spool, &st);
        assert_int_equal(st.counters.damaged_objects, 0);
        world_free(w);
    }
}

static void an_unfinished_save_costs_no_earlier_list(void **state)
{
    (void)state;
    for (long i = 0; i < 8; i++) {
        struct world *w = deliver_past_a_waiting_object(1);

        assert_int_equal(spool_save(w->spool, NULL), 0);
        start_again(w, KILL);
        spool_drop(w->spool, 4, SPOOL_DELIVERED);
        spool_drop(w->spool, 5, SPOOL_DELIVERED);
        save_badly(w, KILL, i);
        assert_true(holds(w, 1) && !holds(w, 2) && holds(w, 4) == holds(w, 5));
        world_free(w);
    }
}

static void one_damaged_block_brings_no_version_back(void **state)
{
    /* The slots of the cursor, and their lists. */
    static const size_t places[] = {0, 4096, 8192, 8192 + 32768};

    (void)state;
    for (size_t i = 0; i < 4; i++) {
        struct world *w = deliver_past_a_waiting_object(1);

        assert_int_equal(spool_save(w->spool, NULL), 0);
        for (size_t n = i; n < i + 4; n++) { /* each start repairs it */
            w->sim->files[FILES - 1].now[places[n % 4] + 20] ^= 1;
            reopen(w);
            assert_true(holds(w, 1) && !holds(w, 2) && !holds(w, 3));
        }
        world_free(w);
    }
}

static bool may_send(struct world *w, uint64_t id)
{
    const struct index_entry *e = spool_index_get(spool_held(w->spool), id);

    return e != nullptr && !e->stranded;
}

/* Object 1 waits beside the delivered object 2. The newer version 3 is
 * delivered too, and with @reused its segment is used again. */
static struct world *deliver_from_two_segments(bool reused)
{
    struct world *w = world_of_s3(1);

    for (uint64_t id = 1; id <= 3; id++) {
        assert_int_equal(put_small(w, id < 3 ? 5 : 9), 0);
        assert_int_equal(id > 1 ? spool_end_segment(w->spool, nullptr) : 0, 0);
    }
    spool_drop(w->spool, 2, SPOOL_DELIVERED);
    spool_drop(w->spool, 3, SPOOL_DELIVERED);
    assert_int_equal(reused ? put_small(w, 5) : spool_save(w->spool, NULL), 0);
    assert_int_equal(spool_commit(w->spool, nullptr), 0);
    return w;
}

static void both_damaged_copies_bring_no_version_back(void **)
{
    static const size_t places[][2] = {{0, 4096}, {8192, 8192 + 32768}};

    for (size_t i = 0; i < 4; i++) {
        bool reused = i >= 2;
        struct world *w = deliver_from_two_segments(reused);

        w->sim->files[FILES - 1].now[places[i % 2][0] + 20] ^= 1;
        w->sim->files[FILES - 1].now[places[i % 2][1] + 20] ^= 1;
        for (int start = 0; start < 2; start++) {
            reopen(w);
            assert_true(holds(w, 1));
            assert_true(holds(w, 2) && !may_send(w, 2));
            assert_true(may_send(w, reused ? 4 : 3));
        }
        world_free(w);
    }
}

/* Without a waiting object, the segments show no gap. */
static void a_lost_cursor_strands_nothing_in_a_plain_queue(void **)
{
    struct world *w = world_of_s3(1);

    for (uint64_t id = 1; id <= 12; id++) {
        assert_int_equal(put(w, w->next++, nullptr), 0);
        assert_int_equal(spool_end_segment(w->spool, nullptr), 0);
        for (uint64_t done = 1; id >= 5 && done < id; done++) {
            spool_drop(w->spool, done, SPOOL_DELIVERED);
        }
    }
    memset(w->sim->files[FILES - 1].now, 0, FILE_SIZE);
    reopen(w);
    assert_true(may_send(w, 12));
    assert_int_equal(spool_refused_count(w->spool), 0);
    world_free(w);
}

static void without_room_for_its_list_the_cursor_waits(void **state)
{
    struct world *w = put_versions(world_new(1, SPOOL_REFUSE, 100));

    (void)state;
    w->sim->size_max = 1;
    w->options.stores_repeats = true;
    for (uint64_t first = 2; first > 0; first--) {
        reopen(w);
        assert_true(holds(w, 2) && holds(w, 3));
        for (uint64_t id = first; id <= 3; id++) {
            spool_drop(w->spool, id, SPOOL_DELIVERED);
        }
        assert_int_equal(spool_save(w->spool, NULL), first > 1 ? ERR_FULL : 0);
    }
    reopen(w);
    assert_true(!holds(w, 2) && !holds(w, 3) && holds(w, 4));
    world_free(w);
}

static void no_version_comes_back_once_the_next_is_sent(void **)
{
    struct world *w = put_versions(world_of_s3(1));

    spool_drop(w->spool, 1, SPOOL_DELIVERED);
    assert_true(spool_note_sending(w->spool, &(uint64_t){2}, 1, true));
    reopen(w);
    assert_true(!holds(w, 1) && holds(w, 2));
    world_free(w);
}

static void no_version_comes_back_after_a_file_that_bypasses_the_spool(
    void **state)
{
    struct world *w = deliver_past_a_waiting_object(1);

    (void)state;
    assert_true(note_file(w, "b/k", true));
    reopen(w);
    assert_true(!holds(w, 2) && !holds(w, 3));
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(they_alone_outlive_a_power_cut),
        cmocka_unit_test(a_list_never_loses_an_object),
        cmocka_unit_test(a_delivery_that_overtook_the_refusal_is_not_repeated),
        cmocka_unit_test(they_give_way_first_and_only_by_the_rule),
        cmocka_unit_test(a_full_disk_brings_no_delivered_object_back),
        cmocka_unit_test(no_version_comes_back_without_the_newer_one),
        cmocka_unit_test(an_unfinished_save_costs_no_earlier_list),
        cmocka_unit_test(
            no_version_comes_back_after_a_file_that_bypasses_the_spool),
        cmocka_unit_test(no_version_comes_back_once_the_next_is_sent),
        cmocka_unit_test(one_damaged_block_brings_no_version_back),
        cmocka_unit_test(both_damaged_copies_bring_no_version_back),
        cmocka_unit_test(a_lost_cursor_strands_nothing_in_a_plain_queue),
        cmocka_unit_test(without_room_for_its_list_the_cursor_waits),
    };

    log_set_level(LOG_ERROR);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
