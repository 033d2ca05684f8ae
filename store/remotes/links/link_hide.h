/* link_hide.h: keeps an erasure or an expiry from making an older version
 * current at a remote, which may have versions that are long gone here.
 *
 * On a two-way link those versions may yet arrive here. So the marker that
 * hides them is one that the remote sends on to every site, this one included.
 *
 * Threads: as link_transfer.h.
 */
#ifndef GODWIT_STORE_LINK_HIDE_H
#define GODWIT_STORE_LINK_HIDE_H

#include "store/remotes/links/link_transfer.h"

struct s3_version;

/* Returns true if erasing a key's newest version at the remote could make an
 * older object current there. The flags tell what stays below that version. */
bool link_hide_is_needed(bool is_godwit, bool object_is_next,
                         bool object_is_below);
/* Call it before the remote's newest version @v is erased, if that is needed.
 * Unless the key has a current version here, the remote gets a delete marker.
 * If @v is one itself, and the link is one-way, *@stays is set instead. @v was
 * made by @made_ms. */
int link_hide_below(const struct link_transfer *t, bool is_godwit,
                    const struct s3_version *v, uint64_t made_ms, bool *stays,
                    struct err *err);

/* Tells a Godwit that its listed version @v is erased, so that it passes that
 * on to its own replicas. It keeps a locked one without a refusal. */
int link_tell_erased(const struct link_transfer *t, const struct s3_version *v,
                     struct err *err);

struct link_hiding {
    bool stays;
    bool may_leave_markers; /* that hide nothing after the removal */
};
/* Does that for the owed removal of the remote's version @id, if it is needed.
 * Returns LINK_LATER while other changes of the key may make it needless. */
int link_hide_for_removal(const struct link_transfer *t, bool is_godwit,
                          const char *id, struct link_hiding *out,
                          struct err *err);
/* Call it after the removal. It removes the markers of link_hide_below once
 * they hide nothing any more. */
int link_hide_end(const struct link_transfer *t, bool is_godwit,
                  const struct link_hiding *h, struct err *err);

#endif
