#include "edge-agent/link/state_file.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"

#define COPY "%s-copy"
#define FAILURES ".failures"
#define ATTEMPTS 3 /* one right after the other */
#define COPY_BYTES_MAX (4U << 20)

static void uncache(const char *path)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);

    if (fd >= 0) {
        (void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
        close(fd);
    }
}

/* ---- copies ---- */

static bool is_current(const char *copy, const char *path)
{
    struct stat a, b;

    return stat(copy, &a) == 0 && stat(path, &b) == 0 &&
           a.st_size == b.st_size && a.st_mtim.tv_sec == b.st_mtim.tv_sec &&
           a.st_mtim.tv_nsec == b.st_mtim.tv_nsec;
}

static int read_copy(const char *path, size_t bytes_max, struct buf *out)
{
    char *copy = mem_printf(COPY, path);
    int code = is_current(copy, path) ? fs_read(copy, bytes_max, out, NULL)
                                      : ERR_NOT_FOUND;

    free(copy);
    return code;
}

int state_file_read(const char *path, size_t bytes_max,
                    bool (*is_sound)(const void *arg, const struct buf *bytes),
                    const void *arg, struct buf *out, struct err *err)
{
    struct buf copy = {0};
    int code = 0;

    CHECK(out->len == 0);
    for (int i = 0; i < ATTEMPTS; i++) {
        buf_wipe(out);
        code = fs_read(path, bytes_max, out, err);
        if (code == 0 ? is_sound == NULL || is_sound(arg, out)
                      : code != ERR_IO) {
            return code;
        }
        uncache(path);
    }
    if (read_copy(path, bytes_max, &copy) == 0 &&
        (is_sound == NULL || is_sound(arg, &copy))) {
        buf_wipe(out);
        *out = copy;
        return 0;
    }
    buf_wipe(&copy);
    if (code != 0) {
        log_line(LOG_ERROR, "a file of the agent cannot be read", "path", path,
                 NULL);
    }
    return code;
}

void state_file_copy(const char *path, const struct buf *bytes)
{
    char *copy = mem_printf(COPY, path);
    struct stat st;

    if (bytes->len == 0 || stat(path, &st) != 0) {
        (void)unlink(copy);
    } else if (fs_write(copy, bytes->data, bytes->len, 0600, NULL) != 0 ||
               utimensat(AT_FDCWD, copy,
                         (struct timespec[]){st.st_atim, st.st_mtim}, 0) != 0) {
        /* An empty copy does not count, and keeps its inode on a full disk. */
        if (truncate(copy, 0) != 0) {
            (void)unlink(copy);
        }
    }
    free(copy);
}

static void repair(const char *path)
{
    struct buf own = {0}, copy = {0};
    int code = fs_read(path, COPY_BYTES_MAX, &own, NULL);
    bool has_copy = read_copy(path, COPY_BYTES_MAX, &copy) == 0;

    if (code == ERR_IO && has_copy &&
        fs_write(path, copy.data, copy.len, 0600, NULL) == 0) {
        log_line(LOG_WARN, "restored an unreadable file from its copy", "path",
                 path, NULL);
        state_file_copy(path, &copy);
    } else if (code != ERR_IO && !has_copy) {
        state_file_copy(path, &own);
    }
    buf_wipe(&own);
    buf_wipe(&copy);
}

void state_files_repair(const char *data)
{
    static const char *const names[] = {
        "erasures", "losses.json",  "mqtt-session", "parcel",
        "requests", "sources.json", "sync.json",    "update/state.json"};

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        char *path = mem_printf("%s/%s", data, names[i]);

        repair(path);
        free(path);
    }
}

/* ---- waiting ---- */

/* Returns the number of failures, after adding one if it @counts. */
static off_t failures(const char *path, bool counts)
{
    char *name = mem_printf("%s" FAILURES, path);
    int fd = open(name, O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW | O_CLOEXEC,
                  0600);
    off_t count = 0;

    if (fd >= 0) {
        count = lseek(fd, 0, SEEK_END);
        /* A hole needs no space, so a full disk counts, too. */
        count += counts && count < STATE_READINGS &&
                 ftruncate(fd, count + 1) == 0 && fsync(fd) == 0;
        close(fd);
    }
    free(name);
    return count;
}

bool state_file_failed(const char *path)
{
    return failures(path, true) >= STATE_READINGS;
}

void state_file_forget_failures(const char *path)
{
    char *name = mem_printf("%s" FAILURES, path);

    (void)unlink(name);
    free(name);
}

/* The file stays in the cache, where its owner then finds it. */
static bool is_readable(const char *path)
{
    char *copy = mem_printf(COPY, path);
    int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    uint8_t block[4096];
    ssize_t n = -1;

    while (fd >= 0 && (n = read(fd, block, sizeof block)) > 0) {
    }
    if (fd >= 0) {
        close(fd);
    }
    mem_wipe(block, sizeof block);
    if (n != 0 && is_current(copy, path)) {
        n = is_readable(copy) ? 0 : -1;
    }
    free(copy);
    return n == 0;
}

static bool is_state(const char *name, const char *stem, char joint)
{
    size_t len = strlen(stem);

    return text_starts(name, stem) &&
           (name[len] == '\0' || name[len] == joint) &&
           !text_ends(name, FAILURES);
}

static bool must_wait(const char *path, bool counts)
{
    struct stat st;

    if (fs_lacks(path) || (stat(path, &st) == 0 && !S_ISREG(st.st_mode)) ||
        is_readable(path)) {
        state_file_forget_failures(path);
        return false;
    }
    if (failures(path, counts) >= STATE_READINGS) {
        return false;
    }
    if (counts) {
        log_line(LOG_ERROR, STATE_UNREADABLE, "path", path, NULL);
    }
    return true;
}

bool state_files_wait(struct state_wait *w, const char *folder,
                      const char *stem, char joint)
{
    uint64_t now = clock_elapsed_ms();
    bool counts = now >= w->count_ms;
    DIR *dir = opendir(folder);

    w->count_ms = counts ? now + STATE_AGAIN_MS : w->count_ms;
    w->waits = false;
    for (struct dirent *e; dir != NULL && (e = readdir(dir)) != NULL;) {
        if (is_state(e->d_name, stem, joint)) {
            char *path = mem_printf("%s/%s", folder, e->d_name);

            w->waits |= must_wait(path, counts);
            free(path);
        }
    }
    if (dir != NULL) {
        closedir(dir);
    }
    return w->waits;
}
