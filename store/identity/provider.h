/* provider.h: the settings of an identity provider, and the rules that assign
 * policies to the people who sign in through it.
 *
 * An OpenID Connect provider is the row /provider:HASH (web_token.h), and an
 * LDAP directory is /provider:directory:NAME. The record's id is random, so a
 * provider that is removed and added again has none of the old sessions.
 *
 * A rule is stored under the name "rule:CLAIM=VALUE", as it was typed. Its
 * value lists the rule's id and its policy names. The id is random, so a rule
 * that is removed and added again has none of the old sessions. A directory's
 * claims are "group" and "user", with a DN.
 *
 * The secret is base64 of: u32 version of the master key "s3", 12 bytes nonce,
 * then AES-256-GCM under the key derived for "godwit provider secret 1", with
 * the provider's URL as associated data.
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

#include "store/identity/record_row.h"

struct buf;
struct err;
struct store;
struct web_token;

#define PROVIDER_ROWS "/" IAM_PROVIDER
#define PROVIDER_DIRECTORY_ROWS PROVIDER_ROWS "directory:"

/* The cluster format that providers need, because older servers would ignore
 * rules and sign-outs. */
#define PROVIDER_FORMAT 7
#define PROVIDER_NAME_MAX 32
#define PROVIDER_SECRET_MAX 1024 /* bytes of a client secret or password */
/* The most rules of a provider. They share a record's 100 entries with its
 * settings. */
#define PROVIDER_RULES_MAX 80
/* The limit in bytes for a rule's CLAIM=VALUE, and for its list of policies. */
#define PROVIDER_RULE_MAX 1024
#define PROVIDER_RULE_ID 9 /* '#' and eight hex digits */

/* Settings of both OpenID Connect providers and LDAP directories. */
#define PROVIDER_NAME "name"
#define PROVIDER_SECRET "secret" /* client secret or bind password, sealed */
#define PROVIDER_CA "ca"         /* PEM; trusted instead of the system's */
#define PROVIDER_TIMEOUT "timeout_ms"
#define PROVIDER_KEYS "keys" /* its people may have access keys */
#define PROVIDER_RULE "rule:"
/* Settings of OpenID Connect providers; web_token.h has more. */
#define PROVIDER_JWKS "jwks"       /* the key set, or its URL */
#define PROVIDER_CONSOLE "console" /* the client id that the console uses */
#define PROVIDER_SCOPES "scopes"
#define PROVIDER_POLICY_CLAIM "policy_claim"
/* Settings of LDAP directories. */
#define PROVIDER_LDAP "ldap" /* its URL */
#define PROVIDER_STARTTLS "starttls"
#define PROVIDER_BASE "base"
#define PROVIDER_BIND_DN "bind_dn"
#define PROVIDER_USER_FILTER "user_filter"
#define PROVIDER_GROUP_BASE "group_base"
#define PROVIDER_NESTED "nested"
#define PROVIDER_RECHECK "recheck_ms"

/* ---- settings ---- */

/* Returns ERR_UNAVAILABLE until all servers have PROVIDER_FORMAT. */
int provider_check_format(const struct store *store, struct err *err);
/* Returns true for 1 to PROVIDER_NAME_MAX lower-case letters, digits and
 * dashes. */
bool provider_is_name(const char *name);
/* Returns true for the rows of directories, people and sign-outs, which lists
 * of users and of IAM's providers must leave out. */
bool provider_is_internal(const char *row_name);
bool provider_is_directory(const struct record_row *p);
/* Returns the provider's URL, or "" if the row is not a provider. */
const char *provider_url(const struct record_row *p);
/* Returns the provider's name or, if it has none, its issuer's address. */
const char *provider_label(const struct record_row *p);
/* Returns true if anybody in the world can get a token from this issuer. */
bool provider_is_public(const struct record_row *p);
/* Finds a provider by its name or its issuer's URL, or returns ERR_NOT_FOUND.
 * Call record_row_free even after a failure. */
int provider_find(const struct store *store, const char *which,
                  struct record_row *out, struct err *err);

/* Encrypts @secret under the master key "s3" and sets it in @p. It is bound to
 * the provider's URL, so it cannot be sent elsewhere by changing that. */
int provider_seal_secret(struct store *store, struct record_row *p,
                         const char *secret, struct err *err);
/* Decrypts the secret, which is "" if there is none. The caller wipes it. */
int provider_open_secret(struct store *store, const struct record_row *p,
                         char out[PROVIDER_SECRET_MAX + 1], struct err *err);

/* A provider's trusted certificates as a file, because the TLS libraries read
 * them only from files. */
struct provider_ca {
    int fd;           /* an in-memory file; -1 if there is none */
    char name[32];    /* its path */
    const char *path; /* @name, or NULL if the provider has no "ca" */
};
/* Call provider_ca_close even after a failure. */
int provider_ca_open(const struct record_row *p, struct provider_ca *out,
                     struct err *err);
void provider_ca_close(struct provider_ca *ca);

/* ---- lists with commas ---- */

/* Returns a copy of the next item without blanks around it, and advances
 * *@list. Returns NULL at the end. The caller frees the item. */
char *provider_list_next(const char **list);
bool provider_list_has(const char *list, const char *item);
/* Appends @item unless @list has it. */
void provider_list_add(struct buf *list, const char *item);

/* ---- rules ---- */

struct provider_rule {
    char id[PROVIDER_RULE_ID + 1];
    char claim[PROVIDER_RULE_MAX + 1];
    /* @match is the whole CLAIM=VALUE. This field and the next two point into
     * the row. */
    const char *match;
    const char *value;
    const char *policies;
};

/* Gets the next rule; start with *@at 0. Returns false after the last. */
bool provider_next_rule(const struct record_row *p, size_t *at,
                        struct provider_rule *out);
size_t provider_rule_count(const struct record_row *p);
/* Checks CLAIM=VALUE for an OpenID Connect provider, or returns ERR_BAD_INPUT.
 * A rule for a public issuer must name its subjects. */
int provider_check_claim(const struct record_row *p, const char *match,
                         struct err *err);

/* Appends the rules that match a verified token to @grant, and the names in its
 * policy claim to @named. A value that ends in '*' is a prefix. Returns
 * ERR_DENIED if the token says that it omits a claim that is needed. */
int provider_fit_token(const struct record_row *p, const struct web_token *t,
                       struct buf *grant, struct buf *named, struct err *err);
/* Appends the names of the policies that @grant gives under the provider's
 * present rules to the list @out. */
void provider_policies(const struct record_row *p, const char *grant,
                       struct buf *out);

#endif
