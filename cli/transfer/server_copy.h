/* server_copy.h: copies an object of any size within one store.
 *
 * CopyObject takes at most 5 GiB, unless the store can share the source's
 * bytes. A larger object that it refuses is copied with UploadPartCopy, and
 * gets the type, metadata, tags and encryption that CopyObject would give it.
 *
 * Threads: a copy runs threads of its own and blocks its caller.
 */
#ifndef GODWIT_CLI_SERVER_COPY_H
#define GODWIT_CLI_SERVER_COPY_H

#include "client/s3_copy_part.h"

struct upload_options;

/* Copies @from to @to. Uses the client, part size and parallelism of @o.
 * ERR_PRECONDITION always speaks of @to. */
int server_copy(const struct upload_options *o,
                const struct s3_copy_source *from, const struct s3_put *to,
                struct err *err);

#endif
