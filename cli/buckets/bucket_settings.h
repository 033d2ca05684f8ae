/* bucket_settings.h: reads a bucket's versioning, Object Lock, default
 * encryption and public reading through the S3 API, so with the caller's own
 * rights. The words for their values are those of `godwit bucket set`.
 *
 * Threads: the main thread.
 */
#ifndef GODWIT_CLI_BUCKET_SETTINGS_H
#define GODWIT_CLI_BUCKET_SETTINGS_H

#include <stdbool.h>
#include <stdint.h>

#include "store/documents/public_read.h"
#include "store/documents/s3_encryption.h"

struct err;
struct json_node;
struct json_writer;
struct s3_client;

struct bucket {
    struct s3_client *client;
    const char *name;
    bool absent; /* it is still to be created, and has no documents */
    bool is_new; /* it was just created, so it has no unreadable documents */
    /* Stand-ins for documents whose reading is denied, "" for none; or NULL. */
    const struct json_node *settings;
};

enum versioning { VERSIONING_OFF, VERSIONING_ON, VERSIONING_SUSPENDED };

struct bucket_lock {
    bool on;
    /* The default retention; there is none if @count is 0. */
    bool compliance, years;
    uint64_t count;
};

struct bucket_public {
    struct public_read read; /* @otherwise also covers the bucket's ACL */
    unsigned block;          /* of enum access_block */
    bool by_statement;       /* @read.otherwise, without the ACL */
};

/* Sets *@out, which the caller frees, to the document @sub or to NULL. */
int bucket_document(const struct bucket *b, const char *sub, char **out,
                    struct err *err);

int bucket_versioning(const struct bucket *b, enum versioning *out,
                      struct err *err);
int bucket_lock(const struct bucket *b, struct bucket_lock *out,
                struct err *err);
int bucket_encryption(const struct bucket *b, struct s3_encryption *out,
                      struct err *err);
/* @policy is the bucket's, or NULL. After ERR_DENIED, @out is as if the bucket
 * lacked the public access block or the ACL that may not be read. */
int bucket_public(const struct bucket *b, const char *policy,
                  struct bucket_public *out, struct err *err);

/* Writes the settings as members, except those that cannot be read. It fails
 * only if none can. */
int bucket_settings_json(const struct bucket *b, struct json_writer *w,
                         struct err *err);

#endif
