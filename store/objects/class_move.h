/* class_move.h: carries out the plan for one version (class_plan.h).
 *
 * Each part is stored in its new place and committed by itself, so a crash
 * costs only the part under way. The old bytes are released by the same commit.
 *
 * Threads: any that may block.
 */
#ifndef GODWIT_STORE_CLASS_MOVE_H
#define GODWIT_STORE_CLASS_MOVE_H

#include "meta/meta.h"
#include "store/objects/class_plan.h"

struct away_pace;

struct class_move {
    struct store *store;
    const struct classes *classes;
    const char *bucket, *key;
    struct meta_object *object; /* read with its content; it is kept current */
    const struct class_plan *plan;
    const struct away_pace *pace;
};

/* Returns ERR_PRECONDITION if the version or its rules changed meanwhile.
 * ERR_LOCKED means that it has to wait: for the remote to thaw it, for the
 * class's limit on reads, or for its bucket to finish moving in. */
int class_move(const struct class_move *m, struct err *err);

/* Gives the version @o other marks, without moving its bytes. Returns
 * ERR_PRECONDITION if it has changed since it was read. */
int class_mark(struct store *store, const char *bucket, const char *key,
               struct meta_object *o, const struct class_marks *marks,
               struct err *err);

#endif
