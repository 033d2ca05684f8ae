#include "meta/restore/replay.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "meta/apply/meta_apply.h"
#include "meta/db/meta_vfs.h"
#include "meta/raft/raft_entry.h"
#include "meta/raft/raft_log.h"
#include "meta/raft/raft_snapshot.h"
#include "meta/restore/cutoff.h"
#include "meta/restore/source.h"

#define BATCH_BYTES (4u << 20)

struct replay {
    struct meta_apply *apply;
    bool commits;
    uint64_t entries;
    size_t bytes;
    uint64_t as_of_ms, until_ms;
    uint64_t last; /* entries up to this one count, whenever they were logged */
    bool ended;    /* an entry was later than @until_ms */
    uint64_t latest_ms; /* of that entry and those after it */
    bool repeated;
};

/* Without a checkpoint, the WAL would keep a page for nearly every command. One
 * that fails leaves the WAL as it is, for the next one and meta_db_finish. */
static int commit_batch(struct meta_apply *apply, struct err *err)
{
    int rc = meta_apply_commit(apply, err);

    if (rc != 0) {
        return rc;
    }
    meta_vfs_copy_wal(apply->db->sqlite);
    return meta_apply_begin(apply, err);
}

static int replay_entry(void *arg, const struct raft_log_entry *e,
                        struct err *err)
{
    struct replay *r = arg;
    int rc = 0;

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
    if (rc == 0 && r->commits && r->bytes > BATCH_BYTES) {
        r->bytes = 0;
        rc = commit_batch(r->apply, err);
    }
    return rc;
}

static int find_last(void *cutoff, const struct raft_log_entry *e,
                     uint64_t logged_ms, struct err *err)
{
    struct cutoff *c = cutoff;
    struct entry_dates dates = {.proposed_ms = 0};

    (void)err;
    if (logged_ms > c->until_ms) { /* the others need not be decoded */
        dates = cutoff_dates_of(e);
    }
    return cutoff_add(c, e->index, logged_ms, dates) ? 0 : ERR_CLOSED;
}

/* A clock that starts in the past and is then corrected jumps over the moment,
 * which so keeps its one meaning. */
static int see_undone(struct replay *r, uint64_t logged_ms)
{
    r->ended = true;
    r->latest_ms = larger_u64(r->latest_ms, logged_ms);
    r->repeated = r->latest_ms > logged_ms + REPLAY_SLACK_MS &&
                  logged_ms <= r->until_ms &&
                  logged_ms + REPLAY_UNTOLD_MS > r->until_ms;
    return r->repeated ? ERR_CLOSED : 0;
}

static int replay_dated(void *arg, const struct raft_log_entry *e,
                        uint64_t logged_ms, struct err *err)
{
    struct replay *r = arg;

    if (r->ended || (logged_ms > r->until_ms && e->index > r->last)) {
        return see_undone(r, logged_ms);
    }
    logged_ms = logged_ms < r->until_ms ? logged_ms : r->until_ms;
    r->as_of_ms = logged_ms > r->as_of_ms ? logged_ms : r->as_of_ms;
    return replay_entry(r, e, err);
}

int replay_source(struct meta_apply *apply, const struct meta_source *source,
                  uint64_t until_ms, uint64_t *entries, uint64_t *as_of_ms,
                  enum replay_end *end, struct err *err)
{
    struct replay r = {.apply = apply,
                       .commits = true,
                       .as_of_ms = *as_of_ms,
                       .until_ms = until_ms};
    struct cutoff cutoff = {.until_ms = until_ms};
    uint64_t after = apply->state.applied;
    int rc = 0;

    if (source->may_lag && until_ms != UINT64_MAX) {
        rc = source->entries(source->arg, apply->partition, after, find_last,
                             &cutoff, err);
    }
    if (rc != 0 && rc != ERR_CLOSED) {
        return rc;
    }
    r.last = cutoff.last;
    rc = source->entries(source->arg, apply->partition, after, replay_dated, &r,
                         err);
    *entries += r.entries;
    *as_of_ms = r.as_of_ms;
    if (!r.ended) {
        *end = REPLAY_EXHAUSTED;
        return rc;
    }
    if (r.repeated) {
        *end = REPLAY_REPEATED;
        return 0;
    }
    *end = cutoff_is_unsure(&cutoff) ? REPLAY_UNSURE : REPLAY_PASSED;
    return 0;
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

/* The log can be opened on a read-only disk, so it is told that it is on one.
 */
static int refuse_path(void *data, const char *path)
{
    (void)data;
    (void)path;
    errno = EROFS;
    return -1;
}

static int refuse_open(void *data, const char *path, int flags)
{
    return (flags & O_ACCMODE) == O_RDONLY
               ? raft_log_files_posix.open(data, path, flags)
               : refuse_path(data, path);
}

static int refuse_rename(void *data, const char *from, const char *to)
{
    (void)to;
    return refuse_path(data, from);
}

int replay_read_log(const char *dir, uint64_t after, raft_log_entry_fn fn,
                    void *arg, struct err *err)
{
    struct raft_log_files files = raft_log_files_posix;
    struct raft_log_options o = {.dir = dir, .files = &files, .after = after};
    struct raft_log *log = NULL;
    int rc;

    files.open = refuse_open;
    files.rename = refuse_rename;
    files.unlink = refuse_path;
    rc = raft_log_open(&o, fn, arg, &log, err);
    raft_log_close(rc == 0 ? log : NULL);
    return rc == ERR_READ_ONLY ? 0
                               : rc; /* there is no log, and none was made */
}

int replay_scan_log(const char *dir, raft_log_entry_fn fn, void *arg,
                    struct err *err)
{
    uint64_t after;
    int rc = snapshot_index(dir, &after, err);

    return rc == 0 ? replay_read_log(dir, after, fn, arg, err) : rc;
}

int replay_log(struct meta_apply *apply, const char *dir, bool commits,
               uint64_t *entries, struct err *err)
{
    struct replay r = {.apply = apply, .commits = commits};
    uint64_t after;
    int rc = snapshot_index(dir, &after, err);

    if (rc == 0 && after > apply->state.applied) {
        rc = err_set(err, ERR_CORRUPT,
                     "%s: the log begins after entry %llu, but the database "
                     "ends with entry %llu",
                     dir, (unsigned long long)after,
                     (unsigned long long)apply->state.applied);
    }
    rc = rc == 0 ? replay_read_log(dir, after, replay_entry, &r, err) : rc;
    *entries += r.entries;
    return rc;
}
