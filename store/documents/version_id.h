/* version_id.h: parses and formats S3's version ids. The catalogue identifies a
 * version by a 64-bit integer, called its *name*, which corresponds to its id
 * (meta/command/version_name.h).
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
 * version, as an S3 version id. The bit META_VERSION_MARKER is ignored. A
 * version that came from another store may have kept its original id. The
 * function does not return that original id, but an id computed from @version.
 * Requests can name the version by either id. */
const char *version_id_text(uint64_t version, char out[VERSION_ID_TEXT]);
/* Returns the version id that clients see. Pass as @id the field "id" of the
 * version's struct meta_object or struct meta_list_entry. */
const char *version_id_shown(uint64_t version, const char *id,
                             char out[VERSION_ID_TEXT]);

#endif
