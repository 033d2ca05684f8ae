/* broker.h: what a broker's file gives to the main loop of its sender program.
 *
 * Each program is main.c and one file, such as kafka.c, that defines struct
 * broker and the three functions below. The main loop speaks the protocol
 * (events/protocol.h), tries the hosts, and keeps the order of each key.
 *
 * The functions return by @deadline_ms, a time of clock_mono_ms, wherever their
 * library allows it; otherwise the server kills the process. Their errors
 * should carry the broker's own words. They never retry or reconnect.
 *
 * Threads: the main thread only.
 */
#ifndef GODWIT_EVENTS_SEND_BROKER_H
#define GODWIT_EVENTS_SEND_BROKER_H

#include <netdb.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "events/broker_url.h"
#include "events/protocol.h"

struct broker;
struct err;

struct broker_target {
    struct broker_url url;
    char *password; /* NULL if there is none */
    const char *ca; /* with TLS: the URL's file, or else the system's */
};

/* Connects to @host, verifies its certificate and name if the URL asks for TLS,
 * and logs in. @t stays valid until the process ends. Kafka ignores @host and
 * is called only once, because its library chooses among all hosts. */
int broker_connect(const struct broker_target *t,
                   const struct broker_host *host, uint64_t deadline_ms,
                   struct broker **out, struct err *err);

/* Publishes 1 to PROTOCOL_BATCH_MAX messages, whose keys all differ. Returns 0
 * only if the broker has confirmed every one. Returns ERR_BAD_INPUT only if the
 * broker has said that it does not take the size or content of one of them.
 * After a failure the process exits without another call. */
int broker_publish(struct broker *b, const struct protocol_message *messages,
                   size_t count, uint64_t deadline_ms, struct err *err);

/* Says goodbye to the broker, and frees @b. */
void broker_close(struct broker *b);

/* ---- main.c has these for the brokers ---- */

/* Returns the milliseconds until @deadline_ms, and at least 1, because many
 * libraries take 0 for no limit. */
int broker_left_ms(uint64_t deadline_ms);
/* Returns ERR_TIMEOUT, with the usual words for a broker that is silent. */
int broker_timed_out(struct err *err);
/* Waits for the poll @events on @fd. Returns ERR_TIMEOUT at the deadline. */
int broker_await(int fd, short events, uint64_t deadline_ms, struct err *err);
/* Writes to @out what a library should connect to: the first address of @host
 * that accepts a connection, in numbers. Libraries give up after one address,
 * or wait for a silent one until the deadline. Returns false, with the host's
 * name in @out, if there is nothing to choose. */
bool broker_choose_address(const struct broker_host *host, uint64_t deadline_ms,
                           char out[NI_MAXHOST]);

#endif
