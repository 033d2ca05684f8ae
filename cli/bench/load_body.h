/* load_body.h: the bodies of a load's PUTs, no two of which are alike.
 *
 * A store that keeps equal blocks once would write almost nothing of a load
 * with equal bodies. Making each body anew would take the processor from the
 * server instead. So all bodies share random bytes, and every block begins with
 * a stamp that no other block has. The stamps are written just before the bytes
 * are sent.
 *
 * Threads: a body belongs to one thread.
 */
#ifndef GODWIT_CLI_LOAD_BODY_H
#define GODWIT_CLI_LOAD_BODY_H

#include <stdint.h>
#include <sys/uio.h>

#define LOAD_BODY_BLOCK 4096
/* Larger bodies repeat the random bytes. Compressors do not look back so far,
 * and each thread has its own. */
#define LOAD_BODY_RANDOM_MAX ((uint64_t)16 << 20)
/* A socket takes about so much at once, and the rest is stamped in vain. */
#define LOAD_BODY_PIECE_MAX ((uint64_t)256 << 10)

struct load_body {
    uint64_t size;
    uint64_t first_stamp;
    uint8_t *bytes;
    uint64_t len; /* of @bytes; whole blocks */
};

/* Prepares bodies of @size bytes that do not compress. */
void load_body_init(struct load_body *b, uint64_t size);
void load_body_free(struct load_body *b);

/* Returns some of the bytes of the body with the number @serial, from the
 * offset @at. They are valid until the next call. The same arguments always
 * give the same bytes, and @at == size gives none. */
struct iovec load_body_piece(struct load_body *b, uint64_t serial, uint64_t at);

#endif
