/* move_users.h: users, groups and access keys of MinIO, created in this store.
 *
 * Nobody may do more here than there. So a user is left out if one of its
 * policies or groups cannot be moved, and is disabled if an earlier import has
 * brought it. A user or group that was made here is compared, and is a failure
 * if it may do more. The server applies each item (gateway/import/import.h).
 *
 * Threads: one.
 */
#ifndef GODWIT_CLI_MOVE_USERS_H
#define GODWIT_CLI_MOVE_USERS_H

#include <stdbool.h>

struct err;
struct s3_client;

struct move_users_options {
    const char *folder; /* of the export (minio_export.h) */
    const char *source; /* tells several MinIOs apart; NULL: find out */
    bool check;         /* change nothing */
    bool force;         /* it is the same MinIO, even if all users are new */
    bool root_keys;     /* also import the service accounts of root */
    bool allows_wider;  /* accept who has more rights here, and was made here */
    bool json;
};

/* Imports the export to the store @to, and prints a line for each group, user
 * and key. Clears *@whole if the store does not match the export afterwards. */
int move_users(const struct move_users_options *o, struct s3_client *to,
               bool *whole, struct err *err);

#endif
