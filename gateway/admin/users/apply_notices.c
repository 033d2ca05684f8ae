#include "gateway/admin/users/apply_notices.h"

#include <string.h>
#include <sys/stat.h>

#include "base/check.h"
#include "base/files/text_file.h"
#include "base/json/json_tree.h"
#include "gateway/http/notices.h"
#include "gateway/http/request.h"
#include "store/store.h"

static const struct json_node *first_user(const struct json_node *file)
{
    const struct json_node *users = json_at(file, "users");

    return users != NULL && users->kind == JSON_OBJECT ? users->first : NULL;
}

/* The file has only users of root's account. */
static bool declares_user(const struct json_node *file, const char *row)
{
    for (const struct json_node *user = first_user(file); user != NULL;
         user = user->next) {
        if (row[0] == '/' && strcmp(user->name, row + 1) == 0) {
            return true;
        }
    }
    return false;
}

static bool declares_key(const struct json_node *file, const char *access_key)
{
    for (const struct json_node *user = first_user(file); user != NULL;
         user = user->next) {
        JSON_EACH (key, user, "keys") {
            if (json_is_text(key, "access_key", access_key)) {
                return true;
            }
        }
    }
    return false;
}

void apply_notices_of_removal(struct request *r, const char *row,
                              const char *access_key)
{
    const char *path = r->store->options->apply;
    struct json_tree *tree = NULL;
    struct buf text = {0};
    struct stat st;

    CHECK((row == NULL) != (access_key == NULL));
    /* A pipe would block. With an unreadable file, no server starts. */
    if (path == NULL || stat(path, &st) != 0 || !S_ISREG(st.st_mode)) {
        return;
    }
    if (text_file_read(path, JSON_TREE_BYTES_MAX, &text, NULL) == 0 &&
        json_tree_read(text.data, text.len, &tree, NULL) == 0 &&
        (row != NULL ? declares_user(json_tree_root(tree), row)
                     : declares_key(json_tree_root(tree), access_key))) {
        notices_add(r,
                    "this %s returns at the server's next start, unless you "
                    "also remove it from the file of --apply",
                    row != NULL ? "user" : "key");
    }
    json_tree_free(tree);
    buf_free(&text);
}
