#include "base/files/mount.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "base/mem.h"
#include "base/text.h"

/* Returns the first line of @path that begins with @prefix, or NULL. */
static char *find_line(const char *path, const char *prefix)
{
    FILE *file = fopen(path, "re");
    char *line = NULL;
    size_t size = 0;

    if (file == NULL) {
        return NULL;
    }
    while (getline(&line, &size, file) > 0) {
        if (text_starts(line, prefix)) {
            fclose(file);
            return line;
        }
    }
    fclose(file);
    free(line);
    return NULL;
}

static char *mount_line(int fd)
{
    static const char label[] = "mnt_id:";
    char text[64], *info;

    snprintf(text, sizeof text, "/proc/self/fdinfo/%d", fd);
    info = find_line(text, label);
    if (info == NULL) {
        return NULL;
    }
    snprintf(text, sizeof text, "%lu ",
             strtoul(info + strlen(label), NULL, 10));
    free(info);
    return find_line("/proc/self/mountinfo", text);
}

bool mount_find(int fd, struct mount *out)
{
    static const char separator[] = " - ";
    char *rest = out->line = mount_line(fd);
    unsigned high, low;

    strsep(&rest, " "); /* its id */
    strsep(&rest, " "); /* that of its parent */
    if (rest == NULL || strstr(rest, separator) == NULL) {
        return false;
    }
    if (sscanf(rest, "%u:%u", &high, &low) != 2) {
        return false;
    }
    out->device = makedev(high, low);
    char *fields = rest;

    rest = strstr(rest, separator) + strlen(separator);
    strsep(&fields, " "); /* the device */
    out->root = strsep(&fields, " ");
    out->type = strsep(&rest, " ");
    out->source = strsep(&rest, " ");
    out->options = strsep(&rest, "\n");
    return out->options != NULL;
}

char *mount_share_name(int fd)
{
    struct mount m = {};
    char *name = nullptr;

    if (!mount_find(fd, &m)) {
        free(m.line);
        return nullptr;
    }
    /* A source such as /dev/sda1 or s3fs stands for one volume after another.
     */
    if (text_starts(m.source, "//") ||
        (m.source[0] != '/' && strchr(m.source, ':') != nullptr)) {
        name = mem_printf("%s %s %s", m.type, m.source, m.root);
    } else if (strcmp(m.type, "overlay") == 0) {
        name = mem_printf("%s %s %s", m.type, m.options, m.root);
    }
    free(m.line);
    return name;
}
