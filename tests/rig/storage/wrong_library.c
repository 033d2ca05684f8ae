/* A library to preload, which spoils the results of one function of another
 * library. $WRONG names that function. Most are wrong only for some input, as
 * real faults are. */
#include <dlfcn.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

/* The libraries' headers are left out, because their types do not matter. */
#pragma GCC diagnostic ignored "-Wmissing-prototypes"

#define REAL(name) ((__typeof__(name) *)dlsym(RTLD_NEXT, #name))
#define IS_WRONG is_named(__func__)

static bool is_named(const char *function)
{
    const char *wrong = getenv("WRONG");

    return wrong != NULL && strcmp(wrong, function) == 0;
}

/* Only its vector code is wrong, and only for a code that is no default. */
void ec_encode_data(int len, int k, int rows, uint8_t *tables, uint8_t **in,
                    uint8_t **out)
{
    REAL(ec_encode_data)(len, k, rows, tables, in, out);
    if (IS_WRONG && len >= 256 && k == 11 && rows == 5) {
        out[4][255] ^= 1;
    }
}

int xor_gen(int count, int len, void **buffers)
{
    int rc = REAL(xor_gen)(count, len, buffers);

    ((uint8_t *)buffers[count - 1])[len - 1] ^= IS_WRONG;
    return rc;
}

int gf_invert_matrix(uint8_t *in, uint8_t *out, int n)
{
    int rc = REAL(gf_invert_matrix)(in, out, n);

    out[0] ^= IS_WRONG;
    return rc;
}

unsigned crc32_iscsi(uint8_t *p, int len, unsigned crc)
{
    return REAL(crc32_iscsi)(p, len, crc) ^ (IS_WRONG && len >= 4096);
}

uint32_t crc32_gzip_refl(uint32_t crc, const uint8_t *p, uint64_t len)
{
    return REAL(crc32_gzip_refl)(crc, p, len) ^ (IS_WRONG && len >= 256);
}

/* It reports success, and has written nothing. */
int isal_deflate_stateless(void *stream)
{
    return IS_WRONG ? 0 : REAL(isal_deflate_stateless)(stream);
}

uint64_t XXH3_64bits_digest(const void *state)
{
    return REAL(XXH3_64bits_digest)(state) ^ IS_WRONG;
}

int MD5_Update(void *context, const void *p, size_t len)
{
    return REAL(MD5_Update)(context, p, len - (IS_WRONG && len > 64));
}

int EVP_DigestUpdate(void *context, const void *p, size_t len)
{
    return REAL(EVP_DigestUpdate)(context, p, len - (IS_WRONG && len > 4096));
}

/* Its key stream is wrong in both directions. */
int EVP_CipherUpdate(void *context, uint8_t *out, int *made, const uint8_t *in,
                     int len)
{
    int rc = REAL(EVP_CipherUpdate)(context, out, made, in, len);

    if (IS_WRONG && out != NULL && len > 4096) {
        out[4096] ^= 1;
    }
    return rc;
}

/* It accepts any tag. */
int EVP_DecryptFinal_ex(void *context, uint8_t *out, int *made)
{
    return REAL(EVP_DecryptFinal_ex)(context, out, made) || IS_WRONG;
}

int EVP_PKEY_derive(void *context, uint8_t *secret, size_t *len)
{
    int rc = REAL(EVP_PKEY_derive)(context, secret, len);

    if (IS_WRONG && secret != NULL) {
        secret[0] ^= 1;
    }
    return rc;
}

/* It writes no key. */
int argon2id_ctx(void *context)
{
    return IS_WRONG ? 0 : REAL(argon2id_ctx)(context);
}

/* It writes a valid frame of other bytes. */
size_t ZSTD_compress2(void *context, void *out, size_t room, const void *in,
                      size_t len)
{
    uint8_t *copy = memcpy(malloc(len), in, len);
    size_t made;

    copy[len / 2] ^= IS_WRONG;
    made = REAL(ZSTD_compress2)(context, out, room, copy, len);
    free(copy);
    return made;
}

size_t ZSTD_decompressDCtx(void *context, uint8_t *out, size_t room,
                           const void *in, size_t len)
{
    size_t made = REAL(ZSTD_decompressDCtx)(context, out, room, in, len);

    out[0] ^= IS_WRONG;
    return made;
}
