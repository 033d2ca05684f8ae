/* test_meta_groups_bucket.c: buckets of a catalogue in partitions.
 *
 * Goal: a bucket is one thing everywhere, also when who changes it dies in
 * between; and none is deleted over an acknowledged put.
 * Method: threads put while others delete; half a change is made by asking one
 * partition alone.
 */
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/clock.h"
#include "tests/lib/commands.h"
#include "tests/lib/partitions.h"

#define ROUNDS 20

static void a_bucket_with_something_anywhere_stays(void **state)
{
    struct store s = store_new(PARTITIONS);
    struct buf b = {0};
    char key[16];

    (void)state;
    for (int i = 0; i < 20; i++) {
        assert_int_equal(bucket_create(s.m, "b"), 0);
        snprintf(key, sizeof key, "k%d", i);
        assert_int_equal(put(s.m, key, "x"), 0);
        assert_int_equal(bucket_delete(s.m, "b"), ERR_BUCKET_NOT_EMPTY);
        assert_int_equal(put(s.m, key, "y"), 0);
        COMMAND(&b, OBJECT_DELETE, .bucket = bytes_of("b"),
                .key = bytes_of(key), .time_ms = 5);
        assert_int_equal(ask(s.m, &b, NULL), 0);
        assert_int_equal(bucket_delete(s.m, "b"), 0);
        assert_int_equal(put(s.m, key, "z"), ERR_NO_BUCKET);
        assert_int_equal(bucket_delete(s.m, "b"), ERR_NO_BUCKET);
    }
    buf_free(&b);
    store_free(&s);
}

struct race {
    struct meta *m;
    uint64_t wait_us; /* before the first put */
    _Atomic int next;
    _Atomic bool stop;
    _Atomic bool stored; /* a put was acknowledged */
};

static void *put_on(void *arg)
{
    struct race *r = arg;
    char key[16];

    usleep((useconds_t)r->wait_us);
    while (!atomic_load(&r->stop)) {
        snprintf(key, sizeof key, "k%d", atomic_fetch_add(&r->next, 1));
        if (put(r->m, key, "x") == 0) {
            atomic_store(&r->stored, true);
        }
    }
    return NULL;
}

/* Whoever comes first, the other is told so. */
static void no_bucket_is_deleted_over_a_put(void **state)
{
    struct store s = store_new(PARTITIONS);
    int deleted = 0;
    uint64_t took_us;

    (void)state;
    assert_int_equal(bucket_create(s.m, "b"), 0);
    took_us = clock_mono_ms();
    assert_int_equal(bucket_delete(s.m, "b"), 0);
    took_us = (clock_mono_ms() - took_us) * 1500; /* and half as much */
    for (int round = 0; round < ROUNDS; round++) {
        struct race r = {.m = s.m,
                         .wait_us = took_us * (unsigned)round / ROUNDS};
        pthread_t threads[3];
        char name[16];
        int rc;
        assert_int_equal(bucket_create(s.m, "b"), 0);
        for (int i = 0; i < 3; i++) {
            assert_int_equal(pthread_create(&threads[i], NULL, put_on, &r), 0);
        }
        rc = bucket_delete(s.m, "b");
        atomic_store(&r.stop, true);
        for (int i = 0; i < 3; i++) {
            pthread_join(threads[i], NULL);
        }
        if (rc == 0) {
            deleted++;
            assert_false(atomic_load(&r.stored));
            continue;
        }
        assert_int_equal(rc, ERR_BUCKET_NOT_EMPTY);
        for (int i = 0; i < atomic_load(&r.next); i++) {
            struct buf b = {0};
            snprintf(name, sizeof name, "k%d", i);
            COMMAND(&b, OBJECT_DELETE, .bucket = bytes_of("b"),
                    .key = bytes_of(name), .time_ms = 5);
            assert_int_equal(ask(s.m, &b, NULL), 0);
            buf_free(&b);
        }
        assert_int_equal(bucket_delete(s.m, "b"), 0);
    }
    print_message("%d of %d were deleted first\n", deleted, ROUNDS);
    store_free(&s);
}

/* Puts to every partition; gives how many were refused, each with @status. */
static int refused(struct meta *m, int status)
{
    int count = 0;
    char key[16];

    for (int i = 0; i < 50; i++) {
        int rc;
        snprintf(key, sizeof key, "k%d", i);
        rc = put(m, key, "x");
        assert_true(rc == 0 || rc == status);
        count += rc != 0;
    }
    return count;
}

static void what_a_gateway_left_is_ended(void **state)
{
    struct store s = store_new(PARTITIONS);
    struct meta *first = meta_partition(s.m, 0);
    struct meta_proposal p = {0};
    struct meta_object o;
    struct buf b = {0};

    (void)state;
    /* made, and told nobody */
    assert_int_equal(bucket_create(first, "b"), 0);
    assert_in_range(refused(s.m, ERR_NO_BUCKET), 1, 49);
    assert_int_equal(meta_settle_buckets(s.m, NULL), 0);
    assert_int_equal(refused(s.m, ERR_NO_BUCKET), 0);
    /* told to keep versions, and the others were not */
    assert_int_equal(keep_versions(first), 0);
    assert_int_equal(meta_settle_buckets(s.m, NULL), 0);
    for (int i = 0; i < 50; i++) {
        char key[16];
        snprintf(key, sizeof key, "k%d", i);
        assert_int_equal(put(s.m, key, "x"), 0);
        assert_int_equal(meta_object_get(s.m, "b", key, false, &o, NULL), 0);
        assert_true(o.version > META_VERSION_NULL);
        meta_object_free(&o);
    }
    /* closed, and neither deleted nor opened again */
    assert_int_equal(bucket_create(s.m, "c"), 0);
    COMMAND(&b, BUCKET_CLOSE, .bucket = bytes_of("c"));
    assert_int_equal(ask(first, &b, &p), 0);
    assert_int_equal(bucket_delete(s.m, "c"), ERR_BUSY);
    assert_int_equal(meta_settle_buckets(s.m, NULL), 0);
    assert_int_equal(bucket_delete(s.m, "c"), ERR_BUSY); /* it may go on */
    assert_int_equal(meta_settle_buckets(s.m, NULL), 0);
    assert_int_equal(bucket_delete(s.m, "c"), 0);
    buf_free(&b);
    store_free(&s);
}

static uint64_t due_in(struct meta *one)
{
    struct meta_bucket b;
    uint64_t due;

    assert_int_equal(meta_bucket_get(one, "b", &b, NULL), 0);
    due = b.due;
    meta_bucket_free(&b);
    return due;
}

/* Who deleted a bucket died before the others had removed it, and another one
 * of its name was made. It would note changes for ever. */
static void a_new_bucket_is_not_told_when_to_look_at_keys(void **state)
{
    struct store s = store_new(PARTITIONS);
    struct meta *other = meta_partition(s.m, 1);
    struct command_bucket_shadow shadow = {.bucket = BYTES("b"),
                                           .revision = 1ull << 30,
                                           .state = META_SHADOW_CLOSED};
    struct buf b = {0};

    (void)state;
    assert_int_equal(bucket_create(s.m, "b"), 0);
    COMMAND(&b, DUE_RULES, .bucket = bytes_of("b"), .rules = META_DUE_FILLING);
    assert_int_equal(ask(other, &b, NULL), 0);
    assert_int_equal(due_in(other), META_DUE_FILLING);
    encode_shadow(&b, &shadow, NULL);
    assert_int_equal(ask(other, &b, NULL), 0);
    shadow.state = META_SHADOW_OPEN;
    encode_shadow(&b, &shadow, NULL);
    assert_int_equal(ask(other, &b, NULL), 0);
    assert_int_equal(due_in(other), META_DUE_NONE);
    buf_free(&b);
    store_free(&s);
}

/* A restored backup is like this if the bucket was made after the first
 * partition was copied. */
static void only_their_owner_gets_objects_that_lack_a_bucket(void **state)
{
    struct store s = store_new(PARTITIONS);
    struct meta *first = meta_partition(s.m, 0);
    struct meta_object o;
    struct buf b = {0};
    char key[] = "a";

    (void)state;
    while (meta_partition_of(s.m, "b", key) == 0) {
        key[0]++;
    }
    assert_int_equal(bucket_create(s.m, "b"), 0);
    assert_int_equal(put(s.m, key, "x"), 0);
    assert_int_equal(bucket_delete(first, "b"), 0);
    assert_int_equal(meta_settle_buckets(s.m, NULL), 0);
    COMMAND(&b, BUCKET_CREATE, .bucket = bytes_of("b"),
            .owner = bytes_of("stranger"), .time_ms = 1);
    assert_int_equal(ask(s.m, &b, NULL), ERR_BUCKET_EXISTS);
    assert_int_equal(bucket_create(s.m, "b"), 0);
    assert_int_equal(meta_object_get(s.m, "b", key, false, &o, NULL), 0);
    meta_object_free(&o);
    /* Empty shadows, as a deletion leaves them, reserve no name. */
    assert_int_equal(bucket_create(s.m, "c"), 0);
    assert_int_equal(bucket_delete(first, "c"), 0);
    COMMAND(&b, BUCKET_CREATE, .bucket = bytes_of("c"),
            .owner = bytes_of("stranger"), .time_ms = 1);
    assert_int_equal(ask(s.m, &b, NULL), 0);
    buf_free(&b);
    store_free(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_bucket_with_something_anywhere_stays),
        cmocka_unit_test(no_bucket_is_deleted_over_a_put),
        cmocka_unit_test(what_a_gateway_left_is_ended),
        cmocka_unit_test(a_new_bucket_is_not_told_when_to_look_at_keys),
        cmocka_unit_test(only_their_owner_gets_objects_that_lack_a_bucket),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
