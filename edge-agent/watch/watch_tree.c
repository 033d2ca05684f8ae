#include "edge-agent/watch/watch_tree.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/array.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/text.h"
#include "base/threads/loop.h"
#include "crypto/digest.h"
#include "edge-agent/intake/unspooled.h"
#include "edge-agent/link/file_lease.h"
#include "edge-agent/link/file_times.h"
#include "edge-agent/source/known_sources.h"
#include "edge-agent/watch/watch_file.h"

#define SOON_MS 250
#define RETRY_MS 2000 /* between scans while a whole folder cannot be read */
#define NO_WATCH (-1)
#define ROOT_RANK INT64_MAX
#define FSCK_NAME "lost+found" /* a file system's own, and closed */
#define FSCK_FOLDER FSCK_NAME "/"
#define EVENTS                                                   \
    (IN_CLOSE_WRITE | IN_CREATE | IN_MOVED_TO | IN_DELETE_SELF | \
     IN_MOVE_SELF | IN_ONLYDIR)

/* A folder that tells of files. */
struct branch {
    int descriptor; /* inotify's, or NO_WATCH */
    dev_t device;
    ino_t inode;
    int64_t rank; /* when it, or one below it, changed; the lowest gives way
                     first */
    unsigned root;
    uint32_t volume;
    unsigned scan; /* that found it last */
    char *path;    /* below the root, with a slash at its end; or "" */
};

struct root {
    char *dir;
    int error; /* the errno of the last scan */
    /* The last scan, and the one before, could not look at all of it. */
    bool hides, hid;
    bool too_deep; /* The last scan left out a folder for its depth. */
    bool has_data; /* The last scan left out the agent's data folder. */
    bool has_told_of_subfolder;
};

struct watch_tree {
    struct loop *loop;
    struct watch_tree_calls calls;
    bool below, is_archive, tells_writes;
    bool may_miss; /* this scan has met a folder whose events are not enough */
    struct root roots[WATCH_DIRS_MAX];
    unsigned root_count;
    struct stat data; /* of the agent's data folder */
    struct loop_fd events;
    struct loop_timer rescan;
    struct branch *branches;
    size_t branch_count;
    struct watch_volume *volumes;
    size_t volume_count;
    size_t volume; /* the index of the one that is being read */
    int64_t rank;  /* the highest of the folders that were read last */
    unsigned scans;
    bool scanning;       /* all folders, and not only a new one */
    bool repeats;        /* the next scan makes up for late watches */
    int64_t rank_min;    /* in this scan, a lower rank gets no branch */
    uint64_t entries;    /* that this scan has read */
    char path[PATH_MAX]; /* where the scan is, below its root */
};

/* ---- volumes ---- */

const struct watch_volume *watch_tree_volumes(const struct watch_tree *t,
                                              size_t *count)
{
    *count = t->volume_count;
    return t->volumes;
}

const struct watch_volume *watch_tree_volume(const struct watch_tree *t,
                                             uint32_t id)
{
    for (size_t i = 0; i < t->volume_count; i++) {
        if (t->volumes[i].fs.id == id || t->volumes[i].fs.fsid_id == id ||
            (id != 0 && t->volumes[i].narrow_id == id)) {
            return &t->volumes[i];
        }
    }
    return NULL;
}

bool watch_tree_has_read(const struct watch_tree *t, uint32_t id)
{
    const struct watch_volume *v = watch_tree_volume(t, id);

    return v != NULL && v->fs.id == id &&
           watch_tree_trouble(t, v->root) == NULL;
}

void watch_tree_count_unlisted(struct watch_tree *t, uint32_t id)
{
    for (size_t i = 0; i < t->volume_count; i++) {
        t->volumes[i].unlisted += t->volumes[i].fs.id == id;
    }
}

/* Files that a change of options puts out of sight are absent, and not lost. */
static bool identify(const struct watch_tree *t, unsigned root, bool below,
                     const char *path, int fd, struct file_volume *out)
{
    const char *dir = t->roots[root].dir;
    uint32_t seed = crc32c(crc32c(0, dir, strlen(dir) + 1), "/", below);

    return file_volume_identify(fd, crc32c(seed, path, strlen(path)), out);
}

bool watch_tree_is_mounted(const struct watch_tree *t, uint32_t id)
{
    const struct watch_volume *v = watch_tree_volume(t, id);
    const char *last;
    int fd = v != NULL
                 ? watch_file_folder(t->roots[v->root].dir, v->path, &last)
                 : -1;
    struct file_volume now;
    bool is_same = fd >= 0 &&
                   identify(t, v->root, t->below, v->path, fd, &now) &&
                   now.id == id;

    if (fd >= 0) {
        close(fd);
    }
    return is_same;
}

/* Sets t->volume for the folder @fd, which is @st and at t->path. */
static bool enter_volume(struct watch_tree *t, unsigned root, int fd,
                         const struct stat *st)
{
    struct watch_volume v = {
        .root = root, .device = st->st_dev, .mount = file_mount_id_of(fd)};
    struct file_volume other;

    if (t->path[0] != '\0' && v.device == t->volumes[t->volume].device &&
        v.mount == t->volumes[t->volume].mount) {
        return true;
    }
    if (!identify(t, root, t->below, t->path, fd, &v.fs)) {
        return false;
    }
    if (t->path[0] == '\0' && identify(t, root, !t->below, "", fd, &other)) {
        *(t->below ? &v.narrow_id : &v.wide_id) = other.id;
    }
    for (t->volume = 0; t->volume < t->volume_count; t->volume++) {
        if (t->volumes[t->volume].fs.id == v.fs.id &&
            t->volumes[t->volume].root == root) {
            free(t->volumes[t->volume].path); /* It is back since the scan. */
            break;
        }
    }
    if (t->volume == t->volume_count) {
        t->volumes = array_grow(t->volumes, t->volume_count++, sizeof v);
    }
    v.path = mem_strdup(t->path);
    t->volumes[t->volume] = v;
    return true;
}

/* Forgets all volumes, or those that have left during the scan. */
static void drop_volumes(struct watch_tree *t, bool all)
{
    for (size_t i = t->volume_count; i-- > 0;) {
        struct watch_volume *v = &t->volumes[i];

        if (all || !watch_tree_is_mounted(t, v->fs.id)) {
            free(v->path);
            memmove(v, v + 1, (--t->volume_count - i) * sizeof *v);
        }
    }
}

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
    if (b->descriptor != NO_WATCH) {
        inotify_rm_watch(t->events.fd, b->descriptor);
    }
    free(b->path);
    *b = t->branches[--t->branch_count];
}

/* Other programs may hold all instances of inotify. Scans then find the files,
 * and each of them tries again. */
static bool open_events(struct watch_tree *t)
{
    if (t->events.fd < 0) {
        t->events.fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
        if (t->events.fd >= 0) {
            loop_add_fd(t->loop, &t->events, EPOLLIN);
        }
    }
    return t->events.fd >= 0;
}

static bool add_watch(struct watch_tree *t, struct branch *b)
{
    char *path = mem_printf("%s/%s", t->roots[b->root].dir, b->path);
    uint32_t mask = t->tells_writes ? EVENTS | IN_MODIFY : EVENTS;

    b->descriptor =
        open_events(t) ? inotify_add_watch(t->events.fd, path, mask) : NO_WATCH;
    free(path);
    t->may_miss |= b->descriptor == NO_WATCH;
    return b->descriptor != NO_WATCH;
}

/* Returns the branch of the folder @st, or NULL if all are taken by folders of
 * a higher rank. Sets *@displaced if another folder has lost its branch. */
static struct branch *branch_for(struct watch_tree *t, const struct stat *st,
                                 int64_t rank, bool *displaced)
{
    size_t lowest = 0;

    if (t->scanning && rank < t->rank_min) {
        return NULL;
    }
    for (size_t i = 0; i < t->branch_count; i++) {
        struct branch *b = &t->branches[i];
        if (b->inode == st->st_ino && b->device == st->st_dev) {
            return b;
        }
        lowest = b->rank < t->branches[lowest].rank ? i : lowest;
    }
    if (t->branch_count == WATCH_BRANCHES_MAX) {
        t->rank_min = t->branches[lowest].rank;
        if (t->scanning && rank <= t->rank_min) {
            return NULL;
        }
        drop_branch(t, &t->branches[lowest]);
        *displaced = true;
    } else {
        t->branches = mem_realloc(t->branches,
                                  (t->branch_count + 1) * sizeof *t->branches);
    }
    t->branches[t->branch_count] = (struct branch){
        .descriptor = NO_WATCH, .device = st->st_dev, .inode = st->st_ino};
    return &t->branches[t->branch_count++];
}

/* Has the folder @st, at t->path, tell of its files. Without a watch, the next
 * scan finds them. If it @is_read already, the watch comes late. */
static void listen_to(struct watch_tree *t, unsigned root,
                      const struct stat *st, bool is_read)
{
    int64_t rank = t->path[0] == '\0' ? ROOT_RANK : t->rank;
    bool displaced = false;
    struct branch *b;

    b = branch_for(t, st, rank, &displaced);
    if (b == NULL) {
        return;
    }
    free(b->path);
    b->path = mem_strdup(t->path);
    b->root = root;
    b->rank = rank > b->rank ? rank : b->rank;
    b->volume = t->volumes[t->volume].fs.id;
    b->scan = t->scans;
    /* The scan may displace it in turn. Each watch that ends is an event, and
     * thousands of those would overflow the queue and cause another scan. */
    if (!(displaced || is_read) || !t->scanning) {
        (void)add_watch(t, b);
    }
}

/* Forgets the folders that the scan did not find, and adds the watches that it
 * has put off. Returns true if there were such, which may have missed a file.
 */
static bool settle_branches(struct watch_tree *t)
{
    bool late = false;

    for (size_t i = t->branch_count; i-- > 0;) {
        struct branch *b = &t->branches[i];
        if (b->scan != t->scans) {
            drop_branch(t, b);
        } else if (b->descriptor == NO_WATCH) {
            late |= add_watch(t, b);
        }
    }
    return late;
}

/* ---- reading folders ---- */

static void scan_folder(struct watch_tree *t, unsigned root, int fd);

/* Takes the errno for what is at t->path. Files may wait there, unless it is
 * gone. Only scans count, because a new folder may get its mode a moment later.
 */
static void note_failure(struct watch_tree *t, unsigned root, int error)
{
    struct root *r = &t->roots[root];
    bool gone = error == ENOENT || error == ENOTDIR || error == ELOOP;

    if (gone || !t->scanning || strcmp(t->path, FSCK_FOLDER) == 0) {
        return;
    }
    if (!r->hides && !r->hid && r->error == 0) {
        log_line(LOG_WARN, "a part of a watched folder cannot be read", "dir",
                 r->dir, "path", t->path, "err", strerror(error), NULL);
    }
    r->hides = true;
}

static void tell_of_subfolder(struct root *r, const char *name)
{
    if (!r->has_told_of_subfolder && strcmp(name, FSCK_NAME) != 0) {
        log_line(LOG_WARN, "subfolders are ignored without --watch-subfolders",
                 "dir", r->dir, "path", name, NULL);
        r->has_told_of_subfolder = true;
    }
}

static bool may_descend(struct watch_tree *t, unsigned root, const char *name)
{
    unsigned depth = 0;

    for (const char *c = t->path; *c != '\0'; c++) {
        depth += *c == '/';
    }
    if (name[0] == '.') {
        return false;
    }
    if (!t->below) {
        tell_of_subfolder(&t->roots[root], name);
        return false;
    }
    t->roots[root].too_deep |= depth >= WATCH_DEPTH_MAX;
    return depth < WATCH_DEPTH_MAX;
}

/* Looks at the entry @name of the folder @fd, which is at t->path. @type is
 * that of a struct dirent. */
static void scan_entry(struct watch_tree *t, unsigned root, int fd,
                       const char *name, unsigned char type,
                       enum watch_event event)
{
    size_t len = strlen(t->path), add = strlen(name);
    struct stat st = {.st_mode = S_IFDIR};

    if (len + add + sizeof "/" > sizeof t->path) {
        note_failure(t, root, ENAMETOOLONG);
        return;
    }
    if (type != DT_DIR && fstatat(fd, name, &st, AT_SYMLINK_NOFOLLOW) != 0) {
        note_failure(t, root, errno);
        return;
    }
    t->entries += name[0] != '.';
    memcpy(t->path + len, name, add + 1);
    if (S_ISREG(st.st_mode)) {
        t->calls.found(t->calls.arg, &t->volumes[t->volume], t->path, &st,
                       event);
    } else if (S_ISDIR(st.st_mode) && may_descend(t, root, name)) {
        memcpy(t->path + len + add, "/", sizeof "/");
        scan_folder(
            t, root,
            openat(fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
    }
    t->path[len] = '\0';
}

/* Takes @fd, which is -1 if opening has just failed. The kernel tells of a new
 * folder only through its parent, so that outranks all that is below it. */
static void scan_folder(struct watch_tree *t, unsigned root, int fd)
{
    size_t outer_volume = t->volume;
    int64_t outer_rank = t->rank, own_rank;
    struct stat st;
    DIR *d = NULL;

    if (fd < 0 || fstat(fd, &st) != 0 || !enter_volume(t, root, fd, &st) ||
        (d = fdopendir(fd)) == NULL) {
        note_failure(t, root, errno);
        t->volume = outer_volume;
        if (fd >= 0) {
            close(fd);
        }
        return;
    }
    /* A second mount or a new link hides it from the check of paths. */
    if (st.st_ino == t->data.st_ino && st.st_dev == t->data.st_dev) {
        t->roots[root].has_data = true;
        t->volume = outer_volume;
        closedir(d);
        return;
    }
    t->may_miss |= t->is_archive && !file_lease_is_local(fd);
    t->rank = own_rank = (int64_t)file_modified_ms(&st);
    listen_to(t, root, &st, false); /* first, so that nothing comes unseen */
    for (struct dirent *e; (errno = 0, e = readdir(d)) != NULL;) {
        scan_entry(t, root, fd, e->d_name, e->d_type, WATCH_LISTED);
    }
    if (errno != 0) {
        note_failure(t, root, errno);
    }
    if (t->rank > own_rank) {
        listen_to(t, root, &st, true);
    }
    closedir(d);
    t->rank = t->rank < outer_rank ? outer_rank : t->rank + 1;
    t->volume = outer_volume;
}

static void scan_root(struct watch_tree *t, unsigned i)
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
    r->hid = r->hides;
    r->hides = false;
    r->too_deep = r->has_data = false;
    t->path[0] = '\0';
    if (fd < 0) {
        note_failure(t, i, error);
    } else {
        scan_folder(t, i, fd);
    }
}

static uint64_t pause_after_scan(const struct watch_tree *t)
{
    bool relies_on_events = t->is_archive && !t->may_miss;
    uint64_t least_ms = WATCH_RESCAN_MS;

    if (t->repeats) {
        return SOON_MS;
    }
    for (unsigned i = 0; i < t->root_count; i++) {
        least_ms = t->roots[i].error != 0 ? RETRY_MS : least_ms;
        relies_on_events &= t->roots[i].error == 0 && !t->roots[i].hides;
    }
    return larger_u64(least_ms,
                      t->entries * (relies_on_events ? WATCH_ARCHIVE_ENTRY_MS
                                                     : WATCH_ENTRY_MS));
}

void watch_tree_scan(struct watch_tree *t)
{
    t->scans++;
    t->may_miss = false;
    t->entries = 0;
    t->rank_min = 0;
    t->scanning = true;
    t->calls.scan_begins(t->calls.arg);
    drop_volumes(t, true);
    for (unsigned i = 0; i < t->root_count; i++) {
        scan_root(t, i);
    }
    drop_volumes(t, false);
    t->calls.scan_ends(t->calls.arg);
    t->scanning = false;
    t->repeats = settle_branches(t) && !t->repeats;
    if (t->root_count > 0) {
        loop_timer_set(t->loop, &t->rescan, pause_after_scan(t));
    }
}

/* Read all in @ms at the latest. */
static void rescan(struct watch_tree *t, uint64_t ms)
{
    if (t->rescan.due_ms > clock_mono_ms() + ms) {
        loop_timer_set(t->loop, &t->rescan, ms);
    }
}

void watch_tree_scan_soon(struct watch_tree *t)
{
    rescan(t, larger_u64(SOON_MS, t->entries * WATCH_ENTRY_MS));
}

static void on_rescan(struct loop_timer *timer)
{
    watch_tree_scan(LIST_OF(timer, struct watch_tree, rescan));
}

/* ---- events ---- */

/* Gives the folder at t->path, and those above it, more than t->rank. */
static void raise_branches(struct watch_tree *t, unsigned root)
{
    for (size_t i = 0; i < t->branch_count; i++) {
        struct branch *b = &t->branches[i];

        if (b->root == root && b->rank <= t->rank &&
            text_starts(t->path, b->path)) {
            b->rank = t->rank + 1;
        }
    }
}

/* Looks at the file or the new folder that @e names in @b. */
static void visit(struct watch_tree *t, const struct branch *b,
                  const struct inotify_event *e)
{
    const struct watch_volume *v = watch_tree_volume(t, b->volume);
    const unsigned root = b->root;
    const char *last;
    int fd = watch_file_folder(t->roots[root].dir, b->path, &last);
    struct stat st;

    if (fd < 0) {
        return;
    }
    if (v == NULL || fstat(fd, &st) != 0 || st.st_dev != v->device) {
        rescan(t, SOON_MS);
        close(fd);
        return;
    }
    snprintf(t->path, sizeof t->path, "%s", b->path);
    t->volume = (size_t)(v - t->volumes);
    t->rank = (int64_t)file_modified_ms(&st);
    raise_branches(t, root); /* so that a new folder displaces none of them */
    scan_entry(t, root, fd, e->name, DT_UNKNOWN,
               (e->mask & IN_MOVED_TO) != 0 ? WATCH_RENAMED : WATCH_CLOSED);
    close(fd);
}

static void on_event(struct watch_tree *t, const struct inotify_event *e)
{
    struct branch *b;

    if ((e->mask & IN_Q_OVERFLOW) != 0) {
        log_line(LOG_WARN,
                 "missed some changes in watched folders; scanning them again",
                 NULL);
        rescan(t, 0);
        return;
    }
    b = find_branch(t, e->wd);
    if (b == NULL) {
        return;
    }
    if ((e->mask & IN_IGNORED) != 0) { /* it was deleted, or unmounted */
        if (b->rank == ROOT_RANK) {
            rescan(t, SOON_MS);
        }
        drop_branch(t, b);
    } else if ((e->mask & (IN_MOVE_SELF | IN_UNMOUNT)) != 0) {
        rescan(t, SOON_MS);
    } else if (e->len > 0 &&
               (e->mask & (IN_ISDIR | IN_CLOSE_WRITE | IN_MOVED_TO)) != 0) {
        visit(t, b, e);
    } else if (e->len > 0 && (e->mask & (IN_CREATE | IN_MODIFY)) != 0) {
        char *name = mem_printf("%s%s", b->path, e->name);

        if ((e->mask & IN_CREATE) != 0) {
            t->calls.created(t->calls.arg, b->root, name);
        } else {
            t->calls.written(t->calls.arg, b->root, name);
        }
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
                                  bool is_archive,
                                  const struct watch_tree_calls *calls)
{
    struct watch_tree *t = mem_alloc(sizeof *t);

    t->loop = loop;
    t->below = below;
    t->is_archive = is_archive;
    t->calls = *calls;
    t->events = (struct loop_fd){-1, on_events};
    loop_timer_init(&t->rescan, on_rescan);
    return t;
}

int watch_tree_add(struct watch_tree *t, const char *data, const char *dir,
                   struct err *err)
{
    struct root *r = &t->roots[t->root_count];
    int code = 0;

    if (t->root_count == WATCH_DIRS_MAX) {
        return err_set(err, ERR_LIMIT, "the agent can watch at most %d folders",
                       WATCH_DIRS_MAX);
    }
    if (!open_events(t)) {
        code = err_errno(
            err, errno == EMFILE
                     ? "inotify, which fs.inotify.max_user_instances limits"
                     : "inotify");
    } else if (inotify_add_watch(t->events.fd, dir, EVENTS) < 0) {
        /* The kernel calls its limit a lack of space. */
        code = err_errno(
            err, "watch %s%s", dir,
            errno == ENOSPC ? ": fs.inotify.max_user_watches is reached" : "");
    }
    if (!known_sources_admit(data, dir, code == 0)) {
        return code;
    }
    (void)stat(data, &t->data); /* The agent holds its lock there. */
    r->dir = mem_strdup(dir);
    t->root_count++;
    return 0;
}

void watch_tree_make_archive(struct watch_tree *t)
{
    t->is_archive = true;
}

void watch_tree_tell_writes(struct watch_tree *t)
{
    if (!t->is_archive || t->tells_writes) {
        return;
    }
    t->tells_writes = true;
    for (size_t i = 0; i < t->branch_count; i++) {
        (void)add_watch(t, &t->branches[i]);
    }
}

bool watch_tree_hears_all(const struct watch_tree *t)
{
    return !t->may_miss && t->branch_count < WATCH_BRANCHES_MAX;
}

unsigned watch_tree_count(const struct watch_tree *t)
{
    return t->root_count;
}

const char *watch_tree_trouble(const struct watch_tree *t, unsigned root)
{
    const struct root *r = &t->roots[root];

    if (r->error != 0) {
        return strerror(r->error);
    }
    if (t->events.fd < 0) {
        return "inotify is not available, so only scans find new files";
    }
    if (r->has_data) {
        return "the agent does not read its own data folder";
    }
    if (r->hides) {
        return "a subfolder cannot be read; see the agent's log";
    }
    _Static_assert(WATCH_DEPTH_MAX == 16, "the message names the limit");
    return r->too_deep ? "files more than 16 folders deep are not read" : NULL;
}

void watch_tree_debt(const struct watch_tree *t, struct unspooled_debt *debt)
{
    for (unsigned i = 0; i < t->root_count; i++) {
        if (t->roots[i].hides || t->roots[i].too_deep) {
            debt->stuck =
                "a watched folder cannot be read, and files may wait there; "
                "see the agent's log";
        }
    }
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
    drop_volumes(t, true);
    free(t->volumes);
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
