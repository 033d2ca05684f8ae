#include "meta/backup/meta_backup.h"

#include <errno.h>
#include <fcntl.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/text.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "crypto/seal/chunks.h"
#include "meta/backup/copy_order.h"
#include "meta/db/db_files.h"
#include "meta/db/meta_db.h"
#include "meta/db/meta_era.h"
#include "meta/db/meta_vfs.h"
#include "meta/db/page_file.h"
#include "meta/db/stage.h"
#include "meta/meta_core.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/history/meta_last_backup.h"

#define HEAD_MAGIC "GWCATBAK"
#define TAIL_MAGIC "GWCATEND"
#define MAGIC_SIZE 8
#define SEAL_INFO "godwit catalogue backup 1"
#define PIECE_BYTES ((size_t)1 << 20)
#define STEP_PAGES 1024  /* copied between two looks at whether to go on */
#define LOOK_EVERY 20000 /* the same, in instructions of SQLite */

struct meta_backup {
    struct meta_backup_info info;
    struct page_file copy; /* of the database */
    uint64_t at;           /* of the whole file */
    uint8_t head[META_BACKUP_HEAD];
    uint8_t tail[META_BACKUP_TAIL];
    struct digest digest;
    /* When it is sealed: */
    struct chunk_writer *sealing;
    uint64_t plain_at;            /* of the database */
    uint8_t *plain;               /* CHUNK */
    uint8_t *sealed;              /* what was sealed last */
    size_t sealed_len, sealed_at; /* of it, and what was given */
    struct meta_backup *next;     /* partition */
    struct meta_backup *reading;  /* of the first: which one is */
};

/* ---- databases ---- */

/* Take a snapshot of @in that stays the same from step to step; *@began: it is
 * to be ended. */
static int hold_snapshot(struct meta_db *in, bool *began, struct err *err)
{
    struct meta_state state;

    *began = sqlite3_get_autocommit(in->sqlite) != 0;
    if (*began && meta_db_exec(in, "BEGIN", err) != 0) {
        return ERR_IO;
    }
    return meta_state_get(in, &state, err); /* the first read takes it */
}

static int has_ended(void *readers)
{
    return readers != NULL && meta_readers_ended(readers);
}

/* @r as in meta_backup_copy. */
static int copy_pages(struct meta_db *in, sqlite3 *out, struct meta_readers *r)
{
    sqlite3_backup *b = sqlite3_backup_init(out, "main", in->sqlite, "main");
    int done = b != NULL ? SQLITE_OK : sqlite3_errcode(out);

    while (done == SQLITE_OK) {
        done = has_ended(r) ? SQLITE_INTERRUPT
                            : sqlite3_backup_step(b, STEP_PAGES);
    }
    sqlite3_backup_finish(b);
    return done;
}

int meta_backup_copy_open(struct meta_db *in, const char *to,
                          struct meta_readers *r, struct err *err)
{
    sqlite3 *out = NULL;
    bool began = false;
    int rc = hold_snapshot(in, &began, err);
    int done;

    rc = rc == 0 ? meta_db_check(in->sqlite, err) : rc;
    if (rc != 0) {
        return rc;
    }
    db_files_remove(to);
    done = sqlite3_open_v2(
        to, &out, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE,
        meta_vfs_has_sums(in->sqlite) ? meta_vfs_with_sums() : meta_vfs());
    if (done == SQLITE_OK) {
        sqlite3_exec(out, "PRAGMA synchronous = OFF", NULL, NULL, NULL);
        done = copy_pages(in, out, r);
    }
    if (done == SQLITE_INTERRUPT) {
        rc = err_set(err, ERR_CLOSED, "the catalogue is closing");
    } else if (done == SQLITE_IOERR_DATA) {
        rc = meta_db_failure(in->sqlite, done, to, err);
    } else if (done != SQLITE_DONE) {
        rc = err_set(err, done == SQLITE_FULL ? ERR_FULL : ERR_IO, "%s: %s", to,
                     sqlite3_errmsg(out));
    }
    sqlite3_close(out);
    if (began) {
        meta_db_exec(in, "COMMIT", NULL);
    }
    return rc;
}

int meta_backup_copy(const char *from, const char *to, struct meta_readers *r,
                     struct err *err)
{
    struct meta_db in;
    int rc = meta_db_open(&in, from, META_DB_READER, err);

    if (rc == 0) {
        sqlite3_progress_handler(in.sqlite, LOOK_EVERY, has_ended, r);
        rc = meta_backup_copy_open(&in, to, r, err);
        meta_db_close(&in);
    }
    return rc;
}

static int look_at(const char *path, uint64_t *applied, uint64_t *era,
                   struct err *err)
{
    sqlite3 *db = NULL;
    sqlite3_stmt *s = NULL;
    int rc = ERR_CORRUPT;

    if (sqlite3_open_v2(path, &db, SQLITE_OPEN_READWRITE, meta_vfs()) ==
            SQLITE_OK &&
        sqlite3_prepare_v2(db, "SELECT applied FROM state", -1, &s, NULL) ==
            SQLITE_OK &&
        sqlite3_step(s) == SQLITE_ROW) {
        *applied = (uint64_t)sqlite3_column_int64(s, 0);
        rc = 0;
    } else {
        err_set(err, rc, "%s: %s", path, sqlite3_errmsg(db));
    }
    sqlite3_finalize(s);
    if (rc == 0) {
        rc = meta_era_get(db, era, err);
    }
    sqlite3_close(db); /* the last: nothing of a WAL is left */
    return rc;
}

int meta_backup_applied(const char *path, uint64_t *out, struct err *err)
{
    uint64_t era;

    return look_at(path, out, &era, err);
}

int meta_backup_examine(const char *path, struct meta_readers *r,
                        struct err *err)
{
    sqlite3 *db = NULL;
    int rc = sqlite3_open_v2(path, &db, SQLITE_OPEN_READWRITE, meta_vfs());

    if (rc == SQLITE_OK) {
        sqlite3_progress_handler(db, LOOK_EVERY, has_ended, r);
        rc = meta_db_check(db, err);
    } else {
        rc = meta_db_failure(db, rc, path, err);
    }
    sqlite3_close(db);
    return rc;
}

/* ---- sealing ---- */

/* Bytes between header and trailer. */
static uint64_t body_bytes(const struct meta_backup_info *i)
{
    return i->sealed ? chunks_sealed_size(i->size_bytes) : i->size_bytes;
}

static void make_key(const struct meta_backup_info *i,
                     const uint8_t root[ROOT_KEY], struct chunk_key *out)
{
    *out = (struct chunk_key){.algorithm = PRIM_AES_256_GCM};
    prim_hkdf_extract(i->salt, sizeof i->salt, root, ROOT_KEY, out->key);
    prim_hkdf_expand(out->key, SEAL_INFO, strlen(SEAL_INFO), out->key,
                     sizeof out->key);
}

static void begin_sealing(struct meta_backup *b, const uint8_t root[ROOT_KEY])
{
    struct chunk_key key;

    b->info.sealed = true;
    root_key_mark(root, b->info.mark);
    rng_bytes(b->info.salt, sizeof b->info.salt);
    make_key(&b->info, root, &key);
    b->sealing = chunk_writer_new();
    chunk_writer_init(b->sealing, &key);
    mem_wipe(&key, sizeof key);
    b->plain = mem_alloc(CHUNK);
    b->sealed = mem_alloc(CHUNK_UPDATE_MAX(CHUNK));
}

static int read_database(struct meta_backup *b, void *p, size_t n,
                         struct err *err)
{
    int rc = page_file_read(&b->copy, p, n, b->plain_at, err);

    stage_count(n);
    b->plain_at += rc == 0 ? n : 0;
    return rc;
}

/* The next sealed bytes, when all that were there are given. */
static int seal_more(struct meta_backup *b, struct err *err)
{
    uint64_t left = b->info.size_bytes - b->plain_at;
    size_t n = left < CHUNK ? (size_t)left : CHUNK;
    int rc;

    b->sealed_at = b->sealed_len = 0;
    if (left == 0) {
        chunk_writer_final(b->sealing, b->sealed, &b->sealed_len);
        return 0;
    }
    rc = read_database(b, b->plain, n, err);
    return rc == 0 ? chunk_writer_update(b->sealing, b->plain, n, b->sealed,
                                         &b->sealed_len, err)
                   : rc;
}

static int read_sealed(struct meta_backup *b, void *p, size_t size, size_t *n,
                       struct err *err)
{
    int rc = 0;

    while (rc == 0 && b->sealed_at == b->sealed_len) {
        rc = seal_more(b, err);
    }
    if (rc == 0) {
        size_t left = b->sealed_len - b->sealed_at;
        *n = left < size ? left : size;
        memcpy(p, b->sealed + b->sealed_at, *n);
        b->sealed_at += *n;
    }
    return rc;
}

/* ---- giving ---- */

static void encode_head(const struct meta_backup_info *i, uint8_t *p)
{
    memset(p, 0, META_BACKUP_HEAD);
    memcpy(p, HEAD_MAGIC, MAGIC_SIZE);
    store_u32(p + 8, i->sealed ? META_BACKUP_SEALED : META_BACKUP_PLAIN);
    store_u32(p + 12, i->format);
    memcpy(p + 16, i->cluster, sizeof i->cluster);
    store_u64(p + 32, i->applied);
    store_u64(p + 40, i->era);
    store_u64(p + 48, i->made_ms);
    store_u64(p + 56, i->size_bytes);
    store_u32(p + 64, i->server);
    memcpy(p + 68, i->mark, sizeof i->mark);
    memcpy(p + 76, i->salt, sizeof i->salt);
    store_u16(p + 108, i->partition);
    store_u16(p + 110, i->partitions);
    store_u32(p + META_BACKUP_HEAD - 4, crc32c(0, p, META_BACKUP_HEAD - 4));
}

static void encode_tail(struct digest *d, uint8_t *p)
{
    memset(p, 0, META_BACKUP_TAIL);
    memcpy(p, TAIL_MAGIC, MAGIC_SIZE);
    CHECK(digest_final(d, p + MAGIC_SIZE) == 32);
    store_u32(p + META_BACKUP_TAIL - 4, crc32c(0, p, META_BACKUP_TAIL - 4));
}

int meta_backup_open(struct meta_db *db, const char *temp_path,
                     const struct meta_backup_info *who, const uint8_t *root,
                     struct meta_readers *r, struct meta_backup **out,
                     struct err *err)
{
    struct meta_backup *b = mem_alloc(sizeof *b);
    int rc;

    b->copy.fd = -1;
    b->reading = b;
    b->info = *who;
    b->info.format = DB_FORMAT;
    b->info.made_ms = clock_real_ms();
    rc = meta_backup_copy_open(db, temp_path, r, err);
    if (rc == 0) {
        rc = look_at(temp_path, &b->info.applied, &b->info.era, err);
    }
    if (rc == 0) {
        rc = page_file_open(&b->copy, temp_path, err);
    }
    db_files_remove(temp_path);
    if (rc != 0) {
        meta_backup_free(b);
        return rc;
    }
    b->info.size_bytes = b->copy.size;
    if (root != NULL) {
        begin_sealing(b, root);
    }
    encode_head(&b->info, b->head);
    digest_init(&b->digest, DIGEST_SHA256);
    *out = b;
    return 0;
}

int meta_backup_check_room(struct meta *m, struct err *err)
{
    uint64_t free_bytes, size_bytes;
    struct meta_stats stats;

    meta_stats(m, &stats);
    if (fs_space(m->dir, &free_bytes, &size_bytes, NULL) == 0 &&
        free_bytes < stats.database_bytes + m->reserve_bytes) {
        return err_set(
            err, ERR_FULL,
            "%s: %llu MiB free: too little for a copy of the catalogue", m->dir,
            (unsigned long long)free_bytes >> 20);
    }
    return 0;
}

static int backup_one(struct meta *m, const struct meta_backup_info *who,
                      const uint8_t *root, struct meta_backup **out,
                      struct err *err)
{
    char *temp = mem_printf("%s/backup.out", m->dir);
    struct meta_db *db = NULL;
    int rc;

    if (atomic_exchange(&m->backing_up, true)) {
        free(temp);
        return err_set(err, ERR_BUSY, "another backup is being made");
    }
    rc = meta_backup_check_room(m, err);
    if (rc == 0) {
        rc = meta_read_begin(m, &db, err);
    }
    if (rc == 0) {
        rc = meta_backup_open(db, temp, who, root, m->readers, out, err);
    }
    meta_read_end(m, db);
    atomic_store(&m->backing_up, false);
    free(temp);
    return rc;
}

int meta_backup_now(struct meta *m, const uint8_t cluster[16],
                    const uint8_t *root, struct meta_backup **out,
                    struct err *err)
{
    unsigned count = meta_partitions(m);
    struct meta_backup_info who = {
        .server = meta_first(m)->server,
        .partitions = count > 1 ? (uint16_t)count : 0};
    struct meta_backup *first = NULL;
    int rc = 0;

    CHECK_OBJ(m, META_MAGIC);
    memcpy(who.cluster, cluster, sizeof who.cluster);
    for (unsigned i = 0; i < count && rc == 0; i++) {
        struct meta_backup *b = NULL;
        who.partition = (uint16_t)i;
        rc = backup_one(meta_partition(m, i), &who, root, &b, err);
        if (rc == 0 && first != NULL) {
            meta_backup_add(first, b);
        } else if (rc == 0) {
            first = b;
        }
    }
    if (rc != 0) {
        meta_backup_free(first);
        return rc;
    }
    *out = first;
    return 0;
}

void meta_backup_add(struct meta_backup *b, struct meta_backup *more)
{
    while (b->next != NULL) {
        b = b->next;
    }
    b->next = more;
}

static uint64_t one_bytes(const struct meta_backup_info *i)
{
    return META_BACKUP_HEAD + body_bytes(i) + META_BACKUP_TAIL;
}

uint64_t meta_backup_bytes(const struct meta_backup *b)
{
    uint64_t bytes = 0;

    for (; b != NULL; b = b->next) {
        bytes += one_bytes(&b->info);
    }
    return bytes;
}

const struct meta_backup_info *meta_backup_info(const struct meta_backup *b)
{
    return &b->info;
}

void meta_backup_mark(const struct meta_backup *b, struct meta_backup_mark *out)
{
    *out = (struct meta_backup_mark){.made_ms = b->info.made_ms};
    for (unsigned i = 0; b != NULL; b = b->next) {
        out->entries[i++] = b->info.applied;
    }
}

static int read_one(struct meta_backup *b, void *p, size_t size, size_t *n,
                    struct err *err)
{
    uint64_t end = META_BACKUP_HEAD + body_bytes(&b->info);
    const uint8_t *from = NULL;
    uint64_t left;

    if (b->at < META_BACKUP_HEAD) {
        from = b->head + b->at;
        left = META_BACKUP_HEAD - b->at;
    } else if (b->at < end) {
        left = end - b->at;
    } else {
        from = b->tail + (b->at - end);
        left = one_bytes(&b->info) - b->at;
    }
    size = left < size ? (size_t)left : size;
    if (from != NULL && size > 0) {
        memcpy(p, from, size);
    } else if (size > 0) {
        int rc = b->sealing != NULL ? read_sealed(b, p, size, &size, err)
                                    : read_database(b, p, size, err);
        if (rc != 0) {
            return rc;
        }
    }
    if (b->at < end) {
        digest_update(&b->digest, p, size);
    }
    b->at += size;
    if (b->at == end) {
        encode_tail(&b->digest, b->tail);
    }
    *n = size;
    return 0;
}

int meta_backup_read(struct meta_backup *b, void *p, size_t size, size_t *n,
                     struct err *err)
{
    int rc = read_one(b->reading, p, size, n, err);

    while (rc == 0 && *n == 0 && b->reading->next != NULL) {
        b->reading = b->reading->next;
        rc = read_one(b->reading, p, size, n, err);
    }
    return rc;
}

void meta_backup_free(struct meta_backup *b)
{
    if (b == NULL) {
        return;
    }
    meta_backup_free(b->next);
    page_file_close(&b->copy);
    digest_free(&b->digest);
    chunk_writer_free(b->sealing);
    if (b->plain != NULL) {
        mem_wipe(b->plain, CHUNK);
    }
    free(b->plain);
    free(b->sealed);
    free(b);
}

static int write_all(int fd, const uint8_t *p, size_t n, const char *path,
                     struct err *err)
{
    return fs_write_all(fd, p, n) == 0 ? 0 : err_errno(err, "%s: write", path);
}

/* A new file; *@fd. */
static int create(const char *path, int *fd, struct err *err)
{
    *fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (*fd < 0 && errno == EEXIST) {
        return err_set(err, ERR_EXISTS, "%s: already exists", path);
    }
    return *fd >= 0 ? 0 : err_errno(err, "%s: open", path);
}

static int write_file(struct meta_backup *b, const char *path, struct err *err)
{
    uint8_t *piece;
    size_t n = 1;
    int fd;
    int rc = create(path, &fd, err);

    if (rc != 0) {
        return rc;
    }
    piece = mem_alloc(PIECE_BYTES);
    while (rc == 0 && n > 0) {
        rc = meta_backup_read(b, piece, PIECE_BYTES, &n, err);
        if (rc == 0) {
            rc = write_all(fd, piece, n, path, err);
        }
    }
    if (rc == 0 && fsync(fd) != 0) {
        rc = err_errno(err, "%s: fsync", path);
    }
    close(fd);
    free(piece);
    if (rc != 0) {
        unlink(path);
    }
    return rc;
}

int meta_backup_name(const char *part, const char *path, struct err *err)
{
    const char *slash = strrchr(path, '/');
    char *dir = slash == NULL   ? mem_strdup(".")
                : slash == path ? mem_strdup("/")
                                : mem_strndup(path, (size_t)(slash - path));
    int rc = 0;

    /* Not over one that came meanwhile. */
    if (link(part, path) != 0) {
        bool no_links = errno == EPERM || errno == ENOTSUP;
        rc = errno == EEXIST
                 ? err_set(err, ERR_EXISTS, "%s: already exists", path)
                 : err_errno(err, "%s: link", path);
        if (no_links) {
            rc = rename(part, path) == 0 ? 0 : err_errno(err, "%s", path);
        }
    }
    unlink(part);
    if (rc == 0) {
        rc = fs_sync_dir(dir, err);
    }
    free(dir);
    return rc;
}

int meta_backup_save(struct meta_backup *b, const char *path, struct err *err)
{
    char *part = mem_printf("%s.part", path);
    int rc = 0;

    if (access(path, F_OK) == 0) {
        rc = err_set(err, ERR_EXISTS, "%s: already exists", path);
    }
    if (rc == 0) {
        unlink(part); /* of one that was cut off */
        rc = write_file(b, part, err);
    }
    if (rc == 0) {
        rc = meta_backup_check(part, NULL, err);
        rc = rc == 0 ? meta_backup_name(part, path, err) : rc;
    }
    free(part);
    return rc;
}

/* ---- taking ---- */

static int decode_head(const uint8_t *p, uint64_t at, const char *path,
                       bool any_format, struct meta_backup_info *out,
                       struct err *err)
{
    uint32_t version = load_u32(p + 8);

    if (memcmp(p, HEAD_MAGIC, MAGIC_SIZE) != 0) {
        return err_set(err, ERR_CORRUPT, "%s: is not a catalogue backup", path);
    }
    if (load_u32(p + META_BACKUP_HEAD - 4) !=
        crc32c(0, p, META_BACKUP_HEAD - 4)) {
        return err_set(err, ERR_CORRUPT,
                       "%s: offset %llu: its header is damaged", path,
                       (unsigned long long)at);
    }
    *out = (struct meta_backup_info){.format = load_u32(p + 12),
                                     .applied = load_u64(p + 32),
                                     .era = load_u64(p + 40),
                                     .made_ms = load_u64(p + 48),
                                     .size_bytes = load_u64(p + 56),
                                     .server = load_u32(p + 64)};
    memcpy(out->cluster, p + 16, sizeof out->cluster);
    out->sealed = version == META_BACKUP_SEALED;
    memcpy(out->mark, p + 68, sizeof out->mark);
    memcpy(out->salt, p + 76, sizeof out->salt);
    out->partition = load_u16(p + 108);
    out->partitions = load_u16(p + 110);
    if ((version != META_BACKUP_PLAIN && !out->sealed) ||
        (out->format > DB_FORMAT && !any_format)) {
        return err_set(err, ERR_VERSION,
                       "%s: was written by a newer Godwit (version %u, format "
                       "%u); this program reads up to version %d, format %d",
                       path, version, out->format, META_BACKUP_SEALED,
                       DB_FORMAT);
    }
    return 0;
}

static int read_all(int fd, void *p, size_t n, uint64_t at, const char *path,
                    struct err *err)
{
    while (n > 0) {
        ssize_t got = pread(fd, p, n, (off_t)at);
        if (got < 0) {
            return err_errno(err, "%s: offset %llu: read", path,
                             (unsigned long long)at);
        }
        if (got == 0) {
            return err_set(err, ERR_CORRUPT, "%s: is truncated at byte %llu",
                           path, (unsigned long long)at);
        }
        p = (uint8_t *)p + got;
        n -= (size_t)got;
        at += (uint64_t)got;
    }
    return 0;
}

/* What a file of @bytes has of one partition, from offset @at on. */
struct part {
    uint64_t at, bytes;
    bool any_format; /* the database will not be opened */
    uint8_t head[META_BACKUP_HEAD];
    struct meta_backup_info info;
};

static int read_head(int fd, const char *path, struct part *p, struct err *err)
{
    uint64_t end;
    int rc = read_all(fd, p->head, META_BACKUP_HEAD, p->at, path, err);

    if (rc == 0) {
        rc = decode_head(p->head, p->at, path, p->any_format, &p->info, err);
    }
    if (rc != 0) {
        return rc;
    }
    end = p->at + one_bytes(&p->info);
    if (p->info.partition + 1 < p->info.partitions ? end > p->bytes
                                                   : end != p->bytes) {
        return err_set(
            err, ERR_CORRUPT,
            "%s: is truncated or padded: it has %llu bytes instead of %llu",
            path, (unsigned long long)p->bytes, (unsigned long long)end);
    }
    return 0;
}

static int find_part(int fd, const char *path, unsigned partition,
                     struct part *p, struct err *err)
{
    struct stat st;

    if (fd < 0 || fstat(fd, &st) != 0) {
        return err_errno(err, "%s: open", path);
    }
    p->bytes = (uint64_t)st.st_size;
    for (unsigned i = 0;; i++) {
        int rc = read_head(fd, path, p, err);
        if (rc == 0 && p->info.partition != i) {
            rc = err_set(err, ERR_CORRUPT,
                         "%s: has partition %u where partition %u was expected",
                         path, p->info.partition, i);
        }
        if (rc != 0 || i == partition) {
            return rc;
        }
        if (i + 1 >= p->info.partitions) {
            return err_set(err, ERR_MISMATCH, "%s: has no partition %u", path,
                           partition);
        }
        p->at += one_bytes(&p->info);
    }
}

/* Where the database goes, opened if it was sealed. */
struct target {
    int fd; /* -1: nowhere */
    const char *path;
    struct chunk_reader *opening; /* or NULL */
    uint8_t *plain;
};

static int target_key(struct target *t, const struct meta_backup_info *info,
                      const struct root_keys *roots, const char *path,
                      struct err *err)
{
    char hex[2 * ROOT_MARK + 1];
    uint8_t mark[ROOT_MARK];
    struct chunk_key key;

    for (size_t i = 0; roots != NULL && i < roots->count; i++) {
        root_key_mark(roots->key[i], mark);
        if (memcmp(mark, info->mark, sizeof mark) == 0) {
            make_key(info, roots->key[i], &key);
            t->opening = chunk_reader_new();
            chunk_reader_init(t->opening, &key);
            mem_wipe(&key, sizeof key);
            t->plain = mem_alloc(CHUNK_OPEN_UPDATE_MAX(PIECE_BYTES));
            return 0;
        }
    }
    return err_set(err, ERR_DENIED,
                   "%s: is encrypted with the root key %s, which this server "
                   "does not have; pass that key with --master-key",
                   path, text_hex(info->mark, sizeof info->mark, hex));
}

/* @p NULL: that was all. */
static int target_write(struct target *t, const uint8_t *p, size_t n,
                        struct err *err)
{
    int rc = 0;

    if (t->fd < 0) {
        return 0;
    }
    if (t->opening != NULL) {
        rc = p != NULL
                 ? chunk_reader_update(t->opening, p, n, t->plain, &n, err)
                 : chunk_reader_final(t->opening, t->plain, &n, err);
        p = t->plain;
    }
    return rc == 0 && p != NULL ? write_all(t->fd, p, n, t->path, err) : rc;
}

/* The database through the digest, and to where it goes; then the trailer. */
static int pass(int fd, const char *path, const struct part *p,
                struct target *to, struct err *err)
{
    uint64_t from = p->at + META_BACKUP_HEAD;
    uint8_t *piece = mem_alloc(PIECE_BYTES);
    uint8_t want[META_BACKUP_TAIL], got[META_BACKUP_TAIL];
    uint64_t at = 0, size = body_bytes(&p->info);
    struct digest d;
    int rc = 0;

    digest_init(&d, DIGEST_SHA256);
    digest_update(&d, p->head, META_BACKUP_HEAD);
    while (at < size && rc == 0) {
        size_t n = size - at < PIECE_BYTES ? (size_t)(size - at) : PIECE_BYTES;
        rc = read_all(fd, piece, n, from + at, path, err);
        stage_count(n);
        digest_update(&d, piece, n);
        if (rc == 0) {
            rc = target_write(to, piece, n, err);
        }
        at += n;
    }
    encode_tail(&d, want);
    free(piece);
    if (rc == 0) {
        rc = target_write(to, NULL, 0, err);
    }
    if (rc == 0) {
        rc = read_all(fd, got, sizeof got, from + at, path, err);
    }
    if (rc == ERR_MISMATCH || (rc == 0 && memcmp(want, got, sizeof got) != 0)) {
        rc = err_set(err, ERR_CORRUPT,
                     "%s: is damaged: its SHA-256 does not match", path);
    }
    return rc;
}

static int check_parts(const char *path, bool any_format,
                       struct meta_backup_info *out, struct copy_reach *others,
                       struct err *err)
{
    struct meta_backup_info first = {.partitions = 0};
    struct target nowhere = {.fd = -1};
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    int rc = 0;

    for (unsigned i = 0; rc == 0 && (i == 0 || i < first.partitions); i++) {
        struct part p = {.any_format = any_format};
        rc = find_part(fd, path, i, &p, err);
        if (rc == 0) {
            rc = pass(fd, path, &p, &nowhere, err);
        }
        if (i == 0) {
            first = p.info;
        } else if (others != NULL && i < META_PARTITIONS_MAX) {
            others[i - 1] = (struct copy_reach){p.info.era, 0, p.info.applied};
        }
    }
    if (fd >= 0) {
        close(fd);
    }
    if (rc == 0 && out != NULL) {
        *out = first;
    }
    return rc;
}

int meta_backup_check(const char *path, struct meta_backup_info *out,
                      struct err *err)
{
    return check_parts(path, false, out, NULL, err);
}

int meta_backup_check_reach(const char *path, struct meta_backup_info *out,
                            struct copy_reach *others, struct err *err)
{
    return check_parts(path, false, out, others, err);
}

int meta_backup_check_bytes(const char *path, struct meta_backup_info *out,
                            struct err *err)
{
    return check_parts(path, true, out, NULL, err);
}

int meta_backup_extract(const char *path, unsigned partition,
                        const char *db_path, const struct root_keys *roots,
                        struct meta_backup_info *out, struct err *err)
{
    uint64_t applied = 0, era = 0;
    struct target to = {.fd = -1, .path = db_path};
    struct part p = {.at = 0};
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    int rc = find_part(fd, path, partition, &p, err);

    if (rc == 0 && p.info.sealed) {
        rc = target_key(&to, &p.info, roots, path, err);
    }
    if (rc == 0) {
        rc = create(db_path, &to.fd, err);
    }
    if (rc == 0) {
        db_files_remove_beside(db_path);
    }
    if (rc == 0) {
        rc = pass(fd, path, &p, &to, err);
    }
    if (rc == 0 && fsync(to.fd) != 0) {
        rc = err_errno(err, "%s: fsync", db_path);
    }
    chunk_reader_free(to.opening);
    free(to.plain);
    if (fd >= 0) {
        close(fd);
    }
    if (to.fd >= 0) {
        close(to.fd);
    }
    if (rc == 0) {
        rc = look_at(db_path, &applied, &era, err);
    }
    if (rc == 0 && (applied != p.info.applied || era != p.info.era)) {
        rc = err_set(err, ERR_CORRUPT,
                     "%s: its database does not match its header", path);
    }
    if (rc != 0 && to.fd >= 0) {
        db_files_remove(db_path);
    }
    if (rc == 0 || rc == ERR_DENIED) {
        *out = p.info;
    }
    return rc;
}
