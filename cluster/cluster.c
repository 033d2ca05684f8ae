#include "cluster/cluster.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/text.h"
#include "base/threads/latch.h"
#include "cluster/cluster_internal.h"
#include "crypto/tls/tls.h"
#include "meta/command/command.h"
#include "meta/members/meta_fitness.h"
#include "meta/meta.h"
#include "node/peers.h"
#include "object/drives.h"

/* For other members to be answered before the port is closed. */
#define ANSWER_MS 1000
#define ANSWER_POLL_MS 5

int cluster_roles_parse(const char *text, uint32_t *out, struct err *err)
{
    static const struct {
        const char *name;
        uint32_t role;
    } roles[] = {{"gateway", CLUSTER_ROLE_GATEWAY},
                 {"node", CLUSTER_ROLE_NODE},
                 {"meta", CLUSTER_ROLE_META}};
    const size_t count = sizeof roles / sizeof roles[0];

    *out = 0;
    while (*text != '\0') {
        size_t len = strcspn(text, ","), i = 0;
        while (i < count && (strlen(roles[i].name) != len ||
                             strncmp(roles[i].name, text, len) != 0)) {
            i++;
        }
        if (i == count) {
            return err_set(err, ERR_BAD_INPUT,
                           "roles: \"%.*s\" is not gateway, node or meta",
                           (int)len, text);
        }
        *out |= roles[i].role;
        text += len + (text[len] == ',');
    }
    return *out != 0 ? 0
                     : err_set(err, ERR_BAD_INPUT,
                               "roles: at least one role is required");
}

static char *choose_name(const char *given)
{
    char host[64] = {0};

    if (given != NULL && given[0] != '\0') {
        return mem_strdup(given);
    }
    /* The kernel takes any bytes for a host's name. */
    if (gethostname(host, sizeof host - 1) != 0 ||
        !command_is_server_name(host)) {
        strcpy(host, "server");
    }
    /* Several may have one host name: containers, and servers on a machine. */
    return mem_printf("%.40s-%06x", host, (unsigned)(rng_u64() & 0xffffff));
}

static bool is_named(const struct buf *ca, const struct pki_token *t)
{
    struct pki_cert info;

    return ca->len > 0 && pki_cert_read(ca->data, ca->len, &info, NULL) == 0 &&
           mem_diff(info.fingerprint, t->ca, sizeof t->ca) == 0;
}

/* A member is started by the line with which it joined again and again; but a
 * token of another cluster means that something else was wanted. */
static int check_token(const struct identity *id, const char *token,
                       struct err *err)
{
    struct pki_token t;
    bool ours;

    if (token == NULL || pki_token_parse(token, &t, NULL) != 0) {
        return 0;
    }
    ours = is_named(&id->ca_cert, &t) || is_named(&id->ca_first, &t);
    mem_wipe(&t, sizeof t);
    return ours ? 0
                : err_set(err, ERR_DENIED,
                          "join: the data folder belongs to a different "
                          "cluster than the token; join with an empty folder");
}

static int become(struct cluster *c, const struct cluster_options *o,
                  struct err *err)
{
    uint16_t ids[CLUSTER_DRIVES_MAX];
    int rc;

    c->partitions = o->partitions;
    if (c->identity.server != 0) { /* of an earlier start */
        rc = c->partitions == 0 ? cluster_load_partitions(c, err) : 0;
        return rc == 0 ? check_token(&c->identity, o->token, err) : rc;
    }
    if (o->join != NULL) {
        return cluster_join(c, o, err);
    }
    for (uint16_t i = 0; i < c->drive_count; i++) {
        ids[i] = i; /* as CLUSTER_INIT gives them */
    }
    rc = cluster_know_drives(c, ids, err);
    if (rc == 0) {
        rc = identity_found(&c->identity, o->cluster_id, clock_real_ms() / 1000,
                            err);
    }
    return rc;
}

static void cluster_free(struct cluster *c)
{
    identity_free(&c->identity);
    ca_certs_free(&c->ca);
    pthread_cond_destroy(&c->cond);
    pthread_cond_destroy(&c->pinger_cond);
    pthread_cond_destroy(&c->mover_cond);
    pthread_cond_destroy(&c->unused);
    cluster_surveyor_free(c->surveyor);
    pthread_mutex_destroy(&c->following);
    pthread_mutex_destroy(&c->mutex);
    free(c->master_key_path);
    free(c->join_secret_path);
    free(c->address);
    free(c->name);
    free(c->zone);
    free(c->endpoint);
    buf_free(&c->ping);
    free(c);
}

/* Who is alone need not wait until it leads (cluster_keep_ca). */
static int renew_ca(struct cluster *c, struct err *err)
{
    bool renewed = false;
    int rc = c->peers == NULL
                 ? identity_ca_renew(&c->identity, clock_real_ms() / 1000,
                                     &renewed, err)
                 : 0;

    return rc == 0 && renewed ? cluster_use_ca(c, err) : rc;
}

/* A clone that a service manager starts again and again would take the place of
 * the original at its next restart. So the refusal is kept in a file. */
static char *clone_path(const struct cluster *c)
{
    return mem_printf("%s/clone", c->identity.dir);
}

static int refuse_clone(const struct cluster *c, const char *path,
                        struct err *err)
{
    return err_set(err, ERR_PRECONDITION,
                   "this folder is a clone: server %u was already running in "
                   "another process. To use this folder "
                   "instead, stop that process for good and delete %s",
                   c->identity.server, path);
}

static void on_clone(void *arg, uint32_t by)
{
    char *path = clone_path(arg);
    struct err err;

    if (fs_write(path, "", 0, 0600, &err) != 0) {
        log_errf(LOG_WARN, "could not mark this folder as a clone", "%s",
                 err.text);
    }
    refuse_clone(arg, path, &err);
    log_errf(LOG_ERROR, "refused by the cluster, exiting",
             "server %u reports that %s", by, err.text);
    _exit(1);
}

static int check_clone(const struct cluster *c, struct err *err)
{
    char *path = clone_path(c);
    int rc = !fs_lacks(path) ? refuse_clone(c, path, err) : 0;

    free(path);
    return rc;
}

/* Listen, and be who this server is. It listens first: so who joins can say
 * where, and joins nowhere when it could not serve. */
static int open_net(struct cluster *c, const struct cluster_options *o,
                    struct err *err)
{
    struct net_options no = {.listen = o->listen,
                             .on_clone = on_clone,
                             .screen = cluster_screen(),
                             .arg = c};
    struct tls_context *tls;
    int rc = net_open(&no, &c->net, err);

    if (rc == 0) {
        c->address = mem_strdup(o->advertise != NULL ? o->advertise
                                                     : net_address(c->net));
        c->name = choose_name(o->name);
        rc = become(c, o, err);
    }
    if (rc == 0) {
        rc = identity_tls(&c->identity, &tls, err);
    }
    if (rc == 0) {
        ca_certs_add(&c->ca, &c->identity.ca_cert);
        net_become(c->net, c->identity.server, tls);
        rc = cluster_load_servers(c, err);
    }
    if (rc == 0) {
        rc = cluster_check_versions(c, err);
    }
    if (rc == 0) {
        rc = renew_ca(c, err);
    }
    return rc;
}

/* The host of ADDR:PORT stands for all addresses of a machine. */
static bool is_wildcard(const char *address)
{
    size_t len = (size_t)(strrchr(address, ':') - address);
    bool brackets = len >= 2 && address[0] == '[' && address[len - 1] == ']';
    char *host = mem_strndup(address + brackets, len - 2 * brackets);
    struct in_addr four;
    struct in6_addr six;
    bool is = host[0] == '\0' || strcmp(host, "*") == 0 ||
              (inet_aton(host, &four) != 0 && four.s_addr == INADDR_ANY) ||
              (inet_pton(AF_INET6, host, &six) == 1 &&
               (IN6_IS_ADDR_UNSPECIFIED(&six) ||
                (IN6_IS_ADDR_V4MAPPED(&six) && six.s6_addr32[3] == 0)));

    free(host);
    return is;
}

static bool can_be_called(const char *address)
{
    const char *colon = strrchr(address, ':');
    uint64_t port;

    return colon != NULL && text_u64(colon + 1, &port) && port > 0 &&
           port <= UINT16_MAX && strlen(address) <= META_ADDRESS_MAX &&
           !is_wildcard(address);
}

static int check_options(const struct cluster_options *o, struct err *err)
{
    if (strrchr(o->listen, ':') == NULL) {
        return err_set(err, ERR_BAD_INPUT, "cluster: %s is not ADDR:PORT",
                       o->listen);
    }
    if (o->advertise != NULL && !can_be_called(o->advertise)) {
        return err_set(err, ERR_BAD_INPUT,
                       "advertise: %s must be a specific ADDR:PORT, not a "
                       "wildcard address",
                       o->advertise);
    }
    if (o->advertise == NULL && is_wildcard(o->listen)) {
        return err_set(
            err, ERR_BAD_INPUT,
            "cluster: other servers cannot connect to %s: give an address that "
            "they can reach, or add --advertise ADDR:PORT",
            o->listen);
    }
    if (o->zone != NULL && !command_is_zone(o->zone)) {
        return err_set(
            err, ERR_BAD_INPUT,
            "zone: \"%s\" must be 1 to %d characters of a-z, 0-9 and -",
            o->zone, META_ZONE_MAX);
    }
    if (o->name != NULL && o->name[0] != '\0' &&
        !command_is_server_name(o->name)) {
        return err_set(
            err, ERR_BAD_INPUT,
            "name: \"%s\" must be 1 to %d characters of A-Z a-z 0-9 . _ and -",
            o->name, META_NAME_MAX);
    }
    if (o->drive_count > CLUSTER_DRIVES_MAX) {
        return err_set(err, ERR_BAD_INPUT, "cluster: more than %d drives",
                       CLUSTER_DRIVES_MAX);
    }
    return 0;
}

int cluster_open(const struct cluster_options *o, struct cluster **out,
                 struct err *err)
{
    struct cluster *c;
    int rc = check_options(o, err);

    if (rc != 0) {
        return rc;
    }
    c = mem_alloc(sizeof *c);
    c->surveyor = cluster_surveyor_new();
    CHECK(pthread_mutex_init(&c->following, NULL) == 0);
    CHECK(pthread_mutex_init(&c->mutex, NULL) == 0);
    latch_cond_init(&c->cond);
    latch_cond_init(&c->pinger_cond);
    latch_cond_init(&c->mover_cond);
    latch_cond_init(&c->unused);
    c->zone_given = o->zone != NULL;
    c->zone = mem_strdup(c->zone_given ? o->zone : "default");
    c->endpoint = mem_strdup("");
    c->roles = o->roles;
    c->search.hints = o->hints;
    c->search.hint_count = o->hint_count;
    c->master_key_path =
        o->master_key_path != NULL ? mem_strdup(o->master_key_path) : NULL;
    c->join_secret_path =
        o->join_secret_path != NULL ? mem_strdup(o->join_secret_path) : NULL;
    c->policy = o->policy;
    c->repair_after_ms = o->repair_after_ms;
    c->give_credentials = o->give_credentials;
    c->credentials_arg = o->arg;
    rc = identity_load(o->data, &c->identity, err);
    if (rc == 0) {
        rc = check_clone(c, err);
    }
    if (rc == 0) {
        rc = cluster_load_drives(c, o, err);
    }
    if (rc == 0) {
        rc = open_net(c, o, err);
    }
    if (rc != 0) {
        cluster_free_peers(c);
        net_close(c->net);
        cluster_free(c);
        return rc;
    }
    *out = c;
    return 0;
}

struct net *cluster_net(const struct cluster *c)
{
    return c->net;
}

uint32_t cluster_server(const struct cluster *c)
{
    return c->identity.server;
}

unsigned cluster_partitions(const struct cluster *c)
{
    return c->partitions;
}

const uint8_t *cluster_id(const struct cluster *c)
{
    return c->identity.cluster;
}

const char *cluster_address(const struct cluster *c)
{
    return c->address;
}

bool cluster_founds(const struct cluster *c)
{
    return c->identity.server == 1 && c->peers == NULL;
}

void cluster_use_root_keys(struct cluster *c,
                           const struct cluster_root_keys *keys)
{
    c->root_keys = *keys;
}

void cluster_use_drives(struct cluster *c, struct drives *d)
{
    c->own_drives = d;
    c->drive_peers = drives_peers(d);
}

/* What is put by the layout before lies where nobody looks first. */
static void on_layout(void *arg)
{
    cluster_wake(arg);
}

/* Nobody can connect to a wildcard address, so such an endpoint gets the host
 * at which the other servers reach this one. */
static char *reachable_endpoint(const struct cluster *c, const char *endpoint)
{
    const char *slashes = strstr(endpoint, "://");
    char *named;

    if (slashes == NULL || strchr(slashes + 3, ':') == NULL ||
        !is_wildcard(slashes + 3)) {
        return mem_strdup(endpoint);
    }
    named = mem_printf("%.*s://%.*s%s", (int)(slashes - endpoint), endpoint,
                       (int)(strrchr(c->address, ':') - c->address), c->address,
                       strrchr(endpoint, ':'));
    if (strlen(named) > META_ADDRESS_MAX) {
        free(named);
        return mem_strdup(endpoint);
    }
    return named;
}

void cluster_start(struct cluster *c, struct meta *m, struct workers *workers,
                   const char *endpoint)
{
    const struct peers_net_options defaults = {0};

    c->meta = m;
    c->workers = workers;
    free(c->endpoint);
    c->endpoint = reachable_endpoint(c, endpoint);
    cluster_note_start(c);
    cluster_serve_joins(c);
    cluster_serve_pings(c);
    net_start(c->net);
    if (c->drive_peers != NULL) {
        peers_use_net(c->drive_peers, c->net, &defaults);
    }
    c->started = true;
    c->search.last_ms = clock_mono_ms(); /* the known addresses come first */
    atomic_store(&c->start_ms, clock_mono_ms());
    meta_on_layout(m, on_layout, c);
    c->pinged_ms = c->pinged_before_ms = clock_mono_ms();
    CHECK(pthread_create(&c->pinger, NULL, cluster_pinger_main, c) == 0);
    CHECK(pthread_create(&c->keeper, NULL, cluster_keeper_main, c) == 0);
    CHECK(pthread_create(&c->mover, NULL, cluster_mover_main, c) == 0);
}

static void hand_over(struct cluster *c, unsigned partition, bool only_to_fit)
{
    struct meta *m = meta_partition(c->meta, partition);
    struct meta_member members[META_MEMBERS_MAX];
    struct meta_stats stats;
    size_t count;

    meta_stats(m, &stats);
    count = stats.leader ? meta_members(m, members) : 0;
    for (size_t i = 0; i < count; i++) {
        uint32_t to = members[i].server;
        if (members[i].role == META_VOTER && to != c->identity.server &&
            cluster_hears(c, to) &&
            (!only_to_fit || meta_is_successor(m, to)) &&
            meta_give_lead(m, to)) {
            log_errf(LOG_INFO, "catalogue: this server is no longer the leader",
                     "partition %u: asked server %u to take over", partition,
                     to);
            return;
        }
    }
}

void cluster_hand_over(struct cluster *c)
{
    if (c == NULL || !c->started) {
        return;
    }
    for (unsigned i = 0; i < meta_partitions(c->meta); i++) {
        hand_over(c, i, true);
        /* For a server that stops, any successor is better than none. */
        hand_over(c, i, false);
    }
}

/* Who proposed something here while this server led does not learn what became
 * of it once the port is closed. */
static void answer_others(struct cluster *c)
{
    uint64_t until_ms = clock_mono_ms() + ANSWER_MS;

    while (meta_owes_answers(c->meta) && clock_mono_ms() < until_ms) {
        clock_sleep_ms(ANSWER_POLL_MS);
    }
}

void cluster_stop(struct cluster *c)
{
    if (c == NULL || !c->started) {
        return;
    }
    meta_on_layout(c->meta, NULL, NULL);
    pthread_mutex_lock(&c->mutex);
    c->stopping = true;
    pthread_cond_signal(&c->cond);
    pthread_cond_signal(&c->pinger_cond);
    pthread_cond_signal(&c->mover_cond);
    pthread_mutex_unlock(&c->mutex);
    pthread_join(c->pinger, NULL);
    pthread_join(c->keeper, NULL);
    pthread_join(c->mover, NULL);
    answer_others(c);
    net_stop(c->net);
    c->started = false;
}

void cluster_close(struct cluster *c)
{
    if (c == NULL) {
        return;
    }
    cluster_stop(c);
    cluster_free_peers(c);
    net_close(c->net);
    cluster_free(c);
}
