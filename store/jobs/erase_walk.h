/* erase_walk.h: finds the versions that an erasure covers.
 *
 * An erasure selects by key, prefix, metadata field or delivering device. It
 * covers the versions that existed when it was requested, as decided by the
 * order of each partition's log. Deciding by time would let an object escape
 * that was dated by a fast clock. Only requests made by older releases, which
 * have no log position, go by the time. A version from an old store is covered
 * if it is older by either measure (store/moves/move_erased.h).
 *
 * Unfinished uploads are aborted before that position is taken, because they
 * would count as new objects if completed later.
 *
 * Threads: any that may block on the catalogue.
 */
#ifndef GODWIT_STORE_ERASE_WALK_H
#define GODWIT_STORE_ERASE_WALK_H

#include <stdbool.h>

#include "meta/command/command.h"

struct err;
struct store;
struct meta_erase;
struct meta_list_entry;

struct erase_walk {
    struct store *store;
    const struct meta_erase *erase;
    bool (*stopping)(void *arg);
    /* Called for each version; @how says how its bytes would become unreadable.
     * A non-zero result ends the walk. This and @upload may be NULL. */
    int (*version)(void *arg, const struct meta_list_entry *e,
                   enum meta_erased_how how, struct err *err);
    /* Called for each unfinished upload. */
    int (*upload)(const struct erase_walk *w, const struct meta_list_entry *e,
                  struct err *err);
    void *arg;
};

/* Walks the covered versions. Returns ERR_BUSY if it was told to stop. */
int erase_walk(const struct erase_walk *w, struct err *err);
/* Returns true if @entry has the key, id or metadata that @e asks for, whenever
 * it was written. */
bool erase_selects(const struct meta_erase *e,
                   const struct meta_list_entry *entry);
/* Aborts an unfinished upload that the walk found. */
int erase_upload(const struct erase_walk *w, const struct meta_list_entry *e,
                 struct err *err);

#endif
