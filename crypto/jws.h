/* jws.h: signs and verifies documents that anybody can check offline.
 *
 * A signed document is a token in the compact form of JSON Web Signature,
 * signed with Ed25519. The token's header contains the public key:
 *
 *     base64url({"alg":"EdDSA","jwk":{"kty":"OKP","crv":"Ed25519","x":KEY}})
 *     . base64url(payload) . base64url(signature of header and payload)
 *
 * Source: RFC 7515 (JWS), RFC 8037 (EdDSA in JOSE), RFC 8032 (Ed25519).
 * Threads: any; no state.
 */
#ifndef GODWIT_CRYPTO_JWS_H
#define GODWIT_CRYPTO_JWS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;
struct err;

#define JWS_KEY 32      /* size of a private or public key */
#define JWS_KEY_TEXT 44 /* base64url, with its NUL */

/* Signs @payload with the private key @seed, and appends the token to @out
 * without a newline. */
void jws_sign(const uint8_t seed[JWS_KEY], const void *payload, size_t len,
              struct buf *out);
/* Verifies a token, appends its payload to @payload, and stores the signer's
 * public key in @key. Returns ERR_BAD_INPUT if the token is malformed, and
 * ERR_MISMATCH for a wrong signature. */
int jws_open(const char *token, size_t len, struct buf *payload,
             uint8_t key[JWS_KEY], struct err *err);

/* Decodes unpadded base64url and appends it to @out. Returns false if @text is
 * invalid or not canonical. */
bool jws_bytes(const char *text, size_t len, struct buf *out);

void jws_key_text(const uint8_t key[JWS_KEY], char out[JWS_KEY_TEXT]);

#endif
