#include "meta/db/meta_vfs.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include <sqlite3.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "meta/db/meta_wal.h"
#include "meta/db/tree_page.h"
#include "meta/db/write_out.h"
#include "meta/disk/meta_reserve.h"
#include "meta/disk/meta_stop.h"

#define NAME "godwit"
/* Taken from the reserve at a time: more than a transaction mostly writes. */
#define GIVE_BYTES ((uint64_t)1 << 20)
/* The keeper writes adjacent pages together, up to a multiple of this. SQLite's
 * own VFS takes less than 128 KiB at a time. */
#define RUN_BYTES ((size_t)TREE_PAGE_MAX)

/* Pages that the keeper has copied from the WAL, and not yet written. */
struct run {
    struct write_out out;
    uint64_t at;
    size_t len, page_bytes;
    int status; /* of the last write, which SQLite does not learn */
    uint8_t bytes[RUN_BYTES];
};

struct file {
    sqlite3_file base;
    sqlite3_file *real; /* behind this struct */
    const char *path;   /* SQLite's, until the file is closed */
    bool has_pages;     /* a database, not its WAL or journal */
    /* Of a database. */
    struct meta_wal *wal;
    struct meta_wal_locks locks;
    /* Opened on a read-only file system: behind @real is room for the same file
     * once more, for when that takes writes again. Else NULL. */
    sqlite3_file *again;
    struct run *run; /* while the keeper copies the WAL; otherwise NULL */
};

static sqlite3_vfs *real_vfs;
static sqlite3_vfs plain_vfs; /* has files as above */
static sqlite3_vfs vfs;       /* ... but for WALs, which are meta_wal.h's */

void meta_vfs_clear(uint8_t *page, size_t size, uint64_t number)
{
    size_t start, end;

    if (tree_page_middle(page, size, number, &start, &end)) {
        memset(page + start, 0, end - start);
    }
}

/* ---- a file ---- */

static sqlite3_file *real_of(sqlite3_file *f)
{
    return ((struct file *)f)->real;
}

static int file_close(sqlite3_file *f)
{
    struct file *file = (struct file *)f;
    int rc;

    if (file->again != NULL && file->again->pMethods != NULL) {
        file->again->pMethods->xClose(file->again);
    }
    rc = file->real->pMethods->xClose(file->real);
    /* After the last connection: closing any other descriptor of the file would
     * take the locks that keep other processes away. */
    if (file->wal != NULL) {
        meta_wal_release(file->wal);
    }
    return rc;
}

/* The file to write to. */
static sqlite3_file *writable_of(sqlite3_file *f)
{
    struct file *file = (struct file *)f;
    int got = 0;

    if (file->again == NULL) {
        return file->real;
    }
    if (file->again->pMethods == NULL &&
        real_vfs->xOpen(real_vfs, file->path, file->again,
                        SQLITE_OPEN_READWRITE | SQLITE_OPEN_MAIN_DB,
                        &got) == SQLITE_OK &&
        (got & SQLITE_OPEN_READONLY) != 0) {
        file->again->pMethods->xClose(file->again);
        file->again->pMethods = NULL;
    }
    return file->again->pMethods != NULL ? file->again : file->real;
}

/* Has a checkpoint of this database ended in memory? */
static bool is_late(const struct file *file)
{
    return file->wal != NULL && atomic_load(&file->wal->late);
}

static int file_read(sqlite3_file *f, void *p, int n, sqlite3_int64 at)
{
    struct meta_wal *w = ((struct file *)f)->wal;

    if (is_late((struct file *)f)) {
        bool got;
        pthread_mutex_lock(&w->mutex);
        got = late_get(&w->pages, p, (size_t)n, (uint64_t)at);
        pthread_mutex_unlock(&w->mutex);
        if (got) {
            return SQLITE_OK;
        }
    }
    return real_of(f)->pMethods->xRead(real_of(f), p, n, at);
}

/* Write to the file at @path, with what is kept for that when the disk is full.
 */
static int write_real(sqlite3_file *real, const char *path, const void *p,
                      int n, sqlite3_int64 at)
{
    int rc = real->pMethods->xWrite(real, p, n, at);
    const char *slash;
    char *dir;

    if (rc != SQLITE_FULL) {
        return rc;
    }
    slash = strrchr(path, '/');
    dir = slash != NULL ? mem_strndup(path, (size_t)(slash - path))
                        : mem_strdup(".");
    while (rc == SQLITE_FULL && meta_reserve_give(dir, GIVE_BYTES)) {
        rc = real->pMethods->xWrite(real, p, n, at);
    }
    free(dir);
    return rc;
}

static void keep_page(struct meta_wal *w, const void *p, int n,
                      sqlite3_int64 at)
{
    pthread_mutex_lock(&w->mutex);
    late_put(&w->pages, p, (size_t)n, (uint64_t)at);
    pthread_mutex_unlock(&w->mutex);
}

/* A write that failed is told of once, as a sync that failed (file_sync). */
static void check_written(const char *path, int rc)
{
    struct err err;

    if (rc != 0) {
        err_errno(&err, "%s: write", path);
        meta_stop("catalogue", err.text);
    }
}

static int write_run(struct file *file)
{
    struct run *run = file->run;
    int rc = SQLITE_OK;

    if (run->len > 0) {
        rc = write_real(writable_of(&file->base), file->path, run->bytes,
                        (int)run->len, (sqlite3_int64)run->at);
    }
    if (run->len > 0 && rc == SQLITE_OK) {
        check_written(file->path, write_out_add(&run->out, run->at, run->len));
        run->len = 0;
    }
    return rc;
}

/* If this fails, SQLite abandons the checkpoint and the WAL keeps all pages. */
static int add_to_run(struct file *file, const void *p, size_t n, uint64_t at)
{
    struct run *run = file->run;

    if (at != run->at + run->len || at % RUN_BYTES == 0) {
        int rc = write_run(file);
        run->len = 0;
        run->at = at;
        if (rc != SQLITE_OK) {
            return rc;
        }
    }
    memcpy(run->bytes + run->len, p, n);
    meta_vfs_clear(run->bytes + run->len, n, at / n + 1);
    run->len += n;
    run->page_bytes = n;
    return SQLITE_OK;
}

/* SQLite counts the pages as copied whatever happens here. So if the disk
 * refuses the last run, the checkpoint ends in memory (meta_late.h). */
static void end_run(struct file *file)
{
    struct run *run = file->run;

    run->status = write_run(file);
    if (run->status != SQLITE_OK) {
        for (size_t i = 0; i < run->len; i += run->page_bytes) {
            keep_page(file->wal, run->bytes + i, (int)run->page_bytes,
                      (sqlite3_int64)(run->at + i));
        }
        run->len = 0;
        atomic_store(&file->wal->stuck, true);
        atomic_store(&file->wal->late, true);
    }
}

static int file_write(sqlite3_file *f, const void *p, int n, sqlite3_int64 at)
{
    struct file *file = (struct file *)f;
    sqlite3_file *real = writable_of(f);
    uint8_t *page;
    int rc;

    if (!file->has_pages || n < TREE_PAGE_MIN || n > TREE_PAGE_MAX ||
        (n & (n - 1)) != 0 || at % n != 0) {
        return write_real(real, file->path, p, n, at);
    }
    if (file->run != NULL) {
        return add_to_run(file, p, (size_t)n, (uint64_t)at);
    }
    page = mem_dup(p, (size_t)n);
    meta_vfs_clear(page, (size_t)n, (uint64_t)(at / n) + 1);
    if (is_late(file)) {
        keep_page(file->wal, page, n, at);
        rc = SQLITE_OK;
    } else {
        rc = write_real(real, file->path, page, n, at);
    }
    free(page);
    return rc;
}

static int file_truncate(sqlite3_file *f, sqlite3_int64 size)
{
    sqlite3_file *real = writable_of(f);

    if (is_late((struct file *)f)) {
        ((struct file *)f)->wal->pages.size = (uint64_t)size;
        return SQLITE_OK;
    }
    return real->pMethods->xTruncate(real, size);
}

static int file_control(sqlite3_file *f, int op, void *arg)
{
    if (op == SQLITE_FCNTL_CKPT_DONE && ((struct file *)f)->run != NULL) {
        end_run((struct file *)f);
    }
    if (op == SQLITE_FCNTL_PERSIST_WAL && is_late((struct file *)f)) {
        *(int *)arg = 1; /* the next start needs it */
        return SQLITE_OK;
    }
    return real_of(f)->pMethods->xFileControl(real_of(f), op, arg);
}

/* Linux reports a failed write once and then takes the pages for clean, so the
 * next sync would succeed without having written them. Not so on a file system
 * that turned read-only: there every sync fails until it is mounted anew. */
static int sync_real(struct file *file, int flags)
{
    sqlite3_file *real = writable_of(&file->base);
    int rc = real->pMethods->xSync(real, flags);
    struct err err;

    if (rc != SQLITE_OK) {
        int number = EIO;
        real->pMethods->xFileControl(real, SQLITE_FCNTL_LAST_ERRNO, &number);
        if (number == EROFS) {
            return rc;
        }
        errno = number;
        err_errno(&err, "%s: sync", file->path);
        meta_stop("catalogue", err.text);
    }
    return SQLITE_OK;
}

static int file_sync(sqlite3_file *f, int flags)
{
    struct file *file = (struct file *)f;

    return is_late(file) ? SQLITE_OK : sync_real(file, flags);
}

static int file_size(sqlite3_file *f, sqlite3_int64 *size)
{
    struct file *file = (struct file *)f;
    int rc = file->real->pMethods->xFileSize(file->real, size);

    if (rc == SQLITE_OK && is_late(file)) {
        pthread_mutex_lock(&file->wal->mutex);
        *size = (sqlite3_int64)late_size(&file->wal->pages, (uint64_t)*size);
        pthread_mutex_unlock(&file->wal->mutex);
    }
    return rc;
}

static int file_lock(sqlite3_file *f, int how)
{
    return real_of(f)->pMethods->xLock(real_of(f), how);
}

static int file_unlock(sqlite3_file *f, int how)
{
    return real_of(f)->pMethods->xUnlock(real_of(f), how);
}

static int file_check_lock(sqlite3_file *f, int *is)
{
    return real_of(f)->pMethods->xCheckReservedLock(real_of(f), is);
}

static int file_sector(sqlite3_file *f)
{
    return real_of(f)->pMethods->xSectorSize(real_of(f));
}

static int file_device(sqlite3_file *f)
{
    return real_of(f)->pMethods->xDeviceCharacteristics(real_of(f));
}

static int file_shm_map(sqlite3_file *f, int page, int size, int extend,
                        void volatile **out)
{
    return meta_wal_map(((struct file *)f)->wal, page, size, extend != 0, out);
}

static int file_shm_lock(sqlite3_file *f, int at, int n, int flags)
{
    struct file *file = (struct file *)f;

    return meta_wal_lock(file->wal, &file->locks, at, n, flags);
}

static void file_shm_barrier(sqlite3_file *f)
{
    struct file *file = (struct file *)f;

    meta_wal_barrier(file->wal, &file->locks);
}

/* The index goes with the last connection. */
static int file_shm_unmap(sqlite3_file *f, int remove)
{
    (void)f;
    (void)remove;
    return SQLITE_OK;
}

/* Version 2: SQLite maps no file of it into memory, which would be written past
 * file_write. */
static const sqlite3_io_methods methods = {
    .iVersion = 2,
    .xClose = file_close,
    .xRead = file_read,
    .xWrite = file_write,
    .xTruncate = file_truncate,
    .xSync = file_sync,
    .xFileSize = file_size,
    .xLock = file_lock,
    .xUnlock = file_unlock,
    .xCheckReservedLock = file_check_lock,
    .xFileControl = file_control,
    .xSectorSize = file_sector,
    .xDeviceCharacteristics = file_device,
    .xShmMap = file_shm_map,
    .xShmLock = file_shm_lock,
    .xShmBarrier = file_shm_barrier,
    .xShmUnmap = file_shm_unmap,
};

/* ---- checkpoints ---- */

static sqlite3_file *file_of(sqlite3 *db, int which)
{
    sqlite3_file *f = NULL;

    CHECK(sqlite3_file_control(db, "main", which, &f) == SQLITE_OK);
    CHECK(f != NULL && f->pMethods != NULL);
    return f;
}

static struct file *database_of(sqlite3 *db)
{
    return (struct file *)file_of(db, SQLITE_FCNTL_FILE_POINTER);
}

int meta_vfs_end_checkpoint(sqlite3 *db)
{
    struct file *file = database_of(db);
    struct meta_wal *w = file->wal;
    int rc;

    if (file->again != NULL || atomic_load(&w->holding) > 0 ||
        pthread_mutex_trylock(&w->landing) != 0) {
        return SQLITE_BUSY;
    }
    if (atomic_exchange(&w->late, true)) { /* the one before has not landed */
        rc = SQLITE_BUSY;
    } else {
        rc = sqlite3_wal_checkpoint_v2(db, NULL, SQLITE_CHECKPOINT_PASSIVE,
                                       NULL, NULL);
    }
    pthread_mutex_unlock(&w->landing);
    return rc;
}

/* Nobody but who has the lock @landing changes the pages. */
static int land_pages(struct file *file)
{
    struct meta_wal *w = file->wal;
    sqlite3_file *real = writable_of(&file->base);
    sqlite3_int64 size = 0;
    int rc = SQLITE_OK;

    for (size_t i = 0; i < w->pages.count && rc == SQLITE_OK; i++) {
        rc = write_real(real, file->path, w->pages.pages[i].bytes,
                        (int)w->pages.page_bytes,
                        (sqlite3_int64)w->pages.pages[i].at);
    }
    if (rc == SQLITE_OK) {
        rc = real->pMethods->xFileSize(real, &size);
    }
    if (rc == SQLITE_OK && w->pages.size > 0 &&
        (uint64_t)size > w->pages.size) {
        rc = real->pMethods->xTruncate(real, (sqlite3_int64)w->pages.size);
    }
    rc = rc == SQLITE_OK ? sync_real(file, SQLITE_SYNC_NORMAL) : rc;
    if (rc == SQLITE_OK) {
        pthread_mutex_lock(&w->mutex);
        late_drop(&w->pages);
        pthread_mutex_unlock(&w->mutex);
    }
    return rc;
}

/* The lock @landing is held. */
static int land(sqlite3 *db, struct file *file)
{
    struct meta_wal *w = file->wal;
    sqlite3_file *wal;
    int rc;

    if (!atomic_load(&w->late)) {
        return SQLITE_OK;
    }
    wal = file_of(db, SQLITE_FCNTL_JOURNAL_POINTER);
    rc = meta_wal_sync_old(wal);
    rc = rc == SQLITE_OK ? land_pages(file) : rc;
    rc = rc == SQLITE_OK ? meta_wal_land(wal) : rc;
    atomic_store(&w->stuck, rc != SQLITE_OK);
    return rc;
}

int meta_vfs_land(sqlite3 *db)
{
    struct file *file = database_of(db);
    int rc;

    pthread_mutex_lock(&file->wal->landing);
    rc = land(db, file);
    pthread_mutex_unlock(&file->wal->landing);
    return rc;
}

static int copy_wal(sqlite3 *db, struct file *file)
{
    struct run *run = mem_alloc(sizeof *run);
    char *wal = mem_printf("%s-wal", file->path);
    int rc;

    check_written(wal, write_out_file(wal));
    run->out.fd = file->wal->fd;
    file->run = run;
    rc = sqlite3_wal_checkpoint_v2(db, NULL, SQLITE_CHECKPOINT_PASSIVE, NULL,
                                   NULL);
    file->run = NULL;
    CHECK(run->len == 0);
    rc = rc == SQLITE_OK ? run->status : rc;
    free(run);
    free(wal);
    return rc == SQLITE_OK ? sync_real(file, SQLITE_SYNC_NORMAL) : rc;
}

/* No checkpoint may end in memory meanwhile: pages of the WAL that begins then
 * would come to the database before the disk has that WAL. */
int meta_vfs_copy_wal(sqlite3 *db)
{
    struct file *file = database_of(db);
    int rc;

    pthread_mutex_lock(&file->wal->landing);
    if (file->wal->fd < 0) {
        file->wal->fd = open(file->path, O_RDONLY | O_CLOEXEC);
    }
    rc = land(db, file);
    rc = rc == SQLITE_OK ? copy_wal(db, file) : rc;
    pthread_mutex_unlock(&file->wal->landing);
    return rc;
}

/* ---- the VFS ---- */

static int open_plain(sqlite3_vfs *v, const char *name, sqlite3_file *f,
                      int flags, int *out_flags)
{
    struct file *file = (struct file *)f;
    int got = 0;
    int rc;

    (void)v;
    memset(file, 0, sizeof *file);
    file->real = (sqlite3_file *)(file + 1);
    file->path = name != NULL ? name : "temporary file";
    file->has_pages = (flags & SQLITE_OPEN_MAIN_DB) != 0;
    rc = real_vfs->xOpen(real_vfs, name, file->real, flags, &got);
    file->base.pMethods = file->real->pMethods != NULL ? &methods : NULL;
    if (out_flags != NULL) {
        *out_flags = got;
    }
    return rc;
}

/* That the file system is read-only is not SQLite's concern: meta_wal.h holds
 * what is written, and checkpoints fail until writes are taken again. */
static int open_database(const char *name, sqlite3_file *f, int flags,
                         int *out_flags)
{
    struct file *file = (struct file *)f;
    int got = 0;
    int rc = open_plain(&plain_vfs, name, f, flags, &got);

    if (f->pMethods != NULL) {
        file->wal = meta_wal_get(name, strlen(name));
    }
    if (rc == SQLITE_OK && (flags & SQLITE_OPEN_READWRITE) != 0 &&
        (got & SQLITE_OPEN_READONLY) != 0) {
        file->again =
            (sqlite3_file *)((uint8_t *)file->real + real_vfs->szOsFile);
        memset(file->again, 0, (size_t)real_vfs->szOsFile);
        got = flags;
    }
    if (out_flags != NULL) {
        *out_flags = got;
    }
    return rc;
}

static int open_file(sqlite3_vfs *v, const char *name, sqlite3_file *f,
                     int flags, int *out_flags)
{
    (void)v;
    if ((flags & SQLITE_OPEN_WAL) != 0) {
        return meta_wal_open_file(&plain_vfs, name, f, flags, out_flags);
    }
    return (flags & SQLITE_OPEN_MAIN_DB) != 0
               ? open_database(name, f, flags, out_flags)
               : open_plain(&plain_vfs, name, f, flags, out_flags);
}

static void begin(void)
{
    int database, wal;

    real_vfs = sqlite3_vfs_find(NULL);
    CHECK(real_vfs != NULL);
    plain_vfs = *real_vfs;
    plain_vfs.szOsFile += (int)sizeof(struct file);
    plain_vfs.xOpen = open_plain;
    database = plain_vfs.szOsFile + real_vfs->szOsFile;
    wal = (int)meta_wal_file_bytes(&plain_vfs);
    vfs = *real_vfs;
    vfs.pNext = NULL;
    vfs.zName = NAME;
    vfs.szOsFile = database > wal ? database : wal;
    vfs.xOpen = open_file;
    CHECK(sqlite3_vfs_register(&vfs, 0) == SQLITE_OK);
}

const char *meta_vfs(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    CHECK(pthread_once(&once, begin) == 0);
    return NAME;
}
