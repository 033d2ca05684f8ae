/* part_check.h: makes sure that the parts of a multipart upload can be read,
 * before the upload is completed. It may have been open for days.
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_PART_CHECK_H
#define GODWIT_STORE_PART_CHECK_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct meta_part;
struct store;

struct part_check {
    struct store *store;
    bool is_needed; /* so the parts must be read with their content */
    uint64_t repair_until_ms;
};

/* Begins the check of an upload that was created at @created_ms. No other
 * server is asked unless a drive may have changed since then. */
struct part_check part_check_begin(struct store *store, uint64_t created_ms);
/* Repairs the shards that @part lacks (object/repair/object_recheck.h). Returns
 * an error if the part is lost. */
int part_check_take(const struct part_check *c, const struct meta_part *part,
                    struct err *err);

#endif
