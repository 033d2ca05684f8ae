/* test_object_space.c: background puts leave the last space to uploads.
 *
 * Method: an object store on small disks in memory.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "object/object_space.h"
#include "tests/lib/object_world.h"

#define DISK_BYTES (24 * MIB)
#define RUN_BYTES ((uint32_t)(400 * KIB))

static const struct ec_policy code = {.k = 4, .m = 2};

static int set_up(void **state)
{
    struct world *w = world_new(code);

    w->segment_bytes = 2 * MIB;
    for (unsigned i = 0; i < WORLD_DRIVES; i++) {
        fake_disk_set_size(w->disks[i], DISK_BYTES);
    }
    world_open(w, 0);
    *state = w;
    return 0;
}

static int tear_down(void **state)
{
    world_close(*state);
    world_free(*state);
    return 0;
}

/* The put announces @announced bytes of background work, or none. */
static int put(struct world *w, uint64_t bytes, uint64_t announced,
               struct err *err)
{
    struct buf manifest = {0};
    int rc;

    w->how.background_bytes = announced;
    rc = world_put(w, 1, bytes, RUN_BYTES, &manifest, err);
    buf_free(&manifest);
    return rc;
}

static void a_run_that_cannot_fit_writes_nothing(void **state)
{
    struct world *w = *state;
    const uint64_t all_bytes = code.k * DISK_BYTES;
    struct err err;

    assert_true(object_space_fits(w->objects, code, 0, all_bytes / 2));
    assert_false(object_space_fits(w->objects, code, 0, all_bytes));
    assert_int_equal(put(w, all_bytes, all_bytes, &err), ERR_FULL);
    assert_non_null(strstr(err.text, "kept for uploads"));
    assert_int_equal(world_stats(w).chunks_written, 0);
    assert_int_equal(put(w, RUN_BYTES, RUN_BYTES, NULL), 0);
}

static void uploads_go_on_where_background_puts_stop(void **state)
{
    struct world *w = *state;
    struct err err;

    assert_true(object_space_left(w->objects, 0) > 5 * DISK_BYTES);
    while (object_space_fits(w->objects, code, 0, RUN_BYTES)) {
        assert_int_equal(put(w, RUN_BYTES, 0, NULL), 0);
    }
    assert_int_equal(put(w, RUN_BYTES, RUN_BYTES, &err), ERR_FULL);
    assert_non_null(strstr(err.text, "more than 95% full"));
    assert_true(object_space_left(w->objects, 0) < DISK_BYTES);
    assert_int_equal(put(w, RUN_BYTES, 0, NULL), 0);
}

static void each_chunk_of_a_run_respects_the_limit(void **state)
{
    struct world *w = *state;
    struct object_put *p;
    struct err err;

    w->how.background_bytes = 2 * RUN_BYTES;
    assert_int_equal(world_begin(w, 1, RUN_BYTES, RUN_BYTES, &p, NULL), 0);
    while (object_space_fits(w->objects, code, 0, 1)) {
        assert_int_equal(put(w, RUN_BYTES, 0, NULL), 0);
    }
    assert_int_equal(
        world_write(w, p, 1, RUN_BYTES, RUN_BYTES, RUN_BYTES, &err), ERR_FULL);
    assert_non_null(strstr(err.text, "kept for uploads"));
    object_put_abort(p);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_run_that_cannot_fit_writes_nothing),
        TEST(uploads_go_on_where_background_puts_stop),
        TEST(each_chunk_of_a_run_respects_the_limit),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
