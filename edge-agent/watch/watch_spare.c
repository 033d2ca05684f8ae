#include "edge-agent/watch/watch_spare.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/files/whole_file.h"
#include "base/names.h"
#include "base/text.h"
#include "edge-agent/agent.h"
#include "edge-agent/watch/watch_file.h"
#include "edge-agent/watch/watch_tree.h"

bool watch_spare_is_temporary(const char *name)
{
    return text_ends(name, ".tmp") || text_ends(name, ".part") ||
           text_ends(name, ".filepart") || text_ends(name, ".crdownload") ||
           whole_file_is_part(name);
}

bool watch_spare_name(const char *name, const struct stat *st, bool *delivered)
{
    const char *last = name_last(name);

    if (last[0] == '.') {
        return watch_file_was(last, st, delivered) == NULL;
    }
    return watch_spare_is_temporary(last);
}

bool watch_spare_log(const struct config_list *followed, const struct stat *st)
{
    for (size_t i = 0; i < followed->count; i++) {
        struct stat log;
        if (stat(strchr(followed->items[i], '=') + 1, &log) == 0 &&
            log.st_dev == st->st_dev && log.st_ino == st->st_ino) {
            return true;
        }
    }
    return false;
}

/* Returns ERR_BAD_INPUT if the file @path, or the files of the folder @path,
 * would be taken. @path may be NULL. */
static int spare(const struct watch_tree *tree, bool below, const char *path,
                 struct err *err)
{
    char *file = path != NULL ? realpath(path, NULL) : NULL;
    struct stat st;
    bool is_folder =
        file != NULL && stat(file, &st) == 0 && S_ISDIR(st.st_mode);
    int code = 0;

    for (unsigned i = 0; file != NULL && i < watch_tree_count(tree); i++) {
        char *dir = realpath(watch_tree_dir(tree, i), NULL);
        const char *rest =
            dir != NULL && text_starts(file, dir) ? file + strlen(dir) : "";

        rest -=
            *rest != '\0' && dir[1] == '\0'; /* The root ends in its slash. */
        if ((dir != NULL && strcmp(dir, file) == 0) ||
            (*rest == '/' && strstr(rest, "/.") == NULL &&
             (below || (!is_folder && strchr(rest + 1, '/') == NULL)))) {
            code = err_set(
                err, ERR_BAD_INPUT,
                "--watch %s: the agent would upload and delete its own file %s",
                dir, file);
        }
        free(dir);
    }
    free(file);
    return code;
}

/* Other folders in DATA are the user's. */
static const char *const own_folders[] = {
    "accounts", "cache", "identity", "ring", "spool", "tail", "update"};

int watch_spare_own_files(const struct watch_tree *tree,
                          const struct agent_config *c, struct err *err)
{
    char *lock = agent_path(c->data, "lock");
    char *parcel =
        c->receive != NULL ? agent_path(c->receive, "current") : NULL;
    const char *own[] = {lock,
                         parcel,
                         c->config,
                         c->token_file,
                         c->access_key_file,
                         c->mqtt_login_file,
                         c->mqtt_key,
                         c->mqtt_cert,
                         c->mqtt_ca,
                         c->s3_ca,
                         c->watch_leave ? NULL : "/proc/self/exe"};
    int code = 0;

    for (size_t i = 0; code == 0 && i < sizeof own / sizeof own[0]; i++) {
        code = spare(tree, c->watch_subfolders, own[i], err);
    }
    for (size_t i = 0;
         code == 0 && i < sizeof own_folders / sizeof own_folders[0]; i++) {
        char *path = agent_path(c->data, own_folders[i]);

        code = spare(tree, c->watch_subfolders, path, err);
        free(path);
    }
    free(lock);
    free(parcel);
    return code;
}
