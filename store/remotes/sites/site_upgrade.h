/* site_upgrade.h: makes a group of release 0.8.0 share its buckets' rules.
 *
 * The sites of such a group may have different policies for one bucket, and a
 * maximum of one must not delete what only another still has. So they get one
 * policy with all that restricts or locks, and with only those deletions that
 * all of them had. Its rule SITE_UNSETTLED_RULE raises an alarm until an
 * operator applies a policy without it.
 *
 * Threads: any that may block.
 */
#ifndef GODWIT_STORE_SITE_UPGRADE_H
#define GODWIT_STORE_SITE_UPGRADE_H

#include "store/remotes/sites/site_state.h"

struct job;

#define SITE_UNSETTLED_RULE "sites-differed"

/* Writes the one policy for @count different @policies to the empty @out. A
 * site without a policy has "". Returns ERR_BAD_INPUT if no policy can have the
 * restrictions of all. It is pure. */
[[nodiscard]] int site_upgrade_merge(const char *const *policies, size_t count,
                                     struct buf *out, struct err *err);
/* Asks all sites for their rules, and stores the merged ones with the note
 * SITE_SHARING. It does nothing if another site has done so. */
[[nodiscard]] int site_upgrade(struct store *store, struct job *job,
                               const struct site_state *s, struct err *err);

#endif
