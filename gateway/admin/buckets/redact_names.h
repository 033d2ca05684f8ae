/* redact_names.h: validates the names that a new policy is to redact.
 *
 * A mistyped name leaves in the data what it is meant to remove. Stored
 * policies are not validated, and keep their meaning. In both functions,
 * @redact is that member of a device's or a bucket's policy, or NULL.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_GATEWAY_REDACT_NAMES_H
#define GODWIT_GATEWAY_REDACT_NAMES_H

struct buf;
struct err;
struct json_node;
struct store_policy;

/* Returns ERR_BAD_INPUT, with the right spelling, if a name is written as a
 * list, a pattern or a path of another language. */
[[nodiscard]] int redact_names_validate(const struct json_node *redact,
                                        struct err *err);
/* Does the same for the policy of a bucket. */
[[nodiscard]] int redact_names_validate_bucket(const struct store_policy *p,
                                               struct err *err);
/* Appends a line for each name that may be a slip, but that members do have,
 * such as "First Name" and "km/h". */
void redact_names_warn(struct buf *lines, const struct json_node *redact);

#endif
