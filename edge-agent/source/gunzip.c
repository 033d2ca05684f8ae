#include "edge-agent/source/gunzip.h"

#include <stdlib.h>
#include <unistd.h>
#include <zlib.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/number.h"

#define GZIP_ONLY (16 + MAX_WBITS) /* as inflateInit2 takes it */

struct gunzip {
    int fd;
    z_stream stream;
    off_t file_offset;
    uint64_t decoded;
    bool is_between_members, has_ended, is_damaged;
    uint8_t input[4096];
    uint8_t window[GUNZIP_WINDOW_BYTES]; /* a ring of the last decoded bytes */
};

struct gunzip *gunzip_new(int fd)
{
    struct gunzip *z = mem_alloc(sizeof *z);

    z->fd = fd;
    CHECK(inflateInit2(&z->stream, GZIP_ONLY) == Z_OK);
    return z;
}

void gunzip_free(struct gunzip *z)
{
    if (z != NULL) {
        inflateEnd(&z->stream);
        mem_wipe(z, sizeof *z);
        free(z);
    }
}

static void restart(struct gunzip *z)
{
    CHECK(inflateReset(&z->stream) == Z_OK);
    z->stream.avail_in = 0;
    z->file_offset = 0;
    z->decoded = 0;
    z->is_between_members = z->has_ended = z->is_damaged = false;
}

/* Returns false if the file cannot be read. At its end, no input is left. */
static bool fill_input(struct gunzip *z)
{
    ssize_t n = pread(z->fd, z->input, sizeof z->input, z->file_offset);

    if (n < 0) {
        return false;
    }
    z->stream.next_in = z->input;
    z->stream.avail_in = (uInt)n;
    z->file_offset += n;
    return true;
}

/* Decodes some bytes, but none beyond the offset @end. */
static void decode(struct gunzip *z, uint64_t end)
{
    size_t at = (size_t)(z->decoded % GUNZIP_WINDOW_BYTES);
    uInt room = (uInt)smaller_u64(end - z->decoded, GUNZIP_WINDOW_BYTES - at);
    int rc;

    if (z->is_between_members && z->stream.avail_in == 0) {
        z->has_ended = true;
        return;
    }
    z->stream.next_out = z->window + at;
    z->stream.avail_out = room;
    rc = inflate(&z->stream, Z_NO_FLUSH);
    CHECK(rc != Z_MEM_ERROR);
    z->decoded += room - z->stream.avail_out;
    z->is_between_members = rc == Z_STREAM_END;
    if (z->is_between_members) {
        CHECK(inflateReset(&z->stream) == Z_OK);
    } else if (rc != Z_OK) {
        z->has_ended = z->is_damaged = true;
    }
}

ssize_t gunzip_read(struct gunzip *z, void *out, size_t len, uint64_t offset)
{
    uint8_t *bytes = out;
    size_t n = 0;

    CHECK(len <= GUNZIP_WINDOW_BYTES);
    if (offset + GUNZIP_WINDOW_BYTES < z->decoded) {
        restart(z);
    }
    while (z->decoded < offset + len && !z->has_ended) {
        if (z->stream.avail_in == 0 && !fill_input(z)) {
            return -1;
        }
        decode(z, offset + len);
    }
    for (; n < len && offset + n < z->decoded; n++) {
        bytes[n] = z->window[(offset + n) % GUNZIP_WINDOW_BYTES];
    }
    return (ssize_t)n;
}

bool gunzip_is_damaged(const struct gunzip *z)
{
    return z->is_damaged;
}
