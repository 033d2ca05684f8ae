#include "edge-agent/intake/gather_log.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/number.h"
#include "edge-agent/intake/gather_group.h"
#include "edge-agent/intake/intake_internal.h"
#include "fleet/readings_name.h"

static struct group *find_open(struct gather *g, const char *folder)
{
    for (size_t i = 0; i < GATHER_GROUPS_MAX; i++) {
        if (g->groups[i].is_log && strcmp(g->groups[i].folder, folder) == 0) {
            return &g->groups[i];
        }
    }
    return nullptr;
}

/* An unused group has the earliest deadline. */
static struct group *find_earliest(struct gather *g)
{
    struct group *earliest = g->groups;

    for (size_t i = 1; i < GATHER_GROUPS_MAX; i++) {
        if (g->groups[i].close_ms < earliest->close_ms) {
            earliest = &g->groups[i];
        }
    }
    return earliest;
}

/* An object's name must cover the time in which its lines were taken, even if
 * the clock jumps. */
static bool has_room(const struct group *group, const struct gather_reading *r,
                     uint64_t count, uint64_t now_ms)
{
    return group->keep_rule == r->keep_rule && group->class_id == r->class_id &&
           group->text.len + r->text->len <= r->rule->size &&
           group->count + count <= r->rule->count && now_ms >= group->last_ms &&
           now_ms - group->first.time_ms < READINGS_SPAN_MAX_MS;
}

/* Returns the group for a batch whose first line is @age_ms old, or nullptr if
 * its name is refused. */
static struct group *choose_group(struct gather *g,
                                  const struct gather_reading *r,
                                  const struct log_batch *batch,
                                  uint64_t age_ms, uint64_t now_ms)
{
    gather_bound(g, r->keep_rule);
    struct group *group = find_open(g, batch->folder);

    if (group != nullptr && has_room(group, r, batch->count, now_ms)) {
        return group;
    }
    group = group != nullptr ? group : find_earliest(g);
    gather_group_close(g, group);
    if (!gather_group_open(g, group, r, mem_strdup(batch->folder))) {
        return nullptr;
    }
    group->is_log = true;
    group->close_ms -= smaller_u64(age_ms, r->rule->wait_ms);
    group->arrival.since_ms -= (int64_t)age_ms;
    /* A request for kept lines closes the groups only once, and then waits for
     * the batches that were under way. */
    if (r->keep_rule >= 0 &&
        group->arrival.since_ms <= (int64_t)g->flushed_ms) {
        group->close_ms = clock_mono_ms();
    }
    return group;
}

/* A batch has one id, so it cannot be split by subject. The label tells an
 * erasure that the object may have anybody's lines. */
static void label(struct gather *g, struct group *group, const struct buf *text)
{
    const char *field = group->rule->subject;

    if (*field == '\0' || group->label.len > 0) {
        return;
    }
    const struct subject s =
        subject_find(&g->in->rules, field, &(struct intake_meta){}, text);

    if (s.value != nullptr || s.hidden != nullptr) {
        buf_append(&group->label, EDGE_UNSORTED_BY, sizeof EDGE_UNSORTED_BY);
        buf_append(&group->label, field, strlen(field) + 1);
    }
    free(s.value);
}

static void add(struct gather *g, struct group *group, const struct buf *text,
                const struct log_batch *batch, uint64_t age_ms, uint64_t now_ms)
{
    struct start *first = &group->first;

    CHECK(group->unwritten.count == group->count);
    group->unwritten = (struct start){
        .at = group->text.len,
        .count = group->count,
        .marks = g->mark_count,
        .time_ms =
            larger_u64(now_ms - smaller_u64(age_ms, now_ms), group->last_ms),
        .earliest_ms = batch->earliest_ms,
        .latest_ms = batch->latest_ms};
    if (group->count == 0) {
        *first = group->unwritten;
    }
    first->earliest_ms = smaller_u64(first->earliest_ms, batch->earliest_ms);
    first->latest_ms = larger_u64(first->latest_ms, batch->latest_ms);
    label(g, group, text);
    buf_append(&group->text, text->data, text->len);
    group->count += batch->count;
    group->last_ms = now_ms;
    g->unwritten += (size_t)batch->count;
    /* The piece must stay the last object, so the next tick closes the group.
     */
    if (group->count >= group->rule->count ||
        group->text.len >= group->rule->size) {
        group->close_ms = clock_mono_ms();
    }
}

/* A group's text is never redacted again, and the rules may have changed since
 * the lines came. */
static int redact(struct intake *in, const struct intake_what *what,
                  const void *text, struct buf *out, struct err *err)
{
    struct redact_stream *r = intake_redaction(in, what);

    if (r == nullptr) {
        buf_append(out, text, (size_t)what->size);
        return 0;
    }
    int code = redact_stream_update(r, text, (size_t)what->size, out, err);

    if (code == 0) {
        code = redact_stream_final(r, out, err);
    }
    if (code == 0) {
        intake_note_unredacted(in, r, what->key, what->key_len);
    }
    redact_stream_free(r);
    return code;
}

int gather_log_put(struct intake *in, const struct intake_what *what,
                   const struct log_batch *batch, struct err *err)
{
    [[gnu::cleanup(buf_wipe)]] struct buf text = {};
    const size_t len = strlen(batch->folder);
    const uint64_t now_ms = clock_real_ms(), age_ms = what->duration.ms;
    const struct gather_reading r = {
        .rule = gather_rule(&in->rules, batch->folder, len, len),
        .keep_rule = intake_keep_rule(in, what->key, what->key_len),
        .class_id = what->class_id,
        .text = &text};
    struct group *group = nullptr;

    CHECK(batch->count > 0 && what->has_wrapped_lines);
    if (r.rule != nullptr) {
        int code = redact(in, what, batch->text, &text, err);

        if (code != 0) {
            return code;
        }
        group = choose_group(in->gather, &r, batch, age_ms, now_ms);
    }
    if (group == nullptr) {
        return intake_put_whole(in, what, batch->text, nullptr, nullptr, err);
    }
    add(in->gather, group, &text, batch, age_ms, now_ms);
    int code = gather_group_write(in->gather, group, err);

    in->gather->taken += code == 0 ? batch->count : 0;
    return code;
}

void gather_log_withdraw(struct intake *in, const char *folder)
{
    struct group *group = find_open(in->gather, folder);

    if (group != nullptr) {
        gather_group_abandon(in->gather, group);
    }
}
