/* test_remote.c: changing the record of a remote.
 *
 * Goal: a change that was overtaken begins again with what is stored now, and
 * no other failure is repeated.
 * Method: a real catalogue, in which a rival writes during the attempts.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "meta/command/revision.h"
#include "meta/propose.h"
#include "meta/tables/replication/meta_link.h"
#include "store/keys/remote.h"
#include "store/store.h"
#include "tests/lib/meta_store.h"
#include "tests/lib/temp_dir.h"

#define NAME "far"

struct race {
    struct store store;
    char *dir;
    unsigned attempts,
        rivals; /* A rival overtakes each of the first attempts. */
    int result; /* of an attempt without a rival */
};

static int set_up(void **state)
{
    struct race *r = mem_calloc(1, sizeof *r);

    r->dir = temp_dir_new();
    r->store.meta = must_open(r->dir);
    *state = r;
    return 0;
}

static int tear_down(void **state)
{
    struct race *r = *state;

    meta_close(r->store.meta);
    temp_dir_free(r->dir);
    free(r);
    return 0;
}

/* Each rival leaves its number as the remote's region. */
static void be_rival(struct race *r, const struct meta_remote *stored)
{
    char region[16];
    const struct meta_remote remote = {.name = (char *)NAME,
                                       .url = (char *)"http://far.invalid",
                                       .region = region,
                                       .access_key = (char *)"key",
                                       .secret = (uint8_t *)"sealed",
                                       .secret_len = 6,
                                       .users = (char *)"",
                                       .ca = (char *)""};
    struct buf command = {0};

    snprintf(region, sizeof region, "%u", r->attempts);
    remote_put_command(stored, &remote, 1, &command);
    assert_int_equal(propose_and_free(r->store.meta, &command, NULL), 0);
}

static int attempt(void *arg, const struct meta_remote *stored, bool *overtaken,
                   struct err *err)
{
    struct race *r = arg;

    (void)err;
    if (r->attempts == 0) {
        assert_null(stored->name);
    } else {
        assert_int_equal(strtoul(stored->region, NULL, 10), r->attempts);
    }
    if (++r->attempts > r->rivals) {
        return r->result;
    }
    be_rival(r, stored);
    *overtaken = true;
    return ERR_PRECONDITION;
}

static void an_overtaken_change_reads_the_remote_again(void **state)
{
    struct race *r = *state;

    r->rivals = 2;
    assert_int_equal(remote_change(&r->store, NAME, attempt, r, NULL), 0);
    assert_int_equal(r->attempts, 3);
}

static void another_refusal_is_final(void **state)
{
    struct race *r = *state;

    r->result = ERR_PRECONDITION;
    assert_int_equal(remote_change(&r->store, NAME, attempt, r, NULL),
                     ERR_PRECONDITION);
    assert_int_equal(r->attempts, 1);
}

static void a_change_that_always_loses_gives_up(void **state)
{
    struct race *r = *state;

    r->rivals = REVISION_TRIES_MAX;
    assert_int_equal(remote_change(&r->store, NAME, attempt, r, NULL),
                     ERR_BUSY);
    assert_int_equal(r->attempts, REVISION_TRIES_MAX);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(an_overtaken_change_reads_the_remote_again),
        TEST(another_refusal_is_final),
        TEST(a_change_that_always_loses_gives_up),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
