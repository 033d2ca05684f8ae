#include "cli/remotes/move_space.h"

#include <string.h>
#include <sys/param.h>

#include "base/err.h"
#include "base/text.h"
#include "cli/frame/answer.h"
#include "cli/frame/warnings.h"

#define LEFT_SHARE 4 /* a move should leave a quarter of the spare space */

struct move_space move_space_measure(struct s3_client *client,
                                     const char *remote,
                                     const struct buf *names)
{
    struct move_space sum = {.needed_bytes = 0};
    bool is_measured = false;

    for (size_t at = 0; at < names->len;) {
        const char *name = (const char *)names->data + at;
        struct answer a = {0};
        at += strlen(name) + 1;
        if (answer_ask(
                client, "GET", "/-/moves/source",
                STRINGS("remote", remote, "bucket", name, "space", "true"), &a,
                &(struct err){{0}}) == 0) {
            /* Buckets may be confined to zones, so the largest counts. */
            uint64_t spare = json_u64_or(a.root, "spare_bytes", UINT64_MAX);
            sum.spare_bytes = MAX(sum.spare_bytes, spare);
            sum.needed_bytes += answer_u64(a.root, "needed_bytes");
            is_measured = true;
        }
        answer_free(&a);
    }
    if (!is_measured) {
        sum.spare_bytes = UINT64_MAX;
    }
    return sum;
}

enum move_fit move_space_fit(struct move_space s)
{
    if (s.spare_bytes == UINT64_MAX) {
        return MOVE_FIT_UNKNOWN;
    }
    if (s.needed_bytes > s.spare_bytes) {
        return MOVE_DOES_NOT_FIT;
    }
    return s.spare_bytes - s.needed_bytes < s.spare_bytes / LEFT_SHARE
               ? MOVE_FITS_BARELY
               : MOVE_FITS;
}

void move_space_describe(struct move_space s, struct buf *out)
{
    const enum move_fit fit = move_space_fit(s);
    char needed[TEXT_SIZE_MAX], spare[TEXT_SIZE_MAX];

    if (fit == MOVE_FITS || fit == MOVE_FIT_UNKNOWN) {
        return;
    }
    buf_printf(out,
               "the move needs at least %s of space here, and the drives can "
               "spare %s; %s",
               text_size_human(s.needed_bytes, needed),
               text_size_human(s.spare_bytes, spare),
               fit == MOVE_DOES_NOT_FIT
                   ? "it cannot finish until you free space or add drives, and "
                     "an old store on the same disk will run out of space too"
                   : "an old store on the same disk will have little space "
                     "left for uploads");
}

int move_space_validate(struct s3_client *client, const char *remote,
                        const struct buf *names, bool must_fit, struct err *err)
{
    const struct move_space s = move_space_measure(client, remote, names);
    [[gnu::cleanup(buf_free)]] struct buf text = {};

    move_space_describe(s, &text);
    if (must_fit && move_space_fit(s) == MOVE_DOES_NOT_FIT) {
        return err_set(err, ERR_PRECONDITION, "%s", (const char *)text.data);
    }
    if (text.len > 0) {
        warnings_show((const char *)text.data);
    }
    return 0;
}
