/* jwt.h: verifies tokens that other parties have signed.
 *
 * It supports compact JSON Web Signatures with RS256 (RSA of 2,048 to 8,192
 * bits), ES256 (P-256) or HS512. The caller interprets the JSON.
 *
 * Source: RFC 7515 (JWS), RFC 7518 (algorithms), RFC 7519 (JWT).
 * Threads: any; a key is never changed once made.
 */
#ifndef GODWIT_CRYPTO_JWT_H
#define GODWIT_CRYPTO_JWT_H

#include <stdbool.h>
#include <stddef.h>

#include "base/buf.h"

struct err;
struct jwt_key;

enum jwt_algorithm { JWT_RS256, JWT_ES256 };

struct jwt {
    struct buf header, payload; /* decoded JSON text, NUL-terminated */
    struct buf signature;
    const char *text; /* the token; borrowed */
    size_t signed_len;
};

/* Splits and decodes @token, or returns ERR_BAD_INPUT. Call jwt_free even after
 * a failure. */
int jwt_read(const char *token, struct jwt *out, struct err *err);
void jwt_free(struct jwt *t);

/* These functions create a public key from the base64url fields of a JSON Web
 * Key. They return ERR_BAD_INPUT if the fields are invalid. */
int jwt_key_rsa(const char *n, const char *e, struct jwt_key **out,
                struct err *err);
int jwt_key_p256(const char *x, const char *y, struct jwt_key **out,
                 struct err *err);
void jwt_key_free(struct jwt_key *k); /* accepts NULL */
/* Returns true if @k signed the token. */
bool jwt_is_by(const struct jwt *t, const struct jwt_key *k);
/* Returns true if the token is signed with HS512 and the shared @secret. */
[[nodiscard]] bool jwt_is_by_secret(const struct jwt *t, const char *secret);

#endif
