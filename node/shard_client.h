/* shard_client.h: the shard verbs asked of another server.
 *
 * The asking end of the shard protocol (shard_wire.h). Requests with a done()
 * never wait: it comes on a thread of the net, or at once on the caller's,
 * and always within the time given. The others wait.
 *
 * Errors are those of shard_store.h, ERR_TIMEOUT, ERR_BUSY, and ERR_IO for all
 * that keeps an answer from coming: not reached, broken off, refused, wrong on
 * the way. A request that only reads is repeated through the route's relay if
 * its connection fails.
 *
 * Threads: any.
 */
#ifndef GODWIT_NODE_SHARD_CLIENT_H
#define GODWIT_NODE_SHARD_CLIENT_H

#include <stdatomic.h>

#include "node/shard_wire.h"

struct net;
struct net_call;
struct shard_send;

#define SHARD_CLIENT_HEAD_MAX (SHARD_RELAYED_BYTES + SHARD_ASK_BYTES_MAX)

/* Where a drive is. */
struct shard_route {
    struct net *net;
    uint32_t server;
    uint32_t relay;  /* a server that may reach it too; or 0 */
    bool is_relayed; /* only that one does */
    uint16_t drive;
    uint64_t timeout_ms;
    /* When the server last answered put, get or delete (clock_mono_ms); kept
     * until they are done. NULL: not asked for. */
    atomic_ullong *answered_ms;
};

void shard_client_put(const struct shard_route *r, struct shard_put *put);
void shard_client_get(const struct shard_route *r, struct shard_get *get);
void shard_client_delete(const struct shard_route *r, struct shard_delete *del);
void shard_client_send(const struct shard_route *r, struct shard_send *send);
void shard_client_examine(const struct shard_route *r, struct shard_examine *e);

/* @verb is SHARD_STAT or SHARD_VERIFY. */
int shard_client_info(const struct shard_route *r, enum shard_verb verb,
                      const struct shard_key *key, struct shard_info *out,
                      struct err *err);
/* As peers_list. */
int shard_client_list(const struct shard_route *r, uint32_t group,
                      const struct shard_key *after, struct shard_info *shards,
                      uint16_t max, struct shard_page *out, struct err *err);

/* Asks for the stats of all drives of a server, by the call @c, of which only
 * done is set. @head is kept until then. The answer's head is for
 * shard_stats_decode. */
void shard_client_stats(const struct shard_route *r, struct net_call *c,
                        uint8_t head[SHARD_CLIENT_HEAD_MAX]);

#endif
