/* tls_socket.h: TLS on a socket that the caller polls, for a load generator.
 *
 * It trusts what http_client.h trusts, and never resumes a session.
 *
 * Threads: any thread may use a dialer, but only one at a time may use a given
 * socket.
 */
#ifndef GODWIT_CLIENT_TLS_SOCKET_H
#define GODWIT_CLIENT_TLS_SOCKET_H

#include <stddef.h>
#include <sys/types.h>
#include <sys/uio.h>

struct err;
struct http_client_options;
struct tls_dialer;
struct tls_socket;

/* Uses the endpoint, ca_file and insecure of @o. The errors are those of
 * http_client_new. */
int tls_dialer_new(const struct http_client_options *o, struct tls_dialer **out,
                   struct err *err);
/* Accepts NULL. */
void tls_dialer_free(struct tls_dialer *d);

/* Makes the handshake on @fd, which is connected and blocks. The caller keeps
 * @fd, and may make it non-blocking afterwards. Returns ERR_UNAVAILABLE, with
 * the reason, if the handshake fails or the certificate is bad. */
int tls_socket_open(struct tls_dialer *d, int fd, struct tls_socket **out,
                    struct err *err);
/* Accepts NULL. */
void tls_socket_free(struct tls_socket *s);

/* Works as writev does for a head and a body. After EAGAIN, the next call must
 * offer the same bytes. */
ssize_t tls_socket_send(struct tls_socket *s, const struct iovec parts[2]);
/* Works as recv does. If @out is NULL, the bytes are thrown away. */
ssize_t tls_socket_receive(struct tls_socket *s, void *out, size_t max);

#endif
