/* session_token.h: temporary credentials that no server has to store.
 *
 * A session's claims say who owns the session, when it expires and which policy
 * limits it. The token, which the client sends with each request, consists of
 * the encrypted claims. All keys are derived from the root key
 * (crypto/root_key.h) and the session's random id, so every server can check a
 * token. The values are built as follows:
 *
 *     prk         HKDF-Extract of the root key, with the 16-byte id as the salt
 *     token       base64 of three fields: the format number 1 (u8), the id, and
 *                 the encrypted claims
 *     encryption  AES-256-GCM with the key HKDF-Expand(prk, "godwit session
 *                 token 1"). The nonce is 0, because the key is used only once.
 *                 The token's first 17 bytes are the associated data.
 *     access key  "ASIA" and base32 (RFC 4648) of the first 10 bytes of id
 *     secret key  base64 of 30 bytes of HKDF-Expand(prk, "godwit session
 *                 secret 1")
 *
 * The claims include a 16-byte *mark*, which makes the session invalid if the
 * access key that requested it is created again with another secret. The mark
 * is the first 16 bytes of the HMAC-SHA256 of the requester's secret key. The
 * HMAC's key is HKDF-Expand(prk, "godwit session parent 1"). A session from a
 * web identity token uses the role's id in place of the secret key.
 *
 * The claims are encoded in the order below. Each string is written as a u32
 * length followed by its bytes (base/wire.h).
 *
 * 1. The creation time and the expiry time (u64, in ms), and the kind (u8).
 * 2. The requester's access key and user name, and the mark.
 * 3. The session's name and policy.
 * 4. The assumed role, if there is one. The session of a person who has signed
 *    in (person.h) has the fields of struct session_grant here instead:
 *    provider, person, generation (u64) and items.
 * 5. The condition keys, if there are any: a u32 length, followed by
 *    alternating names and values.
 * 6. The clearance (u64), if there is one. Then the length of the condition
 * keys is present even if it is 0.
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
    /* The session was created from a web identity token (web_token.h). */
    SESSION_WEB,
    /* The session belongs to a person who signed in through an identity
     * provider (person.h). */
    SESSION_PERSON,
    SESSION_KINDS
};

/* The rights that a person received at sign-in. */
struct session_grant {
    char provider[META_USER_MAX + 1]; /* name of the provider's row */
    /* A hash that identifies the person. It is computed from the name of the
     * identity provider's catalogue row and the person's id at that
     * provider. */
    char person[SESSION_PERSON_ID + 1];
    /* The generation number that the person's row had at sign-in (person.h), or
     * 0 if the person has no row. */
    uint64_t generation;
    char items[SESSION_GRANT_MAX + 1]; /* rules and policies: provider.h */
};

struct session_claims {
    uint64_t made_ms, expires_ms;
    enum session_kind kind;
    /* The access key that was used to request the session. */
    char access_key[META_ACCESS_KEY_MAX + 1];
    char user[META_ACCESS_KEY_MAX + 1]; /* the owner of @access_key */
    uint8_t mark[SESSION_MARK];
    char name[SESSION_NAME_MAX + 1]; /* RoleSessionName; "" for none */
    char policy[SESSION_POLICY_MAX + 1];
    size_t policy_len; /* 0: no session policy */
    /* The role that the session has assumed, or "" if there is none. */
    char role[META_USER_MAX + 1];
    uint8_t context[SESSION_CONTEXT_MAX]; /* condition keys and their values */
    size_t context_len;
    struct session_grant grant; /* of SESSION_PERSON */
    uint64_t clearance;         /* sign_out.h; 0 if there is none */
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
