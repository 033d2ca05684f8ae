/* s3_auth.h: who asks, by signature, form or certificate.
 *
 * Source: AWS S3 API Reference, "Authenticating Requests (AWS Signature Version
 * 4)". Threads: as request.h.
 */
#ifndef GODWIT_GATEWAY_S3_AUTH_H
#define GODWIT_GATEWAY_S3_AUTH_H

#include <stdbool.h>

struct jwt;
struct request;

/* Who asks, and may they? Fills r->auth and r->signing_key. Returns false if
 * an error reply was sent. */
bool s3_authenticate(struct request *r);
/* For a request without a store: accepts only a signature by this one key, for
 * any region. Returns false if an error reply was sent. */
bool s3_authenticate_key(struct request *r, const char *access_key,
                         const char *secret);
/* Accepts the token @t if the secret of @access_key has signed it. Fills
 * r->auth as above. Returns false if an error reply was sent. */
[[nodiscard]] bool s3_authenticate_token(struct request *r,
                                         const char *access_key,
                                         const struct jwt *t);
/* After s3_authenticate: looks the caller up anew, and refuses credentials that
 * have ended or changed since. Returns false if an error reply was sent. */
bool s3_authenticate_again(struct request *r);
/* As s3_authenticate, of a request to STS, when its body is there. */
bool s3_authenticate_sts(struct request *r, const char *service);
/* Did @credential's key sign @policy? @token: of a session, or NULL. Fills
 * r->auth as above. Returns false if an error reply was sent. */
bool s3_authenticate_form(struct request *r, const char *policy,
                          const char *credential, const char *signature,
                          const char *token);
/* The same by signature version 2. */
bool s3_authenticate_form_v2(struct request *r, const char *policy,
                             const char *access_key, const char *signature,
                             const char *token);
/* Is a gathered document what its digests say? False: a reply was made. */
bool s3_check_document(struct request *r);

/* Replies 503 and returns false while a restored store admits only root. */
[[nodiscard]] bool s3_admit_others(struct request *r);

#endif
