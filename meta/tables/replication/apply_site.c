/* Items that the clusters of a site group share
 * (meta/tables/replication/command_site.h).
 */
#include <string.h>

#include "base/check.h"
#include "meta/apply/apply_step.h"
#include "meta/tables/replication/command_site.h"

static int put_item(struct step *s, const struct site_item *item)
{
    int rc = step_run(
        s, SQL("INSERT INTO site_item VALUES (?1, ?2, ?3, ?4, 0, '')"
               " ON CONFLICT DO UPDATE SET stamp = ?2, value = ?3,"
               " number = ?4, trouble = '' WHERE (?2, ?3) > (stamp, value)",
               STRING(item->name), U64(item->stamp),
               BLOB_OF(item->value.data, item->value.len), U64(s->id)));

    if (rc != 0) {
        return rc;
    }
    s->a->access_changes += sqlite3_changes(s->db->sqlite) > 0;
    if (!item->local) {
        return 0;
    }
    return step_run(
        s, SQL("UPDATE site_item SET seen = ?2, trouble = ?3 WHERE name = ?1",
               STRING(item->name), U64(item->seen), STRING(item->trouble)));
}

int apply_site_items(struct step *s, const struct command_site_items *c)
{
    struct site_items items = {.count = 0};
    int rc = 0;

    CHECK(site_items_decode(c->encoded.p, c->encoded.len, &items));
    if (c->clear) {
        s->a->access_changes++;
        rc = step_run(s, SQL("DELETE FROM site_item"));
    }
    for (size_t i = 0; i < items.count && rc == 0; i++) {
        rc = put_item(s, &items.list[i]);
    }
    site_items_free(&items);
    return rc;
}
