/* erase_walk.h: finds the object versions that an erasure request covers.
 *
 * A request selects versions by key, prefix or pattern, by a metadata field, or
 * by the device that delivered them. It covers only the versions that existed
 * when the request was made. A version counts as existing if it precedes the
 * request in the Raft log of the version's catalogue partition. Timestamps are
 * not compared, because that would miss an object whose timestamp came from a
 * clock that was ahead.
 *
 * There are two exceptions. Requests made by older releases have no log
 * position, so they use timestamps. A version that was migrated from another
 * store is covered if either its timestamp or its log position is before the
 * request (store/remotes/moves/move_erased.h).
 *
 * Unfinished uploads are aborted before the request's log position is recorded,
 * because they would count as new objects if they were completed later.
 *
 * Threads: any that is allowed to block, as calls wait for the catalogue.
 */
#ifndef GODWIT_STORE_ERASE_WALK_H
#define GODWIT_STORE_ERASE_WALK_H

#include <stdbool.h>

#include "meta/command/command.h"
#include "meta/tables/erasures/command_erase.h"
#include "policy/subject_match.h"

struct err;
struct store;
struct key_slice;
struct meta_erase;
struct meta_list_entry;

struct erase_walk {
    struct store *store;
    const struct meta_erase *erase;
    /* If set, only this slice of the versions is walked. Uploads belong to the
     * first slice. */
    struct key_slice *slice;
    bool (*stopping)(void *arg); /* NULL: never */
    /* Called for each version that the erasure request covers. A non-zero
     * result ends the walk. @how names the method by which the version's bytes
     * would be made unreadable if it were erased. This callback may be NULL,
     * and so may @upload. */
    int (*version)(void *arg, const struct meta_list_entry *e,
                   enum meta_erased_how how, struct err *err);
    /* Called for each other version that the walk passes; may be NULL. If it is
     * @selected, it came after the request. */
    void (*other)(void *arg, const struct meta_list_entry *e, bool selected);
    /* Called for each unfinished upload. */
    int (*upload)(const struct erase_walk *w, const struct meta_list_entry *e,
                  struct err *err);
    void *arg;
};

/* Calls the callbacks of @w for everything that the erasure request covers.
 * Returns ERR_BUSY if @w->stopping ended the walk early. */
int erase_walk(const struct erase_walk *w, struct err *err);
/* Returns true if @entry has the key, version id or metadata that the erasure
 * request @e selects. It does not check when @entry was written. */
bool erase_selects(const struct meta_erase *e,
                   const struct meta_list_entry *entry);
/* Says whether the metadata @field of @e has @value. */
enum erase_match erase_match(const struct meta_list_entry *e, const char *field,
                             const char *value);
/* Returns true if @e may make an older version current, as DeleteObject does
 * when it is given a version id. */
bool erase_reveals(const struct meta_erase *e);
/* Aborts an unfinished upload that the walk found. */
int erase_upload(const struct erase_walk *w, const struct meta_list_entry *e,
                 struct err *err);

#endif
