/* cert_refusal.h: says why mbedtls cannot read a file of certificates.
 *
 * The library's own message names only the place at which its parser gave up.
 *
 * Pure. Threads: any.
 */
#ifndef GODWIT_EDGE_CERT_REFUSAL_H
#define GODWIT_EDGE_CERT_REFUSAL_H

#include <stddef.h>
#include <stdint.h>

/* Takes the @len bytes of a refused file, in PEM or DER, which a NUL follows.
 * Returns a constant, or NULL if the cause is not known. */
const char *cert_refusal(const uint8_t *file, size_t len);

#endif
