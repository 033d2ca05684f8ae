/* The keeper: a thread that keeps true here what the catalogue says of the
 * servers, and, where the catalogue is led, sees to who votes.
 *
 * The keeper may wait for long, such as for a new voter to catch up. So another
 * thread, the pinger, finds out who lives. It waits for nothing.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/monitor/alarm.h"
#include "base/threads/latch.h"
#include "base/wire.h"
#include "cluster/clocks.h"
#include "cluster/cluster_internal.h"
#include "cluster/members.h"
#include "meta/disk/meta_stop.h"
#include "meta/format.h"
#include "meta/members/meta_fitness.h"
#include "meta/meta.h"
#include "meta/tables/registry/command_clock.h"
#include "meta/tables/registry/meta_clock.h"
#include "node/peers.h"

#define ROUND_MS 500
#define FOUNDING_MS 20 /* between looks while there is no cluster yet */
#define PING_TIMEOUT_MS 2000
#define CLOCK_EVERY_MS 15000
#define CLOCK_AGAIN_MS 1000  /* while it is not taken: too few are heard */
#define START_MS 30000       /* a start is over at the latest */
#define SPREAD_AFTER_MS 3000 /* that leads have stayed where they are */

/* A new server normally catches up sooner, and raises no alarm. */
#define FORGOT_ALARM_MS 3000

/* ---- pings ----
 * A ping says where the server is that sends it. The catalogue learns of a new
 * address only from that server, and it can tell it no one who does not yet
 * know where to answer. */

static void on_ping(struct cluster *c, struct net_request *r)
{
    struct wire_reader in;
    struct buf pong = {0};
    char *address;
    int rc = 0;

    wire_init(&in, r->head, r->head_len);
    address = get_text(&in, META_ADDRESS_MAX);
    if (address == NULL || !wire_done(&in)) {
        rc = ERR_BAD_INPUT;
    } else {
        net_peer(c->net, r->server, address);
        if (c->drive_peers != NULL) {
            peers_heard(c->drive_peers, r->server);
        }
    }
    free(address);
    put_u64(&pong, clock_vouch_ms());
    put_text(&pong, format_program());
    put_bytes(&pong, cluster_ca(c)->info.fingerprint, PKI_FINGERPRINT);
    alarms_encode(&pong);
    put_u64(&pong, clock_real_ms());
    cluster_put_offers(c, &pong);
    net_reply(c->net, r, rc, err_text(rc), pong.data, pong.len, NULL, 0, NULL,
              NULL);
    buf_free(&pong);
}

static void on_request(void *arg, struct net_request *r)
{
    static cluster_answer_fn *const by_worker[UINT8_MAX + 1] = {
        [CLUSTER_RENEW] = cluster_answer_renewal,
        [CLUSTER_OWED] = cluster_answer_owed,
        [CLUSTER_TOPIC] = cluster_answer_topic,
        [CLUSTER_ISSUE] = cluster_answer_issue,
        [CLUSTER_CA] = cluster_answer_ca,
        [CLUSTER_ROOT_KEYS] = cluster_answer_root_keys,
        [CLUSTER_ROOT_LOST] = cluster_answer_root_lost,
    };
    struct cluster *c = arg;

    if (by_worker[r->type] != NULL) {
        cluster_answer_server(c, r, by_worker[r->type]);
    } else if (r->type & CLUSTER_RELAYED) {
        cluster_answer_server(c, r, cluster_answer_relayed);
    } else if (r->type == CLUSTER_PING) {
        on_ping(c, r);
    } else if (r->type == CLUSTER_REPLAN) {
        net_reply(c->net, r, cluster_replan(c) ? 0 : ERR_UNAVAILABLE,
                  "not the leader", NULL, 0, NULL, 0, NULL, NULL);
    } else if (r->type == CLUSTER_ROLL_CALL) {
        cluster_answer_roll_call(c, r);
    } else if (r->type == CLUSTER_CATCH_UP) {
        cluster_answer_catch_up(c, r);
    } else if (r->type == CLUSTER_ADDRESSES) {
        cluster_answer_addresses(c, r);
    } else if (r->type == CLUSTER_FLIGHT) {
        cluster_answer_flight(c, r);
    } else if (r->type == CLUSTER_ARRIVALS) {
        cluster_answer_arrivals(c, r);
    } else if (r->type == CLUSTER_SURVEY) {
        cluster_answer_survey(c, r);
    } else {
        net_reply(c->net, r, ERR_UNSUPPORTED, "unknown request type", NULL, 0,
                  NULL, 0, NULL, NULL);
    }
}

void cluster_serve_pings(struct cluster *c)
{
    put_text(&c->ping, cluster_address(c));
    net_serve(c->net, NET_CLUSTER, on_request, c);
}

void cluster_wake(struct cluster *c)
{
    pthread_mutex_lock(&c->mutex);
    c->woken = true;
    pthread_cond_signal(&c->cond);
    pthread_mutex_unlock(&c->mutex);
}

/* What it keeps would grow old unseen: it says so, once, and serves no more. A
 * restored catalogue may have it again. */
static void set_removed(struct cluster *c, bool removed)
{
    if (atomic_exchange(&c->removed, removed) == removed) {
        return;
    }
    if (removed) {
        log_line(LOG_ERROR, "this server was removed from the cluster", "err",
                 "it no longer serves requests. Stop it. If the cluster was "
                 "restored, its drives may have the only shards, so keep them "
                 "until all objects can be read. To add it again, use other "
                 "folders and a new token. If it has returned with another "
                 "data folder, this one is void",
                 NULL);
    } else {
        log_line(LOG_INFO, "this server is a member of the cluster again",
                 NULL);
    }
}

bool cluster_removed(const struct cluster *c)
{
    return c != NULL && atomic_load(&c->removed);
}

/* Returns how far the other server's clock is ahead. That clock follows the
 * alarms. */
static int64_t read_offset_ms(struct wire_reader *in)
{
    struct alarms skipped = {0};
    uint64_t clock_ms;

    alarms_decode(in, 0, &skipped);
    alarms_free(&skipped);
    clock_ms = get_u64(in);
    return wire_ok(in) ? (int64_t)(clock_ms - clock_real_ms()) : 0;
}

/* A later version may say more behind. */
static void read_pong(struct peer *p, const struct buf *pong)
{
    struct wire_reader in;
    uint64_t clock;
    const uint8_t *ca;
    char *version;

    wire_init(&in, pong->data, pong->len);
    clock = get_u64(&in);
    version = get_text(&in, CLUSTER_VERSION_MAX);
    ca = get_bytes(&in, PKI_FINGERPRINT);
    if (wire_ok(&in)) {
        atomic_store(&p->clock_ms, clock);
        pthread_mutex_lock(&p->cluster->mutex);
        snprintf(p->version, sizeof p->version, "%s", version);
        memcpy(p->ca, ca, sizeof p->ca);
        buf_clear(&p->alarms);
        buf_append(&p->alarms, in.p, in.left);
        p->offset_ms = read_offset_ms(&in);
        cluster_take_offers(p, &in);
        pthread_mutex_unlock(&p->cluster->mutex);
    }
    free(version);
}

static void on_pong(struct net_call *call)
{
    struct peer *p = LIST_OF(call, struct peer, ping);
    struct cluster *c = p->cluster;

    if (call->status == ERR_DENIED && !p->removed) {
        set_removed(c, true);
    } else if (call->status == 0) {
        set_removed(c, atomic_load(&c->row_removed));
        uint64_t now = clock_mono_ms();
        uint64_t before = atomic_exchange(&p->heard_ms, now);
        read_pong(p, &call->reply_head);
        if (before == 0 || now - before >= CLUSTER_HEARD_MS) {
            cluster_wake(c);
        }
    }
    buf_free(&call->reply_head);
    buf_free(&call->reply_body);
    atomic_store(&p->asked, false);
}

static void ping_all(struct cluster *c)
{
    struct peer *first;

    pthread_mutex_lock(&c->mutex);
    first = c->peers;
    pthread_mutex_unlock(&c->mutex);
    for (struct peer *p = first; p != NULL; p = p->next) {
        if (p->removed || atomic_exchange(&p->asked, true)) {
            continue;
        }
        p->ping = (struct net_call){.service = NET_CLUSTER,
                                    .type = CLUSTER_PING,
                                    .head = c->ping.data,
                                    .head_len = c->ping.len,
                                    .timeout_ms = PING_TIMEOUT_MS,
                                    .done = on_pong};
        net_call(c->net, p->id, &p->ping);
    }
}

void *cluster_pinger_main(void *arg)
{
    struct cluster *c = arg;

    pthread_setname_np(pthread_self(), "pinger");
    pthread_mutex_lock(&c->mutex);
    while (!c->stopping) {
        c->pinged_before_ms = c->pinged_ms;
        c->pinged_ms = clock_mono_ms();
        pthread_mutex_unlock(&c->mutex);
        ping_all(c);
        pthread_mutex_lock(&c->mutex);
        if (!c->stopping) {
            latch_cond_wait(&c->pinger_cond, &c->mutex, ROUND_MS);
        }
    }
    pthread_mutex_unlock(&c->mutex);
    return NULL;
}

/* Returns false just after the whole process was held up, because servers that
 * were not asked could not be heard. */
static bool has_pinged_steadily(struct cluster *c)
{
    bool has;

    pthread_mutex_lock(&c->mutex);
    has = clock_mono_ms() - c->pinged_before_ms < CLUSTER_HEARD_MS / 2;
    pthread_mutex_unlock(&c->mutex);
    return has;
}

/* ---- the registry ---- */

static struct peer *peer_of(struct cluster *c, uint32_t id)
{
    struct peer *p = c->peers;

    while (p != NULL && p->id != id) {
        p = p->next;
    }
    if (p == NULL) {
        p = mem_alloc(sizeof *p);
        p->cluster = c;
        p->id = id;
        p->met_ms = clock_mono_ms();
        p->next = c->peers;
        pthread_mutex_lock(&c->mutex);
        c->peers = p;
        pthread_mutex_unlock(&c->mutex);
    }
    return p;
}

const struct peer *cluster_first_peer(struct cluster *c)
{
    const struct peer *p;

    pthread_mutex_lock(&c->mutex);
    p = c->peers;
    pthread_mutex_unlock(&c->mutex);
    return p;
}

/* While nobody leads, the others may be starting, too: after a power cut all
 * are. */
bool cluster_start_lasts(uint64_t start_ms, uint64_t leader_ms, uint64_t now_ms)
{
    return start_ms == 0 ||
           (now_ms < start_ms + START_MS &&
            (leader_ms == 0 || now_ms < leader_ms + CLUSTER_HEARD_MS));
}

bool cluster_is_starting(const struct cluster *c)
{
    uint64_t start_ms = atomic_load(&c->start_ms);
    uint64_t leader_ms = atomic_load(&c->leader_ms);

    return cluster_start_lasts(start_ms, leader_ms, clock_mono_ms());
}

bool cluster_may_run(struct cluster *c, uint32_t server)
{
    uint64_t until_ms = clock_mono_ms() + CLUSTER_HEARD_MS + PING_TIMEOUT_MS;

    while (server != c->identity.server && clock_mono_ms() < until_ms &&
           cluster_goes_on(c)) {
        struct net_call call = {.service = NET_CLUSTER,
                                .type = CLUSTER_PING,
                                .head = c->ping.data,
                                .head_len = c->ping.len,
                                .timeout_ms = PING_TIMEOUT_MS};
        int rc = net_call_wait(c->net, server, &call);
        buf_free(&call.reply_head);
        buf_free(&call.reply_body);
        if (rc == 0) {
            break;
        }
        if (!cluster_hears(c, server) && !cluster_awaits(c, server)) {
            return cluster_witness_of(c, server) != 0;
        }
        clock_sleep_ms(ROUND_MS);
    }
    return true;
}

void cluster_version(struct cluster *c, uint32_t server,
                     char out[CLUSTER_VERSION_MAX + 1])
{
    const char *version = server == c->identity.server ? format_program() : "";

    pthread_mutex_lock(&c->mutex);
    for (const struct peer *p = c->peers; p != NULL; p = p->next) {
        version = p->id == server ? p->version : version;
    }
    snprintf(out, CLUSTER_VERSION_MAX + 1, "%s", version);
    pthread_mutex_unlock(&c->mutex);
}

void cluster_count(struct cluster *c, size_t *servers, size_t *silent)
{
    *servers = 0;
    *silent = 0;
    pthread_mutex_lock(&c->mutex);
    for (const struct peer *p = c->peers; p != NULL; p = p->next) {
        *servers += !p->removed;
        *silent += !p->removed && cluster_reach_of(c, p).answer == REACH_SILENT;
    }
    pthread_mutex_unlock(&c->mutex);
}

void cluster_alarms(struct cluster *c, struct alarms *out)
{
    alarms_list(c != NULL ? c->identity.server : 0, out);
    if (c == NULL) {
        return;
    }
    pthread_mutex_lock(&c->mutex);
    for (const struct peer *p = c->peers; p != NULL; p = p->next) {
        if (!p->removed && cluster_peer_is_heard(p, clock_mono_ms())) {
            struct wire_reader in;
            wire_init(&in, p->alarms.data, p->alarms.len);
            alarms_decode(&in, p->id, out);
        }
    }
    pthread_mutex_unlock(&c->mutex);
    alarms_merge(out);
}

void cluster_free_peers(struct cluster *c)
{
    while (c->peers != NULL) {
        struct peer *p = c->peers;
        c->peers = p->next;
        CHECK(!atomic_load(&p->asked));
        buf_free(&p->alarms);
        buf_free(&p->offers);
        free(p);
    }
}

void cluster_meet(struct cluster *c, uint32_t server, const char *address)
{
    struct peer *p = peer_of(c, server);

    if (strcmp(p->address, address) != 0) {
        snprintf(p->address, sizeof p->address, "%s", address);
        net_peer(c->net, server, address);
    }
}

static void take_server(struct cluster *c, const struct meta_server *s)
{
    struct peer *p;

    if (s->id == c->identity.server) {
        return;
    }
    p = peer_of(c, s->id);
    if (s->state != META_SERVER_REMOVED) {
        cluster_meet(c, s->id, s->address);
        net_void_keys(c->net, s->id, s->key_generation);
    } else if (!p->removed) {
        pthread_mutex_lock(&c->mutex);
        p->removed = true;
        pthread_mutex_unlock(&c->mutex);
        net_forbid(c->net, s->id);
    }
}

static const struct alarm_kind relayed = {
    "server-relayed", "Two servers reach each other only through a third.",
    "Repair the network or the firewall between them. Requests are served "
    "meanwhile, but more slowly."};

static void report_relay(struct cluster *c, uint32_t server)
{
    uint32_t relay =
        c->drive_peers != NULL ? peers_relay_of(c->drive_peers, server) : 0;

    if (relay == 0) { /* It may have no drives. */
        relay = cluster_relay_of(c, server);
    }
    if (relay == 0) {
        alarm_clear(&relayed, server);
        return;
    }
    alarm_raise(&relayed, server,
                "server %u reaches server %u through server %u",
                c->identity.server, server, relay);
}

static void save_addresses(struct cluster *c, const struct meta_registry *r)
{
    struct join_server *list = mem_calloc(r->server_count + 1, sizeof *list);
    struct err err;
    size_t n = 0;

    for (size_t i = 0; i < r->server_count; i++) {
        if (r->servers[i].state != META_SERVER_REMOVED) {
            list[n].id = r->servers[i].id;
            list[n++].address = r->servers[i].address;
        }
    }
    if (cluster_save_servers(c, list, n, &err) != 0) {
        log_errf(LOG_WARN, "could not save the addresses of the servers", "%s",
                 err.text);
    }
    free(list);
}

static bool tell(struct cluster *c, struct buf *command, enum log_level level,
                 const char *what)
{
    struct err err;
    int rc = meta_propose_wait(c->meta, command, NULL, &err);

    if (rc != 0) {
        log_errf(level, what, "%s", err.text);
    }
    buf_free(command);
    return rc == 0;
}

/* Where this server is now, and what it can read, if the catalogue has it
 * otherwise. The others may have gone on to what it cannot read. */
static void announce(struct cluster *c, const struct meta_server *own,
                     const char *address)
{
    struct command_server_update u = {.server = own->id};
    struct meta_proposal p = {0};
    struct buf command = {0};
    struct err err;

    u.address = bytes_of(strcmp(own->address, address) != 0 ? address : NULL);
    u.endpoint =
        bytes_of(strcmp(own->endpoint, c->endpoint) != 0 ? c->endpoint : NULL);
    u.format = own->format != format_own() ? format_own() : 0;
    if (u.address.p == NULL && u.endpoint.p == NULL && u.format == 0) {
        return;
    }
    command_encode(&command, COMMAND_SERVER_UPDATE, &u);
    if (meta_propose_wait(c->meta, &command, &p, &err) != 0) {
        if (p.body == COMMAND_REFUSED_OLDER) {
            meta_stop("this version", command_refusal_text(p.body));
        }
        log_errf(LOG_DEBUG, "could not announce this server's address", "%s",
                 err.text);
    }
    buf_free(&command);
}

/* A server that served under its old zone would break the promises of the
 * layout and of residency rules unnoticed, so a refusal ends it. */
static void announce_zone(struct cluster *c, const struct meta_server *own)
{
    struct buf command = {0};
    struct err err = {{0}};
    int rc;

    if (!c->zone_given || strcmp(own->zone, c->zone) == 0) {
        return;
    }
    COMMAND(&command, SERVER_UPDATE, .server = own->id,
            .zone = bytes_of(c->zone));
    rc = meta_propose_wait(c->meta, &command, NULL, &err);
    buf_free(&command);
    if (rc == ERR_POLICY || rc == ERR_LIMIT) {
        log_errf(LOG_ERROR, "refused by the cluster, exiting",
                 "zone: %s: %s; this server had --zone %s", c->zone, err.text,
                 own->zone);
        _exit(1);
    }
    if (rc == 0) {
        log_errf(LOG_INFO, "this server has changed its zone", "from %s to %s",
                 own->zone, c->zone);
    }
}

/* Each round asks again, so a refusal is logged only once. */
void cluster_add_drive(struct cluster *c, const struct command_drive *drive)
{
    struct buf command = {0};
    struct err err = {{0}};
    bool is_refused;
    int rc;

    COMMAND(&command, DRIVE_ADD, .server = c->identity.server, .drive = *drive,
            .time_ms = clock_real_ms());
    rc = cluster_propose(c, &command, NULL, NULL, &err);
    is_refused = rc == ERR_PRECONDITION || rc == ERR_LIMIT;
    if (rc != 0) {
        log_errf(is_refused && !c->drive_was_refused ? LOG_ERROR : LOG_DEBUG,
                 "could not add a drive", "%s", err.text);
    }
    c->drive_was_refused |= is_refused;
}

static bool found_cluster(struct cluster *c)
{
    static const uint8_t none[META_FINGERPRINT] = {1}; /* no join made it */
    const struct command_server s = {
        .name = bytes_of(c->name),
        .address = bytes_of(cluster_address(c)),
        .endpoint = bytes_of(c->endpoint),
        .zone = bytes_of(c->zone),
        .roles = c->roles,
        .fingerprint = none,
        .format = format_own(),
        .drives = COMMAND_LIST(c->drives, c->drive_count)};
    struct buf command = {0};

    COMMAND(&command, CLUSTER_INIT, .cluster = c->identity.cluster, .server = s,
            .time_ms = clock_real_ms());
    return tell(c, &command, LOG_WARN, "could not create the cluster");
}

/* ---- who votes ---- */

/* Leads are spread over the voters, one at a time, once nothing else moves: the
 * first partition stays with whom it elects. */
static void spread_lead(struct cluster *c, unsigned led)
{
    uint64_t now = clock_mono_ms();

    if (led != c->led) {
        c->led = led;
        c->led_ms = now;
    }
    for (unsigned i = 1; i < meta_partitions(c->meta); i++) {
        struct meta *m = meta_partition(c->meta, i);
        struct meta_member members[META_MEMBERS_MAX];
        struct meta_stats stats;
        uint32_t to = members_lead(members, meta_members(m, members), i);
        meta_stats(m, &stats);
        if (stats.leader && to != 0 && to != c->identity.server &&
            now - c->led_ms >= SPREAD_AFTER_MS && cluster_hears(c, to) &&
            meta_is_successor(m, to)) {
            meta_give_lead(m, to);
            c->led_ms = clock_mono_ms();
            return;
        }
    }
}

/* Of each partition that is led here. True: there is more to do at once. */
static bool care_for_partitions(struct cluster *c,
                                const struct meta_registry *r)
{
    unsigned led = 0;
    bool more = false;

    for (unsigned i = 0; i < meta_partitions(c->meta); i++) {
        struct meta *m = meta_partition(c->meta, i);
        struct meta_stats stats;
        meta_stats(m, &stats);
        if (stats.leader) {
            more = cluster_change_voters(c, i, r) || more;
            led++;
        }
    }
    if (!more) {
        spread_lead(c, led);
    }
    return more;
}

static const struct alarm_kind catching_up = {
    "catalogue-catching-up",
    "A server does not vote, because its copy of the catalogue is incomplete.",
    "Wait until it has caught up. Do not stop another voter before then."};

static const struct alarm_kind no_leader = {
    "catalogue-needs-voter",
    "A server with an incomplete copy of the catalogue finds no leader.",
    "Bring back the voters that are down, because they may hold writes that "
    "no other server has. Or stop this server and put its latest DATA/meta "
    "folder back. If neither is possible, run godwit diagnose, which compares "
    "the copies with the mirror on the drives."};

/* A new server hears of no leader until the leader adds it, which it does for
 * one server at a time. It has lost no vote, so no majority waits for it. */
static void report_forgot(struct cluster *c, const struct meta_stats *stats)
{
    bool needs_voter = !c->is_new && stats->leaderless_ms >= FORGOT_ALARM_MS;
    const struct alarm_kind *kind = needs_voter ? &no_leader : &catching_up;

    if (stats->leader_server != 0 && stats->forgot_ms == 0) {
        c->is_new = false;
    }
    alarm_clear(kind == &no_leader ? &catching_up : &no_leader, 0);
    if (stats->forgot_ms < FORGOT_ALARM_MS || cluster_removed(c)) {
        alarm_clear(kind, 0);
        return;
    }
    alarm_raise(kind, 0,
                "the copy was empty or rolled back, and has not caught up for "
                "%llu s",
                (unsigned long long)(stats->forgot_ms / 1000));
}

/* ---- the time ---- */

/* Where the catalogue is led: tell it what the clocks of those who keep it say
 * (COMMAND_CLOCK_FOLLOW). */
static void vote_on_time(struct cluster *c, const struct meta_registry *r)
{
    struct command_clock *votes =
        mem_calloc(r->server_count + 1, sizeof *votes);
    uint64_t now = clock_mono_ms();
    struct buf command = {0};
    size_t count = 0;

    for (size_t i = 0; i < r->server_count; i++) {
        const struct meta_server *s = &r->servers[i];
        bool own = s->id == c->identity.server;
        const struct peer *p = own ? NULL : peer_of(c, s->id);
        if (s->state == META_SERVER_REMOVED ||
            (s->roles & META_SERVER_META) == 0 ||
            (!own && !cluster_peer_is_heard(p, now))) {
            continue;
        }
        votes[count++] = (struct command_clock){
            s->id, own ? clock_vouch_ms() : atomic_load(&p->clock_ms)};
    }
    meta_clock_follow(c->meta, votes, count, &command);
    c->vote_at_ms = now + (tell(c, &command, LOG_DEBUG,
                                "could not record the servers' clock readings")
                               ? CLOCK_EVERY_MS
                               : CLOCK_AGAIN_MS);
    free(votes);
}

static bool founding(const struct cluster *c)
{
    return c->identity.server == 1 && c->revision == 0;
}

/* True: there is more to do at once. */
static bool round_of(struct cluster *c)
{
    struct meta_registry r = {0};
    struct meta_stats stats;
    bool more = false;
    struct err err;
    int rc;

    meta_set_clock_outvoted(c->meta, cluster_clock_is_outvoted(c));
    cluster_renew(c);
    rc = meta_registry_local(c->meta, &r, &err);
    meta_stats(c->meta, &stats);
    report_forgot(c, &stats);
    cluster_search_addresses(c, stats.leader_server != 0);
    if (stats.leader_server != 0 && atomic_load(&c->leader_ms) == 0) {
        atomic_store(&c->leader_ms, clock_mono_ms());
    }
    if (rc == ERR_NOT_FOUND && founding(c) && stats.leader) {
        more = found_cluster(c);
        c->tried = true;
    }
    if (rc == 0) {
        for (size_t i = 0; i < r.server_count; i++) {
            take_server(c, &r.servers[i]);
            report_relay(c, r.servers[i].id);
            if (r.servers[i].id == c->identity.server &&
                r.servers[i].state == META_SERVER_REMOVED) {
                atomic_store(&c->row_removed, true);
                set_removed(c, true);
            } else if (r.servers[i].id == c->identity.server &&
                       stats.leader_server != 0) {
                char *address = cluster_address_to_register(c, &r);
                announce(c, &r.servers[i], address);
                free(address);
                announce_zone(c, &r.servers[i]);
                cluster_name_drives(c, &r);
                cluster_place_drives(c, &r);
            }
        }
        cluster_keep_ca(c, &stats);
        cluster_follow(c, &r);
        if (r.cluster.revision != c->revision) {
            c->revision = r.cluster.revision;
            save_addresses(c, &r);
        }
        if (has_pinged_steadily(c)) {
            more = care_for_partitions(c, &r);
            if (stats.leader && clock_mono_ms() >= c->vote_at_ms) {
                vote_on_time(c, &r);
            }
        }
    }
    meta_registry_free(&r);
    return more;
}

void *cluster_keeper_main(void *arg)
{
    struct cluster *c = arg;

    pthread_setname_np(pthread_self(), "cluster");
    pthread_mutex_lock(&c->mutex);
    while (!c->stopping) {
        bool more;
        pthread_mutex_unlock(&c->mutex);
        more = round_of(c);
        pthread_mutex_lock(&c->mutex);
        if (!more && !c->stopping && !c->woken) {
            latch_cond_wait(&c->cond, &c->mutex,
                            founding(c) && !c->tried ? FOUNDING_MS : ROUND_MS);
        }
        c->woken = false;
    }
    pthread_mutex_unlock(&c->mutex);
    return NULL;
}
