/* job_request.h: has a job run a round now, on the servers that have the job.
 *
 * A request has a random id, and is repeated until it is done. Each time, all
 * servers are asked (cluster/topics.h). A server takes part if it leads, or if
 * it received the request and runs the job regardless of who leads. It starts a
 * round when it first sees the id, and answers whether that round has ended.
 *
 * A request that one server refuses must start no round on another. So they are
 * first asked only what they would answer.
 *
 * The asker keeps no state. A server that has restarted, or that has become the
 * leader, does not know the id, and so starts a round of its own.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_JOB_REQUEST_H
#define GODWIT_STORE_JOB_REQUEST_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct job_kind;
struct store;
struct topic;

/* Answers the requests of other servers. Its argument is the store. */
extern const struct topic job_request_topic;

/* Makes or repeats the request @id, and blocks for a few seconds at most. Sets
 * *@done to whether all its rounds have ended. The errors are:
 *
 *     ERR_PRECONDITION  the job is paused where it must run, or a leader runs a
 *                       release that cannot be asked
 *     ERR_UNAVAILABLE   a leader has not answered
 */
int job_request_ask(struct store *store, const struct job_kind *kind,
                    uint64_t id, bool *done, struct err *err);

/* Has @server write out its buffered access-log lines and audit entries, and
 * waits for that. Call it before that server is removed, because afterwards it
 * can write nothing. A server that cannot be asked is skipped. Returns
 * ERR_PRECONDITION if it has paused a log, and ERR_UNAVAILABLE if it is still
 * writing after some seconds. */
int job_request_logs(struct store *store, uint32_t server, struct err *err);

#endif
