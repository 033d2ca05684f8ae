/* apply_lock_setter.h: keeps the end of one lock from ending another.
 *
 * A version's row has the union of the locks of clients and of other stores. A
 * rule's lock is computed from the policy. Once a client locks a replicated
 * version, the table lock_setter has that client's part, and beside it the part
 * of a one-way source. Then these rules hold:
 *
 * - Neither a one-way source nor another store's rule ends the client's part.
 * - A client ends the source's part with its own, unless it is LOCK_BY_CLIENT.
 * - A lock that replicates both ways belongs to the clients of both stores.
 *
 * Compliance mode needs no record, because nobody can end it. Commands without
 * the option lock_setter neither write nor heed the table.
 *
 * Threads: that of the connection.
 */
#ifndef GODWIT_META_APPLY_LOCK_SETTER_H
#define GODWIT_META_APPLY_LOCK_SETTER_H

#include <stdbool.h>
#include <stdint.h>

#include "meta/tables/replication/lock_setter.h"

struct command_bytes;
struct step;
struct version_row;

/* Changes @v as the command, an OBJECT_HOLD or OBJECT_RETAIN, says. If that
 * sets *@changed, the caller writes @v. */
int lock_setter_apply(struct step *s, uint64_t bucket, struct version_row *v,
                      bool *changed);
/* Sets *@may if the command, by which another store removes @v or anybody
 * reseals it, bypasses the governance mode of @v. */
int lock_setter_may_bypass(struct step *s, uint64_t bucket,
                           const struct version_row *v, bool *may);
/* The default retention that a new replica gets here counts as a client's part.
 * @lock, @retain_ms and *@flags are those of the version at s->place. */
[[nodiscard]] int lock_setter_note_default(struct step *s, uint64_t bucket,
                                           uint8_t lock, uint64_t retain_ms,
                                           uint64_t *flags);
int lock_setter_note_removed(struct step *s, uint64_t bucket,
                             const struct command_bytes *key,
                             const struct version_row *v);
bool lock_stamp_is_of_rule(uint64_t stamp);

/* ---- in apply_replica.c and apply_retention.c ---- */

/* Reads the stamp of the last change of the hold of @v. */
int replica_read_hold_stamp(struct step *s, uint64_t bucket,
                            const struct version_row *v, uint64_t *stamp);
/* Reads the stamps of the last bypass, and of the last change made here. */
int retention_read_stamps(struct step *s, uint64_t bucket,
                          const struct command_bytes *key,
                          const struct version_row *v, uint64_t *weakened,
                          uint64_t *changed);
/* Lets governance mode retain @v until at least @until_ms. */
void retention_keep_governed(const struct step *s, struct version_row *v,
                             uint64_t until_ms);

#endif
