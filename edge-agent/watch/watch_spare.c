#include "edge-agent/watch/watch_spare.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/files/whole_file.h"
#include "base/mem.h"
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
typedef int spare_fn(const void *arg, const struct agent_config *c,
                     const char *path, struct err *err);

static int spare_from_folders(const void *tree, const struct agent_config *c,
                              const char *path, struct err *err)
{
    const bool below = c->watch_subfolders;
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

/* A log that is missing counts by its folder, because its rotated files are
 * read too. */
static int spare_from_log(const void *log, const struct agent_config *c,
                          const char *path, struct err *err)
{
    char *own = path != nullptr ? realpath(path, nullptr) : nullptr;
    char *real = realpath(log, nullptr);
    int code = 0;

    (void)c;
    if (real == nullptr) {
        char *folder =
            mem_strndup(log, (size_t)(name_last(log) - (const char *)log));

        real = realpath(folder, nullptr);
        free(folder);
    }
    if (own != nullptr && real != nullptr && text_starts(real, own) &&
        (real[strlen(own)] == '\0' || real[strlen(own)] == '/')) {
        code = err_set(err, ERR_BAD_INPUT,
                       "tail: the agent would upload its own file %s",
                       (const char *)log);
    }
    free(real);
    free(own);
    return code;
}

/* Other folders in DATA are the user's. */
static const char *const own_folders[] = {
    "accounts", "cache", "identity", "ring", "spool", "tail", "update"};

static int spare_own(spare_fn *spare, const void *arg,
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
        code = spare(arg, c, own[i], err);
    }
    for (size_t i = 0;
         code == 0 && i < sizeof own_folders / sizeof own_folders[0]; i++) {
        char *path = agent_path(c->data, own_folders[i]);

        code = spare(arg, c, path, err);
        free(path);
    }
    free(lock);
    free(parcel);
    return code;
}

int watch_spare_own_files(const struct watch_tree *tree,
                          const struct agent_config *c, struct err *err)
{
    return spare_own(spare_from_folders, tree, c, err);
}

int watch_spare_validate_logs(const struct config_list *followed,
                              const struct agent_config *c, struct err *err)
{
    for (size_t i = 0; i < followed->count; i++) {
        const char *equals = strchr(followed->items[i], '=');

        /* Without a name, it is refused when it is opened. */
        if (equals != nullptr &&
            spare_own(spare_from_log, equals + 1, c, err) != 0) {
            return ERR_BAD_INPUT;
        }
    }
    return 0;
}
