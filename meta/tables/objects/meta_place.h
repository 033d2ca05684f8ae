/* meta_place.h: reads and writes the places of walks (command_place.h). In each
 * function, @one is a partition (meta_partition).
 *
 * Threads: any that may wait for the catalogue.
 */
#ifndef GODWIT_META_META_PLACE_H
#define GODWIT_META_META_PLACE_H

#include <stdbool.h>
#include <stdint.h>

struct buf;
struct err;
struct meta;

/* Appends the key and the state of a walk's place, or nothing if it has none.
 */
int meta_place_get(struct meta *one, const char *bucket, uint8_t kind,
                   struct buf *key, struct buf *state, struct err *err);
/* An empty @state removes the place. */
int meta_place_set(struct meta *one, const char *bucket, uint8_t kind,
                   const char *key, const struct buf *state, struct err *err);

#endif
