#include "crypto/shares.h"

#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/wire.h"
#include "crypto/prim.h"

#define MODULUS 0x100bu /* without x^16 */
#define INFO "godwit shares 1"

/* It takes the same time for all values. */
static uint16_t multiply(uint16_t a, uint16_t b)
{
    uint32_t product = 0, shifted = a;

    for (unsigned bit = 0; bit < 16; bit++) {
        product ^= shifted * (b >> bit & 1u);
        shifted = (shifted << 1 & 0xffffu) ^ MODULUS * (shifted >> 15);
    }
    return (uint16_t)product;
}

/* Returns @a to the power of 2^16 - 2. */
static uint16_t inverse(uint16_t a)
{
    uint16_t result = 1;

    for (unsigned bit = 1; bit < 16; bit++) {
        a = multiply(a, a);
        result = multiply(result, a);
    }
    return result;
}

struct share share_of(const uint8_t secret[SHARE_BYTES], uint64_t round,
                      unsigned threshold, uint16_t number)
{
    uint8_t terms[SHARE_THRESHOLD_MAX][SHARE_BYTES], salt[9], key[PRIM_SHA256];
    struct share share = {.number = number};

    CHECK(number > 0 && threshold > 0 && threshold <= SHARE_THRESHOLD_MAX);
    store_u64(salt, round);
    salt[8] = (uint8_t)threshold;
    prim_hkdf_extract(salt, sizeof salt, secret, SHARE_BYTES, key);
    prim_hkdf_expand(key, INFO, strlen(INFO), terms, sizeof terms);
    memcpy(terms[0], secret, SHARE_BYTES);
    for (size_t at = 0; at < SHARE_BYTES; at += 2) {
        uint16_t value = 0;
        for (unsigned i = threshold; i-- > 0;) {
            value = multiply(value, number) ^ load_u16(terms[i] + at);
        }
        store_u16(share.bytes + at, value);
    }
    mem_wipe(terms, sizeof terms);
    mem_wipe(key, sizeof key);
    return share;
}

void shares_combine(const struct share *shares, size_t count,
                    uint8_t secret[SHARE_BYTES])
{
    memset(secret, 0, SHARE_BYTES);
    for (size_t i = 0; i < count; i++) {
        uint16_t above = 1, below = 1, weight;
        for (size_t n = 0; n < count; n++) {
            if (n != i) {
                above = multiply(above, shares[n].number);
                below = multiply(below, shares[n].number ^ shares[i].number);
            }
        }
        weight = multiply(above, inverse(below));
        for (size_t at = 0; at < SHARE_BYTES; at += 2) {
            store_u16(secret + at,
                      load_u16(secret + at) ^
                          multiply(load_u16(shares[i].bytes + at), weight));
        }
    }
}
