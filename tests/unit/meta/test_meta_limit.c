/* test_meta_limit.c: one limit for a catalogue in partitions.
 *
 * Method: the pure plan with random shares; real catalogues of five partitions,
 * written to by several threads.
 */
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "meta/tables/objects/command_object.h"
#include "meta/tables/usage/command_usage.h"
#include "meta/tables/usage/meta_limit.h"
#include "meta/tables/usage/meta_limit_plan.h"
#include "meta/tables/usage/meta_usage.h"
#include "tests/lib/partitions.h"
#include "tests/lib/random_command.h"

#define WRITERS 4

static void a_turn_never_hands_out_more_than_the_limit(void **state)
{
    struct random_command r;

    (void)state;
    random_command_init(&r, 1);
    for (int round = 0; round < 20000; round++) {
        struct meta_share shares[PARTITIONS] = {{.turn = 0}};
        struct limit_need need = {.partition = round % PARTITIONS};
        uint64_t target[PARTITIONS], held[PARTITIONS], sum = 0;
        uint64_t limit = 1 + random_draw(&r, 200);
        bool quiet = round % 2 == 0; /* nobody writes during the turn */
        need.amount[0] = random_draw(&r, 3) * random_draw(&r, 50);
        for (int i = 0; i < PARTITIONS; i++) {
            shares[i].used[0] = random_draw(&r, 40);
        }
        limit_targets(limit, shares, PARTITIONS, 0, &need, target);
        for (int i = 0; i < PARTITIONS; i++) {
            uint64_t used =
                shares[i].used[0] + (quiet ? 0 : random_draw(&r, 9));
            held[i] = random_draw(&r, target[i] + 1);
            held[i] = held[i] > used ? held[i] : used;
        }
        limit_grant(limit, held, PARTITIONS, need.partition, target);
        for (int i = 0; i < PARTITIONS; i++) {
            shares[i].allowed[0] = target[i];
            sum += target[i];
        }
        assert_true(sum <= limit);
        for (int i = 0; i < PARTITIONS && sum > 0; i++) {
            assert_true(target[i] >= held[i]);
        }
        if (quiet && need.amount[0] == 0) {
            assert_false(limit_is_uneven(limit, shares, PARTITIONS, 0));
        } else if (quiet &&
                   limit_fits(limit, shares, PARTITIONS, 0, need.amount[0])) {
            assert_true(target[need.partition] >=
                        shares[need.partition].used[0] + need.amount[0]);
        }
    }
}

static void count_all(struct meta *m)
{
    bool all = false;

    while (!all) {
        assert_int_equal(meta_count_usage(m, 2, &all, NULL), 0);
    }
}

static void set_bytes(struct meta *m, const char *subject, uint64_t bytes)
{
    const uint64_t value[META_LIMIT_KINDS] = {bytes};
    struct buf b = {0};

    COMMAND(&b, LIMIT_SET, .subject = bytes_of(subject),
            .values = bytes_at(value, META_LIMITS_BYTES), .time_ms = 1);
    assert_int_equal(ask(m, &b, NULL), 0);
    buf_free(&b);
}

static void limit_bytes(struct meta *m, const char *subject, uint64_t bytes)
{
    set_bytes(m, subject, bytes);
    assert_int_equal(meta_limit_enforce(m, subject, NULL), 0);
}

/* @size 0 deletes the key. */
static int write_key(struct meta *m, const char *bucket, unsigned number,
                     uint64_t size)
{
    static const uint8_t bytes[META_INLINE_MAX];
    struct meta_content content = {.size_bytes = size, .inline_bytes = bytes};
    struct buf b = {0};
    char key[16];
    int rc;

    snprintf(key, sizeof key, "k%u", number);
    if (size > 0) {
        COMMAND(&b, OBJECT_PUT, .bucket = bytes_of(bucket),
                .key = bytes_of(key), .content = command_content(&content),
                .etag = bytes_of("e"), .time_ms = 2);
    } else {
        COMMAND(&b, OBJECT_DELETE, .bucket = bytes_of(bucket),
                .key = bytes_of(key), .time_ms = 2);
    }
    rc = meta_propose_within(m, bucket, key, &b, NULL, NULL);
    buf_free(&b);
    return rc;
}

static uint64_t all_bytes(struct meta *m)
{
    struct meta_usage *usage;
    uint64_t sum = 0;
    size_t count;

    assert_int_equal(meta_usage(m, false, &usage, &count, NULL), 0);
    for (size_t i = 0; i < count; i++) {
        assert_true(usage[i].counted);
        sum += usage[i].count[META_COUNT_BYTES];
    }
    free(usage);
    return sum;
}

static void one_object_may_take_the_room_of_all_partitions(void **state)
{
    struct store s = store_new(PARTITIONS);

    (void)state;
    assert_int_equal(bucket_create(s.m, "b"), 0);
    count_all(s.m);
    limit_bytes(s.m, "b", 1000);
    for (unsigned key = 0; key < 4; key++) {
        assert_int_equal(write_key(s.m, "b", key, 1001), ERR_QUOTA);
        assert_int_equal(write_key(s.m, "b", key, 1000), 0);
        assert_int_equal(write_key(s.m, "b", key + 1, 1), ERR_QUOTA);
        assert_int_equal(write_key(s.m, "b", key, 0), 0);
    }
    set_bytes(s.m, "b", 0); /* by a server that died before its turn */
    assert_int_equal(write_key(s.m, "b", 0, 2000), 0);
    limit_bytes(s.m, "b", 1);
    set_bytes(s.m, "b", 0);
    assert_int_equal(put(s.m, "plain", "this put asks for no room"), ERR_QUOTA);
    assert_int_equal(meta_limit_sweep(s.m, NULL), 0);
    assert_int_equal(put(s.m, "plain", "this put asks for no room"), 0);
    store_free(&s);
}

static void above_the_limit_a_delete_frees_no_room(void **state)
{
    struct store s = store_new(PARTITIONS);
    struct meta_limit limit;

    (void)state;
    assert_int_equal(bucket_create(s.m, "b"), 0);
    count_all(s.m);
    for (unsigned key = 0; key < 10; key++) {
        assert_int_equal(write_key(s.m, "b", key, 100), 0);
    }
    set_bytes(s.m, "b", 800); /* the job finds it */
    assert_int_equal(meta_limit_get(s.m, false, "b", &limit, NULL), 0);
    assert_int_equal(meta_limit_tend(s.m, &limit, NULL), 0);
    for (unsigned key = 0; key < 3; key++) {
        assert_int_equal(write_key(s.m, "b", key, 0), 0);
        assert_int_equal(write_key(s.m, "b", key, 100),
                         key < 2 ? ERR_QUOTA : 0);
    }
    store_free(&s);
}

struct writer {
    struct meta *m;
    unsigned number;
    uint64_t stored;
    int failure;
};

/* Writes until not even one byte fits. */
static void *write_until_full(void *arg)
{
    struct writer *w = arg;
    uint64_t size = 256 + w->number;

    for (unsigned i = 0; size > 0 && w->failure == 0; i++) {
        int rc = write_key(w->m, i % 2 == 0 ? "b" : "c",
                           i * WRITERS + w->number, size);
        w->stored += rc == 0 ? size : 0;
        size /= rc == ERR_QUOTA ? 2 : 1;
        w->failure = rc == ERR_QUOTA || rc == ERR_BUSY ? 0 : rc;
    }
    return NULL;
}

/* One bucket is from a time when shadows knew no owner. */
static void racing_writers_fill_an_account_to_the_byte(void **state)
{
    struct store s = store_new(PARTITIONS);
    struct writer writers[WRITERS];
    pthread_t threads[WRITERS];
    uint64_t stored = 0;

    (void)state;
    assert_int_equal(bucket_create(s.m, "b"), 0);
    for (unsigned key = 0; key < 12; key++) {
        assert_int_equal(write_key(s.m, "b", 100000 + key, 100), 0);
    }
    count_all(s.m);
    limit_bytes(s.m, "account/me", 1200 + 8000);
    assert_int_equal(bucket_create(s.m, "c"), 0);
    for (unsigned i = 0; i < WRITERS; i++) {
        writers[i] = (struct writer){.m = s.m, .number = i};
        assert_int_equal(
            pthread_create(&threads[i], NULL, write_until_full, &writers[i]),
            0);
    }
    for (unsigned i = 0; i < WRITERS; i++) {
        pthread_join(threads[i], NULL);
    }
    for (unsigned i = 0; i < WRITERS; i++) {
        assert_int_equal(writers[i].failure, 0);
        stored += writers[i].stored;
    }
    assert_int_equal(stored, 8000);
    assert_int_equal(all_bytes(s.m), 1200 + 8000);
    store_free(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_turn_never_hands_out_more_than_the_limit),
        cmocka_unit_test(one_object_may_take_the_room_of_all_partitions),
        cmocka_unit_test(above_the_limit_a_delete_frees_no_room),
        cmocka_unit_test(racing_writers_fill_an_account_to_the_byte),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
