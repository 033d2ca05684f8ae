/* narrow.h: finds the access that two values of a setting both allow.
 *
 * @then is the backup's stored value and @now the later one. An empty value is
 * a missing setting. Each function writes to the empty @out: the bytes of @then
 * if nothing was taken away, and nothing if the setting must go.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_NARROW_H
#define GODWIT_META_NARROW_H

#include "meta/command/command.h"

struct buf;
struct json_tree;

#define NARROW_ACL_ATTRIBUTE "godwit-acl"

typedef void narrow_f(struct command_bytes then, struct command_bytes now,
                      struct buf *out);

/* Keeps the Denies of both bucket policies, and what their Allows are known to
 * share. If that is too long for a policy, it keeps @then. */
narrow_f narrow_policy;
narrow_f narrow_public_access;
narrow_f narrow_bucket_acl;
/* Of a version's attributes, this changes only the ACL. */
narrow_f narrow_object_acl;

/* Returns true if the policies @a together are known to allow no more than the
 * policies @b, whatever other policies apply. Both are JSON arrays. */
bool narrow_is_within(const struct buf *a, const struct buf *b);
/* Returns true if the policies @others are known to have all the Allows of
 * @policy. */
bool narrow_allows_no_more(const char *policy, const struct buf *others);
/* Like narrow_policy, for two arrays of identity policies. */
void narrow_identity_policies(const struct buf *a, const struct buf *b,
                              struct buf *out);
/* Returns NULL if the value is missing, or is not JSON. */
struct json_tree *narrow_parse(struct command_bytes text);

#endif
