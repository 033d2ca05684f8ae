#include "meta/restore/meta_aside.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "meta/restore/meta_rebuild.h"
#include "meta/restore/replay.h"

#define FORMER "-former-"

/* Lists the paths that begin with @dir and @more. */
static int list_beside(const char *dir, const char *more, struct asides *out,
                       struct err *err)
{
    const char *slash = strrchr(dir, '/');
    int above = slash != NULL ? (int)(slash + 1 - dir) : 0;
    char *parent = mem_printf("%.*s.", above, dir);
    char *start = mem_printf("%s%s", dir + above, more);
    DIR *d = opendir(parent);
    int rc = d != NULL ? 0 : err_errno(err, "%s: opendir", parent);

    while (rc == 0) {
        struct dirent *e;
        errno = 0;
        e = readdir(d);
        if (e == NULL) {
            rc = errno != 0 ? err_errno(err, "%s: readdir", parent) : 0;
            break;
        }
        if (text_starts(e->d_name, start)) {
            out->paths =
                mem_realloc(out->paths, (out->count + 1) * sizeof *out->paths);
            out->paths[out->count++] =
                mem_printf("%.*s%s", above, dir, e->d_name);
        }
    }
    if (d != NULL) {
        closedir(d);
    }
    free(start);
    free(parent);
    return rc;
}

int meta_aside_list(const char *dir, struct asides *out, struct err *err)
{
    return list_beside(dir, ".", out, err);
}

int meta_aside_remember_link(const char *dir, struct err *err)
{
    struct stat st;
    char *target, *name;
    int rc;

    if (lstat(dir, &st) != 0 || !S_ISLNK(st.st_mode) ||
        !fs_has(dir, CATALOGUE_FILE)) {
        return 0;
    }
    target = realpath(dir, NULL);
    name = mem_printf("%s" FORMER "%llu", dir,
                      (unsigned long long)clock_real_ms());
    if (target == NULL || symlink(target, name) != 0) {
        rc = err_errno(err, "%s: symlink", name);
    } else {
        log_errf(LOG_WARN, "a plain folder replaces the link to the catalogue",
                 "the old catalogue stays in %s", target);
        rc = fs_sync_dir(dirname(name), err);
    }
    free(name);
    free(target);
    return rc;
}

/* The operator may have linked @dir to the same place again. */
static bool leads_to_old_catalogue(const char *link, const char *dir)
{
    char *db = mem_printf("%s/" CATALOGUE_FILE, link);
    struct stat old, current;
    bool gone = fs_lacks(db);
    bool in_use = stat(link, &old) == 0 && stat(dir, &current) == 0 &&
                  old.st_dev == current.st_dev && old.st_ino == current.st_ino;

    free(db);
    return !gone && !in_use;
}

void meta_aside_forget_links(const char *dir)
{
    struct asides links = {0};

    list_beside(dir, FORMER, &links, NULL);
    for (size_t i = 0; i < links.count; i++) {
        if (!leads_to_old_catalogue(links.paths[i], dir)) {
            unlink(links.paths[i]);
        }
    }
    names_free(links.paths, links.count);
}

/* Returns the old catalogue that @path, which begins with @dir, stands for, or
 * NULL. The caller frees it. */
static char *old_catalogue_at(const char *path, const char *dir)
{
    const char *ending = path + strlen(dir);
    char *target;

    if (ending[0] == '.') {
        return mem_strdup(path);
    }
    if (!text_starts(ending, FORMER) || !leads_to_old_catalogue(path, dir)) {
        return NULL;
    }
    target = realpath(path, NULL);
    return target != NULL ? target : mem_strdup(path);
}

int meta_find_aside(const char *dir, char **aside, struct err *err)
{
    struct asides found = {0};
    int rc = list_beside(dir, "", &found, err);

    *aside = NULL;
    for (size_t i = 0; i < found.count && *aside == NULL; i++) {
        *aside = old_catalogue_at(found.paths[i], dir);
    }
    names_free(found.paths, found.count);
    return rc;
}

/* ---- renaming ---- */

static char *aside_name(const char *dir)
{
    uint64_t ms = clock_real_ms();
    char *name = mem_printf("%s.aside-%llu", dir, (unsigned long long)ms);

    while (access(name, F_OK) == 0) {
        free(name);
        name = mem_printf("%s.aside-%llu", dir, (unsigned long long)++ms);
    }
    return name;
}

/* Not "@dir/..", which leads elsewhere if @dir is a link. */
static int sync_parent(const char *dir, struct err *err)
{
    char *parent = mem_strdup(dir);
    int rc = fs_sync_dir(dirname(parent), err);

    free(parent);
    return rc;
}

int meta_aside_check_movable(const char *dir, struct err *err)
{
    struct statx st;

    if (statx(AT_FDCWD, dir, AT_SYMLINK_NOFOLLOW, STATX_TYPE, &st) == 0 &&
        (st.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0) {
        return err_set(err, ERR_PRECONDITION,
                       "%s: is a mount point, which cannot be set "
                       "aside: first move its files into a plain folder of "
                       "that name",
                       dir);
    }
    return 0;
}

int meta_aside_move(const char *from, const char *dir, char **aside,
                    struct err *err)
{
    char *to = aside_name(dir);

    if (rename(from, to) != 0) {
        int rc = err_errno(err, "%s: rename", from);
        free(to);
        return rc;
    }
    *aside = to;
    return sync_parent(to, err);
}

/* For a file system that cannot exchange two names, such as NFS. If the second
 * step fails, the first is undone, or the server would have no catalogue. */
static int replace_in_two_steps(const char *made, const char *dir, char **aside,
                                struct err *err)
{
    char *to = aside_name(dir);
    int rc;

    if (rename(dir, to) != 0) {
        rc = err_errno(err, "%s: rename", dir);
        free(to);
        return rc;
    }
    if (rename(made, dir) == 0) {
        *aside = to;
        return sync_parent(dir, err);
    }
    rc = err_errno(err, "%s: rename", made);
    if (rename(to, dir) != 0) {
        err_wrap(err, rc, "the previous catalogue is now in %s", to);
    }
    sync_parent(dir, NULL);
    free(to);
    return rc;
}

int meta_aside_exchange(const char *made, const char *dir, char **aside,
                        struct err *err)
{
    if (fs_lacks(dir)) {
        return rename(made, dir) == 0 ? sync_parent(dir, err)
                                      : err_errno(err, "%s: rename", made);
    }
    if (fs_exchange(made, dir) == 0) {
        return meta_aside_move(made, dir, aside, err);
    }
    if (errno != EINVAL && errno != ENOSYS) {
        return err_errno(err, "%s: rename", made);
    }
    return replace_in_two_steps(made, dir, aside, err);
}
