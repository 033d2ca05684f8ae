/* revoked.h: keeps a restore or a recovery from undoing a revocation.
 *
 * The new catalogue gets the ledgers (meta/tables/users/revocation.h) of all
 * surviving ones, and loses what they revoke. A survivor that descends from it
 * is evidence too, so this also works for releases without a ledger. What stays
 * gets its later policies, terms and secret, unless those only grant more
 * (rights.h). Later users and keys are lost, like all other additions. Devices
 * are in no ledger: an enrolment ends if a survivor shows that it has. For
 * other access, see withdrawn.h.
 *
 * With revives_users, the operator wants access as it was. The ledgers are
 * merged all the same, and later facts grant again what the catalogue has.
 *
 * Threads: one.
 */
#ifndef GODWIT_META_REVOKED_H
#define GODWIT_META_REVOKED_H

struct buf;
struct edits;
struct err;
struct meta_rebuild;
struct renames;

/* Changes the new catalogue in the folder @made, and appends lines for the
 * operator to @report. The survivors are in @rebuild->dir and the folders
 * beside it, which include the @newest state of a mirror or a followed copy,
 * unless that is NULL. It passes over one that is unreadable or of another
 * store, which the survey reports. The caller frees the @renames that it has
 * made, and the restrictions that it has @kept (withdrawn.h). */
int revoked_carry(const struct meta_rebuild *rebuild, const char *made,
                  const char *newest, struct renames *renames,
                  struct edits *kept, struct buf *report, struct err *err);

#endif
