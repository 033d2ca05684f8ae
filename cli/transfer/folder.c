#include "cli/transfer/folder.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <search.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/files/fs.h"
#include "base/files/special.h"
#include "base/files/whole_file.h"
#include "base/mem.h"
#include "cli/frame/outcome.h"
#include "cli/transfer/download.h"
#include "cli/transfer/filter.h"

static uint64_t ns_of(struct timespec t)
{
    return t.tv_sec < 0 ? 0
                        : (uint64_t)t.tv_sec * 1000000000 + (uint64_t)t.tv_nsec;
}

enum kind { UNREADABLE, BROKEN_LINK, FOLDER, FOLDER_LINK, OTHER };

/* errno tells why an entry is UNREADABLE or a BROKEN_LINK. */
static enum kind examine(int dir, const char *name, struct folder_file *out)
{
    struct stat own, st;

    *out = (struct folder_file){.regular = false};
    if (fstatat(dir, name, &own, AT_SYMLINK_NOFOLLOW) != 0) {
        return UNREADABLE;
    }
    st = own;
    out->is_link = S_ISLNK(own.st_mode);
    if (out->is_link && fstatat(dir, name, &st, 0) != 0) {
        return BROKEN_LINK;
    }
    out->regular = S_ISREG(st.st_mode);
    out->size = (uint64_t)st.st_size;
    out->inode = st.st_ino;
    out->links = st.st_nlink;
    out->mtime_ns = ns_of(st.st_mtim);
    out->ctime_ns = ns_of(st.st_ctim) > ns_of(own.st_ctim) ? ns_of(st.st_ctim)
                                                           : ns_of(own.st_ctim);
    return !S_ISDIR(st.st_mode) ? OTHER : out->is_link ? FOLDER_LINK : FOLDER;
}

int folder_stat(const char *path, struct folder_file *out, struct err *err)
{
    enum kind kind = examine(AT_FDCWD, path, out);

    return kind == UNREADABLE || kind == BROKEN_LINK
               ? err_errno(err, "%s", path)
               : 0;
}

static int walk(struct folder_walk *w, const char *folder, size_t root_len,
                unsigned depth, struct err *err);

static int visit(struct folder_walk *w, int dir, const char *entry,
                 const char *path, size_t root_len, unsigned depth,
                 struct err *err)
{
    const char *name = path + root_len;
    struct folder_file f;
    enum kind kind = examine(dir, entry, &f);
    int why = errno;
    bool selected = kind != FOLDER && filter_selects(w->filter, name);
    int rc = 0;

    errno = why;
    if (kind == FOLDER) {
        char *below = mem_printf("%s/", path);
        if (!filter_skips_folder(w->filter, below + root_len)) {
            rc = walk(w, below, root_len, depth + 1, err);
        }
        free(below);
    } else if (kind == UNREADABLE) {
        /* It may be a folder, unless it has vanished. */
        rc = selected || errno != ENOENT ? err_errno(err, "%s", path) : 0;
    } else if (kind == BROKEN_LINK && selected && w->is_source) {
        rc = err_errno(err, "%s", path);
    } else if (kind == OTHER && w->is_source && whole_file_is_part(entry)) {
        return 0;
    } else if (selected || kind != OTHER) {
        w->found(w->arg, name, &f);
    }
    if (kind == FOLDER_LINK && selected && w->is_source) {
        outcome_warn(w->outcome,
                     "%s: is a link to a folder, and is not followed", path);
    }
    w->has_files = w->has_files || f.regular;
    return rc;
}

static int walk(struct folder_walk *w, const char *folder, size_t root_len,
                unsigned depth, struct err *err)
{
    DIR *d = depth < FOLDER_DEPTH_MAX ? opendir(folder) : NULL;
    int shown = (int)strlen(folder) - (folder[1] != '\0');
    const struct dirent *e;
    int rc;

    if (depth == FOLDER_DEPTH_MAX) {
        return err_set(err, ERR_LIMIT,
                       "folders are nested more than %d deep: %s",
                       FOLDER_DEPTH_MAX, folder);
    }
    if (d == NULL) {
        return err_errno(err, "%.*s", shown, folder);
    }
    for (errno = 0; (e = readdir(d)) != NULL; errno = 0) {
        char *path;
        if (strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0) {
            continue;
        }
        path = mem_printf("%s%s", folder, e->d_name);
        rc = visit(w, dirfd(d), e->d_name, path, root_len, depth, err);
        if (rc != 0 && w->outcome != NULL) {
            outcome_failed(w->outcome, rc, err);
        }
        free(path);
    }
    rc = errno != 0 ? err_errno(err, "%.*s", shown, folder) : 0;
    closedir(d);
    return rc;
}

int folder_walk(struct folder_walk *w, const char *root, struct err *err)
{
    return walk(w, root, strlen(root), 0, err);
}

static int by_text(const void *a, const void *b)
{
    return strcmp(a, b);
}

bool folder_set_add(void **set, char *text)
{
    bool is_new = *(char **)tsearch(text, set, by_text) == text;

    if (!is_new) {
        free(text);
    }
    return is_new;
}

bool folder_set_has(void *const *set, const char *text)
{
    return tfind(text, set, by_text) != NULL;
}

/* @folder is empty, or ends in '/'. It is in the set once it has been read. */
static void read_folder(void **seen, char *folder)
{
    const struct dirent *e;
    DIR *d = folder_set_add(seen, folder)
                 ? opendir(*folder != '\0' ? folder : ".")
                 : NULL;

    if (d != NULL) {
        while ((e = readdir(d)) != NULL) {
            folder_set_add(seen, mem_printf("%s%s", folder, e->d_name));
        }
        closedir(d);
    }
}

enum spelling folder_spelling(void **seen, const char *path, size_t given)
{
    struct stat st;
    bool listed = true;

    if (lstat(path, &st) != 0) {
        return SPELLING_ABSENT;
    }
    for (size_t at = 0, end; listed && path[at] != '\0';
         at = end + strspn(path + end, "/")) {
        end = at + strcspn(path + at, "/");
        if (end > given) {
            char *name = mem_strndup(path, end);
            read_folder(seen, mem_strndup(path, at));
            listed = folder_set_has(seen, name);
            free(name);
        }
    }
    return listed ? SPELLING_OWN : SPELLING_OTHER;
}

int folder_make_above(struct folder_strays *s, const char *path, size_t given,
                      bool *astray, struct err *err)
{
    size_t len = 0;
    char *folder;
    int rc;

    pthread_mutex_lock(&s->mutex);
    /* A new folder gets its own spelling, and needs no new listing. */
    for (size_t at = given + 1; at < strlen(path); at++) {
        if (path[at] == '/') {
            folder = mem_strndup(path, len = at);
            if (fs_lacks(folder)) {
                folder_set_add(&s->seen, mem_strdup(folder));
            }
            free(folder);
        }
    }
    rc = download_make_folders(path, err);
    folder = mem_strndup(path, len);
    *astray = folder_spelling(&s->seen, folder, given) == SPELLING_OTHER;
    pthread_mutex_unlock(&s->mutex);
    free(folder);
    return rc;
}

static char *stray_mark(const char *path)
{
    struct folder_file f;

    examine(AT_FDCWD, path, &f);
    return mem_printf("%llu %s", (unsigned long long)f.size, basename(path));
}

void folder_stray_add(struct folder_strays *s, const char *path)
{
    pthread_mutex_lock(&s->mutex);
    folder_set_add(&s->files, stray_mark(path));
    pthread_mutex_unlock(&s->mutex);
}

bool folder_may_be_stray(struct folder_strays *s, const char *path)
{
    char *mark;
    bool found;

    pthread_mutex_lock(&s->mutex);
    mark = s->files != NULL ? stray_mark(path) : NULL;
    found = mark != NULL && folder_set_has(&s->files, mark);
    pthread_mutex_unlock(&s->mutex);
    free(mark);
    return found;
}

void folder_strays_free(struct folder_strays *s)
{
    tdestroy(s->seen, free);
    tdestroy(s->files, free);
}

int folder_remove(const char *path, const struct folder_file *seen,
                  struct err *err)
{
    struct folder_file now;
    int rc = folder_stat(path, &now, err);

    if (rc != 0) {
        return rc;
    }
    if (special_is(path)) {
        return err_set(err, ERR_DENIED, "%s: " SPECIAL_IS, path);
    }
    /* Removing another name of a file changes its ctime too. */
    if (now.inode != seen->inode || now.size != seen->size ||
        now.mtime_ns != seen->mtime_ns ||
        (now.ctime_ns != seen->ctime_ns && seen->links == 1)) {
        return err_set(err, ERR_PRECONDITION, "%s: has changed meanwhile",
                       path);
    }
    return unlink(path) == 0 ? 0 : err_errno(err, "%s", path);
}

void folder_prune(const char *path, size_t root_len)
{
    char *folder = mem_strdup(path);
    char *slash;

    while ((slash = strrchr(folder + root_len, '/')) != NULL) {
        *slash = '\0';
        if (rmdir(folder) != 0) {
            break;
        }
    }
    free(folder);
}

int folder_sync(const char *path, struct err *err)
{
    char *folder = mem_printf("%s%s", path[0] == '/' ? "/" : "./", path);
    char *slash = strrchr(folder, '/');
    int rc;

    *slash = '\0';
    rc = fs_sync_dir(folder, err);
    /* A folder above that cannot be opened is none that we made. */
    while (rc == 0 && (slash = strrchr(folder, '/')) != NULL) {
        *slash = '\0';
        if (access(folder, R_OK | W_OK) == 0) {
            rc = fs_sync_dir(folder, err);
        }
    }
    free(folder);
    return rc;
}
