#include "crypto/jws.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "crypto/base64.h"
#include "crypto/sign.h"

#define HEADER_MAX 1024 /* of a token, in base64 */

bool jws_bytes(const char *text, size_t len, struct buf *out)
{
    uint8_t *bytes = mem_alloc(len + 1);
    size_t got = 0;
    bool good = base64url_read(text, len, bytes, &got);

    if (good) {
        buf_append(out, bytes, got);
    }
    free(bytes);
    return good;
}

void jws_key_text(const uint8_t key[JWS_KEY], char out[JWS_KEY_TEXT])
{
    struct buf b = {0};

    base64url_put(&b, key, JWS_KEY);
    CHECK(b.len == JWS_KEY_TEXT - 1);
    memcpy(out, b.data, b.len);
    out[b.len] = '\0';
    buf_free(&b);
}

/* ---- tokens ---- */

void jws_sign(const uint8_t seed[JWS_KEY], const void *payload, size_t len,
              struct buf *out)
{
    uint8_t key[JWS_KEY], signature[SIGN_SIZE];
    char text[JWS_KEY_TEXT];
    struct buf header = {0}, token = {0};

    sign_public(seed, key);
    jws_key_text(key, text);
    buf_printf(&header,
               "{\"alg\":\"EdDSA\",\"jwk\":{\"kty\":\"OKP\","
               "\"crv\":\"Ed25519\",\"x\":\"%s\"}}",
               text);
    base64url_put(&token, header.data, header.len);
    buf_char(&token, '.');
    base64url_put(&token, payload, len);
    sign_make(seed, token.data, token.len, signature);
    buf_char(&token, '.');
    base64url_put(&token, signature, sizeof signature);
    buf_append(out, token.data, token.len);
    buf_free(&header);
    buf_free(&token);
}

/* The key that the header names; false: it is not one of ours. */
static bool read_header(const char *token, size_t len, uint8_t key[JWS_KEY])
{
    struct buf header = {0}, x = {0};
    struct json_tree *tree = len <= HEADER_MAX && jws_bytes(token, len, &header)
                                 ? json_tree_of((char *)header.data)
                                 : NULL;
    const struct json_node *root = json_tree_root(tree);
    const char *text = json_text_or(root, "jwk.x", "");
    bool good = json_is_text(root, "alg", "EdDSA") &&
                json_is_text(root, "jwk.crv", "Ed25519") &&
                jws_bytes(text, strlen(text), &x) && x.len == JWS_KEY;

    if (good) {
        memcpy(key, x.data, JWS_KEY);
    }
    json_tree_free(tree);
    buf_free(&header);
    buf_free(&x);
    return good;
}

int jws_open(const char *token, size_t len, struct buf *payload,
             uint8_t key[JWS_KEY], struct err *err)
{
    const char *one = memchr(token, '.', len), *two = NULL;
    const char *end = token + len;
    struct buf signature = {0}, body = {0};
    int rc = 0;

    if (one != NULL) {
        two = memchr(one + 1, '.', (size_t)(end - one - 1));
    }
    if (two == NULL || !read_header(token, (size_t)(one - token), key) ||
        !jws_bytes(one + 1, (size_t)(two - one - 1), &body) ||
        !jws_bytes(two + 1, (size_t)(end - two - 1), &signature) ||
        signature.len != SIGN_SIZE) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "not a signed document of the expected type");
    } else if (!sign_verify(key, token, (size_t)(two - token),
                            signature.data)) {
        rc = err_set(err, ERR_MISMATCH,
                     "the signature does not match: the document was changed");
    } else {
        buf_append(payload, body.data, body.len);
    }
    buf_free(&signature);
    buf_free(&body);
    return rc;
}
