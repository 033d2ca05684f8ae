#include "cli/remotes/minio_export.h"

#include <stdbool.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/files/text_file.h"
#include "base/json/json_tree.h"
#include "base/mem.h"

/* For each file. A service account with a short policy has about 1 KiB and 30
 * values, so these are enough for 100,000. */
#define BYTES_MAX ((size_t)256 << 20)
#define VALUES_MAX ((size_t)4 << 20)

static const char *const names[MINIO_FILES] = {
    [MINIO_POLICIES] = "policies",
    [MINIO_USERS] = "users",
    [MINIO_GROUPS] = "groups",
    [MINIO_KEYS] = "svcaccts",
    [MINIO_USER_POLICIES] = "user_mappings",
    [MINIO_GROUP_POLICIES] = "group_mappings"};

static bool is_folder(const char *path)
{
    struct stat st;

    return stat(path, &st) == 0 && S_ISDIR(st.st_mode);
}

/* No file may be missing: the one that is could have had a Deny. */
static int read_file(const char *folder, enum minio_file file,
                     struct minio_export *e, struct err *err)
{
    char *path = mem_printf("%s/%s.json", folder, names[file]);
    struct json_tree **out = &e->trees[file];
    struct buf text = {0};
    int rc = text_file_read_bytes(path, BYTES_MAX, &text, err);

    if (rc == 0 &&
        json_tree_read_large(text.data, text.len, VALUES_MAX, out, err) != 0) {
        rc = err_wrap(err, ERR_BAD_INPUT, "%s", path);
    }
    if (rc == 0 && json_tree_root(*out)->kind != JSON_OBJECT) {
        rc = err_set(err, ERR_BAD_INPUT, "%s: is not a JSON object", path);
    }
    if (file == MINIO_POLICIES) {
        e->policies = text;
    } else {
        buf_wipe(&text);
    }
    free(path);
    return rc == 0 ? 0 : ERR_BAD_INPUT;
}

int minio_export_read(const char *folder, struct minio_export *out,
                      struct err *err)
{
    char *inner = mem_printf("%s/iam-assets", folder);
    const char *assets = is_folder(inner) ? inner : folder;
    int rc = 0;

    *out = (struct minio_export){0};
    if (!is_folder(assets)) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "%s: is not a folder; unzip the export, and give the path "
                     "of its folder iam-assets",
                     folder);
    }
    for (int i = 0; i < MINIO_FILES && rc == 0; i++) {
        rc = read_file(assets, (enum minio_file)i, out, err);
    }
    free(inner);
    return rc;
}

void minio_export_close(struct minio_export *e)
{
    for (int i = 0; i < MINIO_FILES; i++) {
        json_tree_free(e->trees[i]);
    }
    buf_free(&e->policies);
}

const struct json_node *minio_export_file(const struct minio_export *e,
                                          enum minio_file file)
{
    return json_tree_root(e->trees[file]);
}

const char *minio_export_text(const struct json_node *item, const char *name)
{
    const struct json_node *member = json_tree_member(item, name);

    return member != NULL ? member->text : "";
}
