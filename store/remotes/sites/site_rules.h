/* site_rules.h: shares the buckets' rules (policy/store_policy.h) among sites.
 *
 * Each bucket's policy is an item SITE_RULES, of which the later value wins.
 * But a change must not end a lock of which it knew nothing. So whoever
 * replaces a policy says so in a note SITE_REPLACED, and a site whose policy
 * has no such note adds its holds and minimums to the one that arrives.
 *
 * Rules are compared once the group has the note SITE_SHARING, which only a
 * group of release 0.8.0 can lack (site_upgrade.h).
 *
 * Threads: any that may block.
 */
#ifndef GODWIT_STORE_SITE_RULES_H
#define GODWIT_STORE_SITE_RULES_H

#include "store/remotes/sites/site_state.h"

#define SITE_RULES_PATH "/-/site/rules"

/* ---- pure ---- */

bool site_rules_are_shared(const struct site_items *items);
void site_rules_note_sharing(struct site_items *out);
/* Returns true if the two differ in white space at most. Either may be NULL. */
bool site_rules_are_equal(const struct site_item *a, const struct site_item *b);
/* Appends the notes for a change of the rules with the digest @replaced to
 * @next, which may be NULL. */
void site_rules_note_change(const struct site_state *s, uint64_t replaced,
                            const struct site_item *next, uint64_t now_ms,
                            struct site_items *out);
/* If @item would end locks of this site that its author did not know, this
 * returns true, and puts its value with those locks into the empty @value. */
bool site_rules_merge_locks(const struct site_state *s,
                            const struct site_item *item, struct buf *value);

/* ---- the group ---- */

/* Appends this cluster's buckets and their rules as encoded items. */
int site_rules_offer(struct store *store, struct buf *out, struct err *err);
/* Reads that offer of the cluster behind @client into the empty @out. */
int site_rules_fetch(struct s3_client *client, struct site_items *out,
                     struct err *err);
/* Checks that this cluster may share rules with the group of the items @there,
 * behind @client. */
int site_rules_join(const struct site_state *here, struct s3_client *client,
                    const struct site_items *there, struct err *err);

/* ---- this site ---- */

/* Gives @bucket the rules @item. Returns ERR_PRECONDITION if its rules have
 * changed since it was read. */
int site_rules_apply(struct store *store, const struct meta_bucket *bucket,
                     const struct site_item *item, struct err *err);
/* Raises or clears the alarms about rules. @s is NULL outside a group.
 * @obstacle is NULL, or says why site_upgrade cannot merge them. */
void site_rules_report(const struct site_state *s, const char *obstacle);

#endif
