/* Goal: a read goes on in the new run of an object that was recoded meanwhile,
 * but not after it has given wrong bytes of the old run (P5).
 * Method: a catalogue and an object store on fake disks. The catalogue names
 * one run, and the reader still has the row with another of the same bytes.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "meta/tables/objects/command_object.h"
#include "store/objects/store_get.h"
#include "store/store.h"
#include "tests/lib/meta_store.h"
#include "tests/lib/object_world.h"
#include "tests/lib/temp_dir.h"

#define SEED 3
#define HALF (128 * KIB)

struct recoded {
    struct world *w;
    char *dir;
    struct store store;
    struct meta_object row, old_row;
    struct buf old_bytes;
    struct manifest old;
};

static void put_run(struct world *w, struct buf *manifest)
{
    assert_int_equal(world_put(w, SEED, 2 * HALF, MIB, manifest, NULL), 0);
}

static void name_new_run(struct recoded *r)
{
    struct meta_content content = {.size_bytes = 2 * HALF};
    struct buf run = {0}, command = {0};

    put_run(r->w, &run);
    content.manifest = (void *)run.data;
    content.manifest_len = run.len;
    assert_int_equal(bucket_create(r->store.meta, "b"), 0);
    COMMAND(&command, OBJECT_PUT, .bucket = bytes_of("b"), .key = bytes_of("k"),
            .content = command_content(&content), .etag = bytes_of("etag"),
            .time_ms = 2);
    assert_int_equal(meta_propose_wait(r->store.meta, &command, NULL, NULL), 0);
    assert_int_equal(
        meta_object_get(r->store.meta, "b", "k", true, &r->row, NULL), 0);
    buf_free(&command);
    buf_free(&run);
}

static int setup(void **state)
{
    struct recoded *r = mem_alloc(sizeof *r);

    r->w = world_new((struct ec_policy){4, 2, 0});
    world_open(r->w, 0);
    r->dir = temp_dir_new();
    r->store.objects = r->w->objects;
    r->store.meta = must_open(r->dir);
    name_new_run(r);
    put_run(r->w, &r->old_bytes);
    r->old_row = r->row;
    r->old_row.manifest = (void *)r->old_bytes.data;
    r->old_row.manifest_len = r->old_bytes.len;
    *state = r;
    return manifest_decode(r->old_bytes.data, r->old_bytes.len, &r->old, NULL);
}

static int teardown(void **state)
{
    struct recoded *r = *state;

    manifest_free(&r->old);
    buf_free(&r->old_bytes);
    meta_object_free(&r->row);
    meta_close(r->store.meta);
    world_close(r->w);
    world_free(r->w);
    temp_dir_free(r->dir);
    free(r);
    return 0;
}

/* Reads the old row in two halves, and returns the result of the second. */
static int read_old_row(struct recoded *r, bool is_first_right)
{
    struct store_get get = {
        .store = &r->store, .object = &r->old_row, .left = 2 * HALF};
    struct object_bytes b;
    int rc;

    assert_int_equal(store_get_take(&get, HALF, &b, NULL), 0);
    assert_int_equal(world_compare(SEED, 0, b.p, b.len) == HALF,
                     is_first_right);
    object_bytes_free(r->w->objects, &b);
    rc = store_get_take(&get, HALF, &b, NULL);
    assert_true(rc != 0 || world_compare(SEED, HALF, b.p, b.len) == HALF);
    object_bytes_free(r->w->objects, &b);
    store_get_close(&get);
    return rc;
}

static void a_read_goes_on_in_the_new_run(void **state)
{
    struct recoded *r = *state;

    for (unsigned slot = 2; slot < 6; slot++) {
        world_delete_shard(r->w, &r->old, slot);
    }
    assert_int_equal(read_old_row(r, true), 0);
}

static void a_read_that_gave_wrong_bytes_does_not_go_on(void **state)
{
    struct recoded *r = *state;
    struct shard_store *drive = r->w->stores[world_drive_of(r->w, &r->old, 0)];
    uint32_t len;
    uint8_t *shard = world_shard_bytes(r->w, &r->old, 0, &len);

    shard[7] ^= 1;
    assert_int_equal(
        shard_put_wait(drive, manifest_shard(&r->old, 0, 0), shard, len, NULL),
        0);
    free(shard);
    assert_int_equal(read_old_row(r, false), ERR_CORRUPT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
        TEST(a_read_goes_on_in_the_new_run),
        TEST(a_read_that_gave_wrong_bytes_does_not_go_on),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
