#include "fleet/tar.h"

#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/text.h"

#define NAME 100
#define SIZE_AT 124
#define MTIME_AT 136
#define SUM_AT 148
#define TYPE_AT 156
#define MAGIC_AT 257
#define OCTAL_MAX 077777777777ull

static const uint8_t zeros[TAR_BLOCK];

const char *tar_path_key(const char *path, const char **key)
{
    while (text_starts(path, "./") || *path == '/') {
        path += *path == '/' ? 1 : 2;
    }
    if (*path == '\0' || strcmp(path, ".") == 0) {
        return "the path is empty";
    }
    for (const char *p = path; p != NULL; p = strchr(p, '/')) {
        p += *p == '/' ? 1 : 0;
        if (text_starts(p, "..") && (p[2] == '/' || p[2] == '\0')) {
            return "the path has a \"..\" component";
        }
    }
    *key = path;
    return NULL;
}

/* ---- writing ---- */

/* All fields of a header but its name. */
static void put_header(struct buf *out, const char *name, char type,
                       uint64_t size, uint64_t mtime_s)
{
    uint8_t h[TAR_BLOCK] = {0};
    unsigned sum = 0;
    char text[24];

    memcpy(h, name, strnlen(name, NAME));
    memcpy(h + 100, "0000644", 8);
    memcpy(h + 108, "0000000", 8);
    memcpy(h + 116, "0000000", 8);
    snprintf(text, sizeof text, "%011llo", (unsigned long long)size);
    memcpy(h + SIZE_AT, text, 12);
    snprintf(text, sizeof text, "%011llo",
             (unsigned long long)(mtime_s <= OCTAL_MAX ? mtime_s : 0));
    memcpy(h + MTIME_AT, text, 12);
    memset(h + SUM_AT, ' ', 8);
    h[TYPE_AT] = (uint8_t)type;
    memcpy(h + MAGIC_AT, "ustar\00000", 8);
    for (size_t i = 0; i < TAR_BLOCK; i++) {
        sum += h[i];
    }
    snprintf(text, sizeof text, "%06o", sum);
    memcpy(h + SUM_AT, text, 7);
    buf_append(out, h, sizeof h);
}

/* "LEN key=value LF", where LEN counts itself. */
static void put_record(struct buf *out, const char *key, const char *value)
{
    size_t rest = strlen(key) + strlen(value) + 3;
    size_t len = rest + 1;
    char text[24];

    while ((size_t)snprintf(text, sizeof text, "%zu", len) + rest != len) {
        len++;
    }
    buf_printf(out, "%zu %s=%s\n", len, key, value);
}

void tar_header(struct buf *out, const char *path, uint64_t size,
                uint64_t mtime_s)
{
    struct buf records = {0};
    char text[24];

    if (strlen(path) > NAME) {
        put_record(&records, "path", path);
    }
    if (size > OCTAL_MAX) {
        snprintf(text, sizeof text, "%llu", (unsigned long long)size);
        put_record(&records, "size", text);
    }
    if (records.len > 0) {
        put_header(out, "pax", 'x', records.len, mtime_s);
        buf_append(out, records.data, records.len);
        tar_pad(out, records.len);
        buf_free(&records);
    }
    put_header(out, path, '0', size <= OCTAL_MAX ? size : 0, mtime_s);
}

void tar_pad(struct buf *out, uint64_t size)
{
    size_t tail = (size_t)(size % TAR_BLOCK);

    if (tail > 0) {
        buf_append(out, zeros, TAR_BLOCK - tail);
    }
}

void tar_end(struct buf *out)
{
    buf_append(out, zeros, TAR_BLOCK);
    buf_append(out, zeros, TAR_BLOCK);
}
