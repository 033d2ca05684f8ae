#include "edge-agent/local/watch.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/list.h"
#include "base/log.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "base/whole_file.h"
#include "edge-agent/agent.h"
#include "edge-agent/intake/intake.h"
#include "edge-agent/local/watch_file.h"
#include "edge-agent/local/watch_keys.h"
#include "edge-agent/local/watch_name.h"
#include "edge-agent/local/watch_tree.h"
#include "edge-agent/source/outage.h"

#define READ_SIZE (64U * 1024)
#define TURN (1024U * 1024) /* bytes read in one turn of the loop */
#define TICK_MS 250
#define REFUSALS 3          /* then the spool is taken to be full */
#define TELL_MS (60 * 1000) /* between two lines of the log of one kind */

enum state { WAITING, READING, FINISHED };

struct watched {
    struct list_node node;
    struct watch *watch;
    unsigned root;
    char *name; /* below the root, as it is there now */
    enum state state;
    uint64_t due_ms;
    uint64_t changed_ms; /* when we saw that it had changed */
    struct stat seen;    /* as it was then, or when it was opened */
    bool closed;       /* it was renamed to its name, or its writer closed it */
    bool delivered;    /* as it is in @seen: only its deletion is left */
    const char *stuck; /* why it stays, unless the spool is just full */
    int fd;
    struct intake_put *put;
};

struct watch {
    struct loop *loop;
    struct intake *intake;
    char *place; /* "BUCKET/PREFIX" */
    const struct config_list *followed;
    struct watch_tree *tree;
    struct watch_name names[WATCH_DIRS_MAX]; /* of the tree's folders */
    bool below;   /* takes files in subfolders, too */
    int old_keys; /* see watch_keys_open */
    struct loop_timer tick;
    struct list_node files;
    size_t count, open;
    bool missed;           /* a scan found more than fit */
    unsigned without_room; /* files refused for that since one was taken */
    uint64_t rest_ms; /* the spool has no room: no file is read until then */
    uint64_t tell_ms; /* no line about files that wait until then ... */
    uint64_t untold;  /* ... but a count of them */
    uint8_t *run;
    struct watch_status status;
};

/* ---- knowing files ---- */

static void soon(struct watch *w)
{
    loop_timer_set(w->loop, &w->tick, 0);
}

static void wait_again(struct watched *f, uint64_t ms)
{
    if (f->state != WAITING) {
        f->watch->open--;
    }
    intake_put_abort(f->put);
    f->put = NULL;
    if (f->fd >= 0) {
        close(f->fd);
        f->fd = -1;
    }
    f->state = WAITING;
    f->due_ms = clock_mono_ms() + ms;
}

static void let_go(struct watched *f)
{
    wait_again(f, 0); /* which closes what is open */
    list_remove(&f->node);
    f->watch->count--;
    free(f->name);
    free(f);
}

/* How the file is now; false: it is no plain file, or gone. */
static bool look(const struct watched *f, struct stat *out)
{
    const char *last;
    int dir = watch_file_folder(watch_tree_dir(f->watch->tree, f->root),
                                f->name, &last);
    bool ok = dir >= 0 && fstatat(dir, last, out, AT_SYMLINK_NOFOLLOW) == 0 &&
              S_ISREG(out->st_mode);

    if (dir >= 0) {
        close(dir);
    }
    return ok;
}

static void has_changed(struct watched *f, const struct stat *now)
{
    f->seen = *now;
    f->closed = false;
    f->delivered = false;
    f->changed_ms = clock_mono_ms();
    wait_again(f, WATCH_STABLE_MS);
}

static struct watched *find(const struct watch *w, unsigned root,
                            const char *name)
{
    LIST_EACH (node, &w->files) {
        struct watched *f = LIST_OF(node, struct watched, node);
        if (f->root == root && strcmp(f->name, name) == 0) {
            return f;
        }
    }
    return NULL;
}

static struct watched *add(struct watch *w, unsigned root, const char *name)
{
    struct watched *f = mem_alloc(sizeof *f);

    f->watch = w;
    f->root = root;
    f->name = mem_strdup(name);
    f->fd = -1;
    list_push(&w->files, &f->node);
    w->count++;
    return f;
}

static bool wanted(const char *name, const struct stat *st, bool *delivered)
{
    const char *last = name_last(name);

    return last[0] == '.'
               ? watch_file_was(last, st, delivered) != NULL
               : !text_ends(last, ".tmp") && !text_ends(last, ".part") &&
                     !whole_file_is_part(last);
}

/* watch_tree_found */
static bool know(void *arg, unsigned root, const char *name, bool renamed,
                 bool closed)
{
    struct watch *w = arg;
    struct watched *f = find(w, root, name);
    bool delivered = false;
    struct stat st;

    if (f != NULL && (f->state != WAITING || (!renamed && !closed))) {
        return true; /* what is open is compared before it is deleted */
    }
    if (f == NULL && w->count == WATCH_FILES_MAX) {
        w->missed = true;
        return false;
    }
    f = f != NULL ? f : add(w, root, name);
    if (!look(f, &st) || !wanted(name, &st, &delivered)) {
        let_go(f);
        return true;
    }
    if (!watch_file_same(&st, &f->seen)) {
        has_changed(f, &st);
        f->delivered = delivered;
    }
    f->closed = renamed || closed;
    if (renamed && !f->delivered) {
        f->due_ms = 0;
    }
    soon(w);
    return true;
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

/* When the spool has no room for several files, all wait. One that is too large
 * for it must not hold up the others, so it goes behind them. */
static void refused(struct watched *f, int code, const char *why)
{
    struct watch *w = f->watch;
    bool room = code == ERR_FULL || code == ERR_BUSY;
    bool fits =
        (uint64_t)f->seen.st_size <= spool_object_max(intake_spool(w->intake));

    w->status.refused++;
    f->stuck =
        room && fits ? NULL : "a file cannot be stored; see the agent's log";
    tell(f, "could not accept a watched file; trying again later",
         err_name(code), why);
    wait_again(f, room ? WATCH_RETRY_MS : WATCH_RESCAN_MS);
    list_remove(&f->node);
    list_push(&w->files, &f->node);
    w->without_room += room;
    if (w->without_room >= REFUSALS) {
        w->rest_ms = clock_mono_ms() + WATCH_RETRY_MS;
    }
}

/* ---- deleting what was delivered ---- */

/* Give the file its hidden name; false: the folder does not let us. */
static bool set_aside(struct watched *f, int dir, const char *last)
{
    char *aside = watch_file_aside(last, &f->seen);
    char *name = mem_printf("%.*s%s", (int)(last - f->name), f->name, aside);
    bool ok = renameat(dir, last, dir, aside) == 0;

    if (ok) {
        free(f->name);
        f->name = name;
    } else {
        free(name);
    }
    free(aside);
    return ok;
}

/* The next step of deleting the file, which nobody writes as far as is known.
 * @last is a part of its name. */
static void delete_step(struct watched *f, int dir, const char *last,
                        enum watch_writer writer)
{
    bool same;
    bool aside = watch_file_was(last, &f->seen, &same) != NULL;

    if (!aside && set_aside(f, dir, last)) {
        wait_again(f, writer == WATCH_WRITER_NONE ? TICK_MS : WATCH_QUIET_MS);
    } else if ((aside || errno == ENAMETOOLONG) &&
               (unlinkat(dir, last, 0) == 0 || errno == ENOENT)) {
        let_go(f);
    } else {
        f->stuck = "a file cannot be deleted; see the agent's log";
        tell(f, "cannot delete a watched file after storing it", "",
             strerror(errno));
        wait_again(f, WATCH_RESCAN_MS);
    }
}

/* ---- taking files ---- */

static void on_done(void *arg, int code, const char *why)
{
    struct watched *f = arg;
    struct watch *w = f->watch;

    if (code != 0) {
        refused(f, code, why);
    } else {
        w->status.taken++;
        w->without_room = 0;
        f->delivered = true;
        f->stuck = NULL;
        wait_again(f, 0);
    }
    soon(w);
}

/* The file's key below the prefix: the folder's name, and the file's own path.
 */
static char *key_of(const struct watched *f, bool *claimed)
{
    const char *last = name_last(f->name);
    bool same;
    const char *was = watch_file_was(last, &f->seen, &same);
    const struct watch *w = f->watch;
    const struct watch_name *n = &w->names[f->root];
    char *path = mem_printf("%.*s%s", (int)(last - f->name), f->name,
                            was != NULL ? was : last);
    const char *folder = n->below;
    char *key;

    *claimed = false;
    if (w->old_keys >= 0 && n->own != NULL) {
        *claimed = watch_keys_claim(w->old_keys, f->root, path);
        folder = *claimed ? "" : n->own;
    }
    key = mem_printf("%s%s", folder, path);
    free(path);
    return key;
}

static int open_object(struct watched *f, struct err *err)
{
    struct watch *w = f->watch;
    bool claimed;
    char *below = key_of(f, &claimed);
    char *key = mem_printf("%s%s", w->place, below);
    const struct intake_what what = {.key = key,
                                     .key_len = strlen(key),
                                     .class_id = INTAKE_CLASS,
                                     .size = (uint64_t)f->seen.st_size};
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

/* Begin to read the file, which is open as @fd. */
static void take(struct watched *f, int fd)
{
    struct watch *w = f->watch;
    struct err err;
    int code = open_object(f, &err);

    f->fd = fd;
    f->state = READING;
    w->open++;
    if (code != 0) {
        refused(f, code, err.text);
    }
}

/* Read some; @budget goes down by what was read. */
static void read_file(struct watched *f, size_t *budget)
{
    struct watch *w = f->watch;
    struct err err;
    int code = 0;

    while (*budget > 0 && code == 0) {
        ssize_t n = read(f->fd, w->run, READ_SIZE);
        if (n > 0) {
            *budget -= *budget < (size_t)n ? *budget : (size_t)n;
            code = intake_put_update(f->put, w->run, (size_t)n, &err);
        } else if (n < 0 && errno != EINTR) {
            code = err_errno(&err, "read %s", f->name);
        } else if (n == 0) {
            struct stat st;
            if (fstat(f->fd, &st) == 0 && !watch_file_same(&st, &f->seen)) {
                has_changed(f, &st); /* it is being written */
                return;
            }
            code = intake_put_finish(f->put, on_done, f, &err);
            if (code == 0) {
                f->put = NULL;
                f->state = FINISHED;
                close(f->fd);
                f->fd = -1;
                return;
            }
        }
    }
    if (code != 0) {
        refused(f, code, err.text);
    }
}

/* It is as it was for a while: read it, or delete it, or wait for its writer.
 */
static void step(struct watched *f, int dir, const char *last)
{
    int fd = openat(dir, last, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    uint64_t quiet_ms = clock_mono_ms() - f->changed_ms;
    enum watch_writer writer;

    if (fd < 0) {
        refused(f, ERR_IO, strerror(errno));
        return;
    }
    writer = watch_file_writer(fd);
    if (writer == WATCH_WRITER_NONE ||
        (writer == WATCH_WRITER_UNKNOWN &&
         (f->closed || f->delivered || quiet_ms >= WATCH_QUIET_MS))) {
        if (!f->delivered) {
            take(f, fd);
            return;
        }
        delete_step(f, dir, last, writer);
    } else {
        wait_again(f, WATCH_STABLE_MS);
    }
    close(fd);
}

static bool is_followed(const struct watch *w, const struct stat *st)
{
    for (size_t i = 0; i < w->followed->count; i++) {
        struct stat log;
        if (stat(strchr(w->followed->items[i], '=') + 1, &log) == 0 &&
            log.st_dev == st->st_dev && log.st_ino == st->st_ino) {
            return true;
        }
    }
    return false;
}

static void begin_file(struct watched *f)
{
    const char *last;
    int dir = watch_file_folder(watch_tree_dir(f->watch->tree, f->root),
                                f->name, &last);
    struct stat st;

    if (dir < 0 || fstatat(dir, last, &st, AT_SYMLINK_NOFOLLOW) != 0 ||
        !S_ISREG(st.st_mode) || is_followed(f->watch, &st)) {
        let_go(f);
    } else if (!watch_file_same(&st, &f->seen)) {
        has_changed(f, &st);
    } else {
        step(f, dir, last);
    }
    if (dir >= 0) {
        close(dir);
    }
}

/* When there is something to do again: UINT64_MAX: when a file comes. */
static uint64_t next_due(const struct watch *w, uint64_t now)
{
    uint64_t next = UINT64_MAX;

    LIST_EACH (node, &w->files) {
        const struct watched *f = LIST_OF(node, struct watched, node);
        if (f->state == WAITING) {
            uint64_t due =
                f->delivered || f->due_ms > w->rest_ms ? f->due_ms : w->rest_ms;
            next = due < next ? due : next;
        }
    }
    return next < now + TICK_MS ? now + TICK_MS : next;
}

static void on_tick(struct loop_timer *t)
{
    struct watch *w = LIST_OF(t, struct watch, tick);
    uint64_t now = clock_mono_ms(), next;
    size_t budget = TURN;
    bool reading = false;

    LIST_EACH_SAFE (node, &w->files) {
        struct watched *f = LIST_OF(node, struct watched, node);
        if (f->state == WAITING && f->due_ms <= now &&
            (f->delivered || (w->rest_ms <= now && w->open < WATCH_OPEN_MAX))) {
            begin_file(f); /* may free it */
        }
    }
    LIST_EACH_SAFE (node, &w->files) {
        struct watched *f = LIST_OF(node, struct watched, node);
        if (f->state == READING) {
            read_file(f, &budget);
            reading = reading || budget == 0;
        }
    }
    if (w->missed && w->count < WATCH_FILES_MAX / 2) {
        w->missed = false;
        watch_tree_scan(w->tree);
    }
    next = next_due(w, now);
    if (reading) {
        soon(w);
    } else if (next < UINT64_MAX) {
        loop_timer_set(w->loop, &w->tick, next - now);
    }
}

/* ---- life ---- */

/* Adds the folder "[NAME=]DIR". */
static int add_folder(struct watch *w, const char *text, struct err *err)
{
    unsigned count = watch_tree_count(w->tree);
    struct watch_name name = {.below = NULL};
    const char *dir;
    int code = watch_name_parse(text, count == 0, &name, &dir, err);

    if (code == 0) {
        code = watch_tree_add(w->tree, dir, err);
    }
    if (code != 0) {
        free(name.below);
        free(name.own);
        return code;
    }
    w->names[count] = name;
    return 0;
}

/* Returns ERR_BAD_INPUT if the file @path, or the files of the folder @path,
 * would be taken. @path may be NULL. */
static int spare(const struct watch *w, const char *path, struct err *err)
{
    char *file = path != NULL ? realpath(path, NULL) : NULL;
    struct stat st;
    bool is_folder =
        file != NULL && stat(file, &st) == 0 && S_ISDIR(st.st_mode);
    int code = 0;

    for (unsigned i = 0; file != NULL && i < watch_tree_count(w->tree); i++) {
        char *dir = realpath(watch_tree_dir(w->tree, i), NULL);
        const char *rest =
            dir != NULL && text_starts(file, dir) ? file + strlen(dir) : "";
        if ((dir != NULL && strcmp(dir, file) == 0) ||
            (*rest == '/' && strstr(rest, "/.") == NULL &&
             (w->below || (!is_folder && strchr(rest + 1, '/') == NULL)))) {
            code = err_set(
                err, ERR_BAD_INPUT,
                "--watch %s: the agent would upload and delete its own file %s",
                dir, file);
        }
        free(dir);
    }
    free(file);
    return code;
}

int watch_new(struct loop *loop, struct intake *in,
              const struct agent_config *c, struct watch **out, struct err *err)
{
    struct watch *w = mem_alloc(sizeof *w);
    char *lock = agent_path(c->data, "lock");
    char *parcel =
        c->receive != NULL ? agent_path(c->receive, "current") : NULL;
    const char *own[] = {lock,
                         parcel,
                         c->config,
                         c->token_file,
                         c->access_key_file,
                         c->mqtt_login_file,
                         c->mqtt_key,
                         c->mqtt_cert,
                         c->mqtt_ca,
                         c->s3_ca};
    int code = 0;

    w->loop = loop;
    w->intake = in;
    w->place = mem_printf("%s/%s", c->bucket, c->prefix);
    w->below = c->watch_subfolders;
    w->tree = watch_tree_new(loop, w->below, know, w);
    w->followed = &c->sources.tail;
    w->old_keys = -1;
    w->run = mem_alloc(READ_SIZE);
    list_init(&w->files);
    loop_timer_init(&w->tick, on_tick);
    for (size_t i = 0; code == 0 && i < c->watch.count; i++) {
        code = add_folder(w, c->watch.items[i], err);
    }
    for (size_t i = 0; code == 0 && i < sizeof own / sizeof own[0]; i++) {
        code = spare(w, own[i], err);
    }
    free(lock);
    free(parcel);
    if (code != 0) {
        watch_free(w);
        return code;
    }
    w->old_keys =
        watch_keys_open(c->data, w->place, w->names, watch_tree_count(w->tree));
    *out = w;
    return 0;
}

void watch_status(const struct watch *w, struct watch_status *out)
{
    *out = w->status;
    out->waiting = w->count;
}

void watch_outages(const struct watch *w, struct outages *out)
{
    const char *stuck[WATCH_DIRS_MAX] = {NULL};

    LIST_EACH (node, &w->files) {
        const struct watched *f = LIST_OF(node, struct watched, node);
        stuck[f->root] = f->stuck != NULL ? f->stuck : stuck[f->root];
    }
    for (unsigned i = 0; i < watch_tree_count(w->tree); i++) {
        int error = watch_tree_error(w->tree, i);
        outages_add(out, "watch", watch_tree_dir(w->tree, i),
                    error != 0 ? strerror(error) : stuck[i]);
    }
}

void watch_free(struct watch *w)
{
    if (w == NULL) {
        return;
    }
    while (!list_empty(&w->files)) {
        struct watched *f = LIST_OF(w->files.next, struct watched, node);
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
    watch_tree_free(w->tree);
    loop_timer_clear(&w->tick);
    mem_wipe(w->run, READ_SIZE);
    free(w->run);
    free(w->place);
    free(w);
}
