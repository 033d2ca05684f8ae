#include "base/settings/config_slips.h"

#include <string.h>

#include "base/text.h"

/* These are U+2018 to U+201F, which word processors put in. */
static bool has_curly_quote(const char *s)
{
    return text_starts(s, "\xe2\x80") && ((unsigned char)s[2] & 0xf8) == 0x98;
}

const char *config_slips_in_name(const char *name)
{
    if (strpbrk(name, ",;") != NULL) {
        return "it is taken as one name, not as a list; give each name by "
               "itself";
    }
    if (strpbrk(name, " \t") != NULL) {
        return "it is taken as one name, with its spaces";
    }
    if (name[0] == '\'' || name[0] == '"' || has_curly_quote(name)) {
        return "the quotes are taken as part of the name";
    }
    return NULL;
}
