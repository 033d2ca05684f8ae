/* test_log_rules.c: which file continues a log.
 *
 * Goal: each row decides its case, and no file without one of the log's names
 * or its content is read. Method: a situation for each row, situations that
 * just miss a row, and random facts.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "edge-agent/source/log_rules.h"

/* clang-format off */
static const struct {
    const char *row;
    enum log_verdict verdict;
    struct log_facts facts;
} cases[] = {
    {"locked, empty", LOG_SKIP,
     {.named = 1, .unreadable = 1, .later = 1, .empty = 1}},
    {"old", LOG_SKIP,
     {.named = 1, .unreadable = 1, .later = 1, .old = 1}},
    {"locked, earlier", LOG_SKIP,
     {.named = 1, .unreadable = 1, .went_back = 1}},
    {"locked, not due", LOG_SKIP,
     {.named = 1, .unreadable = 1, .later = 1, .beyond = 1}},
    {"locked, undated", LOG_SKIP,
     {.named = 1, .unreadable = 1, .opaque = 1, .later = 1, .own_time = 1}},
    {"open", LOG_SKIP,
     {.reading = 1, .named = 1, .same_inode = 1, .has_place = 1, .twin = 1,
      .later = 1}},
    {"locked, read", LOG_SKIP,
     {.named = 1, .unreadable = 1, .later = 1, .same_inode = 1,
      .same_size = 1}},
    {"locked copy", LOG_LOCKED_COPY,
     {.named = 1, .unreadable = 1, .later = 1, .truncated = 1,
      .same_size = 1}},
    {"opaque copy", LOG_LOCKED_COPY,
     {.named = 1, .unreadable = 1, .opaque = 1, .later = 1, .truncated = 1}},
    {"locked", LOG_LOST,
     {.named = 1, .unreadable = 1, .later = 1, .truncated = 1}},
    {"locked", LOG_LOST,
     {.named = 1, .unreadable = 1, .later = 1, .same_inode = 1}},
    {"unchanged", LOG_UNCHANGED,
     {.named = 1, .live = 1, .same_inode = 1, .has_place = 1, .sudden = 1}},
    {"renamed", LOG_RENAMED,
     {.same_inode = 1, .has_place = 1}},
    {"copied", LOG_COPIED,
     {.named = 1, .has_place = 1, .truncated = 1}},
    {"adopted", LOG_ADOPTED,
     {.heir = 1, .has_place = 1}},
    {"stranger", LOG_SKIP,
     {.has_place = 1, .later = 1}},
    {"earlier", LOG_SKIP,
     {.named = 1, .has_place = 1, .stale = 1}},
    {"restored", LOG_RESTORED,
     {.named = 1, .live = 1, .has_place = 1}},
    {"cut short", LOG_MARKED,
     {.named = 1, .live = 1, .sudden = 1, .marked = 1, .shortened = 1,
      .same_birth = 1}},
    {"cut short, rotated", LOG_MARKED,
     {.named = 1, .sudden = 1, .all_marked = 1,
      .shortened = 1}},
    {"next", LOG_NEXT,
     {.named = 1, .live = 1, .sudden = 1, .all_marked = 1}},
    {"next", LOG_NEXT,
     {.named = 1, .live = 1, .marked = 1, .shortened = 1}},
    {"returned", LOG_MARKED,
     {.named = 1, .live = 1, .marked = 1}},
    {"next", LOG_NEXT,
     {.named = 1, .live = 1, .marked = 1, .newborn = 1}},
    {"next", LOG_NEXT,
     {.named = 1, .live = 1, .marked = 1, .same_birth = 1}},
    {"returned, rotated", LOG_MARKED,
     {.named = 1, .all_marked = 1}},
    {"stranger", LOG_SKIP,
     {.reading = 1, .renumbered = 1, .later = 1, .follows = 1,
      .near_gap = 1, .overlaps = 1}},
    {"renumbered", LOG_NEXT,
     {.reading = 1, .suspect = 1, .renumbered = 1, .later = 1, .follows = 1,
      .in_gap = 1, .near_gap = 1}},
    {"unknown name", LOG_DOUBTFUL,
     {.suspect = 1, .renumbered = 1, .later = 1, .follows = 1, .in_gap = 1,
      .near_gap = 1}},
    {"stranger", LOG_SKIP,
     {.reading = 1, .suspect = 1, .renumbered = 1, .later = 1, .near_gap = 1}},
    {"alike, one series", LOG_NEXT,
     {.reading = 1, .suspect = 1, .alike = 1, .one_series = 1, .later = 1,
      .follows = 1, .in_gap = 1}},
    {"unknown name", LOG_DOUBTFUL,
     {.reading = 1, .suspect = 1, .alike = 1, .later = 1, .follows = 1,
      .in_gap = 1}},
    {"stranger", LOG_SKIP,
     {.reading = 1, .suspect = 1, .later = 1, .follows = 1, .in_gap = 1,
      .twin = 1}},
    {"stranger", LOG_SKIP,
     {.reading = 1, .later = 1, .follows = 1, .in_gap = 1}},
    {"longer copy", LOG_REPLACES,
     {.reading = 1, .suspect = 1, .heir = 1, .later = 1, .follows = 1,
      .in_gap = 1, .has_place = 1, .longer_copy = 1}},
    {"earlier", LOG_SKIP,
     {.reading = 1, .named = 1}},
    {"next", LOG_NEXT,
     {.reading = 1, .named = 1, .went_back = 1}},
    {"old", LOG_SKIP,
     {.reading = 1, .named = 1, .went_back = 1, .old = 1}},
    {"previous", LOG_SKIP,
     {.reading = 1, .named = 1, .later = 1, .previous = 1}},
    {"open, packed", LOG_SKIP,
     {.reading = 1, .named = 1, .later = 1, .twin = 1,
      .same_time = 1, .packed = 1}},
    {"spare", LOG_SKIP,
     {.reading = 1, .named = 1, .later = 1, .twin = 1,
      .has_place = 1, .was_there = 1}},
    {"spare, named before", LOG_SKIP,
     {.reading = 1, .named = 1, .later = 1, .twin = 1,
      .has_place = 1, .named_before = 1}},
    {"next", LOG_NEXT,
     {.reading = 1, .named = 1, .later = 1, .twin = 1,
      .has_place = 1, .like_old = 1, .large = 1}},
    {"unpacked", LOG_SKIP,
     {.reading = 1, .named = 1, .later = 1, .like_old = 1,
      .was_there = 1, .same_head = 1}},
    {"unpacked, named before", LOG_SKIP,
     {.reading = 1, .named = 1, .later = 1, .like_old = 1,
      .named_before = 1}},
    {"unpacked, large", LOG_SKIP,
     {.reading = 1, .named = 1, .later = 1, .like_old = 1,
      .large = 1}},
    {"next", LOG_NEXT,
     {.reading = 1, .named = 1, .later = 1, .like_old = 1,
      .large = 1, .same_head = 1}},
    {"unpacked, place gone", LOG_SKIP,
     {.named = 1, .later = 1, .like_old = 1, .large = 1,
      .was_there = 1}},
    {"unpacked, nothing read", LOG_SKIP,
     {.named = 1, .later = 1, .like_old = 1, .large = 1,
      .at_start = 1}},
    {"not begun", LOG_SKIP,
     {.reading = 1, .named = 1, .live = 1, .empty = 1, .later = 1}},
    {"not refilled", LOG_SKIP,
     {.released = 1, .named = 1, .live = 1, .empty = 1, .later = 1}},
    {"next", LOG_NEXT,
     {.named = 1, .live = 1, .empty = 1}},
    {"original", LOG_REPLACES,
     {.reading = 1, .named = 1, .later = 1, .has_place = 1,
      .original = 1}},
    {"replaced", LOG_REPLACES,
     {.reading = 1, .vanished = 1, .named = 1, .live = 1, .has_place = 1}},
    {"next", LOG_NEXT,
     {.reading = 1, .named = 1, .live = 1, .has_place = 1}},
    {"next", LOG_NEXT,
     {.reading = 1, .vanished = 1, .named = 1, .live = 1, .has_place = 1,
      .packed = 1}},
    {"longer copy", LOG_REPLACES,
     {.reading = 1, .named = 1, .later = 1, .has_place = 1,
      .longer_copy = 1}},
    {"elder, ended", LOG_DOUBTFUL,
     {.reading = 1, .named = 1, .infixed = 1, .later = 1, .elder = 1,
      .in_gap = 1}},
    {"elder", LOG_SKIP,
     {.reading = 1, .named = 1, .infixed = 1, .later = 1, .elder = 1}},
    {"next", LOG_NEXT,
     {.reading = 1, .named = 1, .infixed = 1, .later = 1, .elder = 1,
      .went_back = 1}},
};
/* clang-format on */

#define CASES (sizeof cases / sizeof *cases)

static void each_situation_has_its_row(void **state)
{
    (void)state;
    for (size_t i = 0; i < CASES; i++) {
        const struct log_rule *rule = log_rules_decide(&cases[i].facts);

        assert_string_equal(rule->name, cases[i].row);
        assert_int_equal(rule->verdict, cases[i].verdict);
    }
}

static void each_row_has_a_situation(void **state)
{
    (void)state;
    for (const struct log_rule *row = log_rules;
         row == log_rules || strcmp(row[-1].name, "next") != 0; row++) {
        size_t i = 0;

        while (i < CASES && log_rules_decide(&cases[i].facts) != row) {
            i++;
        }
        if (i == CASES) {
            fail_msg("no test for the row %s", row->name);
        }
    }
}

static void no_times_let_a_stranger_be_read(void **state)
{
    uint64_t bits = 1;

    (void)state;
    _Static_assert(sizeof(struct log_facts) <= sizeof bits, "the facts fit");
    for (int i = 0; i < 20000; i++) {
        struct log_facts is;

        bits ^= bits << 13;
        bits ^= bits >> 7;
        bits ^= bits << 17;
        memcpy(&is, &bits, sizeof is);
        is.live = is.named = is.renumbered = is.alike = false;
        is.has_place = is.marked = is.all_marked = is.longer_copy = false;
        is.opaque &= is.unreadable;
        assert_true(log_rules_decide(&is)->verdict >= LOG_SKIP);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_situation_has_its_row),
        cmocka_unit_test(each_row_has_a_situation),
        cmocka_unit_test(no_times_let_a_stranger_be_read),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
