/* Connections, from accept to close, and their deadlines.
 *
 * We accept them, so that one place knows the limits, and hand them to
 * libmicrohttpd. It closes a socket as soon as it has sent an answer; where the
 * client may still send, or the socket has not taken all, our copy of the
 * descriptor keeps the connection open and base/sockets/linger.h ends it.
 */
#include <arpa/inet.h>
#include <fcntl.h>
#include <gnutls/gnutls.h>
#include <linux/tcp.h>
#include <microhttpd.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "gateway/access/edge_auth.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/request.h"
#include "gateway/serve/gate.h"
#include "gateway/serve/http_internal.h"
#include "gateway/serve/http_socket.h"

/* Operators get in when S3 has all connections that there may be. */
#define ADMIN_BEYOND 16
#define TELL_EVERY_MS 60000
/* An agent closes its idle connection before this, after 90 s. */
#define DEVICE_IDLE_MS 120000

/* ---- accepting ---- */

void http_log_refusal(struct http *h, const char *why)
{
    unsigned long long now = clock_mono_ms();
    unsigned long long told = atomic_load(&h->told_ms);

    if ((told == 0 || now - told >= TELL_EVERY_MS) &&
        atomic_compare_exchange_strong(&h->told_ms, &told, now)) {
        log_errf(LOG_WARN, "connections refused", "%s (%u are open)", why,
                 gate_count(h->gate));
    }
}

/* An answer to who has no request, and the end. */
static void put_refusal(struct buf *out, const char *status, const char *code,
                        const char *why)
{
    struct buf body = {0};

    buf_printf(&body,
               "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"
               "<Error><Code>%s</Code><Message>%s</Message></Error>",
               code, why);
    buf_printf(out,
               "HTTP/1.1 %s\r\nServer: Godwit\r\nConnection: close\r\n"
               "Content-Type: application/xml\r\nContent-Length: %zu\r\n\r\n%s",
               status, body.len, (const char *)body.data);
    buf_free(&body);
}

void http_on_accepted(struct acceptor *a, const struct accepted *c, bool full)
{
    struct http_loop *l = LIST_OF(a, struct http_loop, acceptor);
    const struct sockaddr *peer = (const struct sockaddr *)&c->peer;
    const char *why;
    struct buf text = {0};

    if (l->over) { /* the server did not start: MHD would never begin it */
        if (!full) {
            close(c->fd);
        }
        return;
    }
    why = full
              ? "the process has reached its limit of open files"
              : gate_enter(l->http->gate, peer, l->is_admin ? ADMIN_BEYOND : 0);
    if (why != NULL) {
        http_log_refusal(l->http, why);
        /* Who speaks TLS can be told nothing before a handshake. */
        if (!gateway_is_https(l->http->gateway)) {
            put_refusal(&text, "503 Service Unavailable", "SlowDown", why);
        }
        if (full) {
            send(c->fd, text.data, text.len, MSG_NOSIGNAL | MSG_DONTWAIT);
        } else {
            linger(&l->lingers, c->fd, text.data, text.len);
        }
        buf_free(&text);
        return;
    }
    http_arrive(l, c);
}

/* ---- life ---- */

void *http_session(const struct http_connection *conn)
{
    const union MHD_ConnectionInfo *info = MHD_get_connection_info(
        conn->connection, MHD_CONNECTION_INFO_GNUTLS_SESSION);

    return info != NULL ? info->tls_session : NULL;
}

const char *http_tls_version(const struct http_connection *conn)
{
    gnutls_session_t session = http_session(conn);
    const char *name =
        session != NULL
            ? gnutls_protocol_get_name(gnutls_protocol_get_version(session))
            : NULL;

    return name != NULL ? name + strlen("TLS") : NULL;
}

static void note_peer(struct http_connection *conn, bool https)
{
    const struct sockaddr *a =
        MHD_get_connection_info(conn->connection,
                                MHD_CONNECTION_INFO_CLIENT_ADDRESS)
            ->client_addr;
    const void *address = NULL;

    if (a->sa_family == AF_INET) {
        const struct sockaddr_in *in = (const void *)a;
        address = &in->sin_addr;
    } else if (a->sa_family == AF_INET6) {
        const struct sockaddr_in6 *in = (const void *)a;
        address = &in->sin6_addr;
    }
    if (address != NULL) {
        inet_ntop(a->sa_family, address, conn->address, sizeof conn->address);
    }
    conn->is_private = https || http_socket_is_loopback(a);
}

static void begin(struct http_loop *l, struct MHD_Connection *c,
                  void **socket_context)
{
    struct http_connection *conn = mem_alloc(sizeof *conn);

    l->taken = true;
    conn->loop = l;
    conn->connection = c;
    conn->fd = MHD_get_connection_info(c, MHD_CONNECTION_INFO_CONNECTION_FD)
                   ->connect_fd;
    conn->since_us = clock_mono_us();
    note_peer(conn, gateway_is_https(l->http->gateway));
    list_push(&l->connections, &conn->node);
    l->unasked++;
    if (http_session(conn) != NULL) {
        http_wire_begin(conn);
        http_handshake_begin(conn);
    }
    *socket_context = conn;
}

/* MHD closes without a word when a request line makes no sense to it, as that
 * of who speaks TLS. */
static bool is_unanswered(const struct http_connection *conn)
{
    struct tcp_info info = {0};
    socklen_t len = sizeof info;

    return !conn->asked && http_session(conn) == NULL &&
           getsockopt(conn->fd, IPPROTO_TCP, TCP_INFO, &info, &len) == 0 &&
           info.tcpi_data_segs_in > 0 && info.tcpi_data_segs_out == 0;
}

/* Does the client perhaps still send, or is there more for it? */
static bool is_to_linger(const struct http_connection *conn)
{
    int waiting = 0;

    return conn->unread || conn->rest.len > 0 || conn->ahead.len > 0 ||
           (ioctl(conn->fd, FIONREAD, &waiting) == 0 && waiting > 0);
}

void http_on_connection(void *cls, struct MHD_Connection *c,
                        void **socket_context,
                        enum MHD_ConnectionNotificationCode code)
{
    struct http_loop *l = cls;
    struct http_connection *conn = *socket_context;
    int copy;

    if (code == MHD_CONNECTION_NOTIFY_STARTED) {
        begin(l, c, socket_context);
        return;
    }
    if (conn->request != NULL) { /* MHD itself refused it */
        conn->unread = true;
        http_forget_request(conn);
    }
    if (!l->over && is_unanswered(conn)) {
        put_refusal(&conn->rest, "400 Bad Request", "BadRequest",
                    "this is not an HTTP request");
    }
    if (!l->over && is_to_linger(conn) &&
        (copy = fcntl(conn->fd, F_DUPFD_CLOEXEC, 0)) >= 0) {
        linger(&l->lingers, copy, conn->rest.data, conn->rest.len);
    }
    http_leave(l, MHD_get_connection_info(c, MHD_CONNECTION_INFO_CLIENT_ADDRESS)
                      ->client_addr);
    list_remove(&conn->node);
    l->unasked -= !conn->asked;
    edge_peer_free(conn->peer);
    http_wire_end(conn);
    free(conn);
    *socket_context = NULL;
}

/* ---- deadlines ---- */

/* Did the client go, while we wait for a request or the rest of one? MHD 0.9.75
 * polls by edges and forgets one when the last bytes and the end come together.
 */
static bool is_gone(const struct http_connection *conn)
{
    char byte;

    return (conn->request == NULL || request_is_read(conn->request)) &&
           conn->ahead.len == 0 &&
           recv(conn->fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) == 0;
}

/* What the client has ever taken of what we sent. An answer that it has not
 * read yet may lie in buffers of the system and of libmicrohttpd for minutes.
 */
static uint64_t taken_bytes(const struct http_connection *conn)
{
    struct tcp_info info = {0};
    socklen_t len = sizeof info;

    return getsockopt(conn->fd, IPPROTO_TCP, TCP_INFO, &info, &len) == 0
               ? info.tcpi_bytes_acked
               : 0;
}

/* Does a body, in or out, fall short of the minimum rate over body_timeout? Of
 * an answer that begins when it is first looked at. */
static bool is_too_slow(const struct http_connection *conn, uint64_t now_us,
                        const struct server_options *o)
{
    struct request *r = conn->request;
    uint64_t window_us = now_us - r->rate_mark_us;
    bool sends = r->at == REQUEST_SENDING;
    bool begins = sends && r->rate_taken == 0;
    uint64_t taken, bytes;

    if (!begins && window_us < o->body_timeout_ms * 1000) {
        return false;
    }
    taken = sends ? taken_bytes(conn) + 1 : 0;
    bytes = sends ? taken - r->rate_taken : r->rate_bytes;
    if (!begins && bytes < o->body_rate_bytes * (window_us / 1000000)) {
        return true;
    }
    r->rate_mark_us = now_us;
    r->rate_bytes = 0;
    r->rate_taken = taken;
    return false;
}

/* A handshake costs a device six times as much traffic as a reading, so it may
 * keep its connection, unless others could need the place. */
static bool may_idle_longer(const struct http_connection *conn,
                            const struct http *h)
{
    return conn->request == NULL && edge_peer_is_device(conn->peer) &&
           !gate_is_crowded(h->gate);
}

/* Headers and idle connections have a deadline, bodies a rate. */
static bool is_overdue(const struct http_connection *conn, uint64_t now_us,
                       const struct http *h)
{
    const struct server_options *o = h->gateway->store->options;
    const struct request *r = conn->request;

    if (r == NULL || r->at == REQUEST_LINE) {
        uint64_t since = r != NULL && r->start_us < conn->since_us
                             ? r->start_us
                             : conn->since_us;
        uint64_t waited_ms = (now_us - since) / 1000;
        return waited_ms > o->header_timeout_ms &&
               (waited_ms > DEVICE_IDLE_MS || !may_idle_longer(conn, h));
    }
    return (request_is_read(r) || r->at == REQUEST_SENDING) &&
           is_too_slow(conn, now_us, o);
}

/* MHD notices, and closes. */
static void cut(struct http_connection *conn)
{
    gnutls_session_t session = http_session(conn);

    if (session != NULL && conn->asked && conn->request == NULL) {
        gnutls_bye(session, GNUTLS_SHUT_WR); /* it ends between answers */
    }
    shutdown(conn->fd, SHUT_RDWR);
}

void http_on_tick(struct loop_timer *t)
{
    struct http_loop *l = LIST_OF(t, struct http_loop, tick);
    uint64_t now = clock_mono_us();

    LIST_EACH_SAFE (node, &l->connections) {
        struct http_connection *conn =
            LIST_OF(node, struct http_connection, node);
        if (conn->request != NULL) {
            http_health_note_tick(conn->request, now);
        }
        if (is_overdue(conn, now, l->http) || is_gone(conn)) {
            cut(conn);
        }
    }
    http_expire_arrivals(l);
    loop_timer_set(l->loop, t, l->tick_ms);
}
