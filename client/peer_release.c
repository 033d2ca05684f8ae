#include "client/peer_release.h"

#include <stdint.h>
#include <string.h>

#include "base/check.h"
#include "base/text.h"

enum : int { MAJOR, MINOR, PATCH, PARTS };

static bool parse(const char *text, uint64_t parts[PARTS])
{
    for (int i = 0; i < PARTS; i++) {
        size_t len = strcspn(text, ".");

        if (!text_u64_n(text, len, &parts[i]) ||
            text[len] != (i == PATCH ? '\0' : '.')) {
            return false;
        }
        text += len + 1;
    }
    return true;
}

bool peer_release_is_too_old(const char *release)
{
    uint64_t theirs[PARTS], oldest[PARTS];
    bool is_valid = parse(PEER_RELEASE_OLDEST, oldest);

    CHECK(is_valid);
    if (!parse(release, theirs)) {
        return false;
    }
    return theirs[MAJOR] != oldest[MAJOR] ? theirs[MAJOR] < oldest[MAJOR]
                                          : theirs[MINOR] < oldest[MINOR];
}
