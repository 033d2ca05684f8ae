/* link_result.h: decides what becomes of an owed change after an attempt.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_LINK_RESULT_H
#define GODWIT_STORE_LINK_RESULT_H

#include <stdbool.h>
#include <stdint.h>

struct buf;
struct err;
struct meta_owed;

#define LINK_AGAIN_MIN_MS 1000
#define LINK_AGAIN_MAX_MS 3600000
#define LINK_OUTAGE_AGAIN_MAX_MS 60000 /* while the remote takes nothing */
#define LINK_LATER_MIN_MS 250

struct link_result {
    const char *bucket;
    const struct meta_owed *row;
    bool second;     /* the row is of the bucket's second queue */
    uint64_t parked; /* META_OWED_PARKED_BY of the rules that were applied */
    int rc;          /* of link_transfer */
    const struct err *err;
};

/* Appends the command that records @r in the catalogue. */
void link_result_command(const struct link_result *r, struct buf *out);
/* Returns true if @rc means that the remote accepts no changes at present. */
bool link_result_is_outage(int rc);
/* Returns true if @row has waited too long for another site to pass it on. */
bool link_result_waited_enough(const struct meta_owed *row);

#endif
