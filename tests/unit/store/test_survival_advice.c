/* test_survival_advice.c: which shapes keep serving, and what would help.
 *
 * Goal: the numbers and the advice fit the shape, and a shape that has followed
 * the advice needs none.
 * Method: a table of shapes. Each server is a word: its zone's letter, its
 * number of drives, and "v" for a vote, "n" without the role meta, or "x"
 * without the role gateway.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/json/json_write.h"
#include "erasure/map_plan.h"
#include "store/health/survival_text.h"

#define MOST 16

static struct survival_server servers[MOST];
static struct survival_drive drives[MOST];
static struct map_list maps;
static struct survival_facts facts;

static void add_server(const char *word, size_t len, struct map_drive *placed)
{
    static const char *const names[] = {"1", "2", "3", "4", "5", "6"};
    static const char *const zones[] = {"a", "b", "c"};
    const uint16_t index = (uint16_t)facts.server_count++;
    const uint16_t zone = (uint16_t)(word[0] - 'a');

    servers[index] = (struct survival_server){
        .answered = true,
        .votes = memchr(word, 'v', len) != NULL,
        .lacks_meta_role = memchr(word, 'n', len) != NULL,
        .lacks_gateway_role = memchr(word, 'x', len) != NULL,
        .name = names[index],
        .zone = zone,
        .zone_name = zones[zone]};
    for (int i = 0; i < word[1] - '0'; i++) {
        uint16_t id = (uint16_t)facts.drive_count++;
        drives[id] = (struct survival_drive){
            .id = id, .server = index, .flags = SURVIVAL_WORKS};
        placed[id] = (struct map_drive){.id = id,
                                        .node = index,
                                        .zone = zone,
                                        .weight = 1,
                                        .free_bytes = 1};
    }
}

static void build(const char *code, const char *shape)
{
    struct map_drive placed[MOST];
    struct ec_policy policy;

    facts = (struct survival_facts){
        .servers = servers, .drives = drives, .maps = &maps};
    while (*shape != '\0') {
        size_t len = strcspn(shape, " ");
        add_server(shape, len, placed);
        shape += len + (shape[len] == ' ');
    }
    facts.drives_expected = facts.drive_count;
    map_list_free(&maps);
    assert_int_equal(ec_policy_parse(code, &policy, NULL), 0);
    assert_int_equal(
        map_make(policy, 64, placed, facts.drive_count, &maps.maps[0], NULL),
        0);
    maps.count = 1;
}

static void expect_part(const char *part)
{
    const struct survival s = survival_evaluate(&facts);
    struct buf json = {0};
    struct json_writer w = json_write_start(&json);

    survival_text_json(&facts, &s, &w);
    json_write_finish(&w);
    if (strstr((const char *)json.data, part) == NULL) {
        fail_msg("%s does not contain %s",
                 strstr((const char *)json.data, "keeps_reading"), part);
    }
    buf_free(&json);
}

/* Checks how the member "service" ends. */
static void expect(const char *end)
{
    struct buf wanted = {0};

    buf_printf(&wanted, "%s]}}", end);
    expect_part((const char *)wanted.data);
    buf_free(&wanted);
}

#define SERVES(what) "[\"Reads and writes go on without any " what ".\""

static void each_shape_gets_its_numbers_and_its_advice(void **state)
{
    static const char *const cases[][3] = {
        {"4+2", "a6v", SERVES("2 drives")},
        {"1+1", "a2v",
         "[\"Reads go on without any 1 drive.\",\"Writes need every drive.\""},
        {"4+2", "a1v a1v a1v", SERVES("1 drive or 1 server")},
        {"4+2", "a1v b1v c1v", SERVES("1 drive or 1 server or 1 zone")},
        {"1+2", "a1v a1v a1v",
         "without any 2 drives or 1 server.\",\"Writes go on without any 1 "
         "drive or 1 server.\""},

        {"4+2", "a3v a3",
         "Reads would fail without one server, which has too many shards of a "
         "chunk. Add 1 more server with drives.\",\"All requests would fail "
         "without server 1, which has 1 of 1 vote in the catalogue. Add 1 "
         "server with the role meta.\""},
        {"4+2", "a3v a3v a3v", SERVES("2 drives or 1 server")},
        {"4+2", "a4v a1v a1v", "Add drives to the smaller servers.\""},
        {"4+2", "a4v a2v a2v", SERVES("2 drives or 1 server")},
        {"4+2", "a2v a2n a2n", "Add 2 servers with the role meta.\""},
        {"4+2", "a2v a2vx a2vx", "Add a server with the role gateway.\""},

        {"1+1", "a1v a1v a0v", "left. Add a third server with a drive.\""},
        {"1+1", "a1v a1v a0v a1", SERVES("1 drive or 1 server")},
        {"1+1", "a2v a1v a0v", "left. Add a drive to server 2.\""},
        {"1+1", "a2v a2v a0v", SERVES("1 drive or 1 server")},

        {"4+2", "a1v a1v b1v b1",
         "Add 1 more zone with drives.\",\"All requests would fail without "
         "zone a, which has 2 of 3 votes in the catalogue. Add 1 server with "
         "the role meta outside that zone, so that three zones have one.\""},
        {"4+2", "a1v a1v b1v b1v c2v",
         SERVES("2 drives or 1 server or 1 zone")},
        {"4+2", "a1v a1v b2v c2", "all servers run one version.\""},
        {"4+2", "a1v a1 b2v c2v", SERVES("2 drives or 1 server or 1 zone")},
        {"4+2", "a1v a1v a1v b2v c2v",
         "3 of 5 votes in the catalogue. Add 1 server with the role meta "
         "outside that zone.\""},
        {"4+2", "a1v a1v a1 b2v c2v c0v",
         SERVES("2 drives or 1 server or 1 zone")},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        build(cases[i][0], cases[i][1]);
        expect(cases[i][2]);
    }
}

static void a_zone_of_one_server_is_told_to_get_another(void **state)
{
    (void)state;
    build("4+2", "a3v a3v b3v");
    expect_part("Add a server with drives to zone b.");
    build("4+2", "a3v a3v b3v b3");
    expect_part("go on without any 2 drives or 1 server.");
}

static void the_shape_is_not_blamed_for_what_passes(void **state)
{
    (void)state;
    build("4+2", "a3v a3");
    facts.slots_are_moving = true;
    expect(SERVES("2 drives"));
    facts.slots_are_moving = false;
    facts.shards.unchecked.count = 1;
    expect("\"service\":[");
}

static void full_disks_lower_only_the_promise_of_writes(void **state)
{
    (void)state;
    build("4+2", "a6v");
    drives[0].flags |= SURVIVAL_FULL;
    expect("any 2 drives.\",\"Writes go on without any 1 drive.\"");
    facts.catalogue_is_full = true;
    expect("any 2 drives.\",\"Writes need every drive.\"");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_shape_gets_its_numbers_and_its_advice),
        cmocka_unit_test(a_zone_of_one_server_is_told_to_get_another),
        cmocka_unit_test(the_shape_is_not_blamed_for_what_passes),
        cmocka_unit_test(full_disks_lower_only_the_promise_of_writes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
