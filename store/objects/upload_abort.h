/* upload_abort.h: aborts a multipart upload on the store's own behalf.
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_UPLOAD_ABORT_H
#define GODWIT_STORE_UPLOAD_ABORT_H

#include <stdint.h>

struct err;
struct store;

/* Aborts the upload whose id is at @upload. It also returns 0 if the upload has
 * already been completed or aborted. */
int upload_abort(struct store *store, const char *bucket, const char *key,
                 const uint8_t *upload, struct err *err);

#endif
