/* Carries questions around a cut link, so that no server takes its own view for
 * the state of another.
 *
 * Each reply to a ping lists the servers that its sender has just heard, and so
 * offers to relay to them. A request of service 5 with the bit CLUSTER_RELAYED
 * in its type is for another server:
 *
 *   TOPIC, SURVEY or ROLL_CALL: u32 server, u32 milliseconds to wait for it,
 *      then the request; reply: that of the server, or ERR_UNAVAILABLE at once
 *      if it is not heard here either
 *
 * None of the three depends on the connection that it arrives by.
 */
#include "base/clock.h"
#include "base/wire.h"
#include "cluster/cluster_internal.h"

/* An offer rests on two pongs of at most this age. So the offers for a dead
 * server have ended before it counts as silent, which takes five seconds. */
#define OFFER_MS 2000
#define WITNESS_MS 2000 /* as long as a ping may take */

/* ---- offers ---- */

static bool has_just_answered(const struct peer *p)
{
    uint64_t heard_ms = atomic_load(&p->heard_ms);

    return !p->removed && heard_ms > 0 && clock_mono_ms() < heard_ms + OFFER_MS;
}

void cluster_put_offers(struct cluster *c, struct buf *pong)
{
    struct buf servers = {0};

    pthread_mutex_lock(&c->mutex);
    for (const struct peer *p = c->peers; p != NULL; p = p->next) {
        if (has_just_answered(p)) {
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

uint32_t cluster_find_offer(const struct cluster *c, uint32_t server)
{
    for (const struct peer *p = c->peers; p != NULL; p = p->next) {
        if (has_just_answered(p) && offers(p, server)) {
            return p->id;
        }
    }
    return 0;
}

uint32_t cluster_relay_of(struct cluster *c, uint32_t server)
{
    uint32_t relay;

    if (cluster_hears(c, server) || cluster_awaits(c, server)) {
        return 0;
    }
    pthread_mutex_lock(&c->mutex);
    relay = cluster_find_offer(c, server);
    pthread_mutex_unlock(&c->mutex);
    return relay;
}

bool cluster_reaches(struct cluster *c, uint32_t server)
{
    return cluster_relay_of(c, server) != 0 || cluster_hears(c, server);
}

/* ---- asking ---- */

static void readdress(struct net_call *call, uint32_t server, struct buf *head)
{
    put_u32(head, server);
    put_u32(head, (uint32_t)call->timeout_ms);
    buf_append(head, call->head, call->head_len);
    call->type |= CLUSTER_RELAYED;
    call->head = head->data;
    call->head_len = head->len;
}

void cluster_call(struct cluster *c, uint32_t server, struct net_call *call,
                  struct buf *head)
{
    uint32_t relay = cluster_relay_of(c, server);

    if (relay == 0) {
        net_call(c->net, server, call);
        return;
    }
    readdress(call, server, head);
    net_call(c->net, relay, call);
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

static bool may_be_relayed(uint8_t type)
{
    return type == CLUSTER_TOPIC || type == CLUSTER_SURVEY ||
           type == CLUSTER_ROLL_CALL;
}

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
    if (!wire_ok(&in) || call.timeout_ms == 0 || !may_be_relayed(call.type) ||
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
