/* away_sweep.h: the job that keeps the buckets of remote classes in order.
 *
 * On the leader it deletes the bytes that no version has needed for the class's
 * keep time, and compares each bucket with the catalogue when that is due. On
 * every server it updates the metrics and alarms of bytes that are away.
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_AWAY_SWEEP_H
#define GODWIT_STORE_AWAY_SWEEP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct err;
struct job;
struct storage_class;
struct store;

/* Has the bytes of interrupted uploads to the remote class @c deleted. One that
 * began before a restore may have ended in the history that the restore lacks,
 * and the original may still need it. So it stays until an operator has @asked.
 */
int away_doom_begun(struct store *store, const struct storage_class *c,
                    bool asked, struct err *err);

/* Returns 0 if the bucket of the remote class @c can be listed. It is in
 * away_compare.c. */
int away_try_listing(struct store *store, const struct storage_class *c,
                     struct err *err);

/* Lists the bucket of the remote class @c. It records which bytes the remote
 * has lost or has again, reads those again that are known to be damaged, and
 * looks for old pieces that the catalogue does not know; it deletes them if an
 * operator has asked for this comparison.
 *
 * It works for some seconds, and the next call goes on, until it sets
 * *@has_ended. @number is the place of @c in the list of classes. Returns
 * ERR_CLOSED if @job is stopped. It is in away_compare.c. */
int away_compare(struct store *store, struct job *job,
                 const struct storage_class *c, size_t number, bool *has_ended,
                 struct err *err);

/* Returns how long data stays at the remote after its last use. */
uint64_t away_keep_ms(const struct store *store, const struct storage_class *c);

#endif
