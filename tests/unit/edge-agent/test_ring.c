/* test_ring.c: the ring holds what it has acknowledged, and nothing removed.
 *
 * Method: a disk in memory. One history is played with a power cut, a kill and
 * a passing failure at each of its changes to the disk.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/mem.h"
#include "edge-agent/ring/ring_state.h"
#include "tests/lib/device_clock.h"
#include "tests/lib/golden.h"
#include "tests/lib/ring_memory_disk.h"

#define OBJECTS_MAX 9000
#define MIB (1U << 20)
#define LARGE (RING_RUN + 100) /* from this size on, an object is uploaded */
#define ABSENT 0

static struct memory_disk disk;
static struct ring *ring;
static uint64_t boots;
static size_t count;
static struct object {
    uint64_t id;
    size_t size;
    bool acknowledged;
    unsigned allowed; /* a bit for each state that a start may find */
} objects[OBJECTS_MAX];

static void on_settled(void *arg, uint64_t id, int code, const char *why)
{
    size_t n = count;

    (void)arg;
    (void)why;
    while (objects[--n].id != id) {
    }
    if (code == 0) {
        objects[n].acknowledged = true;
        objects[n].allowed = 1U << RING_KEPT;
    }
}

static void start(void)
{
    const struct ring_disk seam = memory_seam(&disk);
    const struct ring_options options = {.boot = boots, .settled = on_settled};

    assert_int_equal(ring_open(&seam, &options, &ring, NULL), 0);
}

static void set_rules(uint64_t size, uint64_t age_ms)
{
    const struct ring_rule rules[] = {{"", size, age_ms}, {"b/", 3 * LARGE, 0}};

    ring_set_rules(ring, &(struct ring_policy){rules, 2, true, 1, 1});
}

static void kill_ring(void)
{
    disk.read_only = true;
    ring_close(ring);
    ring = NULL;
    disk.read_only = false;
    disk.fail_from = disk.fail_to = 0;
}

static void cut_power(unsigned seed)
{
    kill_ring();
    memory_cut(&disk, seed);
    boots++;
    start();
}

static void begin(uint64_t size)
{
    kill_ring();
    memory_clear(&disk);
    count = boots = 0;
    device_boot(SOME_DATE_MS);
    start();
    ring->next_chunk = RING_ID_MIN / RING_SLOTS;
    set_rules(size, 0);
}

/* It is the object's key, its metadata, and the beginning of its payload. */
static struct ring_name label(size_t n)
{
    struct ring_name name;

    snprintf(name.text, sizeof name.text, "<object %zu>", n);
    return name;
}

static uint8_t *payload_of(size_t n)
{
    uint8_t *p = mem_alloc(objects[n].size);

    memset(p, (int)(n % 64), objects[n].size);
    strcpy((char *)p, label(n).text);
    return p;
}

/* Adds an object that covers the next second. */
static int put_as(size_t size, struct ring_put p)
{
    const struct ring_name name = label(count);
    struct object *o = &objects[count];
    uint8_t *bytes;
    int code = 0;

    *o = (struct object){.size = size,
                         .allowed = 1U << ABSENT | 1U << RING_KEPT};
    bytes = payload_of(count++);
    uptime_ms += 1000;
    p.object.entry.stamp = timebase_now(ring_timebase(ring));
    p.object.entry.stamp.begin_ms -= 1000;
    p.object.begin_inferred = count % 2 == 0;
    p.object.key = name.text;
    p.object.meta = (const uint8_t *)name.text;
    p.object.key_len = p.object.meta_len = (uint16_t)strlen(name.text);
    if (size >= LARGE) {
        code = ring_upload_open(ring, p.object.entry.rule, &p.upload, NULL);
    } else {
        p.payload = bytes;
        p.payload_len = size;
    }
    for (size_t at = 0; code == 0 && size >= LARGE && at < size;
         at += RING_RUN) {
        code =
            ring_upload_write(p.upload, bytes + at,
                              (size_t)smaller_u64(RING_RUN, size - at), NULL);
    }
    if (code == 0) {
        code = ring_put(ring, &p, &o->id, NULL);
    }
    ring_upload_free(p.upload);
    free(bytes);
    return code;
}

static int put(size_t size)
{
    return put_as(size, (struct ring_put){.piece = false});
}

static void store(size_t how_many, size_t size)
{
    for (size_t i = 0; i < how_many; i++) {
        assert_int_equal(put(size), 0);
        ring_commit(ring);
        assert_true(objects[count - 1].acknowledged);
    }
}

static bool change(size_t n, unsigned state)
{
    struct object *o = &objects[n];
    int code = state == ABSENT
                   ? ring_remove(ring, o->id, NULL)
                   : ring_set_state(ring, o->id, state, false, NULL);
    bool done = code == 0 && ring_sync(ring, NULL) == 0 && o->acknowledged;

    o->allowed = (done ? 0 : o->allowed) | 1U << state;
    return done;
}

/* Fails if the ring returns any wrong byte of the object. */
static unsigned state_of(size_t n)
{
    uint8_t *expected = payload_of(n);
    struct buf text = {0}, bytes = {0};
    struct ring_object o = {0};
    uint64_t at = 0;
    int code = ring_get(ring, objects[n].id, &o, &text, NULL);

    for (bool more = true; code == 0 && more;) {
        code = ring_read(ring, objects[n].id, &at, &bytes, &more, NULL);
    }
    if (code == 0) {
        assert_memory_equal(o.key, label(n).text, strlen(label(n).text));
        assert_int_equal(o.begin_inferred, n % 2);
        assert_int_equal(bytes.len, objects[n].size);
        assert_true(memcmp(bytes.data, expected, bytes.len) == 0);
    }
    buf_free(&text);
    buf_free(&bytes);
    free(expected);
    return code == 0 ? o.entry.state : ABSENT;
}

/* It searches the blocks of deleted files too. */
static bool has_trace(size_t n)
{
    const struct ring_name name = label(n);

    for (int i = 1; i <= disk.file_count; i++) {
        const struct buf *b = &disk.files[i].synced;
        if (b->len > 0 &&
            memmem(b->data, b->len, name.text, strlen(name.text)) != NULL) {
            return true;
        }
    }
    return false;
}

static struct ring_usage usage(void)
{
    struct ring_usage u = {0};

    assert_true(ring_usage(ring, 0, &u));
    return u;
}

static void settle_down(void)
{
    uptime_ms += 10000;
    while (ring_tick(ring) == 0) {
    }
}

/* ---- power cuts ---- */

enum { PIECE = 5, WHOLE = 7, CROWDED = 8 }; /* objects of the history */

static void play_history(void)
{
    (void)put(700);
    (void)put(LARGE);
    (void)put(700);
    ring_commit(ring);
    (void)change(0, RING_TRIGGERED);
    (void)put(5000);
    (void)put(LARGE);
    ring_commit(ring);
    (void)change(1, ABSENT);
    (void)change(2, ABSENT);
    (void)change(0, RING_DELIVERED);
    while (count <= WHOLE) {
        (void)put_as(100,
                     (struct ring_put){.group = 9, .piece = count < WHOLE});
        ring_commit(ring);
    }
    ring_release_pieces(ring, 9);
    for (int i = 0; i < 3; i++) {
        (void)put_as(LARGE, (struct ring_put){.object.entry.rule = 1});
        ring_commit(ring);
        if (i > 0 || !change(CROWDED, RING_REQUESTED)) {
            objects[count - 1].allowed |= i < 2 ? 1U << ABSENT : 0;
        }
    }
    boot_date_ms += 3600000; /* A new epoch closes the chunk. */
    (void)put(100);
    ring_commit(ring);
}

static void check_history(void)
{
    bool has_whole = state_of(WHOLE) != ABSENT;
    size_t played = count;

    for (size_t n = 0; n < played; n++) {
        unsigned state = state_of(n);
        bool replaced = has_whole && n >= PIECE && n < WHOLE;
        assert_true(replaced ? state == ABSENT
                             : (objects[n].allowed >> state & 1) != 0);
        if (n < PIECE && state == ABSENT && objects[n].acknowledged) {
            assert_false(has_trace(n));
        }
    }
    if (objects[played - 1].id != 0) {
        assert_int_equal(ring_was_stored(ring, objects[played - 1].id),
                         state_of(played - 1) != ABSENT);
    }
    assert_int_equal(ring_counters(ring).damaged_objects, 0);
    store(1, 100);
    for (size_t n = 0; n < played; n++) {
        assert_true(objects[n].id < objects[played].id);
    }
}

static void no_cut_or_failure_breaks_a_promise(void **state)
{
    enum { CUT, CUT_TWICE, KILL, FAILURE, WAYS };
    bool reached = true;
    unsigned step = 0;

    (void)state;
    for (; reached; step++) {
        unsigned way = step % WAYS;
        begin(64 * MIB);
        disk.fail_from = disk.changes + 1 + step / WAYS;
        disk.fail_to = way == FAILURE ? disk.fail_from : UINT64_MAX;
        play_history();
        reached = disk.changes >= disk.fail_from;
        kill_ring();
        if (way == CUT_TWICE) {
            memory_cut(&disk, ~step);
            disk.fail_from = disk.changes + 1 + step % 29;
            disk.fail_to = UINT64_MAX;
        }
        if (way == CUT_TWICE || way == KILL) {
            start();
        }
        cut_power(step);
        check_history();
    }
    assert_true(step > 100 * WAYS);
    assert_int_equal(state_of(CROWDED + 1), ABSENT);
}

/* ---- space ---- */

static void an_asked_object_outlives_its_neighbours_without_a_copy(void **state)
{
    (void)state;
    begin(4 * MIB);
    store(1, 100);
    store(1, MIB);
    assert_true(change(0, RING_REQUESTED) && change(1, RING_TRIGGERED));
    store(9, MIB);
    assert_true(ring_counters(ring).flash_bytes < 10 * MIB / 100 * 105);
    assert_true(state_of(8) == ABSENT && state_of(9) == RING_KEPT);
    store(100, 60000);
    assert_in_range(memory_used(&disk), 3 * MIB, 4 * MIB + 4 * RING_BLOCK);
    assert_true(state_of(0) == RING_REQUESTED && state_of(1) == RING_TRIGGERED);
}

static void ask(void *arg, const struct ring_entry *e)
{
    const enum ring_state *wanted = arg;

    if (ring_may_ask(ring, e->id, *wanted)) {
        assert_int_equal(ring_set_state(ring, e->id, *wanted, true, NULL), 0);
    }
}

static void asking_for_everything_fills_a_share_and_recording_goes_on(
    void **state)
{
    enum ring_state wanted = RING_TRIGGERED;

    (void)state;
    begin(MIB);
    ring_observe(ring, ask, &wanted);
    store(20, LARGE);
    assert_in_range(usage().asked_bytes, MIB * 4 / 10, MIB / 2);
    wanted = RING_REQUESTED;
    store(20, LARGE);
    store(2, MIB / 2);
    cut_power(1);
    settle_down();
    assert_in_range(usage().asked_bytes, MIB * 8 / 10, MIB * 9 / 10);
    assert_true(state_of(0) == RING_TRIGGERED && state_of(41) == RING_KEPT);
}

static void requests_leave_a_quarter_to_triggers(void **state)
{
    enum ring_state wanted = RING_REQUESTED;

    (void)state;
    begin(2 * MIB);
    ring_observe(ring, ask, &wanted);
    store(30, LARGE);
    wanted = RING_TRIGGERED;
    store(10, LARGE);
    assert_true(usage().triggered_bytes + LARGE >= 2 * MIB / 4);
}

static void a_small_disk_keeps_space_for_others(void **state)
{
    (void)state;
    begin(64 * MIB);
    disk.size = 6 * MIB;
    ring_set_headroom(ring, MIB);
    store(30, MIB / 4);
    assert_in_range(memory_free_bytes(&disk), 2 * MIB, 4 * MIB);
    assert_true(usage().capacity < 4 * MIB);
    disk.size = memory_used(&disk); /* Another program takes the rest. */
    assert_true(change(28, RING_TRIGGERED));
    store(1, MIB / 4);
    disk.size = 1;
    assert_int_equal(put(100), ERR_FULL);
    assert_int_equal(state_of(28), RING_TRIGGERED);
}

static void a_read_only_disk_is_read_and_loses_nothing(void **state)
{
    (void)state;
    begin(MIB);
    store(14, LARGE);
    kill_ring();
    disk.read_only = true;
    start();
    for (int i = 0; i < 20; i++) {
        assert_int_equal(put(LARGE), ERR_READ_ONLY);
    }
    assert_true(usage().objects == 14 && state_of(0) == RING_KEPT);
    disk.read_only = false;
    store(1, LARGE);
}

static void objects_age_by_time_that_has_passed(void **state)
{
    (void)state;
    begin(MIB);
    set_rules(MIB, 60000);
    store(2, 100);
    store(1, LARGE);
    assert_true(change(1, RING_REQUESTED));
    boot_date_ms += SOME_DATE_MS;
    settle_down();
    assert_int_equal(usage().objects, 3);
    uptime_ms += 60000;
    settle_down();
    assert_true(usage().objects == 1 && !has_trace(0));
}

/* Returns its id. Its key has no folder, so all objects are below it. */
static uint64_t store_init(const char *key)
{
    struct ring_put p = {.object = {.entry.is_init = true,
                                    .key = key,
                                    .key_len = (uint16_t)strlen(key)},
                         .payload = "moov",
                         .payload_len = 4};

    p.object.entry.stamp = timebase_now(ring_timebase(ring));
    assert_int_equal(ring_put(ring, &p, &objects[count++].id, NULL), 0);
    ring_commit(ring);
    return objects[count - 1].id;
}

static bool is_held(uint64_t id)
{
    return ring_entry(ring, id, &(struct ring_entry){0}, NULL) == 0;
}

/* Returns the only one that object @n needs, or 0. */
static uint64_t init_of(size_t n)
{
    struct ring_entry e = {0}, init = {0};

    assert_int_equal(ring_entry(ring, objects[n].id, &e, NULL), 0);
    if (ring_next_init(ring, &e, &init)) {
        assert_false(ring_next_init(ring, &e, &init));
    }
    return init.id;
}

static void an_init_segment_stays_as_long_as_its_segments(void **state)
{
    uint64_t first, second;

    (void)state;
    begin(MIB);
    store(1, 100);
    first = store_init("init-1700.mp4");
    assert_int_equal(init_of(0), 0);
    store(40, LARGE);
    cut_power(1);
    store(20, LARGE);
    assert_int_equal(state_of(2), ABSENT);
    assert_int_equal(init_of(count - 1), first);
    second = store_init("init-1800.mp4");
    store(2, LARGE);
    assert_int_equal(init_of(count - 4), first);
    assert_int_equal(init_of(count - 1), second);
    store(40, LARGE);
    assert_true(!is_held(first) && is_held(second));
}

static void an_init_segment_outlasts_a_pause_but_not_its_rule(void **state)
{
    uint64_t init;

    (void)state;
    begin(MIB);
    set_rules(MIB, 60000);
    init = store_init("init.mp4");
    store(2, LARGE);
    uptime_ms += 120000;
    settle_down();
    assert_true(usage().objects == 1 && is_held(init));
    ring_set_rules(ring, &(struct ring_policy){NULL, 0, true, 1, 2});
    settle_down();
    assert_false(ring_in_use(ring));
}

static void init_segments_cannot_crowd_out_the_recording(void **state)
{
    (void)state;
    begin(MIB);
    for (int i = 0; i < 99; i++) {
        char key[32];

        snprintf(key, sizeof key, "init_%d.mp4", i);
        store_init(key);
    }
    store(40, LARGE);
    assert_int_equal(state_of(count - 10), RING_KEPT);
}

static void uploads_run_side_by_side(void **state)
{
    static uint8_t run[RING_RUN];
    struct ring_upload *uploads[3] = {NULL};
    struct buf back = {0};

    (void)state;
    begin(MIB);
    for (uint8_t i = 0; i < 6; i++) {
        run[0] = i;
        assert_true(i >= 3 ||
                    ring_upload_open(ring, 0, &uploads[i], NULL) == 0);
        assert_int_equal(ring_upload_write(uploads[i % 3], run, RING_RUN, NULL),
                         0);
        store(1, LARGE);
    }
    for (uint8_t i = 0; i < 3; i++) {
        assert_int_equal(ring_upload_read(uploads[i], 1, &back, NULL), 0);
        assert_int_equal(back.data[i * RING_RUN], i + 3);
        ring_upload_free(uploads[i]);
    }
    assert_true(memory_used(&disk) < 7 * LARGE && state_of(3) == RING_KEPT);
    buf_free(&back);
}

/* ---- many objects ---- */

static bool overlaps(void *arg, const struct stamp *s)
{
    const struct stamp *period = arg;

    return s->begin_ms <= period->end_ms && s->end_ms >= period->begin_ms;
}

static size_t walk_all(struct ring_walk walk)
{
    struct ring_entry e = {0};
    size_t found = 0;

    for (enum ring_step step;
         (step = ring_next(ring, &walk, &e)) != RING_END;) {
        found += step == RING_FOUND;
    }
    return found;
}

static void rounds_share_a_sync_and_walks_read_only_their_period(void **state)
{
    struct stamp period = {0, 3000500, 3099500};
    uint64_t syncs;

    (void)state;
    begin(64 * MIB);
    store(1, 100);
    syncs = ring_counters(ring).syncs;
    while (count < OBJECTS_MAX) {
        assert_int_equal(put(100), 0);
        if (count % 500 == 0) {
            ring_commit(ring);
            assert_true(count > 500 || ring_counters(ring).syncs == syncs + 1);
        }
    }
    disk.read_bytes = 0;
    cut_power(1);
    assert_int_equal(
        walk_all((struct ring_walk){.wants = overlaps, .arg = &period}), 100);
    assert_int_equal(walk_all((struct ring_walk){.only_asked = true}), 0);
    assert_true(disk.read_bytes < memory_used(&disk) / 2);
    assert_int_equal(walk_all((struct ring_walk){0}), OBJECTS_MAX);
}

/* ---- damage ---- */

static struct ring_name index_name(void)
{
    return ring_index_name(objects[0].id / RING_SLOTS);
}

static void write_sample(void)
{
    begin(MIB);
    store(2, 100);
    store(1, LARGE);
    assert_true(change(0, RING_DELIVERED));
    ring_close(ring);
}

static void a_flipped_bit_costs_at_most_one_object_which_is_counted(
    void **state)
{
    uint64_t all_lost = 0;

    (void)state;
    for (size_t i = 0; i < 240; i++) {
        const size_t blocks[] = {0, 1, 2, 3, 4, 0, 16, 0};
        struct ring_name name = {"state"};
        uint64_t lost = 0;
        write_sample();
        if (i % 8 < 7) {
            name = i % 8 < 5 ? index_name() : ring_object_name(objects[2].id);
        }
        memory_bytes(&disk, name.text)
            ->data[blocks[i % 8] * RING_BLOCK + i / 8 * 7] ^= 4;
        start();
        for (size_t n = 0; n < count; n++) {
            lost += state_of(n) == ABSENT;
        }
        assert_true(lost <= 1 && state_of(0) != RING_KEPT);
        assert_int_equal(ring_counters(ring).damaged_objects, lost);
        assert_int_equal(ring_match(ring, "b/c", 3), 1);
        all_lost += lost;
    }
    assert_true(all_lost > 100);
}

#define PATIENCE_MS 60000

/* The block of the index that holds the first record. */
static bool block_is_bad;
static bool bit_is_wrong;  /* one of that record, but only as it is read */
static bool files_are_bad; /* those of large objects */

static int failing_read(void *data, int file, uint64_t at, void *p, size_t len,
                        struct err *err)
{
    bool is_index = file == memory_name(&disk, index_name().text)->now;
    bool hits =
        is_index && at <= RING_HEADS_BYTES && at + len > RING_HEADS_BYTES;
    int code = memory_read(data, file, at, p, len, err);

    if (hits && bit_is_wrong) {
        ((uint8_t *)p)[RING_HEADS_BYTES - at + 20] ^= 1;
    }
    return (files_are_bad && !is_index) || (block_is_bad && hits)
               ? err_set(err, ERR_IO, "bad block")
               : code;
}

static void start_patiently(void)
{
    struct ring_disk seam = memory_seam(&disk);
    const struct ring_options options = {.patience_ms = PATIENCE_MS,
                                         .settled = on_settled};

    seam.files.read = failing_read;
    assert_int_equal(ring_open(&seam, &options, &ring, NULL), 0);
}

static void an_unreadable_index_is_set_aside_and_read_again(void **state)
{
    (void)state;
    for (int i = 0; i < 4; i++) {
        bool passes = i % 2 == 0,
             *fault = i < 2 ? &block_is_bad : &bit_is_wrong;
        struct ring_walk walk = {0};
        struct ring_entry e = {0};

        begin(MIB);
        store(2, 100);
        i < 2 ? kill_ring() : ring_close(ring);
        *fault = true;
        start_patiently();
        walk.after = objects[0].id;
        assert_int_equal(ring_next(ring, &walk, &e), RING_FAILED);
        assert_int_equal(ring_counters(ring).damaged_objects, 0);
        *fault = !passes;
        uptime_ms += PATIENCE_MS;
        assert_int_equal(state_of(1), RING_KEPT);
        assert_int_equal(state_of(0), passes ? RING_KEPT : ABSENT);
        assert_int_equal(ring_counters(ring).damaged_objects, !passes);
        *fault = false;
    }
    begin(MIB); /* Nothing tells of a record in the last write. */
    store(1, 100);
    kill_ring();
    bit_is_wrong = true;
    start_patiently();
    bit_is_wrong = false;
    assert_int_equal(state_of(0), RING_KEPT);
}

static void short_runs_give_a_record_up_at_their_sixth_failure(void **state)
{
    (void)state;
    write_sample();
    for (int run = 1; run <= 12; run++) {
        bit_is_wrong = run != 6; /* The count begins anew after that run. */
        start_patiently();
        assert_int_equal(state_of(1), run % 6 == 0 ? RING_KEPT : ABSENT);
        assert_int_equal(ring_counters(ring).damaged_objects, run == 12);
        kill_ring();
    }
    bit_is_wrong = false;
}

/* Object 0 is misread. Only if it is asked for does its chunk wait. */
static void a_wrong_bit_makes_no_other_object_give_way(void **state)
{
    (void)state;
    for (size_t asked = 0; asked < 3; asked++) { /* 2: none */
        begin(MIB);
        store(2, 100);
        store(12, LARGE);
        assert_true(asked == 2 || change(asked, RING_REQUESTED));
        ring_close(ring);
        bit_is_wrong = true;
        start_patiently();
        store(5, LARGE);
        bit_is_wrong = false;
        assert_true(asked == 2 || state_of(asked) == RING_REQUESTED);
        for (size_t n = 10; asked > 0 && n < count; n++) {
            assert_int_equal(state_of(n), RING_KEPT);
        }
    }
}

static void a_removal_overwrites_no_neighbour_that_is_misread(void **state)
{
    (void)state;
    write_sample();
    start_patiently();
    assert_int_equal(state_of(0), RING_DELIVERED);
    bit_is_wrong = true;
    assert_true(change(1, ABSENT));
    bit_is_wrong = false;
    assert_true(state_of(0) == RING_DELIVERED && !has_trace(1));
}

static void a_wrong_checksum_costs_an_object_only_if_it_stays(void **state)
{
    struct ring_object o;
    struct buf text = {0};

    (void)state;
    write_sample();
    block_is_bad = false;
    start_patiently();
    for (int stays = 0; stays < 2; stays++) {
        uint8_t *byte = memory_bytes(&disk, index_name().text)->data +
                        RING_HEADS_BYTES + 20;

        assert_int_equal(ring_get(ring, objects[0].id, &o, &text, NULL), 0);
        *byte ^= 1;
        assert_int_equal(ring_get(ring, objects[0].id, &o, &text, NULL),
                         ERR_CORRUPT);
        assert_int_equal(ring_counters(ring).damaged_objects, 0);
        *byte ^= !stays;
        uptime_ms += PATIENCE_MS;
    }
    assert_int_equal(ring_get(ring, objects[0].id, &o, &text, NULL),
                     ERR_CORRUPT);
    assert_int_equal(ring_counters(ring).damaged_objects, 1);
    buf_free(&text);
}

/* Reads two objects of one chunk, and returns the count of damaged ones. */
static uint64_t read_both_after(int64_t ms)
{
    uptime_ms += ms;
    assert_true(state_of(0) == ABSENT && state_of(1) == ABSENT);
    return ring_counters(ring).damaged_objects;
}

static void start_with_two_large_objects(void)
{
    block_is_bad = files_are_bad = false;
    begin(MIB);
    store(2, LARGE);
    ring_close(ring);
    start_patiently();
    assert_int_equal(state_of(0), RING_KEPT);
}

static void damaged_neighbours_each_have_their_own_patience(void **state)
{
    (void)state;
    start_with_two_large_objects();
    for (size_t n = 0; n < 2; n++) {
        struct buf *file =
            memory_bytes(&disk, ring_object_name(objects[n].id).text);

        file->data[file->len - 20] ^= 1;
    }
    assert_int_equal(read_both_after(0), 0);
    assert_int_equal(read_both_after(PATIENCE_MS - 1), 0);
    assert_int_equal(read_both_after(1), 2);
}

static void an_unreadable_object_goes_only_from_a_disk_that_works(void **state)
{
    (void)state;
    start_with_two_large_objects();
    files_are_bad = disk.read_only = true;
    assert_int_equal(read_both_after(0), 0);
    assert_int_equal(read_both_after(PATIENCE_MS), 0);
    disk.read_only = false;
    assert_int_equal(read_both_after(0), 0);
    assert_int_equal(read_both_after(PATIENCE_MS), 2);
    files_are_bad = false;
}

static void large_objects_survive_a_lost_index_and_manifest(void **state)
{
    struct ring_entry e = {0};

    (void)state;
    write_sample();
    memory_name(&disk, index_name().text)->now = 0;
    memory_name(&disk, "state")->now = 0;
    start();
    set_rules(MIB, 0);
    settle_down();
    cut_power(1);
    assert_int_equal(state_of(2), RING_KEPT);
    assert_int_equal(ring_counters(ring).damaged_objects, 1);
    assert_int_equal(ring_entry(ring, objects[2].id, &e, NULL), 0);
    assert_int_equal(timebase_date(ring_timebase(ring), &e.stamp).certainty,
                     TIME_UNKNOWN);
}

static void recording_goes_on_after_somebody_deletes_all_files(void **state)
{
    (void)state;
    begin(MIB);
    store(10, LARGE);
    assert_true(change(0, RING_TRIGGERED));
    for (int i = 0; i < disk.name_count; i++) {
        disk.names[i].now = 0;
    }
    assert_int_equal(put(LARGE), ERR_NOT_FOUND);
    store(20, LARGE);
    assert_true(state_of(0) == ABSENT &&
                ring_counters(ring).damaged_objects > 0);
    cut_power(1);
    assert_true(usage().objects == 14 && !usage().ended);
}

static void the_format_is_that_of_the_golden_file(void **state)
{
    struct buf all = {0};

    (void)state;
    write_sample();
    for (int i = 0; i < disk.name_count; i++) {
        const struct buf *b = &disk.files[disk.names[i].now].now;
        if (b->len > 0) {
            buf_printf(&all, "%s %zu\n", disk.names[i].text, b->len);
            buf_append(&all, b->data, b->len);
        }
    }
    start();
    assert_golden("tests/golden/ring-v1.bin", &all);
    buf_free(&all);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_cut_or_failure_breaks_a_promise),
        cmocka_unit_test(
            an_asked_object_outlives_its_neighbours_without_a_copy),
        cmocka_unit_test(
            asking_for_everything_fills_a_share_and_recording_goes_on),
        cmocka_unit_test(requests_leave_a_quarter_to_triggers),
        cmocka_unit_test(a_small_disk_keeps_space_for_others),
        cmocka_unit_test(a_read_only_disk_is_read_and_loses_nothing),
        cmocka_unit_test(objects_age_by_time_that_has_passed),
        cmocka_unit_test(an_init_segment_stays_as_long_as_its_segments),
        cmocka_unit_test(an_init_segment_outlasts_a_pause_but_not_its_rule),
        cmocka_unit_test(init_segments_cannot_crowd_out_the_recording),
        cmocka_unit_test(uploads_run_side_by_side),
        cmocka_unit_test(rounds_share_a_sync_and_walks_read_only_their_period),
        cmocka_unit_test(
            a_flipped_bit_costs_at_most_one_object_which_is_counted),
        cmocka_unit_test(an_unreadable_index_is_set_aside_and_read_again),
        cmocka_unit_test(a_removal_overwrites_no_neighbour_that_is_misread),
        cmocka_unit_test(short_runs_give_a_record_up_at_their_sixth_failure),
        cmocka_unit_test(a_wrong_bit_makes_no_other_object_give_way),
        cmocka_unit_test(a_wrong_checksum_costs_an_object_only_if_it_stays),
        cmocka_unit_test(damaged_neighbours_each_have_their_own_patience),
        cmocka_unit_test(an_unreadable_object_goes_only_from_a_disk_that_works),
        cmocka_unit_test(large_objects_survive_a_lost_index_and_manifest),
        cmocka_unit_test(recording_goes_on_after_somebody_deletes_all_files),
        cmocka_unit_test(the_format_is_that_of_the_golden_file),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
