/* target.h: what the bucket that gets a copy would do to it.
 *
 * S3 gives a copy only its bucket's default encryption, so a copy must ask for
 * its source's. And many stores treat a key as a path: MinIO stores "/a" as
 * "a", and does not list "a/b" while there is an "a".
 *
 * Threads: any; each function blocks its caller.
 */
#ifndef GODWIT_CLI_TARGET_H
#define GODWIT_CLI_TARGET_H

#include "client/s3_client.h"

#define TARGET_HEADERS_MAX 2

enum target_default { TARGET_CLEAR, TARGET_SSE_S3, TARGET_SSE_KMS };

struct target {
    struct s3_client *client;
    const char *bucket;
    bool same_store; /* as the source's, so it has the same master keys */
    /* What could not be found out is left as 0. */
    bool is_godwit, is_minio, keeps_keys;
    enum target_default encryption;
};

/* Fills the rest of @t. It fails only if there is no such bucket. */
int target_examine(struct target *t, struct err *err);

/* Returns false if no copy needs target_encryption. */
bool target_needs_asking(const struct target *t);
/* Writes the headers that keep the encryption of the object whose HEAD or GET
 * got @source, and returns their number. They point into @source. */
size_t target_encryption(const struct target *t,
                         const struct http_response *source,
                         struct http_header out[TARGET_HEADERS_MAX]);

/* Returns ERR_DENIED if @key might be stored as another. */
int target_check_key(const struct target *t, const char *key, struct err *err);
/* Returns ERR_NOT_FOUND if a listing lacks @key, which has just been stored. */
int target_check_listed(const struct target *t, const char *key,
                        struct err *err);

#endif
