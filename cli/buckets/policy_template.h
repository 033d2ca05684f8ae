/* policy_template.h: ready-made rules for a bucket (docs/operate/POLICY.md),
 * which `godwit policy template` prints as a starting point.
 *
 * Threads: any.
 */
#ifndef GODWIT_CLI_POLICY_TEMPLATE_H
#define GODWIT_CLI_POLICY_TEMPLATE_H

struct buf;
struct err;

/* The names of the templates, as a usage line shows them. */
#define POLICY_TEMPLATE_NAMES "records|expiring|personal|encrypted"

/* Appends the policy document that the template @name gives for @bucket.
 * Returns ERR_BAD_INPUT if there is no such template, or if @bucket is not a
 * valid name. */
int policy_template(const char *name, const char *bucket, struct buf *out,
                    struct err *err);

#endif
