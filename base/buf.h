/* buf.h: a growable byte buffer.
 *
 * Create an empty buffer with "struct buf b = {0};", and release it with
 * buf_free(). After any append, data[len] is NUL, so text may be read as a C
 * string.
 *
 * Threads: only one thread at a time may use a buf.
 */
#ifndef GODWIT_BASE_BUF_H
#define GODWIT_BASE_BUF_H

#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

struct buf {
    uint8_t *data; /* NULL until something is appended */
    size_t len;
    size_t cap;
};

void buf_free(struct buf *b);  /* release and make empty */
void buf_clear(struct buf *b); /* empties @b but keeps its memory */
void buf_wipe(struct buf *b);  /* overwrite, then release */
/* Grows the buffer, if necessary, so that @more further bytes fit. */
void buf_reserve(struct buf *b, size_t more);
void buf_append(struct buf *b, const void *p, size_t len);
void buf_str(struct buf *b, const char *s);
void buf_char(struct buf *b, char c);
void buf_printf(struct buf *b, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
void buf_vprintf(struct buf *b, const char *fmt, va_list ap);

/* Returns the bytes, which the caller must free, and leaves @b empty. */
uint8_t *buf_take(struct buf *b, size_t *len);

#endif
