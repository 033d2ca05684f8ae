#include "meta/tables/devices/meta_claim.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "meta/read/meta_internal.h"

/* clang-format off */
#define CLAIMS(where)                                                     \
    "SELECT c.name, c.fingerprint, g.name, c.address, c.since, c.asked, " \
    SQL_CLAIM_IS_CONTESTED " FROM " SQL_OPEN_CLAIMS where                 \
    " ORDER BY c.name, c.since"
/* clang-format on */

static void claim_row(sqlite3_stmt *s, void *row)
{
    struct meta_claim *c = row;

    READ_ROW(s, TO(c->name), TO(c->fingerprint), TO(c->group), TO(c->address),
             TO(c->since_ms), TO(c->asked_ms), TO(c->is_contested));
}

int meta_claims_read(struct meta *m, const char *name, uint64_t now_ms,
                     struct meta_claims *out, struct err *err)
{
    struct query q =
        name == nullptr
            ? meta_query(m, err,
                         SQL(CLAIMS(""), U64(now_ms), U64(META_CLAIM_LAPSE_MS)))
            : meta_query(m, err,
                         SQL(CLAIMS(" AND c.name = ?3"), U64(now_ms),
                             U64(META_CLAIM_LAPSE_MS), STRING(name)));

    CHECK(out->items == nullptr);
    return QUERY_ROWS(q, claim_row, nullptr, &out->items, &out->count);
}

static int by_name(const void *name, const void *claim)
{
    return strcmp(name, ((const struct meta_claim *)claim)->name);
}

struct meta_claims meta_claims_of(const struct meta_claims *all,
                                  const char *name)
{
    if (all->count == 0) {
        return *all;
    }
    struct meta_claim *first =
        bsearch(name, all->items, all->count, sizeof *all->items, by_name);
    struct meta_claim *end = first;

    if (first == nullptr) {
        return (struct meta_claims){};
    }
    while (first > all->items && by_name(name, first - 1) == 0) {
        first--;
    }
    while (end < all->items + all->count && by_name(name, end) == 0) {
        end++;
    }
    return (struct meta_claims){first, (size_t)(end - first)};
}

void meta_claims_free(struct meta_claims *c)
{
    free(c->items);
    *c = (struct meta_claims){};
}
