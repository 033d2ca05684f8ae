/* version_id.h: S3's version ids. An id is the catalogue's version number as 16
 * hex digits, or "null".
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_VERSION_ID_H
#define GODWIT_STORE_VERSION_ID_H

#include <stdbool.h>
#include <stdint.h>

#define VERSION_ID_TEXT 17

/* Parses a version id; a NULL @text means the current version. Returns false,
 * with the reason in *@why, if it is invalid. */
bool version_id_parse(const char *text, uint64_t *which, const char **why);
/* Formats a version number or META_VERSION_NULL. The META_VERSION_MARKER bit is
 * ignored. */
const char *version_id_text(uint64_t version, char out[VERSION_ID_TEXT]);

#endif
