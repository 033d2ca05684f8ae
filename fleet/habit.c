#include "fleet/habit.h"

#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/number.h"
#include "base/text.h"
#include "base/units.h"

#define MEMBER "{\"godwit_habit\":"

static const char *const told_names[HABIT_OFFERS] = {
    "told_policy", "told_parcel", "told_update"};

void habit_note(struct habit *h, uint64_t seen_ms, uint64_t now_ms)
{
    if (h->since_ms == 0 || h->since_ms > now_ms) {
        *h = (struct habit){.since_ms = now_ms,
                            .lost_ms = h->lost_ms,
                            .replaced_ms = h->replaced_ms,
                            .unplanned_ms = h->unplanned_ms,
                            .rejected_ms = h->rejected_ms};
        return;
    }
    if (now_ms <= seen_ms) { /* the clocks of two servers differ */
        return;
    }
    if (now_ms / WEEK_MS != seen_ms / WEEK_MS) {
        h->earlier_gap_ms = h->gap_ms;
        h->gap_ms = 0;
    }
    h->gap_ms = larger_u64(h->gap_ms, now_ms - seen_ms);
}

static bool has_grown(const struct json_node *before,
                      const struct json_node *report, const char *counter)
{
    return json_u64_or(report, counter, 0) > json_u64_or(before, counter, 0);
}

/* The same for a counter that begins at 0 with each start of the agent. */
static bool has_moved(const struct json_node *before,
                      const struct json_node *report, const char *counter)
{
    uint64_t count = json_u64_or(report, counter, 0);

    return count > 0 && count != json_u64_or(before, counter, 0);
}

void habit_note_losses(struct habit *h, const struct json_node *before,
                       const struct json_node *report, uint64_t now_ms)
{
    /* These are among the rejected ones. */
    bool discards = has_moved(before, report, "discarded");
    bool over_budget = has_moved(before, report, "budget_refused_objects");

    if ((discards && !over_budget) || has_grown(before, report, "damaged") ||
        has_moved(before, report, "overwritten")) {
        h->unplanned_ms = now_ms;
    }
    if (discards || has_grown(before, report, "shed") ||
        has_grown(before, report, "damaged")) {
        h->lost_ms = now_ms;
    }
    /* These counts outlast a restart, which those above do not. */
    if (has_moved(before, report, "lost_files") ||
        has_moved(before, report, "lost_logs")) {
        h->lost_ms = h->unplanned_ms = now_ms;
    }
    if (has_moved(before, report, "lost_messages")) {
        h->lost_ms = now_ms;
        if (json_u64_or(report, "flash_budget_bytes", 0) == 0 && !over_budget) {
            h->unplanned_ms = now_ms;
        }
    }
    if (has_moved(before, report, "replaced_files")) {
        h->replaced_ms = now_ms;
    }
    if (has_moved(before, report, "vanished_lines") ||
        has_moved(before, report, "possible_losses") ||
        has_moved(before, report, "repeated_files")) {
        h->stopped_ms = now_ms;
    }
    if (has_grown(before, report, "absent_files")) {
        h->absent_ms = now_ms;
    }
    if (!discards && has_grown(before, report, "rejected")) {
        h->rejected_ms = now_ms;
    }
}

uint64_t habit_limit_ms(const struct habit *h, uint64_t seen_ms)
{
    uint64_t gap = larger_u64(h->gap_ms, h->earlier_gap_ms);
    bool learnt = h->since_ms != 0 && seen_ms >= h->since_ms + HABIT_DAY_MS;

    return larger_u64(2 * gap, learnt ? HABIT_LIMIT_MIN_MS : HABIT_DAY_MS);
}

void habit_put(const struct habit *h, const char *report, size_t len,
               struct buf *out)
{
    const char *members = memchr(report, '{', len);
    struct json_writer w;
    size_t rest;

    CHECK(members != NULL);
    members++;
    rest = len - (size_t)(members - report);
    buf_str(out, MEMBER);
    w = json_write_start(out);
    json_write_u64(&w, "since_ms", h->since_ms);
    json_write_u64(&w, "gap_ms", h->gap_ms);
    json_write_u64(&w, "earlier_gap_ms", h->earlier_gap_ms);
    if (h->lost_ms != 0 || h->rejected_ms != 0) {
        json_write_u64(&w, "lost_ms", h->lost_ms);
        json_write_u64(&w, "rejected_ms", h->rejected_ms);
        json_write_u64(&w, "unplanned_ms", h->unplanned_ms);
    }
    if (h->replaced_ms != 0) {
        json_write_u64(&w, "replaced_ms", h->replaced_ms);
    }
    if (h->stopped_ms != 0) {
        json_write_u64(&w, "stopped_ms", h->stopped_ms);
    }
    if (h->absent_ms != 0) {
        json_write_u64(&w, "absent_ms", h->absent_ms);
    }
    if (h->agent[0] != '\0') {
        json_write_text(&w, "agent", h->agent);
    }
    for (size_t i = 0; i < HABIT_OFFERS; i++) {
        if (h->told[i].since_ms != 0) {
            json_write_object(&w, told_names[i]);
            json_write_u64(&w, "since_ms", h->told[i].since_ms);
            json_write_u64(&w, "at_ms", h->told[i].at_ms);
            json_write_bool(&w, "had_trouble", h->told[i].had_trouble);
            json_write_end(&w);
        }
    }
    json_write_finish(&w);
    /* Only an empty object has no quote. */
    buf_str(out, memchr(members, '"', rest) != NULL ? "," : "");
    buf_append(out, members, rest);
}

/* Parses only the habit, and not the report that follows it. */
static struct json_tree *parse_habit(const char *stored)
{
    return stored != NULL && text_starts(stored, MEMBER)
               ? json_tree_of(stored + strlen(MEMBER))
               : NULL;
}

void habit_read(const char *stored, struct habit *out)
{
    struct json_tree *tree = parse_habit(stored);
    const struct json_node *habit = json_tree_root(tree);

    *out = (struct habit){
        .since_ms = json_u64_or(habit, "since_ms", 0),
        .gap_ms = json_u64_or(habit, "gap_ms", 0),
        .earlier_gap_ms = json_u64_or(habit, "earlier_gap_ms", 0),
        .lost_ms = json_u64_or(habit, "lost_ms", 0),
        .replaced_ms = json_u64_or(habit, "replaced_ms", 0),
        .stopped_ms = json_u64_or(habit, "stopped_ms", 0),
        .absent_ms = json_u64_or(habit, "absent_ms", 0),
        .unplanned_ms = json_u64_or(habit, "unplanned_ms", 0),
        .rejected_ms = json_u64_or(habit, "rejected_ms", 0)};
    json_copy_text(habit, "agent", out->agent, sizeof out->agent);
    for (size_t i = 0; i < HABIT_OFFERS; i++) {
        const struct json_node *told = json_at(habit, told_names[i]);

        out->told[i] = (struct habit_told){
            .since_ms = json_u64_or(told, "since_ms", 0),
            .at_ms = json_u64_or(told, "at_ms", 0),
            .had_trouble = json_is_true(told, "had_trouble")};
    }
    json_tree_free(tree);
}

void habit_strip(const char *stored, struct buf *out)
{
    struct json_tree *tree = parse_habit(stored);
    const struct json_node *habit = json_tree_root(tree);

    if (habit != NULL) {
        stored = habit->raw + habit->raw_len;
        stored += strspn(stored, " \t\r\n");
        stored += *stored == ',';
        buf_char(out, '{');
    }
    buf_str(out, stored);
    json_tree_free(tree);
}
