/* watch_found.c: turns what scans and the kernel show into events. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/names.h"
#include "crypto/digest.h"
#include "edge-agent/agent.h"
#include "edge-agent/link/file_lease.h"
#include "edge-agent/link/file_times.h"
#include "edge-agent/watch/watch_file.h"
#include "edge-agent/watch/watch_internal.h"
#include "edge-agent/watch/watch_spare.h"
#include "edge-agent/watch/watch_writing.h"

static uint32_t hash_name(const struct watched *f)
{
    return crc32c(0, f->name, strlen(f->name));
}

/* Returns true if the file was stored while its folder had another mode. That
 * is known by its name, size and time, which justify a deletion only if the
 * time is finer than on the cards of recorders, whose clocks may repeat. */
static bool was_left(const struct watched *f)
{
    static constexpr long CARD_TICK_NS = 10'000'000;
    struct watch *w = f->watch;

    return w->taken != nullptr && f->seen.st_mtim.tv_nsec % CARD_TICK_NS != 0 &&
           watch_taken_find(w->taken, w->names[f->root].below, f);
}

static enum watched_event recognize(const struct watched *f)
{
    struct watch *w = f->watch;
    enum watch_return back = watch_origins_judge(&w->origins, watch_dir(f), f);

    /* The list of originals may lack the latest objects. */
    if (f->leaves && back != WATCH_REPLACED &&
        watch_taken_find(w->taken, w->names[f->root].below, f)) {
        return FOUND_TAKEN;
    }
    if (!f->leaves && back == WATCH_UNKNOWN && was_left(f)) {
        return FOUND_HIDDEN;
    }
    if (back == WATCH_STORED) {
        return FOUND_STORED;
    }
    if (back == WATCH_ALIKE && (f->leaves || !w->has_scanned)) {
        return FOUND_ALIKE;
    }
    if (f->seen.st_size == 0 && !w->has_scanned &&
        w->accounts[f->root]->start == ACCOUNT_CUT) {
        return FOUND_EMPTY;
    }
    return FOUND_UNKNOWN;
}

/* Returns false if the file keeps its name. It may be a clip that is still
 * open, of which only a copy is stored. */
static bool hide(const struct watched *f)
{
    const char *last = NULL;
    int dir = watch_file_folder(watch_dir(f), f->name, &last);
    int fd = watch_file_open(watch_dir(f), f->name);
    char *path = mem_strdup(f->name);
    bool hidden = dir >= 0 && last[0] != '.' &&
                  file_lease_probe(fd, &f->seen) != FILE_WRITER_OPEN &&
                  watch_file_set_aside(dir, &path, &f->seen);

    if (fd >= 0) {
        close(fd);
    }
    if (hidden) {
        watch_sync_note(&f->watch->syncs, watch_dir(f), f->name);
    }
    if (dir >= 0) {
        close(dir);
    }
    free(path);
    return hidden;
}

/* Returns the state in which a file begins. One that cannot be hidden waits for
 * its deletion under its own name. */
static enum watched_state first_state(struct watched *f, enum watched_event e)
{
    const struct watch_outcome first = watch_outcome_of(f, e);

    if ((first.actions & DO_HIDE) && !hide(f)) {
        watch_record(f, first.actions & (DO_UNLIST | DO_DOUBT));
        return WATCHED_STORED;
    }
    watch_record(f, first.actions);
    return first.state;
}

static void note_waiting(const struct watched *f)
{
    struct watch *w = f->watch;
    uint64_t written_ms = file_modified_ms(&f->seen);
    uint64_t stopped_ms = w->accounts[f->root]->previous_ms;

    if (f->is_latest && written_ms >= w->newest[f->root].changed_ms) {
        w->newest[f->root].changed_ms = written_ms;
        w->newest[f->root].name = hash_name(f);
    }
    /* It was written before the agent stopped, but has come here since. */
    if (!w->has_scanned && written_ms <= stopped_ms &&
        (uint64_t)f->seen.st_ctim.tv_sec >= stopped_ms / 1000) {
        watch_inventory_restored(w->inventory, f);
    }
}

void watch_note_change(struct watched *f, const struct stat *now,
                       enum watched_event event)
{
    if (watch_loss_is_overwritten(f)) {
        (void)watch_apply(f, FILE_OVERWRITTEN, 0);
    }
    f->has_grown =
        (now->st_size > f->seen.st_size || (f->has_grown && !f->closed)) &&
        now->st_ino == f->seen.st_ino && !f->rewritten;
    watch_queue_update(&f->watch->queue, f, now);
    f->closed = f->rewritten = f->sampled = f->wants_copy = false;
    f->changed_ms = clock_mono_ms();
    (void)watch_apply(f, event, 0);
}

/* Brings the entry @f up to date with the file that was @found. */
static void update(struct watched *f, const struct watched *found,
                   enum watch_event event)
{
    bool is_new = f->watch == NULL;
    bool has_changed = is_new || !file_is_same(&found->seen, &f->seen);

    f->watch = found->watch;
    f->sampled &= f->volume == found->volume; /* or it has left with its card */
    f->volume = found->volume;
    if (is_new) {
        f->changed_ms = clock_mono_ms();
        f->due_ms = f->changed_ms + WATCH_STABLE_MS;
    } else if (has_changed) {
        watch_note_change(
            f, &found->seen,
            event == WATCH_CLOSED ? FILE_REWRITTEN : FILE_CHANGED);
    }
    if (has_changed) {
        f->late = event != WATCH_LISTED;
        f->leaves = found->leaves;
    }
    if (has_changed && f->state != WATCHED_STORED &&
        (f->late ||
         file_modified_ms(&f->seen) + FILE_WRITEBACK_MS > clock_real_ms())) {
        account_expose(f->watch->accounts[f->root]);
    }
    f->closed |= event != WATCH_LISTED;
    (void)watch_apply(f, FOUND_UNKNOWN, 0);
    if (event == WATCH_RENAMED) {
        (void)watch_apply(f, FILE_RENAMED, 0);
    }
}

static void enqueue(const struct watched *found, enum watch_event event)
{
    struct watch *w = found->watch;
    struct watched *f;

    watch_soon(w);
    w->queue.may_pass = w->blocked && watch_is_kept(found);
    f = watch_queue_note(&w->queue, found, clock_mono_ms());
    if (event == WATCH_RENAMED || (f != NULL && f->watch == NULL)) {
        watch_loss_note_name(found);
    }
    if ((f == NULL || f->watch == NULL) && found->state == WATCHED_NEW &&
        watch_loss_is_waiting(found)) {
        watch_inventory_add(w->inventory, found);
    }
    if (f != NULL && f->state == WATCHED_OPEN) {
        f->rewritten = !file_is_same(&found->seen, &f->seen);
        f->closed |= event != WATCH_LISTED;
    } else if (f != NULL) {
        update(f, found, event);
    }
}

static void on_found(void *arg, const struct watch_volume *volume, char *name,
                     const struct stat *st, enum watch_event event)
{
    struct watch *w = arg;

    if (name_last(name)[0] != '.' &&
        !watch_spare_is_temporary(name_last(name))) {
        watch_meet(w, volume);
    }
    /* A hidden file is one that an earlier run was about to delete. */
    struct watched f = {.watch = w,
                        .root = volume->root,
                        .volume = volume->fs.id,
                        .name = name,
                        .state = WATCHED_NONE,
                        .seen = *st,
                        .leaves = watch_mode_leaves(w->modes[volume->root]) &&
                                  name_last(name)[0] != '.',
                        .is_latest = watch_name_matches(
                            &w->config->watch_latest, name_last(name)),
                        .fd = -1};
    bool is_listed = watch_inventory_found(w->inventory, &f), is_hidden = false;

    watch_writing_note(w->keep.writing, watch_dir(&f), name, st, event);
    watch_keep_note(&w->keep, f.root, name, watch_spare_is_temporary(name));
    if (watch_spare_name(name, st, &is_hidden) ||
        watch_spare_log(&w->config->sources.tail, st)) {
        return;
    }
    f.state = first_state(&f, is_hidden ? FOUND_HIDDEN : recognize(&f));
    if (f.state == WATCHED_NEW) {
        note_waiting(&f);
    }
    /* No list has such a file, which is in sight although its subfolders have
     * gone out of it. */
    if (f.state == WATCHED_NEW && f.is_latest && !w->has_scanned &&
        volume->wide_id != 0 &&
        volume->wide_id == w->accounts[f.root]->now.volume) {
        account_found_file(w->accounts[f.root], volume->wide_id);
    }
    if (f.state != WATCHED_NONE) {
        enqueue(&f, event);
    } else if (is_listed) { /* It has gone back to the stored version. */
        watch_inventory_remove(w->inventory, &f);
    }
}

static void on_written(void *arg, unsigned root, const char *name)
{
    struct watch *w = arg;

    watch_keep_written(&w->keep, root, name);
}

static void on_created(void *arg, unsigned root, const char *name)
{
    struct watch *w = arg;

    watch_writing_created(w->keep.writing, watch_tree_dir(w->tree, root), name);
    watch_keep_note(&w->keep, root, name, true);
}

void watch_note_removed(struct watch *w)
{
    LIST_EACH_SAFE (node, &w->queue.files) {
        struct watched *f = LIST_OF(node, struct watched, node);
        bool is_newest = w->newest[f->root].name == hash_name(f);

        if (w->queue.scanning && f->listed) {
            continue;
        }
        if (f->sampled && watch_loss_is_removed(f)) {
            (void)watch_apply(f, is_newest ? FILE_REMOVED : FILE_PRUNED, 0);
        } else if (w->queue.scanning && f->state != WATCHED_STORED) {
            (void)watch_apply(f, FILE_GONE, 0);
        }
    }
}

static void on_scan_begins(void *arg)
{
    struct watch *w = arg;

    w->scan_ms = clock_mono_ms();
    w->met.id = 0;
    watch_inventory_begin_scan(w->inventory);
    watch_queue_begin_scan(&w->queue);
    watch_taken_begin_scan(w->taken);
}

/* A file on a new volume would have changed its folder's mode. */
static void note_empty_volumes(struct watch *w)
{
    size_t count;
    const struct watch_volume *v = watch_tree_volumes(w->tree, &count);

    for (size_t i = 0; i < count; i++) {
        const unsigned root = v[i].root;

        if (w->modes[root] == WATCH_MODE_FOUND_EMPTY &&
            watch_tree_has_read(w->tree, v[i].fs.id)) {
            w->modes[root] = watch_modes_meet(
                w->record, watch_tree_dir(w->tree, root), v[i].path, true);
        }
    }
}

static void on_scan_ends(void *arg)
{
    struct watch *w = arg;

    note_empty_volumes(w);
    watch_note_removed(w);
    watch_inventory_end_scan(w->inventory);
    watch_queue_end_scan(&w->queue);
    watch_taken_end_scan(w->taken, w->tree);
    w->lacks_volume = watch_count_waiting(w);
    watch_queue_align(&w->queue, w->scan_ms, clock_mono_ms());
}

struct watch_tree_calls watch_tree_calls_of(struct watch *w)
{
    return (struct watch_tree_calls){on_found,       on_created,   on_written,
                                     on_scan_begins, on_scan_ends, w};
}

void watch_settle(void *arg)
{
    struct watch *w = arg;

    watch_sync_folders(&w->syncs);
    watch_taken_sync(w->taken);
}

void watch_scan_first(struct watch *w)
{
    bool was_sudden = false;

    for (unsigned i = 0; i < watch_tree_count(w->tree); i++) {
        was_sudden |= account_was_sudden(w->accounts[i]);
    }
    watch_origins_load(&w->origins, w->config->data, w->intake, was_sudden);
    watch_tree_scan(w->tree);
    w->has_scanned = true;
    for (unsigned i = 0; i < watch_tree_count(w->tree); i++) {
        w->accounts[i]->is_recovering = false;
        w->lacks_volume |= watch_tree_trouble(w->tree, i) != NULL;
    }
    watch_settle(w);
    watch_origins_settle(&w->origins, w->lacks_volume);
}
