/* watch_loss.c: notices that a waiting file was overwritten or deleted.
 *
 * Size and time cannot tell, because a file loses nothing if it is touched,
 * extended or given a new header. So some bytes from its middle are compared.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/number.h"
#include "edge-agent/link/file_lease.h"
#include "edge-agent/link/file_times.h"
#include "edge-agent/spool/spool_disk.h"
#include "edge-agent/spool/spool_format.h"
#include "edge-agent/watch/watch_file.h"
#include "edge-agent/watch/watch_internal.h"

#define SAMPLE_BYTES 4096

/* Hashes what @fd has in the middle of its first @size bytes. */
static bool read_sample(int fd, off_t size, uint32_t *out)
{
    uint8_t bytes[SAMPLE_BYTES];
    off_t len = (off_t)smaller_u64(sizeof bytes, (uint64_t)size);
    ssize_t n = pread(fd, bytes, (size_t)len, (size - len) / 2);

    if (n < 0) {
        return false;
    }
    *out = spool_hash(bytes, (size_t)n);
    mem_wipe(bytes, (size_t)n);
    return true;
}

static bool is_complete(const struct watched *f, int fd)
{
    enum file_writer writer = file_lease_probe(fd, &f->seen);

    return writer == FILE_WRITER_NONE || (writer == FILE_WRITER_UNKNOWN &&
                                          (f->closed || watched_is_blocked(f)));
}

void watch_loss_sample(struct watched *f)
{
    int fd = f->sampled ? -1 : watch_file_open(watch_dir(f), f->name);
    struct stat st;

    if (fd >= 0) {
        f->sampled = is_complete(f, fd) &&
                     read_sample(fd, f->seen.st_size, &f->sample) &&
                     fstat(fd, &st) == 0 && file_is_same(&st, &f->seen);
        close(fd);
    }
    if (f->sampled) {
        watch_inventory_add(f->watch->inventory, f);
    }
}

bool watch_loss_is_waiting(const struct watched *f)
{
    return file_modified_ms(&f->seen) + WATCH_QUIET_MS < clock_real_ms() &&
           watch_parked_find(&f->watch->queue.parked, f) == NULL;
}

static bool has_other_entry(const struct watched *f)
{
    LIST_EACH (node, &f->watch->queue.files) {
        const struct watched *other = LIST_OF(node, struct watched, node);
        if (other != f && file_is_same(&other->seen, &f->seen)) {
            return true;
        }
    }
    return false;
}

/* Returns true if the file's folder has it under no name. */
static bool has_left_folder(const struct watched *f)
{
    const char *last;
    int fd = watch_file_folder(watch_dir(f), f->name, &last);
    DIR *dir = fd >= 0 ? fdopendir(fd) : NULL;
    bool found = false;

    if (dir == NULL) {
        if (fd >= 0) {
            close(fd);
        }
        return false;
    }
    for (const struct dirent *e; !found && (e = readdir(dir)) != NULL;) {
        struct stat st;
        found = fstatat(fd, e->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
                file_is_same(&st, &f->seen);
    }
    closedir(dir);
    return !found;
}

bool watch_loss_is_overwritten(const struct watched *f)
{
    int fd = f->sampled ? watch_file_open(watch_dir(f), f->name) : -1;
    uint32_t sample = 0;
    struct stat st;
    bool differs;

    if (fd < 0) {
        return false;
    }
    differs = fstat(fd, &st) == 0 && st.st_dev == f->seen.st_dev &&
              read_sample(fd, f->seen.st_size, &sample) && sample != f->sample;
    close(fd);
    return differs && watch_tree_is_mounted(f->watch->tree, f->volume) &&
           (st.st_ino == f->seen.st_ino ||
            (!has_other_entry(f) && has_left_folder(f)));
}

void watch_loss_note_name(const struct watched *found)
{
    LIST_EACH (node, &found->watch->queue.files) {
        struct watched *f = LIST_OF(node, struct watched, node);
        if (f->sampled && file_is_same(&f->seen, &found->seen) &&
            (f->root != found->root || strcmp(f->name, found->name) != 0)) {
            f->sampled = false;
        }
    }
}

bool watch_loss_is_removed(const struct watched *f)
{
    const char *last;
    int dir = watch_file_folder(watch_dir(f), f->name, &last);
    struct stat st;
    bool is_gone =
        (dir < 0 || fstatat(dir, last, &st, AT_SYMLINK_NOFOLLOW) != 0) &&
        errno == ENOENT;

    if (dir >= 0) {
        close(dir);
    }
    return is_gone && watch_tree_is_mounted(f->watch->tree, f->volume);
}

bool watch_loss_crowds_disk(const struct watched *f, int dir)
{
    const struct watched *latest = watch_queue_successor(&f->watch->queue, f);

    return latest != NULL &&
           spool_disk_free_bytes(dir) <
               2 * (uint64_t)latest->seen.st_size + SPOOL_SEGMENT;
}
