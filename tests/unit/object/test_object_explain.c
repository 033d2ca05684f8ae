/* test_object_explain.c: what can be read, and what is lost.
 *
 * Goal: a run counts as readable exactly when its bytes can be had, and what a
 * silent drive may bring back is told apart.
 * Method: fake disks that are wiped or away; reads are the judge.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "object/object_explain.h"
#include "tests/lib/object_world.h"

static int setup(void **state)
{
    *state = world_new((struct ec_policy){.k = 4, .m = 2});
    return 0;
}

static int teardown(void **state)
{
    world_free(*state);
    return 0;
}

static int check(struct world *w, const struct buf *b, bool *silent)
{
    struct err err = {{0}};

    return object_check(w->objects, b->data, b->len, false, silent, &err);
}

static void a_run_is_lost_when_no_read_gives_its_bytes(void **state)
{
    struct world *w = *state;
    bool silent = true;

    world_open(w, 0);
    for (unsigned gone = 0; gone <= 3; gone++) {
        int rc = gone > 2 ? ERR_UNAVAILABLE : 0;
        struct buf run = {0};
        assert_int_equal(world_put(w, 1, 3 * MIB, MIB, &run, NULL), 0);
        world_close(w);
        for (unsigned i = 0; i < gone; i++) {
            fake_disk_wipe(w->disks[i]);
        }
        world_open(w, 0);
        assert_int_equal(check(w, &run, &silent), rc);
        assert_false(silent);
        assert_int_equal(world_get_all(w, &run, 1, NULL), rc);
        buf_free(&run);
    }
    world_close(w);
}

static void what_a_silent_drive_may_have_is_told(void **state)
{
    struct world *w = *state;
    struct buf run = {0};
    bool silent = false;

    world_open(w, 0);
    assert_int_equal(world_put(w, 1, MIB, MIB, &run, NULL), 0);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(check(w, &run, &silent), 0);
        assert_false(silent);
        fake_disk_set_present(w->disks[i], false);
        world_await(w, i, DRIVE_FAILED);
    }
    assert_int_equal(check(w, &run, &silent), ERR_UNAVAILABLE);
    assert_true(silent);
    assert_int_equal(
        object_check(w->objects, "no manifest", 11, false, &silent, NULL),
        ERR_CORRUPT);
    assert_false(silent);
    buf_free(&run);
    world_close(w);
}

static void a_read_error_is_no_evidence_of_a_loss(void **state)
{
    struct world *w = *state;
    struct buf run = {0};
    bool silent = false;

    world_open(w, 0);
    assert_int_equal(world_put(w, 1, MIB, MIB, &run, NULL), 0);
    for (unsigned i = 0; i < 6; i++) {
        fake_disk_bad_place(w->disks[i], "00000000.seg", 20000);
    }
    assert_int_equal(world_get_all(w, &run, 1, NULL), ERR_UNAVAILABLE);
    assert_int_equal(check(w, &run, &silent), ERR_UNAVAILABLE);
    assert_true(silent);
    for (unsigned i = 0; i < 6; i++) {
        fake_disk_bad_place(w->disks[i], NULL, 0);
    }
    assert_int_equal(check(w, &run, &silent), 0);
    buf_free(&run);
    world_close(w);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_run_is_lost_when_no_read_gives_its_bytes),
        TEST(what_a_silent_drive_may_have_is_told),
        TEST(a_read_error_is_no_evidence_of_a_loss),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
