/* sts_person.h: signs people in by the rules of their identity provider.
 *
 * Each function that returns bool fills in the person of a new session
 * (person.h) and sets r->user to that person. It returns false if an error
 * reply was sent.
 *
 * Source: MinIO's AssumeRoleWithLDAPIdentity; RFC 7636 (PKCE).
 * Threads: as request.h, on a worker; they may wait for the provider.
 */
#ifndef GODWIT_GATEWAY_STS_PERSON_H
#define GODWIT_GATEWAY_STS_PERSON_H

#include <stdbool.h>

struct buf;
struct err;
struct record_row;
struct request;
struct session_claims;
struct store;
struct sts_form;
struct web_token;

/* Appends what the rules and the policy claim of @p give to the holder of a
 * verified token to @grant. Can return ERR_DENIED. */
int sts_person_grant(const struct store *store, const struct record_row *p,
                     const struct web_token *t, struct buf *grant,
                     struct err *err);

/* @t is a verified token of @p. */
bool sts_person_by_token(struct request *r, const struct record_row *p,
                         const struct web_token *t, struct session_claims *c);
/* Asks the directory about the form's name and password. */
bool sts_person_by_password(struct request *r, const struct sts_form *f,
                            struct session_claims *c);

/* Exchanges the form's authorization code for an identity token of the provider
 * that the form names, and verifies that as sts_web_take does. Its nonce must
 * be the SHA-256, in hex, of "nonce:" and the code verifier. @t borrows from
 * @text. The caller frees @text, @t and @p, even after a failure. */
bool sts_person_redeem(struct request *r, const struct sts_form *f,
                       struct buf *text, struct web_token *t,
                       struct record_row *p);

/* Records who has assumed a role with the token @t of the provider @p, so that
 * a sign-out finds that person by name. A failure is only logged. */
void sts_person_note_names(struct request *r, const struct record_row *p,
                           const struct web_token *t);

#endif
