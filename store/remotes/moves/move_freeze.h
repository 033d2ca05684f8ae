/* move_freeze.h: recognizes a bucket policy that was changed only to stop
 * writes.
 *
 * Operators freeze the old store before a switch, so that no late write is
 * lost. Such a Deny is not meant for the new store.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_MOVE_FREEZE_H
#define GODWIT_STORE_MOVE_FREEZE_H

#include <stdbool.h>

struct json_node;

/* Returns true if @statement is a Deny that leaves all reads alone. */
bool move_freeze_is_deny_of_writes(const struct json_node *statement);

/* @text is a policy, or NULL for none. */
typedef bool move_freeze_fn(void *arg, const char *text);

/* Returns true if @is_original holds for @policy without some of its statements
 * that only deny writes. The original may have had such statements too. */
bool move_freeze_explains(const char *policy, move_freeze_fn *is_original,
                          void *arg);

#endif
