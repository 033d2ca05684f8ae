/* labels.h: changes drive labels and reservations (erasure/map_label.h), on a
 * single server and in a cluster.
 *
 * Threads: any that may block on the catalogue.
 */
#ifndef GODWIT_STORE_LABELS_H
#define GODWIT_STORE_LABELS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "erasure/map_label.h"

struct err;
struct store;

/* The program's format (meta/format.h) that can read labels. */
#define LABELS_FORMAT 8
#define LABELS_WARNING_MAX 256

/* Atomically gives @label to the @count drives @ids; "" removes their label.
 * @warning says which failures the data will no longer survive, or is empty.
 * Returns the errors of map_label_set, and ERR_PRECONDITION while the cluster
 * has older servers. */
int labels_set(struct store *store, const uint16_t *ids, size_t count,
               const char *label, char warning[LABELS_WARNING_MAX],
               struct err *err);

/* Sets *@used if a drive has @label. */
int labels_have(struct store *store, const char *label, bool *used,
                struct err *err);

/* Checks that drives can be reserved for the class @c in addition to the stored
 * classes, and changes nothing. @warning is as above. Returns the errors of
 * map_label_reserve. */
int labels_check_class(struct store *store, const struct map_class *c,
                       char warning[LABELS_WARNING_MAX], struct err *err);
/* Makes the reservations match the stored classes. Call it after a class was
 * added or removed. It writes nothing if they match already. */
int labels_follow_classes(struct store *store, struct err *err);

#endif
