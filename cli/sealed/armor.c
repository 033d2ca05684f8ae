#include "cli/sealed/armor.h"

#include <ctype.h>
#include <stdbool.h>

#include "base/buf.h"
#include "base/err.h"
#include "crypto/base64.h"

/* The two lines, without their spaces. */
static const char first[] = "-----BEGINAGEENCRYPTEDFILE-----";
static const char last[] = "-----ENDAGEENCRYPTEDFILE-----";

/* Returns false if @c cannot come next. */
static bool take(struct armor *a, char c, struct buf *out)
{
    char bytes[3];
    size_t len;

    if (a->begun < sizeof first - 1) {
        return c == first[a->begun++];
    }
    if (a->ended > 0 || c == last[0]) {
        return a->group_len == 0 && a->ended < sizeof last - 1 &&
               c == last[a->ended++];
    }
    a->group[a->group_len++] = c;
    if (a->group_len < sizeof a->group) {
        return true;
    }
    a->group_len = 0;
    if (!base64_read(a->group, sizeof a->group, bytes, &len)) {
        return false;
    }
    buf_append(out, bytes, len);
    return true;
}

static int refuse(struct err *err)
{
    return err_set(err, ERR_BAD_INPUT,
                   "--armor: the data is not a whole age file in ASCII armor");
}

int armor_update(struct armor *a, const void *p, size_t len, struct buf *out,
                 struct err *err)
{
    const char *text = p;

    for (size_t i = 0; i < len; i++) {
        if (!isspace((unsigned char)text[i]) && !take(a, text[i], out)) {
            return refuse(err);
        }
    }
    return 0;
}

int armor_final(const struct armor *a, struct err *err)
{
    return a->ended == sizeof last - 1 ? 0 : refuse(err);
}
