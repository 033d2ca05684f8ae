/* site_owners.h: keeps what belongs to a user, group, account or managed policy
 * from passing to a namesake.
 *
 * An item names its *owners* only by name: a key its user, a membership its
 * group and its user, and an IAM user or group its account. So a note
 * SITE_OWNERS has their *identities*, which are IAM ids and accounts' epochs.
 * The note is no part of the item, because release 0.8.0 must still read that.
 * It counts unless the item is later.
 *
 * An account's *holdings* are its user, and its buckets with their settings and
 * rules. They may be an only copy, so a namesake does not end them. Instead, a
 * site keeps the earlier account until the operator has deleted its buckets.
 * Each change of a holding, even a deletion, has a note with the epoch.
 *
 * Threads: any that may block.
 */
#ifndef GODWIT_STORE_SITE_OWNERS_H
#define GODWIT_STORE_SITE_OWNERS_H

#include "store/remotes/sites/site_state.h"

/* Returns the epoch in the item of an @account, or 0 if that is nullptr. */
uint64_t site_epoch(const struct site_item *account);
/* Corrects the results of a comparison. What belongs to other owners than this
 * site will have is no longer @wanted. What loses its owner to a namesake is
 * deleted. All else that this site has gets its note. It is pure. */
void site_owners_correct(const struct site_state *s, struct site_items *record,
                         struct site_items *wanted);
/* Appends to @record the notes of the holdings that it changes. It is pure. */
void site_owners_note_holdings(const struct site_state *s,
                               struct site_items *record);
/* Returns true if the stored @item is a holding of another account than the one
 * that has its name in this cluster. It is pure. */
bool site_owners_is_foreign(const struct site_state *s,
                            const struct site_item *item);
/* Returns true if that account is an earlier one, so the @present value must
 * replace @item. It is pure. */
bool site_owners_prevails(const struct site_state *s,
                          const struct site_item *item,
                          const struct site_item *present);
/* Returns ERR_BUSY if the wanted @item is not for the account that has its name
 * in this cluster. If @item is a later account, this returns ERR_PRECONDITION
 * while that would inherit a holding. The messages are for the operator. */
[[nodiscard]] int site_owners_validate(struct store *store,
                                       const struct site_state *s,
                                       const struct site_item *item,
                                       struct err *err);
/* Sets *@need if this cluster is or was a site, and so may meet accounts that
 * others create. */
[[nodiscard]] int site_owners_need_epochs(struct store *store, bool *need,
                                          struct err *err);
/* At a join, appends the group's @item and its note to @out, if its owners
 * @there have namesakes @here. This cluster's equal item is then not taken for
 * one that only those namesakes have. It is pure. */
void site_owners_take(const struct site_item *item,
                      const struct site_items *there,
                      const struct site_items *here, struct site_items *out);
/* Returns true if the wanted @item removes a managed policy of this site, or
 * puts another in its place. It is pure. */
bool site_owners_ends_policy(const struct site_state *s,
                             const struct site_item *item);
/* Detaches the managed policy in the row @policy from all that have it. */
[[nodiscard]] int site_owners_detach(struct store *store, const char *policy,
                                     struct err *err);

#endif
