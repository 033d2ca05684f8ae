#include "meta/tables/history/meta_follow.h"

#include <stdlib.h>

#include "base/mem.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/erasures/meta_erase.h"

int meta_follows_get(struct meta *m, struct meta_follows *out, struct err *err)
{
    struct query q = meta_query_as(
        meta_first(m), READ_LOCAL, err,
        SQL("SELECT url, path, remote, since, copied, wiped, whole, author"
            " FROM follow ORDER BY remote = '', url, path"));

    *out = (struct meta_follows){.count = 0};
    while (query_next(&q)) {
        struct meta_follow *f;
        out->items = mem_realloc(out->items, (out->count + 1) * sizeof *f);
        f = &out->items[out->count++];
        *f = (struct meta_follow){.url = NULL};
        READ_ROW(q.row, TO(f->url), TO(f->path), TO(f->remote), TO(f->since_ms),
                 TO(f->copied_ms), TO(f->wiped), TO(f->whole));
        column_append(q.row, 7, &f->author);
    }
    if (out->count > 0 && out->items[0].remote[0] != '\0') {
        out->active = &out->items[0];
    }
    return query_close(&q);
}

void meta_follows_free(struct meta_follows *all)
{
    for (size_t i = 0; i < all->count; i++) {
        free(all->items[i].url);
        free(all->items[i].path);
        free(all->items[i].remote);
        buf_free(&all->items[i].author);
    }
    free(all->items);
    *all = (struct meta_follows){.count = 0};
}
