#include "base/s3/blank_header.h"

#include <string.h>
#include <strings.h>

#include "base/names.h"

static bool begins(const char *name, const char *prefix)
{
    return strncasecmp(name, prefix, strlen(prefix)) == 0;
}

bool blank_header(const char *name, const char *value)
{
    static const char *const significant[] = {
        /* Without it, a copy would replace its target with an empty object. */
        "x-amz-copy-source",
        /* A signature needs it. */
        "x-amz-content-sha256",
        /* Without it, a write would replace whatever is there. */
        "if-match", NULL};

    if (value[0] != '\0' || names_have_any_case(significant, name)) {
        return false;
    }
    if (begins(name, "x-amz-")) {
        /* Metadata may be empty, and no SDK fills in Godwit's own headers. */
        return !begins(name, "x-amz-meta-") && !begins(name, "x-amz-godwit-");
    }
    /* AWS and MinIO both refuse an empty Content-MD5. */
    return begins(name, "if-") || strcasecmp(name, "range") == 0;
}
