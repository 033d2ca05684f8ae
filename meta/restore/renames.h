/* renames.h: gives the users and groups of a restored catalogue their later
 * names.
 *
 * A policy may choose a folder by aws:username, and objects return to where the
 * backup has them. A user who took another's name would then get the other's
 * objects. So in such a store, both get the names of the backup again. That is
 * the last step, because everything else compares by the later names.
 *
 * Threads: that of the connection.
 */
#ifndef GODWIT_META_RENAMES_H
#define GODWIT_META_RENAMES_H

#include "meta/restore/meta_rebuild.h"
#include "meta/tables/replication/command_site.h"

struct step;

struct renames {
    struct site_items from, to; /* the two items of each user or group */
    struct site_items removed;  /* those that had one of the new names */
};

/* Renames all at once, so they may swap names. One whose new name is taken by
 * somebody else keeps its old one. */
int renames_apply(struct step *s, meta_arns_f arns_of,
                  const struct renames *all);
/* Undoes those of @all that would disclose objects, in the catalogue in the
 * folder @made, and appends lines for the operator to @report. */
int renames_keep_folders(const struct renames *all, const char *made,
                         meta_arns_f arns_of, struct buf *report,
                         struct err *err);
void renames_free(struct renames *all);

#endif
