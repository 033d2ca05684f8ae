/* meta_clock.h: encodes the command that reports the time.
 *
 * Threads: any. It does not wait.
 */
#ifndef GODWIT_META_META_CLOCK_H
#define GODWIT_META_META_CLOCK_H

#include <stddef.h>

struct buf;
struct command_clock;
struct meta;

/* Writes CLOCK_FOLLOW with @count @votes to the empty @out, with the options
 * that the catalogue needs and that all servers know. */
void meta_clock_follow(struct meta *m, const struct command_clock *votes,
                       size_t count, struct buf *out);

#endif
