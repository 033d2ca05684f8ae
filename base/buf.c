#include "base/buf.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"

#define BUF_FIRST 64

void buf_free(struct buf *b)
{
    free(b->data);
    *b = (struct buf){0};
}

void buf_clear(struct buf *b)
{
    b->len = 0;
    if (b->data != NULL) {
        b->data[0] = 0;
    }
}

void buf_wipe(struct buf *b)
{
    mem_wipe(b->data, b->cap);
    buf_free(b);
}

__attribute__((noinline)) static void grow(struct buf *b, size_t more)
{
    size_t need = b->len + more + 1;
    size_t cap = b->cap > 0 ? b->cap : BUF_FIRST;

    CHECK(need > more);
    while (cap < need) {
        cap *= 2;
    }
    b->data = mem_realloc(b->data, cap);
    b->cap = cap;
    b->data[b->len] = 0;
}

/* Short, so that the compiler puts it into the functions below. */
void buf_reserve(struct buf *b, size_t more)
{
    if (more >= b->cap || b->len >= b->cap - more) {
        grow(b, more);
    }
}

void buf_append(struct buf *b, const void *p, size_t len)
{
    buf_reserve(b, len);
    if (len > 0) {
        memcpy(b->data + b->len, p, len);
    }
    b->len += len;
    b->data[b->len] = 0;
}

void buf_str(struct buf *b, const char *s)
{
    buf_append(b, s, strlen(s));
}

void buf_char(struct buf *b, char c)
{
    buf_append(b, &c, 1);
}

void buf_vprintf(struct buf *b, const char *fmt, va_list ap)
{
    va_list again;
    size_t room;
    int len;

    buf_reserve(b, 0);
    room = b->cap - b->len;
    va_copy(again, ap);
    len = vsnprintf((char *)b->data + b->len, room, fmt, again);
    va_end(again);
    CHECK(len >= 0);
    if ((size_t)len >= room) {
        buf_reserve(b, (size_t)len);
        vsnprintf((char *)b->data + b->len, (size_t)len + 1, fmt, ap);
    }
    b->len += (size_t)len;
}

void buf_printf(struct buf *b, const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    buf_vprintf(b, fmt, ap);
    va_end(ap);
}

uint8_t *buf_take(struct buf *b, size_t *len)
{
    uint8_t *data = b->data;

    *len = b->len;
    *b = (struct buf){0};
    return data;
}
