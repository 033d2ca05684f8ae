/* base64.h: writes and reads base64, and base64url without padding.
 *
 * The crypto library does the work (crypto/prim.h). The readers accept only
 * what the writers make, so each value has one spelling. On failure they leave
 * their outputs untouched.
 *
 * Source: RFC 4648, sections 3.5, 4 and 5.
 * Threads: any.
 */
#ifndef GODWIT_CRYPTO_BASE64_H
#define GODWIT_CRYPTO_BASE64_H

#include <stddef.h>
#include <stdint.h>

struct buf;

/* The size of the text for @len bytes, with its padding and its NUL. */
#define BASE64_MAX(len) (((len) + 2) / 3 * 4 + 1)

/* Writes the text and a NUL to @out, and returns @out. */
char *base64_write(const void *p, size_t len, char *out);
/* @out needs @len / 4 * 3 bytes. */
bool base64_read(const char *text, size_t len, void *out, size_t *out_len);

/* Writes the text and a NUL to @out, and returns the place of the NUL. @out
 * needs no room for padding. */
char *base64url_write(char *out, const void *p, size_t len);
void base64url_put(struct buf *out, const void *p, size_t len);
/* @out needs @len * 3 / 4 bytes. */
bool base64url_read(const char *text, size_t len, uint8_t *out,
                    size_t *out_len);

#endif
