/* test_run_end.c: no run is deleted while an object needs it.
 *
 * Method: a real catalogue, drives in memory, and a caller that is wrong.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "meta/db/meta_db.h"
#include "object/manifest.h"
#include "store/objects/run_end.h"
#include "store/store.h"
#include "tests/lib/meta_store.h"
#include "tests/lib/object_world.h"
#include "tests/lib/refusals.h"
#include "tests/lib/temp_dir.h"

#define BYTES 300000

struct scene {
    char *dir;
    struct world *drives;
    struct store store;
    struct object_put *put; /* is committed */
    struct buf manifest;
};

static int set_up(void **state)
{
    struct scene *s = mem_alloc(sizeof *s);

    s->dir = temp_dir_new();
    s->store.meta = must_open(s->dir);
    assert_int_equal(bucket_create(s->store.meta, "b"), 0);
    s->drives = world_new((struct ec_policy){.k = 4, .m = 2});
    world_open(s->drives, 0);
    assert_int_equal(world_begin(s->drives, 1, BYTES, BYTES, &s->put, NULL), 0);
    assert_int_equal(object_put_commit(s->put, BYTES, &s->manifest, NULL), 0);
    *state = s;
    return 0;
}

static int tear_down(void **state)
{
    struct scene *s = *state;

    buf_free(&s->manifest);
    world_close(s->drives);
    world_free(s->drives);
    meta_close(s->store.meta);
    temp_dir_free(s->dir);
    free(s);
    return 0;
}

static void name_it(struct scene *s)
{
    const struct meta_content content = {.size_bytes = BYTES,
                                         .manifest = s->manifest.data,
                                         .manifest_len = s->manifest.len};
    struct buf b = {0};

    COMMAND(&b, OBJECT_PUT, .bucket = bytes_of("b"), .key = bytes_of("k"),
            .condition = command_condition(NULL),
            .content = command_content(&content), .etag = bytes_of("etag"),
            .attrs = bytes_of("attrs"), .time_ms = 2);
    assert_int_equal(meta_propose_wait(s->store.meta, &b, NULL, NULL), 0);
    buf_free(&b);
}

static void change_rows(struct scene *s, const char *sql)
{
    char *path = mem_printf("%s/" META_DB_FILE, s->dir);
    struct meta_db db;

    meta_close(s->store.meta);
    assert_int_equal(meta_db_open(&db, path, META_DB_WRITER, NULL), 0);
    assert_int_equal(meta_db_exec(&db, sql, NULL), 0);
    meta_db_close(&db);
    s->store.meta = must_open(s->dir);
    free(path);
}

static void the_shards_of_a_refused_upload_go(void **state)
{
    struct scene *s = *state;

    run_end_put(&s->store, s->put, false);
    assert_int_equal(world_shards(s->drives), 0);
    assert_int_equal(refusals("A failed upload"), 0);
}

static void an_upload_that_only_seems_to_have_failed_stays(void **state)
{
    struct scene *s = *state;

    name_it(s);
    run_end_put(&s->store, s->put, false);
    assert_int_equal(world_get_all(s->drives, &s->manifest, 1, NULL), 0);
    assert_int_equal(refusals("A failed upload"), 1);
}

static void a_run_is_garbage_only_once_nothing_names_it(void **state)
{
    struct scene *s = *state;
    struct meta_run runs[2] = {{.hi = 1}};

    object_put_run(s->put, &runs[1].hi, &runs[1].lo);
    name_it(s);
    run_end_put(&s->store, s->put, true);
    assert_int_equal(run_end_check(&s->store, DELETER_GARBAGE, runs, 2, NULL),
                     ERR_CORRUPT);
    assert_int_equal(refusals("Garbage collection"), 1);
    assert_int_equal(put(s->store.meta, "k", "in its place"), 0);
    assert_int_equal(run_end_check(&s->store, DELETER_GARBAGE, runs, 2, NULL),
                     0);
}

/* The count is set as a lost write would leave it: it lacks the second object.
 */
static void a_shared_chunk_stays_although_its_count_is_too_low(void **state)
{
    struct scene *s = *state;
    struct meta_run run;
    struct manifest m;

    assert_int_equal(
        manifest_decode(s->manifest.data, s->manifest.len, &m, NULL), 0);
    m.slice = (struct manifest_slice){.bytes = BYTES};
    run = (struct meta_run){.hi = m.id_hi, .lo = m.id_lo};
    buf_clear(&s->manifest);
    manifest_encode(&m, &s->manifest);
    manifest_free(&m);
    name_it(s);
    run_end_put(&s->store, s->put, true);
    change_rows(s, "UPDATE run SET refs = 0, garbage = 1");
    assert_int_equal(run_end_check(&s->store, DELETER_GARBAGE, &run, 1, NULL),
                     ERR_CORRUPT);
    assert_int_equal(refusals("Garbage collection"), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
        TEST(the_shards_of_a_refused_upload_go),
        TEST(an_upload_that_only_seems_to_have_failed_stays),
        TEST(a_run_is_garbage_only_once_nothing_names_it),
        TEST(a_shared_chunk_stays_although_its_count_is_too_low),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
