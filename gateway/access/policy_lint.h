/* policy_lint.h: finds what in an access policy cannot work as it is written.
 * Threads: any.
 */
#ifndef GODWIT_GATEWAY_POLICY_LINT_H
#define GODWIT_GATEWAY_POLICY_LINT_H

#include <stddef.h>

struct err;
struct json_node;
struct request;

enum policy_lint {
    LINT_IDLE,      /* an action, key or ARN that never occurs here */
    LINT_IDLE_DENY, /* the same in a Deny */
};

/* @text names the statement and what was found, without control characters. */
typedef void policy_lint_fn(void *arg, enum policy_lint kind, const char *text);

/* Calls @fn for each finding in the document. One that is not JSON has none. */
void policy_lint(const void *p, size_t len, policy_lint_fn *fn, void *arg);

/* Adds the header x-godwit-warning, with the first idle thing, to the reply. */
void policy_lint_reply(struct request *r, const void *p, size_t len);

/* Looks for misspelt names in a new @policy that was written for MinIO. Under
 * the name minio it returns ERR_BAD_INPUT for one. Otherwise it warns in the
 * log, because mc shows no header. */
int policy_lint_for_minio(const struct request *r,
                          const struct json_node *policy, struct err *err);

#endif
