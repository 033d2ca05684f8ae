#include "edge-agent/source/tail_hole.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "edge-agent/source/lines.h"
#include "edge-agent/source/rotated.h"
#include "edge-agent/source/tail_place.h"
#include "edge-agent/source/tail_trail.h"
#include "edge-agent/spool/spool_format.h"

#define ZEROS_MIN 4 /* UTF-32 has three in a row. */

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

/* Returns how many of the first @bytes are what is left of lost lines: a
 * beginning that zeros follow, or that ends a file which has not been written
 * since. Zeros that are too few for a hole count as well. */
static size_t count_torn_bytes(const char *bytes, size_t len, bool has_grown)
{
    static const char zero_run[ZEROS_MIN] = {0};
    size_t torn = 0;
    const char *zeros = memmem(bytes, len, zero_run, sizeof zero_run);

    if (zeros != NULL) {
        size_t start = (size_t)(zeros - bytes), end = start;

        while (end < len && bytes[end] == '\0') {
            end++;
        }
        torn = end - start < TAIL_HOLE_MIN ? end : start;
    } else if (len < LINES_TEXT_MAX && !has_grown) {
        torn = len;
    }
    return memchr(bytes, '\n', torn) == NULL ? torn : 0;
}

/* Those bytes get a mark like a line, or the next search would end at them. */
void tail_pass_torn_bytes(struct tail_place *place, const struct log_file *f,
                          struct tail_trail *trail, bool has_grown)
{
    char *bytes = mem_alloc(LINES_TEXT_MAX);
    ssize_t n = log_file_read(f, bytes, LINES_TEXT_MAX, place->offset);
    size_t len = n > 0 ? (size_t)n : 0;
    size_t torn = count_torn_bytes(bytes, len, has_grown);

    if (torn > 0) {
        tail_trail_add(trail, place->marks++, f, place->offset, bytes, torn);
        tail_trail_sync(trail);
        place->offset += torn;
        place->is_torn = true;
    }
    mem_wipe(bytes, len);
    free(bytes);
}
