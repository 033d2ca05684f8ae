#include "meta/restore/history.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/number.h"
#include "meta/apply/meta_apply.h"
#include "meta/command/command_batch.h"
#include "meta/command/command_decode.h"
#include "meta/db/lookup.h"
#include "meta/raft/raft_entry.h"
#include "meta/raft/raft_log.h"

void history_init(struct history *h, struct meta_db *db, uint64_t snapshot,
                  const struct meta_point *points, size_t count)
{
    struct meta_state state = {0};
    bool readable = meta_state_get(db, &state, NULL) == 0;

    *h = (struct history){.points = points,
                          .count = count,
                          .passed = mem_calloc(count + 1, sizeof(bool)),
                          .has_gap = !readable || state.applied < snapshot,
                          .applied = larger_u64(state.applied, snapshot),
                          .timeline = state.timeline};
    for (size_t i = 0; i < count && !h->has_gap; i++) {
        uint64_t found = 0;
        h->has_gap = lookup_passed(db, NULL, points[i].timeline,
                                   points[i].index, &found) != 0;
        h->passed[i] = found != 0;
    }
}

void history_close(struct history *h)
{
    free(h->passed);
}

/* The current timeline has the changes from the entry @first to the last one.
 */
static void pass(struct history *h, uint64_t first)
{
    for (size_t i = 0; i < h->count; i++) {
        const struct meta_point *p = &h->points[i];
        h->passed[i] |= p->timeline == h->timeline && p->index >= first &&
                        p->index <= h->applied;
    }
}

static void add_command(struct history *h, const struct command *c)
{
    if (c->type ==
        COMMAND_TIMELINE_BEGIN) { /* it inherits all earlier changes */
        h->timeline = c->as_TIMELINE_BEGIN.id;
        pass(h, 0);
    } else if (command_row((int)c->type)->kind != COMMAND_IS_UPKEEP) {
        pass(h, h->applied);
    }
}

void history_add(struct history *h, const struct raft_log_entry *e)
{
    struct command_batch batch;
    struct command_bytes bytes;
    struct command c;

    if (e->index <= h->applied) {
        return;
    }
    h->applied = e->index;
    if (e->type != RAFT_ENTRY_COMMAND ||
        command_batch_open(&batch, e->data, e->len, NULL) != 0) {
        return;
    }
    while (command_batch_next(&batch, &bytes)) {
        if (command_decode(bytes.p, bytes.len, &c, NULL) == 0) {
            add_command(h, &c);
        }
    }
}

uint64_t history_lacking(const struct history *h, unsigned partition,
                         uint64_t era)
{
    uint64_t lacking = 0;

    for (size_t i = 0; i < h->count; i++) {
        const struct meta_point *p = &h->points[i];
        bool passed = h->has_gap ? p->index <= h->applied : h->passed[i];
        if (p->partition == partition && p->era == era && !passed) {
            lacking = larger_u64(lacking, p->index);
        }
    }
    return lacking;
}
