#include "edge-agent/watch/watch_name.h"

#include <fnmatch.h>
#include <string.h>

#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/settings/config.h"
#include "base/text.h"

/* Returns the last part of @path, without the slashes that may follow it. */
static const char *last_part(const char *path, size_t *len)
{
    const char *end = path + strlen(path), *at;

    while (end > path && end[-1] == '/') {
        end--;
    }
    for (at = end; at > path && at[-1] != '/';) {
        at--;
    }
    *len = (size_t)(end - at);
    return at;
}

const char *watch_name_dir(const char *text)
{
    size_t len = strcspn(text, "/=");

    return text[len] == '=' ? text + len + 1 : text;
}

int watch_name_parse(const char *text, bool first, struct watch_name *out,
                     const char **dir, struct err *err)
{
    size_t len = strcspn(text, "/=");
    bool named = text[len] == '=';
    const char *path = watch_name_dir(text);
    const char *name = named ? text : last_part(text, &len);
    bool plain = named ? len == 0 : first;

    if (!plain && len <= 2 && strspn(name, ".") >= len) {
        return err_set(
            err, ERR_BAD_INPUT,
            "--watch %s: the folder needs a name for its keys; write "
            "--watch NAME=%s",
            text, path);
    }
    out->below = plain ? mem_strdup("") : mem_printf("%.*s/", (int)len, name);
    out->own = named ? NULL : mem_printf("%.*s/", (int)len, name);
    out->shared = plain && named;
    *dir = path;
    return 0;
}

bool watch_name_owns(const struct watch_name *names, size_t count, size_t own,
                     const char *key)
{
    size_t own_len = strlen(names[own].below);

    for (size_t i = 0; i < count; i++) {
        size_t len = strlen(names[i].below);
        if (text_starts(key, names[i].below) &&
            (len > own_len ||
             (len == own_len && i < own && !names[own].shared))) {
            return false;
        }
    }
    return true;
}

bool watch_name_matches(const struct config_list *patterns, const char *last)
{
    for (size_t i = 0; i < patterns->count; i++) {
        if (fnmatch(patterns->items[i], last, 0) == 0) {
            return true;
        }
    }
    return false;
}

void watch_name_warn_of_folders(const struct config_list *patterns)
{
    for (size_t i = 0; i < patterns->count; i++) {
        if (strchr(patterns->items[i], '/') != NULL) {
            log_line(LOG_WARN,
                     "a pattern with a folder matches nothing; give only the "
                     "file's name",
                     "pattern", patterns->items[i], NULL);
        }
    }
}
