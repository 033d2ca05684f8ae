#include "crypto/crypto_check.h"

#include <argon2.h>
#include <isa-l/igzip_lib.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/known_answer.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/digest.h"
#include "crypto/gzip.h"
#include "crypto/md5_lanes.h"
#include "crypto/md5_queue.h"
#include "crypto/prim.h"
#include "crypto/requests/hmac_key.h"

/* The libraries choose their code by the length. The first is below any vector.
 * The second is for narrow vectors, and the third for the widest loops and for
 * md5_queue.h. Each leaves a rest. */
enum { SHORT_BYTES = 13, MEDIUM_BYTES = 333, LONG_BYTES = 16717, LENGTHS = 3 };
static const size_t lengths[LENGTHS] = {SHORT_BYTES, MEDIUM_BYTES, LONG_BYTES};

static struct library libcrypto(void)
{
    struct library l = {.name = "OpenSSL"};

    snprintf(l.version, sizeof l.version, "%s",
             OpenSSL_version(OPENSSL_VERSION_STRING));
    return l;
}

static struct library libxxhash(void)
{
    struct library l = {.name = "xxHash"};
    unsigned number = XXH_versionNumber();

    snprintf(l.version, sizeof l.version, "%u.%u.%u", number / 10000,
             number / 100 % 100, number % 100);
    return l;
}

/* It tells only the version of its algorithm. */
static struct library libargon2(void)
{
    return (struct library){"libargon2", "for Argon2 1.3"};
}

static struct library own_code(void)
{
    return (struct library){"Godwit", GODWIT_VERSION};
}

static bool sha256_is(const char *hex, const void *p, size_t len)
{
    uint8_t sum[PRIM_SHA256];

    prim_sha256(p, len, sum);
    return known_answer_is(hex, sum, sizeof sum);
}

/* ---- digests ---- */

static const struct {
    struct library (*library)(void);
    const char *answers[LENGTHS];
} digests[DIGEST_KINDS] = {
    [DIGEST_MD5] = {libcrypto,
                    {"755b934c477c012351d641eb63cc4fee",
                     "01c974a18316cfe7c21eefff4330f239",
                     "eff5dd9320f799a69c00359931964cda"}},
    [DIGEST_SHA1] = {libcrypto,
                     {"604abf12eaee2481aa32aa6ecac20ffdcb24555f",
                      "53b46aba9bfa8f12252db244ea3b14d9fe5b0341",
                      "c3e694ce53271f72da49be4bbe51b146f01899d1"}},
    [DIGEST_SHA256] =
        {libcrypto,
         {"ee8c663024bd4fbb7711394573f96bec951bc15fb0566c02f962c507fbaf8622",
          "f026c1cefd000a1681c8edf2087d626810a9bf012a554966aed665343eb1545e",
          "86f420cba65f1ac29274246487335cfcd85228fa3eb01a9425ea0a8b712a0c17"}},
    [DIGEST_SHA512] =
        {libcrypto,
         {"e33253103759a15af597225924638651b664a7b9c5b9d83ecc8327431750a313"
          "f460ff9f10dd788b3021d8cba7c2ec8e4629522ce4aec12232a08405e6ef4516",
          "766f783b50499a98f32a292bc66ae8a67f289c1d6595212f01789624e965702e"
          "a6d5d79ec4143847434fb8fba219d541e9b43322f381162db027125cd281ebd8",
          "28e596696446b03003fab85a3b5bd7fa23b673a40e19a4e67f67fd6e23013ff1"
          "1a87fa1a83b3b97e643547962d9ac4d8a8c663fa92807f1cd98d689b493495e6"}},
    [DIGEST_XXHASH64] = {libxxhash,
                         {"a1d4618d421c2684", "a22e187ba832dfcf",
                          "670d707d35acd73b"}},
    [DIGEST_XXHASH3] = {libxxhash,
                        {"c0c6422ef7f937f6", "708fcc6f24a449cd",
                         "4ffdd927d3e7c05f"}},
    [DIGEST_XXHASH128] = {libxxhash,
                          {"1d41eb4e3485ff49c679abbfc7f7ec84",
                           "12c5708032c8807c708fcc6f24a449cd",
                           "3c77f1fca05ebe794ffdd927d3e7c05f"}},
    [DIGEST_CRC32] = {known_answer_isal, {"26872806", "74f1457b", "efcdcb33"}},
    [DIGEST_CRC32C] = {known_answer_isal, {"24c8f4ec", "eff7ba83", "8699a4c0"}},
    [DIGEST_CRC64NVME] = {own_code,
                          {"8e17d3956a0a5a61", "58a139bf843983c2",
                           "0588b21ca6b8650a"}},
};

static int check_digest(enum digest_kind kind, const uint8_t *in,
                        struct err *err)
{
    uint8_t out[DIGEST_MAX];

    CHECK(digests[kind].library != NULL);
    for (size_t i = 0; i < LENGTHS; i++) {
        size_t size = digest_of(kind, in, lengths[i], out);
        if (!known_answer_is(digests[kind].answers[i], out, size)) {
            return known_answer_missed(err, digests[kind].library(),
                                       "the %s of %zu bytes", digest_name(kind),
                                       lengths[i]);
        }
    }
    return 0;
}

/* The streams end one after the other, so every number of lanes is used. */
static bool md5_lanes_are_right(const uint8_t *in)
{
    struct digest streams[MD5_LANES_MAX];
    struct md5_bytes bytes[MD5_LANES_MAX];
    uint8_t sums[MD5_LANES_MAX][PRIM_MD5];

    for (size_t i = 0; i < MD5_LANES_MAX; i++) {
        digest_init(&streams[i], DIGEST_MD5);
        bytes[i] = (struct md5_bytes){.digest = &streams[i],
                                      .data = in + i,
                                      .len = MEDIUM_BYTES + MD5_BLOCK * i};
    }
    md5_update_each(bytes, MD5_LANES_MAX);
    for (size_t i = 0; i < MD5_LANES_MAX; i++) {
        digest_final(&streams[i], sums[i]);
    }
    return sha256_is(
        "0335e7ffa22d1f96ca7672335fe7fb344e48c3cba99b33768e8da0c02a43973c",
        sums, sizeof sums);
}

static bool md5_queue_is_right(const uint8_t *in)
{
    const char *answer = digests[DIGEST_MD5].answers[LENGTHS - 1];
    struct digest streams[2];
    struct md5_bytes bytes[2];
    uint8_t sum[PRIM_MD5];
    bool is_right = true;

    for (size_t i = 0; i < 2; i++) {
        digest_init(&streams[i], DIGEST_MD5);
        md5_begin(&bytes[i], &streams[i], in, LONG_BYTES);
    }
    for (size_t i = 0; i < 2; i++) {
        md5_end(&bytes[i]);
        digest_final(&streams[i], sum);
        is_right &= known_answer_is(answer, sum, sizeof sum);
    }
    return is_right;
}

/* These two reach SHA-256 through different functions of libcrypto. */
static bool hmac_is_right(const uint8_t *in)
{
    uint8_t plain[PRIM_SHA256], prepared[PRIM_SHA256];
    struct hmac_key key;

    hmac_sha256(in, PRIM_KEY, in, SHORT_BYTES, plain);
    hmac_key_prepare(&key, in);
    hmac_key_sign(&key, in, SHORT_BYTES, prepared);
    return memcmp(plain, prepared, sizeof plain) == 0 &&
           known_answer_is(
               "1b3c7e322f5323df46d3b30a0ea1ffb57f7550d1c12831a52bf5b7a09d717ef"
               "7",
               plain, sizeof plain);
}

/* The hashes of passwords get far lower costs here than in their real use. */
static bool scrypt_is_right(const uint8_t *in)
{
    uint8_t key[PRIM_KEY];

    return EVP_PBE_scrypt((const char *)in, 32, in + 32, 16, 16, 8, 1, 0, key,
                          sizeof key) == 1 &&
           known_answer_is(
               "b3c4906d8b49a67d8f2e84ff028ff62d80722d24843174a61592a86b20e9706"
               "3",
               key, sizeof key);
}

static bool argon2_is_right(const uint8_t *in)
{
    uint8_t key[PRIM_KEY];
    argon2_context context = {.out = key,
                              .outlen = sizeof key,
                              .pwd = (uint8_t *)in,
                              .pwdlen = 32,
                              .salt = (uint8_t *)in + 32,
                              .saltlen = 16,
                              .t_cost = 1,
                              .m_cost = 32,
                              .lanes = 4,
                              .threads = 1,
                              .version = ARGON2_VERSION_13};

    return argon2id_ctx(&context) == ARGON2_OK &&
           known_answer_is(
               "07ad20e57e7f97271c630cde7b84adba6205295982fbe94c5c4d576dd193981"
               "8",
               key, sizeof key);
}

/* These build on the plain digests, so they are tested after those. */
static const struct {
    bool (*is_right)(const uint8_t *in);
    struct library (*library)(void);
    const char *name;
} constructions[] = {
    {md5_lanes_are_right, own_code, "the MD5 of several streams at once"},
    {md5_queue_is_right, own_code, "the MD5 of queued streams"},
    {hmac_is_right, libcrypto, "HMAC-SHA256"},
    {scrypt_is_right, libcrypto, "scrypt"},
    {argon2_is_right, libargon2, "Argon2id"},
};

int crypto_check_digests(struct err *err)
{
    uint8_t in[LONG_BYTES];

    known_answer_noise(in, sizeof in);
    for (int kind = 0; kind < DIGEST_KINDS; kind++) {
        int rc = check_digest((enum digest_kind)kind, in, err);
        if (rc != 0) {
            return rc;
        }
    }
    for (size_t i = 0; i < sizeof constructions / sizeof *constructions; i++) {
        if (!constructions[i].is_right(in)) {
            return known_answer_missed(err, constructions[i].library(), "%s",
                                       constructions[i].name);
        }
    }
    return 0;
}

/* ---- ciphers ---- */

static const struct cipher {
    enum prim_algorithm algorithm;
    const char *name;
    const char *answers[LENGTHS]; /* the SHA-256 of ciphertext and tag */
} ciphers[] = {
    {PRIM_AES_256_GCM,
     "AES-256-GCM",
     {"97e67cb55cb44368c458f52d163ba4ceb40924bc947054f956c72ababd466937",
      "b2566c360005a31e45f91d935989e36678384d9573741fb691fec84f5982858b",
      "0b3b20bc341698c608fd2d5f3084756b95a0481c68923fdf9029f67318cae15a"}},
    {PRIM_CHACHA20_POLY1305,
     "ChaCha20-Poly1305",
     {"16fadc2d995d17fda35442fccbf9506f97bdda1ba585a9654d3f69c55d8b7461",
      "e4d146f52892d11fc9bb3cf6af33cf1bc092616d1a8db902a41f15d4b4103079",
      "dec5b52fa7aa6fc1fd9cf9e75de731e4f08e57639afc1818318108a05a740316"}},
};

/* It must also open what it has sealed, and refuse that after a change. */
static bool cipher_is_right(enum prim_algorithm algorithm, const uint8_t *in,
                            size_t len, const char *answer)
{
    const uint8_t *key = in, *nonce = key + PRIM_KEY, *ad = nonce + PRIM_NONCE;
    uint8_t sealed[LONG_BYTES + PRIM_TAG], opened[LONG_BYTES];

    CHECK(len <= LONG_BYTES);
    prim_seal(algorithm, key, nonce, ad, SHORT_BYTES, in, len, sealed);
    if (!sha256_is(answer, sealed, len + PRIM_TAG) ||
        prim_open(algorithm, key, nonce, ad, SHORT_BYTES, sealed,
                  len + PRIM_TAG, opened, NULL) != 0 ||
        memcmp(opened, in, len) != 0) {
        return false;
    }
    sealed[len / 2] ^= 1;
    return prim_open(algorithm, key, nonce, ad, SHORT_BYTES, sealed,
                     len + PRIM_TAG, opened, NULL) != 0;
}

static int check_cipher(const struct cipher *c, const uint8_t *in,
                        struct err *err)
{
    for (size_t i = 0; i < LENGTHS; i++) {
        if (!cipher_is_right(c->algorithm, in, lengths[i], c->answers[i])) {
            return known_answer_missed(err, libcrypto(), "%s over %zu bytes",
                                       c->name, lengths[i]);
        }
    }
    return 0;
}

static bool x25519_is_right(const uint8_t *in)
{
    uint8_t public_key[PRIM_X25519], shared[PRIM_X25519];

    prim_x25519_public(in, public_key);
    return known_answer_is(
               "189cb34e84f92da2662756f47f66555edf80213796889d792fa06ef41a9d746"
               "d",
               public_key, sizeof public_key) &&
           prim_x25519_shared(in, public_key, in + PRIM_X25519, shared,
                              nullptr) == 0 &&
           known_answer_is(
               "dedab570f6dade6ff7f9cc5304b39628e7993e338b7604a5cb5a8ec519bc973"
               "8",
               shared, sizeof shared);
}

int crypto_check_ciphers(struct err *err)
{
    uint8_t in[LONG_BYTES];

    known_answer_noise(in, sizeof in);
    for (size_t i = 0; i < sizeof ciphers / sizeof *ciphers; i++) {
        int rc = check_cipher(&ciphers[i], in, err);
        if (rc != 0) {
            return rc;
        }
    }
    if (!x25519_is_right(in)) {
        return known_answer_missed(err, libcrypto(), "X25519");
    }
    return 0;
}

/* ---- gzip ---- */

#define KNOWN_TEXT_BYTES 600
static const char known_member[] =
    "1f8b08000000000002ff74d131b224210c04d1b3a644c1146aa6e7fed686feda"
    "603f42224180641285784e94070411c0cb7cd29f97bc21bff03b527d9e99ac27"
    "69956abd16f889cf6c7a410e0535cc89fc48f1370966c042411825236e68a6d6"
    "2622fb426ef419c8337b479caf0483c30de54a9b1166d2c7c93ad43a39b33cd1"
    "2239df71434a33f7a6528871f036b0a51e860ddabf77df10e8edc738a7571962"
    "5044c7d9fe519d1cbebea1d38d2bc872d2cd26ac52177207dcf11d9567dc50f5"
    "47eba02c11110dceaf33c958b4e1c9bca2fa4fa6787b93bf3d57f22f0000ffff"
    "b2a51e6c58020000";

static bool inflates_to(uint8_t *member, size_t member_len, const uint8_t *text,
                        size_t len)
{
    struct inflate_state *z = mem_alloc(sizeof *z);
    uint8_t out[LONG_BYTES] = {0};
    bool is_right;

    isal_inflate_init(z);
    z->crc_flag = ISAL_GZIP;
    z->next_in = member;
    z->avail_in = (uint32_t)member_len;
    z->next_out = out;
    z->avail_out = sizeof out;
    is_right = isal_inflate_stateless(z) == ISAL_DECOMP_OK &&
               z->total_out == len && memcmp(out, text, len) == 0;
    free(z);
    return is_right;
}

/* A compressor has no single right answer. So the decompressor is tested with
 * the known member, and then it tests the compressor. */
int crypto_check_gzip(struct err *err)
{
    uint8_t text[LONG_BYTES], member[sizeof known_member / 2];
    struct buf packed = {0};
    bool is_right;

    CHECK(
        text_unhex(known_member, strlen(known_member), member, sizeof member));
    known_answer_text(text, sizeof text);
    gzip_append(&packed, text, sizeof text);
    is_right = inflates_to(member, sizeof member, text, KNOWN_TEXT_BYTES) &&
               inflates_to(packed.data, packed.len, text, sizeof text);
    buf_free(&packed);
    return is_right ? 0 : known_answer_missed(err, known_answer_isal(), "gzip");
}
