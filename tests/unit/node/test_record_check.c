/* Goal: an examination gives the digest of a shard's bytes as they are on the
 * disk, on any server and through a relay, and it notes the damage that it
 * finds. A server that does not know the request is not sent it.
 *
 * Method: three servers in one process over loopback TLS. Server 1 has drive
 * 10, and reaches drive 20 of server 2 over a link that can be cut. Server 3
 * has drive 30, and can relay.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/log.h"
#include "crypto/digest.h"
#include "node/shard_wire.h"
#include "tests/lib/link_proxy.h"
#include "tests/lib/shard_site.h"
#include "tests/lib/shard_wait.h"

#define LENGTH (3 * SHARD_BLOCK + 100)
#define SEGMENT "00000000.seg"
#define FIRST_HEADER 4096 /* where the first record of a drive begins */

static const struct shard_key key = {1, 2, 3};
static struct site near, far, third;
static struct link_proxy *wire;
static uint8_t *bytes;
static struct shard_digest digest;
static struct err err;

static int set_up(void **state)
{
    (void)state;
    near = far = third = (struct site){0};
    site_open(&near, 1, 10, 1);
    site_open(&far, 2, 20, 1);
    site_open(&third, 3, 30, 1);
    wire = link_proxy_new(far.address);
    site_link(&near, &far, link_proxy_address(wire));
    return site_wait_state(&near, 20, PEER_UP) ? 0 : 1;
}

static int tear_down(void **state)
{
    (void)state;
    site_close(&near);
    site_close(&third);
    site_close(&far);
    link_proxy_free(wire);
    return 0;
}

static void put(struct site *s, const void *data, uint32_t length)
{
    assert_int_equal(shard_put_wait(s->stores[0], key, data, length, NULL), 0);
}

static int examine(uint16_t drive, bool only_header)
{
    struct shard_wait w;
    int status;

    shard_wait_init(&w);
    w.examine = (struct shard_examine){.key = key,
                                       .only_header = only_header,
                                       .done = shard_wait_examine_done};
    peers_examine(near.peers, drive, &w.examine);
    status = shard_wait_for(&w, &err);
    digest = w.examine.digest;
    return status;
}

static void expect_digest(uint16_t drive, uint32_t length)
{
    struct summary summary = {{0}};

    summary_add(&summary, 0, bytes, length);
    assert_int_equal(examine(drive, false), 0);
    assert_int_equal(digest.length, length);
    assert_int_equal(digest.crc64, crc64nvme(0, bytes, length));
    assert_memory_equal(&digest.summary, &summary, sizeof summary);
    assert_false(digest.may_be_zeros);
}

static bool is_marked(struct site *s)
{
    struct shard_info info;

    assert_true(shard_store_stat(s->stores[0], &key, &info));
    return info.damaged;
}

static void shards_of_all_lengths_give_their_digests(void **state)
{
    static const uint32_t lengths[] = {1, 4096, 32768, LENGTH, SHARD_BYTES_MAX};

    (void)state;
    for (size_t i = 0; i < sizeof lengths / sizeof lengths[0]; i++) {
        put(&near, bytes, lengths[i]);
        put(&far, bytes, lengths[i]);
        expect_digest(10, lengths[i]);
        expect_digest(20, lengths[i]);
    }
}

static void the_header_tells_whether_a_shard_may_be_zeros(void **state)
{
    static uint8_t zeros[LENGTH];

    (void)state;
    put(&far, zeros, LENGTH);
    assert_int_equal(examine(20, true), 0);
    assert_true(digest.may_be_zeros);
    assert_int_equal(digest.length, LENGTH);
    assert_int_equal(examine(20, false), 0);
    assert_true(digest.may_be_zeros);
    zeros[LENGTH - 1] = 1;
    put(&far, zeros, LENGTH);
    assert_int_equal(examine(20, true), 0);
    assert_false(digest.may_be_zeros);
}

static void a_wrong_block_is_noted_unless_only_the_header_is_read(void **state)
{
    (void)state;
    put(&far, bytes, LENGTH);
    assert_true(fake_disk_flip(far.disks[0], SEGMENT, FIRST_HEADER + LENGTH));
    assert_int_equal(examine(20, true), 0);
    assert_false(is_marked(&far));
    assert_int_equal(examine(20, false), ERR_CORRUPT);
    assert_non_null(strstr(err.text, "1 of 4 blocks have wrong checksums"));
    assert_true(is_marked(&far));
}

static void a_wrong_header_is_noted(void **state)
{
    (void)state;
    put(&near, bytes, LENGTH);
    assert_true(fake_disk_flip(near.disks[0], SEGMENT, FIRST_HEADER + 20));
    assert_int_equal(examine(10, true), ERR_CORRUPT);
    assert_true(is_marked(&near));
}

static void only_a_drive_that_lacks_the_shard_says_not_found(void **state)
{
    (void)state;
    assert_int_equal(examine(10, false), ERR_NOT_FOUND);
    assert_int_equal(examine(20, false), ERR_NOT_FOUND);
    assert_int_equal(examine(99, false), ERR_IO);
    assert_string_equal(err.text, "drive 99 is unknown to this server");
}

static atomic_uint direct_opens;

static int open_and_count(void *data, const char *dir, const char *name,
                          unsigned flags, struct drive_file **out,
                          struct err *e)
{
    direct_opens += flags == DRIVE_DIRECT;
    return fake_disk_ops(data)->open(data, dir, name, flags, out, e);
}

static void the_disk_is_read_past_the_cache(void **state)
{
    struct fake_disk *disk = fake_disk_new(1);
    struct drive_ops ops = *fake_disk_ops(disk);
    struct shard_store_options o = {.path = "fake", .drive = 11, .ops = &ops};
    struct shard_store *store;
    unsigned before;

    (void)state;
    ops.open = open_and_count;
    ops.read_now = fake_disk_read_now;
    assert_int_equal(shard_store_open(&o, &store, NULL), 0);
    peers_add(near.peers, store, 11);
    assert_int_equal(shard_put_wait(store, key, bytes, LENGTH, NULL), 0);
    before = direct_opens;
    expect_digest(11, LENGTH);
    assert_int_equal(direct_opens, before + 1);
    site_down(&near);
    shard_store_close(store);
    fake_disk_free(disk);
}

static void cut_the_link_and_wait_for_relay(uint32_t relay)
{
    link_proxy_set(wire, LINK_CUT);
    for (int i = 0; i < 4000 && peers_relay_of(near.peers, 2) != relay; i++) {
        clock_sleep_ms(5);
    }
    assert_int_equal(peers_relay_of(near.peers, 2), relay);
}

static void it_works_through_a_relay(void **state)
{
    (void)state;
    put(&far, bytes, LENGTH);
    site_link(&third, &far, NULL);
    site_link(&near, &third, NULL);
    assert_true(site_wait_state(&third, 20, PEER_UP));
    assert_true(site_wait_state(&near, 30, PEER_UP));
    cut_the_link_and_wait_for_relay(3);
    expect_digest(20, LENGTH);
}

static void quiet(const char *line, void *arg)
{
    (void)line;
    (void)arg;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(shards_of_all_lengths_give_their_digests),
        TEST(the_header_tells_whether_a_shard_may_be_zeros),
        TEST(a_wrong_block_is_noted_unless_only_the_header_is_read),
        TEST(a_wrong_header_is_noted),
        TEST(only_a_drive_that_lacks_the_shard_says_not_found),
        TEST(the_disk_is_read_past_the_cache),
        TEST(it_works_through_a_relay),
    };
    int failed;

    log_capture(quiet, NULL);
    site_ca_make();
    bytes = mem_alloc(SHARD_BYTES_MAX);
    for (uint32_t i = 0; i < SHARD_BYTES_MAX; i++) {
        bytes[i] = (uint8_t)(1 + (i * 2654435761u >> 13));
    }
    failed = cmocka_run_group_tests(tests, NULL, NULL);
    free(bytes);
    site_ca_free();
    return failed;
}
