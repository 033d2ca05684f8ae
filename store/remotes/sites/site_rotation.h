/* site_rotation.h: replaces the secret keys with which sites sign.
 *
 * Every site knows the secrets of all sites. So all are replaced whenever a
 * site leaves, or an operator asks for it. Each such event begins a new
 * *generation*, and then each site takes these steps:
 *
 * 1. It stores a new secret in its own item, and the generation in its item
 *    SITE_ABLE.
 * 2. It sends both to the others, signed with the old secret, which its remotes
 *    still hold. They replace its key, and the old secret stops working.
 * 3. It gives each remote the new secret, once that is accepted there.
 *
 * So a site that is down misses nothing.
 *
 * Threads: any that may block.
 */
#ifndef GODWIT_STORE_SITE_ROTATION_H
#define GODWIT_STORE_SITE_ROTATION_H

#include "store/remotes/sites/site_state.h"

struct job;

/* Appends to @out the item which says that the site @id has a secret
 * of the newest generation that the items of @group know. */
void site_rotation_mark(const struct site_items *group, const char *id,
                        uint64_t now_ms, struct site_items *out);
/* Returns true if @site has yet to take step 1. */
bool site_rotation_is_due(const struct site_state *s, const struct site *site);
/* Returns true if a site that has left knows the secret of a member. */
bool site_rotation_is_exposed(const struct site_state *s);
/* Returns true if this site has yet to take step 3 for @peer. */
bool site_rotation_is_open(struct store *store, const struct site_state *s,
                           const struct site *peer);
/* Returns how many steps this site has yet to take. */
size_t site_rotation_owed(struct store *store, const struct site_state *s);

/* Notes the generation of this site's first secret, or takes step 1 if it can.
 */
int site_rotation_begin(struct store *store, const struct site_state *s,
                        struct err *err);
/* Takes step 3, or fails because @peer does not accept the secret yet. */
int site_rotation_end(struct store *store, struct job *job,
                      const struct site_state *s, const struct site *peer,
                      struct err *err);

#endif
