#include "edge-agent/watch/watch.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/backoff.h"
#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/list.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/number.h"
#include "base/rng.h"
#include "base/text.h"
#include "base/threads/loop.h"
#include "base/units.h"
#include "edge-agent/agent.h"
#include "edge-agent/intake/accounts.h"
#include "edge-agent/intake/intake_keep.h"
#include "edge-agent/link/file_lease.h"
#include "edge-agent/link/file_times.h"
#include "edge-agent/source/outage.h"
#include "edge-agent/sync/sync.h"
#include "edge-agent/watch/watch_file.h"
#include "edge-agent/watch/watch_internal.h"
#include "edge-agent/watch/watch_keys.h"
#include "edge-agent/watch/watch_spare.h"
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

const char *watch_dir(const struct watched *f)
{
    return watch_tree_dir(f->watch->tree, f->root);
}

bool watch_is_kept(const struct watched *f)
{
    return watch_keep_covers(&f->watch->keep, f->root, f->name, &f->seen);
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
    log_line(LOG_WARN, what, "dir", watch_dir(f), "file", f->name, "code", code,
             "err", why, "others", DECIMAL(w->untold - 1), NULL);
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
    if (watch_is_kept(f)) { /* No delivery makes space for it. */
        f->stuck = code == ERR_BUSY ? NULL : WATCH_CANNOT_STORE;
        (void)watch_apply(f, TURN_FAILED,
                          backoff_ms(costly, WATCH_RETRY_MS, HOUR_MS));
    } else if (err_is_no_room(code) || code == ERR_BUSY) {
        f->retry_ms =
            clock_mono_ms() + backoff_ms(costly, WATCH_RETRY_MS, HOUR_MS);
        f->stuck = code == ERR_READ_ONLY ? WATCH_CANNOT_STORE : NULL;
        (void)watch_apply(f, TURN_NO_ROOM, WATCH_RETRY_MS);
    } else {
        f->stuck = WATCH_CANNOT_STORE;
        (void)watch_apply(f, TURN_FAILED,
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

/* Only --watch-drop lets the rule for a full spool apply to files. */
static bool must_avoid_shedding(const struct watch *w)
{
    return !w->config->watch_drop && spool_sheds(intake_spool(w->intake));
}

/* An old file is past its deadline as soon as it is spooled. It must not give
 * way to the next one while deliveries make room. */
static bool may_shed_for(const struct watched *f)
{
    const struct watch *w = f->watch;
    bool flushing = w->sync != NULL && sync_is_flushing(w->sync);

    if (must_avoid_shedding(w)) {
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

/* If waiting files took the last segment, each reading would shed a segment of
 * them, which the next ones would fill again. */
static bool takes_last_room(struct spool *spool, uint64_t bytes)
{
    return spool_next(spool, 0) != 0 &&
           spool_fit(spool, bytes + SPOOL_SEGMENT, INTAKE_CLASS, false) !=
               SPOOL_FITS;
}

enum spool_fit watch_fit_of(const struct watched *f)
{
    struct spool *spool = intake_spool(f->watch->intake);
    uint64_t bytes = intake_sealed_max((uint64_t)f->seen.st_size);
    enum spool_fit fit = spool_fit(spool, bytes, INTAKE_CLASS, may_shed_for(f));

    if (watch_is_in_doubt(f)) {
        return SPOOL_FITS_NEVER; /* it waits for the link */
    }
    if (watch_is_kept(f)) {
        return SPOOL_FITS;
    }
    if (fit == SPOOL_FITS &&
        (clock_mono_ms() < f->retry_ms ||
         (must_avoid_shedding(f->watch) && takes_last_room(spool, bytes)))) {
        return SPOOL_FITS_LATER;
    }
    return fit;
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
        (void)watch_apply(f, TURN_NO_WAY, WATCH_RESCAN_MS);
    } else {
        (void)watch_apply(f, TURN_NO_ROOM, WATCH_RETRY_MS);
    }
}

/* ---- deleting what was delivered ---- */

/* The next step of deleting the file, which nobody writes as far as is known.
 * @last is a part of its name. Returns false if @f is freed. */
static bool delete_step(struct watched *f, int dir, const char *last,
                        enum file_writer writer)
{
    bool same;
    bool aside = watch_file_was(last, &f->seen, &same) != NULL;

    if (!aside) {
        watch_sync_note(&f->watch->syncs, watch_dir(f), f->name);
    }
    if (!aside && watch_file_set_aside(dir, &f->name, &f->seen)) {
        return watch_apply(
            f, TURN_HIDDEN,
            writer == FILE_WRITER_NONE ? TICK_MS : WATCH_QUIET_MS);
    }
    if ((aside || errno == ENAMETOOLONG || errno == ENOSPC ||
         errno == EDQUOT) &&
        (unlinkat(dir, last, 0) == 0 || errno == ENOENT)) {
        return watch_apply(f, TURN_DELETED, 0);
    }
    f->stuck = WATCH_CANNOT_DELETE;
    tell(f, "cannot delete a watched file after storing it", "",
         strerror(errno));
    return watch_apply(f, TURN_UNDELETABLE, WATCH_RESCAN_MS);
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
        account_found_file(w->accounts[f->root], f->volume);
        watch_writing_forget(w->keep.writing, watch_dir(f), f->name, &f->seen);
        f->sampled = false;
        f->stuck = NULL;
        (void)watch_apply(f, TURN_STORED, 0);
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

    if (!w->config->watch_drop && !watch_is_kept(f) &&
        spool_has_deadline(intake_spool(w->intake), INTAKE_CLASS)) {
        return clock_real_ms();
    }
    return smaller_u64(file_modified_ms(&f->seen), clock_real_ms());
}

/* A recorder rewrites its HLS or DASH playlist after each segment. */
static bool is_meant_to_replace(const struct watch *w, const char *key)
{
    const char *name = name_last(key);

    return watch_name_matches(&w->config->watch_latest, name) ||
           watch_name_matches(&w->config->retired.watch_replace, name) ||
           text_ends(name, ".m3u8") || text_ends(name, ".mpd");
}

static int open_object(struct watched *f, const char *below,
                       const struct intake_origin *origin, bool direct,
                       struct err *err)
{
    struct watch *w = f->watch;
    char *key = mem_printf("%s%s", w->place, below);
    const struct intake_what what = {
        .key = key,
        .key_len = strlen(key),
        .class_id = INTAKE_CLASS,
        .size = (uint64_t)f->seen.st_size,
        .origin = origin,
        .nonce = is_meant_to_replace(w, below) || watch_is_kept(f)
                     ? 0
                     : rng_u64() | 1,
        .time_ms = time_of(f),
        .duration = watch_is_kept(f) ? watch_keep_duration(&w->keep, f)
                                     : (struct intake_duration){0},
        .typed_by_key = true,
        .direct = direct};
    int code =
        watch_name_owns(w->names, watch_tree_count(w->tree), f->root, below)
            ? intake_put_open(w->intake, &what, &f->put, err)
            : err_set(err, ERR_EXISTS,
                      "its key belongs to another watched folder; give each a "
                      "name of its own with --watch NAME=DIR");

    free(key);
    return code;
}

/* Begins to read the file, which is open. */
static void take(struct watched *f, bool direct)
{
    struct watch *w = f->watch;
    const struct intake_origin origin =
        watch_origins_begin(&w->origins, watch_dir(f), f);
    struct err err;
    char *below = nullptr;
    int code =
        watch_keys_choose(w->config->data, &w->names[f->root], f, &below, &err);

    if (code == 0) {
        code = open_object(f, below, &origin, direct, &err);
    }
    free(below);
    if (code != 0) {
        refused(f, code, err.text);
        return;
    }
    /* No start could recognize a remnant of these, so there must be none. */
    if (direct || f->leaves || !watch_origin_is_certain(&origin)) {
        watch_sync_file(&w->syncs, f, direct ? 0 : w->queue.count - 1);
    }
    (void)watch_apply(f, TURN_OPENED, 0);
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
        (void)watch_apply(f, TURN_BROKEN_OFF, 0);
    } else if (code != 0) {
        refused(f, code, err.text);
    }
}

/* The file is complete and open. Returns false if @f is freed. */
static bool place(struct watched *f, enum aim aim, int dir, const char *last)
{
    enum spool_fit fit;

    if ((uint64_t)f->seen.st_size > INTAKE_OBJECT_MAX) {
        refused(f, ERR_LIMIT, "an object may have at most 5 GiB");
    } else if (aim == AIM_STORE || (fit = watch_fit_of(f)) == SPOOL_FITS) {
        take(f, aim == AIM_STORE);
    } else if (aim == AIM_SPOOL_OR_DROP && f->watch->config->watch_drop &&
               !f->leaves && may_drop_for(f) &&
               watch_loss_crowds_disk(f, dir) && unlinkat(dir, last, 0) == 0) {
        return watch_apply(f, TURN_SHED, 0);
    } else {
        wait_for_room(f, fit, dir);
    }
    return true;
}

/* Tells of a clip's writer where no lease does: the clip has grown, and the
 * kernel, which would tell of its close, has not. */
static bool is_recorded(const struct watched *f)
{
    return watch_writing_is_open(f->watch->keep.writing, &f->seen) ||
           (f->has_grown && !f->closed && watch_is_kept(f) &&
            watch_tree_hears_all(f->watch->tree) && file_lease_is_local(f->fd));
}

/* It is as it was for a while: read it, or delete it, or wait for its writer.
 * Returns false if @f is freed. */
static bool step(struct watched *f, enum aim aim, int dir, const char *last)
{
    const struct watch_outcome next = watch_outcome_of(f, TURN_UNCHANGED);
    enum file_writer writer;

    if (next.state == WATCHED_NONE) {
        return watch_apply(f, TURN_UNCHANGED, 0);
    }
    f->fd = openat(dir, last, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (f->fd < 0) {
        refused(f, ERR_IO, strerror(errno));
        return true;
    }
    writer = file_lease_probe(f->fd, &f->seen);
    if (writer == FILE_WRITER_UNKNOWN && f->state == WATCHED_STORED &&
        is_recorded(f)) {
        writer = FILE_WRITER_OPEN;
    }
    /* A stored file is not deleted while it is open, so this takes a copy. */
    f->wants_copy &= writer == FILE_WRITER_OPEN && f->state != WATCHED_STORED &&
                     watch_is_kept(f);
    if (writer == FILE_WRITER_OPEN && !f->wants_copy) {
        return watch_apply(f, TURN_IN_USE, WATCH_STABLE_MS);
    }
    if (next.actions & DO_DELETE) {
        return delete_step(f, dir, last, writer);
    }
    if (writer == FILE_WRITER_UNKNOWN && !f->closed &&
        clock_mono_ms() - f->changed_ms < WATCH_QUIET_MS) {
        return watch_apply(f, TURN_UNSURE, WATCH_STABLE_MS);
    }
    return place(f, aim, dir, last);
}

/* Only a scan tells whether a complete file was renamed, deleted, or taken away
 * with its card. */
static bool miss(struct watched *f)
{
    struct watch_tree *tree = f->watch->tree;

    if (!f->sampled && (f->state == WATCHED_WRITTEN ||
                        watch_tree_is_mounted(tree, f->volume))) {
        return watch_apply(f, FILE_GONE, 0);
    }
    watch_tree_scan_soon(tree);
    return watch_apply(f, FILE_MISSING, WATCH_RETRY_MS);
}

bool watch_advance(struct watched *f, enum aim aim)
{
    const char *last;
    int dir = watch_file_folder(watch_dir(f), f->name, &last);
    bool stays = true;
    struct stat st;

    CHECK(f->state != WATCHED_OPEN);
    if (dir < 0 || fstatat(dir, last, &st, AT_SYMLINK_NOFOLLOW) != 0 ||
        !S_ISREG(st.st_mode) ||
        watch_spare_log(&f->watch->config->sources.tail, &st)) {
        stays = miss(f);
    } else if (file_is_same(&st, &f->seen)) {
        stays = step(f, aim, dir, last);
    } else if (!watch_tree_is_mounted(f->watch->tree, f->volume)) {
        stays = miss(f); /* Another card has a file of this name. */
    } else {
        bool may_be_complete = f->rewritten || st.st_ino != f->seen.st_ino;

        watch_note_change(f, &st, may_be_complete ? FILE_CHANGED : FILE_GREW);
    }
    if (dir >= 0) {
        close(dir);
    }
    return stays;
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
        (walk->held_up && !watch_is_kept(f))) {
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
        watch_loss_sample(f);
    }
    if (f->state == WATCHED_STORED ||
        (f->state != WATCHED_OPEN && (!walk->held_up || watch_is_kept(f)))) {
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
    (void)watch_count_waiting(w);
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
    w->accounts[count] =
        accounts_open(intake_accounts(w->intake), SOURCE_WATCH, dir);
    w->accounts[count]->is_recovering = true;
    return 0;
}

/* Sets w->question if the mode of a folder is undecided. */
static void ask_for_modes(struct watch *w)
{
    struct buf undecided = {};

    for (size_t i = 0; i < WATCH_DIRS_MAX; i++) {
        if (w->modes[i] == WATCH_MODE_UNDECIDED) {
            buf_printf(&undecided, "%s%s", undecided.len > 0 ? ", " : "",
                       watch_name_dir(w->config->watch.items[i]));
        }
    }
    if (undecided.len > 0) {
        free(w->question);
        w->question = mem_printf(
            "there may be an archive in %s, so the agent deletes nothing "
            "there; give --watch-leave to keep stored files, or "
            "--no-watch-leave to "
            "delete them",
            (const char *)undecided.data);
        log_line(LOG_WARN, w->question, nullptr);
    }
    buf_free(&undecided);
}

static int choose_modes(struct watch *w, struct err *err)
{
    const struct config_list *texts = &w->config->watch;
    const size_t count = (size_t)smaller_u64(texts->count, WATCH_DIRS_MAX);
    const char *dirs[WATCH_DIRS_MAX] = {};

    for (size_t i = 0; i < count; i++) {
        dirs[i] = watch_name_dir(texts->items[i]);
    }
    return watch_modes_settle(w->config, dirs, count, w->modes, &w->record,
                              err);
}

void watch_meet(struct watch *w, const struct watch_volume *volume)
{
    enum watch_mode *mode = &w->modes[volume->root];

    if (*mode != WATCH_MODE_FOUND_EMPTY ||
        (w->met.id == volume->fs.id && w->met.mount == volume->mount)) {
        return;
    }
    w->met.id = volume->fs.id;
    w->met.mount = volume->mount;
    *mode = watch_modes_meet(w->record, watch_tree_dir(w->tree, volume->root),
                             volume->path, false);
    if (*mode == WATCH_MODE_UNDECIDED) {
        if (w->taken == nullptr) {
            w->taken = watch_taken_new(w->config->data);
        }
        watch_tree_make_archive(w->tree);
        ask_for_modes(w);
    }
}

static bool leaves_any(const struct watch *w)
{
    for (size_t i = 0; i < WATCH_DIRS_MAX; i++) {
        if (watch_mode_leaves(w->modes[i])) {
            return true;
        }
    }
    return false;
}

int watch_new(struct loop *loop, struct intake *in, struct sync *sync,
              const struct agent_config *c, struct watch **out, struct err *err)
{
    struct watch_tree_calls calls;
    struct watch *w;
    int code = 0;

    if (c->watch_leave && c->watch_drop) {
        return err_set(err, ERR_BAD_INPUT,
                       "--watch-drop deletes files, so it cannot be combined "
                       "with --watch-leave");
    }
    watch_name_warn_of_folders(&c->watch_latest);
    w = mem_alloc(sizeof *w);
    w->config = c;
    code = choose_modes(w, err);
    if (code != 0) {
        free(w);
        return code;
    }
    w->loop = loop;
    w->intake = in;
    w->place = mem_printf("%s/%s", c->bucket, c->prefix);
    w->sync = sync;
    calls = watch_tree_calls_of(w);
    w->tree = w->queue.tree =
        watch_tree_new(loop, c->watch_subfolders, leaves_any(w), &calls);
    w->inventory = watch_inventory_new(c->data, w->tree, in, w->accounts);
    w->taken =
        leaves_any(w) || (c->watch.count > 0 && watch_taken_may_exist(c->data))
            ? watch_taken_new(c->data)
            : NULL;
    intake_on_settling(in, watch_settle, w);
    w->keep =
        (struct watch_keep){.intake = in,
                            .place = w->place,
                            .names = w->names,
                            .tree = w->tree,
                            .queue = &w->queue,
                            .writing = watch_writing_new(loop, in, c->data)};
    intake_set_watcher(in, watch_keep_may_bring, watch_keep_secure, &w->keep);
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
    if (sync != NULL) {
        watch_send_start(w);
    }
    ask_for_modes(w);
    watch_scan_first(w);
    *out = w;
    return 0;
}

void watch_status(const struct watch *w, struct watch_status *out)
{
    *out = w->status;
    out->question = w->question;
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
        if (!watched_is_blocked(f)) {
            (void)watch_apply(f, TURN_RETRY, 0);
        }
    }
    watch_soon(w);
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
    watch_note_removed(w);
    if (w->has_scanned) {
        (void)watch_count_waiting(w);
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
        (void)watch_apply(f, TURN_BROKEN_OFF, 0);
        (void)watch_apply(f, FILE_GONE, 0);
    }
    for (unsigned i = 0; i < watch_tree_count(w->tree); i++) {
        free(w->names[i].below);
        free(w->names[i].own);
    }
    intake_set_watcher(w->intake, NULL, NULL, NULL);
    watch_keep_close(&w->keep);
    watch_writing_free(w->keep.writing);
    watch_tree_free(w->tree);
    loop_timer_clear(&w->tick);
    mem_wipe(w->run, READ_SIZE);
    free(w->queue.parked.files);
    free(w->run);
    watch_modes_free(w->record);
    free(w->question);
    free(w->place);
    free(w);
}
