/* http_socket.h: listening sockets and their addresses.
 *
 * Threads: any.
 */
#ifndef GODWIT_GATEWAY_HTTP_SOCKET_H
#define GODWIT_GATEWAY_HTTP_SOCKET_H

#include <stdbool.h>
#include <sys/socket.h>

struct err;

enum http_port {
    HTTP_PORT_ALONE,  /* no other socket may listen on it */
    HTTP_PORT_FIRST,  /* it must be free, but others may join */
    HTTP_PORT_JOINED, /* a first socket has it */
};

/* Opens a socket that does not block. With @dual_stack, an IPv6 socket takes
 * IPv4 too. Returns 0, or -1 with errno set. */
int http_socket_listen(const struct sockaddr_storage *address, socklen_t len,
                       bool dual_stack, enum http_port port, int *out);
/* Takes "127.0.0.1:9000", "[::1]:9000", "host:9000" or "*:9000". */
int http_socket_resolve(const char *listen, struct sockaddr_storage *out,
                        socklen_t *len, struct err *err);
/* Gets the @address of @fd, and returns it as text, which the caller frees. */
char *http_socket_address(int fd, struct sockaddr_storage *address);
bool http_socket_is_loopback(const struct sockaddr *address);

#endif
