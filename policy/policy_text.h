/* policy_text.h: a bucket's policy as people write it, and as it is stored.
 *
 * A stored policy never changes its meaning (store_policy.h), so the two forms
 * differ where a safe default needs it:
 *
 *     written                     stored
 *     "6min"                      "360s"
 *     a residency without strict  "strict": true, if it has catalogue or keys
 *     "strict": false             a residency without strict
 *
 * All functions append to @out, and keep every other byte. They leave what is
 * invalid as it is, for store_policy_read to refuse.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_POLICY_POLICY_TEXT_H
#define GODWIT_POLICY_POLICY_TEXT_H

#include <stddef.h>

struct buf;

void policy_text_to_stored(const void *written, size_t len, struct buf *out);
/* policy_text_to_stored makes exactly @stored of the result. */
void policy_text_to_written(const void *stored, size_t len, struct buf *out);
/* Like policy_text_to_stored, for a policy that replaces the stored one
 * @present, which may be NULL. A residency that comes back as it is stored
 * keeps its meaning, because a program may have read it to change a rule. */
void policy_text_replace(const void *written, size_t len, const char *present,
                         struct buf *out);

#endif
