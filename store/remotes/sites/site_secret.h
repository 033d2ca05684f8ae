/* site_secret.h: keeps the secrets in site items out of the catalogue.
 *
 * The items of access keys and of sites have a secret in one field. Each site
 * has its own root key, so sites send, compare and order items in plaintext.
 * The catalogue gets that field encrypted (store/keys/secret.h). An item is
 * *locked* while it is in that form.
 *
 * The digests in an item's field @seen would let somebody test guesses of the
 * secret. So the catalogue gets an HMAC of each digest in its place. Digests
 * are odd and these HMACs are even, which tells them apart.
 *
 * Threads: any that may block.
 */
#ifndef GODWIT_STORE_SITE_SECRET_H
#define GODWIT_STORE_SITE_SECRET_H

#include "store/keys/secret.h"
#include "store/remotes/sites/site_state.h"

#define SITE_LOCKED                                                            \
    "this server cannot decrypt the site group's secrets; if the root key is " \
    "lost, run godwit site leave --force, and join again"

/* Copies the secret field of @item, in whichever form it is. Returns false if
 * the item has none. */
bool site_secret_get(const struct site_item *item, struct secret *out);
bool site_secret_is_locked(const struct site_item *item);
/* Returns true if site_secret_lock would change @item. */
bool site_secret_is_exposed(const struct site_item *item);
/* Changes @item to the form that the catalogue gets. */
int site_secret_lock(struct store *store, struct site_item *item,
                     struct err *err);

/* Changes the items of @s, as they were read from the catalogue, to plaintext.
 * Those that this server cannot decrypt stay locked. */
void site_secrets_unlock(struct store *store, struct site_state *s);
/* Then restores the digests in the stored items, once the present ones are in
 * their final form. */
void site_secrets_recognize(struct store *store, struct site_state *s);

/* Returns true if the field @seen of the @stored item names @digest, even if
 * that field is not restored yet. */
bool site_secret_has_seen(struct store *store, const struct site_item *stored,
                          uint64_t digest);

/* Appends the encoded @count @items, for command_site_items. The catalogue
 * cannot order two encrypted values with the same timestamp, so this function
 * settles such a tie first. It returns ERR_BUSY if the stored item has changed
 * meanwhile. */
int site_secrets_encode(struct store *store, const struct site_item *items,
                        size_t count, struct buf *out, struct err *err);

#endif
