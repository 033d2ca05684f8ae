/* ring_file.c: names, reads and writes single files of a ring. */
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "edge-agent/ring/ring_state.h"

/* The end of a large object's file that holds any record with its length. */
#define TAIL_BYTES (RING_RECORD_MAX - RING_INLINE_MAX)

struct ring_name ring_folder_name(uint64_t chunk)
{
    struct ring_name name;

    snprintf(name.text, sizeof name.text, "%llu", (unsigned long long)chunk);
    return name;
}

struct ring_name ring_index_name(uint64_t chunk)
{
    struct ring_name name;

    snprintf(name.text, sizeof name.text, "%llu/index",
             (unsigned long long)chunk);
    return name;
}

struct ring_name ring_object_name(uint64_t id)
{
    struct ring_name name;

    snprintf(name.text, sizeof name.text, "%llu/%u",
             (unsigned long long)(id / RING_SLOTS),
             (unsigned)(id % RING_SLOTS));
    return name;
}

int ring_file_write(struct ring *r, int file, uint64_t at, const void *p,
                    size_t len, struct err *err)
{
    r->counters.flash_bytes += len;
    return len > 0 ? r->disk.files.write(r->data, file, at, p, len, err) : 0;
}

int ring_file_sync(struct ring *r, int file, struct err *err)
{
    r->counters.syncs++;
    return r->disk.files.sync(r->data, file, err);
}

/* With @from_end, it reads the last @len bytes, whatever @at is. */
static int read_part(struct ring *r, const char *name, bool from_end,
                     uint64_t at, size_t len, struct buf *out, unsigned *bad,
                     struct err *err)
{
    uint64_t size = 0;
    int file = -1;
    int code = r->disk.open(r->data, name, RING_READ, &file, err);

    if (code != 0) {
        return code == ERR_NOT_FOUND ? 0 : code;
    }
    code = r->disk.files.size(r->data, file, &size, err);
    if (from_end) {
        at = size - smaller_u64(size, len);
    }
    if (code == 0 && at < size) {
        len = (size_t)smaller_u64(len, size - at);
        buf_reserve(out, len);
        if (bad != NULL) {
            *bad = spool_disk_salvage(&r->disk.files, file, at,
                                      out->data + out->len, len);
        } else {
            code = r->disk.files.read(r->data, file, at, out->data + out->len,
                                      len, err);
        }
        out->len += code == 0 ? len : 0;
    }
    r->disk.files.close(r->data, file);
    return code == 0 ? 0 : err_wrap(err, code, "ring/%s", name);
}

int ring_file_read(struct ring *r, const char *name, uint64_t at, size_t len,
                   struct buf *out, struct err *err)
{
    return read_part(r, name, false, at, len, out, NULL, err);
}

int ring_file_salvage(struct ring *r, const char *name, size_t len,
                      struct buf *out, unsigned *bad, struct err *err)
{
    *bad = 0;
    return read_part(r, name, false, 0, len, out, bad, err);
}

bool ring_file_uncache(struct ring *r, const char *name)
{
    int file = -1;
    int code = r->disk.open(r->data, name, RING_READ, &file, NULL);

    if (code == 0 && r->disk.files.uncache != NULL) {
        r->disk.files.uncache(r->data, file);
    }
    if (code == 0) {
        r->disk.files.close(r->data, file);
    }
    return code != ERR_NOT_FOUND;
}

int ring_file_store(struct ring *r, const char *name, uint64_t at,
                    const struct buf *bytes, struct err *err)
{
    int file = -1;
    int code = r->disk.open(r->data, name, RING_CREATE, &file, err);

    if (code != 0) {
        return code;
    }
    code = ring_file_write(r, file, at, bytes->data, bytes->len, err);
    if (code == 0) {
        code = ring_file_sync(r, file, err);
    }
    r->disk.files.close(r->data, file);
    return code == 0 ? 0 : err_wrap(err, code, "ring/%s", name);
}

int ring_file_run(struct ring *r, const char *name, uint64_t stored_size,
                  uint64_t at, struct buf *out, struct err *err)
{
    size_t len = (size_t)smaller_u64(RING_RUN, stored_size - at);
    size_t start = out->len;
    int code = ring_file_read(r, name, ring_runs_bytes(at),
                              len + RING_CRC_BYTES, out, err);

    if (code != 0) {
        return code;
    }
    if (out->len != start + len + RING_CRC_BYTES ||
        load_u32(out->data + start + len) !=
            crc32c((uint32_t)(at / RING_RUN), out->data + start, len)) {
        out->len = start;
        return err_set(err, ERR_CORRUPT, "ring/%s is damaged", name);
    }
    out->len = start + len;
    return 0;
}

int ring_file_record(struct ring *r, uint64_t id, struct ring_record *out,
                     struct buf *text, struct err *err)
{
    const struct ring_name name = ring_object_name(id);
    int code;

    buf_clear(text);
    code = read_part(r, name.text, true, 0, TAIL_BYTES, text, NULL, err);
    if (code != 0) {
        return code;
    }
    if (text->len > sizeof(uint32_t)) {
        size_t end = text->len - sizeof(uint32_t);
        size_t len = load_u32(text->data + end);
        if (len <= end &&
            ring_record_read(text->data + end - len, len, out) > 0 &&
            out->object.entry.id == id && (out->flags & RING_FLAG_FILE) != 0) {
            return 0;
        }
    }
    return err_set(err, ERR_CORRUPT, "ring/%s is damaged or missing",
                   name.text);
}

static int wipe_ends(struct ring *r, int file, const uint8_t *zeros,
                     struct err *err)
{
    uint64_t size = 0;
    int code = r->disk.files.size(r->data, file, &size, err);
    size_t tail = (size_t)smaller_u64(size, TAIL_BYTES);

    if (code != 0) {
        return code;
    }
    code = ring_file_write(r, file, size - tail, zeros, tail, err);
    if (code != 0) {
        return code;
    }
    code = ring_file_write(r, file, 0, zeros,
                           (size_t)smaller_u64(size, RING_BLOCK), err);
    if (code != 0) {
        return code;
    }
    return ring_file_sync(r, file, err);
}

int ring_file_wipe(struct ring *r, uint64_t id, struct err *err)
{
    uint8_t *zeros;
    int file = -1;
    int code = r->disk.open(r->data, ring_object_name(id).text, RING_WRITE,
                            &file, err);

    if (code != 0) {
        return code == ERR_NOT_FOUND ? 0 : code;
    }
    zeros = mem_alloc(TAIL_BYTES);
    code = wipe_ends(r, file, zeros, err);
    free(zeros);
    r->disk.files.close(r->data, file);
    return code;
}

int ring_file_clear(struct ring *r, const char *folder, struct err *err)
{
    struct buf numbers = {0};
    int code = r->disk.list(r->data, folder, &numbers, err);

    for (size_t at = 0; code == 0 && at < numbers.len; at += sizeof(uint64_t)) {
        char *name = mem_printf(
            "%s/%llu", folder, (unsigned long long)load_u64(numbers.data + at));
        code = r->disk.remove(r->data, name, err);
        free(name);
    }
    buf_free(&numbers);
    return code;
}
