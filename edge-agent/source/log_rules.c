#include "edge-agent/source/log_rules.h"

#include <stddef.h>

#include "base/check.h"

/* clang-format off */
const struct log_rule log_rules[] = {
    {"open", {.reading = 1, .same_inode = 1}, {0}, LOG_SKIP},

    /* The place itself. A copy may be a little older than the place, if the log
     * grew between logrotate's copying and its truncating. */
    {"unchanged", {.has_place = 1, .same_inode = 1, .live = 1}, {0},
     LOG_UNCHANGED},
    {"renamed", {.has_place = 1, .same_inode = 1}, {0}, LOG_RENAMED},
    {"copied", {.has_place = 1, .named = 1},
     {.reading = 1, .stale = 1, .live = 1}, LOG_COPIED},
    {"restored", {.has_place = 1, .live = 1}, {.reading = 1}, LOG_RESTORED},
    {"adopted", {.has_place = 1, .heir = 1}, {.reading = 1, .stale = 1},
     LOG_ADOPTED},

    /* A new log may begin with the same heading as the one before it. So only a
     * sudden stop is taken to shorten a log; a clean stop syncs it. A rotated
     * file grows no more, so it hides nothing if all its lines are marked. */
    {"cut short", {.sudden = 1, .marked = 1}, {0}, LOG_MARKED},
    {"cut short, rotated", {.sudden = 1, .all_marked = 1}, {.live = 1},
     LOG_MARKED},
    {"returned", {.marked = 1}, {.shortened = 1, .same_birth = 1, .newborn = 1},
     LOG_MARKED},
    {"returned, rotated", {.all_marked = 1},
     {.shortened = 1, .same_birth = 1, .newborn = 1, .live = 1}, LOG_MARKED},

    /* Rotated files that were read. */
    {"earlier", {0}, {.later = 1, .went_back = 1, .live = 1}, LOG_SKIP},
    {"old", {.old = 1}, {0}, LOG_SKIP},
    {"previous", {.previous = 1}, {0}, LOG_SKIP},
    {"open, packed", {.twin = 1, .same_time = 1}, {0}, LOG_SKIP},

    /* Only its size and its time tell what an unreadable file holds. A copy
     * gets a new time even if it has no new lines. */
    {"locked, empty", {.unreadable = 1, .empty = 1}, {0}, LOG_SKIP},
    {"locked, earlier", {.unreadable = 1}, {.later = 1}, LOG_SKIP},
    {"locked, not due", {.unreadable = 1, .beyond = 1}, {0}, LOG_SKIP},
    {"locked, undated", {.unreadable = 1, .named = 1, .own_time = 1}, {0},
     LOG_SKIP},
    {"locked, read", {.unreadable = 1, .same_inode = 1, .same_size = 1}, {0},
     LOG_SKIP},
    {"locked copy",
     {.unreadable = 1, .named = 1, .truncated = 1, .same_size = 1}, {0},
     LOG_LOCKED_COPY},
    {"opaque copy", {.opaque = 1, .named = 1, .truncated = 1}, {0},
     LOG_LOCKED_COPY},
    {"locked", {.unreadable = 1, .named = 1}, {0}, LOG_LOST},

    /* A file with neither the place nor one of the log's names needs the
     * evidence of times. Without it, the file may be another program's, and is
     * never read. */
    {"renumbered", {.renumbered = 1, .follows = 1, .near_gap = 1, .reading = 1},
     {.unreadable = 1, .overlaps = 1, .longer_copy = 1}, LOG_NEXT},
    {"alike, one series",
     {.alike = 1, .one_series = 1, .follows = 1, .in_gap = 1, .reading = 1},
     {.unreadable = 1, .overlaps = 1, .packed = 1, .longer_copy = 1}, LOG_NEXT},
    {"unknown name", {.suspect = 1, .follows = 1, .in_gap = 1},
     {.twin = 1, .longer_copy = 1}, LOG_DOUBTFUL},
    {"stranger", {0}, {.named = 1, .longer_copy = 1}, LOG_SKIP},

    /* Copies that somebody has made or unpacked. Contents alone cannot tell,
     * since a program may write the same lines again. But a later file is
     * written after the place was last in the log, and is renamed after the
     * place's file. An unpacked file is renamed together with the others. */
    {"spare", {.twin = 1, .has_place = 1, .was_there = 1}, {.went_back = 1},
     LOG_SKIP},
    {"spare, named before", {.twin = 1, .has_place = 1, .named_before = 1},
     {.went_back = 1}, LOG_SKIP},
    {"unpacked", {.like_old = 1, .reading = 1, .was_there = 1},
     {.went_back = 1, .twin = 1}, LOG_SKIP},
    {"unpacked, named before", {.like_old = 1, .named_before = 1},
     {.went_back = 1, .twin = 1, .same_head = 1}, LOG_SKIP},
    {"unpacked, large", {.like_old = 1, .reading = 1, .large = 1},
     {.went_back = 1, .twin = 1, .same_head = 1}, LOG_SKIP},
    {"unpacked, place gone", {.like_old = 1, .large = 1, .was_there = 1},
     {.went_back = 1, .reading = 1}, LOG_SKIP},
    {"unpacked, nothing read", {.like_old = 1, .large = 1, .at_start = 1},
     {.went_back = 1, .reading = 1}, LOG_SKIP},

    /* The writer may not have moved on yet, and an empty file may yet be filled
     * with a copy of a released one. */
    {"not begun", {.live = 1, .empty = 1, .reading = 1}, {0}, LOG_SKIP},
    {"not refilled", {.live = 1, .empty = 1, .released = 1}, {0}, LOG_SKIP},

    /* A file that was rotated is not replaced, however alike the next is. */
    {"original", {.reading = 1, .has_place = 1, .original = 1}, {.packed = 1},
     LOG_REPLACES},
    {"replaced", {.reading = 1, .has_place = 1, .vanished = 1}, {.packed = 1},
     LOG_REPLACES},
    {"longer copy", {.longer_copy = 1}, {0}, LOG_REPLACES},

    /* Such as worker-2.log, which has long been written beside worker.log. */
    {"elder, ended", {.infixed = 1, .elder = 1, .in_gap = 1}, {.went_back = 1},
     LOG_DOUBTFUL},
    {"elder", {.infixed = 1, .elder = 1}, {.went_back = 1}, LOG_SKIP},
    {"next", {0}, {0}, LOG_NEXT},
};
/* clang-format on */

static bool fits(const struct log_rule *rule, const struct log_facts *facts)
{
    const uint8_t *has = (const void *)facts, *is = (const void *)&rule->is;
    const uint8_t *is_not = (const void *)&rule->is_not;

    for (size_t i = 0; i < sizeof *facts; i++) {
        if ((has[i] & (is[i] | is_not[i])) != is[i]) {
            return false;
        }
    }
    return true;
}

const struct log_rule *log_rules_decide(const struct log_facts *facts)
{
    const struct log_rule *rule = log_rules;

    CHECK(facts->named || !facts->live);
    CHECK(facts->unreadable || !facts->opaque);
    while (!fits(rule, facts)) {
        rule++;
    }
    return rule;
}
