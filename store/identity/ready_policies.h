/* ready_policies.h: the built-in policies, which are used by name.
 *
 * They have the same names as in MinIO. A server under the name `minio` also
 * gives them MinIO's meaning, in which "readonly" allows no listing. Only
 * "consoleAdmin" is always the same, because it allows everything in both.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_READY_POLICIES_H
#define GODWIT_STORE_READY_POLICIES_H

#include <stddef.h>

/* Returns the name of the @i-th policy, or NULL past the last. */
const char *ready_policies_name(size_t i);
/* Returns Godwit's document of the policy @name, or NULL if there is none. */
const char *ready_policies_find(const char *name);

/* Returns the policy @name as MinIO writes it, or NULL if there is none or if
 * Godwit's own has the same meaning. */
const char *ready_policies_of_minio(const char *name);
/* Like ready_policies_find, but the second first tries @name as the name of one
 * of AWS's policies. With @as_minio, they prefer the translation of MinIO's
 * policy (minio_policy.h). */
const char *ready_policies_find_as(bool as_minio, const char *name);
const char *ready_policies_built_in_as(bool as_minio, const char *name);

#endif
