#include "store/repair/unsolved.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/files/fs.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "object/lost.h"
#include "object/repair/object_mend.h"
#include "store/store.h"

#define ID_BYTES 16
#define CRC_BYTES 4

static int load(const char *path, struct buf *out, struct err *err)
{
    int rc = fs_read(path, LOST_MAX * ID_BYTES + CRC_BYTES, out, err);
    size_t len = out->len - out->len % ID_BYTES;

    if (rc == 0 && (out->len != len + CRC_BYTES ||
                    load_u32(out->data + len) != crc32c(0, out->data, len))) {
        return err_set(err, ERR_CORRUPT, "%s is damaged", path);
    }
    return rc;
}

void unsolved_open(struct unsolved_file *f, struct store *store)
{
    struct err err = {{0}};
    int rc;

    f->path = mem_printf("%s/unsolved", store->options->data);
    rc = load(f->path, &f->saved, &err);
    if (rc != 0 && rc != ERR_NOT_FOUND) {
        log_errf(LOG_WARN, "the list of lost chunks cannot be read",
                 "%s; run godwit job run prover to find them again", err.text);
    }
    for (size_t at = 0; rc == 0 && at + ID_BYTES < f->saved.len;
         at += ID_BYTES) {
        const uint8_t *id = f->saved.data + at;
        object_unsolved_add(store->objects, load_u64(id),
                            load_u64(id + sizeof(uint64_t)));
    }
}

static void encode(struct object_store *objects, struct buf *out)
{
    size_t count;
    struct lost_chunk *all = object_unsolved_list(objects, &count);

    for (size_t i = 0; i < count; i++) {
        put_u64(out, all[i].hi);
        put_u64(out, all[i].lo);
    }
    if (count > 0) {
        put_u32(out, crc32c(0, out->data, out->len));
    }
    free(all);
}

static int replace(const char *path, const struct buf *bytes, struct err *err)
{
    if (bytes->len > 0) {
        return fs_write(path, bytes->data, bytes->len, 0600, err);
    }
    unlink(path); /* If it stays, the next start compares its chunks again. */
    return 0;
}

static bool is_saved(const struct unsolved_file *f, const struct buf *bytes)
{
    return bytes->len == f->saved.len &&
           (bytes->len == 0 ||
            memcmp(bytes->data, f->saved.data, bytes->len) == 0);
}

void unsolved_save(struct unsolved_file *f, struct store *store)
{
    struct buf bytes = {0};
    struct err err = {{0}};
    int rc;

    encode(store->objects, &bytes);
    rc = is_saved(f, &bytes) ? 0 : replace(f->path, &bytes, &err);
    if (rc == 0) {
        buf_clear(&f->saved);
        buf_append(&f->saved, bytes.data, bytes.len);
    } else if (!f->has_failed) {
        log_errf(LOG_WARN, "the list of lost chunks cannot be saved", "%s",
                 err.text);
    }
    f->has_failed = rc != 0;
    buf_free(&bytes);
}

void unsolved_close(struct unsolved_file *f, struct store *store)
{
    unsolved_save(f, store);
    buf_free(&f->saved);
    free(f->path);
}
