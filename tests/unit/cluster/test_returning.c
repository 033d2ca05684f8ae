/* test_returning.c: as which server a set of drives may return.
 *
 * Goal: the drives name one living server, all of its drives get a place, and
 * anything less is refused with advice.
 * Method: a registry of three servers, and a table of folders.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/err.h"
#include "cluster/join_wire.h"
#include "cluster/returning.h"
#include "meta/tables/registry/meta_cluster.h"

static struct meta_server servers[] = {
    {.id = 1, .zone = "a", .roles = META_SERVER_ROLES, .format = 9},
    {.id = 2, .zone = "a", .roles = META_SERVER_ROLES, .format = 9},
    {.id = 3, .zone = "a", .state = META_SERVER_REMOVED}};
static struct meta_drive drives[] = {
    {.id = 0, .server = 1},
    {.id = 1, .server = 2},
    {.id = 2, .server = 2, .state = META_DRIVE_REMOVED},
    {.id = 3, .server = 2},
    {.id = 4, .server = 3, .state = META_DRIVE_REMOVED}};
static const struct meta_registry registry = {
    .servers = servers, .server_count = 3, .drives = drives, .drive_count = 5};

/* A folder is the digit of its drive, or "-" if it holds none. */
static struct join_question question(const char *folders)
{
    static char zone[] = "a";
    struct join_question q = {
        .zone = zone, .roles = META_SERVER_ROLES, .held.any = true};

    for (; *folders != '\0'; folders++) {
        q.held.ids[q.drive_count++] =
            (uint16_t)(*folders == '-' ? JOIN_NO_DRIVE : *folders - '0');
    }
    return q;
}

static void assert_placed(struct join_question q, const char *ids)
{
    struct join_question want = question(ids);
    struct join_answer a = {0};

    assert_int_equal(returning_judge(&registry, &q, &a, NULL), 0);
    assert_int_equal(a.server, 2);
    assert_int_equal(a.drive_count, want.drive_count);
    assert_memory_equal(a.drives, want.held.ids,
                        a.drive_count * sizeof a.drives[0]);
}

static void assert_refused(struct join_question q, const char *advice)
{
    struct join_answer a = {0};
    struct err err;

    assert_int_not_equal(returning_judge(&registry, &q, &a, &err), 0);
    assert_non_null(strstr(err.text, advice));
}

static void every_drive_gets_a_place(void **state)
{
    struct join_question q = question("3");

    (void)state;
    assert_placed(question("31"), "31");
    assert_placed(question("-1"), "31");
    assert_placed(question("123"), "123");
    assert_placed(question("-3-"), "13-");
    assert_refused(q, "also has drive 1");
    q.held.may_lack = true;
    assert_placed(q, "31");
}

static void weak_evidence_is_refused(void **state)
{
    struct join_question q = question("13");
    char zone[] = "b";

    (void)state;
    assert_refused(question("--"), "none of the folders");
    assert_refused(question("130"), "different servers");
    assert_refused(question("139"), "does not know drive 9");
    assert_refused(question("4"), "was removed");
    q.roles = META_SERVER_NODE;
    assert_refused(q, "--roles gateway,node,meta");
    q.zone = zone;
    assert_refused(q, "--zone a");
    q.held.cluster[0] = 1;
    assert_refused(q, "another cluster");
}

static void the_drives_travel_with_the_question(void **state)
{
    struct join_question q = question("3-"), read;
    struct buf bytes = {0};

    (void)state;
    q.token = q.name = q.address = q.endpoint = q.zone;
    q.held.cluster[15] = 7;
    q.held.may_lack = true;
    join_question_encode(&q, &bytes);
    assert_int_equal(
        join_question_decode(bytes.data, bytes.len - 1, &read, NULL),
        ERR_BAD_INPUT);
    assert_int_equal(join_question_decode(bytes.data, bytes.len, &read, NULL),
                     0);
    assert_true(read.held.any && read.held.may_lack);
    assert_int_equal(read.held.cluster[15], 7);
    assert_memory_equal(read.held.ids, q.held.ids, sizeof q.held.ids);
    join_question_free(&read);
    buf_free(&bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_drive_gets_a_place),
        cmocka_unit_test(weak_evidence_is_refused),
        cmocka_unit_test(the_drives_travel_with_the_question),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
