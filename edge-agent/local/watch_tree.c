#include "edge-agent/local/watch_tree.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/loop.h"
#include "base/mem.h"

#define SOON_MS 250
#define EVENTS                                                   \
    (IN_CLOSE_WRITE | IN_CREATE | IN_MOVED_TO | IN_DELETE_SELF | \
     IN_MOVE_SELF | IN_ONLYDIR)

/* A folder that tells of files. */
struct branch {
    int descriptor; /* inotify's */
    unsigned root;
    unsigned scan; /* that found it last */
    char *path;    /* below the root, with a slash at its end; or "" */
};

struct root {
    char *dir;
    int error; /* the errno of the last scan */
};

struct watch_tree {
    struct loop *loop;
    watch_tree_found found;
    void *arg;
    bool below;
    struct root roots[WATCH_DIRS_MAX];
    unsigned root_count;
    struct loop_fd events;
    struct loop_timer rescan;
    struct branch *branches;
    size_t branch_count;
    unsigned scans;
    char path[PATH_MAX]; /* where the scan is, below its root */
};

/* ---- folders that tell ---- */

static struct branch *find_branch(struct watch_tree *t, int descriptor)
{
    for (size_t i = 0; i < t->branch_count; i++) {
        if (t->branches[i].descriptor == descriptor) {
            return &t->branches[i];
        }
    }
    return NULL;
}

static void drop_branch(struct watch_tree *t, struct branch *b)
{
    free(b->path);
    *b = t->branches[--t->branch_count];
}

/* Have the folder at t->path tell of its files. Its watch stays if it is there
 * already. Without one, the next scan finds them. */
static bool listen_to(struct watch_tree *t, unsigned root)
{
    char *path = mem_printf("%s/%s", t->roots[root].dir, t->path);
    int descriptor = inotify_add_watch(t->events.fd, path, EVENTS);
    struct branch *b = descriptor < 0 ? NULL : find_branch(t, descriptor);

    free(path);
    if (descriptor >= 0 && b == NULL) {
        if (t->branch_count == WATCH_BRANCHES_MAX) {
            inotify_rm_watch(t->events.fd, descriptor);
            return true;
        }
        t->branches = mem_realloc(t->branches,
                                  (t->branch_count + 1) * sizeof *t->branches);
        b = &t->branches[t->branch_count++];
        *b = (struct branch){.descriptor = descriptor};
    }
    if (b != NULL) {
        free(b->path);
        b->path = mem_strdup(t->path);
        b->root = root;
        b->scan = t->scans;
    }
    return descriptor >= 0;
}

/* Folders that the last scan did not find are no longer where they were. */
static void forget_lost(struct watch_tree *t)
{
    for (size_t i = t->branch_count; i-- > 0;) {
        if (t->branches[i].scan != t->scans) {
            inotify_rm_watch(t->events.fd, t->branches[i].descriptor);
            drop_branch(t, &t->branches[i]);
        }
    }
}

/* ---- reading folders ---- */

static bool scan_folder(struct watch_tree *t, unsigned root, int fd,
                        unsigned depth);

static bool is_folder(int fd, const struct dirent *e)
{
    struct stat st;

    if (e->d_type != DT_UNKNOWN) {
        return e->d_type == DT_DIR;
    }
    return fstatat(fd, e->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
           S_ISDIR(st.st_mode);
}

/* One entry of the folder at t->path. */
static bool scan_entry(struct watch_tree *t, unsigned root, int fd,
                       const struct dirent *e, unsigned depth)
{
    size_t len = strlen(t->path), add = strlen(e->d_name);
    bool folder = is_folder(fd, e), more = true;
    int below;

    if (len + add + 2 > sizeof t->path || (folder && e->d_name[0] == '.')) {
        return true;
    }
    memcpy(t->path + len, e->d_name, add + 1);
    if (!folder) {
        more = t->found(t->arg, root, t->path, false, false);
    } else if (t->below && depth < WATCH_DEPTH_MAX) {
        memcpy(t->path + len + add, "/", 2);
        below = openat(fd, e->d_name,
                       O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        more = below < 0 || scan_folder(t, root, below, depth + 1);
    }
    t->path[len] = '\0';
    return more;
}

/* Takes @fd. */
static bool scan_folder(struct watch_tree *t, unsigned root, int fd,
                        unsigned depth)
{
    DIR *d = fdopendir(fd);
    bool more = true;

    if (d == NULL) {
        close(fd);
        return true;
    }
    listen_to(t, root); /* first, so that nothing comes unseen */
    for (struct dirent *e; more && (e = readdir(d)) != NULL;) {
        more = scan_entry(t, root, fd, e, depth);
    }
    closedir(d);
    return more;
}

static bool scan_root(struct watch_tree *t, unsigned i)
{
    struct root *r = &t->roots[i];
    int fd = open(r->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int error = fd < 0 ? errno : 0;

    if (error != 0 && r->error == 0) {
        log_line(LOG_WARN, "a watched folder cannot be read", "dir", r->dir,
                 "err", strerror(error), NULL);
    } else if (error == 0 && r->error != 0) {
        log_line(LOG_INFO, "a watched folder is available again", "dir", r->dir,
                 NULL);
    }
    r->error = error;
    t->path[0] = '\0';
    return fd < 0 || scan_folder(t, i, fd, 0);
}

void watch_tree_scan(struct watch_tree *t)
{
    bool more = true;

    t->scans++;
    for (unsigned i = 0; more && i < t->root_count; i++) {
        more = scan_root(t, i);
    }
    if (more) {
        forget_lost(t);
    }
    loop_timer_set(t->loop, &t->rescan, WATCH_RESCAN_MS);
}

/* Read all in @ms at the latest. */
static void rescan(struct watch_tree *t, uint64_t ms)
{
    if (t->rescan.due_ms > clock_mono_ms() + ms) {
        loop_timer_set(t->loop, &t->rescan, ms);
    }
}

static void on_rescan(struct loop_timer *timer)
{
    watch_tree_scan(LIST_OF(timer, struct watch_tree, rescan));
}

/* ---- events ---- */

static void on_event(struct watch_tree *t, const struct inotify_event *e)
{
    struct branch *b = find_branch(t, e->wd);
    char *name;

    if ((e->mask & IN_Q_OVERFLOW) != 0) {
        log_line(LOG_WARN,
                 "missed some changes in watched folders; scanning them again",
                 NULL);
        rescan(t, 0);
    } else if (b != NULL && (e->mask & IN_IGNORED) != 0) {
        drop_branch(t, b); /* it was deleted, or unmounted */
        rescan(t, SOON_MS);
    } else if ((e->mask & (IN_ISDIR | IN_DELETE_SELF | IN_MOVE_SELF)) != 0) {
        rescan(t, SOON_MS);
    } else if (b != NULL && e->len > 0 &&
               (e->mask & (IN_CLOSE_WRITE | IN_MOVED_TO)) != 0) {
        name = mem_printf("%s%s", b->path, e->name);
        t->found(t->arg, b->root, name, (e->mask & IN_MOVED_TO) != 0,
                 (e->mask & IN_CLOSE_WRITE) != 0);
        free(name);
    }
}

static void on_events(struct loop_fd *fd, uint32_t events)
{
    struct watch_tree *t = LIST_OF(fd, struct watch_tree, events);
    union {
        struct inotify_event first; /* for its alignment */
        char bytes[16 * 1024];
    } b;
    ssize_t n = read(fd->fd, b.bytes, sizeof b.bytes);

    (void)events;
    for (char *p = b.bytes; n > 0 && p < b.bytes + n;) {
        struct inotify_event *e = (struct inotify_event *)(void *)p;
        p += sizeof *e + e->len;
        on_event(t, e);
    }
}

/* ---- life ---- */

struct watch_tree *watch_tree_new(struct loop *loop, bool below,
                                  watch_tree_found found, void *arg)
{
    struct watch_tree *t = mem_alloc(sizeof *t);

    t->loop = loop;
    t->below = below;
    t->found = found;
    t->arg = arg;
    t->events = (struct loop_fd){-1, on_events};
    loop_timer_init(&t->rescan, on_rescan);
    return t;
}

int watch_tree_add(struct watch_tree *t, const char *dir, struct err *err)
{
    struct root *r = &t->roots[t->root_count];

    if (t->root_count == WATCH_DIRS_MAX) {
        return err_set(err, ERR_LIMIT, "the agent can watch at most %d folders",
                       WATCH_DIRS_MAX);
    }
    if (t->events.fd < 0) {
        t->events.fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
        if (t->events.fd < 0) {
            return err_errno(err, "inotify");
        }
        loop_add_fd(t->loop, &t->events, EPOLLIN);
    }
    r->dir = mem_strdup(dir);
    t->path[0] = '\0';
    if (!listen_to(t, t->root_count)) {
        int code = err_errno(err, "watch %s", dir);
        free(r->dir);
        r->dir = NULL;
        return code;
    }
    t->root_count++;
    watch_tree_scan(t);
    return 0;
}

unsigned watch_tree_count(const struct watch_tree *t)
{
    return t->root_count;
}

int watch_tree_error(const struct watch_tree *t, unsigned root)
{
    return t->roots[root].error;
}

const char *watch_tree_dir(const struct watch_tree *t, unsigned root)
{
    return t->roots[root].dir;
}

void watch_tree_free(struct watch_tree *t)
{
    if (t == NULL) {
        return;
    }
    for (size_t i = 0; i < t->branch_count; i++) {
        free(t->branches[i].path);
    }
    free(t->branches);
    for (unsigned i = 0; i < t->root_count; i++) {
        free(t->roots[i].dir);
    }
    if (t->events.fd >= 0) {
        loop_remove_fd(t->loop, &t->events);
        close(t->events.fd);
    }
    loop_timer_clear(&t->rescan);
    free(t);
}
