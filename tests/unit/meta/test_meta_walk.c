/* test_meta_walk.c: the walk through the manifests of a partition.
 *
 * Goal: a walk meets each run once, also that of an unfinished upload or of a
 * shared chunk, whatever happens between its pages.
 * Method: a catalogue in a folder under /tmp, with more manifests than a page.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "meta/propose.h"
#include "meta/tables/objects/meta_walk.h"
#include "tests/lib/commands.h"
#include "tests/lib/meta_store.h"
#include "tests/lib/random_command.h"
#include "tests/lib/temp_dir.h"

#define MANY 1500
#define RUNS (2 * MANY + 10)
#define FIRST_RUN_HI 0xfedc000000000000ull /* of random_manifest */

static const uint8_t upload[META_UPLOAD_ID] = "0123456789abcde";

struct fixture {
    char *dir;
    struct meta *meta;
    struct buf commands[MANY];
    size_t count;
    unsigned visits[RUNS];
    struct meta_walk_item last; /* without its manifest */
};

static int set_up(void **state)
{
    struct fixture *f = mem_alloc(sizeof *f);

    f->dir = temp_dir_new();
    f->meta = must_open(f->dir);
    *state = f;
    return bucket_create(f->meta, "b");
}

static int tear_down(void **state)
{
    struct fixture *f = *state;

    meta_close(f->meta);
    temp_dir_free(f->dir);
    free(f);
    return 0;
}

static void commit(struct fixture *f)
{
    assert_int_equal(propose_all(f->meta, f->commands, f->count), 0);
    while (f->count > 0) {
        buf_free(&f->commands[--f->count]);
    }
}

static void add_object(struct fixture *f, unsigned key, const uint8_t *manifest,
                       size_t len)
{
    const struct meta_content c = {
        .size_bytes = 100, .manifest = manifest, .manifest_len = len};
    char name[16];

    snprintf(name, sizeof name, "%u", key);
    COMMAND(&f->commands[f->count++], OBJECT_PUT, .bucket = bytes_of("b"),
            .key = bytes_of(name), .content = command_content(&c),
            .etag = bytes_of("e"), .attrs = bytes_of(""), .time_ms = 1);
}

static void put_runs(struct fixture *f, unsigned first, unsigned count)
{
    uint8_t manifest[RANDOM_MANIFEST_SIZE];

    for (unsigned run = first; run < first + count; run++) {
        random_manifest(run, manifest);
        add_object(f, run, manifest, sizeof manifest);
    }
    commit(f);
}

/* The parts have the even numbers, so completing the upload renumbers all. */
static void put_parts(struct fixture *f, unsigned first_run)
{
    uint8_t manifest[RANDOM_MANIFEST_SIZE];
    const struct meta_content c = {
        .size_bytes = 1, .manifest = manifest, .manifest_len = sizeof manifest};

    assert_int_equal(PROPOSE(f->meta, NULL, UPLOAD_CREATE,
                             .bucket = bytes_of("b"), .key = bytes_of("big"),
                             .upload = upload, .attrs = bytes_of("")),
                     0);
    for (unsigned i = 0; i < MANY; i++) {
        random_manifest(first_run + i, manifest);
        COMMAND(&f->commands[f->count++], PART_PUT, .upload = upload,
                .number = 2 * i + 2, .content = command_content(&c),
                .etag = bytes_of("p"), .time_ms = 5);
    }
    commit(f);
}

static void complete(struct fixture *f)
{
    struct command_part *parts = mem_calloc(MANY, sizeof *parts);

    for (unsigned i = 0; i < MANY; i++) {
        parts[i] = (struct command_part){2 * i + 2, bytes_of("p")};
    }
    assert_int_equal(
        PROPOSE(f->meta, NULL, UPLOAD_COMPLETE, .bucket = bytes_of("b"),
                .key = bytes_of("big"), .upload = upload,
                .parts = COMMAND_LIST(parts, MANY), .part_min = 1,
                .etag = bytes_of("multi"), .attrs = bytes_of("")),
        0);
    free(parts);
}

static struct meta_place read_page(struct fixture *f, struct meta_place from,
                                   uint64_t last_body)
{
    struct meta_walk_page page;

    assert_int_equal(meta_walk_read(f->meta, from, last_body, &page, NULL), 0);
    for (size_t i = 0; i < page.count; i++) {
        uint64_t run = load_u64(page.items[i].manifest + 8) - FIRST_RUN_HI;
        assert_true(run < RUNS);
        f->visits[run]++;
        f->last = page.items[i];
    }
    from = page.next;
    meta_walk_free(&page);
    return from;
}

static void read_rest(struct fixture *f, struct meta_place at, uint64_t last)
{
    while (at.body <= last) {
        at = read_page(f, at, last);
    }
}

static uint64_t end_of(struct fixture *f)
{
    uint64_t body;

    assert_int_equal(meta_walk_end(f->meta, &body, NULL), 0);
    return body;
}

static void expect_runs_below(const struct fixture *f, unsigned count)
{
    for (unsigned run = 0; run < RUNS; run++) {
        assert_int_equal(f->visits[run], run < count);
    }
}

static void a_walk_has_unfinished_uploads_and_stops_at_its_end(void **state)
{
    struct fixture *f = *state;
    uint64_t end;

    assert_int_equal(end_of(f), 0);
    put_runs(f, 0, MANY);
    assert_int_equal(put(f->meta, "inline", "bytes"), 0);
    put_parts(f, MANY);
    end = end_of(f);
    put_runs(f, 2 * MANY, 5);
    read_rest(f, (struct meta_place){0}, end);
    expect_runs_below(f, 2 * MANY);
    read_rest(f, (struct meta_place){.body = end + 1}, META_WALK_BODY_MAX);
    expect_runs_below(f, 2 * MANY + 5);
}

static void an_upload_may_be_completed_between_two_pages(void **state)
{
    struct fixture *f = *state;
    struct meta_place at;

    put_parts(f, 0);
    at = read_page(f, (struct meta_place){0}, META_WALK_BODY_MAX);
    assert_int_equal(at.body, end_of(f));
    complete(f);
    read_rest(f, at, META_WALK_BODY_MAX);
    expect_runs_below(f, MANY);
}

static void a_shared_chunk_comes_with_the_first_of_its_bodies(void **state)
{
    struct fixture *f = *state;
    uint8_t slice[RANDOM_SLICE_SIZE];
    struct meta_walk_item first;

    for (unsigned key = 0; key < 5; key++) {
        random_slice(0, key, slice);
        add_object(f, key, slice, sizeof slice);
    }
    commit(f);
    read_rest(f, (struct meta_place){0}, META_WALK_BODY_MAX);
    expect_runs_below(f, 1);
    first = f->last;
    assert_int_equal(first.last_body, end_of(f));

    assert_int_equal(put(f->meta, "0", "replaced"), 0);
    read_rest(f, (struct meta_place){.body = first.place.body},
              first.last_body);
    assert_int_equal(f->visits[0], 2);
    assert_true(f->last.place.body > first.place.body);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_walk_has_unfinished_uploads_and_stops_at_its_end),
        TEST(an_upload_may_be_completed_between_two_pages),
        TEST(a_shared_chunk_comes_with_the_first_of_its_bodies),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
