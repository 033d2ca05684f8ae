/* ready_policy.h: the policy that a command's --policy names: a file, or one of
 * the ready-made ones.
 *
 * Threads: any.
 */
#ifndef GODWIT_CLI_READY_POLICY_H
#define GODWIT_CLI_READY_POLICY_H

struct buf;
struct err;

/* Of the help of each --policy. */
#define READY_POLICY_NAMES \
    "readonly, readwrite, writeonly, diagnostics or consoleAdmin"

/* Append the text that @name stands for. A file of that name comes first.
 * It warns about the file's unknown actions. ERR_BAD_INPUT: there is neither.
 */
int ready_policy_read(const char *name, struct buf *out, struct err *err);

#endif
