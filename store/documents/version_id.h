/* version_id.h: parses and formats S3's version ids. Clients identify a version
 * by its id, which is a string. The catalogue identifies it by a 64-bit
 * integer, called the version's *name*. meta/command/version_name.h explains
 * how ids map to names.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_VERSION_ID_H
#define GODWIT_STORE_VERSION_ID_H

#include <stdbool.h>
#include <stdint.h>

#include "meta/command/version_name.h"

#define VERSION_ID_TEXT (META_VERSION_ID_MAX + 1)

/* Parses the version id @text into *@which. A NULL @text selects the current
 * version. If the id is invalid, returns false and sets *@why to the reason. */
bool version_id_parse(const char *text, uint64_t *which, const char **why);
bool version_id_valid(const char *text);
/* Formats @version, the 64-bit number by which the catalogue identifies a
 * version, as an S3 version id. The bit META_VERSION_MARKER is ignored. The id
 * is always computed from @version, even for a version that came from another
 * store and kept its original id. Requests can use either id for such a
 * version. */
const char *version_id_text(uint64_t version, char out[VERSION_ID_TEXT]);
/* Returns the version id that clients see. @id is the id stored with the
 * version, in its struct meta_object or struct meta_list_entry. If @id is NULL
 * or empty, the function computes an id from @version. Otherwise it returns
 * @id. */
const char *version_id_shown(uint64_t version, const char *id,
                             char out[VERSION_ID_TEXT]);

#endif
