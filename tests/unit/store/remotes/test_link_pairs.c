/* test_link_pairs.c: how a check decides about a version that the remote lacks.
 *
 * Goal (R5): what the remote has erased or may have let expire is never sent,
 * and what may have been deleted on purpose only by force.
 * Method: the pure functions, with fixed times.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "store/documents/s3_lifecycle.h"
#include "store/remotes/links/link_pairs.h"

#define DAY ((uint64_t)86400000)

static void only_a_loss_is_mended(void **state)
{
    static const struct {
        struct link_absence absence;
        enum link_count count;
    } cases[] = {
        {{.fate = META_FATE_PRESENT}, LINK_COMPARED},
        {{.fate = META_FATE_ERASED, .force = true}, LINK_ENDED},
        {{.fate = META_FATE_EXPIRED, .force = true}, LINK_ENDED},
        {{.fate = META_FATE_REMOVING, .force = true}, LINK_PENDING},
        {{.fate = META_FATE_MISSING, .peer = true, .doubtful = true},
         LINK_SENT},
        {{.fate = META_FATE_REMOVED}, LINK_SENT},
        {{.fate = META_FATE_REMOVED, .doubtful = true}, LINK_WITHHELD},
        {{.fate = META_FATE_REMOVED, .peer = true}, LINK_ENDED},
        {{.fate = META_FATE_FORGOTTEN, .peer = true, .removals = true},
         LINK_WITHHELD},
        {{.fate = META_FATE_REMOVED, .peer = true, .force = true}, LINK_SENT},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_int_equal(link_decide(&cases[i].absence), cases[i].count);
    }
}

/* The version was written on day 100, and replaced on day @replaced or never.
 */
static bool has_expired(struct s3_lifecycle_rule rule, uint64_t replaced,
                        size_t newer, uint64_t today)
{
    const struct s3_lifecycle rules = {.count = 1, .rules = &rule};
    const struct meta_list_entry e = {.name = (char *)"k",
                                      .modified_ms = 100 * DAY + 1};

    rule.enabled = true;
    return link_may_have_expired(&rules, &e, NULL,
                                 (struct link_place){replaced * DAY, newer, 0},
                                 true, today * DAY);
}

static void a_version_expires_only_after_it_was_replaced(void **state)
{
    struct s3_lifecycle_rule rule = {.noncurrent_days = 5};

    (void)state;
    assert_false(has_expired(rule, 0, 0, 999));
    assert_false(has_expired(rule, 110, 1, 114));
    assert_true(has_expired(rule, 110, 1, 116));
    rule.newer_noncurrent = 2;
    assert_false(has_expired(rule, 110, 2, 116));
    assert_true(has_expired(rule, 110, 3, 116));
}

static void the_remotes_own_marker_replaces_a_version(void **state)
{
    struct s3_lifecycle_rule rule = {.days = 10};

    (void)state;
    assert_false(has_expired(rule, 0, 0, 999));
    rule.noncurrent_days = 5;
    assert_false(has_expired(rule, 0, 0, 114));
    assert_true(has_expired(rule, 0, 0, 117));
}

/* Both buckets had the key before they were versioned. */
static void the_remotes_own_null_version_is_no_replica(void **state)
{
    struct meta_list_entry e = {.name = (char *)"k",
                                .version = META_VERSION_NULL,
                                .size_bytes = 1,
                                .etag = "ours"};
    struct s3_version there[] = {
        {.version = (char *)"null", .size = 1, .etag = (char *)"theirs"},
        {.version = (char *)"renamed", .size = 1, .etag = (char *)"ours"}};
    struct link_pairs p = {.here = {.entries = &e, .count = 1},
                           .there = {.items = there, .count = 2}};

    (void)state;
    link_pairs_by_id(&p);
    assert_ptr_equal(p.replica[0], &there[1]);
    p.there.count = 1; /* now it may be a damaged replica */
    link_pairs_by_id(&p);
    assert_ptr_equal(p.replica[0], &there[0]);
    free(p.replica);
    free(p.taken);
}

/* Earlier releases could date the upload that ended last before the other. */
static void a_remote_that_serves_an_older_version_differs(void **state)
{
    struct meta_list_entry here[] = {
        {.version = 3, .modified_ms = 1000, .size_bytes = 1, .etag = "slow"},
        {.version = 2, .modified_ms = 2000, .is_marker = true}};
    struct s3_version there[] = {
        {.time_ms = 2000, .is_marker = true, .is_latest = true},
        {.time_ms = 1000, .size = 1, .etag = (char *)"slow"}};
    struct link_pairs p = {.here = {.entries = here, .count = 2},
                           .there = {.items = there, .count = 2}};

    (void)state;
    link_pairs_by_id(&p);
    assert_true(link_pairs_serves_older(&p));
    p.here.count = 1; /* now the marker is the remote's own */
    link_pairs_by_id(&p);
    assert_false(link_pairs_serves_older(&p));
    there[0].is_latest = false;
    there[1].is_latest = true;
    assert_false(link_pairs_serves_older(&p));
    free(p.replica);
    free(p.taken);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_remote_that_serves_an_older_version_differs),
        cmocka_unit_test(only_a_loss_is_mended),
        cmocka_unit_test(the_remotes_own_null_version_is_no_replica),
        cmocka_unit_test(a_version_expires_only_after_it_was_replaced),
        cmocka_unit_test(the_remotes_own_marker_replaces_a_version),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
