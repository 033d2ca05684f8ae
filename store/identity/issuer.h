/* issuer.h: fetches and caches the signing keys of OpenID Connect providers.
 *
 * The provider's discovery document gives the URLs of its key set and its token
 * endpoint. They are used only if they are on the issuer's own host, or on one
 * that the provider's settings (provider.h) name, and redirects are not
 * followed. Otherwise a provider could direct requests at the store's private
 * network. A request times out after 4 s by default, and a document is limited
 * to 256 KiB. The settings can also give the URL of the key set, or the set.
 *
 * The key set is fetched again after an hour, and whenever a token uses an
 * unknown key, but at most once every ISSUER_PAUSE_MS. While the provider is
 * unreachable, cached keys stay valid for a day. A provider that is removed and
 * added again has no cached keys. One thread fetches the keys, and at most
 * ISSUER_WAITING_MAX other threads wait for it.
 *
 * Source: OpenID Connect Discovery 1.0; RFC 7517 (key sets). Threads: any.
 */
#ifndef GODWIT_STORE_ISSUER_H
#define GODWIT_STORE_ISSUER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;
struct err;
struct issuers;
struct jwt;
struct record_row;

/* What follows an issuer's URL in that of its discovery document. */
#define ISSUER_DISCOVERY "/.well-known/openid-configuration"

#define ISSUER_PAUSE_MS 10000
/* The maximum number of threads that may wait for one provider's keys. */
#define ISSUER_WAITING_MAX 4
/* The maximum number of providers whose keys are cached. */
#define ISSUERS_MAX 64

struct issuers *issuers_new(void);
void issuers_free(struct issuers *s); /* accepts NULL */

/* Checks an issuer's URL, or returns ERR_BAD_INPUT. The URL must use HTTPS,
 * except that a loopback address may use HTTP. It must have no query or
 * fragment. */
int issuer_check_url(const char *url, struct err *err);

/* Returns ERR_BAD_INPUT unless each item of the list is HOST or HOST:PORT. */
int issuer_check_hosts(const char *list, struct err *err);

/* Returns ERR_BAD_INPUT unless @text is a key set with a usable key. */
int issuer_check_keys(const void *text, size_t len, struct err *err);

/* Verifies that the provider @p signed @t. @key_id comes from the token's
 * header, or is empty. Returns ERR_MISMATCH for a wrong signature,
 * ERR_UNAVAILABLE if the keys cannot be fetched, and ERR_BUSY if too many
 * threads are waiting for them. */
int issuer_verify(struct issuers *s, const struct record_row *p,
                  const char *key_id, const struct jwt *t, struct err *err);

/* ---- the authorization code flow; errors are as above ---- */

/* Sets *@out to the URL of the provider's sign-in page. The caller frees it. */
int issuer_sign_in_page(struct issuers *s, const struct record_row *p,
                        char **out, struct err *err);

struct issuer_code {
    /* The OAuth client's id and secret. The secret is "" for a public
     * client. */
    const char *client_id, *secret;
    const char *code, *verifier, *redirect_uri;
};
/* Exchanges an authorization code for an ID token, and appends the token to
 * @out without verifying it. Returns ERR_MISMATCH if the provider refuses the
 * code. */
int issuer_redeem(struct issuers *s, const struct record_row *p,
                  const struct issuer_code *c, struct buf *out,
                  struct err *err);

#endif
