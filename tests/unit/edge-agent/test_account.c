/* test_account.c: the account of a source, across stops of each kind.
 *
 * Goal: a possible loss is noted exactly if the source was exposed and the page
 * cache is gone, files follow their volume, and syncs are few. Method: real
 * files; a kill frees the account unsaved, and a cut also changes the mount.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "edge-agent/intake/account.h"
#include "edge-agent/intake/losses.h"
#include "tests/lib/temp_dir.h"

static struct losses totals;
static struct account *account;
static uint64_t mount;
static unsigned syncs;

int fdatasync(int fd)
{
    (void)fd;
    syncs++;
    return 0;
}

static int set_up(void **state)
{
    *state = temp_dir_new();
    totals = (struct losses){0};
    losses_load(&totals, *state);
    return 0;
}

static int tear_down(void **state)
{
    account_close(account);
    temp_dir_free(*state);
    return 0;
}

static void start(enum source_kind kind)
{
    account = account_open(&totals, kind, "name", mount);
}

static void restart(enum account_start how)
{
    enum source_kind kind = account->kind;

    (void)account_tick(account);
    if (how == ACCOUNT_RESTARTED || how == ACCOUNT_REBOOTED) {
        account_close(account);
    } else {
        free(account->name);
        free(account->path);
        free(account);
    }
    mount += how == ACCOUNT_REBOOTED || how == ACCOUNT_CUT;
    start(kind);
    assert_int_equal(account->start, how);
}

static bool flush_says(const char *words)
{
    struct buf fields = {0};
    bool says;

    account_end_flush(account, &fields);
    says = fields.len > 0 && strstr((char *)fields.data, words) != NULL;
    buf_free(&fields);
    return says;
}

static void only_a_cut_of_an_exposed_source_is_a_possible_loss(void **state)
{
    (void)state;
    start(SOURCE_TAIL);
    for (int how = ACCOUNT_RESTARTED; how <= ACCOUNT_CUT; how++) {
        account_expose(account);
        restart((enum account_start)how);
        assert_int_equal(totals.count[LOSS_POSSIBLE], how == ACCOUNT_CUT);
    }
    restart(ACCOUNT_CUT);
    assert_true(flush_says("may have lost"));
    account_expose(account);
    assert_false(flush_says("may have lost"));
    restart(ACCOUNT_CUT);
    assert_int_equal(totals.count[LOSS_POSSIBLE], 1);
}

static void a_cut_that_takes_only_stored_lines_is_no_loss(void **state)
{
    (void)state;
    start(SOURCE_TAIL);
    account_expose(account);
    assert_false(flush_says("may have lost"));
    restart(ACCOUNT_CUT);
    account_note_lost_end(account, true);
    assert_int_equal(totals.count[LOSS_POSSIBLE], 0);
    account_note_lost_end(account, false);
    assert_int_equal(totals.count[LOSS_POSSIBLE], 1);
    restart(ACCOUNT_KILLED);
    account_note_lost_end(account, true);
    assert_int_equal(totals.count[LOSS_POSSIBLE], 2);
}

static void the_start_of_a_folder_outlasts_a_cut(void **state)
{
    (void)state;
    start(SOURCE_WATCH);
    restart(ACCOUNT_REBOOTED);
    account_close(account);
    syncs = 0;
    start(SOURCE_WATCH);
    assert_int_equal(syncs, 1);
}

static void a_kill_is_a_possible_loss_of_messages(void **state)
{
    (void)state;
    start(SOURCE_MQTT);
    account_expose(account);
    restart(ACCOUNT_KILLED);
    assert_int_equal(totals.count[LOSS_POSSIBLE], 1);
}

static void many_items_and_losses_share_two_syncs(void **state)
{
    (void)state;
    start(SOURCE_WATCH);
    syncs = 0;
    for (int i = 0; i < 100; i++) {
        account_expose(account);
        account_enter(account, ENTRY_STORED, 2);
        account_enter(account, ENTRY_SUPERSEDED, 1);
        (void)account_tick(account);
    }
    assert_int_equal(syncs, 2);
    restart(ACCOUNT_KILLED);
    assert_int_equal(account->now.count[ENTRY_STORED], 200);
    assert_int_equal(totals.count[LOSS_DROPPED], 100);
    assert_int_equal(totals.flushed[LOSS_DROPPED], 100);
}

static void waiting_files_follow_their_volume(void **state)
{
    const uint32_t cards = ACCOUNT_VOLUMES_MAX + 3;

    (void)state;
    start(SOURCE_WATCH);
    for (uint32_t card = 1; card <= cards; card++) {
        assert_false(account_set_volumes(
            account, &(struct account_mount){card, card, 10, 0}, 1));
        assert_true(account_set_volumes(account, NULL, 0));
        assert_int_equal(account_absent(account), 10 * card);
    }
    restart(ACCOUNT_CUT);
    (void)account_set_volumes(account,
                              &(struct account_mount){77, cards - 1, 10, 0}, 1);
    account_found_file(account, cards);
    assert_int_equal(account->now.waiting, 10);
    assert_int_equal(account_absent(account), 10 * (cards - 1) - 1);
    assert_true(flush_says("absent volume (99)"));
    assert_false(flush_says("absent"));
}

static void a_card_below_the_folder_takes_only_its_own_files(void **state)
{
    const struct account_mount mounts[] = {
        {1, 1, 5, 0}, {2, 2, 0, 0}, {3, 3, 7, 0}};

    (void)state;
    start(SOURCE_WATCH);
    (void)account_set_volumes(account, mounts, 3);
    account_found_file(account, 3);
    restart(ACCOUNT_KILLED);
    assert_int_equal(account_absent(account), 0);
    assert_true(account_set_volumes(account, mounts, 2));
    assert_int_equal(account_absent(account), 6);
    assert_true(account_set_volumes(account, mounts, 1));
    assert_true(account_set_volumes(account, NULL, 0));
    assert_int_equal(account_absent(account), 11);
    assert_false(account_set_volumes(account, mounts, 3));
    assert_int_equal(account_absent(account), 0);
    assert_int_equal(account->now.waiting, 12);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(only_a_cut_of_an_exposed_source_is_a_possible_loss),
        TEST(a_cut_that_takes_only_stored_lines_is_no_loss),
        TEST(the_start_of_a_folder_outlasts_a_cut),
        TEST(a_kill_is_a_possible_loss_of_messages),
        TEST(many_items_and_losses_share_two_syncs),
        TEST(waiting_files_follow_their_volume),
        TEST(a_card_below_the_folder_takes_only_its_own_files),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
