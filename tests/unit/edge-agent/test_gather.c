/* test_gather.c: readings that are gathered into objects.
 *
 * Goal: each acknowledged reading is delivered exactly once, whatever fails; a
 * slow sensor can be stored with few writes. Method: an intake on a disk in
 * memory (tests/lib/spool_world.h) with a fake clock. The test plays the
 * cluster, which stores each id once.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/settings/config.h"
#include "edge-agent/intake/gather.h"
#include "edge-agent/intake/gather_log.h"
#include "edge-agent/intake/intake.h"
#include "edge-agent/intake/intake_keep.h"
#include "edge-agent/spool/spool_lane.h"
#include "fleet/edge_policy.h"

#define FILES 6
#include "tests/lib/spool_world.h"

#define READINGS 20000
#define HOUR_MS 3600000

struct reading {
    bool acknowledged;
    unsigned delivered;
    char person[16]; /* "": nobody */
};

static struct {
    struct sim *sim;
    struct intake *in;
    struct seal_identity owner;
    struct edge_gather rules[2];
    uint64_t max_objects, now_ms;
    struct reading readings[READINGS];
    bool stored[2 * READINGS]; /* by id */
    unsigned count, objects, gathered;
} t;

static uint64_t real_ms(void *data)
{
    (void)data;
    return 1800000000000 + t.now_ms;
}

static uint64_t mono_us(void *data)
{
    (void)data;
    return t.now_ms * 1000;
}

static void start(bool zstd)
{
    static char *members[] = {"person"};
    static const struct config_list revealed = {members, 1};
    struct seal_recipient recipient;
    struct intake_options o = {.recipients = &recipient,
                               .recipient_count = 1,
                               .algorithm = PRIM_CHACHA20_POLY1305,
                               .max_bytes = (FILES - 1) * SPOOL_SEGMENT,
                               .max_objects = t.max_objects};
    struct intake_rules rules = {
        .spool = {.max_bytes = o.max_bytes, .max_objects = o.max_objects},
        .zstd = zstd,
        .revealed = &revealed,
        .gather = t.rules,
        .gather_count = 2,
        .gather_below = "bucket/"};
    struct spool_disk disk = sim_disk(t.sim);

    seal_identity_recipient(&t.owner, &recipient);
    assert_int_equal(intake_new(&disk, &o, &t.in, NULL), 0);
    intake_set_rules(t.in, &rules);
}

static int set_up(void **state)
{
    static const struct clock_ops ops = {.real_ms = real_ms,
                                         .mono_us = mono_us};

    (void)state;
    memset(&t, 0, sizeof t);
    t.now_ms = 1;
    t.max_objects = 100000;
    t.sim = sim_new(1);
    t.sim->garbles = true;
    t.rules[0] = (struct edge_gather){"a/", HOUR_MS, 3, 65536, 0, ""};
    t.rules[1] = (struct edge_gather){"b/", HOUR_MS, 11, 65536, 0, ""};
    seal_identity_new(&t.owner);
    clock_use(&ops);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    intake_free(t.in);
    sim_free(t.sim);
    clock_use(NULL);
    return 0;
}

static void on_done(void *arg, int code, const char *why)
{
    (void)why;
    ((struct reading *)arg)->acknowledged = code == 0;
}

/* Puts an object, and does what the agent's loop does before it waits. */
static void give(const char *key, const char *text, uint64_t mark,
                 struct reading *r)
{
    struct intake_what what = {.key = key,
                               .key_len = strlen(key),
                               .name_len = strlen(key),
                               .mark = mark};
    struct intake_put *p;
    int timeout_ms = -1;

    assert_int_equal(intake_put_open(t.in, &what, &p, NULL), 0);
    assert_int_equal(intake_put_update(p, text, strlen(text), NULL), 0);
    assert_int_equal(intake_put_finish(p, on_done, r, NULL), 0);
    intake_tick(t.in, &timeout_ms);
    intake_commit(t.in);
}

static void give_next(const char *key)
{
    char text[16];

    assert_true(t.count < READINGS);
    snprintf(text, sizeof text, "%u", t.count);
    give(key, text, 0, &t.readings[t.count++]);
}

/* Gives a reading of @person, or of nobody if that is 0. */
static void give_of(unsigned person)
{
    struct reading *r = &t.readings[t.count];
    char text[64];

    assert_true(t.count < READINGS);
    if (person != 0) {
        snprintf(r->person, sizeof r->person, "%u", person);
    }
    snprintf(text, sizeof text, "{\"n\":%u,\"person\":%s}", t.count++,
             person != 0 ? r->person : "null");
    give("bucket/b/x", text, 0, r);
}

static void read_person(uint64_t id, char out[16])
{
    struct spool_object o;
    struct intake_meta m;
    struct buf text = {0};

    assert_int_equal(spool_get(intake_spool(t.in), id, &o, &text, NULL), 0);
    assert_int_equal(intake_meta_read(&o, &m, NULL), 0);
    out[0] = '\0';
    for (size_t i = 0; i < 2 * m.count; i += 2) {
        if (strcmp(m.pairs[i], "person") == 0) {
            snprintf(out, 16, "%s", m.pairs[i + 1]);
        }
    }
    intake_meta_free(&m);
    buf_free(&text);
}

/* Stores an object unless its id is known, and counts its readings. */
static void store(uint64_t id)
{
    struct seal_opener *opener = seal_opener_new(&t.owner, 1);
    static uint8_t text[2 * SEAL_CHUNK];
    struct intake_envelope *e;
    struct buf sealed = {0};
    size_t len, rest;
    unsigned lines = 0;
    uint64_t size;
    char person[16];
    bool more;

    read_person(id, person);
    assert_int_equal(intake_envelope_open(t.in, id, &e, &size, NULL), 0);
    assert_int_equal(intake_envelope_next(e, &sealed, &more, NULL), 0);
    assert_int_equal(
        seal_opener_update(opener, sealed.data, sealed.len, text, &len, NULL),
        0);
    assert_int_equal(seal_opener_final(opener, text + len, &rest, NULL), 0);
    text[len + rest] = '\0';
    for (char *p = (char *)text; (p = strstr(p, "\"value\":")) != NULL;) {
        struct reading *r =
            &t.readings[strtoul(p + strcspn(p, "0123456789"), &p, 10)];
        assert_string_equal(r->person, person);
        r->delivered++;
        lines++;
    }
    t.stored[id] = true;
    t.objects++;
    t.gathered += lines > 1;
    intake_envelope_close(e);
    seal_opener_free(opener);
    buf_free(&sealed);
}

/* Delivers what may go, except for ids up to @after. */
static void deliver_after(uint64_t after)
{
    struct spool *s = intake_spool(t.in);

    if (t.sim->cut || spool_save_shed(s, NULL) != 0) {
        return;
    }
    for (uint64_t id = after; (id = spool_next(s, id)) != 0;) {
        if (!spool_index_get(spool_held(s), id)->withheld) {
            if (!t.stored[id]) {
                store(id);
            }
            spool_drop(s, id, SPOOL_DELIVERED);
        }
    }
}

static void die(bool power_cut)
{
    t.sim->cut = true;
    intake_free(t.in);
    t.sim->cut = false;
    t.sim->cut_at = t.sim->fail_at = -1;
    if (power_cut) {
        sim_power_on(t.sim);
    }
    start(false);
}

static void check_exactly_once(void)
{
    intake_flush(t.in);
    intake_commit(t.in);
    deliver_after(0);
    assert_int_equal(spool_next(intake_spool(t.in), 0), 0);
    for (unsigned i = 0; i < t.count; i++) {
        assert_in_range(t.readings[i].delivered, t.readings[i].acknowledged, 1);
    }
}

/* The oldest object stays for long, as it does with `newest` first. So the
 * cursor's floor stays, too, while the segments of wholes are reused. */
static void each_reading_arrives_once_whatever_fails(void **state)
{
    struct spool_status st;

    (void)state;
    start(false);
    for (int cycle = 1; cycle <= 80; cycle++) {
        uint64_t how = draw(t.sim) % 4;
        t.sim->cut_at = t.sim->calls + 4 + (long)(draw(t.sim) % 70);
        t.sim->fail_at =
            how == 0 ? t.sim->cut_at - (long)(draw(t.sim) % 12) : -1;
        while (!t.sim->cut) {
            give_next(draw(t.sim) % 2 == 0 ? "bucket/a/x" : "bucket/b/x");
            if (draw(t.sim) % 4 == 0) {
                deliver_after(spool_next(intake_spool(t.in), 0));
            }
        }
        die(how != 1);
        deliver_after(cycle % 10 == 0 ? 0 : spool_next(intake_spool(t.in), 0));
    }
    check_exactly_once();
    spool_status(intake_spool(t.in), &st);
    assert_int_equal(st.counters.damaged_objects, 0);
    assert_true(t.gathered > 50);
}

static void replaced_pieces_stay_replaced_when_the_whole_is_gone(void **state)
{
    struct spool *s;

    (void)state;
    start(false);
    s = intake_spool(t.in);
    give_next("bucket/b/x"); /* keeps the first segment in use */
    give_next("bucket/a/x");
    give_next("bucket/a/x");
    assert_int_equal(spool_end_segment(s, NULL), 0);
    give_next("bucket/a/x");
    deliver_after(0);
    assert_int_equal(t.objects, 1);
    assert_int_equal(spool_end_segment(s, NULL), 0);
    give_next("bucket/b/x"); /* overwrites the whole */
    die(true);
    check_exactly_once();
    assert_int_equal(t.objects, 3);
}

static void a_whole_outlives_the_cursor(void **state)
{
    (void)state;
    start(false);
    for (int i = 0; i < 4; i++) {
        give_next("bucket/a/x");
    }
    memset(t.sim->files[FILES - 1].now, 0, FILE_SIZE);
    die(false);
    check_exactly_once();
    assert_int_equal(t.objects, 2);
}

static void a_full_spool_releases_the_pieces(void **state)
{
    (void)state;
    t.max_objects = 3;
    start(false);
    for (int i = 0; i < 4; i++) {
        give_next("bucket/a/x");
        assert_int_equal(t.readings[i].acknowledged, i < 3);
    }
    check_exactly_once();
    assert_int_equal(t.objects, 3);
}

static void without_a_free_lane_readings_go_singly(void **state)
{
    (void)state;
    start(false);
    for (unsigned i = 1; i < SPOOL_LANES; i++) { /* as crashes leave them */
        assert_int_equal(spool_lane_open(intake_spool(t.in)), i);
    }
    give_next("bucket/a/x");
    give_next("bucket/a/x");
    deliver_after(0);
    assert_int_equal(t.objects, 2);
    check_exactly_once();
}

static void a_reading_stays_with_its_subject_whatever_fails(void **state)
{
    (void)state;
    strcpy(t.rules[1].subject, "person");
    start(false);
    for (int cycle = 1; cycle <= 16; cycle++) {
        t.sim->cut_at = t.sim->calls + 4 + (long)(draw(t.sim) % 500);
        t.sim->fail_at =
            cycle % 4 == 0 ? t.sim->cut_at - (long)(draw(t.sim) % 40) : -1;
        while (!t.sim->cut) {
            give_of((unsigned)(draw(t.sim) % (draw(t.sim) % 2 ? 3 : 500)));
        }
        die(true);
        deliver_after(0);
    }
    check_exactly_once();
    assert_true(t.gathered > 16);
}

static void more_subjects_than_groups_take_turns(void **state)
{
    (void)state;
    strcpy(t.rules[1].subject, "person");
    start(false);
    for (int round = 0; round < 3; round++) {
        for (unsigned i = 1; i <= GATHER_GROUPS_MAX + 5; i++) {
            give_of(i);
        }
    }
    check_exactly_once();
    assert_int_equal(t.gathered, GATHER_GROUPS_MAX);
    assert_int_equal(t.objects, GATHER_GROUPS_MAX + 3 * 5);
}

static void rare_subjects_do_not_use_up_the_lanes(void **state)
{
    (void)state;
    strcpy(t.rules[1].subject, "person");
    start(false);
    for (unsigned i = 1; i < SPOOL_LANES + 10; i++) {
        give_of(i);
        intake_flush(t.in); /* and nothing is delivered */
    }
    give_of(1);
    give_of(1);
    check_exactly_once();
    assert_int_equal(t.gathered, 1);
}

static void a_delayed_reading_goes_with_the_next_write(void **state)
{
    int timeout_ms = -1;

    (void)state;
    t.rules[1].commit_delay_ms = 5000;
    start(false);
    give_next("bucket/b/x");
    intake_tick(t.in, &timeout_ms);
    assert_int_equal(timeout_ms, 5000);
    assert_false(t.readings[0].acknowledged);
    t.now_ms += 5000;
    intake_commit(t.in);
    assert_true(t.readings[0].acknowledged);
    give_next("bucket/b/x");
    assert_false(t.readings[1].acknowledged);
    give_next("bucket/a/x");
    assert_true(t.readings[1].acknowledged);
    die(true);
    check_exactly_once();
}

static void add_mark(void *arg, uint64_t mark)
{
    buf_append(arg, &mark, sizeof mark);
}

static void a_whole_has_the_marks_of_its_readings(void **state)
{
    struct buf sent = {0}, kept = {0}, text = {0};
    struct spool_object o;

    (void)state;
    t.rules[1] =
        (struct edge_gather){"b/", HOUR_MS, 1100, 256 << 10, HOUR_MS, ""};
    start(false);
    for (uint64_t i = 0; i < 1100; i++) { /* runs, gaps, and the wrap to 1 */
        uint64_t number = (65000 + (i < 800 ? i : 2 * i)) % 65535 + 1;
        uint64_t mark = number << 32 | (uint32_t)draw(t.sim);
        give("bucket/b/x", "0", mark, &t.readings[0]);
        if (i >= 1100 - INTAKE_MARKS_MAX) {
            add_mark(&sent, mark);
        }
    }
    die(true);
    assert_int_equal(spool_next(intake_spool(t.in), 0), 3);
    assert_int_equal(spool_get(intake_spool(t.in), 3, &o, &text, NULL), 0);
    intake_marks(&o, add_mark, &kept);
    assert_int_equal(kept.len, sent.len);
    assert_memory_equal(kept.data, sent.data, sent.len);
    buf_free(&sent);
    buf_free(&kept);
    buf_free(&text);
}

/* Returns the bytes written for 100 accepted, with MQTT messages of 10 bytes,
 * about one a second. Each object is delivered, and the cursor saved. */
static uint64_t wear(unsigned seconds)
{
    struct spool *s = intake_spool(t.in);
    uint64_t before = spool_flash_bytes(s), second = t.now_ms;

    for (uint64_t i = 1; i <= seconds; i++) {
        char text[16];
        snprintf(text, sizeof text, "{\"t\":2%u.%u}",
                 (unsigned)(draw(t.sim) % 10), (unsigned)(draw(t.sim) % 10));
        t.now_ms = second + 1000 * i + draw(t.sim) % 20;
        give("bucket/a/temp", text,
             (i % 65535 + 1) << 32 | (uint32_t)draw(t.sim), &t.readings[0]);
        spool_drop(s, spool_next(s, 0), SPOOL_DELIVERED);
        assert_int_equal(spool_save(s, NULL), 0);
    }
    return (spool_flash_bytes(s) - before) * 10 / seconds;
}

static void small_readings_write_less_than_twice_their_size(void **state)
{
    uint64_t written;

    (void)state;
    t.rules[0] =
        (struct edge_gather){"a/", 17 * 60000, 1000, 256 << 10, 17 * 60000, ""};
    start(true);
    for (int i = 0; i < 2; i++) { /* a segment's file is zeroed once */
        struct reading r;
        give("bucket/other", "", 0, &r);
        assert_int_equal(spool_end_segment(intake_spool(t.in), NULL), 0);
    }
    written = wear(10000);
    print_message("%u bytes written for 100 accepted\n", (unsigned)written);
    assert_in_range(written, 1, 200);
}

/* Puts the next @count readings as a batch of a log. Returns its id, or 0. */
static uint64_t put_batch(const char *folder, unsigned count)
{
    [[gnu::cleanup(buf_free)]] struct buf text = {}, key = {};

    assert_true(t.count + count <= READINGS);
    for (unsigned i = 0; i < count; i++) {
        buf_printf(&text, "{\"value\":%u}\n", t.count + i);
    }
    buf_printf(&key, "%s%u", folder, t.count);
    const struct intake_what what = {.key = (char *)key.data,
                                     .key_len = key.len,
                                     .size = text.len,
                                     .has_wrapped_lines = true};
    const struct log_batch batch = {
        .folder = folder, .text = text.data, .count = count};

    return gather_log_put(t.in, &what, &batch, nullptr) == 0
               ? intake_last_id(t.in)
               : 0;
}

/* The log goes on after those lines. */
static void pass_lines(unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        t.readings[t.count++].acknowledged = true;
    }
}

static bool commit_batch(const char *folder, unsigned count)
{
    int timeout_ms = -1;

    if (intake_commit_last(t.in, nullptr) != 0) {
        gather_log_withdraw(t.in, folder);
        return false;
    }
    pass_lines(count);
    intake_tick(t.in, &timeout_ms);
    intake_commit(t.in);
    return true;
}

/* As a followed log does, the test reads a batch again unless a start finds its
 * id. */
static void each_log_line_arrives_once_through_cuts(void **state)
{
    (void)state;
    t.rules[0].count = 25;
    start(false);
    for (int cycle = 1; cycle <= 80; cycle++) {
        uint64_t id = 0;
        unsigned count = 0;

        t.sim->cut_at = t.sim->calls + 4 + (long)(draw(t.sim) % 70);
        while (!t.sim->cut) {
            const char *log = draw(t.sim) % 2 ? "bucket/a/x/" : "bucket/a/y/";

            count = 1 + (unsigned)(draw(t.sim) % 9);
            id = put_batch(log, count);
            if (id != 0 && commit_batch(log, count)) {
                id = 0;
                deliver_after(0);
            }
        }
        die(cycle % 4 != 0);
        if (id != 0 && intake_was_stored(t.in, id)) {
            pass_lines(count);
        }
    }
    check_exactly_once();
    assert_in_range(t.objects, 1, t.count / 6);
}

static void a_batch_whose_write_fails_is_in_no_whole(void **state)
{
    (void)state;
    start(false);
    for (int i = 0; i < 4; i++) {
        assert_int_not_equal(put_batch("bucket/b/x/", 2), 0);
        t.sim->fail_at = i == 2 ? t.sim->calls : -1;
        assert_int_equal(commit_batch("bucket/b/x/", 2), i != 2);
    }
    check_exactly_once();
    assert_int_equal(t.count, 6);
}

static void a_log_keeps_to_the_limits_of_its_rule(void **state)
{
    static const struct {
        const char *folder;
        unsigned lines, wait_ms, objects;
    } steps[] = {
        {"bucket/other/", 1, 0, 1}, /* no rule */
        {"bucket/b/x/", 5, 0, 1},   {"bucket/b/x/", 5, 0, 1},
        {"bucket/b/x/", 2, 0, 2}, /* it does not fit beside them */
        {"bucket/b/x/", 9, 0, 3}, /* it fills the object */
        {"bucket/b/x/", 1, 0, 3},   {"bucket/b/y/", 1, HOUR_MS - 1, 3},
        {"bucket/b/y/", 1, 1, 4}, /* The first log has waited enough. */
    };

    (void)state;
    start(false);
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        t.now_ms += steps[i].wait_ms;
        assert_int_not_equal(put_batch(steps[i].folder, steps[i].lines), 0);
        assert_true(commit_batch(steps[i].folder, steps[i].lines));
        deliver_after(0);
        assert_int_equal(t.objects, steps[i].objects);
    }
    give_next("bucket/b/y/reading"); /* It never joins a log's object. */
    check_exactly_once();
    assert_int_equal(t.objects, 6);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(each_reading_arrives_once_whatever_fails),
        TEST(replaced_pieces_stay_replaced_when_the_whole_is_gone),
        TEST(a_whole_outlives_the_cursor),
        TEST(a_full_spool_releases_the_pieces),
        TEST(without_a_free_lane_readings_go_singly),
        TEST(a_reading_stays_with_its_subject_whatever_fails),
        TEST(more_subjects_than_groups_take_turns),
        TEST(rare_subjects_do_not_use_up_the_lanes),
        TEST(a_delayed_reading_goes_with_the_next_write),
        TEST(a_whole_has_the_marks_of_its_readings),
        TEST(small_readings_write_less_than_twice_their_size),
        TEST(each_log_line_arrives_once_through_cuts),
        TEST(a_batch_whose_write_fails_is_in_no_whole),
        TEST(a_log_keeps_to_the_limits_of_its_rule),
    };

    log_set_level(LOG_ERROR);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
