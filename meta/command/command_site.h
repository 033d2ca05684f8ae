/* command_site.h: the items that the clusters of a site group keep in sync.
 *
 * An item describes a user, a bucket, a setting or the like. It has a name and
 * a value, which only store/sites/site_state.h interprets. Of two values, the
 * one with the higher stamp wins, so clusters that exchange their items in any
 * order end up with the same values. The catalogue's first partition stores the
 * items.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_SITE_H
#define GODWIT_META_COMMAND_SITE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"

#define META_FORMAT_SITES 8
#define SITE_NAME_MAX 512 /* fits a prefix, a group name and a user name */

struct site_item {
    char *name;
    uint64_t stamp;   /* the time of the change, in ms */
    struct buf value; /* empty if the item was deleted */
    /* The remaining fields concern only this cluster. A command stores @seen
     * and @trouble only if @local is set. */
    bool local;
    /* A digest of what this cluster had at the last comparison (site_seen). */
    uint64_t seen;
    char *trouble;   /* why the value could not be applied here, or NULL */
    uint64_t number; /* grows with each new value; it is not encoded */
};

struct site_items {
    struct site_item *list;
    size_t count, room;
};

/* Appends a zeroed item with a copy of @name. */
struct site_item *site_items_add(struct site_items *items, const char *name);
void site_items_free(struct site_items *items); /* wipes the values */

/* Appends the encoded item. Clusters send items to each other in this form. */
void site_item_encode(const struct site_item *item, struct buf *out);
/* Decodes the items at @p and appends them to @out. Returns false if they are
 * malformed. */
bool site_items_decode(const void *p, size_t len, struct site_items *out);

/* Stores each of the @encoded items, unless the item already stored under its
 * name wins (see above). With @clear, it first removes all items. */
void command_site_items(struct buf *out, bool clear, const struct buf *encoded);

#endif
