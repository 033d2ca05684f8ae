/* meta_site.h: reads the users, buckets and settings that sites keep in sync.
 *
 * Each of these is described by an *item*, which is a name and a value. The
 * readers fill an empty list with items in name order. Free the list even
 * after a failure.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_META_SITE_H
#define GODWIT_META_META_SITE_H

#include "meta/tables/replication/command_site.h"

struct err;
struct meta;
struct meta_db;

/* A site signs its requests to the other sites with an access key that consists
 * of this prefix and the site's id. */
#define SITE_KEY_PREFIX "GODWITSITE"
/* The item that says that the sites share their buckets' rules. */
#define SITE_SHARING_NAME "sharing\n"

/* Reads the items that the catalogue stores for synchronizing users, buckets
 * and settings with other sites (command_site.h). */
int meta_site_items(struct meta *m, struct site_items *out, struct err *err);
/* Sets *@has if the item @name is stored, and not as deleted. */
int meta_site_has(struct meta *m, const char *name, bool *has, struct err *err);
/* Sets *@is if the stored item with the name of @item has a later stamp. */
int meta_site_is_later(struct meta *m, const struct site_item *item, bool *is,
                       struct err *err);

/* Describes the buckets, users, groups and keys that now exist in this cluster,
 * as a list of items (name and value pairs). All items are read from one
 * snapshot. Within a name or a value, line feeds separate the fields. Each
 * value begins with '+':
 *
 *     name                       value
 *     access HASH                + REVOKED (meta/tables/users/revocation.h)
 *     account NAME               + KIND EPOCH
 *     bucket BUCKET              + OWNER
 *     group GROUP                + POLICY
 *     key ACCESS-KEY             + USER SECRET TERMS
 *     member GROUP USER          +
 *     setting BUCKET OWNER KIND  + VALUE
 *     user USER                  + POLICY
 */
int meta_site_present(struct meta *m, struct site_items *out, struct err *err);

/* Reads both lists from the first partition of a stopped catalogue. */
int meta_site_read(struct meta_db *db, struct site_items *stored,
                   struct site_items *present, struct err *err);

/* Appends the fact @name of the ledger of revocations to @out, if it exists. */
int meta_site_fact(struct meta *m, const char *name, struct site_items *out,
                   struct err *err);

/* Merges @facts into the ledger of revocations. It waits for the catalogue. */
int meta_site_merge_facts(struct meta *m, const struct site_items *facts,
                          struct err *err);

#endif
