/* Names of other servers' addresses, looked up where nothing waits for it but
 * the calls to that server. */
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/sockets/dual_stack.h"
#include "net/net_internal.h"

#define LOOKUPS_MAX 1024
#define AGAIN_MS 1000 /* after one that failed */

int net_names_find(const char *address, int flags, struct addrinfo **found)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = flags};
    const char *colon = strrchr(address, ':');
    bool brackets = address[0] == '[' && colon[-1] == ']';
    char *name = mem_strndup(address + brackets,
                             (size_t)(colon - address) - 2 * brackets);
    bool any = (flags & AI_PASSIVE) && dual_stack_is(address);
    int rc =
        getaddrinfo(any ? dual_stack_host() : name, colon + 1, &hints, found);

    free(name);
    return rc;
}

static int append_numeric(struct buf *list, const struct addrinfo *a)
{
    char host[NI_MAXHOST], port[NI_MAXSERV];
    int rc = getnameinfo(a->ai_addr, a->ai_addrlen, host, sizeof host, port,
                         sizeof port, NI_NUMERICHOST | NI_NUMERICSERV);

    if (rc == 0) {
        buf_printf(list, a->ai_family == AF_INET6 ? "%s[%s]:%s" : "%s%s:%s",
                   list->len > 0 ? " " : "", host, port);
    }
    return rc;
}

static int resolve(const char *address, int flags, char **numeric,
                   struct err *err)
{
    struct addrinfo *found = NULL;
    struct buf list = {0};
    size_t len;
    int rc;

    if (strchr(address, ':') == NULL) {
        return err_set(err, ERR_BAD_INPUT, "%s is not ADDR:PORT", address);
    }
    rc = net_names_find(address, AI_NUMERICSERV | flags, &found);
    for (const struct addrinfo *a = found; rc == 0 && a != NULL;
         a = a->ai_next) {
        rc = append_numeric(&list, a);
    }
    if (found != NULL) {
        freeaddrinfo(found);
    }
    if (rc != 0) {
        buf_free(&list);
        return err_set(err, ERR_UNAVAILABLE, "%s: %s", address,
                       gai_strerror(rc));
    }
    *numeric = (char *)buf_take(&list, &len);
    return 0;
}

int net_names_resolve(const char *address, char **numeric, struct err *err)
{
    return resolve(address, 0, numeric, err);
}

static void lookup_free(struct lookup *l)
{
    free(l->address);
    free(l);
}

static void look_up(struct work *w)
{
    struct lookup *l = LIST_OF(w, struct lookup, work);
    struct net *n = l->net;
    struct peer *p = l->peer;
    struct err err = {{0}};
    char *numeric = NULL;
    int rc = n->resolve(l->address, &numeric, &err);

    pthread_mutex_lock(&n->mutex);
    CHECK(p->lookup == l);
    p->lookup = NULL;
    if (strcmp(p->address, l->address) != 0) {
        free(numeric); /* the peer has another address now */
    } else if (rc == 0) {
        net_names_forget(p);
        p->numeric = numeric;
        p->failed_ms = 0;
    } else {
        p->failed_ms = clock_mono_ms();
        p->backoff_ms = AGAIN_MS;
        p->why = err;
    }
    pthread_mutex_unlock(&n->mutex);
    lookup_free(l);
}

bool net_names_known(struct net *n, struct peer *p, struct err *err)
{
    struct lookup *l;

    if (p->numeric != NULL ||
        resolve(p->address, AI_NUMERICHOST, &p->numeric, NULL) == 0) {
        return true;
    }
    err_set(err, 0, "the DNS lookup of %s has not finished", p->address);
    if (p->lookup != NULL) {
        return false;
    }
    if (n->names == NULL) {
        n->names = workers_new("net-names", 1, LOOKUPS_MAX);
    }
    l = mem_alloc(sizeof *l);
    l->work.fn = look_up;
    l->net = n;
    l->peer = p;
    l->address = mem_strdup(p->address);
    if (workers_run(n->names, &l->work)) {
        p->lookup = l;
    } else {
        lookup_free(l);
    }
    return false;
}

void net_names_forget(struct peer *p)
{
    free(p->numeric);
    p->numeric = NULL;
}

void net_names_close(struct net *n)
{
    workers_free(n->names);
    n->names = NULL;
}
