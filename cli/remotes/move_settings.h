/* move_settings.h: a bucket and its settings, brought from the old store.
 *
 * Only the server has the old store's key, so it reads the settings there. They
 * are stored here by S3 requests, which check them like any others.
 *
 * Threads: one.
 */
#ifndef GODWIT_CLI_MOVE_SETTINGS_H
#define GODWIT_CLI_MOVE_SETTINGS_H

#include <stdbool.h>

struct buf;
struct err;
struct s3_client;

struct move_bucket {
    struct s3_client *client; /* of this store */
    const char *remote, *name;
    struct buf *left_out; /* gets a line for each thing that is not copied */
};

void move_leave_out(const struct move_bucket *b, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Gets the old store's document @sub, or "" if it has none. The caller frees
 * it, even after a failure. @of_minio, unless NULL, tells a policy of MinIO. */
int move_read_setting(const struct move_bucket *b, const char *sub, char **out,
                      bool *of_minio, struct err *err);

/* The same for this store's document. */
int move_read_own_setting(const struct move_bucket *b, const char *sub,
                          char **out, struct err *err);

/* Returns true if the array @list in this store's answer to GET @path has an
 * item called @name. */
bool move_has_named(const struct move_bucket *b, const char *path,
                    const char *list, const char *name);

/* Creates the bucket unless it exists, with the versioning and Object Lock that
 * it has in the old store. Only @force suspends versioning that is on here. */
int move_bucket(const struct move_bucket *b, bool force, struct err *err);

/* Brings all settings but the lifecycle rules. It prints each that it could not
 * bring, and returns false if there was one. With @again it also removes those
 * that the old store lacks; without, it warns of each that it replaces. */
bool move_settings(const struct move_bucket *b, bool again);

/* Names the lifecycle rules that are left out: all, if the bucket has its own.
 * The others are copied only at the switch, because earlier they could expire a
 * version whose successor has not arrived. A later switch reminds of them. */
enum move_rules { MOVE_RULES_PREVIEW, MOVE_RULES_COPY, MOVE_RULES_REMIND };
int move_lifecycle(const struct move_bucket *b, enum move_rules what,
                   struct err *err);

#endif
