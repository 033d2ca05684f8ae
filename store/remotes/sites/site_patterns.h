/* site_patterns.h: keeps rules with patterns from sites that cannot read them.
 *
 * Such a site would go on with the bucket's earlier rules, and delete what the
 * new ones hold. So a site that does not answer counts as one of those.
 *
 * The functions return ERR_PRECONDITION with a message for the operator, or an
 * error of the catalogue.
 *
 * Threads: any that may block; they wait for other sites.
 */
#ifndef GODWIT_STORE_SITE_PATTERNS_H
#define GODWIT_STORE_SITE_PATTERNS_H

struct err;
struct s3_client;
struct site_items;
struct store;

/* The member of a site's status that is true if all its servers read them. */
#define SITE_TAKES_PATTERNS "takes_patterns"

/* Validates that a rule here may get a pattern. */
[[nodiscard]] int site_patterns_validate_group(struct store *store,
                                               struct err *err);
/* Validates that the cluster behind @client can read the present rules. */
[[nodiscard]] int site_patterns_validate_peer(struct store *store,
                                              struct s3_client *client,
                                              const char *url, struct err *err);
/* Does so for that cluster, whose id is @asked, and for the other members of
 * its group, whose items are @there. */
[[nodiscard]] int site_patterns_validate_join(
    struct store *store, struct s3_client *client, const char *url,
    const struct site_items *there, const char *asked, struct err *err);

#endif
