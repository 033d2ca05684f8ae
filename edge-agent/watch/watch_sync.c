#include "edge-agent/watch/watch_sync.h"

#include <stdlib.h>
#include <string.h>
#include <sys/statfs.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/names.h"
#include "edge-agent/watch/watch_file.h"
#include "edge-agent/watch/watch_queue.h"

/* A sync of the file system also waits for the recording that is under way. */
#define SHARERS_MIN 4
#define FUSE_TYPE 0x65735546 /* It ignores syncfs. */

void watch_sync_note(struct watch_sync *s, const char *root, const char *name)
{
    size_t len = (size_t)(name_last(name) - name);

    for (size_t i = 0; i < s->count; i++) {
        const struct changed_folder *c = &s->folders[i];
        if (c->root == root && strlen(c->path) == len &&
            memcmp(c->path, name, len) == 0) {
            return;
        }
    }
    if (s->count == WATCH_SYNC_FOLDERS_MAX) {
        watch_sync_folders(s);
    }
    s->folders[s->count++] =
        (struct changed_folder){root, mem_strndup(name, len)};
}

/* A failure must not hold up the spool, whose disk may be another. */
void watch_sync_folders(void *arg)
{
    struct watch_sync *s = arg;

    while (s->count > 0) {
        const struct changed_folder *c = &s->folders[--s->count];
        const char *last = NULL;
        int fd = watch_file_folder(c->root, c->path, &last);

        if (fd >= 0) {
            (void)fsync(fd);
            close(fd);
        }
        free(c->path);
    }
}

void watch_sync_file(struct watch_sync *s, const struct watched *f,
                     size_t others)
{
    uint64_t now_ms = clock_mono_ms();
    struct statfs fs;

    if (s->device == f->seen.st_dev && f->changed_ms < s->synced_ms) {
        return;
    }
    if (others >= SHARERS_MIN && fstatfs(f->fd, &fs) == 0 &&
        (uint32_t)fs.f_type != FUSE_TYPE && syncfs(f->fd) == 0) {
        s->device = f->seen.st_dev;
        s->synced_ms = now_ms;
        return;
    }
    (void)fsync(f->fd); /* What can be read is better stored than left. */
}
