#include "edge-agent/source/tail_hole.h"

#include <errno.h>
#include <unistd.h>

#include "edge-agent/source/rotated.h"
#include "edge-agent/source/tail_place.h"
#include "edge-agent/spool/spool_format.h"

size_t tail_count_nuls(const char *p, size_t len)
{
    size_t n = 0;

    while (n < len && p[n] == '\0') {
        n++;
    }
    return n;
}

enum progress tail_pass_hole(struct tail_place *at, const struct log_file *f,
                             char *bytes, size_t room)
{
    off_t end = (off_t)at->offset;
    size_t back;
    ssize_t n, nuls;

    do {
        off_t data = f->gzip != NULL ? end : lseek(f->fd, end, SEEK_DATA);
        if (data < 0 && errno == ENXIO) {
            return READ_ALL;
        }
        end = data > end ? data : end;
        n = log_file_read(f, bytes, room, (uint64_t)end);
        nuls = n > 0 ? (ssize_t)tail_count_nuls(bytes, (size_t)n) : 0;
        end += nuls;
    } while (n > 0 && nuls == n);
    back = tail_place_check_len((uint64_t)end);
    if (n <= 0 ||
        log_file_read(f, bytes, back, (uint64_t)end - back) != (ssize_t)back) {
        return n == 0 ? READ_ALL : READ_BLOCKED;
    }
    at->offset = (uint64_t)end;
    at->check = spool_hash(bytes, back);
    return READ_MORE;
}
