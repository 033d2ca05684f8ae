/* spool_rewrite.h: turns the parts of open uploads into a new object, in the
 * room that they leave.
 *
 * Each part is released once it was read. Room comes back only in whole
 * segments, so the need for other room depends on how the uploads share theirs:
 * about one segment if they came one after the other, and nearly the size of
 * all uploads that came at once. Copying those into segments of their own first
 * reduces that to about one segment for each of them.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_SPOOL_REWRITE_H
#define GODWIT_EDGE_SPOOL_REWRITE_H

#include <stddef.h>
#include <stdint.h>

struct err;
struct spool;
struct spool_upload;

/* Returns the most bytes by which the writing gets ahead of the room that is
 * freed, if @uploads are rewritten in this order. */
uint64_t spool_rewrite_lead(const struct spool *s,
                            const struct spool_upload *const *uploads,
                            size_t count);
/* Releases the parts before number @end. The upload can no longer be finished.
 */
void spool_rewrite_release(struct spool *s, struct spool_upload *u,
                           uint32_t end);

/* Returns the sequence of the segment with the first part that is not released,
 * or UINT64_MAX if there is none. */
uint64_t spool_rewrite_age(const struct spool *s, const struct spool_upload *u);
/* Appends the next parts of @from to @to, and releases them, until a segment is
 * full. It fails as spool_part_begin and spool_part_read do. Each part is then
 * still in one of the two. */
int spool_rewrite_copy(struct spool *s, struct spool_upload *from,
                       struct spool_upload *to, uint8_t class_id,
                       struct err *err);

#endif
