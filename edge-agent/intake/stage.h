/* stage.h: bytes that wait in the spool until they become part of an object.
 *
 * The parts of a multipart upload arrive in any order, but an envelope is
 * sealed from its first byte to its last. So each part is encrypted with a key
 * of its own, which only this process knows, and is read back when the upload
 * is complete. After a restart staged bytes are unreadable, and their room is
 * free.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_STAGE_H
#define GODWIT_EDGE_STAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;
struct err;
struct intake;
struct intake_what;
struct spool_upload;
struct stage;

/* Other objects are shed for it only if @may_shed. ERR_BUSY: too many large
 * objects are arriving, or today's flash budget is used up. */
int stage_open(struct intake *in, uint8_t class_id, bool may_shed,
               struct stage **out, struct err *err);
/* The same for a part of a kept object, which waits in the ring. The upload has
 * @staged bytes already, and the part announces @size, or 0. ERR_LIMIT. */
int stage_open_kept(struct intake *in, const struct intake_what *what,
                    uint64_t staged, uint64_t size, struct stage **out,
                    struct err *err);
/* Both fail as spool_part_begin does; only free the stage then. */
int stage_write(struct stage *s, const void *p, size_t len, struct err *err);
int stage_end(struct stage *s, struct err *err);
/* After stage_end: appends run @number, from 0, of at most 64 KiB. *@more is
 * false with the last one. */
int stage_read(struct stage *s, uint32_t number, struct buf *out, bool *more,
               struct err *err);
/* Frees the room of the runs before @number, unless they are in the ring. */
void stage_release(struct stage *s, uint32_t number);
/* Gives the uploads that hold its runs, in order. False if the ring has them.
 */
bool stage_uploads(const struct stage *s, const struct spool_upload *out[2]);
/* Copies about a segment's worth of runs, so that they share it with no other
 * stage (spool_rewrite.h). Nothing is shed for that, and the stage stays usable
 * after an error. Call it only if stage_age is below UINT64_MAX, and before any
 * release. */
int stage_sort(struct stage *s, struct err *err);
/* Returns spool_rewrite_age of the runs that are not sorted. */
uint64_t stage_age(const struct stage *s);
void stage_free(struct stage *s); /* accepts NULL */

#endif
