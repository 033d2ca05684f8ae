#include "node/drive_note.h"

#include <stdlib.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/mem.h"
#include "base/wire.h"
#include "crypto/digest.h"

#define MAGIC 0x484e5747u /* "GWNH" */
#define FORMAT_VERSION 1

/* Returns the note in the slot at @p, or NULL unless the slot is whole. */
static const uint8_t *decode_slot(const uint8_t *p, size_t len,
                                  uint64_t *sequence, size_t *note_len)
{
    struct wire_reader in;
    const uint8_t *note;
    bool known;
    uint32_t crc;

    wire_init(&in, p, len);
    known = get_u32(&in) == MAGIC;
    known = get_u32(&in) == FORMAT_VERSION && known;
    *sequence = get_u64(&in);
    note = get_blob(&in, DRIVE_NOTE_MAX, note_len);
    crc = crc32c(0, p, len - in.left);
    return get_u32(&in) == crc && wire_ok(&in) && known ? note : NULL;
}

static void take_newest(const uint8_t *file, size_t len,
                        struct drive_note *note, struct buf *out)
{
    const uint8_t *newest = NULL;
    size_t newest_len = 0;

    for (unsigned slot = 0; slot < 2 && slot * DRIVE_NOTE_SLOT < len; slot++) {
        size_t at = slot * DRIVE_NOTE_SLOT, note_len = 0;
        uint64_t sequence;
        const uint8_t *bytes =
            decode_slot(file + at, len - at, &sequence, &note_len);
        if (bytes != NULL && sequence > note->sequence) {
            newest = bytes;
            newest_len = note_len;
            note->sequence = sequence;
            note->slot = 1 - slot;
        }
    }
    if (newest != NULL) {
        buf_append(out, newest, newest_len);
    }
}

int drive_note_read(const struct drive_ops *ops, const char *dir,
                    struct drive_note *note, struct buf *out, struct err *err)
{
    struct iovec iov = {.iov_len = 2 * DRIVE_NOTE_SLOT};
    struct drive_file *file;
    size_t got = 0;
    int status =
        ops->open(ops->data, dir, DRIVE_NOTE_NAME, DRIVE_FRESH, &file, err);

    *note = (struct drive_note){0};
    if (status != 0) {
        return status == ERR_NOT_FOUND ? 0 : status;
    }
    iov.iov_base = mem_alloc(iov.iov_len);
    status = ops->read(ops->data, file, &iov, 1, 0, &got, err);
    ops->close(ops->data, file);
    if (status == 0) {
        take_newest(iov.iov_base, got, note, out);
    }
    free(iov.iov_base);
    return status;
}

static int write_slot(const struct drive_ops *ops, struct drive_file *file,
                      struct drive_note *note, const struct buf *bytes,
                      struct err *err)
{
    struct buf slot = {0};
    struct iovec iov;
    int status;

    put_u32(&slot, MAGIC);
    put_u32(&slot, FORMAT_VERSION);
    put_u64(&slot, ++note->sequence);
    put_blob(&slot, bytes->data, bytes->len);
    put_u32(&slot, crc32c(0, slot.data, slot.len));
    iov = (struct iovec){slot.data, slot.len};
    status =
        ops->write(ops->data, file, &iov, 1, note->slot * DRIVE_NOTE_SLOT, err);
    buf_free(&slot);
    return status;
}

int drive_note_write(const struct drive_ops *ops, const char *dir,
                     struct drive_note *note, const struct buf *bytes,
                     bool sync, struct err *err)
{
    struct drive_file *file;
    int status;

    CHECK(bytes->len <= DRIVE_NOTE_MAX);
    status =
        ops->open(ops->data, dir, DRIVE_NOTE_NAME, DRIVE_CREATE, &file, err);
    if (status != 0) {
        return status;
    }
    status = write_slot(ops, file, note, bytes, err);
    if (status == 0 && sync) {
        status = ops->sync(ops->data, file, err);
    }
    ops->close(ops->data, file);
    if (status == 0 && sync && !note->named) {
        status = ops->sync_dir(ops->data, dir, err);
        note->named = status == 0;
    }
    if (status == 0 && sync) {
        note->slot = 1 - note->slot;
    }
    return status;
}
