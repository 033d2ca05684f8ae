#include "store/documents/version_id.h"

#include <string.h>

bool version_id_parse(const char *text, uint64_t *which, const char **why)
{
    uint64_t name = text != NULL ? version_name_of(text, strlen(text))
                                 : META_VERSION_CURRENT;

    if (text != NULL && name == 0) {
        *why = text[0] == '\0' ? "Version id cannot be the empty string"
                               : "Invalid version id specified";
        return false;
    }
    *which = name;
    return true;
}

bool version_id_valid(const char *text)
{
    return version_name_of(text, strlen(text)) != 0;
}

const char *version_id_text(uint64_t version, char out[VERSION_ID_TEXT])
{
    return version_name_text(version & ~META_VERSION_MARKER, out);
}

const char *version_id_shown(uint64_t version, const char *id,
                             char out[VERSION_ID_TEXT])
{
    return id != NULL && id[0] != '\0' ? id : version_id_text(version, out);
}
