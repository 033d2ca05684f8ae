#include "meta/restore/stand_in.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"

#define STEP_BYTES (64 << 20)

/* The reserve and the spare files of the log only hold space. */
static bool has_content(int dir, const char *name)
{
    struct stat st;

    return strcmp(name, "reserve") != 0 && !text_starts(name, "spare-") &&
           (fstatat(dir, name, &st, 0) != 0 || S_ISREG(st.st_mode));
}

static int copy_file(int dir, const char *name, const char *to, struct err *err)
{
    char *path = mem_printf("%s/%s", to, name);
    int in = openat(dir, name, O_RDONLY | O_CLOEXEC);
    int out =
        in < 0 ? -1 : open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    ssize_t sent = out < 0 ? -1 : 1;
    int rc;

    while (sent > 0) {
        sent = sendfile(out, in, NULL, STEP_BYTES);
    }
    rc = sent < 0 ? err_errno(err, "%s: copy to %s", name, to) : 0;
    if (out >= 0) {
        close(out);
    }
    if (in >= 0) {
        close(in);
    }
    free(path);
    return rc;
}

static int copy_files(const char *from, const char *to, struct err *err)
{
    DIR *dir = opendir(from);
    int rc = 0;

    if (dir == NULL) {
        return err_errno(err, "%s: open", from);
    }
    while (rc == 0) {
        const struct dirent *entry;
        errno = 0;
        if ((entry = readdir(dir)) == NULL) {
            rc = errno != 0 ? err_errno(err, "%s: list", from) : 0;
            break;
        }
        if (has_content(dirfd(dir), entry->d_name)) {
            rc = copy_file(dirfd(dir), entry->d_name, to, err);
        }
    }
    closedir(dir);
    return rc;
}

/* The flags of a file system do not show that an error has made it read-only.
 */
static bool is_read_only(const char *dir)
{
    int fd = open(dir, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);

    if (fd < 0) {
        return errno == EROFS;
    }
    close(fd);
    return false;
}

int stand_in_make(const char *dir, char **out, struct err *err)
{
    const char *temp = getenv("TMPDIR");
    char *path;
    int rc;

    *out = NULL;
    if (!is_read_only(dir)) {
        return 0;
    }
    path = mem_printf("%s/godwit-backup-XXXXXX",
                      temp != NULL && temp[0] != '\0' ? temp : "/var/tmp");
    rc = mkdtemp(path) != NULL ? copy_files(dir, path, err)
                               : err_errno(err, "%s: create", path);
    if (rc != 0) {
        stand_in_remove(path);
        return err_wrap(
            err, rc, "%s is read-only, so it must be copied to $TMPDIR", dir);
    }
    *out = path;
    return 0;
}

void stand_in_remove(char *path)
{
    DIR *dir = path != NULL ? opendir(path) : NULL;

    if (dir != NULL) {
        for (const struct dirent *entry; (entry = readdir(dir)) != NULL;) {
            (void)unlinkat(dirfd(dir), entry->d_name, 0);
        }
        closedir(dir);
        (void)rmdir(path);
    }
    free(path);
}
