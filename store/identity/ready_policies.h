/* ready_policies.h: the policies that can be named without being written first.
 *
 * They have MinIO's names. Unlike MinIO's, readonly may also list.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_READY_POLICIES_H
#define GODWIT_STORE_READY_POLICIES_H

#include <stddef.h>

/* Returns the name of the @i-th policy, or NULL past the last. */
const char *ready_policies_name(size_t i);
/* Returns the document of the policy @name, or NULL if there is none. */
const char *ready_policies_find(const char *name);

#endif
