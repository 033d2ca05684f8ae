/* metadata.h: validates the names and values of object metadata.
 *
 * The checks cover the metadata that edge devices upload, and the metadata
 * names in a bucket's rules. A device applies the same checks as the cluster,
 * so that the device never accepts an object that the cluster would later
 * refuse.
 *
 * Source: AWS S3 User Guide, "Working with object metadata".
 * Threads: any; no state.
 */
#ifndef GODWIT_POLICY_METADATA_H
#define GODWIT_POLICY_METADATA_H

#include <stdbool.h>

#define METADATA_NAME_MAX 128 /* bytes of a name */
/* The maximum total size of all metadata names and values of one object. */
#define METADATA_BYTES_MAX 2048
#define METADATA_OWN "godwit-"        /* prefix reserved for the cluster */
#define METADATA_HEADER "x-amz-meta-" /* prefix of the HTTP header */

/* Returns true if @name is a valid metadata name, which may contain only a-z,
 * 0-9, '-', '_' and '.'. The function also refuses a name that is empty, is
 * longer than METADATA_NAME_MAX bytes, or begins with the reserved prefix
 * METADATA_OWN. */
bool metadata_name_ok(const char *name);
/* Returns true if @value is valid UTF-8 and has no control characters. The same
 * check is used for metadata values and for content types. */
bool metadata_value_ok(const char *value);

/* Godwit and MinIO unpack an upload that has the metadata
 * snowball-auto-extract. So an object that has it is copied to another store
 * with METADATA_OWN before that name, and before any name that could be
 * mistaken for the result. Returns the header name under which to send
 * @header, which is in lower case. The caller frees it. */
char *metadata_escape(const char *header);
/* Undoes metadata_escape in place. */
void metadata_unescape(char *header);

#endif
