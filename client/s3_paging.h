/* s3_paging.h: corrects a page of a listing, whose markers are not trusted.
 *
 * Stores differ in whether they encode a marker, and in whether a page begins
 * at the marker or after it. So each page is compared with what was asked for.
 * It loses its repeats, and the listing fails unless its markers advance.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_CLIENT_S3_PAGING_H
#define GODWIT_CLIENT_S3_PAGING_H

#include "client/s3_client.h"

/* Decodes the next_key of a page whose keys were URL-encoded, and are decoded
 * already. Ceph encodes the keys, but not that marker. */
void s3_paging_decode_marker(struct s3_versions *page);
/* Removes the entries that the markers of @asked were meant to skip. */
void s3_paging_drop_repeats(const struct s3_list_versions *asked,
                            struct s3_versions *page);
/* Returns false if the markers of @page are those of @asked, or lead back. */
bool s3_paging_advances(const struct s3_list_versions *asked,
                        const struct s3_versions *page);
/* Removes the object or prefix @name, after which @page should have begun. */
void s3_paging_drop_name(const char *name, struct s3_page *page);

#endif
