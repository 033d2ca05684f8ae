/* event_process.h: runs a sender program, and hands it batches of events.
 *
 * events/protocol.h describes the exchange. The program is godwit-send-SCHEME,
 * in the folder of the server's own program, in ../lib/godwit from there, or in
 * /usr/lib/godwit. Of the server's environment it gets only SSL_CERT_FILE, and
 * of its open files only standard error.
 *
 * Threads: a process belongs to one thread at a time. The kernel kills it when
 * the thread that started it ends.
 */
#ifndef GODWIT_STORE_EVENT_PROCESS_H
#define GODWIT_STORE_EVENT_PROCESS_H

#include <stdbool.h>
#include <stddef.h>

#include "events/broker_url.h"

struct err;
struct event_process;
struct protocol_batch;
struct store;

/* Returns ERR_NOT_FOUND, with advice, if this server lacks the program. */
int event_process_check(enum broker_kind kind, struct err *err);

/* Starts the sender for a target's @url and @secret (event_password.h). Every
 * wait for it ends early when @stops(@arg) returns true. */
int event_process_start(struct store *store, const char *url,
                        const char *secret, bool (*stops)(void *arg), void *arg,
                        struct event_process **out, struct err *err);

/* Sends @batch, and sets *@confirmed to how many messages, from the start of
 * the batch, the broker has confirmed, even on failure. After a failure, such
 * as a crash or a hang, the process can only be ended. */
int event_process_send(struct event_process *p,
                       const struct protocol_batch *batch, size_t *confirmed,
                       struct err *err);

/* Ends the process, killing it if necessary, and frees @p, which may be NULL.
 */
void event_process_end(struct event_process *p);

#endif
