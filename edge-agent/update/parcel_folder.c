#include "edge-agent/update/parcel_folder.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "base/text.h"

#define OWN ".parcel-" /* begins each name of ours, except for "current" */
#define POOL OWN "files"
#define NAME_SIZE 48
#define STEP_BYTES (1U << 20) /* a slow device hashes them in 50 ms */
/* So that no sync holds up the agent for long. */
#define SYNC_BYTES (4U << 20)
/* The folder of --receive decides who may read. */
#define FOLDER_MODE 0755
#define FILE_MODE 0644

/* ---- names ---- */

static char *join(const char *folder, const char *name)
{
    return mem_printf("%s/%s", folder, name);
}

static char *pool_path(const struct parcel_folder *f, const char *sha256)
{
    return mem_printf("%s/" POOL "/%s", f->path, sha256);
}

static const char *name_of(const struct parcel *p, char out[NAME_SIZE])
{
    snprintf(out, NAME_SIZE, OWN "%llu-%.8s", (unsigned long long)p->serial,
             p->sha256);
    return out;
}

/* Gives the folder that "current" names, or "" if there is none. Returns false
 * if that is not known, or if "current" is not ours. */
static bool read_current(const struct parcel_folder *f, char out[NAME_SIZE])
{
    char *path = join(f->path, "current");
    ssize_t len = readlink(path, out, NAME_SIZE - 1);
    bool ours = len < 0 && errno == ENOENT;

    out[len > 0 ? len : 0] = '\0';
    ours = ours || text_starts(out, OWN);
    if (!ours) {
        *out = '\0';
    } else if (access(path, F_OK) != 0) {
        ours = errno == ENOENT;
        *out = '\0';
    }
    free(path);
    return ours;
}

uint64_t parcel_folder_serial(const struct parcel_folder *f)
{
    char name[NAME_SIZE] = "";
    const char *digits = name + strlen(OWN);
    uint64_t serial = 0;

    if (read_current(f, name) && *name != '\0') {
        (void)text_u64_n(digits, strcspn(digits, "-"), &serial);
    }
    return serial;
}

bool parcel_folder_has(const struct parcel_folder *f, const struct parcel *p)
{
    char current[NAME_SIZE], name[NAME_SIZE];

    return read_current(f, current) && strcmp(current, name_of(p, name)) == 0;
}

uint64_t parcel_folder_missing(const struct parcel_folder *f,
                               const struct parcel *p)
{
    uint64_t missing = 0;

    for (size_t i = 0; i < p->file_count; i++) {
        const struct parcel_file *file = &p->files[i];
        char *path = pool_path(f, file->sha256);
        struct stat st;
        uint64_t size = lstat(path, &st) == 0 ? (uint64_t)st.st_size : 0;
        if (size < file->size && parcel_find(p, file->sha256) == file) {
            missing += file->size - size;
        }
        free(path);
    }
    return missing;
}

/* ---- removing ---- */

/* What another user has left in a parcel's folder must not keep its files. */
static int remove_one(const char *path, const struct stat *st, int kind,
                      struct FTW *at)
{
    (void)st;
    (void)at;
    (void)(kind == FTW_DP ? rmdir(path) : unlink(path));
    return 0;
}

static int walk(const char *path,
                int (*visit)(const char *, const struct stat *, int,
                             struct FTW *))
{
    return nftw(path, visit, PARCEL_DEPTH_MAX + 1, FTW_DEPTH | FTW_PHYS);
}

/* Removes our entries of @folder, except for the pool and the folder @current.
 * A file of the pool stays if a folder links to it, or if @keep lists it. */
static void sweep(const char *folder, const char *current,
                  const struct parcel *keep)
{
    DIR *dir = opendir(folder);

    for (struct dirent *e; dir != NULL && (e = readdir(dir)) != NULL;) {
        const char *name = e->d_name;
        char *path = join(folder, name);
        struct stat st;
        if (current != NULL
                ? text_starts(name, OWN) && strcmp(name, POOL) != 0 &&
                      strcmp(name, current) != 0
                : parcel_is_digest(name) && lstat(path, &st) == 0 &&
                      st.st_nlink == 1 &&
                      (keep == NULL || parcel_find(keep, name) == NULL)) {
            (void)walk(path, remove_one);
        }
        free(path);
    }
    if (dir != NULL) {
        closedir(dir);
    }
}

static int tidy(const struct parcel_folder *f, const struct parcel *keep,
                struct err *err)
{
    char current[NAME_SIZE];
    char *pool;
    /* Until the link is durable, a power cut may bring back the old one. */
    int code = fs_sync_dir(f->path, err);

    if (code != 0) {
        return code;
    }
    if (!read_current(f, current)) {
        return err_set(err, ERR_EXISTS,
                       "%s/current is not the agent's own link; move it away",
                       f->path);
    }
    pool = join(f->path, POOL);
    sweep(f->path, current, NULL);
    sweep(pool, NULL, keep);
    free(pool);
    return 0;
}

/* ---- the new folder ---- */

static int make_folder(const char *path, struct err *err)
{
    return (mkdir(path, FOLDER_MODE) == 0 ? chmod(path, FOLDER_MODE) == 0
                                          : errno == EEXIST)
               ? 0
               : err_errno(err, "%s", path);
}

static int link_file(const struct parcel_folder *f, const char *folder,
                     const struct parcel_file *file, struct err *err)
{
    char *from = pool_path(f, file->sha256), *to = join(folder, file->path);
    int code = 0;

    for (char *p = to + strlen(folder); p != NULL && code == 0;
         p = strchr(p + 1, '/')) {
        *p = '\0';
        code = make_folder(to, err);
        *p = '/';
    }
    if (code == 0 && link(from, to) != 0) {
        code = err_errno(err, "%s: link", to);
    }
    free(from);
    free(to);
    return code;
}

static int sync_one(const char *path, const struct stat *st, int kind,
                    struct FTW *at)
{
    (void)st;
    (void)at;
    return kind == FTW_F ? 0 : fs_sync_dir(path, NULL);
}

static int install(const struct parcel_folder *f, struct err *err)
{
    const struct parcel *p = f->parcel;
    char name[NAME_SIZE];
    char *folder = join(f->path, name_of(p, name));
    char *next = join(f->path, OWN "next"), *current = join(f->path, "current");
    int code = 0;

    for (size_t i = 0; i < p->file_count && code == 0; i++) {
        code = link_file(f, folder, &p->files[i], err);
    }
    if (code == 0 &&
        (walk(folder, sync_one) != 0 || symlink(name, next) != 0 ||
         fs_sync_dir(f->path, NULL) != 0 || rename(next, current) != 0)) {
        code = err_errno(err, "%s", current);
    }
    free(folder);
    free(next);
    free(current);
    return code == 0 ? tidy(f, p, err) : code;
}

/* ---- the file in hand ---- */

static void close_file(struct parcel_folder *f)
{
    if (f->open) {
        close(f->fd);
        prim_hash_free(&f->hash);
    }
    f->open = false;
}

/* It is never truncated, because "current" may link to it. */
static void drop_file(struct parcel_folder *f)
{
    char *path = pool_path(f, f->file->sha256);

    close_file(f);
    (void)unlink(path);
    free(path);
}

/* After a failed write or sync, the cache may differ from the disk. */
static int file_failed(struct parcel_folder *f, struct err *err)
{
    int code = err_errno(err, "%s: %s", f->path, f->file->path);

    drop_file(f);
    return code;
}

static int open_file(struct parcel_folder *f, struct err *err)
{
    char *path = pool_path(f, f->file->sha256);
    struct stat st;

    if (lstat(path, &st) == 0 && (uint64_t)st.st_size != f->file->size &&
        (st.st_nlink > 1 || (uint64_t)st.st_size > f->file->size)) {
        drop_file(f); /* somebody has changed it */
    }
    f->fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, FILE_MODE);
    free(path);
    if (f->fd < 0) {
        return file_failed(f, err);
    }
    (void)fchmod(f->fd, FILE_MODE); /* whatever the umask */
    prim_hash_init(&f->hash, PRIM_HASH_SHA256);
    f->open = true;
    f->resumed = false;
    f->have = f->synced = 0;
    return 0;
}

static int hash_more(struct parcel_folder *f, struct err *err)
{
    uint64_t end = f->have + STEP_BYTES;
    uint8_t block[16384];

    while (f->have < end && f->have < f->file->size) {
        ssize_t n = read(f->fd, block, sizeof block);
        if (n < 0) {
            return file_failed(f, err);
        }
        if (n == 0) {
            f->need = PARCEL_NEEDS_BYTES;
            break;
        }
        prim_hash_update(&f->hash, block, (size_t)n);
        f->have += (uint64_t)n;
        f->resumed = true;
    }
    return 0;
}

static int finish_file(struct parcel_folder *f, struct err *err)
{
    char hex[PARCEL_DIGEST_TEXT];
    uint8_t sum[PRIM_HASH_MAX];

    prim_hash_final(&f->hash, sum);
    if (strcmp(text_hex(sum, PRIM_SHA256, hex), f->file->sha256) != 0) {
        drop_file(f);
        return f->resumed /* a power cut may have torn it, so begin again */
                   ? 0
                   : err_set(err, ERR_MISMATCH,
                             "%.100s does not match its signed digest",
                             f->file->path);
    }
    if (fsync(f->fd) != 0) {
        return file_failed(f, err);
    }
    close_file(f);
    f->file++;
    return 0;
}

/* ---- the work ---- */

int parcel_folder_begin(struct parcel_folder *f, const struct parcel *p,
                        struct err *err)
{
    char *pool = join(f->path, POOL);
    int code = make_folder(f->path, err);

    code = code == 0 ? tidy(f, p, err) : code;
    code = code == 0 ? make_folder(pool, err) : code;
    free(pool);
    f->parcel = p;
    f->file = p->files;
    f->need =
        parcel_folder_has(f, p) ? PARCEL_NEEDS_NOTHING : PARCEL_NEEDS_STEP;
    return code;
}

int parcel_folder_step(struct parcel_folder *f, struct err *err)
{
    if (f->file == f->parcel->files + f->parcel->file_count) {
        f->need = PARCEL_NEEDS_NOTHING;
        return install(f, err);
    }
    if (!f->open) {
        return open_file(f, err);
    }
    return f->have < f->file->size ? hash_more(f, err) : finish_file(f, err);
}

int parcel_folder_write(struct parcel_folder *f, const void *bytes, size_t len,
                        struct err *err)
{
    if (fs_write_all(f->fd, bytes, len) != 0) {
        return file_failed(f, err);
    }
    prim_hash_update(&f->hash, bytes, len);
    f->have += len;
    if (f->have == f->file->size) {
        f->need = PARCEL_NEEDS_STEP;
    } else if (f->have - f->synced >= SYNC_BYTES) {
        f->synced = f->have;
        return fdatasync(f->fd) == 0 ? 0 : file_failed(f, err);
    }
    return 0;
}

void parcel_folder_end(struct parcel_folder *f, bool discard)
{
    close_file(f);
    f->need = PARCEL_NEEDS_NOTHING;
    if (discard) {
        (void)tidy(f, NULL, NULL);
    }
}
