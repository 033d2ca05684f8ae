/* from_drives.h: brings a data folder back from the mirror on the drives
 * (store/mirror/mirror.h).
 *
 * Threads: one, which holds the folder's lock unless a function says otherwise.
 */
#ifndef GODWIT_STORE_FROM_DRIVES_H
#define GODWIT_STORE_FROM_DRIVES_H

#include <stdbool.h>

struct config_list;
struct err;
struct meta_rebuild;
struct prospect_rival;
struct root_keys;
struct sight;
struct store;

/* Rebuilds the catalogue as @r describes, and first restores the files that the
 * folder lacks. The drives are those that the options name, or else those of
 * the last start. @others has drives of other servers. If the folder is @known,
 * @store has its cluster's id. */
int from_drives_rebuild(struct store *store, bool known,
                        const struct config_list *others,
                        struct meta_rebuild *r, struct err *err);

/* Runs meta_rebuild for a backup or a followed copy, with @r->mirror set if the
 * drives have one of that store. */
int from_drives_beside(const struct store *store, struct meta_rebuild *r,
                       struct err *err);

/* Gets the root keys that the drives have saved for @store, the newest first.
 * There may be none. The caller wipes them. */
void from_drives_keys(const struct store *store, struct root_keys *out);

/* Fills in what store_sight (stopped.h) finds on the drives, without the lock.
 */
void from_drives_look(struct store *store, const struct config_list *others,
                      const struct prospect_rival *rivals, struct sight *out);

/* For a starting server, before it takes the lock. Brings back a lost root key,
 * and the lost catalogue of a standalone server. A cluster's mirror may predate
 * a join, so it never proves that no other server has later writes. Does
 * nothing if the drives have no mirror. */
int from_drives_at_start(const struct store *store, struct err *err);

#endif
