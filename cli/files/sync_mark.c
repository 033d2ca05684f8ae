#include "cli/files/sync_mark.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/wire.h"
#include "cli/files/sync_rule.h"
#include "crypto/digest.h"

#define STAMP_TRIES 16 /* one fails if a tick ends during it */
#define ATTRIBUTE "user.godwit.sync"
#define PIECE_BYTES 65536
#define SECOND_NS 1000000000

static bool set_mtime(const char *path, uint64_t ns)
{
    const struct timespec times[2] = {{.tv_nsec = UTIME_OMIT},
                                      {.tv_sec = (time_t)(ns / SECOND_NS),
                                       .tv_nsec = (long)(ns % SECOND_NS)}};

    return utimensat(AT_FDCWD, path, times, AT_SYMLINK_NOFOLLOW) == 0;
}

void sync_mark_stamp(const char *path, uint64_t time_ms, const char *etag,
                     bool opened)
{
    struct folder_file f;
    uint64_t set_ns = 0; /* a disk with coarse times does not keep it */

    for (int n = 0; n < STAMP_TRIES && folder_stat(path, &f, NULL) == 0; n++) {
        uint64_t ns = sync_rule_stamp_ns(time_ms, etag, &f, opened);
        if (f.mtime_ns == ns || (n > 0 && f.mtime_ns != set_ns) ||
            !set_mtime(path, ns)) {
            return;
        }
        set_ns = ns;
    }
}

static bool compute_fingerprint(const char *path, const char *etag, bool opened,
                                uint64_t *out)
{
    struct folder_file f;
    uint8_t *piece;
    ssize_t len;
    int fd;

    if (folder_stat(path, &f, NULL) != 0 || !f.regular) {
        return false;
    }
    fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    piece = mem_realloc(NULL, PIECE_BYTES);
    *out = crc64nvme(opened, etag, strlen(etag) + 1);
    while ((len = read(fd, piece, PIECE_BYTES)) > 0) {
        *out = crc64nvme(*out, piece, (size_t)len);
    }
    free(piece);
    close(fd);
    return len == 0;
}

void sync_mark_fingerprint(const char *path, uint64_t time_ms, const char *etag,
                           bool opened)
{
    uint64_t fingerprint;
    uint8_t value[sizeof fingerprint];

    if (compute_fingerprint(path, etag, opened, &fingerprint)) {
        store_u64(value, fingerprint);
        if (lsetxattr(path, ATTRIBUTE, value, sizeof value, 0) != 0 && opened) {
            set_mtime(path, sync_rule_time_with_hash_ns(time_ms, fingerprint));
            return;
        }
    }
    sync_mark_stamp(path, time_ms, etag, opened);
}

enum sync_mark sync_mark_check(const char *path, uint64_t time_ms,
                               const char *etag, bool opened)
{
    struct folder_file f;
    uint64_t fingerprint;
    uint8_t value[sizeof fingerprint];
    bool recorded =
        lgetxattr(path, ATTRIBUTE, value, sizeof value) == sizeof value;

    /* Without an ETag, nothing would show that the object has changed. */
    if (etag[0] == '\0' || !(recorded || opened) ||
        !compute_fingerprint(path, etag, opened, &fingerprint)) {
        return SYNC_MARK_UNFIT;
    }
    if (recorded && fingerprint == load_u64(value)) {
        return SYNC_MARK_IN_ATTRIBUTE;
    }
    if (!recorded && folder_stat(path, &f, NULL) == 0 &&
        f.mtime_ns == sync_rule_time_with_hash_ns(time_ms, fingerprint)) {
        return SYNC_MARK_IN_TIME;
    }
    return SYNC_MARK_UNFIT;
}
