/* command_site.h: the items that a group of replicating clusters (sites) keep
 * in sync.
 *
 * An item describes a user, a bucket, a setting or the like. It has a name and
 * a value, which only store/remotes/sites/site_state.h interprets. If two
 * values for a name conflict, the one with the later timestamp wins. Clusters
 * therefore end up with the same values, in whatever order they exchange their
 * items. The catalogue's first partition stores the items.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_SITE_H
#define GODWIT_META_COMMAND_SITE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "meta/command/command.h"

/* The maximum length of an item's name. It is enough for a prefix, a group name
 * and a user name together. */
#define SITE_NAME_MAX 512

struct site_item {
    char *name;
    uint64_t stamp;   /* the time of the change, in ms */
    struct buf value; /* empty if the item was deleted */
    /* The remaining fields describe the item's state in this cluster only. If
     * this flag is true, SITE_ITEMS also stores the fields @seen and
     * @trouble. */
    bool local;
    /* This field is used to detect local changes to the user, bucket or setting
     * that the item describes. It holds two digests (site_seen): one of the
     * local value at the last check, and one of the replicated value that was
     * about to replace it. If the current value matches neither digest, it was
     * changed in this cluster. */
    uint64_t seen;
    /* The reason why this cluster could not apply the item's value, or NULL. */
    char *trouble;
    /* A number that increases whenever a new value is stored. It is not part of
     * the item's encoding. */
    uint64_t number;
};

struct site_items {
    struct site_item *list;
    size_t count, room;
};

/* Appends a zeroed item with a copy of @name. */
struct site_item *site_items_add(struct site_items *items, const char *name);
void site_items_free(struct site_items *items); /* wipes the values */
/* Finds an item in a list that is in name order, or returns NULL. */
struct site_item *site_find(const struct site_items *items, const char *name);
void site_sort(struct site_items *items);
/* Appends a new item to @out, with a copy of the name, timestamp and value of
 * @item, and returns the new item. */
struct site_item *site_copy(const struct site_item *item,
                            struct site_items *out);

/* Returns false if @item is NULL or was deleted. */
bool site_exists(const struct site_item *item);
/* Returns the value after its '+', or "" unless the item exists. */
const char *site_text(const struct site_item *item);
/* Returns the name without its first field, which is the kind. */
const char *site_subject(const struct site_item *item);

/* Appends the encoded item. Clusters send items to each other in this form. */
void site_item_encode(const struct site_item *item, struct buf *out);
/* Decodes the items at @p and appends them to @out. Returns false if they are
 * malformed. */
bool site_items_decode(const void *p, size_t len, struct site_items *out);

/* Stores the @encoded items. If an item with the same name is already stored,
 * the value with the later timestamp wins. If @clear is set, the command first
 * removes all stored items. */
struct command_site_items {
    bool clear;
    struct command_bytes encoded;
};
bool command_site_items_are_valid(const void *encoded);
FIELD_LIST(site_items, FIELD_BOOL(clear),
           FIELD_BLOB(encoded, 0, META_COMMAND_MAX, .role = AS_VALUE,
                      .valid = command_site_items_are_valid))

/* Merges the facts among the @encoded items into the ledger of revocations
 * (meta/tables/users/revocation.h). It removes no user and no key. */
struct command_revocations_merge {
    struct command_bytes encoded;
};
FIELD_LIST(revocations_merge, FIELD_BLOB(encoded, 0, META_COMMAND_MAX,
                                         .valid = command_site_items_are_valid))

#endif
