/* metadata.h: validates the metadata names and values of devices and policies.
 *
 * A device applies the same rules as the cluster, so that it never accepts an
 * object that it could not deliver.
 *
 * Source: AWS S3 User Guide, "Working with object metadata".
 * Threads: any; no state.
 */
#ifndef GODWIT_POLICY_METADATA_H
#define GODWIT_POLICY_METADATA_H

#include <stdbool.h>

#define METADATA_NAME_MAX 128 /* bytes of a name */
/* The limit for all names and values of one object. */
#define METADATA_BYTES_MAX 2048
#define METADATA_OWN "godwit-"        /* prefix reserved for the cluster */
#define METADATA_HEADER "x-amz-meta-" /* prefix of the HTTP header */

/* Returns true if @name has only a-z, 0-9, '-', '_' and '.', and is not
 * reserved for the cluster. */
bool metadata_name_ok(const char *name);
/* Returns true if @value, which may be a content type, is UTF-8 without control
 * bytes. */
bool metadata_value_ok(const char *value);

#endif
