/* ldap_link.h: a connection to an LDAP server, on which nothing outlasts a
 * deadline.
 *
 * libldap's own timeouts cover neither a TLS handshake nor a message that stops
 * halfway. So this file opens the socket itself, and waits for it below
 * libldap's TLS layer. Only the lookup of the host's name is bounded by the
 * system's resolver instead. Referrals are not followed.
 *
 * All functions return ERR_UNAVAILABLE if the server cannot be reached, does
 * not answer in time, or answers with an error that is not named here.
 *
 * Source: RFC 4511 (LDAP), RFC 4513 (StartTLS and simple binds).
 * Threads: a link belongs to its caller.
 */
#ifndef GODWIT_GATEWAY_LDAP_LINK_H
#define GODWIT_GATEWAY_LDAP_LINK_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct err;
struct ldap_link;

struct ldap_link_options {
    const char *url; /* ldaps://HOST[:PORT] or ldap://HOST[:PORT] */
    bool starttls;
    const char *ca_file;     /* NULL: trust the system's certificates */
    bool ca_revokes;         /* @ca_file has revocation lists too */
    uint64_t timeout_ms;     /* for everything until ldap_link_renew */
    const atomic_bool *stop; /* ends all waiting when set; may be NULL */
};

/* Returns ERR_BAD_INPUT unless @url is well-formed, and uses TLS or names this
 * machine. */
int ldap_link_check_url(const char *url, bool starttls, struct err *err);
/* Returns true if @filter is a well-formed search filter. */
bool ldap_link_is_filter(const char *filter);

int ldap_link_open(const struct ldap_link_options *o, struct ldap_link **out,
                   struct err *err);
void ldap_link_close(struct ldap_link *l); /* accepts NULL */
/* Starts the timeout again. */
void ldap_link_renew(struct ldap_link *l);

/* Binds as @dn, or anonymously if both strings are empty. Returns ERR_DENIED if
 * the server refuses, and for a DN with an empty password, which many servers
 * would accept. */
int ldap_link_bind(struct ldap_link *l, const char *dn, const char *password,
                   struct err *err);

#define LDAP_LINK_ATTRIBUTES 7

struct ldap_link_search {
    const char *base;
    bool base_only; /* otherwise the whole subtree is searched */
    const char *filter;
    const char *attributes[LDAP_LINK_ATTRIBUTES + 1]; /* ends with NULL */
    size_t max;                                       /* entries */
    /* Called for each entry, with the first value of each attribute or NULL. */
    void (*found)(void *arg, const char *dn, const char *const *values);
    void *arg;
};

/* Returns ERR_NOT_FOUND if the base does not exist, and ERR_LIMIT if there are
 * more entries than @max or than the server will give. */
int ldap_link_search(struct ldap_link *l, const struct ldap_link_search *s,
                     struct err *err);

#endif
