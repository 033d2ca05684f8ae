/* version_id.h: S3's version ids. The catalogue knows a version by a name that
 * stands for its id (meta/command/version_name.h).
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_VERSION_ID_H
#define GODWIT_STORE_VERSION_ID_H

#include <stdbool.h>
#include <stdint.h>

#include "meta/command/version_name.h"

#define VERSION_ID_TEXT (META_VERSION_ID_MAX + 1)

/* Parses a version id; a NULL @text means the current version. Returns false,
 * with the reason in *@why, if it is invalid. */
bool version_id_parse(const char *text, uint64_t *which, const char **why);
bool version_id_valid(const char *text);
/* Formats a version's name, ignoring the META_VERSION_MARKER bit. If the
 * version keeps another store's id, the result is not that id but an alias,
 * which finds the same version. */
const char *version_id_text(uint64_t version, char out[VERSION_ID_TEXT]);
/* Returns the id that S3 shows for a version. @id is the field "id" of the
 * version's struct meta_object or meta_list_entry. */
const char *version_id_shown(uint64_t version, const char *id,
                             char out[VERSION_ID_TEXT]);

#endif
