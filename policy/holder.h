/* holder.h: what it means that a group is disabled.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_POLICY_HOLDER_H
#define GODWIT_POLICY_HOLDER_H

#include <stdbool.h>

struct iam_record;

/* The text of IAM_DISABLED if an import has disabled the user or group. */
#define HOLDER_BY_IMPORT "import"

/* Returns true if the members of @group may do nothing, as those of a disabled
 * group in MinIO. That does not hold if an import has disabled the group,
 * because MinIO may merely have removed it. An import itself disables the users
 * that MinIO shuts out. */
bool holder_shuts_out(const struct iam_record *group);

#endif
