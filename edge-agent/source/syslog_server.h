/* syslog_server.h: receives syslog messages and adds them to a set of lines.
 *
 * A message becomes a JSON object with "facility", "severity", and those of
 * "timestamp", "host", "app", "procid", "msgid", "data" and "message" that it
 * has. While the spool is full, TCP senders wait; datagrams are dropped and
 * counted, because a program must not hang on its log. So are those that the
 * kernel drops in a burst, which it tells since Linux 4.12.
 *
 * Source: RFC 5424, RFC 3164, RFC 5426 (UDP), RFC 6587 (TCP).
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_SYSLOG_SERVER_H
#define GODWIT_EDGE_SYSLOG_SERVER_H

#include <stdbool.h>

struct err;
struct lines;
struct loop;
struct outages;
struct syslog_server;

#define SYSLOG_CONNECTIONS_MAX 64 /* each may hold 32 KiB of memory */

/* Listens at @address: "udp://ADDR:PORT", "tcp://ADDR:PORT", or the absolute
 * path of a datagram socket. Other addresses than loopback need @remote. @lines
 * must outlive the server. ERR_BAD_INPUT, or the system's error. If the
 * folder @data knows that the address has worked, the server keeps trying. */
int syslog_server_new(struct loop *loop, struct lines *lines, const char *data,
                      const char *address, bool remote,
                      struct syslog_server **out, struct err *err);
/* These three are like their namesakes in line_stream.h. */
void syslog_server_flush(struct syslog_server *s);
bool syslog_server_is_behind(struct syslog_server *s);
bool syslog_server_drain(struct syslog_server *s);
/* Call after draining. Closes everything. Accepts NULL. */
void syslog_server_free(struct syslog_server *s);
/* Adds the server if no new sender can reach it. */
void syslog_server_outages(const struct syslog_server *s, struct outages *out);

#endif
