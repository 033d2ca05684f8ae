/* watch_apply.c: does what the rules say (watch_rules.h), and keeps the
 * accounts of the folders. */
#include <stdlib.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "edge-agent/watch/watch_internal.h"

struct watch_outcome watch_outcome_of(const struct watched *f,
                                      enum watched_event event)
{
    return watch_decide(
        (struct watch_case){f->state, event, f->leaves, f->is_latest});
}

void watch_record(struct watched *f, unsigned actions)
{
    struct watch *w = f->watch;
    struct account *account = w->accounts[f->root];
    uint64_t size = (uint64_t)f->seen.st_size;

    if (actions & DO_UNLIST) {
        watch_inventory_remove(w->inventory, f);
    }
    if (actions & DO_REMEMBER) {
        watch_taken_add(w->taken, w->names[f->root].below, f);
    }
    if (actions & DO_SYNC) {
        watch_sync_file(&w->syncs, f, f->stuck ? w->queue.count - 1 : 0);
    }
    if (actions & DO_DOUBT) {
        account_doubt(account);
    }
    account_enter(account, ENTRY_STORED, (actions & COUNT_STORED) != 0);
    account_enter(account, ENTRY_REPEATED, (actions & COUNT_REPEATED) != 0);
    account_enter(account, ENTRY_SUPERSEDED, (actions & COUNT_SUPERSEDED) != 0);
    if (actions & COUNT_SHED) {
        intake_shed_file(w->intake, account, f->name, size);
    } else if (actions & COUNT_OVERWRITTEN) {
        intake_overwritten_file(w->intake, account, f->name, size);
    } else if (actions & COUNT_REMOVED) {
        intake_deleted_file(w->intake, account, f->name, size);
    }
}

static void close_file(struct watched *f)
{
    struct watch *w = f->watch;

    CHECK(f != w->sending);
    w->reading = w->reading == f ? NULL : w->reading;
    intake_put_abort(f->put);
    f->put = NULL;
    if (f->fd >= 0) {
        close(f->fd);
        f->fd = -1;
    }
}

bool watch_apply(struct watched *f, enum watched_event event, uint64_t pause_ms)
{
    const struct watch_outcome next = watch_outcome_of(f, event);
    const uint64_t now_ms = clock_mono_ms();
    const uint64_t due_ms[] = {[DUE_AS_BEFORE] = f->due_ms,
                               [DUE_FIRST] = 0,
                               [DUE_NOW] = now_ms,
                               [DUE_SETTLED] = f->changed_ms + WATCH_STABLE_MS,
                               [DUE_LATER] = now_ms + pause_ms};
    struct watch *w = f->watch;

    CHECK(f->state != WATCHED_NONE);
    watch_record(f, next.actions);
    if (next.state != WATCHED_OPEN) {
        close_file(f);
    }
    w->open -= f->state == WATCHED_OPEN;
    w->open += next.state == WATCHED_OPEN;
    f->state = next.state;
    f->due_ms = due_ms[next.due];
    if (next.state == WATCHED_NONE) {
        watch_queue_remove(&w->queue, f);
    }
    return next.state != WATCHED_NONE;
}

bool watch_count_waiting(struct watch *w)
{
    size_t count = 0;
    const struct watch_volume *all = watch_tree_volumes(w->tree, &count);
    struct account_mount *mounts = mem_calloc(count + 1, sizeof *mounts);
    bool has_left = false;

    for (unsigned root = 0; root < watch_tree_count(w->tree); root++) {
        size_t own = 0;

        for (size_t i = 0; i < count; i++) {
            const struct watch_volume *v = &all[i];

            if (v->root == root) {
                mounts[own++] = (struct account_mount){
                    v->fs.id, v->fs.fsid_id,
                    v->unlisted + watch_queue_waiting(&w->queue, v->fs.id),
                    v->narrow_id};
            }
        }
        has_left |= account_set_volumes(w->accounts[root], mounts, own);
    }
    free(mounts);
    return has_left;
}
