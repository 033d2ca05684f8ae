/* version_id.h: parses and formats S3's version ids. Clients identify an object
 * version by its version id, which is a string. The catalogue uses a 64-bit
 * integer instead, which the code calls the version's *name*.
 * meta/tables/objects/version_name.h explains how the strings are mapped to the
 * integers.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_VERSION_ID_H
#define GODWIT_STORE_VERSION_ID_H

#include <stdbool.h>
#include <stdint.h>

#include "meta/tables/objects/version_name.h"

#define VERSION_ID_TEXT (META_VERSION_ID_MAX + 1)

/* Parses the version id @text into *@which. A NULL @text selects the current
 * version. If the id is invalid, returns false and sets *@why to the reason. */
bool version_id_parse(const char *text, uint64_t *which, const char **why);
bool version_id_valid(const char *text);
/* Converts @version, the catalogue's 64-bit number for a version, to an S3
 * version id. The bit META_VERSION_MARKER is ignored. A version that was copied
 * from another store may also have the id that it had there, but this function
 * always returns the computed id. Requests can use either id for such a
 * version. */
const char *version_id_text(uint64_t version, char out[VERSION_ID_TEXT]);
/* Returns the version id that clients see. @id is the id stored with the
 * version, in its struct meta_object or struct meta_list_entry. If @id is NULL
 * or empty, the function computes an id from @version. Otherwise it returns
 * @id. */
const char *version_id_shown(uint64_t version, const char *id,
                             char out[VERSION_ID_TEXT]);

#endif
