/* meta_residency.h: the bytes that a new residency rule leaves outside its
 * zones for a while.
 *
 * These are first the objects that the job "recode" has yet to move, and then
 * their old chunks, which wait for --gc-delay like all garbage. The catalogue
 * does not know which bucket a piece of garbage had. So all garbage counts that
 * was there when a move ended, and it counts for all buckets with such a rule.
 *
 * Threads: any that may wait for the catalogue.
 */
#ifndef GODWIT_META_META_RESIDENCY_H
#define GODWIT_META_META_RESIDENCY_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct meta;

/* How a bucket's META_CONFIG_RECODED names the realm that its objects are in.
 */
#define META_NOTE_REALM " %08x"

/* Returns true if a bucket with the RECODED @note, which may be NULL, has yet
 * to move into @realm. It is pure. */
bool meta_residency_is_due(const char *note, uint32_t realm);

/* Has all servers wipe what their catalogue's files hold of moved objects. With
 * @has_garbage, it also records that the present garbage has their chunks. */
int meta_residency_moved(struct meta *m, bool has_garbage, struct err *err);

/* Calls @fn with the realm of each bucket that may still have bytes outside its
 * zones. With @local, it reads this server's copy without a barrier. */
int meta_residency_pending(struct meta *m, bool local,
                           void (*fn)(void *arg, uint32_t realm), void *arg,
                           struct err *err);

#endif
