/* meta_attrs.h: counts objects by their stored attributes.
 *
 * Threads: any; the call blocks.
 */
#ifndef GODWIT_META_READ_META_ATTRS_H
#define GODWIT_META_READ_META_ATTRS_H

#include <stddef.h>
#include <stdint.h>

struct err;
struct meta;

/* Counts the versions and unfinished uploads whose attributes contain these
 * @len bytes. The call reads all their rows. */
int meta_attrs_count(struct meta *m, const void *bytes, size_t len,
                     uint64_t *count, struct err *err);

#endif
