/* site_rules.h: sites that share their buckets' rules (policy/store_policy.h).
 *
 * A group shares them once it has the note SITE_SHARING, which it never loses.
 * Each bucket's policy is then an item SITE_RULES, of which the later value
 * wins. But a change must not end a lock of which it knew nothing. So whoever
 * replaces a policy says so in a note SITE_REPLACED, and a site whose policy
 * has no such note adds its holds and minimums to the one that arrives.
 *
 * Threads: any that may block.
 */
#ifndef GODWIT_STORE_SITE_RULES_H
#define GODWIT_STORE_SITE_RULES_H

#include "store/remotes/sites/site_state.h"

#define SITE_RULES_PATH "/-/site/rules"

/* ---- pure ---- */

bool site_rules_are_shared(const struct site_items *items);
/* Appends the notes for a change of the rules with the digest @replaced to
 * @next, which may be NULL. */
void site_rules_note_change(const struct site_state *s, uint64_t replaced,
                            const struct site_item *next, uint64_t now_ms,
                            struct site_items *out);
/* If @item would end locks of this site that its author did not know, this
 * returns true, and puts its value with those locks into the empty @value. */
bool site_rules_merge_locks(const struct site_state *s,
                            const struct site_item *item, struct buf *value);
/* Returns a digest of all rules among @items. */
uint64_t site_rules_digest(const struct site_items *items);

/* ---- the group ---- */

/* Makes the group share rules, if all sites answer, and none contradicts
 * another. Appends to @lines what the sites will delete by their new rules. */
int site_rules_share(struct store *store, struct buf *lines, struct err *err);
/* Appends this cluster's buckets and their rules as encoded items. */
int site_rules_offer(struct store *store, struct buf *out, struct err *err);
/* Checks that this cluster may join the group of the items @there, behind
 * @client, and share rules with it. Appends the note for that to @first. */
int site_rules_join(struct store *store, const struct site_state *here,
                    struct s3_client *client, const struct site_items *there,
                    struct site_items *first, struct err *err);

/* ---- this site ---- */

/* Gives @bucket the rules @item. */
int site_rules_apply(struct store *store, const char *bucket,
                     const struct site_item *item, struct err *err);
/* Appends the URLs of the sites that this cluster's rules do not bind. */
int site_rules_unbound(struct store *store, struct buf *urls, struct err *err);
/* Appends a sentence to @differences unless @site, behind @client, has the
 * rules of this one. @client is NULL if it cannot be asked. */
void site_rules_compare(const struct site_state *s, const struct site *site,
                        struct s3_client *client, struct buf *differences);
/* Raises the advice with those sentences, or clears it if there are none. */
void site_rules_advise(const struct buf *differences);
/* Raises or clears the alarm about rules that this site cannot keep. @s is NULL
 * outside a group. */
void site_rules_report(const struct site_state *s);

#endif
