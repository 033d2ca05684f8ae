/* The addresses of a peer's name, tried one after the other.
 *
 * A name often has an address at which nobody listens, such as an IPv6 address
 * beside the IPv4 one of --cluster 0.0.0.0. A list of addresses is a text in
 * which each is "ADDR:PORT" in numbers, with one space between them.
 */
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "net/net_internal.h"

void dial_init(struct dial *d, const struct peer *p)
{
    *d = (struct dial){.address = mem_strdup(p->address),
                       .generation = p->generation};
    for (const char *at = p->numeric; *at != '\0' && d->count < DIAL_MAX;) {
        size_t len = strcspn(at, " ");
        char *numeric = mem_strndup(at, len);
        if (p->preferred != NULL && strcmp(numeric, p->preferred) == 0) {
            d->first = d->count;
        }
        d->numeric[d->count++] = numeric;
        at += len + (at[len] == ' ');
    }
    CHECK(d->count > 0);
}

void dial_free(struct dial *d)
{
    free(d->address);
    for (size_t i = 0; i < d->count; i++) {
        free(d->numeric[i]);
    }
    buf_free(&d->reasons);
}

const char *dial_current(const struct dial *d)
{
    return d->numeric[(d->first + d->failed) % d->count];
}

const char *dial_following(const struct dial *d)
{
    return d->numeric[(d->first + d->failed + 1) % d->count];
}

void dial_failed(struct dial *d, const char *why)
{
    CHECK(d->failed < d->count);
    if (d->count > 1) {
        buf_printf(&d->reasons, "%s%s: ", d->failed > 0 ? "; " : "",
                   dial_current(d));
    }
    buf_printf(&d->reasons, "%s", why);
    d->failed++;
}

/* Returns a socket that is connecting, or -1 and the reason. */
static int begin_connecting(const char *numeric, const char **why)
{
    struct addrinfo *to = NULL;
    int rc = net_names_find(numeric, AI_NUMERICHOST | AI_NUMERICSERV, &to);
    int fd, on = 1;

    if (rc != 0) {
        *why = gai_strerror(rc);
        return -1;
    }
    fd = socket(to->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        *why = strerror(errno);
    } else if (connect(fd, to->ai_addr, to->ai_addrlen) != 0 &&
               errno != EINPROGRESS) {
        *why = strerror(errno);
        close(fd);
        fd = -1;
    } else {
        setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    }
    freeaddrinfo(to);
    return fd;
}

int dial_socket(struct dial *d)
{
    while (d->failed < d->count) {
        const char *why = NULL;
        int fd = begin_connecting(dial_current(d), &why);
        if (fd >= 0) {
            return fd;
        }
        dial_failed(d, why);
    }
    return -1;
}
