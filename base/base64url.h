/* base64url.h: writes and reads base64url without padding.
 *
 * Source: RFC 4648, section 5.
 * Threads: any.
 */
#ifndef GODWIT_BASE_BASE64URL_H
#define GODWIT_BASE_BASE64URL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;

/* Writes the text and a NUL to @out, and returns the place of the NUL. */
char *base64url_write(char *out, const void *p, size_t len);
void base64url_put(struct buf *out, const void *p, size_t len);
/* Accepts only text that base64url_write makes. @out needs @len * 3 / 4 bytes.
 */
bool base64url_read(const char *text, size_t len, uint8_t *out,
                    size_t *out_len);

#endif
