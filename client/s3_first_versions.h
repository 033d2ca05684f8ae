/* s3_first_versions.h: lists only the start of a long history (s3_lists.c).
 *
 * Threads: the rules of s3_client.h apply.
 */
#ifndef GODWIT_CLIENT_S3_FIRST_VERSIONS_H
#define GODWIT_CLIENT_S3_FIRST_VERSIONS_H

#include "client/s3_client.h"

/* Like s3_client_list_versions, but asks for at most @max entries, unless that
 * is 0. The page may be empty although more follow. */
int s3_first_versions(struct s3_client *c, const struct s3_list_versions *l,
                      unsigned max, struct s3_versions *out, struct err *err);

#endif
