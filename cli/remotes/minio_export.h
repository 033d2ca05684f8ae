/* minio_export.h: the files of `mc admin cluster iam export`, unpacked.
 *
 * Each file is a JSON object whose members are named after a user, a group, a
 * policy or an access key.
 *
 * Threads: one.
 */
#ifndef GODWIT_CLI_MINIO_EXPORT_H
#define GODWIT_CLI_MINIO_EXPORT_H

#include "base/buf.h"

struct err;
struct json_node;
struct json_tree;

enum minio_file {
    MINIO_POLICIES,       /* the documents */
    MINIO_USERS,          /* secretKey, status; the name is the access key */
    MINIO_GROUPS,         /* members, status */
    MINIO_KEYS,           /* service accounts: parent, secretKey, status, ... */
    MINIO_USER_POLICIES,  /* policy: names, separated by commas */
    MINIO_GROUP_POLICIES, /* the same */
    MINIO_FILES
};

struct minio_export {
    struct json_tree *trees[MINIO_FILES];
    /* Only the nodes of the policies keep their raw text, which is here. */
    struct buf policies;
};

/* Reads the folder iam-assets, or the folder that contains it. ERR_BAD_INPUT
 * names the file and the reason. Close @out even after a failure. */
int minio_export_read(const char *folder, struct minio_export *out,
                      struct err *err);
void minio_export_close(struct minio_export *e);

const struct json_node *minio_export_file(const struct minio_export *e,
                                          enum minio_file file);
/* Returns the text of the member @name of @item, or "" if there is none. @item
 * may be NULL. */
const char *minio_export_text(const struct json_node *item, const char *name);

#endif
