/* Goal: objects whose shards stand on drives of several servers are put, read,
 * read without one of the servers, repaired and deleted as those of one (P3).
 *
 * Method: three servers with two drives each in one process over loopback TLS.
 * Server 1 has the object store; server 3 is taken down and brought back.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "object/repair/object_mend.h"
#include "tests/lib/object_world.h"
#include "tests/lib/shard_site.h"

#define CHUNK ((uint32_t)1 << 20)
#define SIZE (3 * (uint64_t)CHUNK + 777)

static struct site sites[3]; /* drives 0 1, 2 3, 4 5 */
static struct world w;       /* its objects, options and pool alone are used */
static struct placement_group groups[2];

static void open_objects(struct ec_policy policy, uint16_t (*slots)[6])
{
    w.options.policy = policy;
    for (uint32_t i = 0; i < 2; i++) {
        groups[i] = (struct placement_group){.id = i, .policy = policy};
        memcpy(groups[i].slots, slots[i], sizeof slots[i]);
    }
    assert_int_equal(object_store_open(&w.options, &w.objects, NULL), 0);
}

/* Every shard on its own drive; write quorum 5. */
static void open_4_2(void)
{
    static uint16_t slots[2][6] = {{0, 2, 4, 1, 3, 5}, {5, 4, 3, 2, 1, 0}};

    open_objects((struct ec_policy){.k = 4, .m = 2}, slots);
}

/* One of four drives is server 3's; write quorum 3. */
static void open_2_2(void)
{
    static uint16_t slots[2][6] = {{4, 0, 2, 1}, {1, 5, 3, 0}};

    open_objects((struct ec_policy){.k = 2, .m = 2}, slots);
}

static int set_up(void **state)
{
    (void)state;
    memset(sites, 0, sizeof sites);
    memset(&w, 0, sizeof w);
    w.pool = pool_new(WORLD_POOL);
    for (unsigned i = 0; i < 3; i++) {
        site_open(&sites[i], i + 1, (uint16_t)(2 * i), 2);
    }
    w.options = (struct object_store_options){.peers = sites[0].peers,
                                              .pool = w.pool,
                                              .groups = groups,
                                              .group_count = 2,
                                              .put_timeout_ms = 20000,
                                              .get_timeout_ms = 20000,
                                              .hedge_ms = 2000,
                                              .orphan_age_ms = 0};
    site_link(&sites[0], &sites[1], NULL);
    site_link(&sites[0], &sites[2], NULL);
    return site_wait_state(&sites[0], 2, PEER_UP) &&
                   site_wait_state(&sites[0], 5, PEER_UP)
               ? 0
               : 1;
}

static int tear_down(void **state)
{
    (void)state;
    object_store_close(w.objects);
    w.objects = NULL;
    for (unsigned i = 0; i < 3; i++) {
        site_close(&sites[i]);
    }
    pool_free(w.pool);
    return 0;
}

static uint64_t shards_of(unsigned site)
{
    struct shard_store_stats stats[2];

    for (unsigned i = 0; i < 2; i++) {
        shard_store_stats(sites[site].stores[i], &stats[i]);
    }
    return stats[0].shards + stats[1].shards;
}

/* Server 3 goes, and server 1 knows, or not yet. */
static void lose_server_3(bool knows)
{
    site_down(&sites[2]);
    if (knows) {
        assert_true(site_wait_state(&sites[0], 4, PEER_UNREACHABLE));
        assert_true(site_wait_state(&sites[0], 5, PEER_UNREACHABLE));
    }
}

static void regain_server_3(void)
{
    site_up(&sites[2]);
    assert_true(site_wait_state(&sites[0], 4, PEER_UP));
    assert_true(site_wait_state(&sites[0], 5, PEER_UP));
}

static void an_object_over_three_servers_comes_back(void **state)
{
    struct object_store_stats stats;
    struct buf manifest = {0};
    struct err err;

    (void)state;
    open_4_2();
    assert_int_equal(world_put(&w, 1, SIZE, CHUNK, &manifest, &err), 0);
    for (unsigned i = 0; i < 3; i++) {
        assert_true(shards_of(i) >= 6); /* two of each whole chunk */
    }
    assert_int_equal(world_get_all(&w, &manifest, 1, &err), 0);
    assert_int_equal(
        world_get(&w, &manifest, 1, CHUNK - 5, 100000, 30000, &err), 0);
    object_store_stats(w.objects, &stats);
    assert_int_equal(stats.reads_degraded, 0);
    assert_int_equal(stats.shards_missed, 0);
    assert_int_equal(
        object_delete(w.objects, manifest.data, manifest.len, &err), 0);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(shards_of(i), 0);
    }
    buf_free(&manifest);
}

static void it_reads_and_writes_while_a_server_is_gone(void **state)
{
    struct object_store_stats stats;
    struct buf manifest = {0}, second = {0};
    struct err err;

    (void)state;
    open_4_2();
    assert_int_equal(world_put(&w, 2, SIZE, CHUNK, &manifest, &err), 0);
    lose_server_3(false);
    assert_int_equal(world_get_all(&w, &manifest, 2, &err), 0);
    assert_true(site_wait_state(&sites[0], 4, PEER_UNREACHABLE));
    assert_int_equal(world_get_all(&w, &manifest, 2, &err), 0);
    object_store_stats(w.objects, &stats);
    assert_true(stats.reads_degraded > 0);
    /* Four of six shards are no quorum of 4+2: two go to other drives. */
    assert_int_equal(world_put(&w, 3, SIZE, CHUNK, &second, &err), 0);
    assert_int_equal(world_get_all(&w, &second, 3, &err), 0);
    regain_server_3();
    assert_int_equal(world_get_all(&w, &second, 3, &err), 0);
    buf_clear(&second);
    assert_int_equal(world_put(&w, 4, SIZE, CHUNK, &second, &err), 0);
    assert_int_equal(world_get_all(&w, &second, 4, &err), 0);
    buf_free(&manifest);
    buf_free(&second);
}

static void what_a_lost_server_missed_is_written_once_it_is_back(void **state)
{
    struct object_store_stats stats = {0};
    struct buf manifest = {0};
    struct err err;

    (void)state;
    open_2_2();
    lose_server_3(true);
    assert_int_equal(world_put(&w, 5, SIZE, CHUNK, &manifest, &err), 0);
    object_store_stats(w.objects, &stats);
    assert_true(stats.shards_missed >= 3);
    assert_int_equal(world_get_all(&w, &manifest, 5, &err), 0);
    assert_int_equal(shards_of(2), 0);
    regain_server_3();
    for (int i = 0; i < SITE_WAIT_MS / 10 && stats.repairs_waiting > 0; i++) {
        clock_sleep_ms(10);
        object_store_stats(w.objects, &stats);
    }
    assert_int_equal(stats.repairs_waiting, 0);
    assert_int_equal(shards_of(2), stats.shards_missed);
    assert_int_equal(stats.shards_repaired, stats.shards_missed);
    buf_free(&manifest);
}

static void count_defects(void *arg, enum object_defect defect,
                          const struct shard_key *key, uint16_t drive,
                          const char *why)
{
    unsigned *counts = arg;

    (void)key;
    (void)drive;
    (void)why;
    counts[defect]++;
}

static void verify_looks_at_drives_of_all_servers(void **state)
{
    unsigned counts[OBJECT_DEFECTS] = {0};
    struct shard_info info;
    struct buf manifest = {0};
    struct err err;

    (void)state;
    open_4_2();
    assert_int_equal(world_put(&w, 6, CHUNK, CHUNK, &manifest, &err), 0);
    assert_int_equal(object_verify(w.objects, manifest.data, manifest.len,
                                   false, count_defects, counts),
                     0);
    assert_int_equal(shard_store_list(sites[2].stores[1], NULL, &info, 1), 1);
    assert_int_equal(shard_delete_wait(sites[2].stores[1], info.key, NULL), 0);
    assert_int_equal(object_verify(w.objects, manifest.data, manifest.len, true,
                                   count_defects, counts),
                     1);
    assert_int_equal(counts[OBJECT_SHARD_MISSING], 1);
    assert_true(shard_store_stat(sites[2].stores[1], &info.key, &info));
    lose_server_3(true);
    assert_int_equal(object_verify(w.objects, manifest.data, manifest.len,
                                   false, count_defects, counts),
                     2);
    assert_int_equal(counts[OBJECT_SHARD_UNREADABLE], 2);
    buf_free(&manifest);
}

static enum object_run none_is_known(void *arg, uint64_t hi, uint64_t lo)
{
    (void)arg;
    (void)hi;
    (void)lo;
    return OBJECT_RUN_UNKNOWN;
}

static void orphans_are_each_servers_own_care(void **state)
{
    struct buf manifest = {0};
    struct err err;

    (void)state;
    open_4_2();
    assert_int_equal(world_put(&w, 7, CHUNK, CHUNK, &manifest, &err), 0);
    clock_sleep_ms(2); /* older than no time */
    assert_int_equal(object_collect_orphans(w.objects, none_is_known,
                                            world_may_delete, NULL),
                     2);
    assert_int_equal(shards_of(0), 0);
    assert_int_equal(shards_of(1), 2);
    assert_int_equal(shards_of(2), 2);
    buf_free(&manifest);
}

/* Whether to walk then is decided in cluster/survey.c. */
static void a_server_that_is_away_is_reported(void **state)
{
    struct object_report report;

    (void)state;
    open_4_2();
    lose_server_3(true);
    object_mend_report(w.objects, &report);
    assert_true(report.cut_off);
    regain_server_3();
    object_mend_report(w.objects, &report);
    assert_false(report.cut_off);
}

static bool all_is_wanted(void *arg, uint64_t hi, uint64_t lo)
{
    (void)arg;
    (void)hi;
    (void)lo;
    return true;
}

static void what_was_given_up_is_sought_when_a_server_is_back(void **state)
{
    static uint16_t slots[2][6] = {{0, 2, 4, 1, 3, 5}, {0, 2, 4, 1, 3, 5}};
    struct buf run = {0};
    struct manifest m;

    (void)state;
    w.options.retry_ms = 1;
    w.options.is_wanted = all_is_wanted;
    open_objects((struct ec_policy){.k = 4, .m = 2}, slots);
    assert_int_equal(world_put(&w, 5, CHUNK, CHUNK, &run, NULL), 0);
    assert_int_equal(manifest_decode(run.data, run.len, &m, NULL), 0);
    assert_int_equal(
        shard_delete_wait(sites[0].stores[0], manifest_shard(&m, 0, 0), NULL),
        0);
    lose_server_3(true);
    assert_true(object_mend_wanted(w.objects));
    object_mend(w.objects, run.data, run.len, NULL, NULL);
    world_await_repairs(&w);
    assert_int_equal(world_stats(&w).chunks_lost, 1);
    assert_false(object_mend_wanted(w.objects));
    regain_server_3();
    assert_true(object_mend_wanted(w.objects));
    object_mend(w.objects, run.data, run.len, NULL, NULL);
    world_await_repairs(&w);
    assert_int_equal(world_stats(&w).chunks_lost, 0);
    assert_int_equal(world_stats(&w).shards_repaired, 1);
    /* If nothing is lost, a server's return costs no walk here. */
    lose_server_3(true);
    assert_false(object_mend_wanted(w.objects));
    regain_server_3();
    assert_false(object_mend_wanted(w.objects));
    manifest_free(&m);
    buf_free(&run);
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_object_over_three_servers_comes_back),
        TEST(it_reads_and_writes_while_a_server_is_gone),
        TEST(what_a_lost_server_missed_is_written_once_it_is_back),
        TEST(verify_looks_at_drives_of_all_servers),
        TEST(orphans_are_each_servers_own_care),
        TEST(a_server_that_is_away_is_reported),
        TEST(what_was_given_up_is_sought_when_a_server_is_back),
    };

    return cmocka_run_group_tests(tests, set_up_all, tear_down_all);
}
