#include "meta/db/page_sum.h"

#include <string.h>

#include "crypto/digest.h"

#define SQLITE_MAGIC "SQLite format 3"
#define RESERVED_AT 20 /* in SQLite's header */
/* No text and no page number has these bytes, in either order. */
#define MARK 0xffc5c5ffu
#define WORDS 4
/* SQLite never writes the page whose bytes it uses for file locks. */
#define LOCK_PAGE ((1u << 30) / PAGE_SUM_PAGE + 1)

static void compute(const uint8_t *page, uint64_t number, uint32_t out[WORDS])
{
    uint32_t crc = crc32c((uint32_t)number, page, PAGE_SUM_USABLE);

    out[0] = crc;
    out[1] = MARK;
    out[2] = 0u - (2 * crc + MARK);
    out[3] = 0u - (crc + MARK);
}

void page_sum_put(uint8_t *page, uint64_t number)
{
    uint32_t words[WORDS];

    compute(page, number, words);
    memcpy(page + PAGE_SUM_USABLE, words, sizeof words);
}

bool page_sum_matches(const uint8_t *page, uint64_t number)
{
    uint32_t words[WORDS];

    compute(page, number, words);
    if (memcmp(page + PAGE_SUM_USABLE, words, sizeof words) == 0) {
        return true;
    }
    for (int i = 0; i < WORDS; i++) {
        words[i] = __builtin_bswap32(words[i]);
    }
    return memcmp(page + PAGE_SUM_USABLE, words, sizeof words) == 0 ||
           number == LOCK_PAGE;
}

bool page_sum_is_expected(const uint8_t *first)
{
    uint32_t words[WORDS];

    memcpy(words, first + PAGE_SUM_USABLE, sizeof words);
    return first[RESERVED_AT] != 0 || words[1] == MARK ||
           memcmp(first, SQLITE_MAGIC, sizeof SQLITE_MAGIC) != 0;
}
