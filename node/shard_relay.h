/* shard_relay.h: passes requests of the shard protocol on between two servers
 * that cannot reach each other.
 *
 * A request is passed on only once, and only to a server that has answered this
 * one lately. So nobody waits longer for a server that is really down.
 *
 * Threads: any; no function blocks.
 */
#ifndef GODWIT_NODE_SHARD_RELAY_H
#define GODWIT_NODE_SHARD_RELAY_H

#include <stdatomic.h>
#include <stddef.h>

struct err;
struct net;
struct net_request;
struct peers;

/* The most bytes of shards that are on their way through one server. */
#define SHARD_RELAY_BYTES_MAX ((size_t)128 << 20)

struct shard_relay {
    struct net *net;
    struct peers *peers;
    void (*on_replied)(void *arg);
    void *arg;
    atomic_size_t bytes; /* on their way */
};

/* Passes on @r, whose type has the bit SHARD_RELAYED. If it returns 0, it will
 * reply to @r, and then call on_replied. Otherwise the caller must reply. */
int shard_relay_pass_on(struct shard_relay *relay, struct net_request *r,
                        struct err *err);

#endif
