#include "crypto/jwt.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/ecdsa.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "crypto/jws.h"

#define P256_BYTES 32
#define RSA_BITS_MIN 2048
#define RSA_BITS_MAX 8192 /* so that one token does not cost long */
#define DER_MAX 80        /* of two numbers of P-256 */

struct jwt_key {
    enum jwt_algorithm algorithm;
    EVP_PKEY *key;
};

/* ---- tokens ---- */

static int bad(struct err *err)
{
    return err_set(err, ERR_BAD_INPUT,
                   "the token does not have three parts separated by dots");
}

int jwt_read(const char *token, struct jwt *out, struct err *err)
{
    size_t header = strcspn(token, "."), payload;
    const char *p = token + header + 1;

    *out = (struct jwt){.text = token};
    if (token[header] == '\0') {
        return bad(err);
    }
    payload = strcspn(p, ".");
    if (p[payload] == '\0' || !jws_bytes(token, header, &out->header) ||
        !jws_bytes(p, payload, &out->payload) ||
        !jws_bytes(p + payload + 1, strlen(p + payload + 1), &out->signature)) {
        return bad(err);
    }
    out->signed_len = header + 1 + payload;
    return 0;
}

void jwt_free(struct jwt *t)
{
    buf_free(&t->header);
    buf_free(&t->payload);
    buf_free(&t->signature);
}

/* ---- keys ---- */

static int no_key(struct err *err, const char *why)
{
    ERR_clear_error();
    return err_set(err, ERR_BAD_INPUT, "the key is invalid: %s", why);
}

/* Takes @b. NULL: there is no such key. */
static EVP_PKEY *make_key(const char *type, OSSL_PARAM_BLD *b)
{
    OSSL_PARAM *params = OSSL_PARAM_BLD_to_param(b);
    EVP_PKEY_CTX *c = EVP_PKEY_CTX_new_from_name(NULL, type, NULL);
    EVP_PKEY *key = NULL;

    CHECK(params != NULL && c != NULL);
    CHECK(EVP_PKEY_fromdata_init(c) == 1);
    if (EVP_PKEY_fromdata(c, &key, EVP_PKEY_PUBLIC_KEY, params) != 1) {
        key = NULL;
    }
    EVP_PKEY_CTX_free(c);
    OSSL_PARAM_free(params);
    OSSL_PARAM_BLD_free(b);
    return key;
}

static struct jwt_key *key_new(enum jwt_algorithm algorithm, EVP_PKEY *key)
{
    struct jwt_key *k = mem_alloc(sizeof *k);

    *k = (struct jwt_key){algorithm, key};
    return k;
}

/* NULL: it is no number. */
static BIGNUM *number_of(const char *text)
{
    struct buf b = {0};
    BIGNUM *n = NULL;

    if (jws_bytes(text, strlen(text), &b) && b.len > 0 &&
        b.len <= RSA_BITS_MAX / 8 + 1) {
        n = BN_bin2bn(b.data, (int)b.len, NULL);
    }
    buf_free(&b);
    return n;
}

int jwt_key_rsa(const char *n, const char *e, struct jwt_key **out,
                struct err *err)
{
    BIGNUM *modulus = number_of(n), *exponent = number_of(e);
    EVP_PKEY *key = NULL;

    if (modulus != NULL && exponent != NULL &&
        BN_num_bits(modulus) >= RSA_BITS_MIN &&
        BN_num_bits(modulus) <= RSA_BITS_MAX && BN_num_bits(exponent) <= 64) {
        OSSL_PARAM_BLD *b = OSSL_PARAM_BLD_new();
        CHECK(b != NULL);
        CHECK(OSSL_PARAM_BLD_push_BN(b, OSSL_PKEY_PARAM_RSA_N, modulus) == 1);
        CHECK(OSSL_PARAM_BLD_push_BN(b, OSSL_PKEY_PARAM_RSA_E, exponent) == 1);
        key = make_key("RSA", b);
    }
    BN_free(modulus);
    BN_free(exponent);
    if (key == NULL) {
        return no_key(err, "not an RSA key of 2048 to 8192 bits");
    }
    *out = key_new(JWT_RS256, key);
    return 0;
}

int jwt_key_p256(const char *x, const char *y, struct jwt_key **out,
                 struct err *err)
{
    struct buf point = {0};
    EVP_PKEY *key = NULL;

    buf_char(&point, 4); /* both numbers follow */
    if (jws_bytes(x, strlen(x), &point) && point.len == 1 + P256_BYTES &&
        jws_bytes(y, strlen(y), &point) && point.len == 1 + 2 * P256_BYTES) {
        OSSL_PARAM_BLD *b = OSSL_PARAM_BLD_new();
        CHECK(b != NULL);
        CHECK(OSSL_PARAM_BLD_push_utf8_string(b, OSSL_PKEY_PARAM_GROUP_NAME,
                                              "prime256v1", 0) == 1);
        CHECK(OSSL_PARAM_BLD_push_octet_string(b, OSSL_PKEY_PARAM_PUB_KEY,
                                               point.data, point.len) == 1);
        key = make_key("EC", b);
    }
    buf_free(&point);
    if (key == NULL) {
        return no_key(err, "not a point on the curve P-256");
    }
    *out = key_new(JWT_ES256, key);
    return 0;
}

void jwt_key_free(struct jwt_key *k)
{
    if (k != NULL) {
        EVP_PKEY_free(k->key);
        free(k);
    }
}

/* ---- signatures ---- */

/* Two numbers of 32 bytes, as libcrypto wants them; 0: they are none. */
static size_t signature_of_p256(const struct buf *raw, uint8_t out[DER_MAX])
{
    ECDSA_SIG *s;
    BIGNUM *one, *two;
    int len;

    if (raw->len != 2 * P256_BYTES) {
        return 0;
    }
    s = ECDSA_SIG_new();
    one = BN_bin2bn(raw->data, P256_BYTES, NULL);
    two = BN_bin2bn(raw->data + P256_BYTES, P256_BYTES, NULL);
    CHECK(s != NULL && one != NULL && two != NULL);
    CHECK(ECDSA_SIG_set0(s, one, two) == 1);
    CHECK(i2d_ECDSA_SIG(s, NULL) <= DER_MAX);
    len = i2d_ECDSA_SIG(s, &out);
    ECDSA_SIG_free(s);
    return len > 0 ? (size_t)len : 0;
}

bool jwt_is_by(const struct jwt *t, const struct jwt_key *k)
{
    const uint8_t *signature = t->signature.data;
    size_t len = t->signature.len;
    uint8_t der[DER_MAX];
    EVP_MD_CTX *c;
    bool good;

    if (k->algorithm == JWT_ES256) {
        len = signature_of_p256(&t->signature, der);
        signature = der;
    }
    if (len == 0) {
        return false;
    }
    c = EVP_MD_CTX_new();
    CHECK(c != NULL);
    good = EVP_DigestVerifyInit(c, NULL, EVP_sha256(), NULL, k->key) == 1 &&
           EVP_DigestVerify(c, signature, len, (const uint8_t *)t->text,
                            t->signed_len) == 1;
    EVP_MD_CTX_free(c);
    ERR_clear_error();
    return good;
}

bool jwt_is_by_secret(const struct jwt *t, const char *secret)
{
    uint8_t mac[EVP_MAX_MD_SIZE];
    size_t len = 0;

    /* OpenSSL's default provider always has this algorithm. */
    CHECK(EVP_Q_mac(nullptr, "HMAC", nullptr, "SHA512", nullptr, secret,
                    strlen(secret), (const uint8_t *)t->text, t->signed_len,
                    mac, sizeof mac, &len) != nullptr);
    return t->signature.len == len &&
           mem_diff(mac, t->signature.data, len) == 0;
}
