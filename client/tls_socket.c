#include "client/tls_socket.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "client/http_client.h"
#include "client/http_endpoint.h"
#include "crypto/tls/tls_error.h"

#define RECORD_MAX SSL3_RT_MAX_PLAIN_LENGTH
#define READ_AHEAD ((size_t)128 << 10) /* asked of one recv */
#define HANDSHAKE_S 10                 /* without a byte from the server */

struct tls_dialer {
    SSL_CTX *context;
    struct http_endpoint endpoint;
};

struct tls_socket {
    SSL *ssl;
};

int tls_dialer_new(const struct http_client_options *o, struct tls_dialer **out,
                   struct err *err)
{
    struct http_client *client;
    struct tls_dialer *d;
    int rc = http_client_new(o, &client, err);

    if (rc != 0) {
        return rc;
    }
    d = mem_alloc(sizeof *d);
    CHECK(http_endpoint_parse(o->endpoint, &d->endpoint, NULL) == 0);
    d->context = SSL_CTX_new(TLS_client_method());
    CHECK(d->context != NULL);
    SSL_CTX_set_min_proto_version(d->context, TLS1_2_VERSION);
    SSL_CTX_set_mode(d->context, SSL_MODE_ENABLE_PARTIAL_WRITE |
                                     SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    SSL_CTX_set_read_ahead(d->context, 1);
    SSL_CTX_set_default_read_buffer_len(d->context, READ_AHEAD);
    if (!o->insecure) {
        SSL_CTX_set1_cert_store(d->context, http_client_trust(client));
        SSL_CTX_set_verify(d->context, SSL_VERIFY_PEER, NULL);
    }
    http_client_free(client);
    *out = d;
    return 0;
}

void tls_dialer_free(struct tls_dialer *d)
{
    if (d != NULL) {
        SSL_CTX_free(d->context);
        http_endpoint_free(&d->endpoint);
        free(d);
    }
}

static int refuse(const struct tls_dialer *d, SSL *ssl, struct err *err)
{
    long verdict = SSL_get_verify_result(ssl);
    const char *reason = ERR_reason_error_string(tls_error_take());

    if (verdict != X509_V_OK && SSL_get_verify_mode(ssl) != SSL_VERIFY_NONE) {
        return err_set(
            err, ERR_UNAVAILABLE, "connect %s" HTTP_BAD_CERTIFICATE "%s",
            d->endpoint.authority, X509_verify_cert_error_string(verdict));
    }
    return err_set(err, ERR_UNAVAILABLE, "connect %s: TLS: %s",
                   d->endpoint.authority,
                   reason != NULL ? reason : "the server did not answer");
}

int tls_socket_open(struct tls_dialer *d, int fd, struct tls_socket **out,
                    struct err *err)
{
    const struct timeval limit = {.tv_sec = HANDSHAKE_S};
    char *host = d->endpoint.host;
    SSL *ssl = SSL_new(d->context);

    CHECK(ssl != NULL && SSL_set_fd(ssl, fd) == 1);
    if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), host) != 1) {
        CHECK(SSL_set1_host(ssl, host) == 1);
        SSL_set_tlsext_host_name(ssl, host);
    }
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    ERR_clear_error();
    if (SSL_connect(ssl) != 1) {
        int rc = refuse(d, ssl, err);
        SSL_free(ssl);
        return rc;
    }
    *out = mem_alloc(sizeof **out);
    (*out)->ssl = ssl;
    return 0;
}

void tls_socket_free(struct tls_socket *s)
{
    if (s != NULL) {
        SSL_free(s->ssl);
        free(s);
    }
}

/* Turns what SSL_read or SSL_write returned into what a system call would. */
static ssize_t outcome(const struct tls_socket *s, int n)
{
    int why;

    if (n > 0) {
        return n;
    }
    why = SSL_get_error(s->ssl, n);
    ERR_clear_error();
    errno = why == SSL_ERROR_WANT_READ || why == SSL_ERROR_WANT_WRITE
                ? EAGAIN
                : ECONNRESET;
    return -1;
}

ssize_t tls_socket_send(struct tls_socket *s, const struct iovec parts[2])
{
    char record[RECORD_MAX];
    size_t head = (size_t)smaller_u64(parts[0].iov_len, RECORD_MAX);
    size_t body = (size_t)smaller_u64(parts[1].iov_len, RECORD_MAX - head);
    const void *from = parts[1].iov_base;

    if (head > 0) {
        memcpy(record, parts[0].iov_base, head);
        memcpy(record + head, parts[1].iov_base, body);
        from = record;
    }
    return outcome(s, SSL_write(s->ssl, from, (int)(head + body)));
}

ssize_t tls_socket_receive(struct tls_socket *s, void *out, size_t max)
{
    char unwanted[RECORD_MAX];

    return outcome(s, SSL_read(s->ssl, out != NULL ? out : unwanted,
                               (int)smaller_u64(max, RECORD_MAX)));
}
