#include "store/open/drive_set.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "base/threads/patience.h"
#include "cluster/cluster.h"
#include "meta/restore/meta_rebuild.h"
#include "object/drives.h"
#include "store/open/drive_order.h"
#include "store/open/mounts.h"
#include "store/open/open.h"
#include "store/store.h"

#define FILE_MAX ((size_t)1 << 20)
#define IF_MEANT "If this is meant, start it once with --accept-new-drives"

static void add(struct drive_paths *p, char *path)
{
    p->items = mem_realloc(p->items, (p->count + 1) * sizeof *p->items);
    p->items[p->count++] = path;
}

/* Returns the folder of option @i: below DATA if it is relative. */
static char *folder_of(const struct server_options *o, size_t i)
{
    char *here, *path;

    if (o->drive.count == 0) {
        return mem_printf("drives/%zu", i);
    }
    here = o->drive.items[i][0] != '/' ? getcwd(NULL, 0) : NULL;
    path = mem_printf("%s%s%s", here != NULL ? here : "",
                      here != NULL ? "/" : "", o->drive.items[i]);
    free(here);
    for (size_t len = strlen(path); len > 1 && path[len - 1] == '/'; len--) {
        path[len - 1] = '\0';
    }
    return path;
}

/* Takes @folder. */
static char *resolve(const char *data, char *folder)
{
    char *path = folder;

    if (folder[0] != '/') {
        path = mem_printf("%s/%s", data, folder);
        free(folder);
    }
    return path;
}

static size_t count_drives(const struct store *store)
{
    const struct server_options *o = store->options;

    if ((store->roles & CLUSTER_ROLE_NODE) == 0) {
        return 0;
    }
    return o->drive.count > 0 ? o->drive.count : (size_t)o->drives;
}

/* Returns which of the options names the @i-th drive. */
static size_t option_of(const struct store *store, size_t i)
{
    return store->drive_order != NULL ? store->drive_order->folders[i] : i;
}

struct drive_paths drive_paths(const struct store *store)
{
    const struct server_options *o = store->options;
    struct drive_paths p = {0};

    for (size_t i = 0; i < count_drives(store); i++) {
        size_t n = option_of(store, i);
        add(&p, o->drive.count > 0 ? mem_strdup(o->drive.items[n])
                                   : resolve(o->data, folder_of(o, n)));
    }
    return p;
}

void drive_paths_free(struct drive_paths *p)
{
    names_free(p->items, p->count);
    *p = (struct drive_paths){0};
}

/* ---- DATA/drive-paths: each path ends in a zero byte ---- */

static int load(const char *data, struct buf *out, struct err *err)
{
    char *path = mem_printf("%s/drive-paths", data);
    int rc = fs_read(path, FILE_MAX, out, err);

    free(path);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

int drive_paths_recorded(const char *data, struct drive_paths *out,
                         struct err *err)
{
    struct buf file = {0};
    int rc = load(data, &file, err);

    *out = (struct drive_paths){0};
    for (size_t at = 0; rc == 0 && at < file.len;) {
        const char *folder = (const char *)file.data + at;
        size_t len = strnlen(folder, file.len - at);
        add(out, resolve(data, mem_strndup(folder, len)));
        at += len + 1;
    }
    buf_free(&file);
    return rc;
}

struct drive_paths drive_paths_known(const struct store *store)
{
    const struct server_options *o = store->options;
    struct drive_paths p = {0};
    bool inner;

    for (size_t i = 0; i < o->drive.count; i++) {
        add(&p, mem_strdup(o->drive.items[i]));
    }
    if (p.count == 0) {
        drive_paths_recorded(o->data, &p, NULL);
    }
    inner = p.count == 0;
    for (size_t i = 0; inner && i < DRIVES_MAX; i++) {
        struct stat folder;
        add(&p, mem_printf("%s/drives/%zu", o->data, i));
        if (patience_stat(p.items[p.count - 1], &folder) == ERR_NOT_FOUND) {
            free(p.items[--p.count]);
        }
    }
    return p;
}

int drive_paths_record(const struct store *store, struct err *err)
{
    const struct server_options *o = store->options;
    char *path = mem_printf("%s/drive-paths", o->data);
    struct buf before = {0}, now = {0};
    int rc = load(o->data, &before, err);

    for (size_t i = 0; i < count_drives(store); i++) {
        char *folder = folder_of(o, option_of(store, i));
        buf_append(&now, folder, strlen(folder) + 1);
        free(folder);
    }
    if (rc == 0 && now.len > 0 &&
        (now.len != before.len ||
         memcmp(now.data, before.data, now.len) != 0)) {
        rc = fs_write(path, now.data, now.len, 0600, err);
    }
    buf_free(&before);
    buf_free(&now);
    free(path);
    return err_is_no_room(rc) ? 0 : rc; /* a full disk can still be read */
}

/* ---- checks ---- */

int drive_set_check_readable(const char *data, struct err *err)
{
    static const char *const names[] = {"", "/meta", "/meta/catalogue.db",
                                        "/identity", "/identity/server.crt"};
    int rc = 0;

    for (size_t i = 0; i < sizeof names / sizeof names[0] && rc == 0; i++) {
        char *path = mem_printf("%s%s", data, names[i]);
        rc = fs_lacks(path) || access(path, R_OK) == 0
                 ? 0
                 : err_errno(err, "%s", path);
        free(path);
    }
    return rc == 0 ? 0 : ERR_IO;
}

bool drive_set_has_catalogue(const char *data)
{
    return fs_has(data, "meta/catalogue.db") || fs_has(data, "meta/vote");
}

bool drive_set_is_bare(const struct store *store)
{
    const struct server_options *o = store->options;

    return !store_is_member(o) && !fs_has(o->data, "cluster") &&
           !fs_has(o->data, "meta");
}

void drive_set_held(const struct store *store, struct cluster_held *out)
{
    struct drive_paths p = drive_paths(store);

    *out = (struct cluster_held){.may_lack = store->options->accept_new_drives};
    for (size_t i = 0; i < p.count && i < CLUSTER_DRIVES_MAX; i++) {
        struct drive_peek drive;
        drives_peek(p.items[i], &drive, NULL);
        out->ids[i] = drive.is_drive ? drive.id : DRIVE_ORDER_NONE;
        if (drive.is_drive) {
            out->any = true;
            memcpy(out->cluster, drive.cluster, sizeof out->cluster);
        }
    }
    drive_paths_free(&p);
}

static int refuse_catalogue(const char *data, const char *drive,
                            struct err *err)
{
    char *dir = mem_printf("%s/meta", data), *aside = NULL;

    meta_find_aside(dir, &aside, NULL);
    err_set(err, ERR_PRECONDITION,
            "%s: the catalogue of this store is missing%s%s: put it back, or "
            "run \"godwit catalogue restore\" with --from-drives or a backup. "
            "The drive %s "
            "belongs to it",
            dir, aside != NULL ? ", and an old one is in " : "",
            aside != NULL ? aside : "", drive);
    free(aside);
    free(dir);
    return ERR_PRECONDITION;
}

int drive_set_check_catalogue(const struct store *store, struct err *err)
{
    const char *data = store->options->data;
    bool named = fs_has(data, "cluster");
    bool there = drive_set_has_catalogue(data);
    struct drive_paths p = drive_paths(store);
    char hex[33];
    int rc = 0;

    for (size_t i = 0; i < p.count && rc == 0 && !(named && there); i++) {
        struct drive_peek drive;
        drives_peek(p.items[i], &drive, NULL);
        /* A first start makes its drives just before its catalogue. */
        if (!there && (drive.used || (drive.is_drive && !named))) {
            rc = refuse_catalogue(data, p.items[i], err);
        } else if (!there && drive.is_late) {
            rc = err_set(err, ERR_PRECONDITION,
                         "%s has no catalogue, and the drive %s may belong to "
                         "a store, but " PATIENCE_TEXT,
                         data, p.items[i]);
        } else if (!there && !drive.is_empty && access(p.items[i], R_OK) != 0) {
            rc = err_errno(err, "drive %s", p.items[i]);
        } else if (drive.is_drive && !named && store->cluster == NULL) {
            rc = err_set(err, ERR_PRECONDITION,
                         "%s/cluster is missing: put it back. Without "
                         "--partitions, its two lines are \"godwit 1\" and "
                         "\"%s\"",
                         data,
                         text_hex(drive.cluster, sizeof drive.cluster, hex));
        }
    }
    drive_paths_free(&p);
    return rc;
}

static bool is_same_folder(const char *a, const char *b)
{
    struct stat x, y;

    return strcmp(a, b) == 0 ||
           (patience_stat(a, &x) == 0 && patience_stat(b, &y) == 0 &&
            x.st_dev == y.st_dev && x.st_ino == y.st_ino);
}

/* Returns the index of @folder in @p, or DRIVE_ORDER_NONE. */
static uint16_t find_folder(const struct drive_paths *p, const char *folder)
{
    for (size_t i = 0; i < p->count && i < DRIVES_MAX; i++) {
        if (is_same_folder(p->items[i], folder)) {
            return (uint16_t)i;
        }
    }
    return DRIVE_ORDER_NONE;
}

/* Checks the folder @f, which takes the place that @before had. */
static int check_path(const char *before, const struct drive_folder *f,
                      const struct drive_paths *given, struct err *err)
{
    struct drive_peek old;
    bool left_out;

    if (is_same_folder(before, f->path)) {
        return 0;
    }
    drives_peek(before, &old, NULL);
    left_out = old.is_drive && find_folder(given, before) == DRIVE_ORDER_NONE;
    /* Disks may have changed their mount points, an empty one among them. */
    if (f->peek.is_empty && (f->last_place == DRIVE_ORDER_NONE || left_out)) {
        return err_set(
            err, ERR_PRECONDITION,
            "drive: this server had a drive in %s, but was given the "
            "empty folder %s: pass its usual --drive options. " IF_MEANT,
            before, f->path);
    }
    if (left_out && f->peek.is_drive && old.id == f->peek.id &&
        memcmp(old.cluster, f->peek.cluster, sizeof old.cluster) == 0) {
        return err_set(err, ERR_PRECONDITION,
                       "drive: this server's drive is still in %s, so %s is a "
                       "copy, which may be out of date. " IF_MEANT,
                       before, f->path);
    }
    return 0;
}

static int arrange(struct store *store, const struct drive_places *places,
                   const struct drive_paths *before, struct err *err)
{
    const struct server_options *o = store->options;
    struct drive_folder folders[DRIVES_MAX] = {{0}};
    struct drive_paths given = {0};
    struct drive_order order;
    int rc;

    for (size_t i = 0; i < count_drives(store); i++) {
        add(&given, resolve(o->data, folder_of(o, i)));
        folders[i].path = given.items[i];
        folders[i].last_place = find_folder(before, given.items[i]);
        drives_peek(given.items[i], &folders[i].peek, NULL);
    }
    rc = drive_order_decide(places, folders, given.count, &order, err);
    for (size_t i = 0; i < given.count && rc == 0; i++) {
        if (order.places[i] < before->count && !o->accept_new_drives) {
            rc = check_path(before->items[order.places[i]],
                            &folders[order.folders[i]], &given, err);
        }
    }
    if (rc == 0) {
        free(store->drive_order);
        store->drive_order = mem_alloc(sizeof order);
        *store->drive_order = order;
    }
    drive_paths_free(&given);
    return rc;
}

int drive_set_arrange(struct store *store, struct err *err)
{
    const struct server_options *o = store->options;
    struct drive_places places = {.count = count_drives(store)};
    struct drive_paths before = {0};
    int rc = 0;

    if (places.count > DRIVES_MAX) {
        return err_set(err, ERR_BAD_INPUT,
                       "drive: a server may have at most %d drives",
                       DRIVES_MAX);
    }
    if (store_read_cluster(store, NULL) == 0) {
        places.cluster = store->cluster_id;
    }
    if (store_is_member(o)) {
        places.count = 0;
        rc = cluster_stopped_drives(o->data, places.ids, &places.count, err);
        rc = rc == ERR_NOT_FOUND ? 0 : rc;
    } else {
        for (size_t i = 0; i < places.count; i++) {
            places.ids[i] =
                places.cluster != NULL ? (uint16_t)i : DRIVE_ORDER_NONE;
        }
    }
    if (rc == 0) {
        rc = drive_paths_recorded(o->data, &before, err);
    }
    if (rc == 0) {
        rc = arrange(store, &places, &before, err);
    }
    drive_paths_free(&before);
    /* Without its identity, a member expects the drives of a single server. */
    if (rc == ERR_MISMATCH && o->cluster != NULL && places.cluster != NULL &&
        !store_is_member(o)) {
        return err_wrap(err, rc,
                        "if this is a member, its data folder lacks "
                        "identity/server.crt; otherwise");
    }
    return rc;
}

char *drive_set_removal_path(const char *data, size_t drive)
{
    return mem_printf("%s/removed-drive-%zu", data, drive);
}

static bool was_removed(const char *data, size_t drive)
{
    char *path = drive_set_removal_path(data, drive);
    bool removed = access(path, F_OK) == 0;

    free(path);
    return removed;
}

int drive_set_judge_alone(void *data, const char *path, uint16_t *drive,
                          struct err *err)
{
    if (was_removed(data, *drive) && fs_lacks(path)) {
        return err_set(err, ERR_IO,
                       "the drive was removed, and its folder is gone");
    }
    return mounts_judge(data, path, drive, err);
}

int drive_set_check_empty(const struct store *store, size_t had, size_t max,
                          struct err *err)
{
    const struct server_options *o = store->options;
    struct drive_paths p = drive_paths(store);
    const char *first = NULL;
    size_t empty = 0;
    int rc = 0;

    for (size_t i = 0; i < p.count && i < had; i++) {
        struct drive_peek drive;
        drives_peek(p.items[i], &drive, NULL);
        /* Nothing is expected of a removed drive. Where a disk is known to be
         * missing, no new drive is made. */
        if (drive.is_empty && !was_removed(o->data, i) &&
            mounts_judge(o->data, p.items[i], NULL, NULL) == 0) {
            first = empty++ == 0 ? p.items[i] : first;
        }
    }
    if (empty > max && !o->accept_new_drives) {
        rc = err_set(
            err, ERR_PRECONDITION,
            "drive: %zu of this server's drives are empty folders, such "
            "as %s: mount the disks, and pass the usual --drive "
            "options. " IF_MEANT,
            empty, first);
    }
    drive_paths_free(&p);
    return rc;
}
