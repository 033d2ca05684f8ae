#include <stdlib.h>
#include <sys/param.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/list.h"
#include "base/threads/latch.h"
#include "node/peers_private.h"
#include "node/shard_wire.h"

static const struct shard_store_stats *stats_of(
    const struct shard_store_stats *all, size_t count, uint16_t drive)
{
    for (size_t i = 0; i < count; i++) {
        if (all[i].drive == drive) {
            return &all[i];
        }
    }
    return NULL;
}

/* Lock held: what a server's answer, or that none came, tells of its drives.
 * What it said before stays known while it does not answer. */
static void apply_stats(struct peers *p, const struct peer_server *v,
                        int status, const char *why,
                        const struct shard_store_stats *all, size_t count)
{
    for (size_t i = 0; i < p->count; i++) {
        struct peer *d = p->list[i];
        const struct shard_store_stats *s = stats_of(all, count, d->drive);
        if (d->store != NULL || atomic_load(&d->server) != v) {
            continue;
        }
        if (status != 0) {
            peers_set_failed(&d->stats, d->drive, why);
            atomic_store(&d->state, PEER_UNREACHABLE);
        } else if (s == NULL) {
            peers_set_failed(&d->stats, d->drive,
                             "its server does not report this drive");
            atomic_store(&d->state, PEER_FAILED);
        } else {
            d->stats = *s;
            atomic_store(&d->state, (int)s->state);
        }
        atomic_store(&d->lost, status != 0);
    }
}

/* Much is on its way to the server and back: the question waits behind it. */
static bool tells_nothing(struct peer_server *v, int status)
{
    return status == ERR_BUSY ||
           (status == ERR_TIMEOUT &&
            clock_mono_ms() - atomic_load(&v->answered_ms) < v->peers->lost_ms);
}

/* ---- relays; lock held ---- */

/* A server that went silent at the same moment as a link has been silent for
 * longer than this when the link is given up. */
static bool is_recent(const struct peers *p, uint64_t then_ms)
{
    return then_ms != 0 && clock_mono_ms() < then_ms + p->lost_ms * 3 / 4;
}

static bool is_reached(const struct peer_server *v)
{
    return !v->is_cut_off &&
           is_recent(v->peers, MAX(v->polled_ms, atomic_load(&v->answered_ms)));
}

static bool can_relay(const struct peer_server *v)
{
    return is_reached(v) ||
           (!v->is_cut_off && is_recent(v->peers, v->heard_ms));
}

/* Gives @v the next server in turn that may be able to relay for it. */
static void change_relay(struct peer_server *v)
{
    struct peers *p = v->peers;
    struct peer_server *old = atomic_load(&v->relay), *next = NULL;
    size_t last = 0;

    while (p->servers[last] != (old != NULL ? old : v)) {
        last++;
    }
    for (size_t i = 1; i <= p->server_count && next == NULL; i++) {
        struct peer_server *other = p->servers[(last + i) % p->server_count];
        next = other != v && can_relay(other) ? other : NULL;
    }
    atomic_store(&v->relay, next);
}

/* ---- polls ---- */

static void on_stats(struct net_call *c);

/* Lock held, let go to ask. Returns false if it cannot ask. */
static bool begin_poll(struct peer_poll *poll)
{
    struct peer_server *v = poll->server, *relay = atomic_load(&v->relay);
    struct peers *p = v->peers;
    struct shard_route route = {.net = atomic_load(&p->net),
                                .server = v->id,
                                .relay = relay != NULL ? relay->id : 0,
                                .is_relayed = poll == &v->relayed,
                                .timeout_ms = p->lost_ms};

    if (route.net == NULL || (route.is_relayed && relay == NULL)) {
        return false;
    }
    if (poll->asking) {
        return true;
    }
    poll->asking = true;
    p->asking++;
    poll->call = (struct net_call){.done = on_stats};
    pthread_mutex_unlock(&p->mutex);
    shard_client_stats(&route, &poll->call, poll->head);
    pthread_mutex_lock(&p->mutex);
    return true;
}

/* Lock held. */
static void give_up(struct peer_server *v)
{
    atomic_store(&v->is_relayed, false);
    apply_stats(v->peers, v, ERR_UNAVAILABLE, v->why_cut.text, NULL, 0);
}

/* Lock held, let go to ask. A server counts as lost only after a relay has
 * failed too, so that no request fails in between. */
static void take_failure(struct peer_poll *poll, const struct err *why)
{
    struct peer_server *v = poll->server;

    if (poll == &v->direct) {
        v->is_cut_off = true;
        v->why_cut = *why;
        if (atomic_load(&v->relay) == NULL) {
            change_relay(v);
        }
        if (!begin_poll(&v->relayed)) {
            give_up(v);
        }
    } else if (v->is_cut_off) {
        give_up(v);
        change_relay(v);
    }
}

/* Lock held. */
static void take_stats(struct peer_poll *poll,
                       const struct shard_store_stats *all, size_t count)
{
    struct peer_server *v = poll->server;

    if (poll == &v->direct) {
        v->is_cut_off = false;
        v->polled_ms = clock_mono_ms();
    }
    atomic_store(&v->is_relayed, v->is_cut_off);
    apply_stats(v->peers, v, 0, "", all, count);
}

static void on_stats(struct net_call *c)
{
    struct peer_poll *poll = LIST_OF(c, struct peer_poll, call);
    struct peer_server *v = poll->server;
    struct peers *p = v->peers;
    struct shard_store_stats *all = NULL;
    size_t count = 0;
    uint8_t knows = c->reply_body.len > 0 ? c->reply_body.data[0] : 0;
    int status = c->status;

    if (status == 0) {
        status = shard_stats_decode(c->reply_head.data, c->reply_head.len, &all,
                                    &count, &c->err);
        v->knows_background = (knows & SHARD_KNOWS_BACKGROUND) != 0;
        v->lacks_examine = (knows & SHARD_KNOWS_EXAMINE) == 0;
    }
    if (status == 0) {
        status = shard_stats_decode_body(c->reply_body.data, c->reply_body.len,
                                         all, count, &c->err);
    }
    buf_free(&c->reply_head);
    buf_free(&c->reply_body);
    pthread_mutex_lock(&p->mutex);
    if (status == 0) {
        take_stats(poll, all, count);
    } else if (!tells_nothing(v, status)) {
        take_failure(poll, &c->err);
    }
    poll->asking = false;
    p->asking--;
    pthread_cond_broadcast(&p->cond);
    pthread_mutex_unlock(&p->mutex);
    free(all);
}

/* Lock held. */
static bool has_drives(struct peers *p, const struct peer_server *v)
{
    for (size_t i = 0; i < p->count; i++) {
        if (atomic_load(&p->list[i]->server) == v) {
            return true;
        }
    }
    return false;
}

/* Lock held, let go to ask. */
static void ask_servers(struct peers *p)
{
    for (size_t i = 0; i < p->server_count && !p->stopping; i++) {
        struct peer_server *v = p->servers[i], *relay = atomic_load(&v->relay);
        if (!has_drives(p, v)) {
            continue;
        }
        if (v->is_relayed) {
            begin_poll(&v->relayed);
        } else if (!v->relayed.asking && (relay == NULL || !can_relay(relay))) {
            change_relay(v);
        }
        begin_poll(&v->direct);
    }
}

static void *refresh_main(void *arg)
{
    struct peers *p = arg;

    pthread_mutex_lock(&p->mutex);
    while (!p->stopping) {
        bool due = false;
        p->changed = false;
        ask_servers(p);
        while (!p->stopping && !p->changed && !due) {
            due = !latch_cond_wait(&p->cond, &p->mutex, p->refresh_ms);
        }
    }
    pthread_mutex_unlock(&p->mutex);
    return NULL;
}

void peers_use_net(struct peers *p, struct net *n,
                   const struct peers_net_options *options)
{
    CHECK(n != NULL);
    CHECK(atomic_load(&p->net) == NULL);
    p->timeout_ms =
        options->timeout_ms != 0 ? options->timeout_ms : PEERS_TIMEOUT_MS;
    p->refresh_ms =
        options->refresh_ms != 0 ? options->refresh_ms : PEERS_REFRESH_MS;
    p->lost_ms = options->lost_ms != 0 ? options->lost_ms : PEERS_LOST_MS;
    pthread_mutex_lock(&p->mutex);
    p->started = true;
    pthread_mutex_unlock(&p->mutex);
    atomic_store(&p->net, n);
    CHECK(pthread_create(&p->thread, NULL, refresh_main, p) == 0);
    pthread_setname_np(p->thread, "peers");
}

bool peers_reaches(struct peers *p, uint32_t server)
{
    const struct peer_server *v;
    bool reaches;

    pthread_mutex_lock(&p->mutex);
    v = peers_find_server(p, server);
    reaches = v != NULL && is_reached(v);
    pthread_mutex_unlock(&p->mutex);
    return reaches;
}

uint32_t peers_relay_of(struct peers *p, uint32_t server)
{
    const struct peer_server *v, *relay = NULL;

    pthread_mutex_lock(&p->mutex);
    v = peers_find_server(p, server);
    if (v != NULL && v->is_relayed && has_drives(p, v)) {
        relay = atomic_load(&v->relay);
    }
    pthread_mutex_unlock(&p->mutex);
    return relay != NULL ? relay->id : 0;
}
