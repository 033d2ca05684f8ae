/* watch_leave.c: the steps by which a watch leaves stored files in place. */
#include "edge-agent/watch/watch_internal.h"
#include "edge-agent/watch/watch_taken.h"

static uint32_t volume_of(const struct watch *w, unsigned root)
{
    return w->accounts.of[root]->now.volume;
}

static uint64_t hash_of(const struct watch *w, unsigned root, const char *name,
                        const struct stat *st)
{
    return watch_taken_hash(w->names[root].below, name, st);
}

bool watch_has_left(struct watch *w, unsigned root, const char *name,
                    const struct stat *st)
{
    return w->taken != NULL &&
           watch_taken_find(w->taken, hash_of(w, root, name, st),
                            volume_of(w, root));
}

bool watch_leave(struct watch *w, unsigned root, const char *name,
                 const struct stat *st)
{
    if (w->taken == NULL) {
        return false;
    }
    watch_taken_add(w->taken, hash_of(w, root, name, st), volume_of(w, root));
    return true;
}

void watch_leave_end_scan(struct watch *w)
{
    uint32_t volumes[WATCH_DIRS_MAX];
    size_t count = 0;

    if (w->taken == NULL) {
        return;
    }
    for (unsigned i = 0; i < watch_tree_count(w->tree); i++) {
        if (watch_tree_trouble(w->tree, i) == NULL) {
            volumes[count++] = volume_of(w, i);
        }
    }
    watch_taken_end_scan(w->taken, volumes, count);
}

void watch_settle(void *arg)
{
    struct watch *w = arg;

    watch_sync_folders(&w->syncs);
    watch_taken_sync(w->taken);
}
