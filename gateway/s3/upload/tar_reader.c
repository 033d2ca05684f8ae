#include "gateway/s3/upload/tar_reader.h"

#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "fleet/tar.h"

struct tar_reader {
    struct archive *archive;
    tar_fetch fetch;
    void *arg;
    uint64_t size;
    uint64_t at;        /* what libarchive gets next */
    uint64_t member_at; /* where the headers of the present member begin */
    uint64_t headers_at, headers_end; /* of the member that was read last */
    bool is_open;
    int code; /* of a read that failed */
    struct err why;
    uint8_t block[TAR_BLOCK];
};

static uint64_t padded(uint64_t size)
{
    return (size + TAR_BLOCK - 1) / TAR_BLOCK * TAR_BLOCK;
}

/* The block is a copy, because the caller fetches other bytes between two
 * members. Zeros follow the archive, since some programs leave them out. */
static la_ssize_t on_read(struct archive *, void *arg, const void **block)
{
    struct tar_reader *r = arg;

    memset(r->block, 0, TAR_BLOCK);
    if (r->at - r->member_at >= TAR_HEADERS_MAX) {
        r->code = err_set(&r->why, ERR_LIMIT,
                          "byte %llu of the tar: a member's headers are longer "
                          "than %d bytes",
                          (unsigned long long)r->member_at, TAR_HEADERS_MAX);
    } else if (r->at < r->size) {
        size_t len =
            r->size - r->at < TAR_BLOCK ? (size_t)(r->size - r->at) : TAR_BLOCK;
        const uint8_t *p;

        r->code = r->fetch(r->arg, r->at, len, &p, &r->why);
        if (r->code == 0) {
            memcpy(r->block, p, len);
        }
    }
    r->at += TAR_BLOCK;
    *block = r->block;
    return r->code == 0 ? TAR_BLOCK : ARCHIVE_FATAL;
}

static la_int64_t on_skip(struct archive *, void *arg, la_int64_t len)
{
    struct tar_reader *r = arg;

    r->at += (uint64_t)len;
    return len;
}

struct tar_reader *tar_reader_new(tar_fetch fetch, void *arg, uint64_t size)
{
    struct tar_reader *r = mem_alloc(sizeof *r);

    *r = (struct tar_reader){.archive = archive_read_new(),
                             .fetch = fetch,
                             .arg = arg,
                             .size = size};
    CHECK(r->archive != nullptr);
    CHECK(archive_read_support_format_tar(r->archive) == ARCHIVE_OK);
    return r;
}

void tar_reader_free(struct tar_reader *r)
{
    if (r != nullptr) {
        archive_read_free(r->archive);
        free(r);
    }
}

static uint64_t position(const struct tar_reader *r)
{
    return (uint64_t)archive_filter_bytes(r->archive, 0);
}

static int refuse(const struct tar_reader *r, const char *why, struct err *err)
{
    return err_set(err, ERR_BAD_INPUT, "byte %llu of the tar: %s",
                   (unsigned long long)r->member_at, why);
}

/* Says why a call of libarchive has failed. */
static int failure(const struct tar_reader *r, struct err *err)
{
    const char *why = archive_error_string(r->archive);

    if (r->code != 0) {
        return err_set(err, r->code, "%s", r->why.text);
    }
    if (r->at > r->size) {
        return refuse(r, "a member is truncated", err);
    }
    return refuse(r, why != nullptr ? why : "a header is invalid", err);
}

static enum tar_type type_of(struct archive_entry *entry)
{
    if (archive_entry_hardlink(entry) != nullptr ||
        archive_entry_sparse_count(entry) > 0) {
        return TAR_OTHER;
    }
    switch (archive_entry_filetype(entry)) {
        case AE_IFREG:
            return TAR_FILE;
        case AE_IFDIR:
            return TAR_FOLDER;
        default:
            return TAR_OTHER;
    }
}

static int take_member(struct tar_reader *r, struct archive_entry *entry,
                       struct tar_member *out, struct err *err)
{
    const char *path = archive_entry_pathname(entry);
    enum tar_type type = type_of(entry);
    uint64_t size = (uint64_t)archive_entry_size(entry);
    uint64_t offset = position(r);
    time_t mtime_s = archive_entry_mtime(entry);

    path = path != nullptr ? path : "";
    if (strlen(path) > TAR_PATH_MAX) {
        return err_set(err, ERR_LIMIT,
                       "a path in the tar is longer than %d bytes",
                       TAR_PATH_MAX);
    }
    if (offset > r->size || (type == TAR_FILE && size > r->size - offset)) {
        return refuse(r, "a member is truncated", err);
    }
    if (archive_read_data_skip(r->archive) != ARCHIVE_OK) {
        return failure(r, err);
    }
    if (position(r) > padded(r->size)) {
        return refuse(r, "a member is truncated", err);
    }
    /* The caller takes a file's bytes as they lie in the archive. */
    if (type == TAR_FILE && position(r) - offset != padded(size)) {
        type = TAR_OTHER;
    }
    strcpy(out->path, path);
    out->type = type;
    out->size = type == TAR_FILE ? size : 0;
    out->offset = offset;
    out->mtime_s = mtime_s > 0 ? (uint64_t)mtime_s : 0;
    r->headers_at = r->member_at;
    r->headers_end = offset;
    r->member_at = position(r);
    return 0;
}

int tar_reader_next(struct tar_reader *r, struct tar_member *out, bool *more,
                    struct err *err)
{
    struct archive_entry *entry;
    int status;

    if (!r->is_open && archive_read_open2(r->archive, r, nullptr, on_read,
                                          on_skip, nullptr) != ARCHIVE_OK) {
        return failure(r, err);
    }
    r->is_open = true;
    status = archive_read_next_header(r->archive, &entry);
    if (status == ARCHIVE_EOF && r->code == 0) {
        *more = false;
        return 0;
    }
    /* In the C locale, libarchive warns that it cannot convert a name that is
     * not ASCII, and keeps its bytes. That is wanted: in a UTF-8 locale it
     * would normalize the name, which is another key. */
    if (status == ARCHIVE_WARN && archive_errno(r->archive) == EILSEQ) {
        status = ARCHIVE_OK;
    }
    if (status != ARCHIVE_OK || r->code != 0) {
        return failure(r, err);
    }
    *more = true;
    return take_member(r, entry, out, err);
}

/* ---- pax records, of which libarchive shows only those that it knows ---- */

constexpr size_t SIZE_AT = 124; /* in a header */
constexpr size_t SIZE_LEN = 12;
constexpr size_t TYPE_AT = 156;

/* A record is "LENGTH NAME=VALUE\n", and LENGTH counts all of it. Records with
 * binary values, such as extended attributes, are left out. */
static int each_record(const char *p, size_t len, tar_record_fn *fn, void *arg,
                       struct err *err)
{
    while (len > 0 && *p != '\0') {
        const char *blank = memchr(p, ' ', len);
        size_t digits = blank != nullptr ? (size_t)(blank - p) : 0;
        uint64_t size;

        if (digits == 0 || !text_u64_n(p, digits, &size) || size > len ||
            size < digits + 2) {
            return err_set(err, ERR_BAD_INPUT, "a pax record is invalid");
        }
        size_t text_len = (size_t)size - digits - 2;
        char *name = mem_strndup(blank + 1, text_len);
        char *equals = strlen(name) == text_len ? strchr(name, '=') : nullptr;
        int rc = 0;

        if (equals != nullptr) {
            *equals = '\0';
            rc = fn(arg, name, equals + 1, err);
        }
        free(name);
        if (rc != 0) {
            return rc;
        }
        p += size;
        len -= (size_t)size;
    }
    return 0;
}

int tar_reader_records(struct tar_reader *r, tar_record_fn *fn, void *arg,
                       struct err *err)
{
    CHECK(r->headers_at <= r->headers_end && r->headers_end <= r->size);
    size_t left = (size_t)(r->headers_end - r->headers_at);
    const uint8_t *p = nullptr;

    if (left <= TAR_BLOCK || left > TAR_HEADERS_MAX) { /* or a sparse map */
        return 0;
    }
    int rc = r->fetch(r->arg, r->headers_at, left, &p, err);

    /* Each header before the member's own is followed by its data. */
    while (rc == 0 && left > TAR_BLOCK) {
        char digits[SIZE_LEN + 1] = "";

        memcpy(digits, p + SIZE_AT, SIZE_LEN);
        uint64_t size = strtoull(digits, nullptr, 8);
        if (size > left || padded(size) > left - TAR_BLOCK) {
            break;
        }
        if (p[TYPE_AT] == 'x') {
            rc = each_record((const char *)p + TAR_BLOCK, (size_t)size, fn, arg,
                             err);
        }
        p += TAR_BLOCK + padded(size);
        left -= TAR_BLOCK + (size_t)padded(size);
    }
    return rc;
}
