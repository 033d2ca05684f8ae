/* provider_record.h: what the record of an identity provider holds.
 *
 * The provider's settings and its sign-in rules are the entries of the list
 * "about" of a record (iam_record.h).
 *
 * Each rule is stored as an entry of that list. The entry's name is
 * "rule:CLAIM=VALUE", spelled as the operator typed it. The entry's value lists
 * the rule's id and the names of its policies. The rule's id is random too, so
 * old sessions do not benefit from a rule that is removed and added again. For
 * a directory, CLAIM is "group" or "user", and VALUE is a DN.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_POLICY_PROVIDER_RECORD_H
#define GODWIT_POLICY_PROVIDER_RECORD_H

#include <stdbool.h>
#include <stddef.h>

struct buf;
struct iam_entry;
struct iam_record;

/* The maximum number of rules of a provider. A provider's record has room for
 * 100 entries, and the provider's settings need some of those entries. */
#define PROVIDER_RULES_MAX 80
/* The maximum length in bytes of a rule's condition (CLAIM=VALUE). The same
 * limit applies to the rule's list of policies. */
#define PROVIDER_RULE_MAX 1024
/* The length of a rule's id, which is '#' followed by eight hex digits. */
#define PROVIDER_RULE_ID 9

/* Settings of both OpenID Connect providers and LDAP directories. */
#define PROVIDER_NAME "name"
/* The client secret or the LDAP bind password, in encrypted form. */
#define PROVIDER_SECRET "secret"
/* CA certificates in PEM form, which are trusted instead of the system's. */
#define PROVIDER_CA "ca"
#define PROVIDER_TIMEOUT "timeout_ms"
/* If this is set, people who sign in through the provider may have access
 * keys. */
#define PROVIDER_KEYS "keys"
#define PROVIDER_RULE "rule:"

/* The following settings apply to OpenID Connect providers, and
 * store/identity/web_token.h
 * defines more of them. PROVIDER_JWKS holds the provider's signing keys as a
 * JSON Web Key Set, or the URL of that set. */
#define PROVIDER_JWKS "jwks"
#define WEB_CLIENT "client:" /* begins the name of each accepted audience */
/* A list of hosts on which the discovery document may place the key set and the
 * token endpoint. An item without a port stands for every port. */
#define PROVIDER_HOSTS "hosts"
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

/* ---- lists with commas ---- */

/* Returns a copy of the next item of the comma-separated *@list, without the
 * blanks around it, and advances *@list. Returns NULL at the end of the list.
 * The caller frees the item. */
char *provider_list_next(const char **list);
bool provider_list_has(const char *list, const char *item);
/* Appends @item to the comma-separated @list, unless it is already there. */
void provider_list_add(struct buf *list, const char *item);
void provider_list_add_all(struct buf *list, const char *items);

/* ---- rules ---- */

struct provider_rule {
    char id[PROVIDER_RULE_ID + 1];
    char claim[PROVIDER_RULE_MAX + 1];
    /* The rule's whole condition, CLAIM=VALUE. This field and the next two
     * point to strings in the provider's record. */
    const char *match;
    const char *value;
    const char *policies;
};

/* Returns false if the entry @e is not a rule. */
bool provider_read_rule(const struct iam_entry *e, struct provider_rule *out);
/* Gets the provider's next rule. Set *@at to 0 before the first call. Returns
 * false if there are no more rules. */
bool provider_next_rule(const struct iam_record *p, size_t *at,
                        struct provider_rule *out);
size_t provider_rule_count(const struct iam_record *p);
/* Finds the rule whose condition is @match, or returns false. */
bool provider_find_rule(const struct iam_record *p, const char *match,
                        struct provider_rule *out);
/* Adds or replaces a rule. Returns false if the record is full. */
bool provider_put_rule(struct iam_record *p, const char *match, const char *id,
                       const char *policies);

#endif
