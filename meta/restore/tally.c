#include "meta/restore/tally.h"

/* These keep a line readable. */
constexpr uint64_t NAMES_MAX = 20;
constexpr int NAME_BYTES_MAX = 200;

void tally_add(struct tally *t, const char *name)
{
    const uint64_t max = t->names_max != 0 ? t->names_max : NAMES_MAX;
    size_t at = t->names.len;

    if (name != nullptr && t->count < max) {
        buf_printf(&t->names, "%s%.*s", at > 0 ? ", " : "", NAME_BYTES_MAX,
                   name);
    } else if (name != nullptr && t->count == max) {
        buf_str(&t->names, " and more");
    }
    for (; at < t->names.len; at++) { /* a name must not begin a line */
        t->names.data[at] = t->names.data[at] < ' ' ? '?' : t->names.data[at];
    }
    t->count++;
}

void tally_print(const struct tally *t, const char *what, struct buf *out)
{
    if (t->count == 0) {
        return;
    }
    buf_printf(out, "%s: %llu", what, (unsigned long long)t->count);
    if (t->names.len > 0) {
        buf_printf(out, " (%s)", (const char *)t->names.data);
    }
    buf_char(out, '\n');
}

void tally_free(struct tally *t)
{
    buf_free(&t->names);
}
