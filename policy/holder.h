/* holder.h: tells a change of a holder of policies that only grants from one
 * that may revoke.
 *
 * A holder is a row of the catalogue: an account, user, role, group or managed
 * policy. Its text is a record (iam_record.h), or, for an account and a group
 * of accounts, a plain policy or nothing. In doubt, a change counts as a
 * revocation.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_POLICY_HOLDER_H
#define GODWIT_POLICY_HOLDER_H

#include <stdbool.h>

struct iam_record;

/* The text of IAM_DISABLED if an import has disabled the user or group. */
#define HOLDER_BY_IMPORT "import"

/* Both texts belong to the state that has the row. @name is NULL if there is no
 * such row. */
struct holder {
    const char *name, *text;
};

/* The managed policies of a store at one time. */
struct holder_state {
    /* Finds the policy in the row @name. With @any_case, it ignores the case of
     * the name's letters. */
    struct holder (*find)(const void *arg, const char *name, bool any_case);
    const void *arg;
};

/* Returns true if the members of @group may do nothing, as those of a disabled
 * group in MinIO. That does not hold if an import has disabled the group,
 * because MinIO may merely have removed it. An import itself disables the users
 * that MinIO shuts out. */
bool holder_shuts_out(const struct iam_record *group);

/* Returns true if the policies of @h may deny a request that another holder's
 * policies allow. */
bool holder_may_deny(struct holder h, const struct holder_state *state);

/* Returns true if @later differs from @earlier only in its policies, and allows
 * all that @earlier did. The attached policies are holders of their own, so
 * their edits do not count here. Set @is_unrestricted if no policy limits
 * @later. */
bool holder_only_grows(struct holder earlier, const struct holder_state *then,
                       struct holder later, const struct holder_state *now,
                       bool is_unrestricted);

#endif
