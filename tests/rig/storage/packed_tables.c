/* The two functions of isa-l that use tables, with 8 bytes for each coefficient
 * instead of 32. isa-l 2.31 packs them so on a processor with GFNI, and with
 * this file the tests get such tables on any processor. */
#include <string.h>

#define PACKED_BYTES 8

unsigned char gf_mul(unsigned char a, unsigned char b); /* of isa-l itself */
void ec_init_tables(int k, int rows, unsigned char *a, unsigned char *gftbls);
void ec_encode_data(int len, int k, int rows, unsigned char *gftbls,
                    unsigned char **data, unsigned char **coding);

void ec_init_tables(int k, int rows, unsigned char *a, unsigned char *gftbls)
{
    for (int i = 0; i < k * rows; i++) {
        memset(gftbls + PACKED_BYTES * i, a[i], PACKED_BYTES);
    }
}

static void add_scaled(unsigned char *to, const unsigned char *from,
                       unsigned char factor, int len)
{
    unsigned char low[16], high[16];

    for (unsigned char half = 0; half < 16; half++) {
        low[half] = gf_mul(factor, half);
        high[half] = gf_mul(factor, (unsigned char)(half << 4));
    }
    for (int at = 0; at < len; at++) {
        to[at] ^= low[from[at] & 15] ^ high[from[at] >> 4];
    }
}

void ec_encode_data(int len, int k, int rows, unsigned char *gftbls,
                    unsigned char **data, unsigned char **coding)
{
    for (int row = 0; row < rows; row++) {
        memset(coding[row], 0, (size_t)len);
        for (int i = 0; i < k; i++) {
            add_scaled(coding[row], data[i],
                       gftbls[PACKED_BYTES * (row * k + i)], len);
        }
    }
}
