/* http_internal.h: what the files of serve/ ask of each other.
 *
 * Threads: the loop's.
 */
#ifndef GODWIT_GATEWAY_HTTP_INTERNAL_H
#define GODWIT_GATEWAY_HTTP_INTERNAL_H

#include "gateway/http/http_loop.h"
#include "gateway/serve/http.h"

/* ---- http.c: what libmicrohttpd calls; the first argument is the loop ---- */

void *http_on_uri(void *cls, const char *uri, struct MHD_Connection *c);
enum MHD_Result http_on_request(void *cls, struct MHD_Connection *connection,
                                const char *url, const char *method,
                                const char *version, const char *data,
                                size_t *len, void **con_cls);
void http_on_completed(void *cls, struct MHD_Connection *c, void **con_cls,
                       enum MHD_RequestTerminationCode code);

void http_register_metrics(void);
/* Runs the operation of @r. Call it on a worker. */
void http_handle_in_worker(struct request *r);
/* A request line whose headers never came, or could not be parsed, is not told
 * as completed: it goes with its connection, or with the next request. */
void http_forget_request(struct http_connection *conn);

/* ---- http_arrival.c ---- */

/* Takes a connection that the gate has let in, and finds it a loop. */
void http_arrive(struct http_loop *l, const struct accepted *c);
/* Tells the gate that a connection of @l has ended. */
void http_leave(struct http_loop *l, const struct sockaddr *peer);
/* Begins a few handshakes on a loop for devices. If more wait, it lowers the
 * loop's *@timeout_ms. */
void http_admit_devices(struct http_loop *l, int *timeout_ms);
/* Closes the connections that have waited too long for their handshake. */
void http_expire_arrivals(struct http_loop *l);
/* At a stop, leaves no connection waiting. */
void http_end_arrivals(struct http_loop *l);

/* ---- http_connection.c ---- */

/* Logs that a connection was refused, at most once a minute. */
void http_log_refusal(struct http *h, const char *why);
/* Somebody connects. */
void http_on_accepted(struct acceptor *a, const struct accepted *c, bool full);
/* libmicrohttpd has a connection, or gives it up. */
void http_on_connection(void *cls, struct MHD_Connection *c,
                        void **socket_context,
                        enum MHD_ConnectionNotificationCode code);
/* Returns the gnutls_session_t of @conn, or NULL for plain HTTP. */
void *http_session(const struct http_connection *conn);
/* Returns a version such as "1.3", or NULL if the connection has no TLS. */
const char *http_tls_version(const struct http_connection *conn);
/* Ends connections that are over their deadlines. */
void http_on_tick(struct loop_timer *t);

/* ---- http_current.c ---- */

/* Call it if the copy is not current. Returns true if @r now waits;
 * libmicrohttpd then presents its headers again. Without @needs_leader, the
 * wait is brief. A wait that fails or is pointless sets r->doubt. */
bool http_await_current(struct request *r, bool needs_leader);

/* ---- http_devices.c ---- */

void http_devices_register_metrics(void);
/* Finds memory for @r if it is a batch. Returns false if an error reply was
 * made. */
bool http_admit_batch(struct request *r);
/* Gives @h its listeners, once it has its gate and the devices' workers. */
void http_open_listeners(struct http *h);
/* Hands a device's request, whose body has come, to a worker. */
void http_start_for_device(struct request *r);

/* ---- http_release.c ---- */

[[nodiscard]] bool http_caller_is_too_old(const struct request *r);
/* Returns false, after an error reply, if that is so. */
[[nodiscard]] bool http_validate_release(struct request *r);

/* ---- http_health.c ---- */

/* Call these once the operation is known, at each tick, and after the reply. */
void http_health_note_start(struct request *r);
void http_health_note_tick(struct request *r, uint64_t now_us);
void http_health_note_end(const struct request *r, uint64_t now_us);

/* ---- http_wire.c ---- */

/* Makes GnuTLS read and write through the batches of @conn. */
void http_wire_begin(struct http_connection *conn);
/* Frees what is left in them. */
void http_wire_end(struct http_connection *conn);
/* Resumes @conn if it is suspended in its handshake. */
void http_wire_wake(struct http_connection *conn);
/* Write the last answer of a connection past MHD, and that no more comes. MHD
 * is to close it: when the client sends more, or has closed it. */
void http_say_last(struct http_connection *conn, const void *p, size_t len);

/* ---- http_handshake.c ---- */

/* For MHD_OPTION_HTTPS_PRIORITIES. */
const char *http_handshake_priorities(void);
/* Call it after http_wire_begin. */
void http_handshake_begin(struct http_connection *conn);

/* ---- forwarded.c ---- */

/* If the request comes from a proxy of --trusted-proxy, replaces its address
 * and scheme by those of the proxy's client. Returns false if an error reply
 * was made. */
bool http_judge_forwarded(struct request *r);

/* ---- http_judge.c ---- */

/* Reads what the headers tell without the catalogue. Returns false if an error
 * reply was made. */
bool http_read_headers(struct request *r);
/* Calls http_await_current, unless the copy is current or nobody's rights
 * matter for @r. */
bool http_await_rights(struct request *r);
/* Judges the rest: target, signature, operation and rights. Returns false if an
 * error reply was made. */
bool http_judge_headers(struct request *r);
/* A client can hold a body back. So when that has come, this judges the request
 * by the present credentials and policies, and returns as the above. */
bool http_judge_again(struct request *r);
/* The same for a request that has passed a barrier, if that has changed any
 * rights. */
bool http_judge_after_barrier(struct request *r);

#endif
