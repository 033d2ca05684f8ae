/* lost_revocations.h: keeps the revocations of a server that rejoins.
 *
 * The server that was restored or recovered may not have known them. They wait
 * in a file for this server's next start (store/recovery/revoke_again.h), so
 * they survive if the operator removes the old catalogue first.
 *
 * The ledger also has the former names of renamed users and groups as revoked.
 * So the file has a granting fact for each *identity* that still existed, which
 * is a name that no renaming changes. Those facts are for no ledger.
 *
 * Threads: one.
 */
#ifndef GODWIT_META_LOST_REVOCATIONS_H
#define GODWIT_META_LOST_REVOCATIONS_H

#include "meta/tables/replication/command_site.h"

struct err;

/* Adds the revocations of the catalogue in @dir, if it can be read, to those
 * that wait in the folder above. */
int lost_revocations_keep(const char *dir, struct err *err);
/* Appends the facts that wait in @data, and sets *@era to that of the first
 * catalogue that had any. If none wait, it changes neither. */
int lost_revocations_load(const char *data, uint64_t *era,
                          struct site_items *facts, struct err *err);
/* Returns true if the sorted @facts have the identity of @thing, which is one
 * of
 * @items. */
bool lost_revocations_spare(const struct site_items *facts,
                            const struct site_item *thing,
                            const struct site_items *items);
int lost_revocations_forget(const char *data, struct err *err);

#endif
