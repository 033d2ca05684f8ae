/* test_unnamed_runs.c: a run counts as unnamed only after a complete scan of
 * the manifests. Method: a real catalogue with one object.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "meta/db/meta_db.h"
#include "object/manifest.h"
#include "store/garbage/unnamed_runs.h"
#include "tests/lib/meta_store.h"
#include "tests/lib/temp_dir.h"

static const struct shard_key named = {.hi = 7, .lo = 1 << 24 | 5};
static const struct shard_key orphan = {.hi = 7, .lo = 2 << 24};
static const struct shard_key not_added = {.hi = 8};

struct scene {
    char *dir;
    struct meta *meta;
    struct unnamed_runs set;
    struct err err;
};

static void put_named(struct meta *meta)
{
    struct manifest_chunk chunk = {.bytes = 100};
    const struct manifest m = {.policy = {.k = 4, .m = 2},
                               .id_hi = named.hi,
                               .id_lo = named.lo & ~MANIFEST_CHUNK_LO_MASK,
                               .count = 1,
                               .chunks = &chunk};
    struct meta_content content = {.size_bytes = chunk.bytes};
    struct buf manifest = {0}, b = {0};

    manifest_encode(&m, &manifest);
    content.manifest = manifest.data;
    content.manifest_len = manifest.len;
    COMMAND(&b, OBJECT_PUT, .bucket = bytes_of("b"), .key = bytes_of("k"),
            .condition = command_condition(NULL),
            .content = command_content(&content), .etag = bytes_of("etag"),
            .attrs = bytes_of("attrs"), .time_ms = 2);
    assert_int_equal(meta_propose_wait(meta, &b, NULL, NULL), 0);
    buf_free(&manifest);
    buf_free(&b);
}

static int set_up(void **state)
{
    struct scene *s = mem_alloc(sizeof *s);

    s->dir = temp_dir_new();
    s->meta = must_open(s->dir);
    assert_int_equal(bucket_create(s->meta, "b"), 0);
    put_named(s->meta);
    for (int drive = 0; drive < 3; drive++) {
        unnamed_runs_add(&s->set, &orphan);
        unnamed_runs_add(&s->set, &named);
    }
    *state = s;
    return 0;
}

static int tear_down(void **state)
{
    struct scene *s = *state;

    unnamed_runs_free(&s->set);
    meta_close(s->meta);
    temp_dir_free(s->dir);
    free(s);
    return 0;
}

static int prove(struct scene *s)
{
    return unnamed_runs_prove(&s->set, s->meta, NULL, &s->err);
}

static void a_run_that_was_committed_meanwhile_only_leaves_the_set(void **state)
{
    struct scene *s = *state;

    assert_false(unnamed_runs_has(&s->set, &orphan));
    assert_int_equal(prove(s), 0);
    assert_true(unnamed_runs_has(&s->set, &orphan));
    assert_false(unnamed_runs_has(&s->set, &named));
    assert_false(unnamed_runs_has(&s->set, &not_added));
}

static void a_scan_that_fails_proves_nothing(void **state)
{
    struct scene *s = *state;

    meta_leave(s->meta);
    assert_int_equal(prove(s), ERR_CLOSED);
    assert_false(unnamed_runs_has(&s->set, &orphan));
}

static void expect_contradiction(struct scene *s, const char *change,
                                 const char *reason)
{
    char *path = mem_printf("%s/" META_DB_FILE, s->dir);
    struct meta_db db;

    meta_close(s->meta);
    assert_int_equal(meta_db_open(&db, path, META_DB_WRITER, NULL), 0);
    assert_int_equal(meta_db_exec(&db, change, NULL), 0);
    meta_db_close(&db);
    free(path);
    s->meta = must_open(s->dir);
    assert_int_equal(prove(s), ERR_CORRUPT);
    assert_non_null(strstr(s->err.text, reason));
    assert_false(unnamed_runs_has(&s->set, &orphan));
}

static void a_missing_row_keeps_even_the_true_orphans(void **state)
{
    expect_contradiction(*state, "DELETE FROM run", "table of runs lacks it");
}

static void an_invalid_manifest_is_no_absence(void **state)
{
    expect_contradiction(*state, "UPDATE body SET content = x'09'",
                         "invalid manifest");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
        TEST(a_run_that_was_committed_meanwhile_only_leaves_the_set),
        TEST(a_scan_that_fails_proves_nothing),
        TEST(a_missing_row_keeps_even_the_true_orphans),
        TEST(an_invalid_manifest_is_no_absence),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
