#include "store/erase/erase_numbers.h"

#include "base/buf.h"
#include "base/check.h"

void erase_numbers_add(struct erase_numbers *n, uint64_t id)
{
    if (n->count < ERASE_NUMBERS_MAX) {
        n->first[n->count] = id;
    }
    n->count++;
}

void erase_numbers_text(const struct erase_numbers *n, struct buf *out)
{
    CHECK(n->count > 0);
    buf_printf(out, "erasure%s %llu", n->count > 1 ? "s" : "",
               (unsigned long long)n->first[0]);
    for (size_t i = 1; i < n->count && i < ERASE_NUMBERS_MAX; i++) {
        buf_printf(out, "%s %llu", i + 1 < n->count ? "," : " and",
                   (unsigned long long)n->first[i]);
    }
    if (n->count > ERASE_NUMBERS_MAX) {
        buf_printf(out, " and %zu more", n->count - ERASE_NUMBERS_MAX);
    }
}
