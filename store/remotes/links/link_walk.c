#include "store/remotes/links/link_walk.h"

#include <stdlib.h>

#include "base/clock.h"
#include "base/mem.h"
#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/tables/objects/meta_cursor.h"
#include "meta/tables/replication/command_link.h"

#define WALK_PAGE 1000

/* Queues the versions of @page, and records that the walk is past @reached. */
static int owe_page(const struct link_walk *w, const struct meta_list *page,
                    const char *reached, bool end, struct err *err)
{
    struct command_walked *items = mem_calloc(page->count + 1, sizeof *items);
    uint64_t id = w->id | (w->second ? META_OWED_SECOND : 0);
    int rc;

    for (size_t i = 0; i < page->count; i++) {
        const struct meta_list_entry *e = &page->entries[i];
        items[i] = (struct command_walked){bytes_of(e->name), e->version};
    }
    rc = propose_fields(
        w->part, w->unsent ? COMMAND_OWED_UNSENT : COMMAND_OWED_HISTORY,
        &(struct command_owed_walk){.bucket = bytes_of(w->bucket),
                                    .id = id,
                                    .reached = bytes_of(reached),
                                    .end = end,
                                    .items = COMMAND_LIST(items, page->count),
                                    .time_ms = clock_real_ms()},
        err);
    free(items);
    return rc;
}

/* Queues the versions of the key of @last that are older than it. */
static int walk_key(const struct link_walk *w,
                    const struct meta_list_entry *last, const char *reached,
                    struct err *err)
{
    struct meta_cursor c = meta_cursor_versions(w->part, w->bucket, last->name);
    struct meta_list page;
    int rc = 0;

    c.query.exact = true;
    c.query.after = last->name;
    c.query.after_version = last->version;
    while (rc == 0 && meta_cursor_next_page(&c, &page)) {
        rc = owe_page(w, &page, reached, false, err);
    }
    return meta_cursor_close(&c, rc, err);
}

/* A walk goes on at a key, so a page that ends within one is extended. */
int link_walk_page(const struct link_walk *w, const char *reached,
                   struct err *err)
{
    struct meta_list_query q = {.bucket = w->bucket,
                                .prefix = "",
                                .delimiter = "",
                                .after = reached,
                                .max = WALK_PAGE};
    struct meta_list page = {0};
    int rc = meta_list_versions(w->part, &q, &page, err);

    if (rc == 0 && page.truncated) {
        rc = walk_key(w, &page.entries[page.count - 1], reached, err);
    }
    if (rc == 0) {
        rc = owe_page(w, &page,
                      page.count > 0 ? page.entries[page.count - 1].name : "",
                      !page.truncated, err);
    }
    meta_list_free(&page);
    return rc;
}

int link_walk_close(const struct link_walk *w, struct err *err)
{
    const struct meta_list none = {0};

    return owe_page(w, &none, "", false, err);
}
