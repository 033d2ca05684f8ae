/* Goal: a shard with good checksums of its own but wrong bytes never changes
 * what a whole read, a decoded range, a copy or a rebuild gives, and is
 * replaced only by bytes that match the manifest (P5).
 * Method: ten fake disks. A shard is spoilt by putting it again with a flipped
 * bit. Each slot is spoilt in turn, with each other slot missing.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define WORLD_DRIVES 10

#include "crypto/digest.h"
#include "object/object_internal.h"
#include "object/pack.h"
#include "object/repair/object_mend.h"
#include "tests/lib/object_world.h"

#define PIECE (64 * KIB)
#define WINDOW (48 * KIB)
#define SEED 5

static const struct ec_policy rs_4_2 = {4, 2, 0};
static const struct ec_policy lrc_6_2_2 = {6, 4, 2};

/* A run of one chunk. */
struct run {
    struct world *w;
    struct buf bytes;
    struct manifest m;
    struct chunk_ref chunk;
    uint64_t seed;
};

static int setup(void **state)
{
    *state = world_new(rs_4_2);
    return 0;
}

static int teardown(void **state)
{
    world_free(*state);
    return 0;
}

static struct run put_run(struct world *w, uint64_t seed, uint32_t size)
{
    struct run r = {.w = w, .seed = seed};

    assert_int_equal(world_put(w, seed, size, size, &r.bytes, NULL), 0);
    assert_int_equal(manifest_decode(r.bytes.data, r.bytes.len, &r.m, NULL), 0);
    r.chunk = object_chunk_ref(&r.m, 0);
    return r;
}

static void free_run(struct run *r)
{
    world_await_repairs(r->w);
    manifest_free(&r->m);
    buf_free(&r->bytes);
}

static void replace(struct run *r, unsigned slot, uint8_t *shard, uint32_t len)
{
    struct shard_store *s = r->w->stores[world_drive_of(r->w, &r->m, slot)];

    assert_int_equal(
        shard_put_wait(s, manifest_shard(&r->m, 0, slot), shard, len, NULL), 0);
    free(shard);
}

static void spoil(struct run *r, unsigned slot, uint32_t at)
{
    uint32_t len;
    uint8_t *shard = world_shard_bytes(r->w, &r->m, slot, &len);

    shard[at] ^= 0x10;
    replace(r, slot, shard, len);
}

static uint32_t drive_bit(struct run *r, unsigned slot)
{
    return 1u << world_drive_of(r->w, &r->m, slot);
}

static int get(struct run *r, uint64_t offset, uint64_t length)
{
    return world_get(r->w, &r->bytes, r->seed, offset, length, WINDOW, NULL);
}

/* Reads to the end, and returns the error even if wrong bytes came first. */
static int drain(struct run *r, struct err *err)
{
    static uint8_t window[WINDOW];
    struct object_get *g;
    size_t got = 1;
    int rc = object_get_open(r->w->objects, r->bytes.data, r->bytes.len, 0,
                             manifest_bytes(&r->m), &g, err);

    while (rc == 0 && got > 0) {
        got = object_get_now(g, window, sizeof window);
        if (got == 0) {
            rc = object_get_read(g, window, sizeof window, &got, err);
        }
    }
    object_get_close(g);
    return rc;
}

static struct shard_comparison compare(struct run *r)
{
    struct shard_comparison found;

    assert_int_equal(
        object_compare_shards(r->w->objects, &r->chunk, false, &found, NULL),
        0);
    return found;
}

static void assert_mended(struct run *r)
{
    world_await_repairs(r->w);
    assert_int_equal(compare(r).wrong, 0);
    assert_int_equal(compare(r).unread, 0);
}

static void a_read_that_gave_wrong_bytes_fails_and_its_retry_is_right(
    void **state)
{
    struct world *w = *state;
    struct err err = {{0}};
    struct run r;

    world_open(w, 0);
    r = put_run(w, SEED, 4 * PIECE);
    spoil(&r, 1, 100);
    assert_int_equal(drain(&r, &err), ERR_CORRUPT);
    assert_non_null(strstr(err.text, "a new read will be right"));
    assert_int_equal(compare(&r).wrong, 0);
    assert_int_equal(get(&r, 0, 4 * PIECE), 0);
    assert_int_equal(world_stats(w).shards_wrong, 1);
    free_run(&r);
    world_close(w);
}

static void a_read_goes_on_if_only_its_last_window_is_wrong(void **state)
{
    struct world *w = *state;
    struct run r;

    world_open(w, 0);
    r = put_run(w, SEED, 4 * PIECE);
    spoil(&r, 3, PIECE - 1);
    assert_int_equal(get(&r, 0, 4 * PIECE), 0);
    assert_mended(&r);
    free_run(&r);
    world_close(w);
}

static int refuse_write(void *data, struct drive_file *file,
                        const struct iovec *iov, int count, uint64_t offset,
                        struct err *err)
{
    (void)data;
    (void)file;
    (void)iov;
    (void)count;
    (void)offset;
    return err_set(err, ERR_FULL, "read-only");
}

static void a_retry_is_right_although_the_shard_cannot_be_replaced(void **state)
{
    struct world *w = *state;
    struct run r;

    world_open(w, 0);
    r = put_run(w, SEED, 4 * PIECE);
    spoil(&r, 0, 7);
    world_close(w);
    w->ops[world_drive_of(w, &r.m, 0)].write = refuse_write;
    world_open(w, 0);
    assert_int_equal(drain(&r, NULL), ERR_CORRUPT);
    assert_int_equal(compare(&r).wrong, 1);
    assert_int_equal(drain(&r, NULL), 0);
    assert_int_equal(get(&r, 0, 4 * PIECE), 0);
    assert_int_equal(get(&r, 0, 10), 0);
    manifest_free(&r.m);
    buf_free(&r.bytes);
    world_close(w);
}

static void a_compressed_chunk_is_read_around_a_wrong_shard(void **state)
{
    struct world *w = *state;

    w->how.compress = true;
    world_open(w, 0);
    for (unsigned slot = 0; slot < 4; slot++) {
        struct run r = put_run(w, WORLD_SOFT + slot, MIB);
        assert_int_equal(r.chunk.shape.pieces, 4);
        assert_true(r.chunk.bytes < MIB);
        spoil(&r, slot, 5000);
        assert_int_not_equal(drain(&r, NULL), ERR_UNAVAILABLE);
        assert_int_equal(get(&r, 0, MIB), 0);
        assert_mended(&r);
        free_run(&r);
    }
    world_close(w);
}

static void a_copy_of_a_range_is_checked_before_its_first_byte(void **state)
{
    struct world *w = *state;
    struct object_get *g;
    uint8_t bytes[100];
    size_t got;
    struct run r;

    world_open(w, 0);
    r = put_run(w, SEED, 4 * PIECE);
    spoil(&r, 2, 50);
    assert_int_equal(object_get_open(w->objects, r.bytes.data, r.bytes.len,
                                     2 * PIECE, 200, &g, NULL),
                     0);
    object_get_check_first(g);
    assert_int_equal(object_get_now(g, bytes, sizeof bytes), 0);
    assert_int_equal(object_get_read(g, bytes, sizeof bytes, &got, NULL), 0);
    assert_int_equal(world_compare(SEED, 2 * PIECE, bytes, got), sizeof bytes);
    object_get_close(g);
    assert_mended(&r);
    free_run(&r);
    world_close(w);
}

/* The decoded range is right whichever other shard is wrong. Then the missing
 * shard is rebuilt right, too. */
static void decode_around_each(struct world *w, struct ec_policy policy)
{
    unsigned slots = (unsigned)policy.k + policy.m;

    w->options.policy = policy;
    world_open(w, 0);
    for (unsigned lost = 0; lost < slots; lost++) {
        for (unsigned wrong = 0; wrong < slots; wrong++) {
            struct run r;
            if (wrong == lost) {
                continue;
            }
            r = put_run(w, lost * 100 + wrong, policy.k * PIECE);
            spoil(&r, wrong, 1234);
            world_delete_shard(w, &r.m, lost);
            if (lost < policy.k) {
                assert_int_equal(get(&r, lost * PIECE + 1000, 1000), 0);
            }
            assert_int_equal(
                object_repair_shard(w->objects, &r.chunk, lost, NULL), 0);
            world_await_repairs(w);
            assert_int_equal(compare(&r).wrong & ~(1u << wrong), 0);
            assert_int_equal(compare(&r).unread, 0);
            free_run(&r);
        }
    }
    world_close(w);
}

static void decoding_is_right_beside_any_wrong_shard_of_4_2(void **state)
{
    decode_around_each(*state, rs_4_2);
}

static void decoding_is_right_beside_any_wrong_shard_of_6_2_2(void **state)
{
    decode_around_each(*state, lrc_6_2_2);
}

static void a_rebuild_from_a_local_group_replaces_its_wrong_source(void **state)
{
    struct world *w = *state;
    struct run r;

    w->options.policy = lrc_6_2_2;
    world_open(w, 0);
    r = put_run(w, SEED, 6 * PIECE);
    spoil(&r, 6, 9);
    world_delete_shard(w, &r.m, 0);
    assert_int_equal(object_repair_shard(w->objects, &r.chunk, 0, NULL), 0);
    assert_mended(&r);
    free_run(&r);
    world_close(w);
}

static void too_few_right_shards_give_an_error_and_change_nothing(void **state)
{
    struct world *w = *state;
    struct shard_comparison found;
    struct run r;

    world_open(w, 0);
    r = put_run(w, SEED, 4 * PIECE);
    spoil(&r, 4, 20);
    world_reopen(w, drive_bit(&r, 0) | drive_bit(&r, 1));
    assert_int_not_equal(get(&r, 0, 100), 0);
    assert_int_not_equal(get(&r, 0, 100), WORLD_WRONG);
    assert_int_not_equal(
        object_compare_shards(w->objects, &r.chunk, true, &found, NULL), 0);
    assert_int_equal(world_stats(w).shards_repaired, 0);
    world_reopen(w, 0);
    assert_int_equal(compare(&r).wrong, 1u << 4);
    object_repair_dispute(w->objects, &r.chunk);
    assert_mended(&r);
    free_run(&r);
    world_close(w);
}

static void parity_of_zeros_gives_no_wrong_range(void **state)
{
    struct world *w = *state;
    struct shard_comparison found;
    struct run r;

    w->options.policy = lrc_6_2_2;
    world_open(w, 0);
    r = put_run(w, SEED, 6 * PIECE);
    replace(&r, 8, calloc(1, PIECE), PIECE);
    replace(&r, 9, calloc(1, PIECE), PIECE);
    world_reopen(w, drive_bit(&r, 0) | drive_bit(&r, 1));
    assert_true(get(&r, 10, 100) > 0);
    world_reopen(w, 0);
    assert_int_equal(
        object_compare_shards(w->objects, &r.chunk, true, &found, NULL), 0);
    assert_int_equal(found.wrong, 0x300);
    assert_int_equal(found.written, 0x300);
    world_reopen(w, drive_bit(&r, 0) | drive_bit(&r, 1));
    assert_int_equal(get(&r, 10, 100), 0);
    manifest_free(&r.m);
    buf_free(&r.bytes);
    world_close(w);
}

/* Without a further shard, only the whole chunk can check a window. */
static void at_the_limit_of_its_code_each_chunk_is_read_about_once(void **state)
{
    struct world *w = *state;
    struct run r = {.w = w, .seed = SEED};
    uint64_t before;

    world_open(w, 0);
    assert_int_equal(world_put(w, SEED, 16 * MIB, MIB, &r.bytes, NULL), 0);
    assert_int_equal(manifest_decode(r.bytes.data, r.bytes.len, &r.m, NULL), 0);
    world_reopen(w, drive_bit(&r, 0) | drive_bit(&r, 2));
    before = world_bytes_read();
    assert_int_equal(get(&r, 0, 16 * MIB), 0);
    assert_in_range(world_bytes_read() - before, 16 * MIB, 18 * MIB);
    manifest_free(&r.m);
    buf_free(&r.bytes);
    world_close(w);
}

static void without_spare_memory_a_proved_chunk_is_not_kept(void **state)
{
    struct world *w = *state;
    struct object_bytes half_of_pool;
    uint64_t before;
    struct run r;

    world_open(w, 0);
    r = put_run(w, SEED, 4 * MIB);
    world_reopen(w, drive_bit(&r, 0) | drive_bit(&r, 2));
    assert_true(
        object_bytes_new(w->objects, WORLD_POOL / 2, true, &half_of_pool));
    before = world_bytes_read();
    assert_int_equal(world_get(w, &r.bytes, SEED, 0, 4 * MIB, 256 * KIB, NULL),
                     0);
    /* The proof, two pieces as they are, and two from four shards each. */
    assert_in_range(world_bytes_read() - before, 12 * MIB, 15 * MIB);
    object_bytes_free(w->objects, &half_of_pool);
    manifest_free(&r.m);
    buf_free(&r.bytes);
    world_close(w);
}

static struct object_get *open_range(struct run *r, uint64_t offset,
                                     uint64_t length)
{
    struct object_get *g;

    assert_int_equal(object_get_open(r->w->objects, r->bytes.data, r->bytes.len,
                                     offset, length, &g, NULL),
                     0);
    return g;
}

/* Takes the next @len bytes of @g, which are at @offset in the run. */
static int take(struct run *r, struct object_get *g, uint64_t offset,
                size_t len)
{
    struct object_bytes b;
    int rc = object_get_take(g, len, &b, NULL);

    if (rc == 0) {
        assert_int_equal(b.len, len);
        rc = world_compare(r->seed, offset, b.p, len) == len ? 0 : WORLD_WRONG;
    }
    object_bytes_free(r->w->objects, &b);
    return rc;
}

/* Puts a compressed chunk whose first block is noise. That block is stored as
 * it is, so it has no checksum of its own. */
static struct run put_noise_then_zeros(struct world *w, uint32_t size)
{
    struct run r = {.w = w, .seed = SEED};
    size_t room = object_buffer_bytes(w->objects, size);
    uint8_t *buffer = pool_get_block(w->pool, room, 20000);
    struct object_put *p;

    memset(buffer, 0, size);
    world_fill(SEED, 0, buffer, (size_t)1 << PACK_SHIFT);
    w->how.compress = true;
    p = object_put_open_as(w->objects, &w->how);
    assert_int_equal(object_put_write(p, buffer, size, size, NULL, NULL), 0);
    assert_int_equal(object_put_commit(p, size, &r.bytes, NULL), 0);
    object_put_close(p, 1);
    assert_int_equal(manifest_decode(r.bytes.data, r.bytes.len, &r.m, NULL), 0);
    r.chunk = object_chunk_ref(&r.m, 0);
    assert_int_equal(manifest_shape(&r.m, 0).blocks[0], 1u << PACK_SHIFT);
    return r;
}

static void a_whole_chunk_does_not_vouch_for_an_earlier_window(void **state)
{
    struct world *w = *state;
    struct object_bytes rest;
    struct object_get *g;
    struct run r;

    world_open(w, 0);
    r = put_noise_then_zeros(w, 400 * KIB);
    spoil(&r, 0, 100);
    g = open_range(&r, 0, 400 * KIB);
    /* The rest is one window, and it takes both blocks. */
    assert_int_equal(take(&r, g, 0, 200 * KIB), WORLD_WRONG);
    assert_int_equal(object_get_take(g, 200 * KIB, &rest, NULL), ERR_CORRUPT);
    object_get_close(g);
    free_run(&r);
    world_close(w);
}

static void a_block_that_two_windows_share_is_checked_in_both(void **state)
{
    struct world *w = *state;
    struct object_get *g;
    struct run r;

    world_open(w, 0);
    r = put_noise_then_zeros(w, MIB);
    spoil(&r, 0, WINDOW + 100);
    world_reopen(w, drive_bit(&r, 0));
    g = open_range(&r, 0, MIB);
    assert_int_equal(take(&r, g, 0, WINDOW), 0);
    world_open_drive(w, world_drive_of(w, &r.m, 0));
    /* A smaller window is not the one that was asked for in advance. */
    assert_int_equal(take(&r, g, WINDOW, WINDOW - 1), 0);
    object_get_close(g);
    assert_mended(&r);
    free_run(&r);
    world_close(w);
}

static void a_copy_takes_nothing_from_a_shard_that_its_proof_lacked(
    void **state)
{
    struct world *w = *state;
    struct object_bytes half_of_pool;
    struct object_get *g;
    struct run r;

    world_open(w, 0);
    r = put_run(w, SEED, 4 * PIECE);
    spoil(&r, 0, 150);
    world_reopen(w, drive_bit(&r, 0));
    assert_true(
        object_bytes_new(w->objects, WORLD_POOL / 2, true, &half_of_pool));
    g = open_range(&r, 0, 200);
    object_get_check_first(g);
    assert_int_equal(take(&r, g, 0, 100), 0);
    world_open_drive(w, world_drive_of(w, &r.m, 0));
    assert_int_equal(take(&r, g, 100, 100), 0);
    object_get_close(g);
    object_bytes_free(w->objects, &half_of_pool);
    free_run(&r);
    world_close(w);
}

/* Makes @r the manifest of a small object in its chunk. */
static void cut_slice(struct run *r, uint32_t at, uint32_t len)
{
    uint8_t *bytes = mem_alloc(len);

    world_fill(r->seed, at, bytes, len);
    r->m.slice = (struct manifest_slice){at, len, crc64nvme(0, bytes, len)};
    buf_clear(&r->bytes);
    manifest_encode(&r->m, &r->bytes);
    free(bytes);
}

static int take_slice(struct run *r)
{
    struct object_get *g = open_range(r, 0, r->m.slice.bytes);
    int rc = take(r, g, r->m.slice.at, r->m.slice.bytes);

    object_get_close(g);
    return rc;
}

static void a_decoded_slice_is_checked_by_its_own_checksum(void **state)
{
    struct world *w = *state;
    uint64_t before;
    struct run r;

    world_open(w, 0);
    r = put_run(w, SEED, MIB);
    cut_slice(&r, 1000, 4000);
    world_reopen(w, drive_bit(&r, 0) | drive_bit(&r, 5));
    before = world_bytes_read();
    assert_int_equal(take_slice(&r), 0);
    assert_in_range(world_bytes_read() - before, 4 * 4000, MIB / 2);
    spoil(&r, 4, 2000);
    assert_true(take_slice(&r) > 0);
    world_reopen(w, drive_bit(&r, 0));
    assert_int_equal(take_slice(&r), 0);
    world_reopen(w, 0);
    free_run(&r);
    world_close(w);
}

static bool is_always_wanted(void *arg, uint64_t hi, uint64_t lo)
{
    (void)arg;
    (void)hi;
    (void)lo;
    return true;
}

static void walk(const struct run *r)
{
    object_mend_request(r->w->objects);
    assert_true(object_mend_wanted(r->w->objects));
    assert_int_equal(world_stats(r->w).chunks_lost, 1);
    object_mend_urgent(r->w->objects, r->bytes.data, r->bytes.len, NULL, NULL);
    object_mend_ended(r->w->objects, true);
}

/* A walk over the manifests finds every shard of this chunk in its place. */
static void a_chunk_without_a_right_decoding_stays_lost(void **state)
{
    struct world *w = *state;
    struct run r;

    w->options.is_wanted = is_always_wanted;
    w->options.retry_ms = 1;
    world_open(w, 0);
    r = put_run(w, SEED, 4 * PIECE);
    for (unsigned slot = 0; slot < 3; slot++) {
        spoil(&r, slot, slot);
    }
    assert_int_equal(drain(&r, NULL), ERR_CORRUPT);
    world_await_repairs(w);
    assert_int_equal(world_stats(w).chunks_lost, 1);
    walk(&r);
    world_await_repairs(w);
    assert_int_equal(world_stats(w).chunks_lost, 1);
    assert_int_equal(world_stats(w).repairs_dropped, 0);
    spoil(&r, 0, 0); /* flips the bit back */
    walk(&r);
    assert_mended(&r);
    assert_int_equal(world_stats(w).chunks_lost, 0);
    free_run(&r);
    world_close(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
        TEST(a_read_that_gave_wrong_bytes_fails_and_its_retry_is_right),
        TEST(a_read_goes_on_if_only_its_last_window_is_wrong),
        TEST(a_retry_is_right_although_the_shard_cannot_be_replaced),
        TEST(a_compressed_chunk_is_read_around_a_wrong_shard),
        TEST(a_copy_of_a_range_is_checked_before_its_first_byte),
        TEST(decoding_is_right_beside_any_wrong_shard_of_4_2),
        TEST(decoding_is_right_beside_any_wrong_shard_of_6_2_2),
        TEST(a_rebuild_from_a_local_group_replaces_its_wrong_source),
        TEST(too_few_right_shards_give_an_error_and_change_nothing),
        TEST(parity_of_zeros_gives_no_wrong_range),
        TEST(at_the_limit_of_its_code_each_chunk_is_read_about_once),
        TEST(without_spare_memory_a_proved_chunk_is_not_kept),
        TEST(a_whole_chunk_does_not_vouch_for_an_earlier_window),
        TEST(a_block_that_two_windows_share_is_checked_in_both),
        TEST(a_copy_takes_nothing_from_a_shard_that_its_proof_lacked),
        TEST(a_decoded_slice_is_checked_by_its_own_checksum),
        TEST(a_chunk_without_a_right_decoding_stays_lost),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
