/* Finds servers whose addresses have changed.
 *
 * A server's pings say where it is, which is enough while it knows where the
 * others are. If they have moved too, it asks whom it can reach: the servers
 * that it hears, and those at the addresses of --join and --peer. An answer is
 * only a hint, because each connection proves its server by a certificate.
 *
 * Its request belongs to service 5:
 *
 *   31 ADDRESSES; reply: for the server itself and each one that it hears, u32
 *      id and text address
 */
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/wire.h"
#include "cluster/cluster_internal.h"
#include "crypto/tls/tls.h"
#include "meta/meta.h"

#define ASK_MS 2000
/* The pauses between two searches. With a leader, a silent server is most
 * likely just down. */
#define PAUSE_LEADERLESS_MS 1000
#define PAUSE_LED_MS 5000

void cluster_answer_addresses(struct cluster *c, struct net_request *r)
{
    struct buf list = {0};

    put_u32(&list, c->identity.server);
    put_text(&list, cluster_address(c));
    for (const struct peer *p = cluster_first_peer(c); p != NULL; p = p->next) {
        char *address = net_peer_address(c->net, p->id);
        if (address != NULL && cluster_hears(c, p->id)) {
            put_u32(&list, p->id);
            put_text(&list, address);
        }
        free(address);
    }
    net_reply(c->net, r, 0, NULL, list.data, list.len, NULL, 0, NULL, NULL);
    buf_free(&list);
}

/* Frees the reply of @call, which is empty if that has failed. */
static void take_addresses(struct cluster *c, struct net_call *call)
{
    struct wire_reader in;

    wire_init(&in, call->reply_head.data, call->reply_head.len);
    while (wire_ok(&in) && in.left > 0) {
        uint32_t server = get_u32(&in);
        char *address = get_text(&in, META_ADDRESS_MAX);
        if (address != NULL && server != 0 && !cluster_hears(c, server)) {
            net_peer(c->net, server, address);
        }
        free(address);
    }
    buf_free(&call->reply_head);
    buf_free(&call->reply_body);
}

/* Runs on a worker, because an address may be slow to resolve or to refuse. */
static void search(struct work *w)
{
    static const struct net_call question = {.service = NET_CLUSTER,
                                             .type = CLUSTER_ADDRESSES,
                                             .timeout_ms = ASK_MS};
    struct cluster *c = LIST_OF(w, struct cluster, search.work);
    struct address_search *s = &c->search;

    if (s->informant != 0) {
        struct net_call call = question;
        net_call_wait(c->net, s->informant, &call);
        take_addresses(c, &call);
    }
    if (s->tls != NULL) {
        struct net_call call = question;
        cluster_call_outside(s->tls, s->hints[s->turn % s->hint_count], &call);
        take_addresses(c, &call);
    }
    s->turn++;
    atomic_store(&s->running, false);
}

/* Returns true if a server is not heard. Those that are take turns as the
 * *@informant, which is 0 if there is none. */
static bool misses_a_server(struct cluster *c, uint32_t *informant)
{
    uint32_t heard[META_MEMBERS_MAX];
    size_t count = 0;
    bool misses = false;

    for (const struct peer *p = c->peers; p != NULL; p = p->next) {
        if (p->removed) {
            continue;
        }
        if (!cluster_hears(c, p->id)) {
            misses = true;
        } else if (count < META_MEMBERS_MAX) {
            heard[count++] = p->id;
        }
    }
    *informant = count > 0 ? heard[c->search.turn % count] : 0;
    return misses;
}

void cluster_search_addresses(struct cluster *c, bool has_leader)
{
    struct address_search *s = &c->search;
    uint64_t pause_ms = has_leader ? PAUSE_LED_MS : PAUSE_LEADERLESS_MS;
    uint64_t now = clock_mono_ms();

    if (now < s->last_ms + pause_ms || atomic_load(&s->running)) {
        return;
    }
    s->last_ms = now;
    if (!misses_a_server(c, &s->informant) || cluster_removed(c)) {
        return;
    }
    if (s->hint_count == 0 || identity_tls(&c->identity, &s->tls, NULL) != 0) {
        s->tls = NULL;
    }
    s->work.fn = search;
    atomic_store(&s->running, true);
    if (!workers_run(c->workers, &s->work)) {
        tls_context_free(s->tls);
        atomic_store(&s->running, false);
    }
}

char *cluster_address_to_register(const struct cluster *c,
                                  const struct meta_registry *r)
{
    const char *address = cluster_address(c);
    const char *port = strrchr(address, ':') + 1;

    for (size_t i = 0; i < r->server_count; i++) {
        const struct meta_server *s = &r->servers[i];
        if (s->id != c->identity.server && s->state != META_SERVER_REMOVED &&
            strcmp(s->address, address) == 0) {
            return mem_printf("%.*s0%s", (int)(port - address), address, port);
        }
    }
    return mem_strdup(address);
}
