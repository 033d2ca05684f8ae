/* The other servers: where they are, and when to try them again. All lanes
 * share this, under net->mutex. */
#include <stdlib.h>
#include <string.h>

#include "base/backoff.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "net/net_internal.h"

#define BACKOFF_MIN_MS 50
#define BACKOFF_MAX_MS 1000

/* Something that every lane has to do about a peer. */
struct errand {
    struct loop_call call;
    struct lane *lane;
    struct peer *peer;
    uint32_t generation; /* of the peer when it was posted */
    bool forbidden;
    uint64_t key_generation;
};

/* The caller holds the mutex, so no later call overtakes the errand. */
static void post_errands(struct net *n, struct peer *p,
                         void (*fn)(struct loop_call *call))
{
    for (unsigned i = 0; i < n->lane_count; i++) {
        struct errand *e = mem_alloc(sizeof *e);
        e->call.fn = fn;
        e->lane = &n->lanes[i];
        e->peer = p;
        e->generation = p->generation;
        e->forbidden = p->forbidden;
        e->key_generation = p->key_generation;
        if (!lane_post(e->lane, &e->call)) {
            free(e);
        }
    }
}

/* ---- the list ---- */

static struct peer *find_locked(struct net *n, uint32_t id)
{
    LIST_EACH (node, &n->peers) {
        struct peer *p = LIST_OF(node, struct peer, node);
        if (p->id == id) {
            return p;
        }
    }
    return NULL;
}

static struct peer *add_locked(struct net *n, uint32_t id, const char *address)
{
    struct peer *p = mem_alloc(sizeof *p);

    p->id = id;
    p->address = mem_strdup(address);
    list_push(&n->peers, &p->node);
    return p;
}

struct peer *peer_find(struct net *n, uint32_t id)
{
    struct peer *p;

    pthread_mutex_lock(&n->mutex);
    p = find_locked(n, id);
    pthread_mutex_unlock(&n->mutex);
    return p;
}

struct peer *peer_at(struct net *n, const char *address, char *numeric)
{
    struct peer *p;

    pthread_mutex_lock(&n->mutex);
    p = add_locked(n, 0, address);
    p->numeric = numeric;
    pthread_mutex_unlock(&n->mutex);
    return p;
}

bool peer_is_forbidden(struct net *n, uint32_t server)
{
    const struct peer *p;
    bool forbidden;

    pthread_mutex_lock(&n->mutex);
    p = find_locked(n, server);
    forbidden = p != NULL && p->forbidden;
    pthread_mutex_unlock(&n->mutex);
    return forbidden;
}

bool peer_key_is_void(struct net *n, uint32_t server, uint64_t generation)
{
    const struct peer *p;
    bool is;

    pthread_mutex_lock(&n->mutex);
    p = find_locked(n, server);
    is = p != NULL && generation < p->key_generation;
    pthread_mutex_unlock(&n->mutex);
    return is;
}

void peer_free_all(struct net *n)
{
    for (struct list_node *node; (node = list_pop(&n->peers)) != NULL;) {
        struct peer *p = LIST_OF(node, struct peer, node);
        free(p->address);
        free(p->numeric);
        free(p->preferred);
        free(p);
    }
}

/* ---- a new address, and removal ---- */

static bool must_end(const struct link *l, const struct errand *e)
{
    if (l->server == e->peer->id && l->key_generation < e->key_generation) {
        return true;
    }
    if (l->peer == e->peer) {
        return l->dial.generation < e->generation;
    }
    return e->forbidden && l->server == e->peer->id;
}

static void on_end_links(struct loop_call *call)
{
    struct errand *e = LIST_OF(call, struct errand, call);
    struct list_node *links = &e->lane->links;
    struct err why;

    err_set(&why, 0, "%s",
            e->forbidden ? "the server was removed from the cluster"
                         : "the server's address or key has changed");
    for (struct list_node *node = links->next; node != links;) {
        struct link *l = LIST_OF(node, struct link, node);
        node = node->next;
        if (must_end(l, e)) {
            link_finish(l, 0, &why);
            node = links->next;
        }
    }
    free(e);
}

static void end_links_locked(struct net *n, struct peer *p)
{
    p->generation++;
    p->failed_ms = 0;
    p->backoff_ms = 0;
    post_errands(n, p, on_end_links);
}

void net_peer(struct net *n, uint32_t server, const char *address)
{
    struct peer *p;

    pthread_mutex_lock(&n->mutex);
    p = find_locked(n, server);
    if (p == NULL) {
        p = add_locked(n, server, address);
    } else if (strcmp(p->address, address) != 0) {
        free(p->address);
        p->address = mem_strdup(address);
        net_names_forget(p);
        end_links_locked(n, p);
    }
    net_names_known(n, p, NULL); /* so that it is when it is called */
    pthread_mutex_unlock(&n->mutex);
}

char *net_peer_address(struct net *n, uint32_t server)
{
    const struct peer *p;
    char *address;

    pthread_mutex_lock(&n->mutex);
    p = find_locked(n, server);
    address = p != NULL ? mem_strdup(p->address) : NULL;
    pthread_mutex_unlock(&n->mutex);
    return address;
}

void net_forbid(struct net *n, uint32_t server)
{
    struct peer *p;

    pthread_mutex_lock(&n->mutex);
    p = find_locked(n, server);
    p = p != NULL ? p : add_locked(n, server, "");
    p->forbidden = true;
    end_links_locked(n, p);
    pthread_mutex_unlock(&n->mutex);
}

void net_void_keys(struct net *n, uint32_t server, uint64_t generation)
{
    struct peer *p;

    pthread_mutex_lock(&n->mutex);
    p = find_locked(n, server);
    p = p != NULL ? p : add_locked(n, server, "");
    if (generation > p->key_generation) {
        p->key_generation = generation;
        post_errands(n, p, on_end_links);
    }
    pthread_mutex_unlock(&n->mutex);
}

/* ---- connecting ---- */

static int may_dial_locked(struct net *n, struct peer *p, struct dial *out,
                           struct err *err)
{
    if (p->forbidden) {
        return err_set(err, ERR_DENIED,
                       "server %u was removed from the cluster", p->id);
    }
    if (p->failed_ms != 0 && clock_mono_ms() - p->failed_ms < p->backoff_ms) {
        *err = p->why; /* a moment ago */
        return ERR_UNAVAILABLE;
    }
    if (p->failed_ms != 0) { /* perhaps its name stands for another one now */
        net_names_forget(p);
    }
    if (!net_names_known(n, p, err)) {
        return ERR_UNAVAILABLE;
    }
    dial_init(out, p);
    return 0;
}

/* An attempt has brought no answer. The next one comes after a pause, and looks
 * the name up again. */
static void back_off_locked(struct peer *p, const struct err *why)
{
    p->why = *why;
    p->failed_ms = clock_mono_ms();
    p->backoff_ms =
        backoff_next_ms(p->backoff_ms, BACKOFF_MIN_MS, BACKOFF_MAX_MS);
}

static int open_link(struct net *n, struct peer *p, unsigned slot,
                     struct err *err)
{
    struct dial dial;
    uint32_t generation;
    int rc;

    pthread_mutex_lock(&n->mutex);
    generation = p->generation;
    rc = may_dial_locked(n, p, &dial, err);
    pthread_mutex_unlock(&n->mutex);
    if (rc != 0) {
        return rc;
    }
    p->links[slot] = link_connect(n, p, slot, &dial, err);
    if (p->links[slot] != NULL) {
        return 0;
    }
    pthread_mutex_lock(&n->mutex);
    if (generation == p->generation) {
        back_off_locked(p, err);
    }
    pthread_mutex_unlock(&n->mutex);
    return ERR_UNAVAILABLE;
}

int peer_link(struct net *n, struct peer *p, unsigned slot, struct link **out,
              struct err *err)
{
    int rc = p->links[slot] == NULL ? open_link(n, p, slot, err) : 0;

    if (rc != 0) {
        return rc;
    }
    *out = p->links[slot];
    (*out)->spare = false;
    return 0;
}

static void on_open_links(struct loop_call *call)
{
    struct errand *e = LIST_OF(call, struct errand, call);
    struct net *n = e->lane->net;

    for (unsigned slot = 0; slot < SLOT_BULK + n->lane_count - 1; slot++) {
        struct link *l;
        struct err err;
        if (lane_of_slot(n, slot) == e->lane && e->peer->links[slot] == NULL &&
            peer_link(n, e->peer, slot, &l, &err) == 0) {
            l->spare = true;
        }
    }
    free(e);
}

static void prefer_locked(struct peer *p, const char *numeric)
{
    free(p->preferred);
    p->preferred = mem_strdup(numeric);
}

/* With all links open, no call has to wait for a handshake, and a server whose
 * certificate runs out keeps every service until it has a new one. */
void peer_answered(const struct link *l)
{
    struct peer *p = l->peer;

    pthread_mutex_lock(&l->net->mutex);
    if (p->id != 0 && !l->spare && l->dial.generation == p->generation) {
        p->failed_ms = 0;
        p->backoff_ms = 0;
        prefer_locked(p, dial_current(&l->dial));
        post_errands(l->net, p, on_open_links);
    }
    pthread_mutex_unlock(&l->net->mutex);
}

/* A peer that has answered on the link is tried again at once. One that only
 * let us connect is not, and its next address comes first then, because
 * something else may listen at this one. */
void peer_failed(const struct link *l, const struct err *why)
{
    struct peer *p = l->peer;

    pthread_mutex_lock(&l->net->mutex);
    if (l->dial.generation == p->generation && l->used) {
        p->failed_ms = 0;
        p->backoff_ms = 0;
    } else if (l->dial.generation == p->generation) {
        back_off_locked(p, why);
        if (l->dial.failed < l->dial.count) {
            prefer_locked(p, dial_following(&l->dial));
        }
    }
    pthread_mutex_unlock(&l->net->mutex);
}

void peer_reached_us(struct net *n, uint32_t server)
{
    struct peer *p;

    pthread_mutex_lock(&n->mutex);
    p = find_locked(n, server);
    if (p != NULL) {
        p->failed_ms = 0;
        p->backoff_ms = 0;
    }
    pthread_mutex_unlock(&n->mutex);
}
