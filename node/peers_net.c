#include <stdlib.h>
#include <sys/param.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/list.h"
#include "base/mem.h"
#include "base/threads/latch.h"
#include "net/reach.h"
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
static uint64_t patience_ms(const struct peers *p)
{
    return p->lost_ms * 3 / 4;
}

static struct reach_link link_to(const struct peer_server *v)
{
    return (struct reach_link){
        .answered_ms = MAX(v->polled_ms, atomic_load(&v->answered_ms)),
        .called_ms = v->heard_ms,
        .has_failed = v->is_cut_off};
}

/* Returns what is known about the present relay of @v, between its answers. */
static enum reach_evidence evidence_of(const struct peer_server *v)
{
    if (v->is_relayed) {
        return REACH_WORKS;
    }
    return v->relayed.asking ? REACH_ASKED : REACH_UNTRIED;
}

/* Decides how requests go to @v, given the @evidence about its present relay.
 * The other servers are listed from that relay on, so they are tried in turn.
 */
static enum reach_answer choose_route(struct peer_server *v,
                                      enum reach_evidence evidence)
{
    struct peers *p = v->peers;
    struct peer_server *present = atomic_load(&v->relay);
    struct reach_relay *relays = mem_calloc(p->server_count, sizeof *relays);
    struct reach_facts facts = {.now_ms = clock_mono_ms(),
                                .link = link_to(v),
                                .patience_ms = patience_ms(p),
                                .is_early = !v->is_cut_off,
                                .relays = relays,
                                .relay_patience_ms = patience_ms(p)};
    struct reach reach;
    size_t first = 0;

    while (p->servers[first] != (present != NULL ? present : v)) {
        first++;
    }
    for (size_t i = 0; i < p->server_count; i++) {
        const struct peer_server *other =
            p->servers[(first + i) % p->server_count];
        if (other != v) {
            relays[facts.relay_count++] = (struct reach_relay){
                other->id, link_to(other),
                other == present ? evidence : REACH_UNTRIED};
        }
    }
    reach = reach_decide(&facts);
    free(relays);
    atomic_store(&v->is_relayed, reach.answer == REACH_RELAYED);
    atomic_store(&v->relay,
                 reach.relay != 0 ? peers_find_server(p, reach.relay) : NULL);
    return reach.answer;
}

/* ---- polls ---- */

static void on_stats(struct net_call *c);

/* Lock held, let go to ask. */
static void begin_poll(struct peer_poll *poll)
{
    struct peer_server *v = poll->server, *relay = atomic_load(&v->relay);
    struct peers *p = v->peers;
    struct shard_route route = {.net = atomic_load(&p->net),
                                .server = v->id,
                                .relay = relay != NULL ? relay->id : 0,
                                .is_relayed = poll == &v->relayed,
                                .timeout_ms = p->lost_ms};

    CHECK(!route.is_relayed || relay != NULL);
    if (route.net == NULL || poll->asking) {
        return;
    }
    poll->asking = true;
    poll->round = p->round;
    p->asking++;
    poll->call = (struct net_call){.done = on_stats};
    pthread_mutex_unlock(&p->mutex);
    shard_client_stats(&route, &poll->call, poll->head);
    pthread_mutex_lock(&p->mutex);
}

/* Lock held, let go to ask. A server counts as lost only after a relay has
 * failed too, so that no request fails in between. */
static void take_failure(struct peer_poll *poll, const struct err *why)
{
    struct peer_server *v = poll->server;
    const bool is_direct = poll == &v->direct;

    if (is_direct) {
        v->is_cut_off = true;
        v->why_cut = *why;
    }
    if (choose_route(v, is_direct ? evidence_of(v) : REACH_FAILED) ==
        REACH_SILENT) {
        apply_stats(v->peers, v, ERR_UNAVAILABLE, v->why_cut.text, NULL, 0);
    } else if (is_direct) {
        begin_poll(&v->relayed);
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
    choose_route(v, poll == &v->direct ? evidence_of(v) : REACH_WORKS);
    apply_stats(v->peers, v, 0, "", all, count);
}

static void on_stats(struct net_call *c)
{
    struct peer_poll *poll = LIST_OF(c, struct peer_poll, call);
    struct peer_server *v = poll->server;
    struct peers *p = v->peers;
    struct shard_store_stats *all = NULL;
    size_t count = 0;
    int status = c->status;

    if (status == 0) {
        status = shard_stats_decode(c->reply_head.data, c->reply_head.len, &all,
                                    &count, &c->err);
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
    if (poll == &v->direct) {
        v->polled_round = poll->round;
        /* A poll that was under way has kept the wanted one from beginning. */
        p->changed |= poll->round < p->round;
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
        struct peer_server *v = p->servers[i];
        if (!has_drives(p, v)) {
            continue;
        }
        if (choose_route(v, evidence_of(v)) == REACH_RELAYED) {
            begin_poll(&v->relayed);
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

/* Lock held. Returns true if a server with drives has not been polled to the
 * end in @round or a later one. A relay is tried after the direct way. */
static bool is_poll_pending(struct peers *p, uint64_t round)
{
    for (size_t i = 0; i < p->server_count; i++) {
        const struct peer_server *v = p->servers[i];
        if ((v->polled_round < round || v->relayed.asking) &&
            has_drives(p, v)) {
            return true;
        }
    }
    return false;
}

bool peers_poll_now(struct peers *p)
{
    const uint64_t until_ms = clock_mono_ms() + PEERS_POLL_WAIT_MS;
    uint64_t round, now_ms;
    bool polls = false;

    pthread_mutex_lock(&p->mutex);
    round = ++p->round;
    p->changed = true;
    pthread_cond_broadcast(&p->cond);
    while (p->started && is_poll_pending(p, round)) {
        polls = true;
        now_ms = clock_mono_ms();
        if (now_ms >= until_ms) {
            break;
        }
        latch_cond_wait(&p->cond, &p->mutex, until_ms - now_ms);
    }
    pthread_mutex_unlock(&p->mutex);
    return polls;
}

bool peers_reaches(struct peers *p, uint32_t server)
{
    const struct peer_server *v;
    bool reaches;

    pthread_mutex_lock(&p->mutex);
    v = peers_find_server(p, server);
    reaches = v != NULL &&
              reach_is_direct(link_to(v), clock_mono_ms(), patience_ms(p));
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
