#include "erasure/codec_check.h"

#include <stdalign.h>
#include <string.h>

#include "base/check.h"
#include "base/known_answer.h"
#include "erasure/codec.h"
#include "erasure/field.h"
#include "erasure/lrc.h"

/* isa-l's widest loops take 128 bytes. This is two rounds of those, one vector
 * of 64 bytes, and a rest. */
#define LONG_BYTES 333
/* This is less than any vector, so isa-l takes another path. */
#define SHORT_BYTES 13
#define STRIDE 384 /* a multiple of any alignment that isa-l asks for */

_Static_assert(LONG_BYTES + 1 <= STRIDE && STRIDE % 64 == 0, "shards fit");

/* Which bytes of each shard the codec is given. */
struct range {
    size_t offset, len;
};

struct trial {
    struct ec_policy code;
    const struct codec *codec;
    uint8_t right[GEOMETRY_SLOTS_MAX][STRIDE];
    alignas(64) uint8_t shards[GEOMETRY_SLOTS_MAX][STRIDE];
};

static uint32_t first_shards(unsigned count)
{
    return (1u << count) - 1;
}

static void begin(struct trial *t, struct ec_policy code)
{
    uint8_t matrix[GEOMETRY_SLOTS_MAX * GEOMETRY_K_MAX];
    unsigned k = code.k, globals = (unsigned)code.m - code.l;

    t->code = code;
    if (code.l > 0) {
        t->codec = codec_get_local(k, code.l, globals);
        lrc_matrix(k, code.l, globals, matrix);
    } else {
        t->codec = codec_get(k, code.m);
        field_cauchy_matrix(k, code.m, matrix);
    }
    known_answer_noise((uint8_t *)t->right, k * STRIDE);
    for (unsigned row = k; row < k + code.m; row++) {
        memset(t->right[row], 0, STRIDE);
        for (unsigned i = 0; i < k; i++) {
            field_add_scaled(t->right[row], t->right[i], matrix[row * k + i],
                             LONG_BYTES);
        }
    }
}

/* Gives the codec right shards, except for wrong bytes in those of @lost. */
static void lay_out(struct trial *t, struct range r, uint32_t lost,
                    uint8_t **shards)
{
    CHECK(r.offset + r.len <= LONG_BYTES);
    memcpy(t->shards, t->right, sizeof t->shards);
    for (unsigned i = 0; i < GEOMETRY_SLOTS_MAX; i++) {
        shards[i] = t->shards[i] + r.offset;
        if (lost >> i & 1) {
            memset(shards[i], 0xa5, r.len);
        }
    }
}

/* This also notices bytes that were written outside the range. */
static bool all_are_right(const struct trial *t)
{
    return memcmp(t->shards, t->right, sizeof t->shards) == 0;
}

static bool encodes(struct trial *t, struct range r)
{
    uint8_t *shards[GEOMETRY_SLOTS_MAX];

    lay_out(t, r, first_shards(t->code.m) << t->code.k, shards);
    codec_encode(t->codec, r.len, (const uint8_t *const *)shards,
                 shards + t->code.k);
    return all_are_right(t);
}

static bool rebuilds(struct trial *t, struct range r, uint32_t lost)
{
    uint32_t have = first_shards((unsigned)t->code.k + t->code.m) & ~lost;
    uint8_t *shards[GEOMETRY_SLOTS_MAX];

    lay_out(t, r, lost, shards);
    return codec_rebuild(t->codec, r.len, shards, have, lost, NULL) == 0 &&
           all_are_right(t);
}

static int check_range(struct trial *t, struct range r, struct err *err)
{
    uint32_t most = first_shards(ec_policy_tolerates(t->code));
    char name[EC_POLICY_TEXT_MAX];

    if (!encodes(t, r)) {
        return known_answer_missed(err, known_answer_isal(),
                                   "the parity of the code %s",
                                   ec_policy_text(t->code, name));
    }
    /* A single lost shard is rebuilt from its local group, if it has one. */
    if (!rebuilds(t, r, most) || (t->code.l > 0 && !rebuilds(t, r, 1))) {
        return known_answer_missed(err, known_answer_isal(),
                                   "a rebuild with the code %s",
                                   ec_policy_text(t->code, name));
    }
    return 0;
}

static int check_code(struct trial *t, struct ec_policy code, struct err *err)
{
    int rc;

    if (!ec_policy_is_valid(code)) {
        return 0;
    }
    begin(t, code);
    rc = check_range(t, (struct range){0, LONG_BYTES}, err);
    /* The codec computes an XOR in another way if it is not aligned. */
    return rc != 0 ? rc : check_range(t, (struct range){1, SHORT_BYTES}, err);
}

int codec_check(struct err *err)
{
    struct trial t = {0};
    int rc = 0;

    for (uint8_t k = 1; k <= GEOMETRY_K_MAX; k++) {
        for (uint8_t m = 1; m <= GEOMETRY_M_MAX; m++) {
            for (uint8_t l = 0; rc == 0 && l < m; l++) {
                rc = check_code(&t, (struct ec_policy){k, m, l}, err);
            }
        }
    }
    return rc;
}
