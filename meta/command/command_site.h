/* command_site.h: the items that the clusters of a site group keep alike.
 *
 * An item is a user, a bucket, a setting or the like, as a name and a value
 * that only store/jobs/site_state.h reads. Of two values, the one with the
 * higher stamp wins, so clusters that exchange their items in any order end
 * with the same ones. The first partition stores them.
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
#define SITE_NAME_MAX 512 /* the names of a group and a user, and a prefix */

struct site_item {
    char *name;
    uint64_t stamp;   /* the time of the change, in ms */
    struct buf value; /* empty: it was deleted */
    /* These concern only this cluster. A command sets them if @local is set. */
    bool local;
    uint64_t seen;   /* what this cluster had when it last looked: site_seen */
    char *trouble;   /* why it does not have the value; NULL: no reason */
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
/* Appends the encoded items to @out. Returns false if they are malformed. */
bool site_items_decode(const void *p, size_t len, struct site_items *out);

/* Stores each of the @encoded items, unless the stored one wins. With @clear,
 * it first removes all items. */
void command_site_items(struct buf *out, bool clear, const struct buf *encoded);

#endif
