/* What lies between GnuTLS and a connection's socket.
 *
 * GnuTLS makes a system call for each record that it sends, and two for each
 * that it reads. Here records are gathered in batches instead. A connection
 * borrows a batch from its loop only while bytes are in it, so an idle one has
 * none. When all are lent, records go one by one.
 *
 * libmicrohttpd knows nothing of batches. It waits for a socket only after
 * EAGAIN, so nothing stalls as long as two rules hold:
 * 1. A record is held back only if libmicrohttpd already has the bytes of the
 *    next one (http_connection.promised). The last record is not accepted until
 *    the socket has taken all before it.
 * 2. A read gives EAGAIN only when the batch and the socket are both empty.
 */
#include <errno.h>
#include <gnutls/gnutls.h>
#include <microhttpd.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include "base/check.h"
#include "gateway/http/request.h"
#include "gateway/serve/http_internal.h"

/* Eight full records. Larger batches were no faster. */
#define BATCH_BYTES ((size_t)129 << 10)
/* A loop may lend its share of 16 MiB, and a few batches more. */
#define BATCHES_MAX(loops) (128 / (loops) + 4)
#define PARTS_MAX 32 /* of one push: MAX_QUEUE in GnuTLS */

/* ---- batches ---- */

/* Gives the empty @b a batch's memory. Returns false if all are lent. */
static bool borrow(struct http_loop *l, struct buf *b)
{
    if (l->batches_lent >= BATCHES_MAX(l->http->count)) {
        return false;
    }
    l->batches_lent++;
    buf_free(b);
    *b = l->spare_batch;
    l->spare_batch = (struct buf){0};
    buf_reserve(b, BATCH_BYTES);
    return true;
}

static void give_back(struct http_loop *l, struct buf *b)
{
    l->batches_lent--;
    buf_free(&l->spare_batch);
    l->spare_batch = (struct buf){.data = b->data, .cap = b->cap};
    *b = (struct buf){0};
}

/* ---- writing ---- */

/* May what the socket does not take now be kept for linger()? MHD waits for the
 * socket only while it answers; what TLS says after that, such as its end,
 * would be lost. */
static bool may_keep(const struct http_connection *conn)
{
    return conn->request != NULL ? conn->request->at == REQUEST_ENDING
                                 : conn->asked;
}

/* May @len bytes wait for the next record? A record is longer than its share of
 * what was promised, so a doubt ends in sending. */
static bool may_hold(struct http_connection *conn, size_t len)
{
    if (conn->promised <= (conn->head_is_next ? 0 : len) ||
        conn->rest.len + len > BATCH_BYTES) {
        return false;
    }
    if (!conn->rest_is_batch && conn->rest.len == 0) {
        conn->rest_is_batch = borrow(conn->loop, &conn->rest);
    }
    return conn->rest_is_batch;
}

static void keep(struct buf *rest, const struct iovec *parts, int count,
                 size_t skip)
{
    for (int i = 0; i < count; i++) {
        size_t n = skip < parts[i].iov_len ? skip : parts[i].iov_len;
        buf_append(rest, (char *)parts[i].iov_base + n, parts[i].iov_len - n);
        skip -= n;
    }
}

static void drop_sent(struct http_connection *conn, size_t len)
{
    struct buf *rest = &conn->rest;

    rest->len -= len;
    if (rest->len > 0) {
        memmove(rest->data, rest->data + len, rest->len);
    } else if (conn->rest_is_batch) {
        conn->rest_is_batch = false;
        give_back(conn->loop, rest);
    }
}

/* Sends what was kept, and then @parts. Returns how much of @parts the socket
 * took, or -1 if the connection is broken. */
static ssize_t send_all(struct http_connection *conn, const struct iovec *parts,
                        int count)
{
    size_t kept = conn->rest.len;
    struct iovec all[1 + PARTS_MAX] = {{conn->rest.data, kept}};
    struct msghdr m = {.msg_iov = all, .msg_iovlen = 1 + (size_t)count};
    ssize_t n;

    CHECK(count <= PARTS_MAX);
    memcpy(all + 1, parts, (size_t)count * sizeof *parts);
    n = sendmsg(conn->fd, &m, MSG_NOSIGNAL | MSG_DONTWAIT);
    if (n < 0) {
        return errno == EAGAIN ? 0 : -1;
    }
    kept = (size_t)n < kept ? (size_t)n : kept;
    drop_sent(conn, kept);
    return n - (ssize_t)kept;
}

static void count_taken(struct http_connection *conn, size_t len)
{
    if (!conn->head_is_next) {
        conn->promised -= len < conn->promised ? len : conn->promised;
    }
    conn->head_is_next = false;
}

/* As writev, but that it may hold records back, and that a connection that ends
 * takes all. */
static ssize_t push(void *arg, const struct iovec *parts, int count)
{
    struct http_connection *conn = arg;
    size_t len = 0;
    ssize_t taken = 0;
    bool holds;

    for (int i = 0; i < count; i++) {
        len += parts[i].iov_len;
    }
    holds = may_hold(conn, len);
    if (!holds && (taken = send_all(conn, parts, count)) < 0) {
        return -1;
    }
    if ((size_t)taken < len && (holds || may_keep(conn))) {
        keep(&conn->rest, parts, count, (size_t)taken);
        taken = (ssize_t)len;
    }
    count_taken(conn, (size_t)taken);
    errno = EAGAIN;
    return taken > 0 ? taken : -1;
}

void http_say_last(struct http_connection *conn, const void *p, size_t len)
{
    gnutls_session_t session = http_session(conn);
    struct iovec all = {(void *)p, len};
    ssize_t n = 1;

    if (session == NULL) {
        push(conn, &all, 1);
    } else {
        for (size_t at = 0; at < len && n > 0; at += n > 0 ? (size_t)n : 0) {
            n = gnutls_record_send(session, (const char *)p + at, len - at);
        }
        gnutls_bye(session, GNUTLS_SHUT_WR);
    }
    if (conn->rest.len == 0) {
        shutdown(conn->fd, SHUT_WR);
    }
}

/* ---- waiting in a handshake ---- */

void http_wire_wake(struct http_connection *conn)
{
    if (conn->waiting.fn != NULL) {
        loop_remove_fd(conn->loop->loop, &conn->waiting);
        conn->waiting.fn = NULL;
        MHD_resume_connection(conn->connection);
        conn->loop->run_owed = true;
    }
}

static void on_readable(struct loop_fd *f, uint32_t events)
{
    (void)events;
    http_wire_wake(LIST_OF(f, struct http_connection, waiting));
}

/* In a handshake MHD ignores EAGAIN, and would read again and again until the
 * client answers. So the connection is suspended, and our loop waits. */
static void wait_for_client(struct http_connection *conn)
{
    if (conn->waiting.fn == NULL) {
        MHD_suspend_connection(conn->connection);
        conn->waiting = (struct loop_fd){.fd = conn->fd, .fn = on_readable};
        loop_add_fd(conn->loop->loop, &conn->waiting, EPOLLIN);
    }
}

/* ---- reading ---- */

static ssize_t receive(struct http_connection *conn, void *out, size_t max)
{
    ssize_t n = recv(conn->fd, out, max, MSG_DONTWAIT);

    if (n < 0 && errno == EAGAIN && !conn->greeted) {
        wait_for_client(conn);
        errno = EAGAIN;
    }
    return n;
}

/* As recv. */
static ssize_t pull(void *arg, void *out, size_t max)
{
    struct http_connection *conn = arg;
    struct buf *b = &conn->ahead;
    ssize_t n;

    if (b->len == 0) {
        if (!borrow(conn->loop, b)) {
            return receive(conn, out, max);
        }
        n = receive(conn, b->data, BATCH_BYTES);
        if (n <= 0) {
            int why = errno;
            give_back(conn->loop, b);
            errno = why;
            return n;
        }
        b->len = (size_t)n;
        conn->ahead_at = 0;
    }
    max = max < b->len - conn->ahead_at ? max : b->len - conn->ahead_at;
    memcpy(out, b->data + conn->ahead_at, max);
    conn->ahead_at += max;
    if (conn->ahead_at == b->len) {
        give_back(conn->loop, b);
    }
    return (ssize_t)max;
}

/* ---- life ---- */

void http_wire_begin(struct http_connection *conn)
{
    gnutls_session_t session = http_session(conn);

    gnutls_transport_set_ptr(session, conn);
    gnutls_transport_set_vec_push_function(session, push);
    gnutls_transport_set_pull_function(session, pull);
}

void http_wire_end(struct http_connection *conn)
{
    CHECK(conn->waiting.fn == NULL);
    if (conn->ahead.len > 0) {
        give_back(conn->loop, &conn->ahead);
    }
    drop_sent(conn, conn->rest.len);
    buf_free(&conn->rest);
}
