/* wire.h: encodes and decodes little-endian binary formats, with bounds checks.
 *
 * Formats on disk and on the wire are written with put_* and read with get_*.
 * Every get_* checks how many bytes are left. After the first failure, all
 * later calls return zero or NULL, so a decoder reads all its fields and calls
 * wire_ok() once at the end.
 *
 * Threads: any, but only one at a time may use a given reader or buf.
 */
#ifndef GODWIT_BASE_WIRE_H
#define GODWIT_BASE_WIRE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;

void put_u8(struct buf *b, uint8_t v);
void put_u16(struct buf *b, uint16_t v);
void put_u32(struct buf *b, uint32_t v);
void put_u64(struct buf *b, uint64_t v);
void put_bytes(struct buf *b, const void *p, size_t len);
/* Writes the length as a u32, then the bytes. */
void put_blob(struct buf *b, const void *p, size_t len);
/* Writes @s as a blob, without its NUL. NULL is written as length 0xffffffff.
 */
void put_text(struct buf *b, const char *s);

struct wire_reader {
    const uint8_t *p;
    size_t left;
    bool failed;
};

void wire_init(struct wire_reader *r, const void *p, size_t len);
uint8_t get_u8(struct wire_reader *r);
uint16_t get_u16(struct wire_reader *r);
uint32_t get_u32(struct wire_reader *r);
uint64_t get_u64(struct wire_reader *r);
/* Returns a pointer to the next @len bytes of the input, or NULL on failure. */
const uint8_t *get_bytes(struct wire_reader *r, size_t len);
/* Reads a length and that many bytes, as put_blob wrote them. Returns a pointer
 * to the bytes and sets *@len. Returns NULL if the input ends early or if the
 * length exceeds @max. */
const uint8_t *get_blob(struct wire_reader *r, size_t max, size_t *len);
/* Reads a string that put_text wrote, and returns a copy that the caller frees.
 * Fails if the string is longer than @max bytes or contains a NUL. The result
 * is NULL on failure, but also if put_text was given a NULL string. Use wire_ok
 * to tell the two cases apart. */
char *get_text(struct wire_reader *r, size_t max);
void wire_fail(struct wire_reader *r);
bool wire_ok(const struct wire_reader *r);
/* Returns true if no read has failed and no bytes are left. */
bool wire_done(const struct wire_reader *r);

/* These store and load integers at addresses that may be unaligned. */
static inline void store_u16(void *p, uint16_t v)
{
    __builtin_memcpy(p, &v, sizeof v);
}
static inline void store_u32(void *p, uint32_t v)
{
    __builtin_memcpy(p, &v, sizeof v);
}
static inline void store_u64(void *p, uint64_t v)
{
    __builtin_memcpy(p, &v, sizeof v);
}
static inline uint16_t load_u16(const void *p)
{
    uint16_t v;
    __builtin_memcpy(&v, p, sizeof v);
    return v;
}
static inline uint32_t load_u32(const void *p)
{
    uint32_t v;
    __builtin_memcpy(&v, p, sizeof v);
    return v;
}
static inline uint64_t load_u64(const void *p)
{
    uint64_t v;
    __builtin_memcpy(&v, p, sizeof v);
    return v;
}
_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__,
               "formats are little-endian and copied as they are");

#endif
