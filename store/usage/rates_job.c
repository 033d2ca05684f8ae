#include "store/usage/rates_job.h"

#include <stdlib.h>

#include "base/buf.h"
#include "base/clock.h"
#include "cluster/cluster.h"
#include "meta/tables/registry/meta_cluster.h"
#include "meta/tables/usage/meta_usage.h"
#include "meta/tables/users/meta_user.h"
#include "net/net.h"
#include "store/jobs/jobs.h"
#include "store/limits/rates.h"
#include "store/store.h"

#define DEMAND 1 /* the only message of NET_RATES */

struct sharing {
    struct store *store;
    struct job *job;
    uint64_t revision; /* of the catalogue, when the limits were read */
    uint32_t others[META_SERVERS_MAX];
    size_t other_count;
    uint64_t tick_ms; /* when the period ends */
};

static void on_demand(void *arg, struct net_request *r)
{
    struct store *store = arg;

    if (r->type == DEMAND) {
        rates_hear(store->rates, r->server, r->head, r->head_len,
                   clock_mono_us());
    }
    net_reply(cluster_net(store->cluster), r,
              r->type == DEMAND ? 0 : ERR_UNSUPPORTED, NULL, NULL, 0, NULL, 0,
              NULL, NULL);
}

void rates_listen(struct store *store)
{
    net_serve(cluster_net(store->cluster), NET_RATES, on_demand, store);
}

/* A server without the role gateway also answers the requests that it gets. */
static void find_others(struct sharing *s)
{
    struct meta_registry registry = {0};

    if (s->store->cluster != NULL &&
        meta_registry_local(s->store->meta, &registry, NULL) == 0) {
        s->other_count = 0;
        for (size_t i = 0; i < registry.server_count; i++) {
            const struct meta_server *other = &registry.servers[i];
            if (other->state != META_SERVER_REMOVED &&
                other->id != cluster_server(s->store->cluster) &&
                s->other_count < META_SERVERS_MAX) {
                s->others[s->other_count++] = other->id;
            }
        }
    }
    meta_registry_free(&registry);
}

/* Reads the limits if they, or the number of servers, may have changed. */
static void follow_limits(struct sharing *s)
{
    uint64_t revision = meta_access_revision(s->store->meta);
    size_t before = s->other_count, count = 0;
    struct meta_limit *limits = NULL;

    if (revision != s->revision || rates_any(s->store->rates)) {
        find_others(s);
    }
    if ((revision != s->revision || s->other_count != before) &&
        meta_limits(s->store->meta, true, &limits, &count, NULL) == 0) {
        rates_set(s->store->rates, limits, count, s->other_count + 1,
                  clock_mono_us());
        s->revision = revision;
        free(limits);
    }
}

static uint64_t sharing_round(void *state)
{
    struct sharing *s = state;
    struct buf message = {0};
    uint64_t now_ms = clock_mono_ms();

    follow_limits(s);
    if (now_ms < s->tick_ms) { /* it was woken for a new limit */
        return s->tick_ms - now_ms;
    }
    s->tick_ms = now_ms + RATES_TICK_MS;
    if (rates_any(s->store->rates)) {
        rates_tick(s->store->rates, clock_mono_us(), &message);
        for (size_t i = 0; i < s->other_count; i++) {
            net_send(cluster_net(s->store->cluster), s->others[i], NET_RATES,
                     DEMAND, message.data, message.len, NULL, 0);
        }
    }
    buf_free(&message);
    return RATES_TICK_MS;
}

static void sharing_begin(void *state)
{
    struct sharing *s = state;

    s->revision = UINT64_MAX;
    follow_limits(s); /* before the first request */
}

const struct job_kind rates_job = {
    JOB_NAME("rates"),
    .purpose = "divides rate limits among the servers",
    .place = JOB_EVERY_SERVER,
    .always = true,
    JOB_STATE(struct sharing),
    .begin = sharing_begin,
    .round = sharing_round,
};
