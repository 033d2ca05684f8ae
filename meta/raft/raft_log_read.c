#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/mem.h"
#include "meta/raft/raft_log_format.h"
#include "meta/raft/raft_log_internal.h"

#define NAME_DIGITS 16

static bool parse_name(const char *name, const char *prefix, uint64_t *out)
{
    size_t skip = strlen(prefix);
    char *end;

    if (strncmp(name, prefix, skip) != 0 ||
        strlen(name + skip) != NAME_DIGITS) {
        return false;
    }
    *out = strtoull(name + skip, &end, 16);
    return *end == '\0';
}

static int by_sequence(const void *a, const void *b)
{
    const struct raft_log_segment *x = a;
    const struct raft_log_segment *y = b;

    return x->sequence < y->sequence ? -1 : x->sequence > y->sequence;
}

static void found_spare(struct raft_log *l, uint64_t id)
{
    char path[RAFT_LOG_PATH_MAX];
    struct stat st;

    if (id >= l->spare_next) {
        l->spare_next = id + 1;
    }
    raft_log_spare_path(l, id, path);
    if (l->spare_count < RAFT_LOG_SPARES_MAX && stat(path, &st) == 0 &&
        (uint64_t)st.st_size == l->segment_bytes) {
        l->spares[l->spare_count++] = id;
    } else {
        l->files->unlink(l->files->data, path);
    }
}

/* A segment that the list lacks would be replaced by the next one to begin. */
int raft_log_list(struct raft_log *l, struct err *err)
{
    DIR *d = opendir(l->dir);
    int rc;

    if (d == NULL) {
        return err_errno(err, "%s: opendir", l->dir);
    }
    for (;;) {
        const struct dirent *e;
        uint64_t n;
        errno = 0;
        e = l->files->readdir(l->files->data, d);
        if (e == NULL) {
            break;
        }
        if (parse_name(e->d_name, RAFT_LOG_SPARE_PREFIX, &n)) {
            found_spare(l, n);
        } else if (parse_name(e->d_name, RAFT_LOG_SEGMENT_PREFIX, &n)) {
            l->segments =
                mem_realloc(l->segments, (l->count + 1) * sizeof *l->segments);
            l->segments[l->count++] = (struct raft_log_segment){.sequence = n};
        }
    }
    rc = errno != 0 ? err_errno(err, "%s: readdir", l->dir) : 0;
    closedir(d);
    if (l->count > 0) {
        qsort(l->segments, l->count, sizeof *l->segments, by_sequence);
    }
    return rc;
}

static int read_head(struct raft_log *l, struct raft_log_segment *g,
                     struct err *err)
{
    uint8_t head[RAFT_LOG_BLOCK];
    struct raft_log_head h;
    char path[RAFT_LOG_PATH_MAX];
    struct stat st;
    ssize_t n;
    int fd;
    int rc;

    raft_log_segment_path(l, g->sequence, path);
    fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return err_errno(err, "%s: open", path);
    }
    n = pread(fd, head, sizeof head, 0);
    rc = n < 0 || fstat(fd, &st) != 0 ? err_errno(err, "%s: read", path) : 0;
    close(fd);
    if (rc != 0) {
        return rc;
    }
    if (n != (ssize_t)sizeof head) {
        return err_set(err, ERR_CORRUPT, "%s: offset 0: no segment header",
                       path);
    }
    rc = raft_log_head_decode(head, &h, err);
    if (rc != 0) {
        return err_wrap(err, rc, "%s: offset 0", path);
    }
    if (h.sequence != g->sequence || h.bytes != (uint64_t)st.st_size) {
        return err_set(
            err, ERR_CORRUPT,
            "%s: offset 0: the header describes segment %llx with %llu bytes, "
            "but the file's name or size (%lld bytes) differs",
            path, (unsigned long long)h.sequence, (unsigned long long)h.bytes,
            (long long)st.st_size);
    }
    g->first = h.first;
    g->salt = h.salt;
    g->bytes = h.bytes;
    return 0;
}

/* A whole segment in memory while it is read. */
struct scan {
    const struct raft_log_segment *g;
    const uint8_t *p;
    char path[RAFT_LOG_PATH_MAX];
    uint64_t at;       /* offset of the next record */
    uint64_t next;     /* its index */
    uint64_t batch;    /* of the record before: where its append began, ... */
    uint64_t batch_at; /* ... and at which offset */
};

static int read_at(int fd, const char *path, uint8_t *p, size_t want,
                   uint64_t at, struct err *err)
{
    for (size_t have = 0; have < want;) {
        unsigned long long offset = at + have;
        ssize_t n = pread(fd, p + have, want - have, (off_t)offset);
        if (n == 0) {
            return err_set(err, ERR_CORRUPT,
                           "%s: offset %llu: unexpected end of file", path,
                           offset);
        }
        if (n < 0 && errno != EINTR) {
            return err_errno(err, "%s: offset %llu: read", path, offset);
        }
        have += n > 0 ? (size_t)n : 0;
    }
    return 0;
}

static int load_segment(struct raft_log *l, struct scan *s, uint8_t **out,
                        struct err *err)
{
    int fd = l->files->open(l->files->data, s->path, O_RDONLY);
    uint8_t *p;
    int rc;

    if (fd < 0) {
        return err_errno(err, "%s: open", s->path);
    }
    p = mem_realloc(NULL, (size_t)s->g->bytes);
    rc = read_at(fd, s->path, p, (size_t)s->g->bytes, 0, err);
    l->files->close(l->files->data, fd);
    if (rc != 0) {
        free(p);
        return rc;
    }
    *out = p;
    return 0;
}

/* In the last segment nothing says how far it goes. One append is written at a
 * time, and the next only after it is durable: so if a record of a later append
 * follows, the one that cannot be read had been acknowledged. */
static int check_tail(const struct scan *s, struct err *err)
{
    for (uint64_t at = s->at; at < s->g->bytes; at += RAFT_LOG_BLOCK) {
        struct raft_log_record r;
        if (raft_log_record_decode(s->p + at, s->g->bytes - at, s->g->salt,
                                   &r) &&
            r.batch > s->next) {
            return err_set(
                err, ERR_CORRUPT,
                "%s: offset %llu: record %llu is damaged, but the later record "
                "%llu follows at offset %llu",
                s->path, (unsigned long long)s->at, (unsigned long long)s->next,
                (unsigned long long)r.entry.index, (unsigned long long)at);
        }
    }
    return 0;
}

/* What a process wrote last before it ended may be in the page cache alone, and
 * if its sync failed no other sync writes it. It is about to count as stored,
 * so it is written again. All before it was synced. */
static int write_last_again(struct raft_log *l, const struct scan *s,
                            struct err *err)
{
    int fd, rc = 0;

    if (s->batch_at == s->at) {
        return 0;
    }
    fd = l->files->open(l->files->data, s->path, O_RDWR);
    if (fd < 0) {
        return err_errno(err, "%s: open", s->path);
    }
    if (raft_log_write_at(l, fd, s->p + s->batch_at,
                          (size_t)(s->at - s->batch_at), s->batch_at) != 0) {
        rc = err_errno(err, "%s: offset %llu: write", s->path,
                       (unsigned long long)s->batch_at);
    } else if (l->files->fdatasync(l->files->data, fd) != 0) {
        rc = err_errno(err, "%s: fdatasync", s->path);
    }
    l->files->close(l->files->data, fd);
    return rc;
}

static int scan_segment(struct raft_log *l, size_t i, uint64_t after,
                        raft_log_entry_fn fn, void *arg, struct err *err)
{
    struct scan s = {.g = &l->segments[i],
                     .at = RAFT_LOG_BLOCK,
                     .batch_at = RAFT_LOG_BLOCK,
                     .next = l->segments[i].first};
    uint64_t bound = raft_log_bound_of(l, i);
    uint8_t *p = NULL;
    int rc;

    raft_log_segment_path(l, s.g->sequence, s.path);
    rc = load_segment(l, &s, &p, err);
    if (rc != 0) {
        return rc;
    }
    s.p = p;
    while (s.next < bound && s.at < s.g->bytes) {
        struct raft_log_record r;
        if (!raft_log_record_decode(p + s.at, s.g->bytes - s.at, s.g->salt,
                                    &r) ||
            r.entry.index != s.next) {
            break;
        }
        if (s.next > after) {
            rc = fn(arg, &r.entry, err);
            if (rc != 0) {
                goto out;
            }
        }
        if (r.batch != s.batch) {
            s.batch = r.batch;
            s.batch_at = s.at;
        }
        l->last_read = s.next;
        s.next++;
        s.at += r.bytes;
    }
    if (bound == RAFT_LOG_NO_BOUND) {
        rc = check_tail(&s, err);
        rc = rc == 0 ? write_last_again(l, &s, err) : rc;
    } else if ((s.next > after ? s.next : after + 1) < bound) {
        rc = err_set(err, ERR_CORRUPT,
                     "%s: offset %llu: record %llu is damaged or missing, but "
                     "the log continues with record %llu in a later file",
                     s.path, (unsigned long long)s.at,
                     (unsigned long long)s.next, (unsigned long long)bound);
    }
out:
    free(p);
    return rc;
}

int raft_log_read(struct raft_log *l, uint64_t after, raft_log_entry_fn fn,
                  void *arg, struct err *err)
{
    uint64_t start;

    if (l->count == 0) {
        if (after > 0) {
            return err_set(err, ERR_CORRUPT,
                           "%s: there is a snapshot but no log", l->dir);
        }
        return 0;
    }
    for (size_t i = 0; i < l->count; i++) {
        int rc = read_head(l, &l->segments[i], err);
        if (rc != 0) {
            return rc;
        }
    }
    start = raft_log_first(l);
    if (start > after + 1) {
        return err_set(err, ERR_CORRUPT,
                       "%s: the log starts with record %llu, but the snapshot "
                       "ends with record %llu",
                       l->dir, (unsigned long long)start,
                       (unsigned long long)after);
    }
    for (size_t i = 0; i < l->count; i++) {
        uint64_t bound = raft_log_bound_of(l, i);
        int rc;
        if (l->segments[i].first >= bound || bound <= after + 1) {
            continue; /* cut off, never used, or not wanted */
        }
        rc = scan_segment(l, i, after, fn, arg, err);
        if (rc != 0) {
            return rc;
        }
    }
    return 0;
}

/* ---- single entries, while the log is open ---- */

struct cursor {
    const struct raft_log_segment *g;
    char path[RAFT_LOG_PATH_MAX];
    int fd;
    uint64_t at; /* the next record is here, or further on */
    uint8_t *p;  /* the last record that was read */
};

/* The salt tells the beginning of a record from the middle of one. */
static int read_record(struct cursor *c, uint64_t index,
                       struct raft_log_record *out, struct err *err)
{
    while (c->at < c->g->bytes) {
        uint64_t found = 0, at = c->at;
        int rc = read_at(c->fd, c->path, c->p, RAFT_LOG_BLOCK, at, err);
        size_t bytes;
        if (rc != 0) {
            return rc;
        }
        bytes = raft_log_record_peek(c->p, c->g->salt, &found);
        c->at += bytes > 0 ? bytes : RAFT_LOG_BLOCK;
        if (found < index) {
            continue;
        }
        c->p = mem_realloc(c->p, bytes);
        rc = read_at(c->fd, c->path, c->p + RAFT_LOG_BLOCK,
                     bytes - RAFT_LOG_BLOCK, at + RAFT_LOG_BLOCK, err);
        if (rc != 0 || (found == index &&
                        raft_log_record_decode(c->p, bytes, c->g->salt, out))) {
            return rc;
        }
        break;
    }
    return err_set(err, ERR_CORRUPT, "%s: record %llu is damaged or missing",
                   c->path, (unsigned long long)index);
}

int raft_log_load(struct raft_log *l, uint64_t index, size_t count,
                  size_t bytes, raft_log_entry_fn fn, void *arg,
                  struct err *err)
{
    struct cursor c;
    size_t i = l->count, sum = 0;
    uint64_t bound;
    int rc = 0;

    if (index < raft_log_first(l) || index > l->last) {
        return err_set(err, ERR_NOT_FOUND, "%s: the log has no record %llu",
                       l->dir, (unsigned long long)index);
    }
    while (l->segments[--i].first > index) {
    }
    bound = i + 1 < l->count ? raft_log_bound_of(l, i) : l->last + 1;
    c.g = &l->segments[i];
    c.at = (1 + index - c.g->first) * RAFT_LOG_BLOCK; /* each has a block */
    raft_log_segment_path(l, c.g->sequence, c.path);
    c.fd = l->files->open(l->files->data, c.path, O_RDONLY);
    if (c.fd < 0) {
        return err_errno(err, "%s: open", c.path);
    }
    c.p = mem_alloc(RAFT_LOG_BLOCK);
    for (size_t n = 0; n < count && index + n < bound && rc == 0; n++) {
        struct raft_log_record r = {0};
        rc = read_record(&c, index + n, &r, err);
        sum += r.entry.len;
        if (rc != 0 || (n > 0 && sum > bytes)) {
            break;
        }
        rc = fn(arg, &r.entry, err);
    }
    free(c.p);
    l->files->close(l->files->data, c.fd);
    return rc;
}
