/* gzip.h: compresses bytes in the gzip format.
 *
 * This file is in crypto/ because it uses the library isa-l, which the CRC code
 * in this folder also uses.
 *
 * Source: RFC 1952.
 * Threads: any; no state.
 */
#ifndef GODWIT_CRYPTO_GZIP_H
#define GODWIT_CRYPTO_GZIP_H

#include <stddef.h>

struct buf;

#define GZIP_INPUT_MAX ((size_t)1 << 30) /* fits isa-l's 32-bit lengths */

/* Appends one gzip member that holds the @len bytes at @p. */
void gzip_append(struct buf *out, const void *p, size_t len);

#endif
