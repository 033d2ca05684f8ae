/* class_move.h: moves one version between storage classes, as planned by
 * class_plan.h.
 *
 * Each part is stored in its new place and committed by itself, so after a
 * crash only the part in progress is repeated. The old bytes are released by
 * the same commit.
 *
 * Threads: any that may block.
 */
#ifndef GODWIT_STORE_CLASS_MOVE_H
#define GODWIT_STORE_CLASS_MOVE_H

#include "meta/meta.h"
#include "store/objects/class_plan.h"

struct away_pace;
struct command_actor;

struct class_move {
    struct store *store;
    const struct classes *classes;
    const char *bucket, *key;
    /* The version, read with its content. class_move keeps it up to date. */
    struct meta_object *object;
    const struct class_plan *plan;
    const struct away_pace *pace;
    const struct command_actor *actor; /* who asked for it, or NULL */
};

/* Carries out the plan. Returns ERR_PRECONDITION if the version or its rules
 * changed meanwhile. ERR_LOCKED means that the move has to wait: for the remote
 * to restore archived bytes, for the class's limit on reads, or for the
 * bucket's migration from an old store to finish. */
int class_move(const struct class_move *m, struct err *err);

/* Sets the storage class attributes of the version @o to @marks, without moving
 * its bytes. If that starts a restore, its event names @actor. Returns
 * ERR_PRECONDITION if the version has changed since it was read. */
int class_mark(struct store *store, const char *bucket, const char *key,
               struct meta_object *o, const struct class_marks *marks,
               const struct command_actor *actor, struct err *err);

#endif
