/* older_status.h: the findings of a /-/status, whichever release wrote it.
 *
 * Servers up to release 0.4.0 send no findings, and a newer command asks them
 * during an upgrade. This translates the members by which their own command
 * chose its exit code. New kinds of findings do not belong here.
 *
 * Threads: the main thread.
 */
#ifndef GODWIT_CLI_OLDER_STATUS_H
#define GODWIT_CLI_OLDER_STATUS_H

struct answer;
struct json_node;

/* Returns the list of findings. It belongs to @status, or to @translated, which
 * must be zeroed and which the caller frees. */
const struct json_node *status_findings(const struct json_node *status,
                                        struct answer *translated);

#endif
