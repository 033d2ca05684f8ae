/* part_check.h: makes sure that the parts of a multipart upload can be read,
 * before the upload is completed. It may have been open for days.
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_PART_CHECK_H
#define GODWIT_STORE_PART_CHECK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct err;
struct lost_chunk;
struct meta_part;
struct store;

struct part_check {
    struct store *store;
    bool is_needed;          /* otherwise every part passes */
    bool doubts_all;         /* and not only the parts that have a lost chunk */
    struct lost_chunk *lost; /* that any server knows of */
    size_t lost_count;
    uint64_t repair_until_ms;
};

/* Begins the check of an upload that was created at @created_ms. No other
 * server is asked unless a drive may have changed since then, or a chunk may be
 * lost. */
struct part_check part_check_begin(struct store *store, uint64_t created_ms);
/* Repairs the shards that @part lacks (object/repair/object_recheck.h). Returns
 * an error if the part is lost. */
int part_check_take(const struct part_check *c, const struct meta_part *part,
                    struct err *err);
void part_check_end(struct part_check *c); /* accepts a zeroed one */

#endif
