/* provider.h: the settings of an identity provider, and the rules that assign
 * policies to the people who sign in through it.
 *
 * An OpenID Connect provider is stored in the row /provider:HASH (web_token.h),
 * and an LDAP directory in /provider:directory:NAME. The row holds a record
 * (policy/provider_record.h). The record's id is random, so old sessions stay
 * invalid if a provider is removed and added again.
 *
 * The provider's secret is stored as the base64 of three fields: the u32
 * version of the master key "s3", a 12-byte nonce, and the secret encrypted
 * with AES-256-GCM. The encryption key is derived from the master key with the
 * label "godwit provider secret 1". The associated data is the provider's URL.
 *
 * A grant lists what a person received at sign-in: "#ID" for each rule that
 * matched, and the policies that the token's policy claim named. In rules and
 * in grants, commas separate the items.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_PROVIDER_H
#define GODWIT_STORE_PROVIDER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "policy/provider_record.h"
#include "store/identity/record_row.h"

struct buf;
struct err;
struct store;
struct web_token;

#define PROVIDER_ROWS "/" IAM_PROVIDER
#define PROVIDER_DIRECTORY_ROWS PROVIDER_ROWS "directory:"

#define PROVIDER_NAME_MAX 32
/* The maximum length in bytes of a client secret or an LDAP password. */
#define PROVIDER_SECRET_MAX 1024

/* ---- settings ---- */

/* Returns true if @name is a valid provider name: 1 to PROVIDER_NAME_MAX
 * lower-case letters, digits and dashes. */
bool provider_is_name(const char *name);
/* Returns true if the row @row_name of the user table is for internal use: it
 * describes an LDAP directory, a person who has signed in, sessions that were
 * ended early, or a declared key (declared_keys.h). Listings of users and of
 * IAM's identity providers must leave these rows out. */
bool provider_is_internal(const char *row_name);
bool provider_is_directory(const struct record_row *p);
/* Returns the provider's URL, or "" if the row is not a provider. */
const char *provider_url(const struct record_row *p);
/* Returns the provider's name or, if it has none, its issuer's address. */
const char *provider_label(const struct record_row *p);
/* Returns true if anybody in the world can get a token from this issuer. */
bool provider_is_public(const struct record_row *p);
/* Returns true if the provider has a page on which people sign in. */
bool provider_serves_people(const struct record_row *p);
/* Finds a provider by its name or its issuer's URL, or returns ERR_NOT_FOUND.
 * Call record_row_free even after a failure. */
int provider_find(const struct store *store, const char *which,
                  struct record_row *out, struct err *err);

/* Encrypts @secret under the master key "s3" and stores the ciphertext in @p.
 * The ciphertext is bound to the provider's URL, so nobody can have the secret
 * sent to another host by changing the URL. */
int provider_seal_secret(struct store *store, struct record_row *p,
                         const char *secret, struct err *err);
/* Decrypts the provider's client secret or LDAP password into @out, which the
 * caller must wipe. @out is "" if the provider has no secret. */
int provider_open_secret(struct store *store, const struct record_row *p,
                         char out[PROVIDER_SECRET_MAX + 1], struct err *err);

/* A file with a provider's trusted CA certificates. It is needed because the
 * TLS libraries read certificates only from files. */
struct provider_ca {
    /* The descriptor of the in-memory file that holds the certificates, or -1
     * if there is no file. */
    int fd;
    char name[32]; /* its path */
    /* The path of the certificate file. It points to the field @name, or is
     * NULL if the provider has no setting "ca". */
    const char *path;
};
/* Writes the CA certificates of the provider @p, if it has any, to an in-memory
 * file. Call provider_ca_close even after a failure. */
int provider_ca_open(const struct record_row *p, struct provider_ca *out,
                     struct err *err);
void provider_ca_close(struct provider_ca *ca);

/* ---- rules ---- */

/* Checks that @match is a valid CLAIM=VALUE for a rule of the OpenID Connect
 * provider @p, or returns ERR_BAD_INPUT. If anybody can get a token from the
 * provider (provider_is_public), the rule must name somebody. */
int provider_check_claim(const struct record_row *p, const char *match,
                         struct err *err);

/* Matches the verified token @t against the rules of the provider @p, and
 * appends the ids of the matching rules to @grant. A rule whose VALUE ends in
 * '*' matches by prefix.
 *
 * A token can also list policies directly, in the claim that the provider's
 * setting "policy_claim" names. The function appends those policy names to
 * @named.
 *
 * Some providers omit a claim that is too long, and note the omission in the
 * token. Returns ERR_DENIED if a rule or "policy_claim" needs such an omitted
 * claim. */
int provider_fit_token(const struct record_row *p, const struct web_token *t,
                       struct buf *grant, struct buf *named, struct err *err);
/* Appends to @out the ids of the rules that would match @t if it vouched for
 * its address (web_token_vouches). */
void provider_doubtful_rules(const struct record_row *p,
                             const struct web_token *t, struct buf *out);
/* Appends the names of a person's policies to the comma-separated list @out.
 * @grant lists the rules that matched the person at sign-in, and any policies
 * that the person's token named. The function looks up those rules in the
 * current settings of the provider @p. */
void provider_policies(const struct record_row *p, const char *grant,
                       struct buf *out);

#endif
