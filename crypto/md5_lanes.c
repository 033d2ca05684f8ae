#include "crypto/md5_lanes.h"

#include "base/check.h"

#if defined(__x86_64__)
#include <immintrin.h>

#define AVX2 __attribute__((target("avx2")))
#define AVX512 __attribute__((target("avx512f")))
/* Vectors of AVX2's width, with one instruction for a rotation and one for a
 * function of three words: each step has four in a row instead of seven. */
#define AVX512VL __attribute__((target("avx512vl")))

typedef uint32_t lanes8 __attribute__((vector_size(32)));
typedef uint32_t lanes16 __attribute__((vector_size(64)));

/* RFC 1321, section 3.4: the table T, in the order of the steps. */
static const uint32_t sines[64] = {
    0xd76aa478, 0xe8c7b756, 0x242070db, 0xc1bdceee, 0xf57c0faf, 0x4787c62a,
    0xa8304613, 0xfd469501, 0x698098d8, 0x8b44f7af, 0xffff5bb1, 0x895cd7be,
    0x6b901122, 0xfd987193, 0xa679438e, 0x49b40821, 0xf61e2562, 0xc040b340,
    0x265e5a51, 0xe9b6c7aa, 0xd62f105d, 0x02441453, 0xd8a1e681, 0xe7d3fbc8,
    0x21e1cde6, 0xc33707d6, 0xf4d50d87, 0x455a14ed, 0xa9e3e905, 0xfcefa3f8,
    0x676f02d9, 0x8d2a4c8a, 0xfffa3942, 0x8771f681, 0x6d9d6122, 0xfde5380c,
    0xa4beea44, 0x4bdecfa9, 0xf6bb4b60, 0xbebfbc70, 0x289b7ec6, 0xeaa127fa,
    0xd4ef3085, 0x04881d05, 0xd9d4d039, 0xe6db99e5, 0x1fa27cf8, 0xc4ac5665,
    0xf4292244, 0x432aff97, 0xab9423a7, 0xfc93a039, 0x655b59c3, 0x8f0ccc92,
    0xffeff47d, 0x85845dd1, 0x6fa87e4f, 0xfe2ce6e0, 0xa3014314, 0x4e0811a1,
    0xf7537e82, 0xbd3af235, 0x2ad7d2bb, 0xeb86d391};

/* The functions F, G, H and I of the RFC, written so that @b, which comes last,
 * has the shortest way through them. */
#define ROUND_1(b, c, d) ((d) ^ ((b) & ((c) ^ (d))))
#define ROUND_2(b, c, d) (((b) & (d)) | ((c) & ~(d)))
#define ROUND_3(b, c, d) ((b) ^ ((c) ^ (d)))
#define ROUND_4(b, c, d) ((c) ^ ((b) | ~(d)))

/* Compilers would add up in another order, with a longer way from @b to @a. */
#define STEP(f, a, b, c, d, word, shift, i)           \
    do {                                              \
        (a) += words[(word)&15] + t[i];               \
        __asm__("" : "+v"(a));                        \
        (a) += f(b, c, d);                            \
        (a) = (a) << (shift) | (a) >> (32 - (shift)); \
        (a) += (b);                                   \
    } while (0)

/* Steps @i to @i + 3: their words are @first, @first + @next, ... */
#define STEPS(f, i, first, next, s0, s1, s2, s3)                \
    do {                                                        \
        STEP(f, a, b, c, d, (first), s0, (i));                  \
        STEP(f, d, a, b, c, (first) + (next), s1, (i) + 1);     \
        STEP(f, c, d, a, b, (first) + 2 * (next), s2, (i) + 2); \
        STEP(f, b, c, d, a, (first) + 3 * (next), s3, (i) + 3); \
    } while (0)

#define ROUND(f, i, first, next, s0, s1, s2, s3)                         \
    do {                                                                 \
        STEPS(f, (i), (first), next, s0, s1, s2, s3);                    \
        STEPS(f, (i) + 4, (first) + 4 * (next), next, s0, s1, s2, s3);   \
        STEPS(f, (i) + 8, (first) + 8 * (next), next, s0, s1, s2, s3);   \
        STEPS(f, (i) + 12, (first) + 12 * (next), next, s0, s1, s2, s3); \
    } while (0)

static __m128i load(const struct md5_lane *lane, size_t at)
{
    return _mm_loadu_si128((const __m128i *)(const void *)(lane->data + at));
}

/* Word i of eight blocks to words[i]: sixteen bytes of a lane at a time, so
 * that vectors of four lanes beside each other are turned around. */
AVX2 static inline void words_of_8(const struct md5_lane *lanes, size_t at,
                                   lanes8 words[16])
{
#pragma GCC unroll 4
    for (unsigned i = 0; i < 16; i += 4, at += 16) {
        __m256i v[4], low[2], high[2];
#pragma GCC unroll 4
        for (unsigned j = 0; j < 4; j++) {
            v[j] = _mm256_inserti128_si256(
                _mm256_castsi128_si256(load(&lanes[j], at)),
                load(&lanes[j + 4], at), 1);
        }
#pragma GCC unroll 4
        for (unsigned j = 0; j < 2; j++) {
            low[j] = _mm256_unpacklo_epi32(v[2 * j], v[2 * j + 1]);
            high[j] = _mm256_unpackhi_epi32(v[2 * j], v[2 * j + 1]);
        }
        words[i] = (lanes8)_mm256_unpacklo_epi64(low[0], low[1]);
        words[i + 1] = (lanes8)_mm256_unpackhi_epi64(low[0], low[1]);
        words[i + 2] = (lanes8)_mm256_unpacklo_epi64(high[0], high[1]);
        words[i + 3] = (lanes8)_mm256_unpackhi_epi64(high[0], high[1]);
    }
}

AVX512 static inline void words_of_16(const struct md5_lane *lanes, size_t at,
                                      lanes16 words[16])
{
#pragma GCC unroll 4
    for (unsigned i = 0; i < 16; i += 4, at += 16) {
        __m512i v[4], low[2], high[2];
#pragma GCC unroll 4
        for (unsigned j = 0; j < 4; j++) {
            v[j] = _mm512_castsi128_si512(load(&lanes[j], at));
            v[j] = _mm512_inserti32x4(v[j], load(&lanes[j + 4], at), 1);
            v[j] = _mm512_inserti32x4(v[j], load(&lanes[j + 8], at), 2);
            v[j] = _mm512_inserti32x4(v[j], load(&lanes[j + 12], at), 3);
        }
#pragma GCC unroll 4
        for (unsigned j = 0; j < 2; j++) {
            low[j] = _mm512_unpacklo_epi32(v[2 * j], v[2 * j + 1]);
            high[j] = _mm512_unpackhi_epi32(v[2 * j], v[2 * j + 1]);
        }
        words[i] = (lanes16)_mm512_unpacklo_epi64(low[0], low[1]);
        words[i + 1] = (lanes16)_mm512_unpackhi_epi64(low[0], low[1]);
        words[i + 2] = (lanes16)_mm512_unpacklo_epi64(high[0], high[1]);
        words[i + 3] = (lanes16)_mm512_unpackhi_epi64(high[0], high[1]);
    }
}

/* Lanes without a stream repeat the first one, and nobody reads their state. */
#define DEFINE_UPDATE(name, target, vector, width, take_words)             \
    target static void name(const struct md5_lane *given, unsigned count,  \
                            size_t blocks)                                 \
    {                                                                      \
        const uint32_t *t = sines;                                         \
        struct md5_lane lanes[width];                                      \
        vector state[4], words[16];                                        \
                                                                           \
        __asm__("" : "+r"(t)); /* memory it is, not code that makes it */  \
        for (unsigned i = 0; i < (width); i++) {                           \
            lanes[i] = given[i < count ? i : 0];                           \
            for (unsigned j = 0; j < 4; j++) {                             \
                state[j][i] = lanes[i].state[j];                           \
            }                                                              \
        }                                                                  \
        for (size_t at = 0; at < blocks * MD5_BLOCK; at += MD5_BLOCK) {    \
            vector a = state[0], b = state[1], c = state[2], d = state[3]; \
            take_words(lanes, at, words);                                  \
            ROUND(ROUND_1, 0, 0, 1, 7, 12, 17, 22);                        \
            ROUND(ROUND_2, 16, 1, 5, 5, 9, 14, 20);                        \
            ROUND(ROUND_3, 32, 5, 3, 4, 11, 16, 23);                       \
            ROUND(ROUND_4, 48, 0, 7, 6, 10, 15, 21);                       \
            state[0] += a;                                                 \
            state[1] += b;                                                 \
            state[2] += c;                                                 \
            state[3] += d;                                                 \
        }                                                                  \
        for (unsigned i = 0; i < count; i++) {                             \
            for (unsigned j = 0; j < 4; j++) {                             \
                given[i].state[j] = state[j][i];                           \
            }                                                              \
        }                                                                  \
    }

DEFINE_UPDATE(update_8, AVX2, lanes8, 8, words_of_8)
DEFINE_UPDATE(update_8_vl, AVX512VL, lanes8, 8, words_of_8)
DEFINE_UPDATE(update_16, AVX512, lanes16, 16, words_of_16)
#endif

unsigned md5_lanes(void)
{
#if defined(__x86_64__)
    if (__builtin_cpu_supports("avx512f")) {
        return 16;
    }
    if (__builtin_cpu_supports("avx2")) {
        return 8;
    }
#endif
    return 1;
}

void md5_lanes_update(const struct md5_lane *lanes, unsigned count,
                      size_t blocks)
{
    CHECK(md5_lanes() > 1 && count >= 1 && count <= md5_lanes());
#if defined(__x86_64__)
    if (count > 8) {
        update_16(lanes, count, blocks);
    } else if (__builtin_cpu_supports("avx512vl")) {
        update_8_vl(lanes, count, blocks);
    } else {
        update_8(lanes, count, blocks);
    }
#else
    (void)lanes;
    (void)blocks;
#endif
}
