/* test_survival.c: what a store survives, and why not more.
 *
 * Goal: each weakness lowers the right number, and is named.
 * Method: a sound store with a disk for each folder gets one weakness.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/json/json_write.h"
#include "base/names.h"
#include "erasure/map_plan.h"
#include "store/health/survival_text.h"

#define MOST 10
#define DATA_DISK 100

static struct survival_server servers[MOST];
static struct survival_drive drives[MOST];
static struct map_list maps;
static struct survival_facts facts;

/* Each server is a voter with a zone of its own. */
static void build_with(struct ec_policy code, uint16_t server_count,
                       uint16_t drive_count)
{
    struct map_drive placed[MOST];

    for (uint16_t i = 0; i < server_count; i++) {
        servers[i] = (struct survival_server){
            .id = i + 1u,
            .answered = true,
            .votes = true,
            .zone = i,
            .data_disk = DATA_DISK + i,
            .mirror_fatal_losses = server_count == 1 ? 3 : 2,
            .key_flags = SURVIVAL_KEY_EXISTS,
            .share_threshold = 4};
    }
    for (uint16_t i = 0; i < drive_count; i++) {
        uint16_t server = i % server_count;
        drives[i] = (struct survival_drive){
            .id = i,
            .server = server,
            .disk = i + 1u,
            .flags = SURVIVAL_WORKS | SURVIVAL_HAS_SHARE};
        placed[i] = (struct map_drive){.id = i,
                                       .node = server,
                                       .zone = server,
                                       .weight = 1,
                                       .free_bytes = 1};
    }
    map_list_free(&maps);
    assert_int_equal(
        map_make(code, 16, placed, drive_count, &maps.maps[0], NULL), 0);
    maps.count = 1;
    facts = (struct survival_facts){.servers = servers,
                                    .server_count = server_count,
                                    .drives = drives,
                                    .drive_count = drive_count,
                                    .drives_expected = drive_count,
                                    .maps = &maps};
}

static void build(uint16_t server_count, uint16_t drive_count)
{
    build_with((struct ec_policy){.k = 4, .m = 2}, server_count, drive_count);
}

/* All @words must occur in the JSON or in the text of the layout. */
static void expect(const char *summary, const char *const *words)
{
    const struct survival s = survival_evaluate(&facts);
    struct buf said = {0}, all = {0};
    struct json_writer w = json_write_start(&all);

    survival_text_summary(&facts, &s, &said);
    assert_string_equal((const char *)said.data, summary);
    survival_text_json(&facts, &s, &w);
    json_write_finish(&w);
    survival_text_layout(&s, &all);
    for (; *words != NULL; words++) {
        if (strstr((const char *)all.data, *words) == NULL) {
            fail_msg("%s lacks %s", (const char *)all.data, *words);
        }
    }
    buf_free(&said);
    buf_free(&all);
}

static void only_the_code_limits_a_sound_store(void **state)
{
    (void)state;
    build(1, 6);
    expect("2 drive failures or 2 disk failures",
           STRINGS("\"says\":[]", "4+2 can spare 2", "tolerate 2 drive",
                   "any 2 disks."));
    build(3, 6);
    expect(
        "2 drive failures or 2 disk failures or 1 server failure or 1 zone "
        "failure",
        STRINGS("\"says\":[]", "any 2 drives, or any 1 node"));
}

static void global_parity_that_is_in_doubt_does_not_count(void **state)
{
    (void)state;
    build_with((struct ec_policy){.k = 6, .m = 4, .l = 2}, 1, 10);
    assert_int_equal(survival_evaluate(&facts).store.drives, 3);
    facts.doubts_global_parity = true;
    expect("1 drive failure or 1 disk failure",
           STRINGS("only the local groups", "tolerate 1 drive"));
    assert_false(survival_evaluate(&facts).shards_share_drives);
    drives[0].flags = drives[1].flags = drives[2].flags = 0;
    assert_int_equal(survival_evaluate(&facts).store.drives, 0);
    assert_int_equal(survival_evaluate(&facts).objects.groups_lost, 0);
}

static void drives_in_the_data_folder_do_not_replace_it(void **state)
{
    (void)state;
    build(1, 6);
    for (size_t i = 0; i < 6; i++) {
        drives[i].disk = DATA_DISK;
        drives[i].flags |= SURVIVAL_NESTED;
    }
    expect("2 drive failures, but no disk failure",
           STRINGS("6 drives share one disk", "folders\":null",
                   "inside a data folder", "One failed disk"));
}

static void each_lost_drive_lowers_every_view(void **state)
{
    (void)state;
    build(1, 6);
    drives[0].flags = SURVIVAL_HANGS;
    expect("1 drive failure or 1 disk failure",
           STRINGS("Drive 0 hangs", "tolerate 1 drive", "loss of any 1 drive"));
    drives[1].flags = 0;
    expect("nothing: the next drive that fails can lose data",
           STRINGS("1 drive is out of service", "unless one of them",
                   "is reduced", "does not survive"));
    drives[2].flags = 0;
    facts.shards.chunks_lost = facts.groups_lost = 1;
    expect("nothing more: some objects are unreadable already",
           STRINGS("too many shards are missing", "cannot be read now"));
}

static void in_doubt_nothing_is_promised(void **state)
{
    static const char nothing[] =
        "nothing for certain until all shards are checked and repaired";
    static const char at_risk[] =
        "nothing for certain: the next drive that fails may lose data";
    static const char zeros[] =
        "\"drives\":0,\"disks\":0,\"servers\":0,\"zones\":0";

    (void)state;
    build(3, 6);
    facts.shards.unchecked.count = 1;
    expect(nothing, STRINGS(zeros, "being checked", "may not survive"));
    facts.shards = (struct survey){.chunks_queued = 1};
    expect(nothing, STRINGS(zeros, "is reduced"));
    build(3, 6);
    servers[2].answered = false;
    servers[2].name = "s3";
    expect(
        "a further drive failure only if no shard is missing, which is unknown "
        "while s3 is away",
        STRINGS(zeros, "loses its quorum"));
    drives[2].flags = drives[5].flags = 0;
    expect(
        "no further failure while s3 is away: the next drive that fails may "
        "lose data",
        STRINGS(zeros));
    build(1, 6);
    facts.shards.chunks_queued = 1;
    drives[0].flags = 0;
    expect(nothing, STRINGS(zeros));
    drives[1].flags = 0;
    expect(at_risk, STRINGS(zeros));
    build(1, 6);
    map_list_free(&maps);
    expect(at_risk, STRINGS(zeros));
}

static void the_data_disk_needs_a_mirror_and_a_key(void **state)
{
    (void)state;
    build(1, 6);
    servers[0].mirror_fatal_losses = 0;
    expect("2 drive failures, but no disk failure",
           STRINGS("lack a complete mirror", "fewer failed disks"));
    build(1, 6);
    servers[0].share_threshold = 7;
    servers[0].key_flags |= SURVIVAL_KEY_PROVIDED;
    expect("2 drive failures, but no disk failure",
           STRINGS("do not yield the root key", "only with a copy of it",
                   "kms root confirm"));
    servers[0].key_flags |= SURVIVAL_KEY_CONFIRMED;
    expect("2 drive failures or 2 disk failures", STRINGS("\"says\":[]"));
}

static void shares_of_different_rounds_do_not_combine(void **state)
{
    (void)state;
    build(3, 6);
    servers[1].share_round = 1;
    servers[2].share_round = 2;
    assert_int_equal(survival_evaluate(&facts).obstacle, OBSTACLE_ROOT_KEY);
    assert_int_equal(survival_evaluate(&facts).store.disks, 1);
}

static void too_few_drives_servers_or_voters_are_named(void **state)
{
    static const char no_server[] =
        "2 drive failures or 2 disk failures, but no server failure";

    (void)state;
    build(1, 3);
    servers[0].share_threshold = 2;
    expect("1 drive failure or 1 disk failure", STRINGS("several shards"));
    build(2, 6);
    expect(no_server, STRINGS("One server holds more"));
    build(3, 6);
    servers[2].votes = false;
    expect(no_server, STRINGS("loses its quorum"));
}

static void expect_needed(const char *ids)
{
    const struct survival s = survival_evaluate(&facts);
    struct buf json = {0}, member = {0};
    struct json_writer w = json_write_start(&json);

    survival_text_json(&facts, &s, &w);
    json_write_finish(&w);
    buf_printf(&member, "\"quorum_needs\":[%s]", ids);
    if (strstr((const char *)json.data, (const char *)member.data) == NULL) {
        fail_msg("%s lacks %s", (const char *)json.data,
                 (const char *)member.data);
    }
    buf_free(&member);
    buf_free(&json);
}

static void the_servers_that_the_quorum_needs_are_listed(void **state)
{
    (void)state;
    build(3, 6);
    expect_needed("");
    servers[1].answered = false;
    expect_needed("1,3");
    servers[2].answered = false;
    expect_needed("1,2,3"); /* It is lost already. */
    build(3, 6);
    servers[2].votes = false;
    expect_needed("1,2");
    build(1, 6);
    expect_needed("1");
    servers[0].id = 0;
    expect_needed("");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_code_limits_a_sound_store),
        cmocka_unit_test(global_parity_that_is_in_doubt_does_not_count),
        cmocka_unit_test(drives_in_the_data_folder_do_not_replace_it),
        cmocka_unit_test(each_lost_drive_lowers_every_view),
        cmocka_unit_test(in_doubt_nothing_is_promised),
        cmocka_unit_test(the_data_disk_needs_a_mirror_and_a_key),
        cmocka_unit_test(shares_of_different_rounds_do_not_combine),
        cmocka_unit_test(too_few_drives_servers_or_voters_are_named),
        cmocka_unit_test(the_servers_that_the_quorum_needs_are_listed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
