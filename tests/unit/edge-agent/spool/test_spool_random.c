/* Goal: whatever happens to a full spool, an object is shed only to free its
 * segment, and no store ends with an older version after a newer one.
 *
 * Method: seeded histories on the disk in memory. They mix readings and clips
 * of a few keys and classes with deliveries, kills, power cuts, a read-only
 * disk, and read errors that pass.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/log.h"
#include "edge-agent/spool/spool_doubt.h"
#include "tests/lib/spool_world.h"
#include "tests/lib/sweep.h"

constexpr unsigned KEYS = 24;
constexpr unsigned STEPS = 400;
constexpr unsigned SEGMENTS = 4;
constexpr size_t PART = 60000;

static struct history {
    uint64_t seed, now_ms;
    struct sim *sim;
    struct spool *spool;
    struct spool_options options;
    int bad_file; /* or -1 */
    uint64_t bad_from, bad_to;
    unsigned bad_readings;
    uint8_t coming;        /* the class of the object that is put */
    bool shed_in[FILES];   /* the segments that it has cost readings in */
    uint64_t stored[KEYS]; /* the id that the store has for each key */
    uint64_t received[STEPS * 4];
    size_t received_count;
    unsigned sheds;
} h;

#define EXPECT(condition)                                          \
    do {                                                           \
        if (!(condition)) {                                        \
            fail_msg("seed %u: %s", (unsigned)h.seed, #condition); \
        }                                                          \
    } while (0)

static unsigned below(unsigned end)
{
    return (unsigned)(draw(h.sim) >> 20) % end;
}

static int failing_read(void *data, int file, uint64_t at, void *p, size_t len,
                        struct err *err)
{
    return file == h.bad_file && at < h.bad_to && at + len > h.bad_from
               ? err_set(err, ERR_IO, "bad block")
               : sim_read(data, file, at, p, len, err);
}

static void on_shed(void *, const struct spool_object *o, const char *)
{
    const struct index_entry *e = spool_index_get(spool_held(h.spool), o->id);

    EXPECT(e->class_id <= h.coming);
    h.shed_in[e->slot] |= !e->parts;
    h.sheds++;
}

/* A fault passes before it has cost an object. */
static void count_reading(void)
{
    if (++h.bad_readings >= 3) {
        h.bad_file = -1;
    }
}

static void start(void)
{
    struct spool_disk disk = sim_disk(h.sim);

    disk.read = failing_read;
    count_reading();
    spool_close(h.spool);
    EXPECT(spool_open(&disk, &h.options, &h.spool, nullptr) == 0);
    (void)spool_doubt_tick(h.spool, h.now_ms);
}

static void tick(void)
{
    count_reading();
    h.now_ms += SPOOL_AGAIN_MS;
    (void)spool_doubt_tick(h.spool, h.now_ms);
}

static void break_a_file(void)
{
    static const int files[] = {0, 1, 2, 3, FILES - 1, FILES, FILES + 1};
    bool whole = below(2) == 0;

    h.bad_file = files[below(7)];
    h.bad_from = whole ? 0 : below(3) * SPOOL_BLOCK;
    h.bad_to = whole ? FILE_SIZE : h.bad_from + SPOOL_BLOCK;
    h.bad_readings = 0;
}

static void put_clip(const struct spool_object *o, unsigned parts)
{
    struct spool_upload u = {0};
    uint64_t id;
    uint8_t *p;
    int code = spool_reserve(h.spool, &u, parts * PART, o->class_id, nullptr);

    while (code == 0 && u.count < parts &&
           (code = spool_part_begin(h.spool, &u, PART, o->class_id, &p,
                                    nullptr)) == 0) {
        memset(p, 1, PART);
        spool_part_end(h.spool, &u);
    }
    if (code != 0 || spool_finish(h.spool, &u, o, &id, nullptr) != 0) {
        spool_abort(h.spool, &u);
    }
}

static uint64_t sequence_of(unsigned slot)
{
    struct spool_head head = {0};

    (void)spool_head_read(h.sim->files[slot].now, &head, nullptr);
    return head.sequence;
}

static void put_any(void)
{
    const char key = (char)below(KEYS);
    const struct spool_object o = {.kind = SPOOL_OBJECT,
                                   .class_id = (uint8_t)(below(3) * 4),
                                   .key = &key,
                                   .key_len = 1};
    size_t size = below(2) == 0 ? 100 : PART;
    uint64_t before[FILES], id;
    const struct index_entry *e;
    uint32_t step = 0;
    uint8_t *p;

    for (unsigned i = 0; i < FILES; i++) {
        before[i] = sequence_of(i);
        h.shed_in[i] = false;
    }
    h.coming = o.class_id;
    if (below(8) == 0) {
        put_clip(&o, 2 + below(10));
    } else if (spool_begin(h.spool, 1, 0, size, o.class_id, &p, nullptr) == 0) {
        memset(p, 1, size);
        spool_end(h.spool, &o, &id);
    }
    (void)spool_commit(h.spool, nullptr);
    while ((e = spool_index_walk(spool_held(h.spool), &step)) != nullptr) {
        EXPECT(!h.shed_in[e->slot] || sequence_of(e->slot) != before[e->slot]);
    }
}

static void receive(unsigned key, uint64_t id)
{
    if (!h.options.stores_repeats) {
        for (size_t i = 0; i < h.received_count; i++) {
            if (h.received[i] == id) {
                return;
            }
        }
        EXPECT(id > h.stored[key]);
        h.received[h.received_count++] = id;
    }
    EXPECT(id >= h.stored[key]);
    h.stored[key] = id;
}

/* Sends @id as the plan of deliveries would. */
static void send(uint64_t id, bool is_answered)
{
    [[gnu::cleanup(buf_free)]] struct buf text = {0};
    struct spool_index *held = spool_held(h.spool);
    const struct index_entry *e = spool_index_get(held, id);
    struct spool_object o;

    if (e == nullptr || e->stranded ||
        spool_index_find_sendable(held, e->hash, id) != nullptr ||
        spool_get_checked(h.spool, id, &o, &text, nullptr) != 0 ||
        spool_save_shed(h.spool, nullptr) != 0 ||
        !spool_note_sending(h.spool, &id, 1, true)) {
        return;
    }
    receive((unsigned)o.key[0], id);
    if (is_answered) {
        spool_drop(h.spool, id, SPOOL_DELIVERED);
    }
}

static void send_some(unsigned percent)
{
    for (uint64_t id = 0; (id = spool_next(h.spool, id)) != 0;) {
        if (below(100) < percent) {
            send(id, percent == 100 || below(10) > 0);
        }
    }
}

static void take_step(void)
{
    unsigned n = below(100);

    if (n < 78) {
        put_any();
    } else if (n < 83) {
        send_some(below(60));
    } else if (n < 86) {
        (void)spool_save(h.spool, nullptr);
    } else if (n < 89) {
        tick();
    } else if (n < 92) {
        h.sim->read_only = !h.sim->read_only && below(2) == 0;
    } else if (n < 96 && h.bad_file < 0) {
        break_a_file();
        start();
        send_some(below(100));
    } else if (n < 99) {
        start();
    } else {
        h.sim->cut_at = h.sim->calls + below(6);
        put_any();
        sim_power_on(h.sim);
        start();
    }
}

static void play(uint64_t seed, bool stores_repeats)
{
    h = (struct history){.seed = seed,
                         .now_ms = 1,
                         .sim = sim_new(seed),
                         .bad_file = -1,
                         .options = {.max_bytes = SEGMENTS * SPOOL_SEGMENT,
                                     .max_objects = 100000,
                                     .when_full = SPOOL_LOWEST,
                                     .stores_repeats = stores_repeats,
                                     .shed = on_shed}};
    start();
    for (unsigned i = 0; i < STEPS; i++) {
        take_step();
    }
    h.bad_file = -1;
    h.sim->read_only = false;
    start();
    send_some(100);
    spool_close(h.spool);
    sim_free(h.sim);
}

static void play_all(bool stores_repeats)
{
    unsigned sheds = 0;

    for (uint64_t seed = 1; seed <= 40; seed += sweep_step(7)) {
        play(seed, stores_repeats);
        sheds += h.sheds;
    }
    assert_true(sheds > 0);
}

static void with_a_cluster(void **)
{
    play_all(false);
}

static void with_another_s3_store(void **)
{
    play_all(true);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(with_a_cluster),
        cmocka_unit_test(with_another_s3_store),
    };

    log_set_level(LOG_ERROR);
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
