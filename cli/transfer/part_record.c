#include "cli/transfer/part_record.h"

#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/wire.h"
#include "crypto/digest.h"

#define ENTRY_BYTES 16
#define PIECE_BYTES ((size_t)256 << 10)
/* A link or a pipe may have been given the record's name. */
#define OPEN_FLAGS (O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)

/* Extends @r to the @entry, if the part file @fd has those bytes. */
static bool extend(struct part_record *r, int fd, const uint8_t *entry)
{
    uint8_t *piece = mem_realloc(NULL, PIECE_BYTES);
    uint64_t end = load_u64(entry), at = r->bytes, crc = r->crc;
    ssize_t len;

    while (at < end &&
           (len = pread(fd, piece, smaller_u64(end - at, PIECE_BYTES),
                        (off_t)at)) > 0) {
        crc = crc64nvme(crc, piece, (size_t)len);
        at += (uint64_t)len;
    }
    free(piece);
    if (end <= r->bytes || at != end || crc != load_u64(entry + 8)) {
        return false;
    }
    r->bytes = r->recorded = end;
    r->crc = crc;
    return true;
}

void part_record_verify(struct part_record *r, int fd)
{
    uint8_t entry[ENTRY_BYTES];
    off_t proven = 0;
    int record;

    CHECK(r->path != NULL && r->bytes == 0);
    record = open(r->path, O_RDWR | OPEN_FLAGS);
    if (record < 0) {
        return;
    }
    while (pread(record, entry, sizeof entry, proven) == sizeof entry &&
           extend(r, fd, entry)) {
        proven += ENTRY_BYTES;
    }
    if (ftruncate(record, proven) != 0) {
        part_record_remove(r);
    }
    close(record);
}

void part_record_flush(struct part_record *r)
{
    uint8_t entry[ENTRY_BYTES];
    int record;

    if (r->path == NULL || r->bytes == r->recorded) {
        return;
    }
    store_u64(entry, r->bytes);
    store_u64(entry + 8, r->crc);
    record = open(r->path,
                  O_WRONLY | O_CREAT | OPEN_FLAGS |
                      (r->recorded == 0 ? O_TRUNC : O_APPEND),
                  S_IRUSR | S_IWUSR);
    r->recorded = r->bytes;
    if (record >= 0) {
        (void)fs_write_all(record, entry, sizeof entry);
        close(record);
    }
}

void part_record_add(struct part_record *r, const void *p, size_t len)
{
    if (r->path == NULL) {
        return;
    }
    r->crc = crc64nvme(r->crc, p, len);
    r->bytes += len;
    if (r->bytes - r->recorded >= PART_RECORD_STEP_BYTES) {
        part_record_flush(r);
    }
}

void part_record_remove(const struct part_record *r)
{
    if (r->path != NULL) {
        unlink(r->path);
    }
}
