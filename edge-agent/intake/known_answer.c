#include "edge-agent/intake/known_answer.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "crypto/seal/seal.h"

#define HELLO "hello, sealed world"
#define ENVELOPE_BYTES 159
#define LONG_BYTES 1000 /* libraries have other code for many blocks */

/* Every key, nonce and long text consists of the bytes 0, 1, 2 and so on. */
struct answer {
    uint8_t envelope[ENVELOPE_BYTES + 1]; /* from tests/golden/seal-v1.txt */
    uint8_t tag[PRIM_TAG + 1];            /* of the long text */
};

/* For AES-256-GCM and for ChaCha20-Poly1305. */
static const struct answer answers[] = {
    {"\x47\x57\x53\x45\x01\x00\x60\x00\x00\x00\x00\x00\x47\x57\x53\x4b"
     "\x01\x02\x01\x00\xee\xdd\x88\x3d\xa0\xa9\x45\x15\x8f\x40\xc5\xad"
     "\xb6\x8f\x25\x62\x4a\xe5\xb2\x14\xea\x76\x7a\x6e\xc9\x4d\x82\x9d"
     "\x3d\x7b\x5e\x1a\xd1\xba\x6f\x3e\x21\x38\x28\x5f\x1f\xa2\x43\xc9"
     "\x7e\xb0\xb5\xd6\x6b\xb9\xee\xf0\x88\x49\x5b\xd3\xea\xb7\xcc\x3f"
     "\x40\xc3\x5c\xb0\x9b\x5c\x24\x52\x43\xdb\x7d\x70\xd0\xb6\x1f\x94"
     "\x76\xc9\x88\xa7\x10\xd8\x0e\x65\x70\xa0\x00\x0c\x00\x01\x02\x03"
     "\x04\x05\x06\x07\x08\x09\x0a\x0b\x0c\x0d\x0e\x0f\x66\x9f\x92\x19"
     "\xa2\xe5\x7c\xca\x26\xee\x8b\x87\x8e\x7a\xdd\xa2\xa3\x76\xf3\x10"
     "\x8f\xde\xc5\xf8\x45\x57\x0d\x77\xfc\x4e\x6b\xae\x94\x82\xf9",
     "\xbe\x01\x55\x9d\x8b\x87\x2c\x1b\x32\x58\xdf\x36\x14\xd5\x08\xe1"},
    {"\x47\x57\x53\x45\x01\x00\x60\x00\x00\x00\x00\x00\x47\x57\x53\x4b"
     "\x01\x03\x01\x00\xee\xdd\x88\x3d\xa0\xa9\x45\x15\x8f\x40\xc5\xad"
     "\xb6\x8f\x25\x62\x4a\xe5\xb2\x14\xea\x76\x7a\x6e\xc9\x4d\x82\x9d"
     "\x3d\x7b\x5e\x1a\xd1\xba\x6f\x3e\x21\x38\x28\x5f\x05\x2b\x74\x48"
     "\x21\x9d\x09\xb3\xed\x43\xf2\x6a\x0f\x9f\x80\x82\xc2\x51\xe0\x2d"
     "\x80\x2f\xce\x3a\x0d\xc3\xd5\xe7\xa6\xfb\x6a\x9a\xb9\x52\x18\x69"
     "\xd1\x87\xd5\xaa\xf5\x8d\x0a\x2c\xd6\x16\x97\x24\x00\x01\x02\x03"
     "\x04\x05\x06\x07\x08\x09\x0a\x0b\x0c\x0d\x0e\x0f\x35\xd5\x69\xeb"
     "\xf3\x05\xa8\xa9\xe2\x64\xf5\xe9\xee\x94\xef\x42\x8d\xc6\x8b\x85"
     "\x56\x23\x13\x33\x93\xc7\x20\x56\x9b\x00\xdd\x07\x59\x7a\x00",
     "\xce\x97\xff\x94\x67\x74\x35\xb6\x15\x6d\x3f\xca\xef\x61\x86\x02"},
};

/* This covers the key agreement and the derivation of keys, too. */
static bool opens(const struct answer *a, const uint8_t *counting, uint8_t *out)
{
    struct seal_identity identity;
    struct seal_opener *opener;
    size_t len = 0;
    bool opened;

    seal_identity_from(counting, &identity);
    opener = seal_opener_new(&identity, 1);
    opened = seal_opener_update(opener, a->envelope, ENVELOPE_BYTES, out, &len,
                                NULL) == 0 &&
             seal_opener_final(opener, out, &len, NULL) == 0;
    seal_opener_free(opener);
    return opened && len == strlen(HELLO) && memcmp(out, HELLO, len) == 0;
}

/* The tag depends on every sealed byte. */
static bool seals(const struct answer *a, enum prim_algorithm algorithm,
                  const uint8_t *counting, uint8_t *out)
{
    struct prim_aead *aead = prim_aead_new(algorithm, counting);

    prim_aead_seal(aead, counting, NULL, 0, counting, LONG_BYTES, out);
    prim_aead_free(aead);
    return memcmp(out + LONG_BYTES, a->tag, PRIM_TAG) == 0;
}

int known_answer_check(enum prim_algorithm algorithm, struct err *err)
{
    bool is_aes = algorithm == PRIM_AES_256_GCM;
    const struct answer *a = &answers[is_aes ? 0 : 1];
    uint8_t counting[LONG_BYTES];
    uint8_t *out = mem_alloc(SEAL_OPEN_UPDATE_MAX(ENVELOPE_BYTES) + SEAL_CHUNK);
    bool right;

    for (size_t i = 0; i < sizeof counting; i++) {
        counting[i] = (uint8_t)i;
    }
    right = seals(a, algorithm, counting, out) && opens(a, counting, out);
    free(out);
    if (right) {
        return 0;
    }
    return err_set(err, ERR_MISMATCH,
                   "the cryptographic library fails its known-answer test for "
                   "%s, so nobody could open what this agent seals; replace "
                   "the program or the library",
                   is_aes ? "AES-256-GCM" : "ChaCha20-Poly1305");
}
