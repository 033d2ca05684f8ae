#include "store/open/mounts.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/files/text_file.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/threads/patience.h"

#define FILE_MAX ((size_t)1 << 20)

static char *file_of(const char *data)
{
    return mem_printf("%s/mounts", data);
}

/* The lines, as one text; none when there is no file. */
static int load(const char *data, struct buf *text, struct err *err)
{
    char *path = file_of(data);
    int rc = text_file_read_bytes(path, FILE_MAX, text, err);

    free(path);
    buf_char(text, '\0');
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* Call @fn with each line until it says true. */
static bool any_line(const struct buf *text,
                     bool (*fn)(const char *line, const char *arg),
                     const char *arg, char **which)
{
    const char *at = (const char *)text->data;

    while (*at != '\0') {
        size_t len = strcspn(at, "\r\n");
        char *line = mem_strndup(at, len);
        if (len > 0 && fn(line, arg)) {
            *which = line;
            return true;
        }
        free(line);
        at += len + (at[len] != '\0');
    }
    return false;
}

static bool is_same(const char *line, const char *mount)
{
    return strcmp(line, mount) == 0;
}

static int find_mount(const char *path, void *state, struct buf *out,
                      struct err *err)
{
    char *mount = fs_mount_point(path);

    (void)state;
    (void)err;
    buf_str(out, mount != NULL ? mount : "");
    free(mount);
    return 0;
}

static void add_line(struct buf *text, const char *mount)
{
    char *line = NULL;

    if (!any_line(text, is_same, mount, &line)) {
        text->len--; /* its end */
        buf_printf(text, "%s\n", mount);
        buf_char(text, '\0');
    }
    free(line);
}

int mounts_note(const char *data, const char *const *drives, size_t count,
                struct err *err)
{
    char *own = fs_mount_point(data), *path = file_of(data);
    struct buf text = {0};
    bool own_has_drive = false;
    int rc = load(data, &text, err);
    size_t len_before = text.len;

    for (size_t i = 0; i < count && rc == 0; i++) {
        struct buf found = {0};
        const char *mount;
        patience_call(drives[i], find_mount, NULL, 0, &found, NULL);
        mount = found.len > 0 ? (const char *)found.data : NULL;
        if (mount != NULL && own != NULL && strcmp(mount, own) == 0) {
            own_has_drive = true;
        } else if (mount != NULL) {
            add_line(&text, mount);
        }
        buf_free(&found);
    }
    /* Drives on other disks bring DATA back, and this file with it. */
    if (own_has_drive && text.data[0] != '\0' && strcmp(own, "/") != 0) {
        add_line(&text, own);
    }
    if (text.len > len_before) {
        rc = fs_write(path, text.data, text.len - 1, 0600, err);
    }
    buf_free(&text);
    free(own);
    free(path);
    return err_is_no_room(rc) ? 0 : rc; /* a full disk can still be read */
}

/* Is @folder below @line, where nothing is mounted? */
static bool is_away(const char *line, const char *folder)
{
    size_t len = strlen(line);
    char *mount;
    bool away;

    if (!text_starts(folder, line) ||
        (folder[len] != '/' && folder[len] != '\0')) {
        return false;
    }
    mount = fs_mount_point(line);
    away = mount == NULL || strcmp(mount, line) != 0;
    free(mount);
    return away;
}

/* Like realpath, but the names that are missing are kept, because a mount point
 * may have gone with its disk. */
static char *resolve(const char *path)
{
    char *whole = mem_printf("%s%s", path[0] == '/' ? "/." : "./", path);
    char *part = mem_strdup(whole), *found, *slash;
    struct buf out = {0};

    while ((found = realpath(part, NULL)) == NULL &&
           (slash = strrchr(part, '/')) != NULL) {
        *slash = '\0';
    }
    if (found != NULL) {
        buf_str(&out, strcmp(found, "/") != 0 ? found : "");
        for (const char *at = whole + strlen(part); *at != '\0'; at++) {
            if (at[0] != '/' || at[1] != '/') {
                buf_char(&out, *at);
            }
        }
        buf_char(&out, '\0');
    }
    free(found);
    free(part);
    free(whole);
    return (char *)out.data;
}

int mounts_judge(void *data, const char *path, uint16_t *drive, struct err *err)
{
    char *folder = resolve(path), *line = NULL;
    struct buf text = {0};
    int rc = load(data, &text, err);

    (void)drive;
    if (rc == 0 && folder != NULL && any_line(&text, is_away, folder, &line)) {
        rc = err_set(
            err, ERR_IO,
            "nothing is mounted at %s any more: mount the disk again. To start "
            "an empty drive in this folder instead, remove that mount point "
            "from %s/mounts",
            line, (const char *)data);
    }
    free(line);
    free(folder);
    buf_free(&text);
    return rc;
}
