/* s3_extension.h: what MinIO's clients add to S3. Such a request looks like an
 * ordinary one, so it must be honoured or refused, and never taken for that.
 *
 * Source: what mc 2025-08-13 sends, and MinIO answers.
 * Threads: as request.h.
 */
#ifndef GODWIT_GATEWAY_S3_EXTENSION_H
#define GODWIT_GATEWAY_S3_EXTENSION_H

#include <stdbool.h>

struct buf;
struct meta_list_entry;
struct request;

/* Refuses the extensions that Godwit lacks. It comes before authentication,
 * because mc signs its repeated ?events in another order than AWS does. Returns
 * false if an error reply was sent. */
bool s3_extension_check(struct request *r);

/* Returns true if a deletion is also for all versions, and all keys below. */
bool s3_extension_purges(const struct request *r);
/* On a worker: refuses such a deletion unless an ordinary one has the same
 * effect. Returns false if an error reply was sent. */
bool s3_extension_check_purge(struct request *r);

/* Returns true if a listing is to show the metadata and tags of its entries. */
bool s3_extension_lists_metadata(const struct request *r);
/* Appends those of @e, as far as the caller may read them. */
void s3_extension_show_metadata(struct request *r,
                                const struct meta_list_entry *e,
                                struct buf *xml);

#endif
