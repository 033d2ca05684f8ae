/* test_object_get.c: reading ranges of runs.
 *
 * Goal: any m drives lost, hung or damaged, every range reads byte for byte
 * (P3); no wrong byte is ever given (P5); what is found bad is rebuilt; with
 * more than m gone the error says so in time; no late answer writes into
 * memory that the caller has taken back.
 * Method: six fake disks; every pair of them is lost, hung or damaged; ranges
 * at random against bytes from a seed; each window is freed at once, for ASan.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "crypto/digest.h"
#include "object/object_move.h"
#include "tests/lib/object_world.h"
#include "tests/lib/sweep.h"

static const uint64_t sizes[] = {1,       4095, 65536,   65537,       200000,
                                 MIB - 1, MIB,  MIB + 1, 2 * MIB + 77};
#define SIZES (sizeof sizes / sizeof sizes[0])

static int setup(void **state)
{
    *state = world_new((struct ec_policy){.k = 4, .m = 2});
    return 0;
}

static int teardown(void **state)
{
    world_free(*state);
    return 0;
}

static void readers_that_stall_leave_half_the_pool_to_uploads(void **state)
{
    struct world *w = *state;
    struct object_bytes held[WORLD_POOL / MIB];

    world_open(w, 0);
    for (size_t i = 0; i < WORLD_POOL / MIB; i++) {
        assert_true(object_bytes_new(w->objects, MIB, false, &held[i]));
    }
    assert_int_equal(pool_used(w->pool), WORLD_POOL / 2);
    for (size_t i = 0; i < WORLD_POOL / MIB; i++) {
        object_bytes_free(w->objects, &held[i]);
    }
    assert_true(object_bytes_new(w->objects, MIB, true, &held[0]));
    object_bytes_free(w->objects, &held[0]);
    world_close(w);
}

static void put_all(struct world *w, struct buf *manifests)
{
    for (uint64_t i = 0; i < SIZES; i++) {
        assert_int_equal(
            world_put(w, i, sizes[i], 8 * MIB, &manifests[i], NULL), 0);
    }
}

static void free_all(struct buf *manifests)
{
    for (uint64_t i = 0; i < SIZES; i++) {
        buf_free(&manifests[i]);
    }
}

static void every_pair_of_drives_may_be_lost(void **state)
{
    struct world *w = *state;
    struct buf manifests[SIZES] = {{0}};

    world_open(w, 0);
    put_all(w, manifests);
    for (unsigned a = 0; a < WORLD_DRIVES; a++) {
        for (unsigned b = a; b < WORLD_DRIVES; b += sweep_step(3)) {
            world_reopen(w, 1u << a | 1u << b);
            for (uint64_t i = 0; i < SIZES; i++) {
                assert_int_equal(world_get_all(w, &manifests[i], i, NULL), 0);
            }
        }
    }
    world_close(w);
    free_all(manifests);
}

static void other_policies_lose_m_drives_too(void **state)
{
    static const struct ec_policy policies[] = {
        {.k = 1, .m = 2}, {.k = 2, .m = 2}, {.k = 3, .m = 3}, {.k = 5, .m = 1},
        {.k = 2, .m = 4}, {.k = 1, .m = 0}, {.k = 6, .m = 0}};
    struct world *w = *state;

    for (size_t p = 0; p < sizeof policies / sizeof policies[0]; p++) {
        struct buf manifests[SIZES] = {{0}};
        w->options.policy = policies[p];
        world_open(w, 0);
        put_all(w, manifests);
        for (unsigned first = 0; first < WORLD_DRIVES; first += sweep_step(5)) {
            uint32_t lost = 0;
            for (unsigned i = 0; i < policies[p].m; i++) {
                lost |= 1u << (first + i * 5) % WORLD_DRIVES;
            }
            world_reopen(w, lost);
            for (uint64_t i = 0; i < SIZES; i++) {
                assert_int_equal(world_get_all(w, &manifests[i], i, NULL), 0);
            }
        }
        world_close(w);
        free_all(manifests);
    }
}

static void more_than_m_lost_is_said_and_nothing_wrong_is_read(void **state)
{
    struct world *w = *state;
    struct buf manifests[SIZES] = {{0}};
    struct err err = {{0}};

    world_open(w, 0);
    put_all(w, manifests);
    world_reopen(w, 0x2a);
    for (uint64_t i = 0; i < SIZES; i++) {
        int rc = world_get_all(w, &manifests[i], i, &err);
        assert_true(rc == 0 || rc == ERR_UNAVAILABLE);
        if (sizes[i] > 262144) {
            assert_int_equal(rc, ERR_UNAVAILABLE);
            assert_non_null(strstr(err.text, "3 of the 4 required"));
        }
    }
    world_close(w);
    free_all(manifests);
}

static uint64_t random_below(uint64_t *seed, uint64_t n)
{
    *seed = *seed * 6364136223846793005u + 1442695040888963407u;
    return (*seed >> 33) % n;
}

/* A drive may hold anything; a short chunk has fewer shards than its policy. */
static void only_shards_that_the_code_has_are_looked_for_elsewhere(void **state)
{
    struct world *w = *state;
    struct buf manifest = {0};
    struct manifest m;

    world_open(w, 0);
    assert_int_equal(world_put(w, 1, MIB, MIB, &manifest, NULL), 0);
    assert_int_equal(manifest_decode(manifest.data, manifest.len, &m, NULL), 0);
    assert_int_equal(
        shard_put_wait(w->stores[0], manifest_shard(&m, 0, 6), "no", 2, NULL),
        0);
    for (unsigned slot = 0; slot < 3; slot++) {
        world_delete_shard(w, &m, slot);
    }
    assert_int_equal(world_get_all(w, &manifest, 1, NULL), ERR_UNAVAILABLE);
    manifest_free(&m);
    buf_free(&manifest);
    world_close(w);
}

static bool goes_on(void *arg, uint64_t bytes)
{
    (void)arg;
    (void)bytes;
    return true;
}

struct reader {
    struct world *w;
    const struct buf *manifest;
    int rc;
};

static void *run_reader(void *arg)
{
    struct reader *r = arg;

    r->rc = world_get_all(r->w, r->manifest, 1, NULL);
    return NULL;
}

static uint64_t bytes_read_of(uint16_t drive)
{
    uint64_t bytes;

    pthread_mutex_lock(&world_reads.mutex);
    bytes = world_reads.bytes[drive];
    pthread_mutex_unlock(&world_reads.mutex);
    return bytes;
}

/* Its old drive says no, and when there is nothing else left to ask the layout
 * has it on the new one, which was never asked. */
static void a_shard_that_moves_during_the_read_is_found(void **state)
{
    struct world *w = *state;
    struct buf manifest = {0};
    struct reader r = {.w = w, .manifest = &manifest};
    struct object_copied copied;
    struct manifest m;
    pthread_t thread;
    uint16_t home, other, last;
    uint64_t before;

    world_open(w, 0);
    assert_int_equal(world_put(w, 1, MIB, MIB, &manifest, NULL), 0);
    assert_int_equal(manifest_decode(manifest.data, manifest.len, &m, NULL), 0);
    home = world_drive_of(w, &m, 0);
    other = world_drive_of(w, &m, 1);
    last = world_drive_of(w, &m, 5);
    assert_int_equal(object_copy_slot(w->objects, m.group, 0, home, other,
                                      goes_on, NULL, &copied, NULL),
                     0);
    world_delete_shard(w, &m, 0);
    world_delete_shard(w, &m, 4);
    world_damage(w, last, manifest_shard(&m, 0, 5), 1000);
    before = bytes_read_of(last);
    world_hold_reads(1u << last);
    assert_int_equal(pthread_create(&thread, NULL, run_reader, &r), 0);
    while (bytes_read_of(last) == before) {
        clock_sleep_ms(1);
    }
    w->groups[m.group].slots[0] = other;
    assert_int_equal(
        object_store_set_groups(w->objects, w->groups, WORLD_GROUPS, NULL), 0);
    world_hold_reads(0);
    pthread_join(thread, NULL);
    assert_int_equal(r.rc, 0);
    manifest_free(&m);
    buf_free(&manifest);
    world_close(w);
}

static void ranges_are_what_was_put(void **state)
{
    static const uint32_t lost[] = {0, 0x01, 0x24};
    struct world *w = *state;
    struct buf manifest = {0};
    uint64_t size = 5 * MIB + 12345, seed = 7;

    world_open(w, 0);
    assert_int_equal(world_put(w, 3, size, 2 * MIB - 5000, &manifest, NULL), 0);
    for (size_t l = 0; l < 3; l++) {
        world_reopen(w, lost[l]);
        for (int i = 0; i < 250; i += sweep_step(5)) {
            uint64_t offset = random_below(&seed, size);
            uint64_t left = size - offset;
            uint64_t length = 1 + random_below(&seed, i % 2 ? 5000 : left);
            size_t window = 1 + random_below(&seed, 700000);
            length = length < left ? length : left;
            if (length / window > 200) {
                window = length / 200;
            }
            assert_int_equal(
                world_get(w, &manifest, 3, offset, length, window, NULL), 0);
        }
    }
    world_close(w);
    buf_free(&manifest);
}

static void a_reader_may_change_its_mind_about_windows(void **state)
{
    struct world *w = *state;
    struct buf manifest = {0};
    struct object_get *g;
    uint8_t *bytes = malloc(MIB);
    uint64_t at = 0, seed = 3;
    size_t got = 1;

    world_open(w, 0);
    assert_int_equal(world_put(w, 4, 3 * MIB, MIB, &manifest, NULL), 0);
    assert_int_equal(object_get_open(w->objects, manifest.data, manifest.len, 0,
                                     3 * MIB, &g, NULL),
                     0);
    while (got > 0) {
        size_t max = 1 + random_below(&seed, 100000);
        uint8_t *exact = malloc(max);
        assert_int_equal(object_get_read(g, exact, max, &got, NULL), 0);
        assert_true(got <= max);
        assert_int_equal(world_compare(4, at, exact, got), got);
        at += got;
        free(exact);
    }
    assert_int_equal(at, 3 * MIB);
    assert_int_equal(object_get_read(g, bytes, 10, &got, NULL), 0);
    assert_int_equal(got, 0);
    object_get_close(g);
    /* Closed in the middle: what was asked ahead is dropped. */
    assert_int_equal(object_get_open(w->objects, manifest.data, manifest.len, 0,
                                     3 * MIB, &g, NULL),
                     0);
    assert_int_equal(object_get_read(g, bytes, 1000, &got, NULL), 0);
    object_get_close(g);
    object_get_close(NULL);
    free(bytes);
    buf_free(&manifest);
    world_close(w);
}

/* What is given is the caller's, also when pieces had to be made up for. */
static void bytes_that_are_taken_stay_as_they_are(void **state)
{
    struct world *w = *state;
    struct buf manifest = {0};

    world_open(w, 0);
    assert_int_equal(world_put(w, 9, 3 * MIB, MIB, &manifest, NULL), 0);
    for (int lost = 0; lost < 3; lost++) { /* none, a drive hangs, two do */
        struct object_bytes taken[64] = {{0}};
        struct object_get *g;
        uint64_t at = 0;
        size_t n = 0;
        if (lost > 0) {
            fake_disk_hang(w->disks[lost], true);
        }
        assert_int_equal(object_get_open(w->objects, manifest.data,
                                         manifest.len, 0, 3 * MIB, &g, NULL),
                         0);
        do {
            assert_in_range(n, 0, 63);
            assert_int_equal(object_get_take(g, 300000, &taken[n], NULL), 0);
        } while (taken[n++].len > 0);
        object_get_close(g);
        for (size_t i = 0; i < n; i++) {
            assert_int_equal(world_compare(9, at, taken[i].p, taken[i].len),
                             taken[i].len);
            at += taken[i].len;
            object_bytes_free(w->objects, &taken[i]);
            assert_null(taken[i].p);
        }
        assert_int_equal(at, 3 * MIB);
    }
    for (int i = 1; i < 3; i++) {
        fake_disk_hang(w->disks[i], false);
    }
    assert_true(world_pool_empties(w));
    buf_free(&manifest);
    world_close(w);
}

/* Read a range as the gateway does, at once for as long as that goes; gives how
 * many bytes came so. */
static uint64_t get_now(struct world *w, const struct buf *manifest,
                        uint64_t seed, uint64_t offset, uint64_t length,
                        size_t window)
{
    uint64_t at = offset, now = 0;
    struct object_get *g;
    size_t n;

    assert_int_equal(object_get_open(w->objects, manifest->data, manifest->len,
                                     offset, length, &g, NULL),
                     0);
    do {
        uint8_t *bytes = malloc(window);
        assert_non_null(bytes);
        n = object_get_now(g, bytes, window);
        now += n;
        if (n == 0) {
            assert_int_equal(object_get_read(g, bytes, window, &n, NULL), 0);
        }
        assert_int_equal(world_compare(seed, at, bytes, n), n);
        at += n;
        free(bytes);
    } while (n > 0);
    assert_int_equal(at, offset + length);
    object_get_close(g);
    return now;
}

static void have_all_in_memory(struct world *w)
{
    for (unsigned i = 0; i < WORLD_DRIVES; i++) {
        w->ops[i].read_now = fake_disk_read_now;
    }
}

static void what_is_in_memory_comes_at_once(void **state)
{
    static const size_t windows[] = {1000, 65536, 100000, MIB};
    struct buf manifests[SIZES] = {{0}};
    struct world *w = *state;
    uint64_t seed = 3;

    have_all_in_memory(w);
    world_open(w, 0);
    put_all(w, manifests);
    for (uint64_t i = 0; i < SIZES; i++) {
        assert_int_equal(world_get_all(w, &manifests[i], i, NULL), 0);
        for (int turn = 0; turn < 40; turn++) {
            uint64_t offset = turn == 0 ? 0 : random_below(&seed, sizes[i]);
            uint64_t length = turn == 0
                                  ? sizes[i]
                                  : random_below(&seed, sizes[i] - offset + 1);
            assert_int_equal(
                get_now(w, &manifests[i], i, offset, length, windows[turn % 4]),
                length);
        }
    }
    free_all(manifests);
    world_close(w);
}

/* A slice of a chunk is read alone, and never another's bytes for it. */
static void a_slice_in_memory_comes_at_once(void **state)
{
    enum { AT = 40000, BYTES = 70000 };
    struct world *w = *state;
    struct buf whole = {0}, slice = {0};
    uint8_t *bytes = mem_alloc(BYTES);
    struct object_get *g;
    struct manifest m;

    have_all_in_memory(w);
    world_open(w, 0);
    assert_int_equal(world_put(w, 1, 300000, MIB, &whole, NULL), 0);
    assert_int_equal(world_get_all(w, &whole, 1, NULL), 0);
    assert_int_equal(manifest_decode(whole.data, whole.len, &m, NULL), 0);
    world_fill(1, AT, bytes, BYTES);
    for (unsigned wrong = 0; wrong < 2; wrong++) {
        m.slice = (struct manifest_slice){AT + wrong, BYTES,
                                          crc64nvme(0, bytes, BYTES)};
        buf_clear(&slice);
        manifest_encode(&m, &slice);
        assert_int_equal(object_get_open(w->objects, slice.data, slice.len, 0,
                                         BYTES, &g, NULL),
                         0);
        assert_int_equal(object_get_now(g, bytes, BYTES), wrong ? 0 : BYTES);
        assert_true(wrong || world_compare(1, AT, bytes, BYTES) == BYTES);
        object_get_close(g);
    }
    manifest_free(&m);
    buf_free(&whole);
    buf_free(&slice);
    free(bytes);
    world_close(w);
}

/* The first wrong block ends it, and is made anew like any other. */
static void what_is_in_memory_and_wrong_is_not_given(void **state)
{
    struct world *w = *state;
    struct manifest m;

    have_all_in_memory(w);
    world_open(w, 0);
    for (uint64_t round = 0; round < 24; round++) {
        struct buf manifest = {0};
        uint64_t size = sizes[4 + round % (SIZES - 4)];
        unsigned slot = (unsigned)round % 4;
        assert_int_equal(world_put(w, round, size, 8 * MIB, &manifest, NULL),
                         0);
        assert_int_equal(world_get_all(w, &manifest, round, NULL), 0);
        assert_int_equal(manifest_decode(manifest.data, manifest.len, &m, NULL),
                         0);
        world_damage(w, world_drive_of(w, &m, slot),
                     manifest_shard(&m, 0, slot), (uint32_t)(round * 1000));
        assert_true(get_now(w, &manifest, round, 0, size,
                            round % 2 ? 8 * MIB : 65536) < size);
        assert_true(world_heals(w, &manifest));
        manifest_free(&m);
        buf_free(&manifest);
    }
    world_close(w);
}

static void bad_manifests_and_ranges_are_refused(void **state)
{
    struct world *w = *state;
    struct buf manifest = {0};
    struct object_get *g = NULL;
    struct err err = {{0}};

    world_open(w, 0);
    assert_int_equal(world_put(w, 1, 1000, MIB, &manifest, NULL), 0);
    assert_int_equal(object_get_open(w->objects, manifest.data,
                                     manifest.len - 1, 0, 1, &g, &err),
                     ERR_CORRUPT);
    assert_int_equal(object_get_open(w->objects, manifest.data, manifest.len,
                                     999, 2, &g, &err),
                     ERR_RANGE);
    assert_int_equal(object_get_open(w->objects, manifest.data, manifest.len,
                                     UINT64_MAX, 2, &g, &err),
                     ERR_RANGE);
    assert_null(g);
    assert_int_equal(world_get(w, &manifest, 1, 1000, 0, 10, NULL), 0);
    manifest.data[4] = 0xff; /* a group that is not there */
    /* Its shards are on no drive that the layout names, and are found. */
    assert_int_equal(world_get(w, &manifest, 1, 0, 1000, 1000, NULL), 0);
    manifest.data[12] ^= 1; /* of another run, then */
    assert_int_equal(world_get(w, &manifest, 1, 0, 1000, 1000, &err),
                     ERR_UNAVAILABLE);
    buf_free(&manifest);
    world_close(w);
}

static void a_chunk_that_does_not_match_its_checksum_is_refused(void **state)
{
    struct world *w = *state;
    struct buf manifest = {0};
    struct object_get *g;
    struct err err = {{0}};
    uint8_t *bytes = mem_alloc(MIB);

    have_all_in_memory(w);
    world_open(w, 0);
    assert_int_equal(world_put(w, 1, 300000, MIB, &manifest, NULL), 0);
    manifest.data[28 + 4] ^= 1;
    assert_int_equal(world_get(w, &manifest, 1, 0, 300000, MIB, &err),
                     ERR_CORRUPT);
    assert_non_null(strstr(err.text, "CRC64NVME"));
    assert_int_equal(object_get_open(w->objects, manifest.data, manifest.len, 0,
                                     300000, &g, NULL),
                     0);
    assert_int_equal(object_get_now(g, bytes, MIB), 0);
    object_get_close(g);
    free(bytes);
    buf_free(&manifest);
    world_close(w);
}

/* Read a slice of @bytes from @skip on, and compare. */
static int read_slice(struct world *w, const struct buf *manifest,
                      const uint8_t *bytes, uint32_t skip, uint32_t len)
{
    struct object_bytes out;
    struct object_get *g;
    size_t got = 1;
    int rc = object_get_open(w->objects, manifest->data, manifest->len, skip,
                             len - skip, &g, NULL);

    if (rc != 0) {
        return rc;
    }
    while (rc == 0 && got > 0) {
        rc = object_get_take(g, 30000, &out, NULL);
        got = out.len;
        if (rc == 0) {
            assert_memory_equal(out.p, bytes + skip, out.len);
            skip += (uint32_t)out.len;
            object_bytes_free(w->objects, &out);
        }
    }
    object_get_close(g);
    assert_int_equal(skip == len, rc == 0);
    return rc;
}

/* @bytes is what the chunk of @m gives. */
static void read_slices(struct world *w, struct manifest *m,
                        const uint8_t *bytes, uint64_t *seed)
{
    for (int i = 0; i < 20; i++) {
        uint32_t at = (uint32_t)random_below(seed, MIB - 1);
        uint32_t len = 1 + (uint32_t)random_below(seed, 70000);
        struct buf b = {0};
        len = len < MIB - at ? len : (uint32_t)MIB - at;
        m->slice =
            (struct manifest_slice){at, len, crc64nvme(0, bytes + at, len)};
        manifest_encode(m, &b);
        assert_int_equal(read_slice(w, &b, bytes + at, 0, len), 0);
        assert_int_equal(read_slice(w, &b, bytes + at, len / 2, len), 0);
        assert_int_equal(read_slice(w, &b, bytes + at, 0, len + 1), ERR_RANGE);
        b.data[36] ^= 1; /* of another body, then */
        assert_int_equal(read_slice(w, &b, bytes + at, 0, len), ERR_CORRUPT);
        buf_free(&b);
    }
}

static void slices_are_read_by_range_whatever_is_lost(void **state)
{
    static const uint32_t lost[] = {0, 0x03, 0x28};
    struct world *w = *state;
    uint8_t *bytes = malloc(MIB);
    uint64_t seed = 5;

    for (uint64_t soft = 0; soft <= WORLD_SOFT; soft += WORLD_SOFT) {
        struct buf manifest = {0};
        struct manifest m;
        w->how.compress = soft > 0;
        world_open(w, 0);
        assert_int_equal(world_put(w, soft, MIB, MIB, &manifest, NULL), 0);
        assert_int_equal(manifest_decode(manifest.data, manifest.len, &m, NULL),
                         0);
        assert_int_equal(m.shift > 0, soft > 0);
        world_fill(soft, 0, bytes, MIB);
        for (size_t l = 0; l < 3; l++) {
            world_reopen(w, lost[l]);
            read_slices(w, &m, bytes, &seed);
        }
        manifest_free(&m);
        buf_free(&manifest);
        world_close(w);
    }
    free(bytes);
}

static void damage_on_any_two_drives_is_read_around_and_mended(void **state)
{
    struct world *w = *state;

    world_open(w, 0);
    for (uint64_t round = 0; round < 15; round++) {
        struct buf manifest = {0};
        struct manifest m;
        uint64_t size = sizes[4 + round % (SIZES - 4)];
        assert_int_equal(world_put(w, round, size, 8 * MIB, &manifest, NULL),
                         0);
        assert_int_equal(manifest_decode(manifest.data, manifest.len, &m, NULL),
                         0);
        for (unsigned i = 0; i < 2; i++) { /* slots 0..3, and a neighbour */
            unsigned slot = (unsigned)(round + i * (1 + round % 3)) % 4;
            world_damage(w, world_drive_of(w, &m, slot),
                         manifest_shard(&m, 0, slot), (uint32_t)(round * 1000));
        }
        assert_int_equal(world_get_all(w, &manifest, round, NULL), 0);
        assert_true(world_heals(w, &manifest));
        /* What is whole is not written again. */
        assert_true(world_stats(w).shards_repaired <= 2 * (round + 1));
        assert_int_equal(world_get_all(w, &manifest, round, NULL), 0);
        manifest_free(&m);
        buf_free(&manifest);
    }
    assert_true(world_stats(w).reads_degraded > 0);
    world_close(w);
}

static void bytes_flipped_at_random_never_come_out(void **state)
{
    struct world *w = *state;
    struct buf manifest = {0};
    struct manifest m;
    uint64_t seed = 11, size = 4 * MIB + 1;
    unsigned good = 0;

    world_open(w, 0);
    assert_int_equal(world_put(w, 5, size, MIB, &manifest, NULL), 0);
    assert_int_equal(manifest_decode(manifest.data, manifest.len, &m, NULL), 0);
    for (int i = 0; i < 3000; i++) { /* more and more, on all drives */
        char name[16];
        uint16_t drive = (uint16_t)random_below(&seed, 6);
        snprintf(name, sizeof name, "%08x.seg",
                 (unsigned)random_below(&seed, 2));
        fake_disk_flip(w->disks[drive], name,
                       random_below(&seed, w->segment_bytes));
        if (i % 30 == 0) {
            int rc = world_get_all(w, &manifest, 5, NULL);
            assert_true(rc == 0 || rc == ERR_UNAVAILABLE || rc == ERR_TIMEOUT);
            good += rc == 0;
        }
    }
    assert_true(good > 0);
    manifest_free(&m);
    buf_free(&manifest);
    world_close(w);
}

static void get_each(struct world *w, struct buf *manifests)
{
    for (uint64_t i = 0; i < SIZES; i++) {
        assert_int_equal(world_get_all(w, &manifests[i], i, NULL), 0);
    }
}

static void hung_drives_cost_a_moment_and_no_memory(void **state)
{
    struct world *w = *state;
    struct buf manifests[SIZES] = {{0}};

    w->options.hedge_ms = 300;
    world_open(w, 0);
    put_all(w, manifests);
    for (unsigned a = 0; a < 4; a += 2) {
        uint64_t hedged = world_stats(w).reads_hedged;
        size_t held;
        world_hold_reads(1u << a | 1u << (a + 1));
        get_each(w, manifests);
        assert_true(world_stats(w).reads_hedged > hedged);
        do { /* until both are known to hang: each was asked, 2 s ago */
            clock_sleep_ms(2100);
            held = pool_used(w->pool);
            hedged = world_stats(w).reads_hedged;
            get_each(w, manifests);
        } while (pool_used(w->pool) != held ||
                 world_stats(w).reads_hedged != hedged);
        for (int round = 0; round < 10; round++) {
            get_each(w, manifests);
        }
        /* None waited for them, none left memory with them. */
        assert_int_equal(world_stats(w).reads_hedged, hedged);
        for (int i = 0; i < 500 && pool_used(w->pool) != held; i++) {
            clock_sleep_ms(10); /* what was dropped still comes */
        }
        assert_int_equal(pool_used(w->pool), held);
        world_hold_reads(0);
        assert_true(world_pool_empties(w));
    }
    world_close(w);
    free_all(manifests);
}

/* All drives are slow at once, as when the machine has too much to do: more
 * reads would not help. Gives how many clients at once read other shards, once
 * @until have. */
static uint64_t hedged_when_all_are_slow(struct world *w, uint64_t until)
{
    enum { CLIENTS = 12 };
    struct buf manifest = {0};
    struct reader all[CLIENTS];
    pthread_t threads[CLIENTS];
    uint64_t hedged;

    w->options.hedge_ms = 20;
    world_open(w, 0);
    assert_int_equal(world_put(w, 1, MIB, MIB, &manifest, NULL), 0);
    world_hold_reads(0x3f);
    for (int i = 0; i < CLIENTS; i++) {
        all[i] = (struct reader){.w = w, .manifest = &manifest};
        assert_int_equal(pthread_create(&threads[i], NULL, run_reader, &all[i]),
                         0);
    }
    while (world_stats(w).reads_hedged < until) {
        clock_sleep_ms(1);
    }
    clock_sleep_ms(100); /* time to make the mistake */
    hedged = world_stats(w).reads_hedged;
    world_hold_reads(0);
    for (int i = 0; i < CLIENTS; i++) {
        pthread_join(threads[i], NULL);
        assert_int_equal(all[i].rc, 0);
    }
    assert_true(world_pool_empties(w));
    buf_free(&manifest);
    world_close(w);
    return hedged;
}

static void few_reads_at_a_time_make_up_for_slow_drives(void **state)
{
    struct world *w = *state;

    w->options.get_timeout_ms = 3600000;
    assert_int_equal(hedged_when_all_are_slow(w, 4), 4);
}

static void no_read_waits_long_for_its_turn(void **state)
{
    assert_int_equal(hedged_when_all_are_slow(*state, 12), 12);
}

static void too_many_hung_drives_are_an_error_in_time(void **state)
{
    struct world *w = *state;
    struct buf manifest = {0};
    struct err err = {{0}};
    uint64_t start;

    w->options.hedge_ms = 100;
    w->options.get_timeout_ms = 2000;
    world_open(w, 0);
    assert_int_equal(world_put(w, 1, MIB, MIB, &manifest, NULL), 0);
    world_hold_reads(0x07);
    start = clock_mono_ms();
    assert_int_equal(world_get_all(w, &manifest, 1, &err), ERR_TIMEOUT);
    assert_true(clock_mono_ms() - start >= 2000);
    assert_non_null(strstr(err.text, "of the 4 required shards can be read"));
    world_hold_reads(0);
    assert_int_equal(world_get_all(w, &manifest, 1, NULL), 0);
    buf_free(&manifest);
    world_close(w);
}

static void a_slow_drive_is_heard_when_all_others_fail(void **state)
{
    struct world *w = *state;
    struct buf manifest = {0};
    struct manifest m;
    struct shard_key key;

    w->options.hedge_ms = 10;
    world_open(w, 0);
    assert_int_equal(world_put(w, 1, 60000, MIB, &manifest, NULL), 0);
    assert_int_equal(manifest_decode(manifest.data, manifest.len, &m, NULL), 0);
    for (unsigned slot = 4; slot < 6; slot++) {
        key = manifest_shard(&m, 0, slot);
        assert_int_equal(shard_delete_wait(
                             w->stores[world_drive_of(w, &m, slot)], key, NULL),
                         0);
    }
    w->options.get_timeout_ms = 1500;
    world_reopen(w, 0);
    /* Known as hung after a while, and still the only one that has it. */
    world_hold_reads(1u << world_drive_of(w, &m, 0));
    assert_int_equal(world_get_all(w, &manifest, 1, NULL), ERR_TIMEOUT);
    clock_sleep_ms(2100);
    assert_int_equal(world_get_all(w, &manifest, 1, NULL), ERR_TIMEOUT);
    world_hold_reads(0);
    assert_int_equal(world_get_all(w, &manifest, 1, NULL), 0);
    manifest_free(&m);
    buf_free(&manifest);
    world_close(w);
}

struct client {
    struct world *w;
    uint64_t number;
    const char *failed;
};

static void *run_client(void *arg)
{
    struct client *c = arg;
    uint64_t seed = c->number * 77 + 1;

    for (int i = 0; i < 25 && c->failed == NULL; i++) {
        struct buf manifest = {0};
        uint64_t bytes_seed = c->number * 1000 + (uint64_t)i;
        uint64_t size = 1 + random_below(&seed, 600000);
        if (world_put(c->w, bytes_seed, size, 256 * KIB, &manifest, NULL) !=
            0) {
            c->failed = "put";
        } else if (world_get_all(c->w, &manifest, bytes_seed, NULL) != 0) {
            c->failed = "get";
        } else if (object_delete(c->w->objects, manifest.data, manifest.len,
                                 NULL) != 0) {
            c->failed = "delete";
        }
        buf_free(&manifest);
    }
    return NULL;
}

static void clients_at_once_with_a_drive_that_comes_and_goes(void **state)
{
    struct world *w = *state;
    struct client clients[6];
    pthread_t threads[6];

    world_open(w, 0);
    for (unsigned i = 0; i < 6; i++) {
        clients[i] = (struct client){.w = w, .number = i};
        assert_int_equal(
            pthread_create(&threads[i], NULL, run_client, &clients[i]), 0);
    }
    for (int i = 0; i < 3; i++) {
        fake_disk_fail(w->disks[3], 0, ERR_IO, true);
        clock_sleep_ms(150);
        fake_disk_fail(w->disks[3], -1, 0, false);
        clock_sleep_ms(150);
    }
    for (unsigned i = 0; i < 6; i++) {
        pthread_join(threads[i], NULL);
        assert_null(clients[i].failed);
    }
    world_close(w);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(every_pair_of_drives_may_be_lost),
        TEST(other_policies_lose_m_drives_too),
        TEST(more_than_m_lost_is_said_and_nothing_wrong_is_read),
        TEST(only_shards_that_the_code_has_are_looked_for_elsewhere),
        TEST(a_shard_that_moves_during_the_read_is_found),
        TEST(readers_that_stall_leave_half_the_pool_to_uploads),
        TEST(ranges_are_what_was_put),
        TEST(a_reader_may_change_its_mind_about_windows),
        TEST(bytes_that_are_taken_stay_as_they_are),
        TEST(what_is_in_memory_comes_at_once),
        TEST(a_slice_in_memory_comes_at_once),
        TEST(what_is_in_memory_and_wrong_is_not_given),
        TEST(bad_manifests_and_ranges_are_refused),
        TEST(a_chunk_that_does_not_match_its_checksum_is_refused),
        TEST(slices_are_read_by_range_whatever_is_lost),
        TEST(damage_on_any_two_drives_is_read_around_and_mended),
        TEST(bytes_flipped_at_random_never_come_out),
        TEST(hung_drives_cost_a_moment_and_no_memory),
        TEST(few_reads_at_a_time_make_up_for_slow_drives),
        TEST(no_read_waits_long_for_its_turn),
        TEST(too_many_hung_drives_are_an_error_in_time),
        TEST(a_slow_drive_is_heard_when_all_others_fail),
        TEST(clients_at_once_with_a_drive_that_comes_and_goes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
