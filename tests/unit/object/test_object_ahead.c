/* Goal: a long get reads several windows in advance, within its limits, and
 * reads no byte twice.
 * Method: six fake disks; the pool shows how many windows a get holds.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/lib/object_world.h"

#define WINDOW (64 * KIB)
#define SIZE (2 * MIB + 77)

struct fixture {
    struct world *w;
    struct buf manifest;
    struct object_get *get;
    uint64_t at;
};

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    f->w = world_new((struct ec_policy){.k = 4, .m = 2});
    world_open(f->w, 0);
    assert_int_equal(world_put(f->w, 1, SIZE, MIB, &f->manifest, NULL), 0);
    while (pool_used(f->w->pool) > 0) { /* until the last shard is written */
        clock_sleep_ms(1);
    }
    assert_int_equal(object_get_open(f->w->objects, f->manifest.data,
                                     f->manifest.len, 0, SIZE, &f->get, NULL),
                     0);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    object_get_close(f->get);
    buf_free(&f->manifest);
    world_close(f->w);
    world_free(f->w);
    free(f);
    return 0;
}

/* Takes and checks one window. Returns the bytes of the pool in use then. */
static size_t take(struct fixture *f, size_t max)
{
    struct object_bytes b;

    assert_int_equal(object_get_take(f->get, max, &b, NULL), 0);
    assert_in_range(b.len, 1, max);
    assert_int_equal(world_compare(1, f->at, b.p, b.len), b.len);
    f->at += b.len;
    object_bytes_free(f->w->objects, &b);
    return pool_used(f->w->pool);
}

static void the_windows_in_advance_double_up_to_eight(void **state)
{
    static const unsigned windows[] = {1, 2, 4, 8, 8};
    struct fixture *f = *state;
    uint64_t before = world_bytes_read();

    for (size_t i = 0; i < sizeof windows / sizeof windows[0]; i++) {
        assert_int_equal(take(f, WINDOW), windows[i] * WINDOW);
    }
    while (f->at < SIZE) {
        take(f, WINDOW);
    }
    assert_int_equal(pool_used(f->w->pool), 0);
    /* Each read has its record's header too. */
    assert_in_range(world_bytes_read() - before, SIZE, SIZE + SIZE / 8);
}

static void a_busy_pool_gives_one_window_only(void **state)
{
    struct fixture *f = *state;
    void *others = pool_get(f->w->pool, WORLD_POOL / 4);

    for (int i = 0; i < 4; i++) {
        assert_int_equal(take(f, WINDOW), WORLD_POOL / 4 + WINDOW);
    }
    pool_put(f->w->pool, others, WORLD_POOL / 4);
    assert_int_equal(take(f, WINDOW), 8 * WINDOW);
}

static void windows_of_another_size_follow_without_a_gap(void **state)
{
    static const size_t sizes[] = {WINDOW, 1000, 3 * WINDOW, 5000};
    struct fixture *f = *state;

    for (unsigned i = 0; f->at < SIZE; i++) {
        take(f, sizes[i / 5 % 4]);
    }
    assert_int_equal(f->at, SIZE);
}

static void set_drives_present(struct world *w, uint32_t slots,
                               const struct manifest *m, bool present)
{
    for (unsigned slot = 0; slot < 6; slot++) {
        uint16_t drive = world_drive_of(w, m, slot);
        if (slots >> slot & 1) {
            fake_disk_set_present(w->disks[drive], present);
            world_await(w, drive, present ? DRIVE_UP : DRIVE_FAILED);
        }
    }
}

/* So it is for a slow client, while servers are restarted one by one. */
static void a_drive_that_has_come_back_is_asked_again(void **state)
{
    struct fixture *f = *state;
    struct manifest m;

    assert_int_equal(
        manifest_decode(f->manifest.data, f->manifest.len, &m, NULL), 0);
    set_drives_present(f->w, 1 << 0 | 1 << 1, &m, false);
    take(f, WINDOW); /* and the next window of piece 0 is asked for in vain */
    set_drives_present(f->w, 1 << 0 | 1 << 1, &m, true);
    set_drives_present(f->w, 1 << 2 | 1 << 3, &m, false);
    while (f->at < SIZE) {
        take(f, WINDOW);
    }
    manifest_free(&m);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(the_windows_in_advance_double_up_to_eight),
        TEST(a_busy_pool_gives_one_window_only),
        TEST(a_drive_that_has_come_back_is_asked_again),
        TEST(windows_of_another_size_follow_without_a_gap),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
