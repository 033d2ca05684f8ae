#include "erasure/summary.h"

#include <string.h>

#include "base/check.h"
#include "erasure/field.h"
#include "erasure/lrc.h"

/* A quarter of a block. Every processor has registers of this size, and the
 * four quarters keep it busy because they do not depend on each other. */
typedef uint8_t lane __attribute__((vector_size(SUMMARY_BYTES / 4)));
typedef int8_t signed_lane __attribute__((vector_size(sizeof(lane))));

/* An equation over the chunk's pieces: their coefficients, then the summary
 * that their sum must have. */
#define ROW_BYTES (GEOMETRY_K_MAX + SUMMARY_BYTES)

/* One step of Horner's rule: doubles @sum, and adds the lane at @next. */
static inline lane fold_lane(lane sum, const uint8_t *next)
{
    lane carries = (lane)((signed_lane)sum < 0);
    lane bytes;

    memcpy(&bytes, next, sizeof bytes);
    return (sum + sum) ^ bytes ^ (carries & FIELD_REDUCTION);
}

/* Goes on folding into @sum. Each block counts twice as much as the next. */
static void fold(struct summary *sum, const uint8_t *data, size_t blocks)
{
    lane lanes[4];

    memcpy(lanes, sum, sizeof lanes);
    for (; blocks > 0; blocks--, data += SUMMARY_BYTES) {
        lanes[0] = fold_lane(lanes[0], data);
        lanes[1] = fold_lane(lanes[1], data + sizeof(lane));
        lanes[2] = fold_lane(lanes[2], data + 2 * sizeof(lane));
        lanes[3] = fold_lane(lanes[3], data + 3 * sizeof(lane));
    }
    memcpy(sum, lanes, sizeof lanes);
}

void summary_add(struct summary *s, size_t offset, const void *data, size_t len)
{
    size_t rest = len % SUMMARY_BYTES, last_block;
    struct summary sum = {{0}};

    CHECK(offset % SUMMARY_BYTES == 0);
    if (len == 0) {
        return;
    }
    fold(&sum, data, len / SUMMARY_BYTES);
    if (rest > 0) {
        uint8_t padded[SUMMARY_BYTES] = {0};
        memcpy(padded, (const uint8_t *)data + len - rest, rest);
        fold(&sum, padded, 1);
    }
    last_block = (offset + len - 1) / SUMMARY_BYTES;
    field_add_scaled(s->bytes, sum.bytes,
                     field_inverse(field_power_of_2(last_block)),
                     SUMMARY_BYTES);
}

struct summary summary_of(const void *data, size_t len)
{
    struct summary s = {{0}};

    summary_add(&s, 0, data, len);
    return s;
}

bool summary_is_zero(const struct summary *s)
{
    static const struct summary zero;

    return memcmp(s, &zero, sizeof zero) == 0;
}

/* Gaussian elimination, one equation at a time. @pivots[i] is an earlier
 * equation whose first coefficient is a 1 in column i, or is all zeros. Returns
 * false if @row contradicts those equations. */
static bool add_equation(uint8_t pivots[][ROW_BYTES], unsigned columns,
                         uint8_t *row)
{
    struct summary remainder;

    for (unsigned i = 0; i < columns; i++) {
        if (row[i] != 0 && pivots[i][i] == 0) {
            field_add_scaled(pivots[i], row, field_inverse(row[i]), ROW_BYTES);
            return true;
        }
        field_add_scaled(row, pivots[i], row[i], ROW_BYTES);
        CHECK(row[i] == 0);
    }
    memcpy(&remainder, row + GEOMETRY_K_MAX, sizeof remainder);
    return summary_is_zero(&remainder);
}

bool summaries_agree(const struct chunk_shape *shape, uint32_t have,
                     const struct summary *summaries)
{
    uint8_t matrix[GEOMETRY_SLOTS_MAX * GEOMETRY_K_MAX];
    uint8_t pivots[GEOMETRY_K_MAX][ROW_BYTES] = {{0}};
    unsigned k = shape->pieces;

    CHECK(k >= 1 && k <= GEOMETRY_K_MAX && shape->m <= GEOMETRY_M_MAX);
    CHECK(have >> (k + shape->m) == 0);
    if (shape->l > 0) {
        lrc_matrix(k, shape->l, (unsigned)shape->m - shape->l, matrix);
    } else {
        field_cauchy_matrix(k, shape->m, matrix);
    }
    for (; have != 0; have &= have - 1) {
        unsigned shard = (unsigned)__builtin_ctz(have);
        uint8_t row[ROW_BYTES] = {0};
        memcpy(row, matrix + shard * k, k);
        memcpy(row + GEOMETRY_K_MAX, &summaries[shard], SUMMARY_BYTES);
        if (!add_equation(pivots, k, row)) {
            return false;
        }
    }
    return true;
}
