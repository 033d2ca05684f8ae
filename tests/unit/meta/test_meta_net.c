/* Goal: three members keep one catalogue: what any of them acknowledges, all of
 * them show from then on (P2), with a majority and not without, and a new
 * leader takes over when one is lost, losing nothing.
 * Method: three catalogues in one process over real TLS on loopback.
 */
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/check.h"
#include "base/files/fs.h"
#include "base/threads/latch.h"
#include "meta/format.h"
#include "meta/tables/registry/command_cluster.h"
#include "tests/lib/link_proxy.h"
#include "tests/lib/member_world.h"
#include "tests/lib/system_clock.h"

/* A leader needs only a majority: member @id may hear of it later. */
static void await_known_leader(struct world *w, uint32_t id)
{
    for (int i = 0; i < 3000; i++) {
        struct meta_stats s;
        meta_stats(w->members[id].meta, &s);
        if (s.leader_server != 0) {
            return;
        }
        clock_sleep_ms(10);
    }
    fail_msg("member %u knows no leader", id);
}

static int setup(void **state)
{
    return make_world(state, (struct meta_options){0});
}

/* Whose logs keep next to nothing. */
static int setup_short(void **state)
{
    return make_world(state, (struct meta_options){.snapshot_entries = 10,
                                                   .trailing_entries = 3,
                                                   .kept_bytes = 1});
}

/* ... unless a member needs it. */
static int setup_keeping(void **state)
{
    return make_world(state, (struct meta_options){.snapshot_entries = 10,
                                                   .trailing_entries = 3});
}

static int setup_few_bytes(void **state)
{
    return make_world(state, (struct meta_options){.snapshot_entries = 10,
                                                   .trailing_bytes = 2 * MIB,
                                                   .kept_bytes = 6 * MIB});
}

static void any_member_writes_and_all_read_it_at_once(void **state)
{
    struct world *w = *state;
    char name[32];

    for (int i = 0; i < 60; i++) {
        uint32_t by = 1 + (uint32_t)i % MEMBERS;
        snprintf(name, sizeof name, "bucket-%d", i);
        must_make(w, by, name);
        for (uint32_t on = 1; on <= MEMBERS; on++) {
            assert_int_equal(see_bucket(w, on, name), 0);
        }
    }
    /* A condition is judged the same through each of them. */
    for (uint32_t by = 1; by <= MEMBERS; by++) {
        assert_int_equal(make_bucket(w, by, "bucket-7", NULL),
                         ERR_BUCKET_EXISTS);
    }
}

struct outcome {
    struct latch latch;
    const char *failure;
};

static void note_outcome(void *arg, const char *failure)
{
    struct outcome *o = arg;

    o->failure = failure;
    latch_signal(&o->latch);
}

/* Returns the failure of an asynchronous barrier on member @id, or NULL. */
static const char *barrier_then(struct world *w, uint32_t id)
{
    struct outcome o;

    latch_init(&o.latch);
    meta_barrier_then(w->members[id].meta, note_outcome, &o);
    assert_true(latch_wait(&o.latch, 1, UINT32_MAX));
    latch_close(&o.latch);
    return o.failure;
}

static int see_bucket_locally(struct world *w, uint32_t id, const char *name)
{
    int rc;

    meta_skip_barriers(true);
    rc = see_bucket(w, id, name);
    meta_skip_barriers(false);
    return rc;
}

static void after_a_barrier_the_local_copy_has_every_write(void **state)
{
    struct world *w = *state;
    char name[32];

    for (int i = 0; i < 60; i++) {
        snprintf(name, sizeof name, "bucket-%d", i);
        must_make(w, 1 + (uint32_t)i % MEMBERS, name);
        for (uint32_t on = 1; on <= MEMBERS; on++) {
            assert_null(barrier_then(w, on));
            assert_int_equal(see_bucket_locally(w, on, name), 0);
        }
    }
}

static void a_proposer_that_needs_the_local_copy_finds_it_there(void **state)
{
    const struct meta_content empty = {0};
    struct world *w = *state;
    char key[32];

    must_make(w, 1, "b");
    for (uint32_t i = 0; i < 60; i++) {
        struct meta_proposal p = {.needs_local_copy = true};
        uint32_t by = 1 + i % MEMBERS;
        struct meta_object found = {0};
        struct buf command = {0};
        int rc;

        snprintf(key, sizeof key, "key-%u", i);
        COMMAND(&command, OBJECT_PUT, .bucket = bytes_of("b"),
                .key = bytes_of(key), .content = command_content(&empty),
                .etag = bytes_of("e"), .attrs = bytes_of(""), .time_ms = 100);
        ask(w, by, &command, &p);
        meta_skip_barriers(true);
        rc =
            meta_object_get(w->members[by].meta, "b", key, false, &found, NULL);
        meta_skip_barriers(false);
        assert_int_equal(rc, 0);
        meta_object_free(&found);
        buf_free(&command);
    }
}

static void any_member_is_told_the_version_that_it_made(void **state)
{
    static const uint8_t enabled = META_VERSIONING_ENABLED;
    static const char *const keys[] = {"k", "none"};
    struct world *w = *state;
    struct meta_content empty = {.size_bytes = 0};
    struct command_more more = {.version = META_VERSION_CURRENT};
    uint8_t codes[META_DELETE_MAX];
    struct meta_proposal p = {.codes = codes};
    struct buf b = {0};
    uint64_t last = 0;

    must_make(w, 1, "versions");
    COMMAND(&b, BUCKET_CONFIG, .bucket = bytes_of("versions"),
            .kind = META_CONFIG_VERSIONING, .value = bytes_at(&enabled, 1));
    ask(w, 1, &b, &p);
    assert_int_equal(p.version, 0);
    for (uint32_t by = 1; by <= MEMBERS; by++) {
        COMMAND(&b, OBJECT_PUT, .bucket = bytes_of("versions"),
                .key = bytes_of("k"), .content = command_content(&empty),
                .etag = bytes_of("e"), .time_ms = 5);
        ask(w, by, &b, &p);
        assert_true(p.version > last);
        last = p.version;
        more.version = last;
        COMMAND(&b, OBJECT_DELETE, .bucket = bytes_of("versions"),
                .key = bytes_of("k"), .time_ms = 6);
        command_add_more(&b, 0, &more);
        ask(w, by, &b, &p);
        assert_int_equal(p.version, last);
        encode_objects_delete(&b, "versions", keys, NULL, 2, 7);
        ask(w, by, &b, &p);
        assert_true(p.version > last);
        assert_int_equal(codes[0], META_CODE_MADE_MARKER);
        assert_int_equal(codes[1], META_CODE_MADE_MARKER);
    }
    buf_free(&b);
}

static void a_lost_leader_is_followed_by_another(void **state)
{
    struct world *w = *state;
    char name[32];

    for (int round = 0; round < 3; round++) {
        uint32_t old = await_leader(w);
        uint32_t by = old % MEMBERS + 1;
        snprintf(name, sizeof name, "before-%d", round);
        must_make(w, by, name);
        stop(w, old);
        snprintf(name, sizeof name, "after-%d", round);
        must_make(w, by, name);
        assert_int_not_equal(await_leader(w), old);
        start(w, old);
        for (int r = 0; r <= round; r++) {
            for (uint32_t on = 1; on <= MEMBERS; on++) {
                int rc = ERR_UNAVAILABLE;
                snprintf(name, sizeof name, "after-%d", r);
                for (int i = 0; i < 20 && rc == ERR_UNAVAILABLE; i++) {
                    rc = see_bucket(w, on, name);
                }
                assert_int_equal(rc, 0);
                snprintf(name, sizeof name, "before-%d", r);
                assert_int_equal(see_bucket(w, on, name), 0);
            }
        }
    }
}

static void without_a_majority_nothing_is_read_or_written(void **state)
{
    struct world *w = *state;
    struct err err = {{0}};
    uint32_t left;

    must_make(w, 1, "kept");
    left = await_leader(w);
    stop(w, left % MEMBERS + 1);
    stop(w, (left + 1) % MEMBERS + 1);
    assert_int_equal(see_bucket(w, left, "kept"), ERR_UNAVAILABLE);
    assert_non_null(barrier_then(w, left));
    assert_int_equal(see_bucket_locally(w, left, "kept"), 0);
    assert_int_not_equal(make_bucket(w, left, "lost", &err), 0);
    assert_true(err.text[0] != '\0');
    start(w, left % MEMBERS + 1);
    await_leader(w);
    must_make(w, left, "again");
    assert_int_equal(see_bucket(w, left, "kept"), 0);
}

static void members_are_shown_with_their_roles(void **state)
{
    struct world *w = *state;
    struct meta_member members[META_MEMBERS_MAX];
    uint32_t l = await_leader(w);

    assert_int_equal(meta_members(w->members[l].meta, members), MEMBERS);
    for (int i = 0; i < MEMBERS; i++) {
        assert_int_equal(members[i].role, META_VOTER);
    }
    assert_int_equal(meta_member_change(w->members[l % MEMBERS + 1].meta, 2, "",
                                        META_SPARE, false, NULL),
                     ERR_UNAVAILABLE); /* not the leader */
}

static void a_leader_gives_its_lead_away_and_nothing_is_lost(void **state)
{
    struct world *w = *state;
    char name[32];

    for (int round = 0; round < 4; round++) {
        uint32_t l = await_leader(w), to = l % MEMBERS + 1;
        struct meta_stats s;
        uint64_t term;
        bool given = false;
        snprintf(name, sizeof name, "before-%d", round);
        must_make(w, l, name);
        meta_stats(w->members[l].meta, &s);
        term = s.term;
        for (int i = 0; i < 20 && !given; i++) { /* it may have to catch up */
            given = meta_give_lead(w->members[l].meta, to);
        }
        assert_true(given);
        meta_stats(w->members[l].meta, &s);
        assert_false(s.leader && s.term == term); /* not only at a tick */
        assert_true(meta_give_lead(w->members[l].meta, to)); /* not ours */
        await_leader(w);
        await_known_leader(w, l);
        for (uint32_t on = 1; on <= MEMBERS; on++) {
            assert_int_equal(see_bucket(w, on, name), 0);
        }
        snprintf(name, sizeof name, "after-%d", round);
        must_make(w, l, name);
    }
}

static void who_cannot_take_the_lead_does_not_get_it(void **state)
{
    struct world *w = *state;
    uint32_t l = await_leader(w), to = l % MEMBERS + 1;
    struct meta_stats before, after;
    bool given;

    stop(w, to);
    do { /* a member that has lost an election has nothing to give */
        l = await_leader(w);
        meta_stats(w->members[l].meta, &before);
        given = meta_give_lead(w->members[l].meta, to) ||
                meta_give_lead(w->members[l].meta, 17);
        meta_stats(w->members[l].meta, &after);
    } while (!before.leader || !after.leader || before.term != after.term);
    assert_false(given);
    must_make(w, l, "goes-on");
    assert_int_equal(see_bucket(w, l, "goes-on"), 0);
}

static void a_member_that_lags_takes_a_copy(void **state)
{
    struct world *w = *state;
    char name[32];

    for (int round = 0; round < 3; round++) {
        uint32_t away = 1 + (uint32_t)round % MEMBERS;
        uint32_t by = away % MEMBERS + 1;
        stop(w, away);
        for (int i = 0; i < 60; i++) {
            snprintf(name, sizeof name, "round-%d-%d", round, i);
            must_make(w, by, name);
        }
        start(w, away);
        for (int r = 0; r <= round; r++) {
            for (int i = 0; i < 60; i += 7) {
                snprintf(name, sizeof name, "round-%d-%d", r, i);
                must_see(w, away, name);
            }
        }
        snprintf(name, sizeof name, "then-%d", round);
        must_make(w, away, name);
        for (uint32_t on = 1; on <= MEMBERS; on++) {
            must_see(w, on, name);
        }
    }
    /* And after a restart of all. */
    for (uint32_t id = 1; id <= MEMBERS; id++) {
        stop(w, id);
    }
    for (uint32_t id = 1; id <= MEMBERS; id++) {
        start(w, id);
    }
    await_leader(w);
    for (uint32_t on = 1; on <= MEMBERS; on++) {
        must_see(w, on, "round-0-0");
        must_see(w, on, "then-2");
        assert_int_equal(meta_verify(w->members[on].meta, NULL, NULL), 0);
    }
}

/* ---- what is erased ---- */

/* How many members have a copy for others that holds it? */
static int copies_with(const struct world *w, const char *secret)
{
    int count = 0;

    for (uint32_t id = 1; id <= MEMBERS; id++) {
        char *path = mem_printf("%s/copy.out", w->members[id].dir);
        struct buf b = {0};
        if (fs_read(path, 1u << 30, &b, NULL) == 0) {
            count += memmem(b.data, b.len, secret, strlen(secret)) != NULL;
        }
        buf_free(&b);
        free(path);
    }
    return count;
}

static const char copied[] = "the wrapped key of an object";

/* Lets a member take a copy that holds that text. Returns the leader. */
static uint32_t give_a_copy(struct world *w)
{
    uint32_t l = await_leader(w), away = l % MEMBERS + 1;
    char name[32];

    put_secret(w, l, copied);
    stop(w, away);
    for (int i = 0; i < 60; i++) {
        snprintf(name, sizeof name, "bucket-%d", i);
        must_make(w, l, name);
    }
    start(w, away);
    must_see(w, away, "bucket-59");
    assert_int_not_equal(copies_with(w, copied), 0);
    return l;
}

static void no_copy_outlives_an_erasure(void **state)
{
    struct world *w = *state;

    erase_it(w, give_a_copy(w));
    for (uint32_t id = 1; id <= MEMBERS; id++) {
        await_clean(w->members[id].meta);
    }
    assert_int_equal(copies_with(w, copied), 0);
}

static _Atomic uint64_t skipped_us;

static uint64_t real_ms(void *data)
{
    (void)data;
    return system_us(CLOCK_REALTIME) / 1000;
}

static uint64_t skipping_mono_us(void *data)
{
    return system_mono_us(data) + skipped_us;
}

static void a_copy_that_nobody_asks_for_is_removed(void **state)
{
    struct world *w = *state;

    give_a_copy(w);
    skipped_us += 11 * 60 * 1000000ull;
    for (int i = 0; i < 3000 && copies_with(w, copied) > 0; i++) {
        clock_sleep_ms(10);
    }
    assert_int_equal(copies_with(w, copied), 0);
}

/* ---- under load ---- */

struct load {
    struct world *w;
    uint32_t by;
    atomic_bool stop;
    unsigned made;
};

static void *load_main(void *arg)
{
    struct load *l = arg;
    char name[32];

    while (!atomic_load(&l->stop)) {
        snprintf(name, sizeof name, "load-%u", l->made);
        l->made += make_bucket(l->w, l->by, name, NULL) == 0;
    }
    return NULL;
}

/* Its copy is old when it is there: what came since must still be in the log.
 */
static void a_member_that_lags_catches_up_under_load(void **state)
{
    struct world *w = *state;
    struct load l = {.w = w, .by = await_leader(w)};
    uint32_t away = l.by % MEMBERS + 1;
    pthread_t thread;

    for (int i = 0; i < 30; i++) {
        char name[32];
        snprintf(name, sizeof name, "before-%d", i);
        must_make(w, l.by, name);
    }
    stop(w, away);
    temp_dir_remove(w->members[away].dir);
    w->members[away].joins = true;
    assert_int_equal(pthread_create(&thread, NULL, load_main, &l), 0);
    start(w, away);
    must_see(w, away, "before-29");
    must_see(w, away, "load-0");
    atomic_store(&l.stop, true);
    pthread_join(thread, NULL);
    assert_true(l.made > 0);
}

/* ---- a copy that breaks off ---- */

static atomic_bool went_on;

static void note_going_on(const char *line, void *arg)
{
    quiet(line, arg);
    if (strstr(line, "resuming the download") != NULL) {
        atomic_store(&went_on, true);
    }
}

/* Let the member have a catalogue of many pieces to fetch. */
static void fill(struct world *w, uint32_t by, unsigned buckets)
{
    static uint8_t value[META_CONFIG_MAX];
    struct buf command = {0};

    for (unsigned i = 0; i < buckets; i++) {
        char name[32];
        snprintf(name, sizeof name, "large-%u", i);
        must_make(w, by, name);
        memset(value, (int)i + 1, sizeof value);
        COMMAND(&command, BUCKET_CONFIG, .bucket = bytes_of(name),
                .kind = META_CONFIG_TAGGING,
                .value = bytes_at(value, sizeof value));
        ask(w, by, &command, NULL);
    }
    buf_free(&command);
}

static uint64_t term_of(const struct world *w, uint32_t id)
{
    struct meta_stats s;

    meta_stats(w->members[id].meta, &s);
    return s.term;
}

/* Starts member @id so that it reaches member @other only through @wire. */
static void start_behind(struct world *w, uint32_t id, uint32_t other,
                         const struct link_proxy *wire)
{
    char *direct = w->members[other].address;

    w->members[other].address = mem_strdup(link_proxy_address(wire));
    start(w, id);
    free(w->members[other].address);
    w->members[other].address = direct;
}

static void a_copy_that_broke_off_goes_on_where_it_was(void **state)
{
    struct world *w = *state;
    uint32_t l = await_leader(w), away = l % MEMBERS + 1;
    struct link_proxy *wire;
    uint64_t term;

    log_capture(note_going_on, NULL);
    stop(w, away);
    fill(w, l, 12);
    l = await_leader(w);
    term = term_of(w, l);
    wire = link_proxy_new(w->members[l].address);
    link_proxy_cut_after(wire, 3 * MIB);
    start_behind(w, away, l, wire);
    must_see(w, away, "large-11");
    /* A busy machine can cause an election, and a new leader has a new copy. */
    assert_true(atomic_load(&went_on) || term_of(w, l) != term);
    assert_int_equal(meta_verify(w->members[away].meta, NULL, NULL), 0);
    log_capture(quiet, NULL);
    stop(w, away);
    link_proxy_free(wire);
}

static void the_log_keeps_a_bounded_size_of_large_entries(void **state)
{
    struct world *w = *state;
    uint32_t l = await_leader(w), away = l % MEMBERS + 1;
    uint64_t end_ms = clock_mono_ms() + 300000;
    struct meta_stats s;

    stop(w, away);
    fill(w, l, 16);
    do {
        assert_true(clock_mono_ms() < end_ms);
        clock_sleep_ms(10);
        meta_stats(w->members[l].meta, &s);
    } while (s.log_bytes > 12 * MIB);
    start(w, away);
    must_see(w, away, "large-15");
}

static bool has_forgotten(struct world *w, uint32_t id)
{
    struct meta_stats s = {0};

    while (s.term == 0) { /* until the first tick */
        meta_stats(w->members[id].meta, &s);
        clock_sleep_ms(1);
    }
    return s.forgot_ms != 0;
}

static void await_caught_up(struct world *w, uint32_t id)
{
    for (int i = 0; has_forgotten(w, id); i++) {
        assert_true(i < 6000);
        clock_sleep_ms(10);
    }
}

static void the_drives_show_that_a_member_has_forgotten(void **state)
{
    struct world *w = *state;
    struct meta_stats s;

    must_make(w, 1, "kept");
    must_see(w, 3, "kept");
    meta_stats(w->members[3].meta, &s);
    for (uint32_t i = 1; i <= MEMBERS; i++) {
        stop(w, i);
    }
    w->members[3].witnessed.index = s.applied_index;
    start(w, 3);
    assert_false(has_forgotten(w, 3));
    stop(w, 3);
    w->members[3].witnessed.index += 1000;
    start(w, 3);
    assert_true(has_forgotten(w, 3));
    stop(w, 3);
    w->members[3].witnessed.index = 0; /* the state is on its disk by now */
    start(w, 3);
    assert_true(has_forgotten(w, 3));
    start(w, 1);
    start(w, 2);
    await_caught_up(w, 3);
    stop(w, 1);
    must_make(w, 3, "by-two-and-three");
}

static void of_two_voters_the_one_that_remembers_goes_on(void **state)
{
    struct world *w = *state;
    uint32_t first = await_leader(w), second = first % MEMBERS + 1;
    struct member *wiped = &w->members[second];

    change(w, second % MEMBERS + 1, META_STANDBY);
    must_make(w, first, "kept");
    stop(w, second);
    free(wiped->dir);
    wiped->dir = mem_printf("%s/empty", w->dir);
    wiped->joins = true;
    start(w, second);
    await_caught_up(w, second);
    must_see(w, second, "kept");
    must_make(w, second, "by-both");
}

/* Format 0 allows no command at all. */
static void the_member_that_is_asked_checks_the_format(void **state)
{
    struct world *w = *state;
    uint32_t lagging = await_leader(w), ahead = lagging % MEMBERS + 1;

    meta_use_format(w->members[lagging].meta, 0);
    must_make(w, ahead, "allowed");
    assert_int_equal(make_bucket(w, lagging, "early", NULL), ERR_UNSUPPORTED);

    meta_use_format(w->members[lagging].meta, 1);
    meta_use_format(w->members[ahead].meta, 0);
    assert_int_equal(make_bucket(w, ahead, "early", NULL), ERR_UNSUPPORTED);
    assert_int_equal(see_bucket(w, lagging, "early"), ERR_NO_BUCKET);
}

static void an_old_registry_does_not_lower_the_format(void **state)
{
    static const uint8_t cluster[META_CLUSTER_ID], key[META_FINGERPRINT];
    const struct command_server server = {.name = BYTES("one"),
                                          .address = BYTES("one:7000"),
                                          .endpoint = BYTES(""),
                                          .zone = BYTES("west"),
                                          .roles = META_SERVER_META,
                                          .fingerprint = key,
                                          .format = 3};
    struct world *w = *state;
    struct buf command = {0};

    assert_int_equal(meta_format(w->members[2].meta), FORMAT_OLDEST);
    COMMAND(&command, CLUSTER_INIT, .cluster = cluster, .server = server,
            .time_ms = 10);
    ask(w, 1, &command, NULL);
    buf_free(&command);
    for (uint32_t on = 1; on <= MEMBERS; on++) {
        assert_null(barrier_then(w, on));
        assert_int_equal(meta_format(w->members[on].meta), FORMAT_OLDEST);
    }
    for (uint32_t on = 1; on <= MEMBERS; on++) {
        stop(w, on);
    }
    start(w, 2); /* alone, so it applies nothing */
    assert_int_equal(meta_format(w->members[2].meta), FORMAT_OLDEST);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(any_member_writes_and_all_read_it_at_once),
        TEST(after_a_barrier_the_local_copy_has_every_write),
        TEST(a_proposer_that_needs_the_local_copy_finds_it_there),
        TEST(any_member_is_told_the_version_that_it_made),
        TEST(the_member_that_is_asked_checks_the_format),
        TEST(an_old_registry_does_not_lower_the_format),
        TEST(a_lost_leader_is_followed_by_another),
        TEST(without_a_majority_nothing_is_read_or_written),
        TEST(members_are_shown_with_their_roles),
        TEST(a_leader_gives_its_lead_away_and_nothing_is_lost),
        TEST(who_cannot_take_the_lead_does_not_get_it),
        TEST(the_drives_show_that_a_member_has_forgotten),
        cmocka_unit_test_setup_teardown(
            of_two_voters_the_one_that_remembers_goes_on, setup_short,
            teardown),
        cmocka_unit_test_setup_teardown(a_member_that_lags_takes_a_copy,
                                        setup_short, teardown),
        cmocka_unit_test_setup_teardown(no_copy_outlives_an_erasure,
                                        setup_short, teardown),
        cmocka_unit_test_setup_teardown(a_copy_that_nobody_asks_for_is_removed,
                                        setup_short, teardown),
        cmocka_unit_test_setup_teardown(
            a_member_that_lags_catches_up_under_load, setup_keeping, teardown),
        cmocka_unit_test_setup_teardown(
            a_copy_that_broke_off_goes_on_where_it_was, setup_short, teardown),
        cmocka_unit_test_setup_teardown(
            the_log_keeps_a_bounded_size_of_large_entries, setup_few_bytes,
            teardown),
    };
    static const struct clock_ops skipping = {.real_ms = real_ms,
                                              .mono_us = skipping_mono_us,
                                              .sleep_ms = system_sleep_ms};

    clock_use(&skipping);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
