#include "edge-agent/sync/blame.h"

#include <string.h>

#include "base/check.h"
#include "base/names.h"
#include "base/text.h"

bool blame_is_loss(const char *code)
{
    return strcmp(code, "NoSuchUpload") == 0 ||
           text_starts(code, "InvalidPart");
}

enum blame blame_decide(struct refusal r)
{
    /* These usually concern the object's key or headers. */
    static const char *const own_codes[] = {"AccessDenied", "InvalidArgument",
                                            "InvalidRequest", "NotImplemented",
                                            nullptr};

    CHECK(r.verdict != S3_VERDICT_DONE); /* A success is nobody's fault. */
    /* An erasure or a long time offline may end an upload once. After a second
     * loss, beginning again has not helped. */
    if (blame_is_loss(r.code)) {
        return r.was_lost ? BLAME_OBJECT : BLAME_UPLOAD;
    }
    if (r.verdict == S3_VERDICT_INVALID || names_have(own_codes, r.code)) {
        return BLAME_OBJECT;
    }
    if (r.verdict == S3_VERDICT_RETRY) {
        return BLAME_STORE;
    }
    if (r.others_passed || (r.others_wait && r.strikes >= BLAME_STRIKES_MAX)) {
        return BLAME_SUSPECT;
    }
    return BLAME_UNKNOWN;
}
