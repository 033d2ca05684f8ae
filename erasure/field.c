#include "erasure/field.h"

#include <pthread.h>
#include <string.h>

#include "base/check.h"

static pthread_once_t once = PTHREAD_ONCE_INIT;
/* The powers are listed twice, so that a sum of two logarithms is an index. */
static uint8_t powers[2 * FIELD_ORDER];
static uint8_t logarithms[FIELD_ORDER + 1];

static void fill_tables(void)
{
    uint8_t power = 1;

    for (unsigned i = 0; i < FIELD_ORDER; i++) {
        powers[i] = powers[i + FIELD_ORDER] = power;
        logarithms[power] = (uint8_t)i;
        power = (uint8_t)(power << 1 ^ (power & 0x80 ? FIELD_REDUCTION : 0));
    }
    CHECK(power == 1);
}

uint8_t field_mul(uint8_t a, uint8_t b)
{
    uint8_t product = 0;

    field_add_scaled(&product, &a, b, 1);
    return product;
}

uint8_t field_inverse(uint8_t a)
{
    CHECK(a != 0);
    pthread_once(&once, fill_tables);
    return powers[FIELD_ORDER - logarithms[a]];
}

uint8_t field_power_of_2(size_t exponent)
{
    pthread_once(&once, fill_tables);
    return powers[exponent % FIELD_ORDER];
}

void field_add_scaled(uint8_t *to, const uint8_t *from, uint8_t factor,
                      size_t len)
{
    const uint8_t *products;

    if (factor == 0) {
        return;
    }
    pthread_once(&once, fill_tables);
    products = powers + logarithms[factor];
    for (size_t i = 0; i < len; i++) {
        to[i] ^= from[i] != 0 ? products[logarithms[from[i]]] : 0;
    }
}

void field_cauchy_matrix(unsigned k, unsigned m, uint8_t *out)
{
    CHECK(k >= 1 && k + m <= FIELD_ORDER);
    memset(out, 0, (size_t)k * k);
    for (unsigned column = 0; column < k; column++) {
        out[column * k + column] = 1;
        for (unsigned row = k; row < k + m; row++) {
            out[row * k + column] =
                k == 1 ? 1 : field_inverse((uint8_t)(row ^ column));
        }
    }
}
