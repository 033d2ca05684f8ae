/* apply_rule_lock.h: replicates the locks that come from a bucket's policy.
 *
 * A rule locks or releases many versions without changing their rows. The table
 * rule_lock has, for a version of a linked bucket, what the rules added to its
 * own lock when that was last queued. Where they now add something else, the
 * change is stamped and queued as a client's would be. That happens in a scan
 * after each change of the policy (OWED_LOCKS, with its progress in the table
 * rule_scan), before a version is sent (OWED_LOCK), and when it is removed.
 *
 * Only these two commands and those with a lock_setter make rows, so older
 * programs apply all others alike.
 *
 * The other sites of a group have the rule themselves, so they are sent only
 * the end of its locks (link_read_version).
 *
 * Any remote understands such a change. The lock is not written into the
 * versions, because a rule must protect a billion versions at once, and its end
 * must not lift a client's hold.
 *
 * Threads: that of the connection.
 */
#ifndef GODWIT_META_APPLY_RULE_LOCK_H
#define GODWIT_META_APPLY_RULE_LOCK_H

#include "policy/version_lock.h"

struct command_bytes;
struct step;
struct version_row;

/* @v is being removed, and may get other flags. */
int rule_lock_note_removed(struct step *s, uint64_t bucket,
                           const struct command_bytes *key,
                           struct version_row *v);
/* The command has set the hold of @v. Another site may have lifted the hold
 * that it got from a rule here, so that one is to be sent again. The caller
 * writes @v. */
int rule_lock_note_hold(struct step *s, uint64_t bucket, struct version_row *v);
/* Sets *@is if the command's retention is one that a rule here has given to the
 * other site. It must not become that of @v, and so outlast the rule. */
int rule_lock_is_echo(struct step *s, uint64_t bucket,
                      const struct version_row *v, bool *is);
/* Makes the bucket's scan begin again. */
int rule_lock_rescan(struct step *s, uint64_t bucket);

/* These two stamp a change that no client has made, and set flags of @v.
 * @digest is the stamp's low bits. They are in apply_replica.c and
 * apply_retention.c. */
int replica_stamp_hold(struct step *s, uint64_t bucket,
                       const struct command_bytes *key, struct version_row *v,
                       uint16_t digest);
int retention_stamp_bypass(struct step *s, uint64_t bucket,
                           const struct command_bytes *key,
                           struct version_row *v, uint16_t digest);

#endif
