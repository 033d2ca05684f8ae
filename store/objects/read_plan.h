/* read_plan.h: what a read of a multipart object remembers of its later parts.
 *
 * The catalogue forgets the parts as soon as their object is deleted or
 * overwritten. So a read copies their rows when it begins, which takes about
 * 100 bytes for each part in its range.
 *
 * Threads: one at a time.
 */
#ifndef GODWIT_STORE_READ_PLAN_H
#define GODWIT_STORE_READ_PLAN_H

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "object/object_pins.h"

struct err;
struct meta;
struct meta_part;

/* A zeroed plan has no parts. */
struct read_plan {
    struct pin_run *runs; /* one for each part */
    size_t count;
    size_t passed; /* the parts that read_plan_seek has left behind */
    struct buf rows;
    size_t rows_at;
};

/* Returns the run from which the bytes of @manifest are read. It is all zeros
 * if @manifest is NULL or too short. */
struct pin_run read_plan_run(const uint8_t *manifest, size_t len);

/* Fills the empty @plan with the parts of @body that follow the part @after and
 * begin before the offset @end. Returns ERR_NOT_FOUND if there are none. */
int read_plan_load(struct read_plan *plan, struct meta *m, uint64_t body,
                   uint32_t after, uint64_t end, struct err *err);
/* Moves forward to the part that holds @offset, and gives it. Returns false if
 * the plan does not have it. */
bool read_plan_seek(struct read_plan *plan, uint64_t offset,
                    struct meta_part *out);
void read_plan_close(struct read_plan *plan);

#endif
