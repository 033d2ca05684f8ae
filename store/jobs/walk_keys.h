/* walk_keys.h: one step of a walk (walker.h) through the keys of a bucket.
 *
 * Uploads can add keys ahead of a walk faster than the walk works, and under
 * any number of prefixes, so no last key can bound it. Instead, only what
 * existed when the walk began counts towards a step. Newer entries never end a
 * step, so the walk passes them at the speed of reading, which no writer
 * reaches. A walk therefore has at most as many steps as it had entries, and
 * one more.
 *
 * Threads: the job's.
 */
#ifndef GODWIT_STORE_WALK_KEYS_H
#define GODWIT_STORE_WALK_KEYS_H

#include "store/jobs/walker.h"

/* A step ends with the key at which it has seen so many old entries. It is
 * less than a page of a listing, so that the page also shows the key's end. */
#define WALK_STEP_ITEMS 990
/* It also ends after this time, because an entry can be much work. */
#define WALK_STEP_MS 1000

struct meta_list_entry;

struct walk_item {
    const struct meta_list_entry *entry;
    /* It has come since the walk began, and must be dealt with quickly. */
    bool is_newer;
    bool is_alone; /* a delete marker whose key has no other version */
};

/* An error fails the step. For an item's own failure, call walk_set_aside. */
typedef int walk_visit(void *arg, const struct walk_item *item,
                       struct err *err);

/* These visit the entries of the next keys, and move the step's place behind
 * them. The versions of a key come from the newest to the oldest. */
int walk_versions(struct walk_step *step, walk_visit *visit, void *arg,
                  struct err *err);
int walk_uploads(struct walk_step *step, walk_visit *visit, void *arg,
                 struct err *err);

#endif
