#include "edge-agent/link/small_file.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "edge-agent/link/reserve.h"
#include "edge-agent/link/state_file.h"

#define VERSION 1
#define WORD sizeof(uint32_t)
#define SECTOR_BYTES 512

/* Writes @file over the start of @path, which is opened with further @flags. */
static int overwrite(const char *path, int flags, const struct buf *file,
                     bool durably, struct err *err)
{
    int fd = open(path, O_WRONLY | O_CLOEXEC | flags);
    int code = 0;

    if (fd < 0) {
        return err_errno(err, "%s: open on a full disk", path);
    }
    CHECK(file->len <= SECTOR_BYTES);
    if (fs_write_all(fd, file->data, file->len) != 0 ||
        (durably && fdatasync(fd) != 0)) {
        code = err_errno(err, "%s: write", path);
    }
    close(fd);
    return code;
}

/* ---- binary files ---- */

static void wrap(const struct small_format *f, const struct buf *body,
                 struct buf *file)
{
    if (f->sum == SMALL_FILE_SUM_FIRST) {
        put_u32(file, 0);
    }
    if (f->magic != 0) {
        put_u32(file, f->magic);
        put_u32(file, VERSION);
    }
    buf_append(file, body->data, body->len);
    if (f->sum == SMALL_FILE_SUM_FIRST) {
        store_u32(file->data, crc32c(0, file->data + WORD, file->len - WORD));
    } else if (f->sum == SMALL_FILE_SUM_LAST) {
        put_u32(file, crc32c(0, file->data, file->len));
    }
}

static bool has_right_sum(const void *format, const struct buf *file)
{
    const struct small_format *f = format;
    const uint8_t *p = file->data;
    size_t summed = file->len - WORD;

    if (f->sum == SMALL_FILE_NO_SUM || file->len < WORD) {
        return f->sum == SMALL_FILE_NO_SUM;
    }
    return f->sum == SMALL_FILE_SUM_FIRST
               ? load_u32(p) == crc32c(0, p + WORD, summed)
               : load_u32(p + summed) == crc32c(0, p, summed);
}

/* Leaves the body in @file. */
static int unwrap(const struct small_format *f, struct buf *file)
{
    size_t first = f->sum == SMALL_FILE_SUM_FIRST ? WORD : 0;
    size_t last = f->sum == SMALL_FILE_SUM_LAST ? WORD : 0;
    size_t start = first + (f->magic != 0 ? 2 * WORD : 0);
    uint8_t *p = file->data;

    if (file->len < start + f->head_bytes + last || !has_right_sum(f, file)) {
        return ERR_CORRUPT;
    }
    if (f->magic != 0 && load_u32(p + first) != f->magic) {
        return ERR_CORRUPT;
    }
    if (f->magic != 0 && load_u32(p + first + WORD) != VERSION) {
        return ERR_VERSION;
    }
    file->len -= start + last;
    memmove(p, p + start, file->len);
    return 0;
}

int small_file_load(const struct small_format *f, const char *path,
                    struct buf *body, struct err *err)
{
    int code;

    CHECK(body->len == 0);
    code = state_file_read(path, f->bytes_max, has_right_sum, f, body, err);
    if (code == 0) {
        code = unwrap(f, body);
    }
    if (code != 0) {
        buf_wipe(body);
    }
    if (code == ERR_VERSION) {
        return err_set(err, code, "%s was written by a newer agent", path);
    }
    if (code != 0) {
        return code == ERR_CORRUPT || code == ERR_LIMIT
                   ? small_file_damaged(f, path)
                   : code;
    }
    if (f->entry_bytes != 0 && (body->len - f->head_bytes) % f->entry_bytes) {
        body->len -= (body->len - f->head_bytes) % f->entry_bytes;
        (void)small_file_damaged(f, path);
    }
    body->data[body->len] = '\0';
    return 0;
}

int small_file_damaged(const struct small_format *f, const char *path)
{
    log_line(LOG_ERROR, f->damage, "path", path, NULL);
    return ERR_CORRUPT;
}

int small_file_save(const struct small_format *f, const char *data,
                    const char *path, const struct buf *body, struct err *err)
{
    struct buf file = {0};
    int code;

    wrap(f, body, &file);
    code = file.len <= f->reserve_bytes_max && f->reserve_bytes_max > 0
               ? reserve_write(data, path, &file, 0600, err)
               : fs_write(path, file.data, file.len, 0600, err);
    if (code == 0 && f->has_copy) {
        state_file_copy(path, &file);
    }
    buf_wipe(&file);
    return code;
}

bool small_file_overwrite(const struct small_format *f, const char *path,
                          const struct buf *body, bool durably)
{
    struct buf file = {0};
    int code;

    wrap(f, body, &file);
    code = overwrite(path, O_NOFOLLOW, &file, durably, NULL);
    buf_free(&file);
    return code == 0;
}

uint64_t small_file_number(struct small_codec *c, uint64_t value, uint64_t max)
{
    if (c->out != NULL) {
        put_u64(c->out, value);
        return value;
    }
    value = get_u64(&c->in);
    if (value > max) {
        wire_fail(&c->in);
        return 0;
    }
    return value;
}

/* ---- JSON files ---- */

static bool is_json(const void *arg, const struct buf *file)
{
    struct json_tree *tree = json_tree_of((const char *)file->data);
    bool parsed = tree != NULL;

    (void)arg;
    json_tree_free(tree);
    return parsed;
}

struct json_tree *small_file_load_json(const char *path, size_t bytes_max)
{
    struct buf b = {0};
    struct json_tree *tree = NULL;

    if (state_file_read(path, bytes_max, is_json, NULL, &b, NULL) == 0) {
        tree = json_tree_of((const char *)b.data);
    }
    buf_free(&b);
    return tree;
}

int small_file_save_json(const char *path, unsigned kind, struct json_writer *w,
                         struct err *err)
{
    struct buf *text = w->out;
    int code;

    json_write_finish(w);
    if ((kind & SMALL_JSON_SECTOR) != 0) {
        CHECK(text->len < SECTOR_BYTES);
        buf_printf(text, "%*s", (int)(SECTOR_BYTES - 1 - text->len), "");
    }
    buf_char(text, '\n');
    code = fs_write(path, text->data, text->len, 0600, err);
    if (code == ERR_FULL && (kind & SMALL_JSON_SECTOR) != 0) {
        code = overwrite(path, 0, text, true, err);
    }
    if (code == 0 && (kind & SMALL_JSON_COPIED) != 0) {
        state_file_copy(path, text);
    }
    buf_free(text);
    return code;
}
