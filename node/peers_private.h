/* peers_private.h: what the files of peers share.
 *
 *     peers.c      the map, and the verbs of drives of this server
 *     peers_net.c  other servers: how their drives are
 *
 * Threads: as each field says.
 */
#ifndef GODWIT_NODE_PEERS_PRIVATE_H
#define GODWIT_NODE_PEERS_PRIVATE_H

#include <pthread.h>
#include <stdatomic.h>

#include "net/net.h"
#include "node/peers.h"
#include "node/shard_client.h"

#define PEERS_DRIVES 65536 /* ids */

/* A STATS request to a server. */
struct peer_poll {
    struct peer_server *server;
    bool asking;    /* the call is under way */
    uint64_t round; /* in which the last call began */
    struct net_call call;
    uint8_t head[SHARD_CLIENT_HEAD_MAX];
};

/* A server that was ever known; stays until the end. Peers' mutex, but for the
 * constant id and what is atomic. */
struct peer_server {
    struct peers *peers;
    uint32_t id;
    atomic_ullong answered_ms; /* a verb, last */
    uint64_t polled_ms;        /* its last direct answer to STATS */
    uint64_t heard_ms;         /* its last peers_heard */
    struct peer_poll direct, relayed;
    uint64_t polled_round; /* of the last direct poll that has ended */
    bool is_cut_off;       /* the last direct poll has failed, */
    struct err why_cut;    /* for this reason */
    /* The server to try if this one cannot be reached; or NULL. */
    _Atomic(struct peer_server *) relay;
    atomic_bool is_relayed; /* that has worked, so all requests go there */
};

/* A drive that was ever known; stays until the end, so that who looks it up
 * needs no lock. */
struct peer {
    uint16_t drive;
    _Atomic(struct shard_store *) store;  /* kept; NULL: not of this server */
    _Atomic(struct peer_server *) server; /* NULL: this one, or forgotten */
    atomic_int state; /* enum peer_state, of another server's drive */
    atomic_bool lost; /* its server does not answer */
    struct shard_store_stats stats; /* what its server said; peers' mutex */
};

struct peers {
    _Atomic(struct peer *) *table; /* by drive id */
    atomic_uchar *retiring;    /* by drive id: bits of enum peer_retirement */
    _Atomic(struct net *) net; /* NULL: no other servers are asked */
    uint64_t timeout_ms, refresh_ms, lost_ms;

    pthread_mutex_t mutex; /* guards all below */
    pthread_cond_t cond;
    struct peer **list; /* in the order added */
    size_t count;
    struct peer_server **servers;
    size_t server_count;
    size_t asking;            /* polls */
    uint64_t round;           /* counts the calls of peers_poll_now */
    struct list_node leaving; /* struct leaving_shard */
    bool changed, stopping, started;
    pthread_t thread;
};

/* Returns the server @id, or NULL if it was never known. Lock held. */
struct peer_server *peers_find_server(struct peers *p, uint32_t id);
/* Say of a drive that it failed. */
void peers_set_failed(struct shard_store_stats *s, uint16_t drive,
                      const char *why);

#endif
