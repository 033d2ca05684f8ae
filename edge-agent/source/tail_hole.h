/* tail_hole.h: passes the NULs that a log has in place of lines.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_TAIL_HOLE_H
#define GODWIT_EDGE_TAIL_HOLE_H

#include <stdbool.h>
#include <stddef.h>

struct log_file;
struct tail_place;
struct tail_trail;

enum progress { READ_MORE, READ_ALL, READ_BLOCKED, READ_LOST, READ_HOLE };

/* Returns how many NULs @p begins with. */
size_t tail_count_nuls(const char *p, size_t len);
/* A writer without O_APPEND leaves a hole when its log is truncated, and a
 * power cut may leave one too. A hole at the end is not passed, because it may
 * be room that the writer has reserved. @bytes has @room. */
enum progress tail_pass_hole(struct tail_place *at, const struct log_file *f,
                             char *bytes, size_t room);
/* Passes what a power cut has left of lost lines at @place. @has_grown says
 * that @f has been written since. */
void tail_pass_torn_bytes(struct tail_place *place, const struct log_file *f,
                          struct tail_trail *trail, bool has_grown);

#endif
