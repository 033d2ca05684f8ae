/* iam_scope.h: what a statement of a policy can apply to, as it is written.
 * These functions serve warnings and comparisons. They decide no request.
 *
 * Threads: any; the functions are pure.
 */
#ifndef GODWIT_POLICY_IAM_SCOPE_H
#define GODWIT_POLICY_IAM_SCOPE_H

#include <stdbool.h>

struct json_node;

/* Returns false if @resource cannot match any ARN that @action is judged by. */
bool iam_scope_can_name(const char *resource, const char *action);
/* Returns true if the Action or NotAction of statement @n covers @action. */
bool iam_scope_has_action(const struct json_node *n, const char *action);

#endif
