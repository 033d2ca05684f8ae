/* move_users.h: users, groups and access keys of MinIO, created in this store.
 *
 * Nobody may do more here than there. So a user is left out if one of its
 * policies or groups cannot be moved, and gets its access key last, when all
 * that restricts it is in place. What is here already is never changed.
 *
 * Threads: one.
 */
#ifndef GODWIT_CLI_MOVE_USERS_H
#define GODWIT_CLI_MOVE_USERS_H

#include <stdbool.h>

struct err;
struct s3_client;

/* Moves what the export in @folder has (minio_export.h) to the store @to, and
 * prints a line for each group, user and key. With @check it creates nothing.
 * Clears *@whole if one that is enabled there is not here afterwards. */
int move_users(const char *folder, struct s3_client *to, bool check, bool json,
               bool *whole, struct err *err);

#endif
