/* session_token.h: temporary credentials that no server has to store.
 *
 * A session's claims say who owns the session, when it expires and which policy
 * limits it. The token, which the client sends with each request, consists of
 * the encrypted claims. All keys are derived from the root key
 * (crypto/root_key.h) and the session's random id, so every server can check a
 * token. The values are built as follows:
 *
 *     prk         HKDF-Extract(salt: 16 bytes id, root key)
 *     token       base64 of u8 1 (the format), the id and the encrypted claims
 *     encryption  AES-256-GCM with the key HKDF-Expand(prk, "godwit session
 *                 token 1"). The nonce is 0, because the key is used only once.
 *                 The token's first 17 bytes are the associated data.
 *     access key  "ASIA" and base32 (RFC 4648) of the first 10 bytes of id
 *     secret key  base64 of 30 bytes of HKDF-Expand(prk, "godwit session
 *                 secret 1")
 *     claims      u64 creation time and u64 expiry in ms, u8 kind, the
 *                 requester's access key and user, the 16-byte mark, the name
 *                 and the policy. Each text is a u32 length and its bytes
 *                 (base/wire.h). The role and the context follow, if present.
 *                 The context is a u32 length, then alternating names and
 *                 values of condition keys. For a person, the role is replaced
 *                 by the fields of struct session_grant: provider, person, u64
 *                 generation and items.
 *     mark        first 16 bytes of HMAC-SHA256(HKDF-Expand(prk, "godwit
 *                 session parent 1"), the requester's secret key). It makes
 *                 the session invalid if the requester's access key is created
 *                 again with another secret. For a web identity, the role's id
 *                 replaces the secret key.
 *
 * Source: RFC 5869; NIST SP 800-38D. Threads: any; no state.
 */
#ifndef GODWIT_STORE_SESSION_TOKEN_H
#define GODWIT_STORE_SESSION_TOKEN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "crypto/root_key.h"
#include "meta/command/command.h"

struct buf;
struct err;

#define SESSION_ID 16
#define SESSION_MARK 16
#define SESSION_KEY_PREFIX "ASIA"
#define SESSION_ACCESS_KEY 20 /* characters */
#define SESSION_SECRET 40     /* characters */
#define SESSION_NAME_MAX 64
#define SESSION_POLICY_MAX 2048 /* AWS: AssumeRole, Policy */
#define SESSION_CONTEXT_MAX 1024
#define SESSION_PERSON_ID 32 /* hex digits */
/* The maximum size in bytes of a grant, the list of rules and policies that a
 * person received at sign-in (provider.h). It is enough for the ids of all
 * rules of a provider. */
#define SESSION_GRANT_MAX 1024
#define SESSION_TOKEN_MAX 6656 /* characters */

enum session_kind {
    SESSION_ASSUMED = 1,
    SESSION_PLAIN,
    SESSION_WEB,    /* from a web identity token: web_token.h */
    SESSION_PERSON, /* from a sign-in at an identity provider: person.h */
    SESSION_KINDS
};

/* The rights that a person received at sign-in. */
struct session_grant {
    char provider[META_USER_MAX + 1]; /* name of the provider's row */
    /* Identifies the person. It is a hash of the provider's row name and the
     * person's id at that provider. */
    char person[SESSION_PERSON_ID + 1];
    /* The generation number that the person's row had at sign-in (person.h), or
     * 0 if the person has no row. */
    uint64_t generation;
    char items[SESSION_GRANT_MAX + 1]; /* rules and policies: provider.h */
};

struct session_claims {
    uint64_t made_ms, expires_ms;
    enum session_kind kind;
    /* The key that requested the session. */
    char access_key[META_ACCESS_KEY_MAX + 1];
    char user[META_ACCESS_KEY_MAX + 1]; /* the owner of @access_key */
    uint8_t mark[SESSION_MARK];
    char name[SESSION_NAME_MAX + 1]; /* RoleSessionName; "" for none */
    char policy[SESSION_POLICY_MAX + 1];
    size_t policy_len;                    /* 0: no session policy */
    char role[META_USER_MAX + 1];         /* the assumed role; "": none */
    uint8_t context[SESSION_CONTEXT_MAX]; /* condition keys and their values */
    size_t context_len;
    struct session_grant grant; /* of SESSION_PERSON */
};

/* The temporary access key and secret key of a session. The caller wipes
 * them. */
struct session_keys {
    char access_key[SESSION_ACCESS_KEY + 1];
    char secret_key[SESSION_SECRET + 1];
};

/* Returns true if @access_key has the form reserved for sessions. */
bool session_key_is(const char *access_key);

void session_keys(const uint8_t root[ROOT_KEY], const uint8_t id[SESSION_ID],
                  struct session_keys *out);
/* Computes the session's "mark": an HMAC that ties the session @id to
 * @secret_key, the secret key of the user who requested it. */
void session_mark(const uint8_t root[ROOT_KEY], const uint8_t id[SESSION_ID],
                  const char *secret_key, uint8_t out[SESSION_MARK]);

/* Encrypts @claims into a session token and appends the token to @out, followed
 * by a NUL that is not counted in the length. */
void session_token_seal(const uint8_t root[ROOT_KEY],
                        const uint8_t id[SESSION_ID],
                        const struct session_claims *claims, struct buf *out);
/* Decrypts a token. Returns ERR_BAD_INPUT if it is malformed or was not
 * encrypted with this root key. */
int session_token_open(const uint8_t root[ROOT_KEY], const char *token,
                       uint8_t id[SESSION_ID], struct session_claims *out,
                       struct err *err);

/* ---- the claims alone ---- */

void session_claims_put(struct buf *out, const struct session_claims *claims);
/* Decodes claims, or returns ERR_BAD_INPUT. */
int session_claims_read(const void *p, size_t len, struct session_claims *out,
                        struct err *err);

#endif
