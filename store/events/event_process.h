/* event_process.h: runs a sender, a separate program that delivers events to a
 * message broker, and passes batches of events to it.
 *
 * events/protocol.h describes how the server and the sender communicate. The
 * program is called godwit-send-SCHEME, after the scheme of the broker's URL.
 * The server looks for it in the folder of its own executable, in ../lib/godwit
 * relative to that folder, and in /usr/lib/godwit. The sender inherits only the
 * environment variable SSL_CERT_FILE and the server's standard error.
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

/* Checks that the sender program for brokers of this @kind is installed.
 * Returns ERR_NOT_FOUND, with advice for the operator, if it is not. */
int event_process_check(enum broker_kind kind, struct err *err);

/* Starts the program that sends events to the message broker at @url. @secret
 * is the broker's encrypted password (event_password.h). Whenever a function in
 * this header waits for the program, it gives up as soon as @stops(@arg)
 * returns true. */
int event_process_start(struct store *store, const char *url,
                        const char *secret, bool (*stops)(void *arg), void *arg,
                        struct event_process **out, struct err *err);

/* Sends @batch to the broker. Sets *@confirmed to the number of messages at the
 * start of the batch that the broker has confirmed, even if the call fails.
 * Returns ERR_BAD_INPUT if the broker calls one of the others invalid.
 * After a failure, such as a crash or a hang of the process, the only valid
 * call is event_process_end. */
int event_process_send(struct event_process *p,
                       const struct protocol_batch *batch, size_t *confirmed,
                       struct err *err);

/* Ends the process, killing it if necessary, and frees @p, which may be NULL.
 */
void event_process_end(struct event_process *p);

#endif
