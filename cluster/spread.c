#include "cluster/spread.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/cluster_internal.h"
#include "meta/members/meta_fitness.h"
#include "meta/meta.h"

/* ---- asking ---- */

struct spread {
    void (*done)(void *arg);
    void *arg;
    atomic_uint left; /* calls under way, and one for whoever makes them */
};

struct asked {
    struct net_call call;
    struct buf head; /* of a relayed call */
    struct spread *spread;
};

static void release(struct spread *s)
{
    if (atomic_fetch_sub(&s->left, 1) == 1) {
        s->done(s->arg);
        free(s);
    }
}

static void on_reply(struct net_call *call)
{
    struct asked *a = LIST_OF(call, struct asked, call);

    if (call->status != 0) {
        log_errf(LOG_DEBUG, "a server has not confirmed a change", "%s",
                 call->err.text);
    }
    release(a->spread);
    buf_free(&call->reply_head);
    buf_free(&call->reply_body);
    buf_free(&a->head);
    free(a);
}

static void ask(struct cluster *c, uint32_t server, struct spread *s)
{
    struct asked *a = mem_alloc(sizeof *a);

    a->spread = s;
    a->call = (struct net_call){.service = NET_CLUSTER,
                                .type = CLUSTER_CATCH_UP,
                                .timeout_ms = SPREAD_WAIT_MS,
                                .done = on_reply};
    atomic_fetch_add(&s->left, 1);
    cluster_call(c, server, &a->call, &a->head);
}

void spread_changes(struct cluster *c, void (*done)(void *arg), void *arg)
{
    struct spread *s = mem_alloc(sizeof *s);

    CHECK(c != NULL);
    s->done = done;
    s->arg = arg;
    atomic_store(&s->left, 1);
    for (const struct peer *p = cluster_first_peer(c); p != NULL; p = p->next) {
        if (cluster_can_ask(c, p->id, CLUSTER_CATCH_UP) ||
            cluster_awaits(c, p->id)) {
            ask(c, p->id, s);
        }
    }
    release(s);
}

/* ---- answering ---- */

struct catching_up {
    struct net *net;
    struct net_request *request;
};

static void on_barrier(void *arg, const char *failure)
{
    struct catching_up *u = arg;

    net_reply(u->net, u->request, failure != NULL ? ERR_UNAVAILABLE : 0,
              failure, NULL, 0, NULL, 0, NULL, NULL);
    free(u);
}

/* Such a server judges no request by an old copy, and must not delay every
 * change for as long as its trouble lasts. */
static bool is_cut_off(struct meta *m)
{
    return !raft_fitness_serves(meta_fitness(m)) ||
           meta_is_leaderless(m, META_CURRENT_MS);
}

void cluster_answer_catch_up(struct cluster *c, struct net_request *r)
{
    struct catching_up *u = mem_alloc(sizeof *u);

    *u = (struct catching_up){c->net, r};
    if (is_cut_off(c->meta)) {
        on_barrier(u, "its copy of the catalogue cannot catch up");
        return;
    }
    meta_barrier_then(meta_partition(c->meta, 0), on_barrier, u);
}
