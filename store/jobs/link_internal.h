/* link_internal.h: what the files behind link_transfer.h share.
 *
 * Threads: as link_transfer.h.
 */
#ifndef GODWIT_STORE_LINK_INTERNAL_H
#define GODWIT_STORE_LINK_INTERNAL_H

#include "store/jobs/link_transfer.h"

struct http_header;
struct meta_object;

#define LINK_SOURCE "x-amz-meta-godwit-source"

/* ---- link_object.c ---- */

/* Uploads @o in its own parts, with the header @name that identifies it. */
int link_send_object(const struct link_transfer *t, const struct meta_object *o,
                     const struct http_header *name, struct err *err);
/* Returns the retention mode of @o, or NULL if its retention has ended or it
 * has none. S3 refuses a date in the past. */
const char *link_retention(const struct meta_object *o);

/* ---- link_plain.c, link_site.c ---- */

/* These send what is owed of the object or marker @o, and an owed removal, to a
 * plain S3 store or to the Godwit bucket that is @site. */
int link_plain_send(const struct link_transfer *t, const struct meta_object *o,
                    struct err *err);
int link_plain_remove(const struct link_transfer *t, struct err *err);
int link_site_send(const struct link_transfer *t, uint64_t site,
                   const struct meta_object *o, struct err *err);
int link_site_remove(const struct link_transfer *t, struct err *err);

#endif
