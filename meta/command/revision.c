#include "meta/command/revision.h"

#include "base/err.h"
#include "crypto/digest.h"

struct revision revision_of(const struct command_bytes *values, size_t count)
{
    struct revision out;
    struct digest d;

    digest_init(&d, DIGEST_SHA256);
    for (size_t i = 0; i < count; i++) {
        digest_update(&d, "", i > 0);
        digest_update(&d, values[i].p, values[i].len);
    }
    digest_final(&d, out.bytes);
    return out;
}

void revision_add(struct buf *out, uint32_t format, struct revision read)
{
    if (format >= 15) {
        command_add_more(out, 0,
                         &(struct command_more){.revision = read.bytes});
    }
}

bool revision_retry_if(unsigned tries, bool is_outdated, int *rc,
                       struct err *err)
{
    if (is_outdated && tries == REVISION_TRIES_MAX) {
        *rc =
            err_set(err, ERR_BUSY,
                    "other requests keep changing the same record; try again");
        return false;
    }
    return tries == 0 || is_outdated;
}

bool revision_retry(unsigned tries, int *rc, struct err *err)
{
    return revision_retry_if(tries, *rc == ERR_PRECONDITION, rc, err);
}
