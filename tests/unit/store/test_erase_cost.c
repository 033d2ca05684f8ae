/* test_erase_cost.c: ten times the buckets, keys or versions of one key cost an
 * erasure at most twelve times as much.
 *
 * Method: SQLite's steps are counted on all connections while the job makes its
 * passes.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/clock.h"
#include "meta/propose.h"
#include "meta/tables/erasures/meta_erase.h"
#include "store/documents/s3_attrs.h"
#include "store/jobs/jobs.h"
#include "store/store.h"
#include "tests/lib/commands.h"
#include "tests/lib/meta_store.h"
#include "tests/lib/sql_steps.h"
#include "tests/lib/temp_dir.h"

#define FEW 120 /* ten times as many need several commands */
#define FEW_BUCKETS 20
#define TIME_MS 1000

struct shape {
    const char *name;
    enum { BUCKETS, KEYS, VERSIONS } many;
    /* What is written, from the oldest on: a for the person's object, b for
     * another's, and - for a delete marker. Each of the two is repeated. */
    const char *first_half, *second_half;
    enum meta_erase_selector selector;
};

static void encode_write(struct buf *out, const char *bucket, const char *key,
                         char what)
{
    const struct meta_content none = {.size_bytes = 0};
    struct buf attrs = {0};

    if (what == '-') {
        COMMAND(out, OBJECT_DELETE, .bucket = bytes_of(bucket),
                .key = bytes_of(key), .time_ms = TIME_MS);
        return;
    }
    s3_attrs_begin(&attrs);
    s3_attrs_add(&attrs, "x-amz-meta-person", what == 'a' ? "ann" : "bob");
    COMMAND(out, OBJECT_PUT, .bucket = bytes_of(bucket), .key = bytes_of(key),
            .content = command_content(&none), .etag = bytes_of("e"),
            .attrs = bytes_of_buf(&attrs), .time_ms = TIME_MS);
    buf_free(&attrs);
}

/* Returns the number of the person's objects in the bucket b0. */
static size_t fill(struct meta *m, const struct shape *s, size_t count)
{
    static const uint8_t enabled = META_VERSIONING_ENABLED;
    struct buf *writes = mem_calloc(count, sizeof *writes);
    size_t wanted = 0;

    assert_int_equal(bucket_create(m, "b0"), 0);
    assert_int_equal(
        PROPOSE(m, NULL, BUCKET_CONFIG, .bucket = bytes_of("b0"),
                .kind = META_CONFIG_VERSIONING, .value = bytes_at(&enabled, 1)),
        0);
    for (size_t i = 0; i < count; i++) {
        const char *pattern = i < count / 2 ? s->first_half : s->second_half;
        char what = pattern[i % strlen(pattern)], bucket[32], key[32];
        bool elsewhere = s->many == BUCKETS && i > 0;
        snprintf(bucket, sizeof bucket, "b%zu", elsewhere ? i : 0);
        snprintf(key, sizeof key, "k%zu", s->many == KEYS ? i : 0);
        assert_true(!elsewhere || bucket_create(m, bucket) == 0);
        encode_write(&writes[i], bucket, key, what);
        wanted += what == 'a' && !elsewhere;
    }
    for (size_t i = 0; i < count; i += FEW_BUCKETS) {
        assert_int_equal(propose_all(m, writes + i, FEW_BUCKETS), 0);
    }
    for (size_t i = 0; i < count; i++) {
        buf_free(&writes[i]);
    }
    free(writes);
    return wanted;
}

static bool always(void *store)
{
    return store != NULL;
}

static uint64_t cost_of(const struct shape *s, size_t count)
{
    static const struct server_options options;
    char *dir = temp_dir_new();
    struct store store = {.options = &options, .meta = must_open(dir)};
    struct command_erase request = {.bucket = bytes_of("b0"),
                                    .selector = s->selector,
                                    .key = bytes_of(""),
                                    .reason = bytes_of(""),
                                    .by = bytes_of(""),
                                    .field = bytes_of("person"),
                                    .value = bytes_of("ann")};
    size_t wanted = fill(store.meta, s, count);
    struct meta_erase e = {.id = 0};
    uint64_t cost, deadline_ms = clock_mono_ms() + STORE_WAIT_MS;
    struct job *eraser;

    assert_int_equal(meta_position(store.meta, &request.version, NULL), 0);
    sql_steps = 0;
    assert_int_equal(PROPOSE(store.meta, NULL, ERASE_BEGIN, .erase = request,
                             .time_ms = TIME_MS),
                     0);
    eraser = job_start(&eraser_job, &store, always);
    while (e.state != META_ERASE_DONE) {
        assert_true(clock_mono_ms() < deadline_ms);
        meta_erase_free(&e);
        clock_sleep_ms(5);
        assert_int_equal(meta_erase_get(store.meta, 1, &e, NULL), 0);
    }
    cost = sql_steps;
    assert_in_range(e.versions, wanted, count);
    meta_erase_free(&e);
    job_stop(eraser);
    meta_close(store.meta);
    temp_dir_free(dir);
    return cost;
}

static void ten_times_the_size_costs_at_most_twelve_times_as_much(void **state)
{
    static const struct shape shapes[] = {
        {"buckets", BUCKETS, "a", "a", META_ERASE_PREFIX},
        {"keys", KEYS, "ab", "a-", META_ERASE_SUBJECT},
        {"versions", VERSIONS, "a", "a", META_ERASE_PREFIX},
        {"deleted versions", VERSIONS, "a-", "a-", META_ERASE_SUBJECT},
        {"versions above markers", VERSIONS, "-", "a-", META_ERASE_PREFIX},
        {"versions below markers", VERSIONS, "a", "-", META_ERASE_SUBJECT},
        {"versions of two people", VERSIONS, "-", "ab-", META_ERASE_SUBJECT},
    };
    unsigned too_costly = 0;

    (void)state;
    for (size_t i = 0; i < sizeof shapes / sizeof shapes[0]; i++) {
        size_t count = shapes[i].many == BUCKETS ? FEW_BUCKETS : FEW;
        unsigned long long few = cost_of(&shapes[i], count);
        unsigned long long many = cost_of(&shapes[i], 10 * count);
        print_message("%s: %llu and %llu steps\n", shapes[i].name, few, many);
        assert_true(few > 0);
        too_costly += many > 12 * few;
    }
    assert_int_equal(too_costly, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ten_times_the_size_costs_at_most_twelve_times_as_much),
    };

    sql_steps_watch();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
