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
/* The same for an object with the "summary" and the "details" of what the store
 * survives, which servers up to release 0.5.0 do not word. Returns NULL if the
 * server does not even send the numbers. */
const struct json_node *status_survival(const struct json_node *status,
                                        struct answer *translated);

#endif
