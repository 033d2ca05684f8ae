/* dialect.h: whose rules a request is read by, where AWS and MinIO differ.
 *
 * Threads: as request.h.
 */
#ifndef GODWIT_GATEWAY_DIALECT_H
#define GODWIT_GATEWAY_DIALECT_H

#include "gateway/http/request.h"
#include "store/store.h"

/* Returns true if the server was started under the name "minio". */
static inline bool dialect_is_minio(const struct request *r)
{
    return r->store != NULL && r->store->options->minio.volumes.count > 0;
}

/* Returns true if the version id @text stands for none. AWS refuses an empty
 * one. */
static inline bool dialect_omits_version(const struct request *r,
                                         const char *text)
{
    return text != NULL && text[0] == '\0' && dialect_is_minio(r);
}

#endif
