/* kept_locks.h: adds to a bucket's next policy the locks that it would end.
 *
 * A declarative file is applied again and again, and knows nothing of a hold
 * that somebody has added since.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_POLICY_KEPT_LOCKS_H
#define GODWIT_POLICY_KEPT_LOCKS_H

#include <stdbool.h>

struct buf;
struct json_node;

/* Appends the policy @next to @out, with a rule for each hold or minimum of the
 * policy @present that it lacks. Appends a line about each to @lines. Such a
 * rule keeps its name if that is free. If @next is NULL, there are only those
 * rules.
 *
 * @next is appended as it is if either is no valid policy. A rule of @next that
 * weakens its namesake in compliance mode is a mistake, and is left to be
 * refused. */
void kept_locks_add(const char *present, const struct json_node *next,
                    struct buf *out, struct buf *lines);
/* The same for the policy @next of a file, except that a rule of it may lower
 * the governance minimum of its namesake. Returns true if one does. The
 * existing versions must then be given that retention before @out is stored. */
bool kept_locks_add_declared(const char *present, const struct json_node *next,
                             struct buf *out, struct buf *lines);
/* Like kept_locks_add, for a policy that a restore brings back. Every lock is
 * added, including a compliance minimum that has been raised since. */
void kept_locks_add_to_older(const char *present, const struct json_node *older,
                             struct buf *out, struct buf *lines);

#endif
