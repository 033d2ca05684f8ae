#include "edge-agent/watch/watch.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/backoff.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/list.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/threads/loop.h"
#include "base/units.h"
#include "edge-agent/agent.h"
#include "edge-agent/intake/intake_keep.h"
#include "edge-agent/link/file_lease.h"
#include "edge-agent/link/file_times.h"
#include "edge-agent/source/outage.h"
#include "edge-agent/sync/sync.h"
#include "edge-agent/watch/watch_file.h"
#include "edge-agent/watch/watch_internal.h"
#include "edge-agent/watch/watch_inventory.h"
#include "edge-agent/watch/watch_keep.h"
#include "edge-agent/watch/watch_keys.h"
#include "edge-agent/watch/watch_loss.h"
#include "edge-agent/watch/watch_name.h"
#include "edge-agent/watch/watch_queue.h"
#include "edge-agent/watch/watch_reuse.h"
#include "edge-agent/watch/watch_spare.h"
#include "edge-agent/watch/watch_taken.h"
#include "edge-agent/watch/watch_tree.h"
#include "edge-agent/watch/watch_writing.h"

#define READ_SIZE (64U * 1024)
#define TURN (1024U * 1024) /* bytes read in one turn of the loop */
#define TICK_MS 250
#define TELL_MS (60 * 1000) /* between two lines of the log of one kind */

/* ---- knowing files ---- */

void watch_soon(struct watch *w)
{
    loop_timer_set(w->loop, &w->tick, 0);
}

int watch_open_folder(const struct watched *f, const char **last)
{
    return watch_file_folder(watch_tree_dir(f->watch->tree, f->root), f->name,
                             last);
}

static struct account *account_of(const struct watched *f)
{
    return f->watch->accounts.of[f->root];
}

static bool is_kept(const struct watched *f)
{
    return watch_keep_covers(&f->watch->keep, f->root, f->name, &f->seen);
}

void watch_wait_as(struct watched *f, enum watched_state state, uint64_t ms)
{
    struct watch *w = f->watch;

    CHECK(f != w->sending);
    w->open -= f->state == WATCHED_OPEN;
    w->reading = w->reading == f ? NULL : w->reading;
    intake_put_abort(f->put);
    f->put = NULL;
    if (f->fd >= 0) {
        close(f->fd);
        f->fd = -1;
    }
    f->state = state;
    f->due_ms = clock_mono_ms() + ms;
}

static void has_changed(struct watched *f, const struct stat *now,
                        enum watched_state state)
{
    struct watch *w = f->watch;

    if (watch_loss_is_overwritten(&w->queue, f,
                                  watch_tree_dir(w->tree, f->root))) {
        watch_accounts_overwritten(&w->accounts, f);
    }
    watch_queue_update(&w->queue, f, now);
    f->closed = f->rewritten = f->sampled = false;
    f->changed_ms = clock_mono_ms();
    watch_wait_as(f, state, WATCH_STABLE_MS);
}

/* Gives a file that waits its next turn as soon as it has proved unchanged. */
static void try_again(struct watched *f)
{
    f->state = WATCHED_NEW;
    f->due_ms = f->changed_ms + WATCH_STABLE_MS;
    watch_soon(f->watch);
}

static void forget_listing(const struct watched *f)
{
    watch_inventory_remove(f->watch->inventory, f->root, f->name, &f->seen);
}

static void on_found(void *arg, unsigned root, const char *name,
                     const struct stat *st, enum watch_event event)
{
    struct watch *w = arg;
    bool stored = false;
    struct watched *f;

    watch_inventory_found(w->inventory, root, name, st);
    watch_writing_note(w->keep.writing, watch_tree_dir(w->tree, root), name, st,
                       event);
    watch_keep_note(&w->keep, root, name, watch_spare_is_temporary(name));
    if (watch_spare_name(name, st, &stored) ||
        watch_spare_log(w->followed, st)) {
        return;
    }
    if (!stored && (watch_has_left(w, root, name, st) ||
                    watch_recover(w, root, name, st, &stored))) {
        return;
    }
    if (!stored) {
        watch_accounts_see(&w->accounts, root, name, st);
    }
    watch_soon(w);
    w->queue.may_pass =
        w->blocked && watch_keep_covers(&w->keep, root, name, st);
    f = watch_queue_note(&w->queue, root, name, st, clock_mono_ms());
    if (event == WATCH_RENAMED || (f != NULL && f->watch == NULL)) {
        watch_loss_note_name(&w->queue, root, name, st);
    }
    if ((f == NULL || f->watch == NULL) && !stored &&
        watch_loss_is_waiting(&w->queue, root, name, st)) {
        watch_inventory_add(w->inventory, root, name, st);
    }
    if (f == NULL) {
        return;
    }
    if (f->state == WATCHED_OPEN) {
        f->rewritten = !file_is_same(st, &f->seen);
        return; /* what is open is compared before it is deleted */
    }
    if (f->watch == NULL || !file_is_same(st, &f->seen)) {
        stored |= f->watch == NULL && f->state == WATCHED_STORED;
        f->watch = w;
        f->late = event != WATCH_LISTED;
        has_changed(f, st, stored ? WATCHED_STORED : WATCHED_NEW);
        if (!stored && (f->late || file_modified_ms(st) + FILE_WRITEBACK_MS >
                                       clock_real_ms())) {
            account_expose(w->accounts.of[root]);
        }
    }
    f->closed |= event != WATCH_LISTED;
    if (event == WATCH_RENAMED && f->state != WATCHED_STORED) {
        f->due_ms = 0;
    }
}

static void on_created(void *arg, unsigned root, const char *name)
{
    struct watch *w = arg;

    watch_writing_created(w->keep.writing, watch_tree_dir(w->tree, root), name);
    watch_keep_note(&w->keep, root, name, true);
}

static void on_scan_begins(void *arg)
{
    struct watch *w = arg;

    w->scan_ms = clock_mono_ms();
    watch_inventory_begin_scan(w->inventory);
    watch_queue_begin_scan(&w->queue);
    if (w->taken != NULL) {
        watch_taken_begin_scan(w->taken);
    }
}

static void on_scan_ends(void *arg)
{
    struct watch *w = arg;

    watch_loss_count_deleted(&w->queue, w->tree, w->inventory, &w->accounts);
    watch_inventory_end_scan(w->inventory);
    watch_queue_end_scan(&w->queue);
    watch_leave_end_scan(w);
    watch_accounts_count(&w->accounts, &w->queue);
    watch_queue_align(&w->queue, w->scan_ms, clock_mono_ms());
}

/* ---- what cannot be taken now ---- */

/* A line for the first, and then one each TELL_MS, with the number of others.
 */
static void tell(struct watched *f, const char *what, const char *code,
                 const char *why)
{
    struct watch *w = f->watch;

    w->untold++;
    if (clock_mono_ms() < w->tell_ms) {
        return;
    }
    log_line(LOG_WARN, what, "dir", watch_tree_dir(w->tree, f->root), "file",
             f->name, "code", code, "err", why, "others",
             DECIMAL(w->untold - 1), NULL);
    w->untold = 0;
    w->tell_ms = clock_mono_ms() + TELL_MS;
}

static void count_refusal(struct watched *f, int code, const char *why)
{
    f->watch->status.refused++;
    tell(f, "could not accept a watched file; trying again later",
         err_name(code), why);
}

/* An attempt has failed. One that got as far as reading the file may have cost
 * flash or traffic, so the pauses then grow. */
static void refused(struct watched *f, int code, const char *why)
{
    unsigned costly = f->put != NULL ? f->failures++ : 0;

    count_refusal(f, code, why);
    if (is_kept(f)) { /* No delivery makes space for it. */
        f->stuck = code == ERR_BUSY ? NULL : WATCH_CANNOT_STORE;
        watch_wait_as(f, WATCHED_STUCK,
                      backoff_ms(costly, WATCH_RETRY_MS, HOUR_MS));
    } else if (err_is_no_room(code) || code == ERR_BUSY) {
        f->retry_ms =
            clock_mono_ms() + backoff_ms(costly, WATCH_RETRY_MS, HOUR_MS);
        f->stuck = code == ERR_READ_ONLY ? WATCH_CANNOT_STORE : NULL;
        watch_wait_as(f, WATCHED_NEEDS_ROOM, WATCH_RETRY_MS);
    } else {
        f->stuck = WATCH_CANNOT_STORE;
        watch_wait_as(f, WATCHED_STUCK,
                      backoff_ms(costly, WATCH_RESCAN_MS, HOUR_MS));
    }
}

static bool is_delivering(const struct watch *w)
{
    return w->sync != NULL && sync_is_delivering(w->sync);
}

static bool may_drop_for(const struct watched *f)
{
    const struct watch *w = f->watch;

    if (!spool_sheds(intake_spool(w->intake)) ||
        (w->sync != NULL && sync_is_flushing(w->sync))) {
        return false;
    }
    return !is_delivering(w) ||
           clock_mono_ms() - f->changed_ms >= WATCH_GRACE_MS;
}

/* Only --watch-drop lets a file displace objects by the rule for a full spool.
 * An old file is past its deadline as soon as it is spooled. It must not give
 * way to the next one while deliveries make room. */
static bool may_shed_for(const struct watched *f)
{
    const struct watch *w = f->watch;
    bool flushing = w->sync != NULL && sync_is_flushing(w->sync);

    if (!w->drops && spool_sheds(intake_spool(w->intake))) {
        return false;
    }
    return may_drop_for(f) || !(flushing || is_delivering(w));
}

bool watch_is_in_doubt(const struct watched *f)
{
    const struct sync *sync = f->watch->sync;
    const char *doubted = sync != NULL ? sync_file_in_doubt(sync) : NULL;
    char *identity = watch_file_identity(f->root, f->name, &f->seen);
    bool same = doubted != NULL && strcmp(identity, doubted) == 0;

    free(identity);
    return same;
}

enum spool_fit watch_fit_of(const struct watched *f)
{
    enum spool_fit fit = spool_fit(intake_spool(f->watch->intake),
                                   intake_sealed_max((uint64_t)f->seen.st_size),
                                   INTAKE_CLASS, may_shed_for(f));

    if (watch_is_in_doubt(f)) {
        return SPOOL_FITS_NEVER; /* it waits for the link */
    }
    if (is_kept(f)) {
        return SPOOL_FITS;
    }
    return fit == SPOOL_FITS && clock_mono_ms() < f->retry_ms ? SPOOL_FITS_LATER
                                                              : fit;
}

static void wait_for_room(struct watched *f, enum spool_fit fit, int dir)
{
    const struct watch *w = f->watch;

    count_refusal(f, ERR_FULL, "the spool has no space for it");
    f->stuck = NULL;
    if (!is_delivering(w) && spool_disk_free_bytes(dir) < SPOOL_SEGMENT) {
        f->stuck = "its disk is full, and its files are not being delivered";
    } else if (w->sync == NULL && fit == SPOOL_FITS_NEVER) {
        f->stuck = WATCH_CANNOT_STORE;
    }
    if (fit == SPOOL_FITS_NEVER) {
        watch_wait_as(f, WATCHED_NEEDS_LINK, WATCH_RESCAN_MS);
    } else {
        watch_wait_as(f, WATCHED_NEEDS_ROOM, WATCH_RETRY_MS);
    }
}

/* ---- deleting what was delivered ---- */

/* The next step of deleting the file, which nobody writes as far as is known.
 * @last is a part of its name. Returns true if the file is gone. */
static bool delete_step(struct watched *f, int dir, const char *last,
                        enum file_writer writer)
{
    bool same;
    bool aside = watch_file_was(last, &f->seen, &same) != NULL;

    if (!aside) {
        watch_sync_note(&f->watch->syncs,
                        watch_tree_dir(f->watch->tree, f->root), f->name);
    }
    if (!aside && watch_file_set_aside(dir, &f->name, &f->seen)) {
        watch_wait_as(f, WATCHED_STORED,
                      writer == FILE_WRITER_NONE ? TICK_MS : WATCH_QUIET_MS);
    } else if ((aside || errno == ENAMETOOLONG || errno == ENOSPC ||
                errno == EDQUOT) &&
               (unlinkat(dir, last, 0) == 0 || errno == ENOENT)) {
        watch_reuse_note(f->watch->reuse, &f->watch->names[f->root], f,
                         account_of(f));
        return true;
    } else {
        f->stuck = WATCH_CANNOT_DELETE;
        tell(f, "cannot delete a watched file after storing it", "",
             strerror(errno));
        /* It will outlast its object. */
        watch_sync_file(&f->watch->syncs, f, f->watch->queue.count - 1);
        watch_wait_as(f, WATCHED_STORED, WATCH_RESCAN_MS);
    }
    return false;
}

/* ---- taking files ---- */

void watch_on_done(void *arg, int code, const char *why)
{
    struct watched *f = arg;
    struct watch *w = f->watch;

    if (code != 0) {
        refused(f, code, why);
    } else {
        w->status.taken++;
        account_set_waiting(
            account_of(f),
            account_of(f)->now.waiting - (account_of(f)->now.waiting > 0));
        account_enter(account_of(f), ENTRY_STORED, 1);
        watch_writing_forget(w->keep.writing, watch_tree_dir(w->tree, f->root),
                             f->name, &f->seen);
        forget_listing(f);
        (void)watch_leave(w, f->root, f->name, &f->seen);
        f->sampled = false;
        f->stuck = NULL;
        watch_wait_as(f, WATCHED_STORED, 0);
        /* At once, so that a flush sees a file that has taken its name. */
        (void)watch_advance(f, AIM_SPOOL);
    }
    watch_soon(w);
}

/* With its own time, a file that has waited longer than a deadline would be
 * dropped for the next one as soon as it is taken. */
static uint64_t time_of(const struct watched *f)
{
    const struct watch *w = f->watch;

    if (!w->drops && !is_kept(f) &&
        spool_has_deadline(intake_spool(w->intake), INTAKE_CLASS)) {
        return clock_real_ms();
    }
    return smaller_u64(file_modified_ms(&f->seen), clock_real_ms());
}

static int open_object(struct watched *f, const struct intake_origin *origin,
                       bool direct, struct err *err)
{
    struct watch *w = f->watch;
    bool claimed;
    char *below = watch_keys_choose(w->old_keys, w->names, f, &claimed);
    char *key = mem_printf("%s%s", w->place, below);
    const struct intake_what what = {
        .key = key,
        .key_len = strlen(key),
        .class_id = INTAKE_CLASS,
        .size = (uint64_t)f->seen.st_size,
        .origin = origin,
        .time_ms = time_of(f),
        .duration = is_kept(f) ? watch_keep_duration(&w->keep, f)
                               : (struct intake_duration){0},
        .typed_by_key = true,
        .direct = direct};
    int code =
        watch_name_owns(w->names, watch_tree_count(w->tree),
                        claimed ? 0 : f->root, below)
            ? intake_put_open(w->intake, &what, &f->put, err)
            : err_set(err, ERR_EXISTS,
                      "its key belongs to another watched folder; give each a "
                      "name of its own with --watch NAME=DIR");

    free(key);
    free(below);
    return code;
}

/* Begins to read the file, which is open. */
static void take(struct watched *f, bool direct)
{
    struct watch *w = f->watch;
    const struct intake_origin origin = watch_origin_of(
        f->fd, watch_tree_dir(w->tree, f->root), f->name, &f->seen);
    struct err err;
    int code = open_object(f, &origin, direct, &err);

    if (code != 0) {
        refused(f, code, err.text);
        return;
    }
    /* No start could recognize a remnant of these, so there must be none. */
    if (direct || w->taken != NULL || !watch_origin_is_certain(&origin)) {
        watch_sync_file(&w->syncs, f, direct ? 0 : w->queue.count - 1);
    }
    f->state = WATCHED_OPEN;
    w->open++;
    if (!direct) {
        CHECK(w->reading == NULL);
        w->reading = f;
    }
}

int watch_read_run(struct watched *f, size_t *len, struct err *err)
{
    ssize_t n = read(f->fd, f->watch->run, READ_SIZE);
    struct stat st;

    if (n < 0 || fstat(f->fd, &st) != 0) {
        return err_errno(err, "read %s", f->name);
    }
    if (!file_is_same(&st, &f->seen)) {
        return err_set(err, ERR_UNAVAILABLE, "the file is being written");
    }
    *len = (size_t)n;
    return n > 0 ? intake_put_update(f->put, f->watch->run, *len, err) : 0;
}

/* Goes on with w->reading; @budget goes down by what was read. */
static void read_file(struct watch *w, size_t *budget)
{
    struct watched *f = w->reading;
    struct err err;
    int code = 0;

    while (w->reading != NULL && *budget > 0 && code == 0) {
        size_t len = 0;
        code = watch_read_run(f, &len, &err);
        *budget -= (size_t)smaller_u64(*budget, len);
        if (code == 0 && len == 0 &&
            (code = intake_put_finish(f->put, watch_on_done, f, &err)) == 0) {
            f->put = NULL;
            w->reading = NULL;
        }
    }
    if (code == ERR_UNAVAILABLE) {
        watch_wait_as(f, WATCHED_NEW, 0);
    } else if (code != 0) {
        refused(f, code, err.text);
    }
}

/* The file is complete and open. Returns true if it was dropped. */
static bool place(struct watched *f, enum aim aim, int dir, const char *last)
{
    enum spool_fit fit;

    if ((uint64_t)f->seen.st_size > INTAKE_OBJECT_MAX) {
        refused(f, ERR_LIMIT, "an object may have at most 5 GiB");
        return false;
    }
    if (aim == AIM_STORE || (fit = watch_fit_of(f)) == SPOOL_FITS) {
        take(f, aim == AIM_STORE);
        return false;
    }
    if (aim == AIM_SPOOL_OR_DROP && f->watch->drops && may_drop_for(f) &&
        watch_loss_crowds_disk(&f->watch->queue, f, dir) &&
        unlinkat(dir, last, 0) == 0) {
        forget_listing(f);
        intake_shed_file(f->watch->intake, account_of(f), f->name,
                         (uint64_t)f->seen.st_size);
        return true;
    }
    wait_for_room(f, fit, dir);
    return false;
}

/* It is as it was for a while: read it, or delete it, or wait for its writer.
 * Returns true if it is gone. */
static bool step(struct watched *f, enum aim aim, int dir, const char *last)
{
    bool stored = f->state == WATCHED_STORED;
    enum file_writer writer;

    /* A hidden file is one that an earlier run was about to delete. */
    if (stored && f->watch->taken != NULL && last[0] != '.') {
        return true;
    }
    f->fd = openat(dir, last, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (f->fd < 0) {
        refused(f, ERR_IO, strerror(errno));
        f->state = stored ? WATCHED_STORED : f->state;
        return false;
    }
    writer = file_lease_probe(f->fd, &f->seen);
    if (writer == FILE_WRITER_OPEN) {
        if (stored) {
            watch_sync_file(&f->watch->syncs, f,
                            0); /* It may outlast its object. */
        }
        forget_listing(f);
        watch_wait_as(f, stored ? WATCHED_STORED : WATCHED_WRITTEN,
                      WATCH_STABLE_MS);
        return false;
    }
    if (stored) {
        return delete_step(f, dir, last, writer);
    }
    if (writer == FILE_WRITER_UNKNOWN && !f->closed &&
        clock_mono_ms() - f->changed_ms < WATCH_QUIET_MS) {
        watch_wait_as(f, f->state, WATCH_STABLE_MS);
        return false;
    }
    return place(f, aim, dir, last);
}

static void let_go(struct watched *f)
{
    watch_wait_as(f, WATCHED_NEW, 0); /* which closes what is open */
    watch_queue_remove(&f->watch->queue, f);
}

bool watch_advance(struct watched *f, enum aim aim)
{
    const char *last;
    int dir = watch_open_folder(f, &last);
    struct stat st;
    bool gone = dir < 0 || fstatat(dir, last, &st, AT_SYMLINK_NOFOLLOW) != 0 ||
                !S_ISREG(st.st_mode) ||
                watch_spare_log(f->watch->followed, &st);

    CHECK(f->state != WATCHED_OPEN);
    if (!gone && !file_is_same(&st, &f->seen)) {
        bool may_be_complete = f->rewritten || st.st_ino != f->seen.st_ino;

        has_changed(f, &st, may_be_complete ? WATCHED_NEW : WATCHED_WRITTEN);
    } else if (!gone) {
        gone = step(f, aim, dir, last);
    } else if (f->sampled) { /* A scan tells whether it was only renamed. */
        watch_wait_as(f, WATCHED_WRITTEN, WATCH_RETRY_MS);
        watch_tree_scan_soon(f->watch->tree);
        gone = false;
    }
    if (dir >= 0) {
        close(dir);
    }
    if (gone) {
        let_go(f);
    }
    return !gone;
}

/* What a walk through the queue has found among the older files. */
struct walk {
    uint64_t now_ms, next_ms;
    uint64_t settling_ms; /* the earliest change of one that is yet to settle */
    bool blocked, held_up;
};

static bool has_turn(const struct watched *f, const struct walk *walk)
{
    const struct watch *w = f->watch;
    /* Files that were found together keep their order. A renamed one is due at
     * 0. */
    bool outruns = walk->settling_ms < f->due_ms;

    if (f->state == WATCHED_STORED) {
        return f->due_ms <= walk->now_ms;
    }
    if (f->state == WATCHED_OPEN || w->reading != NULL ||
        w->open >= WATCH_OPEN_MAX || outruns ||
        (walk->held_up && !is_kept(f))) {
        return false;
    }
    return f->due_ms <= walk->now_ms ||
           (watched_is_blocked(f) && !walk->blocked);
}

static void pass(struct watched *f, struct walk *walk)
{
    bool unopened = f->state == WATCHED_NEW || f->state == WATCHED_WRITTEN;

    if (watched_is_blocked(f) ||
        (unopened && walk->held_up && f->due_ms <= walk->now_ms)) {
        watch_loss_sample(f, f->watch->tree, f->watch->inventory);
    }
    if (f->state == WATCHED_STORED ||
        (f->state != WATCHED_OPEN && (!walk->held_up || is_kept(f)))) {
        walk->next_ms = smaller_u64(walk->next_ms, f->due_ms);
    }
    if (f->state == WATCHED_NEW &&
        walk->now_ms < f->changed_ms + WATCH_STABLE_MS) {
        walk->settling_ms = smaller_u64(walk->settling_ms, f->changed_ms);
    }
    walk->blocked |= watched_is_blocked(f);
    walk->held_up |= f->state == WATCHED_NEEDS_ROOM;
}

static void on_tick(struct loop_timer *t)
{
    struct watch *w = LIST_OF(t, struct watch, tick);
    struct walk walk = {.now_ms = clock_mono_ms(),
                        .next_ms = UINT64_MAX,
                        .settling_ms = UINT64_MAX};
    size_t budget = TURN;

    read_file(w, &budget);
    LIST_EACH_SAFE (node, &w->queue.files) {
        struct watched *f = LIST_OF(node, struct watched, node);
        if (!has_turn(f, &walk) ||
            watch_advance(f, walk.blocked ? AIM_SPOOL : AIM_SPOOL_OR_DROP)) {
            read_file(w, &budget);
            pass(f, &walk);
        }
    }
    w->blocked = walk.blocked;
    watch_accounts_count(&w->accounts, &w->queue);
    if (walk.blocked) {
        watch_inventory_checkpoint(w->inventory);
        walk.next_ms = smaller_u64(walk.next_ms, walk.now_ms + WATCH_RETRY_MS);
    }
    if (walk.blocked && w->sync != NULL) {
        sync_wake(w->sync);
    }
    if (watch_queue_make_way(&w->queue)) {
        watch_tree_scan(w->tree);
        watch_soon(w);
    } else if (w->reading != NULL) {
        watch_soon(w);
    } else if (walk.next_ms < UINT64_MAX) {
        loop_timer_set(
            w->loop, &w->tick,
            larger_u64(walk.next_ms, walk.now_ms + TICK_MS) - walk.now_ms);
    }
}

/* ---- life ---- */

/* Adds the folder "[NAME=]DIR". */
static int add_folder(struct watch *w, const char *data, const char *text,
                      struct err *err)
{
    unsigned count = watch_tree_count(w->tree);
    struct watch_name name = {.below = NULL};
    const char *dir = NULL;
    int code = watch_name_parse(text, count == 0, &name, &dir, err);

    if (code == 0) {
        code = watch_tree_add(w->tree, data, dir, err);
    }
    if (code != 0 && dir == text && strchr(text, '=') != NULL) {
        code = err_wrap(err, code,
                        "the NAME of NAME=DIR cannot have a slash, so this is "
                        "taken as a folder");
    }
    if (code != 0) {
        free(name.below);
        free(name.own);
        return code;
    }
    w->names[count] = name;
    if (!name.shared &&
        watch_name_owns(w->names, count + 1, count, name.below)) {
        watch_reuse_check_folder(w->reuse, &name,
                                 watch_tree_dir(w->tree, count));
    }
    watch_accounts_add(&w->accounts, dir);
    return 0;
}

int watch_new(struct loop *loop, struct intake *in, struct sync *sync,
              const struct agent_config *c, struct watch **out, struct err *err)
{
    struct watch *w;
    int code = 0;

    if (c->watch_leave && c->watch_drop) {
        return err_set(err, ERR_BAD_INPUT,
                       "--watch-drop deletes files, so it cannot be combined "
                       "with --watch-leave");
    }
    watch_name_warn_of_folders(&c->watch_latest);
    watch_name_warn_of_folders(&c->watch_replace);
    w = mem_alloc(sizeof *w);
    w->loop = loop;
    w->intake = in;
    w->place = mem_printf("%s/%s", c->bucket, c->prefix);
    w->drops = c->watch_drop;
    w->sync = sync;
    w->tree = watch_tree_new(
        loop, c->watch_subfolders, c->watch_leave,
        &(struct watch_tree_calls){on_found, on_created, on_scan_begins,
                                   on_scan_ends, w});
    w->followed = &c->sources.tail;
    w->accounts =
        (struct watch_accounts){.intake = in, .latest = &c->watch_latest};
    w->inventory = watch_inventory_new(c, w->tree, &w->accounts);
    w->taken = c->watch_leave ? watch_taken_new(c->data) : NULL;
    intake_on_settling(in, watch_settle, w);
    w->reuse = watch_reuse_new(c, in);
    w->keep =
        (struct watch_keep){.intake = in,
                            .place = w->place,
                            .names = w->names,
                            .tree = w->tree,
                            .queue = &w->queue,
                            .writing = watch_writing_new(loop, in, c->data)};
    intake_set_watcher(in, watch_keep_may_bring, watch_keep_secure, &w->keep);
    w->old_keys = -1;
    w->run = mem_alloc(READ_SIZE);
    list_init(&w->queue.files);
    loop_timer_init(&w->tick, on_tick);
    for (size_t i = 0; code == 0 && i < c->watch.count; i++) {
        code = add_folder(w, c->data, c->watch.items[i], err);
    }
    if (code == 0) {
        code = watch_spare_own_files(w->tree, c, err);
    }
    if (code != 0) {
        watch_free(w);
        return code;
    }
    w->old_keys =
        watch_keys_open(c->data, w->place, w->names, watch_tree_count(w->tree));
    if (sync != NULL) {
        watch_send_start(w);
    }
    watch_recover_start(w, c->data);
    *out = w;
    return 0;
}

void watch_status(const struct watch *w, struct watch_status *out)
{
    *out = w->status;
    out->waiting =
        w->queue.count + w->queue.beyond.objects + w->queue.resting.objects;
    out->unstored = out->waiting;
    LIST_EACH (node, &w->queue.files) {
        out->unstored -=
            LIST_OF(node, struct watched, node)->state == WATCHED_STORED;
    }
}

struct unspooled watch_backlog(const struct watch *w)
{
    return watch_queue_backlog(&w->queue);
}

void watch_flush(struct watch *w)
{
    watch_parked_retry(&w->queue.parked);
    watch_tree_scan(w->tree);
    w->flush_ms = w->queue.newest_ms;
    LIST_EACH (node, &w->queue.files) {
        struct watched *f = LIST_OF(node, struct watched, node);
        f->late = false;
        /* A file that is open may have lost its name. */
        w->flush_ms = larger_u64(w->flush_ms, file_modified_ms(&f->seen));
        if (f->state == WATCHED_WRITTEN || f->state == WATCHED_STUCK) {
            try_again(f);
        }
    }
}

struct unspooled_debt watch_debt(const struct watch *w)
{
    struct unspooled_debt debt = watch_queue_debt(&w->queue, w->flush_ms);

    watch_tree_debt(w->tree, &debt);
    return debt;
}

void watch_outages(const struct watch *w, struct outages *out)
{
    for (unsigned i = 0; i < watch_tree_count(w->tree); i++) {
        const char *why = watch_tree_trouble(w->tree, i);
        outages_add(out, "watch", watch_tree_dir(w->tree, i),
                    why != NULL ? why : watch_queue_trouble(&w->queue, i));
    }
}

void watch_free(struct watch *w)
{
    if (w == NULL) {
        return;
    }
    watch_loss_count_deleted(&w->queue, w->tree, w->inventory, &w->accounts);
    if (w->has_scanned) {
        watch_accounts_count(&w->accounts, &w->queue);
    }
    watch_sync_folders(&w->syncs);
    intake_on_settling(w->intake, NULL, NULL);
    watch_taken_free(w->taken);
    watch_origins_free(&w->origins);
    watch_inventory_free(w->inventory);
    w->sending = NULL;
    while (!list_empty(&w->queue.files)) {
        struct watched *f = LIST_OF(w->queue.files.next, struct watched, node);
        intake_forget(w->intake, f);
        let_go(f);
    }
    for (unsigned i = 0; i < watch_tree_count(w->tree); i++) {
        free(w->names[i].below);
        free(w->names[i].own);
    }
    if (w->old_keys >= 0) {
        close(w->old_keys);
    }
    intake_set_watcher(w->intake, NULL, NULL, NULL);
    watch_keep_close(&w->keep);
    watch_writing_free(w->keep.writing);
    watch_reuse_free(w->reuse);
    watch_tree_free(w->tree);
    loop_timer_clear(&w->tick);
    mem_wipe(w->run, READ_SIZE);
    free(w->queue.parked.files);
    free(w->run);
    free(w->place);
    free(w);
}
