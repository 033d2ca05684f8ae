/* acceptor.h: accepts connections, and keeps working when descriptors run out.
 *
 * Without a free descriptor, accept fails while the socket stays ready, so an
 * event loop either spins or stops listening for ever. The acceptor therefore
 * keeps one descriptor in reserve. When all others are in use, it releases that
 * one to accept a connection and close it, so that the client learns at once.
 * If even that fails, it pauses and tries again.
 *
 * Threads: the loop's thread only.
 */
#ifndef GODWIT_BASE_ACCEPTOR_H
#define GODWIT_BASE_ACCEPTOR_H

#include <stdbool.h>
#include <sys/socket.h>

#include "base/loop.h"

#define ACCEPTOR_REST_MS 100

struct accepted {
    int fd; /* non-blocking */
    struct sockaddr_storage peer;
    socklen_t peer_len;
};

struct acceptor {
    /* Takes ownership of @c->fd. If @full is true, descriptors have run out:
     * the callback may only write a short response, and the acceptor closes the
     * connection. */
    void (*fn)(struct acceptor *a, const struct accepted *c, bool full);
    /* private */
    struct loop *loop;
    struct loop_fd fd;
    struct loop_timer rest;
    int reserve;
};

/* Starts accepting from the non-blocking listening socket @fd, and takes
 * ownership of it. */
void acceptor_start(struct acceptor *a, struct loop *loop, int fd,
                    void (*fn)(struct acceptor *a, const struct accepted *c,
                               bool full));
/* Passes on the connections that are waiting, then closes the socket. Does
 * nothing if the acceptor is already stopped. */
void acceptor_stop(struct acceptor *a);

#endif
