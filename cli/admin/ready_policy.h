/* ready_policy.h: the policy that a command's --policy names: a file, or one of
 * the ready-made ones.
 *
 * Threads: any.
 */
#ifndef GODWIT_CLI_READY_POLICY_H
#define GODWIT_CLI_READY_POLICY_H

struct buf;
struct cli_options;
struct err;

/* Of the help of each --policy. */
#define READY_POLICY_NAMES \
    "readonly, readwrite, writeonly, diagnostics or consoleAdmin"

/* Appends the text that @name stands for. A file of that name comes first, and
 * it warns about the file's unknown actions. The meaning of a ready-made policy
 * depends on the server of @o. Returns ERR_BAD_INPUT if there is neither. */
[[nodiscard]] int ready_policy_read(const struct cli_options *o,
                                    const char *name, struct buf *out,
                                    struct err *err);

#endif
