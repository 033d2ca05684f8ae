/* issuer.h: fetches and caches the signing keys of OpenID Connect providers.
 *
 * The provider's discovery document names its key set. Both are fetched only
 * from the issuer's own host, without redirects. A request may take 4 s, and a
 * document may have 256 KiB.
 *
 * The set is fetched again after an hour, and when a token uses an unknown key,
 * but at most once in ISSUER_PAUSE_MS. While the provider is unreachable,
 * cached keys stay valid for a day. One thread fetches; at most
 * ISSUER_WAITING_MAX others wait for it.
 *
 * Source: OpenID Connect Discovery 1.0; RFC 7517 (key sets). Threads: any.
 */
#ifndef GODWIT_STORE_ISSUER_H
#define GODWIT_STORE_ISSUER_H

#include <stdbool.h>

struct err;
struct issuers;
struct jwt;

#define ISSUER_PAUSE_MS 10000
#define ISSUER_WAITING_MAX 4 /* workers that a silent provider may hold */
#define ISSUERS_MAX 64       /* whose keys are kept */

struct issuers *issuers_new(void);
void issuers_free(struct issuers *s); /* accepts NULL */

/* Returns ERR_BAD_INPUT unless @url is HTTPS, or HTTP on this machine, and has
 * no query or fragment. */
int issuer_check_url(const char *url, struct err *err);

/* Verifies that the issuer at @url signed @t. @key_id comes from the token's
 * header, or is empty. Returns ERR_MISMATCH for a wrong signature,
 * ERR_UNAVAILABLE if the keys cannot be fetched, and ERR_BUSY if too many
 * threads are waiting for them. */
int issuer_verify(struct issuers *s, const char *url, const char *key_id,
                  const struct jwt *t, struct err *err);

#endif
