/* What the opening of a drive does about files that it cannot read.
 *
 * A failed read never counts as an empty or missing file. The opening fails,
 * and is repeated a second later. So that one bad sector does not cost a whole
 * drive, the opening goes on without such parts after TOLERATE_AFTER failures.
 * A segment in which they may hide a record is then neither compacted nor
 * wiped, and the drive is opened again once they can be read.
 */
#include "node/shard_store_private.h"

#include <string.h>
#include <sys/param.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"

/* A rotating drive serves nobody for seconds while it tries a bad sector. */
#define REREAD_PAUSE_MS_MAX ((uint64_t)600 * 1000)
#define SMALL_FILE_BYTES_MAX 128

bool store_tolerates(const struct shard_store *s)
{
    return s->failed_opens >= TOLERATE_AFTER;
}

int store_tolerate(struct shard_store *s, const char *name, int status,
                   struct err *err)
{
    if (status == 0) {
        return 0;
    }
    if (!store_tolerates(s) || !store_is_fatal(status)) {
        return err_wrap(err, status, "%s", name);
    }
    log_line(LOG_WARN, "a drive is opened without a file that cannot be read",
             "path", s->path, "file", name, "err", err->text, NULL);
    return 0;
}

int store_read_small_file(struct shard_store *s, const char *name,
                          struct iovec bytes, struct err *err)
{
    const struct drive_ops *ops = s->ops;
    uint8_t found[SMALL_FILE_BYTES_MAX];
    struct iovec iov = {found, bytes.iov_len};
    struct drive_file *file;
    size_t got = 0;
    int status;

    CHECK(bytes.iov_len <= sizeof found);
    status = ops->open(ops->data, s->path, name, 0, &file, err);
    if (status == ERR_NOT_FOUND) {
        return 0;
    }
    if (status == 0) {
        status = ops->read(ops->data, file, &iov, 1, 0, &got, err);
        ops->close(ops->data, file);
    }
    if (status == 0) {
        memcpy(bytes.iov_base, found, got);
    }
    return store_tolerate(s, name, status, err);
}

static bool can_read(struct shard_store *s, const struct segment *g)
{
    const struct drive_ops *ops = s->ops;
    struct iovec iov = {mem_pages(g->unread.bytes), g->unread.bytes};
    struct drive_file *file;
    bool can = false;

    if (iov.iov_base == NULL) {
        return false;
    }
    if (ops->open(ops->data, s->path, g->name, DRIVE_DIRECT, &file, NULL) ==
        0) {
        can = reader_read_all(s, file, &iov, 1, g->unread.offset, NULL) == 0;
        ops->close(ops->data, file);
    }
    mem_pages_free(iov.iov_base, iov.iov_len);
    return can;
}

bool store_can_read_more(struct shard_store *s)
{
    const struct volume *v = s->volume;
    bool can = false;

    if (!v->has_unread) {
        s->reread_pause_ms = 0;
        return false;
    }
    if (clock_mono_ms() < s->reread_at_ms) {
        return false;
    }
    pthread_mutex_lock(&s->mutex);
    for (uint32_t i = 0; i < v->segment_count && !can && !s->keeper_stop; i++) {
        const struct segment *g = v->segments[i];
        if (g != NULL && segment_has_unread(g)) {
            pthread_mutex_unlock(&s->mutex);
            can = can_read(s, g);
            pthread_mutex_lock(&s->mutex);
        }
    }
    pthread_mutex_unlock(&s->mutex);
    s->reread_pause_ms =
        MIN(MAX(2 * s->reread_pause_ms, PROBE_MS), REREAD_PAUSE_MS_MAX);
    s->reread_at_ms = clock_mono_ms() + s->reread_pause_ms;
    return can;
}
