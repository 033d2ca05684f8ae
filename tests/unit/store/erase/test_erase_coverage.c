/* test_erase_coverage.c: whether an erasure covers a version, by each kind of
 * evidence.
 *
 * Method: one table, with a row for each kind and a letter for each situation.
 * C covers, m may cover, and a dot spares.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/buf.h"
#include "crypto/requests/sigv4.h"
#include "meta/tables/erasures/meta_erase.h"
#include "store/documents/s3_attrs.h"
#include "store/erase/erase_coverage.h"

#define ASKED 1000000
#define ENDED (ASKED + 5000)
#define SKEW SIGV4_SKEW_MAX_MS
#define VERSION 7

/* The columns are in the order in which the tests below make them. */
static const struct {
    const char *times, *states, *selectors, *others, *details;
} table[EVIDENCE_KINDS] = {
    // clang-format off
    [EVIDENCE_STORED]       = {".........", "CC..", "CCCCC.", "......", "mCC..."},
    [EVIDENCE_OLD_STORE]    = {"CC.......", "CCC.", "CCCCC.", "......", "mCC.C."},
    [EVIDENCE_OFFERED]      = {"C........", "CCC.", "CCCCC.", "......", "m.C..."},
    [EVIDENCE_NEVER_HERE]   = {"mm.......", "mmm.", "mmmmm.", "......", "mmm..."},
    [EVIDENCE_PERHAPS_HERE] = {"mmmmmm...", "mmm.", "mmmmm.", "......", "mmmmmm"},
    [EVIDENCE_ONCE_HERE]    = {"CCmmmm...", "CCC.", "CCCCC.", "......", "mmCmmm"},
    [EVIDENCE_LISTED]       = {"mmmmmmmm.", "mmmm", "mmmmmm", "m..mmm", "mmmmmm"},
    [EVIDENCE_UNREADABLE]   = {"mm.......", "mmmm", "mmmmmm", "m..mmm", "mmm..."},
    [EVIDENCE_OWN_REPLICA]  = {"Cm.......", "CCC.", "CCCCC.", "......", "mCC..."},
    [EVIDENCE_ANY_REPLICA]  = {"CC.......", "CCC.", "mCCCC.", "......", "mCm..."},
    [EVIDENCE_EVENT]        = {"CCCC.....", "CCCm", "mCCmmm", "m..mmm", "mCCCmm"},
    // clang-format on
};

static struct meta_erase request(enum meta_erase_selector selector)
{
    static const char *const keys[] = {NULL, "ann/a", "ann/a", "ann/",
                                       "",   "",      ""};

    return (struct meta_erase){.selector = selector,
                               .key = (char *)keys[selector],
                               .version = VERSION,
                               .field = (char *)"person",
                               .value = (char *)"17",
                               .created_ms = ASKED,
                               .state = META_ERASE_RUNNING};
}

static struct erase_evidence evidence(int kind, uint64_t time_ms)
{
    return (struct erase_evidence){.kind = kind,
                                   .key = "ann/a",
                                   .version = VERSION,
                                   .time_ms = time_ms,
                                   .dated_ms = time_ms,
                                   .bound_since_ms = ASKED,
                                   .precedes_in_log = true};
}

static void expect(const char *row, size_t column, struct meta_erase e,
                   struct erase_evidence v)
{
    char found = ".mC"[erase_coverage(&e, &v)];

    if (found != row[column]) {
        fail_msg("kind %d, letter %zu of %s: %c", v.kind, column, row, found);
    }
}

static void each_kind_has_its_rule_of_time(void **state)
{
    static const uint64_t times[] = {
        ASKED - 1,       ASKED,        ASKED + 1,        ENDED,
        ENDED + 1,       ASKED + SKEW, ASKED + SKEW + 1, ENDED + SKEW,
        ENDED + SKEW + 1};
    struct meta_erase e = request(META_ERASE_PREFIX);

    (void)state;
    e.state = META_ERASE_DONE;
    e.done_ms = ENDED;
    for (int kind = 0; kind < EVIDENCE_KINDS; kind++) {
        for (size_t i = 0; i < sizeof times / sizeof times[0]; i++) {
            expect(table[kind].times, i, e, evidence(kind, times[i]));
        }
    }
}

static void a_pattern_covers_as_a_prefix_does(void **)
{
    struct meta_erase prefix = request(META_ERASE_PREFIX), pattern = prefix;

    pattern.selector = META_ERASE_PATTERN;
    for (int kind = 0; kind < EVIDENCE_KINDS; kind++) {
        const struct erase_evidence v = evidence(kind, ASKED - 1);

        pattern.key = (char *)"*/";
        assert_int_equal(erase_coverage(&pattern, &v),
                         erase_coverage(&prefix, &v));
        pattern.key = (char *)"*/a/";
        assert_int_equal(erase_coverage(&pattern, &v), ERASE_SPARES);
    }
}

static void a_cancelled_request_covers_nothing(void **state)
{
    struct meta_erase e = request(META_ERASE_PREFIX);

    (void)state;
    for (int kind = 0; kind < EVIDENCE_KINDS; kind++) {
        for (e.state = META_ERASE_RUNNING; e.state <= META_ERASE_CANCELLED;
             e.state++) {
            expect(table[kind].states, e.state - META_ERASE_RUNNING, e,
                   evidence(kind, ASKED - 1));
        }
    }
}

static void a_selector_takes_its_own_and_no_others(void **state)
{
    static const char *const other_keys[] = {NULL, "ann/a", "ann/", "anna",
                                             "",   "",      ""};
    struct buf attrs = {0};

    (void)state;
    s3_attrs_begin(&attrs);
    s3_attrs_add(&attrs, "x-amz-meta-person", "17");
    s3_attrs_add(&attrs, "x-amz-meta-godwit-device", "17");
    for (int kind = 0; kind < EVIDENCE_KINDS; kind++) {
        struct erase_evidence v = evidence(kind, ASKED - 1);
        v.attrs = attrs.data;
        v.attrs_len = attrs.len;
        for (int by = META_ERASE_VERSION; by <= META_ERASE_POLICY; by++) {
            struct meta_erase e = request(by);
            expect(table[kind].selectors, by - META_ERASE_VERSION, e, v);
            e.key = (char *)other_keys[by];
            e.value = (char *)"1";
            e.version++;
            expect(table[kind].others, by - META_ERASE_VERSION, e, v);
        }
    }
    buf_free(&attrs);
}

static void a_detail_counts_only_for_its_kinds(void **state)
{
    (void)state;
    for (int kind = 0; kind < EVIDENCE_KINDS; kind++) {
        const char *row = table[kind].details;
        struct erase_evidence unread = evidence(kind, ASKED - 1);
        struct erase_evidence unbound = unread, foreign = unread;
        struct erase_evidence later = evidence(kind, ASKED + 1);
        struct meta_erase by_id = request(META_ERASE_VERSION);

        unread.attrs_unknown = true;
        expect(row, 0, request(META_ERASE_SUBJECT), unread);
        unbound.bound_since_ms++;
        expect(row, 1, request(META_ERASE_KEY), unbound);
        foreign.precedes_in_log = false;
        expect(row, 2, request(META_ERASE_KEY), foreign);
        expect(row, 3, request(META_ERASE_KEY), later);
        expect(row, 4, by_id, later);
        by_id.version = later.version = META_VERSION_NULL;
        expect(row, 5, by_id, later);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_kind_has_its_rule_of_time),
        cmocka_unit_test(a_pattern_covers_as_a_prefix_does),
        cmocka_unit_test(a_cancelled_request_covers_nothing),
        cmocka_unit_test(a_selector_takes_its_own_and_no_others),
        cmocka_unit_test(a_detail_counts_only_for_its_kinds),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
