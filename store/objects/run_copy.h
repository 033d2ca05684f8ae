/* run_copy.h: writes the bytes of a body or part to the drives once more.
 *
 * The bytes are copied as they are stored, so encrypted ones need no key.
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_RUN_COPY_H
#define GODWIT_STORE_RUN_COPY_H

#include <stdbool.h>
#include <stdint.h>

#include "meta/meta.h"
#include "store/objects/store_get.h"
#include "store/objects/store_put.h"

struct away_pace;

/* Returns the number of runs of @o: its parts, or else 1. */
uint32_t run_count(const struct meta_object *o);
/* Gets run @i of @o, counted from 0, which was read with its content. The part
 * number is 0 if @o has no parts. Free it with meta_part_free. Returns
 * ERR_NOT_FOUND if the body was deleted meanwhile. */
int run_get(struct store *store, const struct meta_object *o, uint32_t i,
            struct meta_part *out, struct err *err);

/* Gets the size of @run as it is stored: encrypted, but not compressed. Returns
 * ERR_CORRUPT for an invalid manifest. */
int run_stored_bytes(const struct meta_part *run, uint64_t *out,
                     struct err *err);

/* Reads the stored bytes of a run by its member @get, which the caller closes.
 */
struct run_reader {
    struct meta_object stored; /* its size is that of the stored bytes */
    struct store_get get;
};
/* Starts at the stored byte @offset of @run, which must have a manifest and
 * stay valid. Returns ERR_CORRUPT for an invalid manifest. */
int run_reader_open(struct store *store, const struct meta_part *run,
                    uint64_t offset, struct run_reader *out, struct err *err);

/* Stores the bytes of @run as @how says, which must have the member "as"; it
 * sets the size. This is background work (object/object_space.h). On success,
 * propose @content and close *@put. @pace may be NULL. */
int run_copy(struct store *store, const struct meta_part *run,
             struct store_put_how how, const struct away_pace *pace,
             struct store_put **put, struct meta_content *content,
             struct err *err);

#endif
