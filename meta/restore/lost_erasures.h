/* lost_erasures.h: carries the erasures of an abandoned catalogue over to the
 * one that replaces it.
 *
 * They are collected when the catalogue is set aside, and wait in a file for
 * the server's next start (store/erase/erase_again.h). So they survive if the
 * operator removes the old catalogue first. docs/internals/DISK.md has the
 * file's bytes.
 *
 * Threads: one.
 */
#ifndef GODWIT_META_LOST_ERASURES_H
#define GODWIT_META_LOST_ERASURES_H

#include <stddef.h>
#include <stdint.h>

#include "meta/tables/erasures/meta_erase.h"

struct meta_db;

struct lost_erasure {
    uint64_t era; /* of the catalogue that had it */
    /* Its number, state, time, and the fields of struct command_erase. */
    struct meta_erase request;
    /* The versions that it had erased, as far as it lists them, and those of
     * lost_erasure_add_deleted. */
    struct meta_erased *erased;
    size_t erased_count;
};

/* A list that starts zeroed. */
struct lost_erasures {
    struct lost_erasure *items;
    size_t count;
};

/* Returns true if the request may be run again as a whole, because it has
 * finished. An unfinished one may have been blocked by a lock that is lost too.
 * A request for one version names a null version that may be a new one. */
bool lost_erasure_is_whole(const struct lost_erasure *e);
/* Returns true if the request selects a key or a prefix. */
bool lost_erasure_is_by_name(const struct lost_erasure *e);

/* Adds the requests of the first partition @survivor, unless they have ended in
 * @replacement, which may be NULL. Those that a bucket's policy made are left
 * to that policy, and only counted in *@by_policy, unless that is NULL. */
int lost_erasures_find(struct lost_erasures *l, struct meta_db *survivor,
                       uint64_t era, struct meta_db *replacement,
                       uint64_t *by_policy, struct err *err);
/* Adds the versions that the requests from @first on have erased in the
 * partition @survivor. */
int lost_erasures_list(struct lost_erasures *l, size_t first,
                       struct meta_db *survivor, struct err *err);
/* Finds the locked versions in a partition of @replacement that the whole
 * erasure @e may cover, and that @survivor neither has nor lists. If @survivor
 * @descends from @replacement, they were deleted, so their locks had been
 * lifted. Those that @e is sure to cover then join its list. The others are
 * added to *@doubtful. */
int lost_erasure_add_deleted(struct lost_erasure *e, struct meta_db *survivor,
                             struct meta_db *replacement, bool descends,
                             uint64_t *doubtful, struct err *err);
void lost_erasures_free(struct lost_erasures *l);

/* Adds the erasures that wait in the folder @data. A missing file has none. */
int lost_erasures_load(const char *data, struct lost_erasures *l,
                       struct err *err);
/* Replaces the erasures that wait in @data. With none, the file is wiped. */
int lost_erasures_save(const char *data, const struct lost_erasures *l,
                       struct err *err);

#endif
