#include "meta/meta_rebuild.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/fs.h"
#include "base/mem.h"
#include "base/wire.h"
#include "meta/apply/meta_apply.h"
#include "meta/command/command.h"
#include "meta/db/db_files.h"
#include "meta/db/meta_db.h"
#include "meta/db/meta_era.h"
#include "meta/meta_groups.h"
#include "meta/raft/raft_entry.h"
#include "meta/raft/raft_log.h"
#include "meta/raft/raft_snapshot.h"

#define DB_FILE "catalogue.db"
#define SNAPSHOT_FILE "snapshot"
#define TERM 1 /* of a new era, so it may begin again */
#define BATCH_BYTES (4u << 20)

/* ---- the log on top of a database ---- */

struct replay {
    struct meta_apply *apply;
    uint64_t entries, last;
    size_t bytes;
};

static int replay_entry(void *arg, const struct raft_log_entry *e,
                        struct err *err)
{
    struct replay *r = arg;
    int rc = 0;

    r->last = e->index;
    if (e->index <= r->apply->state.applied) {
        return 0;
    }
    if (e->type == RAFT_ENTRY_COMMAND) {
        rc = meta_apply_entry(r->apply, e->index, e->data, e->len, NULL, err);
        r->entries++;
    } else {
        meta_apply_empty(r->apply, e->index);
    }
    r->bytes += e->len;
    if (rc == 0 && r->bytes > BATCH_BYTES) {
        r->bytes = 0;
        rc = meta_apply_commit(r->apply, err);
        if (rc == 0) {
            rc = meta_apply_begin(r->apply, err);
        }
    }
    return rc;
}

static int snapshot_index(const char *dir, uint64_t *out, struct err *err)
{
    char *path = mem_printf("%s/" SNAPSHOT_FILE, dir);
    struct raft_base b;
    int rc = raft_snapshot_read(path, &b, err);

    *out = b.index;
    raft_base_close(&b);
    free(path);
    return rc;
}

/* Close @db, with which @rc came about. */
static int finish(struct meta_db *db, int rc, struct err *err)
{
    if (rc == 0) {
        return meta_db_finish(db, err);
    }
    meta_db_close(db);
    return rc;
}

/* Bring the database at @path up to the end of the log in @dir. */
static int replay(const char *path, const char *dir, unsigned partition,
                  uint64_t *entries, struct err *err)
{
    struct meta_db db;
    struct meta_apply apply;
    struct replay r = {.apply = &apply};
    struct raft_log_options o = {.dir = dir};
    struct raft_log *log = NULL;
    int rc = meta_db_open(&db, path, META_DB_WRITER, err);

    if (rc != 0) {
        return rc;
    }
    rc = meta_apply_init(&apply, &db, err);
    apply.partition = partition;
    if (rc == 0) {
        rc = meta_apply_begin(&apply, err);
    }
    if (rc == 0) {
        /* As the server opens it: no entry is let go of. */
        rc = snapshot_index(dir, &o.after, err);
    }
    if (rc == 0) {
        rc = raft_log_open(&o, replay_entry, &r, &log, err);
        raft_log_close(rc == 0 ? log : NULL);
    }
    if (rc == 0) {
        rc = meta_apply_commit(&apply, err);
    }
    *entries += r.entries;
    return finish(&db, rc, err);
}

/* ---- the new folder ---- */

static bool has_registry(struct meta_db *db)
{
    bool has = sqlite3_step(meta_db_stmt(db, STMT_CLUSTER_GET)) == SQLITE_ROW;

    meta_db_done(db, STMT_CLUSTER_GET);
    return has;
}

/* The first partition may be of before what a shadow was told last: let the
 * next revision count, whichever it is (apply_partition.c). */
static int forget_revision(struct meta_db *db, struct err *err)
{
    sqlite3_stmt *s = meta_db_stmt(db, STMT_CONFIG_REMOVE);
    int rc;

    bind_u64(s, 1, 0);
    bind_u64(s, 2, 0);
    rc =
        sqlite3_step(s) == SQLITE_DONE ? 0 : meta_db_error(db, "revision", err);
    meta_db_done(db, STMT_CONFIG_REMOVE);
    return rc;
}

/* The database becomes one of a new era; the first one knows its server. */
static int prepare_database(struct meta_rebuild *r, unsigned partition,
                            const char *path, char **address, struct err *err)
{
    struct meta_db db;
    struct meta_apply apply;
    uint64_t era = 0, now = clock_real_ms();
    int rc = meta_db_open(&db, path, META_DB_WRITER, err);

    if (rc != 0) {
        return rc;
    }
    rc = meta_apply_init(&apply, &db, err);
    if (rc == 0 && r->member && partition == 0) {
        sqlite3_stmt *s = meta_db_stmt(&db, STMT_SERVER_GET);
        bind_u64(s, 1, r->server);
        if (sqlite3_step(s) == SQLITE_ROW &&
            column_u64(s, 7) != META_SERVER_REMOVED) {
            *address = mem_strdup((const char *)sqlite3_column_text(s, 2));
        } else {
            rc = err_set(err, ERR_PRECONDITION,
                         "server %u is not a cluster member according to this "
                         "catalogue: run the command on a member",
                         r->server);
        }
        meta_db_done(&db, STMT_SERVER_GET);
    }
    if (rc == 0 && !r->member && has_registry(&db)) {
        rc = err_set(err, ERR_PRECONDITION,
                     "this catalogue belongs to a cluster: restore it in the "
                     "data folder of one of that cluster's servers");
    }
    if (rc == 0 && (rc = meta_apply_begin(&apply, err)) == 0) {
        /* A snapshot is never of index 0. */
        meta_apply_empty(&apply, apply.state.applied + 1);
        rc = partition > 0 ? forget_revision(&db, err) : 0;
        rc = rc == 0 ? meta_apply_commit(&apply, err) : rc;
        r->applied = apply.state.applied;
    }
    if (rc == 0) {
        rc = meta_era_get(db.sqlite, &era, err);
    }
    if (rc == 0) {
        rc = meta_era_set(db.sqlite, now > era ? now : era + 1, err);
    }
    return finish(&db, rc, err); /* the WAL goes into the file */
}

static int write_snapshot(const struct meta_rebuild *r, const char *dir,
                          const char *address, struct err *err)
{
    char *path = mem_printf("%s/" SNAPSHOT_FILE, dir);
    struct raft_base b = {
        .index = r->applied, .term = TERM, .servers_index = r->applied};
    struct buf file = {0};
    int rc;

    store_u64(b.data, META_FORMAT);
    store_u64(b.data + 8, r->applied);
    raft_servers_add(&b.servers, r->server, address, RAFT_VOTER);
    raft_snapshot_encode(&b, &file);
    rc = fs_write(path, file.data, file.len, 0600, err);
    raft_base_close(&b);
    buf_free(&file);
    free(path);
    return rc;
}

static int no_entry(void *arg, const struct raft_log_entry *e, struct err *err)
{
    (void)arg;
    (void)e;
    return err_set(err, ERR_CORRUPT,
                   "the newly created Raft log is unexpectedly not empty");
}

/* An empty log that goes on after the snapshot, in its term. */
static int write_log(const struct meta_rebuild *r, const char *dir,
                     struct err *err)
{
    struct raft_log_options o = {.dir = dir};
    struct raft_vote vote = {.term = TERM};
    struct raft_log *log;
    int rc = raft_log_open(&o, no_entry, NULL, &log, err);

    if (rc == 0) {
        rc = raft_log_cut(log, r->applied, err);
        if (rc == 0) {
            rc = raft_vote_store(log, &vote, err);
        }
        raft_log_close(log);
    }
    return rc;
}

/* ---- folders ---- */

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

static int sync_parent(const char *dir, struct err *err)
{
    char *parent = mem_printf("%s/..", dir);
    int rc = fs_sync_dir(parent, err);

    free(parent);
    return rc;
}

/* @from becomes @dir's .aside-N. */
static int set_aside(const char *from, const char *dir, char **aside,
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

int meta_set_aside(const char *dir, char **aside, struct err *err)
{
    return set_aside(dir, dir, aside, err);
}

int meta_find_aside(const char *dir, char **aside, struct err *err)
{
    const char *slash = strrchr(dir, '/');
    int above = slash != NULL ? (int)(slash + 1 - dir) : 0;
    char *parent = mem_printf("%.*s.", above, dir);
    char *start = mem_printf("%s.", dir + above);
    DIR *d = opendir(parent);
    int rc = d != NULL ? 0 : err_errno(err, "%s: opendir", parent);

    *aside = NULL;
    while (rc == 0 && *aside == NULL) {
        struct dirent *e;
        errno = 0;
        e = readdir(d);
        if (e == NULL) {
            rc = errno != 0 ? err_errno(err, "%s: readdir", parent) : 0;
            break;
        }
        if (strncmp(e->d_name, start, strlen(start)) == 0) {
            *aside = mem_printf("%.*s%s", above, dir, e->d_name);
        }
    }
    if (d != NULL) {
        closedir(d);
    }
    free(start);
    free(parent);
    return rc;
}

/* What a cut off run left stays, under another name. */
static int make_folder(const char *made, const char *dir, struct err *err)
{
    char *aside = NULL;
    int rc = 0;

    if (access(made, F_OK) == 0) {
        rc = set_aside(made, dir, &aside, err);
        free(aside);
    }
    return rc == 0 ? fs_mkdirs(made, err) : rc;
}

/* @made takes the place of @dir at once: no power cut leaves neither. */
static int exchange(const char *made, const char *dir, char **aside,
                    struct err *err)
{
    if (access(dir, F_OK) != 0) {
        if (rename(made, dir) != 0) {
            return err_errno(err, "%s: rename", made);
        }
        return sync_parent(dir, err);
    }
    if (fs_exchange(made, dir) == 0) {
        return set_aside(made, dir, aside, err);
    }
    if (errno != EINVAL && errno != ENOSYS) {
        return err_errno(err, "%s: rename", made);
    }
    /* A file system that cannot. */
    char *to = aside_name(dir);
    int rc = 0;
    if (rename(dir, to) != 0 || rename(made, dir) != 0) {
        rc = err_errno(err, "%s: rename", dir);
    }
    *aside = to;
    return rc == 0 ? sync_parent(dir, err) : rc;
}

/* ---- all of it ---- */

static int fill_from_backup(struct meta_rebuild *r, unsigned partition,
                            const char *path, struct err *err)
{
    struct meta_backup_info info;
    int rc =
        meta_backup_extract(r->from, partition, path, r->roots, &info, err);
    unsigned has;

    if (rc != 0 && rc != ERR_DENIED) {
        return rc;
    }
    has = info.partitions > 1 ? info.partitions : 1;
    if (memcmp(info.cluster, r->cluster, sizeof info.cluster) != 0) {
        return err_set(
            err, ERR_MISMATCH,
            "%s: belongs to a different cluster than this data folder",
            r->from);
    }
    if (r->partitions != 0 && r->partitions != has) {
        return err_set(err, ERR_MISMATCH,
                       "%s: has %u partitions, but this folder has %u", r->from,
                       has, r->partitions);
    }
    r->partitions = has;
    r->made_ms = info.made_ms;
    return rc;
}

static int fill_from_own(struct meta_rebuild *r, unsigned partition,
                         const char *path, struct err *err)
{
    char *dir = meta_partition_dir(r->dir, partition);
    char *db = mem_printf("%s/" DB_FILE, dir);
    int rc = 0;

    if (access(db, F_OK) != 0) {
        rc = err_set(err, ERR_NOT_FOUND, "%s: there is no catalogue", dir);
    }
    if (rc == 0) {
        rc = db_files_rewrite_wal(db, err);
    }
    if (rc == 0) {
        rc = meta_backup_copy(db, path, NULL, err);
    }
    if (rc == 0) {
        rc = replay(path, dir, partition, &r->log_unread, err);
    }
    free(db);
    free(dir);
    return rc;
}

/* *@address: of the server, as the first partition has it. */
static int build_one(struct meta_rebuild *r, unsigned partition,
                     const char *dir, char **address, struct err *err)
{
    char *path = mem_printf("%s/" DB_FILE, dir);
    int rc = r->from != NULL ? fill_from_backup(r, partition, path, err)
                             : fill_from_own(r, partition, path, err);

    if (rc == 0) {
        rc = prepare_database(r, partition, path, address, err);
    }
    if (rc == 0) {
        rc = db_files_sync(path, err);
    }
    if (rc == 0) {
        rc = write_snapshot(r, dir, *address != NULL ? *address : "self", err);
    }
    if (rc == 0) {
        rc = write_log(r, dir, err);
    }
    if (rc == 0) {
        rc = fs_sync_dir(dir, err);
    }
    free(path);
    return rc;
}

static int build(struct meta_rebuild *r, const char *made, struct err *err)
{
    char *address = NULL;
    uint64_t applied = 0;
    int rc = 0;

    for (unsigned i = 0; rc == 0 && (i == 0 || i < r->partitions); i++) {
        char *dir = meta_partition_dir(made, i);
        rc = fs_mkdirs(dir, err);
        if (rc == 0) {
            rc = build_one(r, i, dir, &address, err);
        }
        applied = i == 0 ? r->applied : applied;
        free(dir);
    }
    r->applied = applied;
    if (rc == 0) {
        rc = fs_sync_dir(made, err);
    }
    free(address);
    return rc;
}

/* A folder of our own making that did not come to be a catalogue. */
static void remove_one(const char *dir)
{
    char *db = mem_printf("%s/" DB_FILE, dir);
    char *snapshot = mem_printf("%s/" SNAPSHOT_FILE, dir);

    db_files_remove(db);
    unlink(snapshot);
    free(snapshot);
    free(db);
    rmdir(dir); /* with a log in it stays; the next run sets it aside */
}

static void remove_made(const char *made, unsigned partitions)
{
    for (unsigned i = partitions > 0 ? partitions : 1; i-- > 0;) {
        char *dir = meta_partition_dir(made, i);
        remove_one(dir);
        free(dir);
    }
}

int meta_rebuild(struct meta_rebuild *r, struct err *err)
{
    char *db = mem_printf("%s/" DB_FILE, r->dir);
    char *made = mem_printf("%s.new", r->dir);
    int rc = 0;

    r->aside = NULL;
    r->log_unread = 0;
    if (!r->replace && access(db, F_OK) == 0) {
        rc = err_set(err, ERR_EXISTS, "%s: already has a catalogue", r->dir);
    }
    if (rc == 0) {
        rc = make_folder(made, r->dir, err);
    }
    if (rc == 0) {
        rc = build(r, made, err);
        if (rc != 0) {
            remove_made(made, r->partitions);
        }
    }
    if (rc == 0) {
        rc = exchange(made, r->dir, &r->aside, err);
    }
    free(made);
    free(db);
    return rc;
}

static int backup_one(const char *dir, const struct meta_backup_info *who,
                      bool log, const uint8_t *root, struct meta_backup **out,
                      struct err *err)
{
    char *db = mem_printf("%s/" DB_FILE, dir);
    char *full = mem_printf("%s/backup.db", dir);
    char *temp = mem_printf("%s/backup.out", dir);
    struct meta_db in;
    uint64_t entries = 0;
    int rc = 0;

    if (access(db, F_OK) != 0) {
        rc = err_set(err, ERR_NOT_FOUND, "%s: there is no catalogue", dir);
    }
    if (rc == 0) {
        rc = db_files_rewrite_wal(db, err);
    }
    if (rc == 0 && log) {
        rc = meta_backup_copy(db, full, NULL, err);
    }
    if (rc == 0 && log) {
        rc = replay(full, dir, who->partition, &entries, err);
    }
    if (rc == 0) {
        rc = meta_db_open(&in, log ? full : db, META_DB_READER, err);
    }
    if (rc == 0) {
        rc = meta_backup_open(&in, temp, who, root, NULL, out, err);
        meta_db_close(&in);
    }
    db_files_remove(full);
    free(temp);
    free(full);
    free(db);
    return rc;
}

int meta_rebuild_backup(const char *dir, const struct meta_backup_info *who,
                        unsigned partitions, bool log, const uint8_t *root,
                        struct meta_backup **out, struct err *err)
{
    struct meta_backup *first = NULL, *b = NULL;
    struct meta_backup_info info = *who;
    int rc = 0;

    info.partitions = partitions > 1 ? (uint16_t)partitions : 0;
    for (unsigned i = 0; rc == 0 && (i == 0 || i < partitions); i++) {
        char *one = meta_partition_dir(dir, i);
        info.partition = (uint16_t)i;
        rc = backup_one(one, &info, log, root, &b, err);
        if (rc == 0 && first != NULL) {
            meta_backup_add(first, b);
        } else if (rc == 0) {
            first = b;
        }
        free(one);
    }
    if (rc != 0) {
        meta_backup_free(first);
        return rc;
    }
    *out = first;
    return 0;
}
