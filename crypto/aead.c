#include "crypto/aead.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "crypto/prim.h"

_Static_assert(AEAD_KEY == PRIM_KEY && AEAD_NONCE == PRIM_NONCE &&
                   AEAD_TAG == PRIM_TAG,
               "the sizes of AES-256-GCM");

/* NIST SP 800-38D 5.2.1.1: at most 2^39 - 256 bits under one nonce. */
#define TEXT_MAX (((size_t)1 << 36) - 32)

static int check_length(size_t len, struct err *err)
{
    return len >= AEAD_TAG && len - AEAD_TAG <= TEXT_MAX
               ? 0
               : err_set(err, ERR_MISMATCH,
                         "encrypted data: invalid length %zu", len);
}

void aead_seal(const uint8_t key[AEAD_KEY], const uint8_t nonce[AEAD_NONCE],
               const void *ad, size_t ad_len, const void *in, size_t len,
               uint8_t *out)
{
    CHECK(len <= TEXT_MAX);
    prim_seal(PRIM_AES_256_GCM, key, nonce, ad, ad_len, in, len, out);
}

int aead_open(const uint8_t key[AEAD_KEY], const uint8_t nonce[AEAD_NONCE],
              const void *ad, size_t ad_len, const void *in, size_t len,
              void *out, struct err *err)
{
    int rc = check_length(len, err);

    return rc != 0 ? rc
                   : prim_open(PRIM_AES_256_GCM, key, nonce, ad, ad_len, in,
                               len, out, err);
}

/* ---- segments ---- */

struct aead_stream {
    struct prim_aead *cipher;
    uint8_t prefix[AEAD_PREFIX];
};

_Static_assert(AEAD_PREFIX + 4 + 1 == AEAD_NONCE, "parts of the nonce");

struct aead_stream *aead_stream_new(const uint8_t key[AEAD_KEY],
                                    const uint8_t prefix[AEAD_PREFIX])
{
    struct aead_stream *s = mem_alloc(sizeof *s);

    s->cipher = prim_aead_new(PRIM_AES_256_GCM, key);
    memcpy(s->prefix, prefix, sizeof s->prefix);
    return s;
}

void aead_stream_free(struct aead_stream *s)
{
    if (s == NULL) {
        return;
    }
    prim_aead_free(s->cipher);
    mem_wipe(s, sizeof *s);
    free(s);
}

static void segment_nonce(const struct aead_stream *s, uint32_t segment,
                          bool last, uint8_t out[AEAD_NONCE])
{
    memcpy(out, s->prefix, AEAD_PREFIX);
    out[AEAD_PREFIX] = (uint8_t)(segment >> 24);
    out[AEAD_PREFIX + 1] = (uint8_t)(segment >> 16);
    out[AEAD_PREFIX + 2] = (uint8_t)(segment >> 8);
    out[AEAD_PREFIX + 3] = (uint8_t)segment;
    out[AEAD_PREFIX + 4] = last ? 1 : 0;
}

void aead_stream_seal(struct aead_stream *s, uint32_t segment, bool last,
                      const void *in, size_t len, uint8_t *out)
{
    uint8_t nonce[AEAD_NONCE];

    CHECK(len <= AEAD_SEGMENT);
    CHECK(last || len == AEAD_SEGMENT);
    segment_nonce(s, segment, last, nonce);
    prim_aead_seal(s->cipher, nonce, NULL, 0, in, len, out);
}

int aead_stream_open(struct aead_stream *s, uint32_t segment, bool last,
                     const void *in, size_t len, void *out, struct err *err)
{
    uint8_t nonce[AEAD_NONCE];
    int rc;

    if (len > AEAD_SEGMENT + AEAD_TAG ||
        (!last && len != AEAD_SEGMENT + AEAD_TAG)) {
        return err_set(err, ERR_MISMATCH, "segment %u: invalid length %zu",
                       segment, len);
    }
    segment_nonce(s, segment, last, nonce);
    rc = check_length(len, err);
    if (rc == 0) {
        rc = prim_aead_open(s->cipher, nonce, NULL, 0, in, len, out, err);
    }
    return rc == 0 ? 0 : err_wrap(err, rc, "segment %u", segment);
}
