#include "store/open/folders.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/files/fs.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "meta/propose.h"
#include "meta/tables/buckets/command_bucket.h"
#include "object/drives.h"
#include "store/documents/s3_names.h"
#include "store/identity/access.h"
#include "store/store.h"

#define MINIO_MARK ".minio.sys"

static bool has(const char *dir, const char *name, mode_t type)
{
    char *path = mem_printf("%s/%s", dir, name);
    struct stat s;
    bool found = stat(path, &s) == 0 && (s.st_mode & S_IFMT) == type;

    free(path);
    return found;
}

typedef int visit_fn(const char *path, struct store *store, struct err *err);

/* Stops at the first entry for which @fn is not 0. NULL stands for 1. */
static int each(const char *dir, visit_fn *fn, struct store *s, struct err *err)
{
    DIR *d = opendir(dir);
    int rc = 0;

    for (struct dirent *e; d != NULL && rc == 0 && (e = readdir(d)) != NULL;) {
        char *path = mem_printf("%s/%s", dir, e->d_name);
        if (!text_ends(path, "/.") && !text_ends(path, "/..")) {
            rc = fn != NULL ? fn(path, s, err) : 1;
        }
        free(path);
    }
    return d != NULL && closedir(d) != 0 ? ERR_IO : rc;
}

/* Is @path a volume, or within one? */
static int is_minios(const char *path, struct store *store, struct err *err)
{
    char *up = realpath(path, NULL), *slash;
    bool found = false;

    (void)store, (void)err;
    while (up != NULL && !found && (slash = strrchr(up, '/')) != NULL) {
        found = has(up, MINIO_MARK, S_IFDIR);
        *slash = '\0';
    }
    free(up);
    return found;
}

/* Returns true if @sign, which may be NULL, lies in a name of @path that does
 * not exist. */
static bool is_in_new_name(const char *path, const char *sign)
{
    char *head = mem_strndup(
        path, sign != NULL ? (size_t)(sign - path) + strcspn(sign, "/") : 0);
    bool lacks = sign != NULL && fs_lacks(head);

    free(head);
    return lacks;
}

/* ---- a volume of this store, on which MinIO has run since ---- */

/* The names of MinIO's own entries begin with a dot. */
static int is_visible(const char *path, struct store *store, struct err *err)
{
    (void)store, (void)err;
    return strrchr(path, '/')[1] != '.';
}

/* Returns the folder of @volume in which MinIO has left buckets or users, or
 * NULL if there is none. One that cannot be read may have some. */
static const char *find_left_by_minio(const char *volume)
{
    static const struct {
        const char *name;
        visit_fn *counts;
    } folders[] = {
        {MINIO_MARK "/buckets", is_visible},
        {MINIO_MARK "/config/iam/users", NULL},
        {MINIO_MARK "/config/iam/service-accounts", NULL},
    };

    for (size_t i = 0; i < sizeof folders / sizeof *folders; i++) {
        char *path = mem_printf("%s/%s", volume, folders[i].name);
        bool is_empty = access(path, R_OK) == 0
                            ? each(path, folders[i].counts, NULL, NULL) == 0
                            : errno == ENOENT;
        free(path);
        if (!is_empty) {
            return folders[i].name;
        }
    }
    return NULL;
}

static int check_shared_volume(const char *volume, struct err *err)
{
    const char *left = find_left_by_minio(volume);

    if (left != NULL) {
        return err_set(
            err, ERR_BAD_INPUT,
            "%.64s holds both Godwit's store and MinIO's, which has entries in "
            "%s; nothing was changed. Move " MINIO_MARK
            " and MinIO's bucket "
            "folders to another volume, leave .godwit* in place, and start "
            "again",
            volume, left);
    }
    log_line(LOG_INFO, "MinIO has left no buckets or users on this volume",
             "volume", volume, NULL);
    return 0;
}

/* ---- all folders ---- */

static int check(const char *path, bool look, struct err *err)
{
    const char *sign = strchr(path, '{');
    const char *list =
        sign != NULL && strstr(sign, "..") != NULL ? sign : strrchr(path, ',');
    const char *variable = path[0] == '$' ? path : strstr(path, "/$");

    if (path[0] == '\0' || (text_starts(path, "~/") && fs_lacks("~")) ||
        is_in_new_name(path, variable != NULL ? variable + 1 : NULL)) {
        return err_set(err, ERR_BAD_INPUT,
                       "\"%s\" names no folder: give its full path, because "
                       "Godwit expands neither ~ nor variables",
                       path);
    }
    if (is_in_new_name(path, list)) {
        return err_set(err, ERR_BAD_INPUT,
                       "%s looks like a list: name one folder in each option, "
                       "or create the folder if that is its name",
                       path);
    }
    if (look && (has(path, MINIO_MARK, S_IFDIR) ||
                 each(path, is_minios, NULL, NULL) != 0)) {
        return err_set(
            err, ERR_BAD_INPUT,
            "%.64s holds MinIO's data, which Godwit cannot read; nothing was "
            "changed. To move it (docs/start/MOVE.md):\n"
            "1. Run MinIO on it again.\n2. Start Godwit on an empty folder.\n"
            "3. godwit remote add old --url URL --access-key KEY\n"
            "4. godwit move start old",
            path);
    }
    return 0;
}

/* Without a @store, it only checks. */
static int to_bucket(const char *path, struct store *store, struct err *err)
{
    const char *name = strrchr(path, '/') + 1, *why = "the name is reserved";
    int rc;

    if (name[0] == '.' || strcmp(name, "lost+found") == 0 ||
        !has(path, ".", S_IFDIR)) {
        return 0;
    }
    if (strcmp(name, "minio") == 0 || !s3_bucket_name_valid(name, &why)) {
        log_errf(store != NULL ? LOG_WARN : LOG_DEBUG, "a folder is no bucket",
                 "%s: %s", path, why);
        return 0;
    }
    if (each(path, NULL, NULL, NULL) != 0) {
        return err_set(err, ERR_BAD_INPUT,
                       "%s is not empty, and Godwit would not serve its files; "
                       "move the folder away, and upload them",
                       path);
    }
    if (store == NULL) {
        return 0;
    }
    access_keep_root(store);
    rc = PROPOSE(store->meta, err, BUCKET_CREATE, .bucket = bytes_of(name),
                 .owner = bytes_of(access_root_name(store)),
                 .time_ms = store_date_ms(store));
    /* A full store must still start, or nobody could make room. */
    if (rc != 0 && rc != ERR_BUCKET_EXISTS) {
        log_errf(LOG_ERROR, "a folder is no bucket", "%s: %s", path, err->text);
    } else if (rmdir(path) != 0 && (errno == EBUSY || errno == ENOTDIR)) {
        return err_set(err, ERR_BAD_INPUT,
                       "%s is a mount point or a link, but the bucket's "
                       "objects would not be kept there",
                       path);
    }
    return 0;
}

static int check_volume(const char *volume, bool is_new, struct err *err)
{
    const bool is_shared = !is_new && has(volume, ".godwit-drive", S_IFDIR) &&
                           has(volume, MINIO_MARK, S_IFDIR);
    int rc = check(volume, !is_shared, err);

    if (rc == 0 && is_shared) {
        rc = check_shared_volume(volume, err);
    }
    return rc == 0 ? each(volume, to_bucket, NULL, err) : rc;
}

int folders_check(const struct server_options *o, struct err *err)
{
    /* Only files count, because MinIO may have buckets of these names. */
    bool is_new = !has(o->data, "cluster", S_IFREG) &&
                  !has(o->data, "meta/catalogue.db", S_IFREG);
    int rc = 0;

    if (is_new && has(o->data, ".godwit-drive", S_IFDIR)) {
        return err_set(err, ERR_BAD_INPUT,
                       "%s is a volume that Godwit has served under the name "
                       "minio: give --data VOLUME/.godwit for the first "
                       "volume, and --drive VOLUME/.godwit-drive for each",
                       o->data);
    }
    for (size_t i = 0; rc == 0 && i < o->minio.volumes.count; i++) {
        if (has(o->minio.volumes.items[i], "meta/catalogue.db", S_IFREG)) {
            return err_set(err, ERR_BAD_INPUT,
                           "%s is a data folder: serve it with godwit server",
                           o->minio.volumes.items[i]);
        }
        rc = check_volume(o->minio.volumes.items[i], is_new, err);
    }
    for (size_t i = 0; rc == 0 && i < o->drive.count; i++) {
        struct drive_peek peek = {.is_drive = true};
        if (is_new || o->accept_new_drives) { /* else it takes no strange one */
            drives_peek(o->drive.items[i], &peek, NULL);
        }
        rc = check(o->drive.items[i], !peek.is_drive && !peek.is_late, err);
    }
    if (!is_new && has(o->data, MINIO_MARK, S_IFDIR)) {
        log_line(LOG_WARN, "MinIO's objects in this folder are not served",
                 "data", o->data, NULL);
    }
    return rc == 0 ? check(o->data, is_new, err) : rc;
}

int folders_to_buckets(struct store *store, struct err *err)
{
    const struct config_list *volumes = &store->options->minio.volumes;
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < volumes->count; i++) {
        rc = each(volumes->items[i], to_bucket, store, err);
    }
    return rc;
}
