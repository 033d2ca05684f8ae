#include "edge-agent/watch/watch_file.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "edge-agent/link/file_times.h"

#define ASIDE ".godwit-delivered."
/* A longer time since a file's birth comes from a clock that was set since. */
#define WRITING_MAX_MS (86400U * 1000)

int watch_file_folder(const char *root, const char *name, const char **last)
{
    int fd = open(root, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const char *slash;

    while (fd >= 0 && (slash = strchr(name, '/')) != NULL) {
        char *part = mem_printf("%.*s", (int)(slash - name), name);
        int next =
            openat(fd, part, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        int error = errno;
        free(part);
        close(fd);
        errno = error;
        fd = next;
        name = slash + 1;
    }
    *last = name;
    return fd;
}

int watch_file_open(const char *root, const char *name)
{
    const char *last;
    int dir = watch_file_folder(root, name, &last), fd = -1;

    if (dir >= 0) {
        fd = openat(dir, last, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
        close(dir);
    }
    return fd;
}

bool watch_file_is_remnant(uint64_t size, uint64_t changed_ns,
                           const struct stat *st, uint64_t born_ns)
{
    uint64_t now_ns = file_modified_ns(st);

    if ((uint64_t)st->st_size > size) {
        return false;
    }
    return now_ns == changed_ns || (st->st_size == 0 && size > 0) ||
           (now_ns < changed_ns && now_ns >= born_ns);
}

uint64_t watch_file_writing_ms(int dir, const char *last, const struct stat *st)
{
    uint64_t changed_ms = file_modified_ms(st);
    uint64_t born_ms = file_birth_ms(dir, last);

    if (born_ms == 0 || born_ms > changed_ms ||
        changed_ms - born_ms > WRITING_MAX_MS) {
        return 0;
    }
    return changed_ms - born_ms;
}

char *watch_file_identity(unsigned root, const char *name,
                          const struct stat *st)
{
    return mem_printf("%u.%" PRIx64 ".%" PRIx64 ".%s", root,
                      (uint64_t)st->st_size, file_modified_ns(st), name);
}

char *watch_file_aside(const char *last, const struct stat *st)
{
    return mem_printf(ASIDE "%" PRIx64 ".%" PRIx64 ".%s", (uint64_t)st->st_size,
                      file_modified_ns(st), last);
}

const char *watch_file_was(const char *last, const struct stat *st, bool *same)
{
    uint64_t size, time;
    int n = 0;

    if (!text_starts(last, ASIDE) ||
        sscanf(last + strlen(ASIDE), "%" SCNx64 ".%" SCNx64 ".%n", &size, &time,
               &n) != 2 ||
        n == 0 || last[strlen(ASIDE) + (size_t)n] == '\0') {
        return NULL;
    }
    *same = watch_file_is_remnant(size, time, st, 0);
    return last + strlen(ASIDE) + n;
}

char *watch_file_own_name(const char *name, const struct stat *st)
{
    const char *last = name_last(name);
    bool same = false;
    const char *was = watch_file_was(last, st, &same);

    return mem_printf("%.*s%s", (int)(last - name), name,
                      was != NULL ? was : last);
}

bool watch_file_set_aside(int dir, char **name, const struct stat *st)
{
    const char *last = name_last(*name);
    char *aside = watch_file_aside(last, st);
    bool ok = renameat(dir, last, dir, aside) == 0;

    if (ok) {
        char *path = mem_printf("%.*s%s", (int)(last - *name), *name, aside);
        free(*name);
        *name = path;
    }
    free(aside);
    return ok;
}
