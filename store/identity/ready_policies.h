/* ready_policies.h: the built-in policies, which are used by name.
 *
 * They have the same names as in MinIO. Unlike in MinIO, "readonly" also allows
 * listing.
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
/* The same, but it first tries @name as the name of one of AWS's policies. */
const char *ready_policies_built_in(const char *name);

#endif
