/* s3_encryption.h: how a bucket encrypts when a request says nothing.
 *
 * Source: AWS S3 API Reference, PutBucketEncryption.
 * Threads: any.
 */
#ifndef GODWIT_STORE_S3_ENCRYPTION_H
#define GODWIT_STORE_S3_ENCRYPTION_H

#include <stdbool.h>
#include <stddef.h>

#include "meta/command/command.h"

struct buf;

enum sse_kind { SSE_NONE, SSE_C, SSE_S3, SSE_KMS };

struct s3_encryption {
    enum sse_kind kind; /* NONE: there is none */
    char name[META_MASTER_NAME_MAX + 1];
    bool bucket_key;
    bool blocks_sse_c; /* by BlockedEncryptionTypes */
};
/* What a kept <ServerSideEncryptionConfiguration> says. */
void s3_encryption_read(const void *p, size_t len, struct s3_encryption *out);
/* Appends a stored document to @out, in the form that clients get. */
void s3_encryption_show(const void *p, size_t len, struct buf *out);

/* A key id of aws:kms as clients write it: a name, an ARN that ends in
 * :key/name or :alias/name, or alias/name. False: it can be none. */
bool s3_sse_key_name(const char *id, char name[META_MASTER_NAME_MAX + 1]);

#endif
