/* policy_diff.h: in what two JSON documents differ, a line for each value.
 *
 *     + rules.scans.retention.hold: true
 *     - rules.records.privacy.key: "clinic"
 *     ~ rules.records.retention.minimum: "7y" -> "10y"
 *
 * Objects in an array are told by their names, so that their order is none.
 * Threads: any; no state.
 */
#ifndef GODWIT_CLI_POLICY_DIFF_H
#define GODWIT_CLI_POLICY_DIFF_H

struct buf;
struct json_node;

/* Appends nothing when both say the same. @old NULL: there was none. */
void policy_diff(const struct json_node *old, const struct json_node *new,
                 struct buf *out);

#endif
