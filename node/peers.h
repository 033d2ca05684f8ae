/* peers.h: operations on shards, addressed by drive id.
 *
 * Callers need not know which server a drive is in. For a local drive, these
 * functions call its shard_store directly. For a remote drive, they send a
 * request of the shard protocol (shard_client.h), with a deadline. Looking up a
 * drive takes no lock, even while drives are being added or removed.
 *
 * Every second, a STATS request asks each server for the state of its drives. A
 * server that does not answer counts as unreachable until it answers again.
 * Meanwhile, requests to its drives fail at once. But if a third server still
 * reaches it, all requests go through that one (shard_relay.h).
 *
 * To shut down, close the object store, then call peers_stop, net_close,
 * peers_free.
 *
 * Threads: call peers_add, peers_use_net and peers_stop only at startup or
 * shutdown; any thread may call the rest.
 */
#ifndef GODWIT_NODE_PEERS_H
#define GODWIT_NODE_PEERS_H

#include "node/shard_store.h"

struct net;
struct peers;
struct shard_page;

#define PEERS_TIMEOUT_MS 20000
#define PEERS_REFRESH_MS 1000
#define PEERS_POLL_WAIT_MS 1000
/* A server counts as unreachable if it has not answered for this long. The
 * value must exceed the time that a message can wait to be sent on a busy
 * connection. */
#define PEERS_LOST_MS 5000

struct peers *peers_new(void);
/* Waits for outstanding remote calls and frees @p. It does not close the shard
 * stores of the local drives. */
void peers_free(struct peers *p);

/* ---- the map ---- */

/* Adds the local drive @s, which must outlive @p. */
void peers_add(struct peers *p, struct shard_store *s, uint16_t drive);

struct peers_net_options {
    uint64_t timeout_ms; /* per request; 0: PEERS_TIMEOUT_MS */
    uint64_t refresh_ms; /* between STATS; 0: PEERS_REFRESH_MS */
    /* How long to wait for a server to answer the periodic status poll (STATS).
     * 0 means PEERS_LOST_MS. */
    uint64_t lost_ms;
};
/* Sets the network over which @p reaches other servers. @n must be running and
 * must stay valid. Call this function only once. */
void peers_use_net(struct peers *p, struct net *n,
                   const struct peers_net_options *options);
/* Stops sending requests to other servers. */
void peers_stop(struct peers *p);

/* Changes the id of a local drive from @from to @to. Any thread may call it. */
void peers_renumber(struct peers *p, uint16_t from, uint16_t to);

/* Records that @drive belongs to the server with the id @server, which must not
 * be 0. This replaces any server recorded earlier. The drive must not be
 * local. */
void peers_add_remote(struct peers *p, uint16_t drive, uint32_t server);
/* Forgets a remote drive. Does nothing if the drive is unknown. */
void peers_remove(struct peers *p, uint16_t drive);

/* Returns the shard store of @drive, or NULL if it is not a local drive. */
struct shard_store *peers_store(struct peers *p, uint16_t drive);
/* Sets *@drive and *@store to the id and the shard store of the @i-th local
 * drive. Returns false if there is no such drive. */
bool peers_at(struct peers *p, size_t i, uint16_t *drive,
              struct shard_store **store);

struct peer_info {
    uint16_t drive;
    uint32_t server; /* 0: this one */
};
/* Lists the known drives, both local and remote. It copies at most @max of them
 * to @out, and returns their total number, which may exceed @max. */
size_t peers_all(struct peers *p, struct peer_info *out, size_t max);

/* Call this when a request has arrived from @server, to mark that server as
 * reachable. The server's drives are then used again at once, without waiting
 * for the next periodic status poll (STATS). Any thread may call this function,
 * which does not block. */
void peers_heard(struct peers *p, uint32_t server);

/* The last polls may have missed that a server is back, or that its relay is
 * gone. This polls all servers anew, and waits for the results for at most
 * PEERS_POLL_WAIT_MS. Returns false if no other server has drives. */
bool peers_poll_now(struct peers *p);

/* Returns true if @server has answered lately, without a relay. */
bool peers_reaches(struct peers *p, uint32_t server);
/* Returns the server that relays the requests for @server, or 0. */
uint32_t peers_relay_of(struct peers *p, uint32_t server);

/* ---- how a drive is ---- */

enum peer_state {
    PEER_UP = DRIVE_UP,
    PEER_FULL = DRIVE_FULL,
    PEER_FAILED = DRIVE_FAILED,
    /* The drive's server has stopped answering, or has never answered. */
    PEER_UNREACHABLE,
    PEER_UNKNOWN, /* no such drive */
};
/* Returns a drive's state. The call is cheap, because for a remote drive it
 * returns the state that the drive's server last reported. */
enum peer_state peers_state(struct peers *p, uint16_t drive);
/* Fills @out with the statistics of a drive, like shard_store_stats. For a
 * remote drive, these are the values that its server last reported. If that
 * server does not answer, the state is FAILED, with a reason. Returns false for
 * an unknown drive. */
bool peers_stats(struct peers *p, uint16_t drive,
                 struct shard_store_stats *out);
/* Does the same for the local drive @s. */
void peers_local_stats(struct peers *p, struct shard_store *s,
                       struct shard_store_stats *out);

/* Why a drive is to stay empty, although it may work. */
enum peer_retirement {
    PEER_DRAINED = 1, /* or being drained, alone or with its server */
    PEER_REMOVED = 2,
};
/* Records whether the reason @why @holds for @drive, which need not be known
 * yet. A disk that gets a new id does not inherit the reasons of the old one.
 */
void peers_note_retiring(struct peers *p, uint16_t drive,
                         enum peer_retirement why, bool holds);
bool peers_is_retiring(struct peers *p, uint16_t drive);

/* ---- verbs ---- */

/* These functions put, get or delete a shard on any drive, like
 * shard_store_put, shard_store_get and shard_store_delete. For an unknown drive
 * they call done(ERR_NOT_FOUND) at once. A remote drive can also give
 * ERR_TIMEOUT (no reply in time), ERR_BUSY (too much is queued) or ERR_IO
 * (broken connection). A put may have succeeded despite such an error. */
void peers_put(struct peers *p, uint16_t drive, struct shard_put *put);
void peers_get(struct peers *p, uint16_t drive, struct shard_get *get);
void peers_delete(struct peers *p, uint16_t drive, struct shard_delete *del);
/* Like shard_store_get_now, but returns false for a remote drive. */
bool peers_get_now(struct peers *p, uint16_t drive, struct shard_get *get);

/* Examines a shard on any drive, like shard_store_examine. done() gets the
 * errors of peers_get, but ERR_NOT_FOUND always means that the drive lacks the
 * shard, because an unknown drive gives ERR_IO. */
void peers_examine(struct peers *p, uint16_t drive, struct shard_examine *e);

struct shard_send {
    struct shard_info shard;
    uint16_t target; /* a drive */
    void (*done)(struct shard_send *send, int status, const struct err *err);
};
/* Has the server of the remote @drive copy a shard to another drive, as
 * background work. done() gets the errors of a get. It gets ERR_IO if the other
 * drive did not take the shard. */
void peers_send(struct peers *p, uint16_t drive, struct shard_send *send);

/* Looks up a shard on @drive. If the drive is remote, the call blocks until the
 * drive's server answers. It returns ERR_NOT_FOUND if the shard is missing, and
 * ERR_IO if the drive is unknown or has failed. peers_verify and peers_list
 * block and report errors in the same way. */
int peers_stat(struct peers *p, uint16_t drive, const struct shard_key *key,
               struct shard_info *out, struct err *err);
/* Reads a whole shard, checks every block, and describes the shard in *@out.
 * Even if the result is ERR_CORRUPT, the function tries to fill *@out. If it
 * cannot, it sets @out->length to 0. A shard that is leaving gives ERR_BUSY. */
int peers_verify(struct peers *p, uint16_t drive, const struct shard_key *key,
                 struct shard_info *out, struct err *err);

/* A local shard that may be deleted at any moment, because another drive has a
 * copy. Nobody may delete that copy on the strength of this one. */
struct leaving_shard {
    uint16_t drive;
    struct shard_key key;
    struct list_node node; /* private */
};
/* @l must stay valid between these two calls. */
void peers_leaving_begin(struct peers *p, struct leaving_shard *l);
void peers_leaving_end(struct peers *p, struct leaving_shard *l);

/* Lists up to @max (1..SHARD_LIST_MAX) shards of @drive in key order. The list
 * starts after the key @after, or at the first key if @after is NULL. Only
 * shards of placement group @group are listed, unless @group is
 * SHARD_ANY_GROUP. shard_wire.h explains how to get the next page. */
int peers_list(struct peers *p, uint16_t drive, uint32_t group,
               const struct shard_key *after, struct shard_info *shards,
               uint16_t max, struct shard_page *out, struct err *err);

#endif
