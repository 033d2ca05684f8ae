/* Carries questions around a cut link, so that no server takes its own view for
 * the state of another.
 *
 * Each reply to a ping lists the servers that its sender has just heard, and so
 * offers to relay to them. A request of service 5 with the bit CLUSTER_RELAYED
 * in its type is for another server:
 *
 *   u32 server, u32 milliseconds to wait for it, then the request; reply: that
 *      of the server, or ERR_UNAVAILABLE at once if it is not heard here either
 *
 * net/reach.h decides which way a request takes, and may_relay says which
 * requests may take a relay.
 */
#include <stdlib.h>

#include "base/array.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/wire.h"
#include "cluster/cluster_internal.h"
#include "meta/meta.h"

/* An offer rests on two pongs of at most this age. So the offers for a dead
 * server have ended before it counts as silent, which takes five seconds. */
#define OFFER_MS 2000
#define WITNESS_MS 2000 /* as long as a ping may take */

/* The requests that a server relays. These are never relayed:
 *   - a ping, which measures the link, and ADDRESSES, which searches for one;
 *   - RENEW and ROOT_LOST, whose answers depend on who asks;
 *   - ROOT_KEYS, because a relay need not be trusted with the root key.
 * The roll call of cluster/voters.c stays direct too, because Raft is. */
static const bool may_relay[CLUSTER_RELAYED] = {
    [CLUSTER_TOPIC] = true,     [CLUSTER_SURVEY] = true,
    [CLUSTER_ROLL_CALL] = true, [CLUSTER_REPLAN] = true,
    [CLUSTER_FLIGHT] = true,    [CLUSTER_ISSUE] = true,
    [CLUSTER_ARRIVALS] = true,  [CLUSTER_CA] = true,
    [CLUSTER_OWED] = true,      [CLUSTER_CATCH_UP] = true,
};

/* ---- offers ---- */

/* Reads the time of the last answer only once, because an answer can arrive at
 * any moment. */
static struct reach_link link_to(const struct peer *p)
{
    return (struct reach_link){.answered_ms = atomic_load(&p->heard_ms)};
}

void cluster_put_offers(struct cluster *c, struct buf *pong)
{
    struct buf servers = {0};

    pthread_mutex_lock(&c->mutex);
    for (const struct peer *p = c->peers; p != NULL; p = p->next) {
        if (!p->removed &&
            reach_is_direct(link_to(p), clock_mono_ms(), OFFER_MS)) {
            put_u32(&servers, p->id);
        }
    }
    pthread_mutex_unlock(&c->mutex);
    put_u32(pong, (uint32_t)servers.len);
    buf_append(pong, servers.data, servers.len);
    buf_free(&servers);
}

void cluster_take_offers(struct peer *p, struct wire_reader *pong)
{
    uint32_t len = get_u32(pong);
    const uint8_t *servers = get_bytes(pong, len);

    buf_clear(&p->offers);
    if (wire_ok(pong)) {
        buf_append(&p->offers, servers, len);
    }
}

static bool offers(const struct peer *p, uint32_t server)
{
    struct wire_reader in;

    wire_init(&in, p->offers.data, p->offers.len);
    while (wire_ok(&in) && in.left > 0) {
        if (get_u32(&in) == server) {
            return true;
        }
    }
    return false;
}

/* ---- the way to a server ---- */

bool cluster_peer_is_heard(const struct peer *p, uint64_t now)
{
    return reach_is_direct(link_to(p), now, CLUSTER_HEARD_MS);
}

struct reach cluster_reach_of(const struct cluster *c, const struct peer *p)
{
    struct reach_facts facts = {.now_ms = clock_mono_ms(),
                                .link = link_to(p),
                                .patience_ms = CLUSTER_HEARD_MS,
                                .relay_patience_ms = OFFER_MS};
    const bool is_new = facts.link.answered_ms == 0 &&
                        facts.now_ms < p->met_ms + CLUSTER_HEARD_MS;
    struct reach_relay *relays = NULL;
    struct reach reach;

    /* This is the usual case, and it needs no look at all the offers. */
    if (reach_is_direct(facts.link, facts.now_ms, facts.patience_ms)) {
        return (struct reach){.answer = REACH_DIRECT};
    }
    for (const struct peer *other = c->peers; other != NULL;
         other = other->next) {
        if (!other->removed && offers(other, p->id)) {
            relays = array_grow(relays, facts.relay_count, sizeof *relays);
            relays[facts.relay_count++] =
                (struct reach_relay){other->id, link_to(other), REACH_OFFERS};
        }
    }
    facts.relays = relays;
    facts.is_early = is_new || cluster_is_starting(c);
    reach = reach_decide(&facts);
    free(relays);
    return reach;
}

static struct reach find_way(struct cluster *c, uint32_t server)
{
    struct reach reach = {.answer = REACH_AWAITED}; /* if it was not met yet */

    if (server == c->identity.server) {
        return (struct reach){.answer = REACH_DIRECT};
    }
    pthread_mutex_lock(&c->mutex);
    for (const struct peer *p = c->peers; p != NULL; p = p->next) {
        if (p->id == server) {
            reach = cluster_reach_of(c, p);
        }
    }
    pthread_mutex_unlock(&c->mutex);
    return reach;
}

bool cluster_hears(struct cluster *c, uint32_t server)
{
    return find_way(c, server).answer == REACH_DIRECT;
}

bool cluster_awaits(struct cluster *c, uint32_t server)
{
    return find_way(c, server).answer == REACH_AWAITED;
}

bool cluster_reaches(struct cluster *c, uint32_t server)
{
    const enum reach_answer answer = find_way(c, server).answer;

    return answer == REACH_DIRECT || answer == REACH_RELAYED;
}

uint32_t cluster_relay_of(struct cluster *c, uint32_t server)
{
    const struct reach reach = find_way(c, server);

    return reach.answer == REACH_RELAYED ? reach.relay : 0;
}

/* ---- asking ---- */

static bool can_relay(uint8_t type)
{
    CHECK(type < CLUSTER_RELAYED);
    return may_relay[type];
}

bool cluster_can_ask(struct cluster *c, uint32_t server, uint8_t type)
{
    return can_relay(type) ? cluster_reaches(c, server)
                           : cluster_hears(c, server);
}

static void readdress(struct net_call *call, uint32_t server, struct buf *head)
{
    put_u32(head, server);
    put_u32(head, (uint32_t)call->timeout_ms);
    buf_append(head, call->head, call->head_len);
    call->type |= CLUSTER_RELAYED;
    call->head = head->data;
    call->head_len = head->len;
}

/* Returns the server to which @call must be sent. */
static uint32_t address(struct cluster *c, uint32_t server,
                        struct net_call *call, struct buf *head)
{
    const uint32_t relay = cluster_relay_of(c, server);

    CHECK(call->service == NET_CLUSTER);
    if (relay == 0 || !can_relay(call->type)) {
        return server;
    }
    readdress(call, server, head);
    return relay;
}

void cluster_call(struct cluster *c, uint32_t server, struct net_call *call,
                  struct buf *head)
{
    net_call(c->net, address(c, server, call, head), call);
}

int cluster_call_wait(struct cluster *c, uint32_t server, struct net_call *call)
{
    struct buf head = {0};
    int rc = net_call_wait(c->net, address(c, server, call, &head), call);

    buf_free(&head);
    return rc;
}

/* A server that is catching up runs too, and a busy relay leaves a doubt. */
static bool answers_through(struct cluster *c, uint32_t relay, uint32_t server)
{
    struct net_call call = {.service = NET_CLUSTER,
                            .type = CLUSTER_ROLL_CALL,
                            .timeout_ms = WITNESS_MS};
    struct buf head = {0};
    int rc;

    readdress(&call, server, &head);
    rc = net_call_wait(c->net, relay, &call);
    buf_free(&call.reply_head);
    buf_free(&call.reply_body);
    buf_free(&head);
    return rc == 0 || rc == ERR_PRECONDITION || rc == ERR_BUSY;
}

/* Offers may be late, so all servers are asked. */
uint32_t cluster_witness_of(struct cluster *c, uint32_t server)
{
    for (const struct peer *p = cluster_first_peer(c); p != NULL; p = p->next) {
        if (p->id != server && cluster_hears(c, p->id) &&
            answers_through(c, p->id, server)) {
            return p->id;
        }
    }
    return 0;
}

/* ---- relaying ---- */

int cluster_answer_relayed(struct cluster *c, struct net_request *r,
                           struct buf *answer, struct err *err)
{
    struct net_call call = {.service = NET_CLUSTER,
                            .type = (uint8_t)(r->type & ~CLUSTER_RELAYED)};
    struct wire_reader in;
    uint32_t server;
    int rc;

    wire_init(&in, r->head, r->head_len);
    server = get_u32(&in);
    call.timeout_ms = get_u32(&in);
    if (!wire_ok(&in) || call.timeout_ms == 0 || !may_relay[call.type] ||
        server == c->identity.server) {
        return err_set(err, ERR_BAD_INPUT, "this request cannot be relayed");
    }
    if (!cluster_hears(c, server)) {
        return err_set(err, ERR_UNAVAILABLE,
                       "it is unreachable from server %u too",
                       c->identity.server);
    }
    call.head = in.p;
    call.head_len = in.left;
    rc = net_call_wait(c->net, server, &call);
    if (rc == 0) { /* A reply has either a head or a body. */
        buf_append(answer, call.reply_head.data, call.reply_head.len);
        buf_append(answer, call.reply_body.data, call.reply_body.len);
    } else {
        err_set(err, rc, "%s", call.err.text);
    }
    buf_free(&call.reply_head);
    buf_free(&call.reply_body);
    return rc;
}
