/* tally.h: a count and the first names, for a line of a restore's report.
 *
 * Threads: one.
 */
#ifndef GODWIT_META_RESTORE_TALLY_H
#define GODWIT_META_RESTORE_TALLY_H

#include <stdint.h>

#include "base/buf.h"

/* An operator must be able to find a bad grant among the names. */
constexpr uint64_t TALLY_NAMES_OF_ACCESS = 1000;

/* It starts zeroed. */
struct tally {
    uint64_t count;
    uint64_t names_max; /* 0 stands for 20 */
    struct buf names;
};

/* @name may be null. */
void tally_add(struct tally *t, const char *name);
/* Appends the line "WHAT: COUNT (NAMES)", unless the count is 0. */
void tally_print(const struct tally *t, const char *what, struct buf *out);
void tally_free(struct tally *t);

#endif
