/* test_shard_routes.c: the ways that shards take between three servers.
 *
 * Goal: a cut link is bridged by the third server; moved shards pass through
 * the mover only if they must; two servers never both delete a shard (P10).
 * Method: servers with two drives each in one process, and a proxy on each
 * link, which counts its bytes and can be cut.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "object/object_move.h"
#include "tests/lib/link_proxy.h"
#include "tests/lib/object_world.h"
#include "tests/lib/shard_site.h"

#define SIZE ((uint32_t)1 << 20)
#define SHARD_BYTES (SIZE / 4)

static struct site sites[3];           /* with the drives 0 1, 2 3 and 4 5 */
static struct link_proxy *links[3][3]; /* [from][to] */
static struct world worlds[3];         /* only their objects and pools */
static struct buf manifest;

/* Each server has slot i on drive i, except that slot 0 is on @first. */
static void set_layout(unsigned site, uint16_t first)
{
    struct world *w = &worlds[site];

    w->groups[0] = (struct placement_group){.policy = {.k = 4, .m = 2},
                                            .slots = {first, 1, 2, 3, 4, 5}};
    if (w->objects != NULL) {
        assert_int_equal(
            object_store_set_groups(w->objects, w->groups, 1, NULL), 0);
        return;
    }
    w->pool = pool_new(WORLD_POOL);
    w->options = (struct object_store_options){.peers = sites[site].peers,
                                               .pool = w->pool,
                                               .policy = w->groups[0].policy,
                                               .groups = w->groups,
                                               .group_count = 1,
                                               .put_timeout_ms = 20000,
                                               .get_timeout_ms = 20000,
                                               .hedge_ms = 20000};
    assert_int_equal(object_store_open(&w->options, &w->objects, NULL), 0);
}

static uint64_t shards_on(uint16_t drive)
{
    struct shard_store_stats stats;

    shard_store_stats(sites[drive / 2].stores[drive % 2], &stats);
    return stats.shards;
}

/* A put returns with its write quorum, while the last shard may be on its way.
 */
static void await_all_shards(void)
{
    for (uint16_t drive = 0; drive < 6; drive++) {
        for (int i = 0; shards_on(drive) == 0; i++) {
            assert_true(i < SITE_WAIT_MS / 5);
            clock_sleep_ms(5);
        }
    }
}

/* With a @state, the second server polls only when it learns of a drive. */
static int set_up(void **state)
{
    memset(sites, 0, sizeof sites);
    memset(worlds, 0, sizeof worlds);
    sites[1].options.refresh_ms = *state != NULL ? UINT32_MAX : 0;
    for (unsigned i = 0; i < 3; i++) {
        site_open(&sites[i], i + 1, (uint16_t)(2 * i), 2);
    }
    for (unsigned i = 0; i < 9; i++) {
        unsigned from = i / 3, to = i % 3;
        links[from][to] = link_proxy_new(sites[to].address);
        if (from != to) {
            site_link(&sites[from], &sites[to],
                      link_proxy_address(links[from][to]));
        }
    }
    for (unsigned i = 0; i < 9; i++) {
        assert_true(
            site_wait_state(&sites[i / 3], (uint16_t)(i % 3 * 2), PEER_UP));
    }
    for (unsigned i = 0; i < 3; i++) {
        set_layout(i, 0);
    }
    assert_int_equal(world_put(&worlds[0], 1, SIZE, SIZE, &manifest, NULL), 0);
    await_all_shards();
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    buf_free(&manifest);
    for (unsigned i = 0; i < 3; i++) {
        object_store_close(worlds[i].objects);
        pool_free(worlds[i].pool);
    }
    for (unsigned i = 0; i < 3; i++) {
        site_close(&sites[i]);
    }
    for (unsigned i = 0; i < 9; i++) {
        link_proxy_free(links[i / 3][i % 3]);
    }
    return 0;
}

static void await_relay(unsigned from, unsigned to, uint32_t relay)
{
    for (int i = 0; peers_relay_of(sites[from].peers, to + 1) != relay; i++) {
        assert_true(i < SITE_WAIT_MS / 5);
        clock_sleep_ms(5);
    }
}

static bool go_on(void *arg, uint64_t bytes)
{
    (void)arg;
    (void)bytes;
    return true;
}

/* The first server is the mover. */
static struct object_copied copy(unsigned slot, uint16_t from, uint16_t to)
{
    struct object_copied copied;

    assert_int_equal(object_copy_slot(worlds[0].objects, 0, slot, from, to,
                                      go_on, NULL, &copied, NULL),
                     0);
    return copied;
}

/* ---- relays ---- */

static void a_cut_link_is_bridged_until_it_works_again(void **state)
{
    struct buf second = {0};

    (void)state;
    link_proxy_set(links[1][2], LINK_CUT);
    await_relay(1, 2, 1);
    assert_int_equal(peers_state(sites[1].peers, 4), PEER_UP);
    assert_int_equal(world_put(&worlds[1], 2, SIZE, SIZE, &second, NULL), 0);
    assert_int_equal(world_stats(&worlds[1]).shards_missed, 0);
    assert_int_equal(world_defects(&worlds[1], &second), 0);
    link_proxy_set(links[1][2], LINK_PASS);
    await_relay(1, 2, 0);
    assert_int_equal(world_get_all(&worlds[1], &second, 2, NULL), 0);
    buf_free(&second);
}

static void a_read_that_the_cut_interrupts_takes_the_relay(void **state)
{
    (void)state;
    link_proxy_set(links[2][1], LINK_CUT); /* so that there is a relay */
    await_relay(2, 1, 1);
    link_proxy_set(links[2][1], LINK_PASS);
    await_relay(2, 1, 0);
    link_proxy_cut_after(links[2][1], SHARD_BYTES / 2);
    assert_int_equal(world_get_all(&worlds[2], &manifest, 1, NULL), 0);
    assert_int_equal(world_stats(&worlds[2]).reads_degraded, 0);
}

static void a_server_that_nobody_reaches_is_lost(void **state)
{
    (void)state;
    link_proxy_set(links[1][2], LINK_CUT);
    await_relay(1, 2, 1);
    link_proxy_set(links[0][2], LINK_CUT);
    assert_true(site_wait_state(&sites[1], 4, PEER_UNREACHABLE));
    assert_true(site_wait_state(&sites[0], 4, PEER_UNREACHABLE));
    assert_int_equal(peers_relay_of(sites[1].peers, 3), 0);
}

/* The second server loses both others, and then reads once the third is back.
 * Nothing but those reads makes it poll. */
static void read_after_a_return(void)
{
    link_proxy_set(links[1][0], LINK_CUT);
    link_proxy_set(links[1][2], LINK_CUT);
    for (uint16_t drive = 6; peers_state(sites[1].peers, 0) == PEER_UP ||
                             peers_state(sites[1].peers, 4) == PEER_UP;
         drive++) {
        assert_true(drive < SITE_WAIT_MS / 5);
        peers_add_remote(sites[1].peers, drive, 3);
        clock_sleep_ms(5);
    }
    assert_int_equal(world_get_all(&worlds[1], &manifest, 1, NULL),
                     ERR_UNAVAILABLE);
    link_proxy_set(links[1][2], LINK_PASS);
    /* A link that has failed is opened again only after a pause. */
    for (int i = 0; world_get_all(&worlds[1], &manifest, 1, NULL) != 0; i++) {
        assert_true(i < SITE_WAIT_MS / 5);
        clock_sleep_ms(5);
    }
}

static void a_read_asks_servers_that_the_polls_call_lost(void **state)
{
    (void)state;
    read_after_a_return();
}

static void a_read_finds_strays_on_a_server_that_is_just_back(void **state)
{
    (void)state;
    assert_int_equal(copy(0, 0, 4).shards, 1);
    peers_remove(sites[1].peers, 5);
    read_after_a_return();
}

/* ---- moves ---- */

static void a_moved_shard_goes_straight_to_its_target(void **state)
{
    uint64_t from_mover = link_proxy_bytes(links[0][2]);
    uint64_t from_source = link_proxy_bytes(links[1][2]);

    (void)state;
    assert_int_equal(copy(2, 2, 4).bytes, SHARD_BYTES);
    assert_int_equal(shards_on(4), 2);
    assert_true(link_proxy_bytes(links[1][2]) - from_source > SHARD_BYTES);
    assert_true(link_proxy_bytes(links[0][2]) - from_mover < SHARD_BYTES);
}

/* The source's answer that the drive is unknown must not pass for one that the
 * shard is missing. */
static void the_mover_copies_what_the_source_cannot_send(void **state)
{
    uint64_t from_mover = link_proxy_bytes(links[0][2]);

    (void)state;
    peers_remove(sites[1].peers, 4);
    assert_int_equal(copy(2, 2, 4).shards, 1);
    assert_int_equal(shards_on(4), 2);
    assert_true(link_proxy_bytes(links[0][2]) - from_mover > SHARD_BYTES);
}

static void a_damaged_shard_is_not_sent(void **state)
{
    struct world source = {.stores = {sites[1].stores[0]},
                           .disks = {sites[1].disks[0]}};
    struct shard_info shard;

    (void)state;
    assert_int_equal(shard_store_list(source.stores[0], NULL, &shard, 1), 1);
    world_damage(&source, 0, shard.key, 10);
    assert_int_equal(copy(2, 2, 4).missed, 1);
    assert_int_equal(shards_on(4), 1);
}

/* ---- strays ---- */

/* It is called when the first server has verified the second one's copy. */
static bool let_the_other_settle(void *arg)
{
    (void)arg;
    assert_int_equal(object_settle(worlds[1].objects, NULL, NULL, NULL), 1);
    return true;
}

static void two_servers_never_both_delete_a_shard(void **state)
{
    (void)state;
    copy(0, 0, 2);
    set_layout(0, 2); /* and the second server still has it on drive 0 */
    assert_int_equal(
        object_settle(worlds[0].objects, let_the_other_settle, NULL, NULL), 1);
    while (shards_on(0) > 0) {
        clock_sleep_ms(1);
    }
    assert_int_equal(world_defects(&worlds[0], &manifest), 0);
}

static int set_up_all(void **state)
{
    (void)state;
    log_capture(world_no_log, NULL);
    site_ca_make();
    return 0;
}

static int tear_down_all(void **state)
{
    (void)state;
    site_ca_free();
    return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static void a_bad_sector_of_another_server_does_not_stop_a_move(void **state)
{
    (void)state;
    fake_disk_bad_place(sites[1].disks[0], "00000000.seg", 100000);
    assert_int_equal(copy(2, 2, 4).missed, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_prestate_setup_teardown(
            a_read_asks_servers_that_the_polls_call_lost, set_up, tear_down,
            sites),
        cmocka_unit_test_prestate_setup_teardown(
            a_read_finds_strays_on_a_server_that_is_just_back, set_up,
            tear_down, sites),
        TEST(a_cut_link_is_bridged_until_it_works_again),
        TEST(a_bad_sector_of_another_server_does_not_stop_a_move),
        TEST(a_read_that_the_cut_interrupts_takes_the_relay),
        TEST(a_server_that_nobody_reaches_is_lost),
        TEST(a_moved_shard_goes_straight_to_its_target),
        TEST(the_mover_copies_what_the_source_cannot_send),
        TEST(a_damaged_shard_is_not_sent),
        TEST(two_servers_never_both_delete_a_shard),
    };

    return cmocka_run_group_tests(tests, set_up_all, tear_down_all);
}
