/* md5_lanes.h: computes the MD5 of several streams at once, one per SIMD lane.
 *
 * S3's ETag is an MD5. A single stream leaves most of a core idle, because each
 * step needs the result of the previous one. With AVX2, eight streams reach
 * 3,600 MB/s on a core, against 640 MB/s for one; AVX-512 is used where
 * available. Debian packages no library that does this. Single streams use
 * libcrypto's older MD5_Update, because EVP does not let a digest's state move
 * between the two implementations.
 *
 * Source: RFC 1321.
 * Threads: any.
 */
#ifndef GODWIT_CRYPTO_MD5_LANES_H
#define GODWIT_CRYPTO_MD5_LANES_H

#include <stddef.h>
#include <stdint.h>

#define MD5_LANES_MAX 16
#define MD5_BLOCK 64

/* One stream: the four words of its state, and its next bytes. */
struct md5_lane {
    uint32_t *state;
    const uint8_t *data;
};

/* How many streams this processor takes at once; 1: it has no such vectors. */
unsigned md5_lanes(void);

/* Hash the next @blocks blocks of MD5_BLOCK bytes of each of the @count lanes,
 * 1 to md5_lanes(), which must be more than 1. States go on; data stays. */
void md5_lanes_update(const struct md5_lane *lanes, unsigned count,
                      size_t blocks);

#endif
