#include "meta/db/write_out.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#define PIECE_BYTES ((size_t)256 << 10)

static int write_piece(struct write_out *w)
{
    int rc =
        sync_file_range(w->fd, (off_t)w->from, (off_t)(w->to - w->from),
                        SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE |
                            SYNC_FILE_RANGE_WAIT_AFTER);

    w->bytes = 0;
    /* Not every file system has it. */
    return rc != 0 && errno != ENOSYS && errno != EINVAL ? -1 : 0;
}

int write_out_add(struct write_out *w, uint64_t at, size_t n)
{
    w->from = w->bytes == 0 || at < w->from ? at : w->from;
    w->to = w->bytes == 0 || at + n > w->to ? at + n : w->to;
    w->bytes += n;
    return w->fd >= 0 && w->bytes >= PIECE_BYTES ? write_piece(w) : 0;
}

int write_out_file(const char *path)
{
    struct write_out w = {.fd = open(path, O_RDONLY | O_CLOEXEC)};
    struct stat st;
    int rc = 0;

    if (w.fd < 0) {
        return 0; /* a sync has to do it all */
    }
    if (fstat(w.fd, &st) == 0) {
        for (uint64_t at = 0; rc == 0 && at < (uint64_t)st.st_size;
             at += PIECE_BYTES) {
            rc = write_out_add(&w, at, PIECE_BYTES);
        }
    }
    close(w.fd);
    return rc;
}
