/* web_token.h: reads the claims in a token of an OpenID Connect provider.
 *
 * A provider is stored in the row /provider:HASH of root's account
 * (iam_record.h). HASH is 40 hex digits of the SHA-256 of the issuer's address,
 * which is its URL without the scheme. The record's @about list has the entry
 * "url", an entry "client:ID" for each accepted audience, and entries
 * "thumbprint:HEX", which are stored but ignored.
 *
 * Policies can test a claim with the condition key ADDRESS:CLAIM, if the claim
 * is a string, a number, a boolean or a list of these. Tags in the claim
 * https://aws.amazon.com/tags appear as aws:RequestTag/KEY and aws:TagKeys.
 *
 * Source: OpenID Connect Core 1.0, section 2; AWS IAM User Guide, "Pass session
 * tags in AWS STS". Threads: a token belongs to its caller.
 */
#ifndef GODWIT_STORE_WEB_TOKEN_H
#define GODWIT_STORE_WEB_TOKEN_H

#include <stdint.h>

#include "crypto/jwt.h"
#include "meta/command/command.h"
#include "policy/iam.h"
#include "store/identity/access.h"

#include "policy/provider_record.h"

struct buf;
struct err;
struct iam_record;
struct json_node;
struct json_tree;

#define WEB_TOKEN_MAX 20000      /* characters, as in AWS */
#define WEB_TOKEN_SKEW_MS 120000 /* tolerance for clock differences */
#define WEB_KEYS_MAX 160
#define WEB_TAGS_MAX 50

/* Begins the name of a condition key whose value may be false. A request must
 * be allowed both with that value and without the key. */
#define WEB_UNVERIFIED "?"

#define WEB_GOOGLE "accounts.google.com" /* the address of that issuer */

/* The names of the entries in a provider's record. */
#define WEB_URL "url"
/* The maximum length in bytes of a client id, and of a provider's URL. */
#define WEB_CLIENT_MAX 255
#define WEB_THUMBPRINT "thumbprint:"

struct web_token {
    struct jwt jwt;
    struct json_tree *header, *claims;
    const char *key_id;            /* "" if the token names no key */
    const char *issuer, *subject;  /* these point into @claims */
    const char *audience;          /* likewise; set by web_token_judge */
    char provider[ACCESS_ARN_MAX]; /* the provider's ARN; the caller sets it */
    /* The token's claims, converted to IAM condition keys. Each key's name and
     * value array are allocated, and web_token_free frees them. */
    struct iam_key keys[WEB_KEYS_MAX];
    size_t key_count;
    size_t tag_count;   /* number of session tags in the token */
    uint64_t clearance; /* set by sign_out_check_token */
};

/* Returns @url without its scheme, if it has one. ARNs and conditions use this
 * form. */
const char *web_address(const char *url);
/* Computes the name of the catalogue row that stores the identity provider with
 * the URL @url. @url may be given with or without its scheme. */
void web_provider_row(const char *url, char out[META_USER_MAX + 1]);

/* Returns the time at which the verified token @t was issued, or 0 if the token
 * does not include that time. */
uint64_t web_token_issued_ms(const struct web_token *t);

/* Parses a token without verifying its signature. Returns ERR_BAD_INPUT, naming
 * the invalid part, if the token is malformed. Call web_token_free even after a
 * failure. */
int web_token_read(const char *text, struct web_token *out, struct err *err);
void web_token_free(struct web_token *t);

/* Checks the token's issuer, audience and validity period. Returns ERR_TIMEOUT
 * if it has expired, and ERR_MISMATCH for other failures. */
int web_token_judge(struct web_token *t, const struct iam_record *provider,
                    uint64_t now_ms, struct err *err);

/* Returns a string, number or boolean as text, and NULL for anything else. */
const char *web_scalar(const struct json_node *n);
/* Returns the value of @claim, or "" if it is missing or is not a string. */
const char *web_token_text(const struct web_token *t, const char *claim);
/* Returns true if the claim called @claim can be trusted. All claims are
 * trusted, except for an email address or a phone number that the token does
 * not call verified. Its condition key then begins with WEB_UNVERIFIED. */
bool web_token_vouches(const struct web_token *t, const char *claim);

/* Appends the token's subject, audience, provider and session tags to @out, as
 * IAM condition keys. A session that assumes a role with this token carries
 * these keys (session_token.h). */
void web_token_context(const struct web_token *t, struct buf *out);
/* Like web_token_context, but for the session of a person (person.h). The
 * claims that identify the person become the condition keys jwt:CLAIM. */
void web_token_person_context(const struct web_token *t, struct buf *out);

#endif
