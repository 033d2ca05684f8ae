/* meta_site.h: reads what the clusters of a site group keep in sync.
 *
 * Both functions fill an empty list in name order. Free the list even after a
 * failure.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_META_SITE_H
#define GODWIT_META_META_SITE_H

#include "meta/command/command_site.h"

struct err;
struct meta;

/* Reads the stored items (command_site.h). */
int meta_site_items(struct meta *m, struct site_items *out, struct err *err);

/* Reads this cluster's actual buckets, users and so on as items, from one
 * snapshot. The fields of names and values are separated by line feeds, and
 * each value begins with '+':
 *
 *     name                       value
 *     bucket BUCKET              + OWNER
 *     group GROUP                + POLICY
 *     key ACCESS-KEY             + USER SECRET TERMS
 *     member GROUP USER          +
 *     setting BUCKET OWNER KIND  + VALUE
 *     user USER                  + POLICY
 */
int meta_site_present(struct meta *m, struct site_items *out, struct err *err);

#endif
