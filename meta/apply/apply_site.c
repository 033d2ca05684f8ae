/* Items that the clusters of a site group share (meta/command/command_site.h).
 */
#include <string.h>

#include "base/check.h"
#include "meta/apply/apply_step.h"
#include "meta/command/command_site.h"

static int put_item(struct step *s, const struct site_item *item)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_SITE_PUT);
    int rc;

    bind_text(q, 1, item->name, strlen(item->name));
    bind_u64(q, 2, item->stamp);
    bind_bytes(q, 3, item->value.data, item->value.len);
    bind_u64(q, 4, s->id);
    rc = step_run(s, STMT_SITE_PUT, q);
    if (rc != 0) {
        return rc;
    }
    s->a->access_changes += sqlite3_changes(s->db->sqlite) > 0;
    if (!item->local) {
        return 0;
    }
    q = meta_db_stmt(s->db, STMT_SITE_SEEN);
    bind_text(q, 1, item->name, strlen(item->name));
    bind_u64(q, 2, item->seen);
    bind_text(q, 3, item->trouble, strlen(item->trouble));
    return step_run(s, STMT_SITE_SEEN, q);
}

int apply_site_items(struct step *s)
{
    struct site_items items = {.count = 0};
    int rc = 0;

    CHECK(site_items_decode(s->c->content.p, s->c->content.len, &items));
    if (s->c->force) {
        s->a->access_changes++;
        rc = step_run(s, STMT_SITE_CLEAR, meta_db_stmt(s->db, STMT_SITE_CLEAR));
    }
    for (size_t i = 0; i < items.count && rc == 0; i++) {
        rc = put_item(s, &items.list[i]);
    }
    site_items_free(&items);
    return rc;
}
