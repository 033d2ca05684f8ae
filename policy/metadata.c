#include "policy/metadata.h"

#include <string.h>

#include "base/mem.h"
#include "base/text.h"

bool metadata_name_ok(const char *name)
{
    size_t len = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-_.");

    return len > 0 && len <= METADATA_NAME_MAX && name[len] == '\0' &&
           !text_starts(name, METADATA_OWN);
}

bool metadata_value_ok(const char *value)
{
    for (const char *p = value; *p != '\0'; p++) {
        if ((unsigned char)*p < ' ' || *p == 0x7f) {
            return false;
        }
    }
    return text_utf8(value, strlen(value));
}

static bool needs_escape(const char *name)
{
    while (text_starts(name, METADATA_OWN)) {
        name += strlen(METADATA_OWN);
    }
    return strcmp(name, "snowball-auto-extract") == 0 ||
           strcmp(name, "minio-snowball-auto-extract") == 0;
}

char *metadata_escape(const char *header)
{
    size_t len = strlen(METADATA_HEADER);

    return text_starts(header, METADATA_HEADER) && needs_escape(header + len)
               ? mem_printf(METADATA_HEADER METADATA_OWN "%s", header + len)
               : mem_strdup(header);
}

void metadata_unescape(char *header)
{
    size_t len = strlen(METADATA_HEADER METADATA_OWN);

    if (text_starts(header, METADATA_HEADER METADATA_OWN) &&
        needs_escape(header + len)) {
        memmove(header + strlen(METADATA_HEADER), header + len,
                strlen(header + len) + 1);
    }
}
