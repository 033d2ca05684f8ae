/* labels.h: changes the labels of drives, and reserves labelled drives for
 * storage classes (erasure/map_label.h). It works both on a single server and
 * in a cluster.
 *
 * Threads: any that is allowed to block, as calls wait for the catalogue.
 */
#ifndef GODWIT_STORE_LABELS_H
#define GODWIT_STORE_LABELS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "erasure/map_label.h"

struct err;
struct store;

#define LABELS_WARNING_MAX 256

/* Atomically sets the label of each of the @count drives in @ids to @label. An
 * empty @label removes their label. If the change reduces the number of
 * failures that the data can survive, @warning receives a message that says so;
 * otherwise @warning is empty. Returns the errors of map_label_set, and
 * ERR_PRECONDITION while some servers run a release that does not support
 * labels. */
int labels_set(struct store *store, const uint16_t *ids, size_t count,
               const char *label, char warning[LABELS_WARNING_MAX],
               struct err *err);

/* Sets *@used to true if any drive has the label @label. */
int labels_have(struct store *store, const char *label, bool *used,
                struct err *err);

/* Checks whether drives can be reserved for the new storage class @c in
 * addition to the existing classes. It changes nothing. @warning is set as in
 * labels_set. Returns the errors of map_label_reserve. */
int labels_check_class(struct store *store, const struct map_class *c,
                       char warning[LABELS_WARNING_MAX], struct err *err);
/* Reserves and releases drives so that the layout matches the storage classes
 * in the catalogue. Call it after a class was added or removed. It writes
 * nothing if the layout already matches. */
int labels_follow_classes(struct store *store, struct err *err);

#endif
