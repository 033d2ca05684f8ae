/* test_diagnosis.c: the decision table of `godwit diagnose`.
 *
 * Goal: nothing is called lost without a trace of it, and no remedy is chosen
 * while one that loses less is possible.
 * Method: each test changes one piece of evidence at a time.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/json/json_tree.h"
#include "base/mem.h"
#include "cli/admin/diagnosis.h"

#define EXPECT(e, name, what)                                       \
    do {                                                            \
        assert_string_equal(diagnosis_of(&(e)).state, name);        \
        assert_int_equal(diagnosis_of(&(e)).remedy, REMEDY_##what); \
    } while (0)

static const struct inspected_server blank = {
    .sight = {.state = SIGHT_MISSING, .mirror.status = ERR_NOT_FOUND}};

static struct inspected_server voter(uint32_t id)
{
    struct inspected_server s = blank;

    s.sight.state = SIGHT_SOUND;
    s.sight.member = s.sight.has_drives = true;
    s.sight.server = id;
    s.sight.own = (struct survivor_end){
        .last.index = 50, .servers = 3, .voters = 3, .voter = {1, 2, 3}};
    return s;
}

static void only_a_store_that_left_a_trace_is_lost(void **state)
{
    struct inspected_server s[] = {blank, blank};
    struct evidence e = {.servers = s, .server_count = 2};
    bool *traces[] = {&s[0].has_files, &s[0].sight.has_drives,
                      &s[0].sight.member, &s[1].sight.has_drives};

    (void)state;
    for (size_t i = 0; i < sizeof traces / sizeof traces[0]; i++) {
        EXPECT(e, "no-store", FIRST_START);
        *traces[i] = true;
        EXPECT(e, "catalogue-lost", FIND_COPY);
        *traces[i] = false;
    }
    e.backup = &(struct meta_backup_info){.applied = 1};
    EXPECT(e, "catalogue-lost", RESTORE_BACKUP);
}

static void a_running_cluster_knows_whether_a_server_is_new(void **state)
{
    struct json_tree *status = json_tree_of(
        "{\"catalogue\": {\"leader\": 2},"
        " \"cluster\": {\"servers\": [{\"address\": \"old:1\"}]}}");
    struct inspected_server s[] = {blank, voter(2)};
    struct evidence e = {.servers = s, .server_count = 2, .address = "new:1"};

    (void)state;
    EXPECT(e, "catalogue-lost", START_OTHERS);
    s[1].sight.state = SIGHT_RUNNING;
    s[1].status = json_tree_root(status);
    EXPECT(e, "no-store", JOIN);
    e.address = "old:1";
    EXPECT(e, "catalogue-lost", JOIN);
    e.has_peers = true;
    EXPECT(e, "catalogue-lost", START);
    json_tree_free(status);
}

static void the_newest_copy_is_chosen(void **state)
{
    struct inspected_server s = blank;
    struct meta_backup_info backup = {.applied = 10};
    struct evidence e = {.servers = &s, .server_count = 1, .backup = &backup};

    (void)state;
    s.sight.state = SIGHT_BEHIND;
    s.sight.own.last.index = 10;
    EXPECT(e, "rolled-back", RECOVER);
    s.sight.mirror.status = ERR_DENIED;
    EXPECT(e, "rolled-back", FIX_MIRROR);
    s.sight.unseen = (struct err){"a drive cannot be read"};
    EXPECT(e, "rolled-back", MOUNT_DRIVE);
    s.sight.mirror = (struct prospect){.entry = 20, .newer = true};
    s.sight.has_mirror = true;
    backup.applied = 20;
    EXPECT(e, "rolled-back", RESTORE_MIRROR);
    e.backup_others[0].index = 6; /* it is ahead only in a later partition */
    EXPECT(e, "rolled-back", RESTORE_BACKUP);
    backup.applied = 21;
    s.sight.mirror.others[0].index = 7; /* each is ahead in one partition */
    EXPECT(e, "rolled-back", RESTORE_MIRROR);
    e.backup_others[0].index = 7;
    EXPECT(e, "rolled-back", RESTORE_BACKUP);
    e.backup_status = ERR_DENIED;
    EXPECT(e, "rolled-back", PASS_BACKUP_KEY);
    e.backup_status = ERR_MISMATCH;
    EXPECT(e, "rolled-back", RESTORE_MIRROR);
    s.sight.foreign = (struct err){"a drive belongs to another store"};
    EXPECT(e, "wrong-folders", FIX_OPTIONS);
}

static void the_newest_catalogue_is_so_in_all_partitions(void **state)
{
    struct inspected_server s[] = {voter(1), voter(2), blank, blank, blank};
    struct evidence e = {.servers = s, .server_count = 5};

    (void)state;
    for (size_t i = 0; i < 2; i++) {
        s[i].sight.own.servers = s[i].sight.own.voters = 5;
    }
    EXPECT(e, "majority-lost", RECOVER);
    s[1].sight.others[2].index = 1;
    EXPECT(e, "majority-lost", USE_OTHER_SERVER);
    s[0].sight.own.last.index++;
    EXPECT(e, "majority-lost", COMBINE_MIRRORS);
    e.other_drive_count = 1;
    s[0].sight.mirror = (struct prospect){.newer = true};
    s[0].sight.has_mirror = true;
    EXPECT(e, "majority-lost", RESTORE_MIRROR);
}

static void an_intact_catalogue_is_kept_unless_it_is_superseded(void **state)
{
    struct inspected_server s[] = {voter(1), voter(2), voter(3)};
    struct evidence e = {.servers = s, .server_count = 3};

    (void)state;
    EXPECT(e, "stopped", START);
    s[0].sight.diverged = true;
    EXPECT(e, "diverged", CHOOSE_HISTORY);
    e.obstacle = ERR_IO;
    EXPECT(e, "unreadable", FIX_ACCESS);
    s[1].sight.own.era = 1;
    EXPECT(e, "outdated", REJOIN);
    s[0].sight.state = SIGHT_RUNNING;
    EXPECT(e, "not-ready", WAIT);
}

static void a_cluster_is_rebuilt_only_without_a_majority(void **state)
{
    struct inspected_server s[] = {voter(1), voter(2), voter(3)};
    struct evidence e = {.servers = s, .server_count = 3};

    (void)state;
    s[0].sight.state = SIGHT_DAMAGED;
    s[1].sight.state = SIGHT_UNREADABLE;
    EXPECT(e, "catalogue-damaged", REJOIN);
    s[1] = blank;
    EXPECT(e, "catalogue-damaged", USE_OTHER_SERVER);
    s[2].sight.state = SIGHT_RUNNING;
    EXPECT(e, "catalogue-damaged", STOP_OTHERS);
    s[2] = blank;
    s[0].sight.has_mirror = true;
    s[0].sight.mirror =
        (struct prospect){.server = {.server = 1, .index = 3, .applied = 3},
                          .mirrors = 1,
                          .current = 1};
    EXPECT(e, "catalogue-damaged", NAME_DRIVES);
    s[0].sight.others_empty = 2;
    EXPECT(e, "catalogue-damaged", RESTORE_PARTIAL_MIRROR);
    s[0].sight.state = SIGHT_SOUND;
    EXPECT(e, "majority-lost", RECOVER);
}

static void a_cause_comes_before_its_effect(void **state)
{
    static const struct {
        const char *effect, *cause;
        unsigned server;
        const char *state;
        enum remedy remedy;
    } cases[] = {
        {"some-advice", "other-advice", 0, "well", REMEDY_NONE},
        {"no-quorum", "catalogue-damaged", 1, "catalogue-damaged", REMEDY_STOP},
        {"server-down", "no-quorum", 0, "no-leader", REMEDY_START_VOTERS},
        {"data-unreadable", "drive-failed", 1, "drive-down", REMEDY_FIX_DRIVE},
        {"data-unreadable", "drive-failed", 2, "lost", REMEDY_HEAL},
        {"data-unreadable", "catalogue-restored", 0, "lost",
         REMEDY_UNDO_RESTORE},
        {"data-moving", "catalogue-restored", 0, "paused", REMEDY_RESUME},
        {"shards-rebuilding", "drive-full", 1, "drive-full", REMEDY_OF_FINDING},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const char *severity = i == 0 ? "advice" : "degraded";
        char *text = mem_printf(
            "{\"cluster\": {\"server\": 1}, \"findings\": ["
            "{\"name\": \"%s\", \"severity\": \"%s\"},"
            "{\"name\": \"%s\", \"severity\": \"%s\", \"server\": %u}]}",
            cases[i].effect, severity, cases[i].cause, severity,
            cases[i].server);
        struct json_tree *status = json_tree_of(text);
        const struct inspected_server s = {.sight.state = SIGHT_RUNNING,
                                           .status = json_tree_root(status)};
        const struct evidence e = {.servers = &s,
                                   .server_count = 1,
                                   .findings = json_at(s.status, "findings")};

        assert_string_equal(diagnosis_of(&e).state, cases[i].state);
        assert_int_equal(diagnosis_of(&e).remedy, cases[i].remedy);
        json_tree_free(status);
        free(text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_store_that_left_a_trace_is_lost),
        cmocka_unit_test(a_running_cluster_knows_whether_a_server_is_new),
        cmocka_unit_test(the_newest_copy_is_chosen),
        cmocka_unit_test(the_newest_catalogue_is_so_in_all_partitions),
        cmocka_unit_test(an_intact_catalogue_is_kept_unless_it_is_superseded),
        cmocka_unit_test(a_cluster_is_rebuilt_only_without_a_majority),
        cmocka_unit_test(a_cause_comes_before_its_effect),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
