/* meta_size.h: the size of this server's copy of the catalogue.
 *
 * Threads: any that may block.
 */
#ifndef GODWIT_META_META_SIZE_H
#define GODWIT_META_META_SIZE_H

#include <stdint.h>

struct err;
struct meta;

/* Adds up the pages of all partitions. Unlike the size of the files, that does
 * not rise and fall with the WAL. */
int meta_size_local(struct meta *m, uint64_t *bytes, struct err *err);

#endif
