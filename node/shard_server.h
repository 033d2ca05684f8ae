/* shard_server.h: serves this server's drives to the other servers.
 *
 * This is the server side of the shard protocol (shard_wire.h): each NET_SHARD
 * frame becomes a shard_store call. Nothing blocks the network threads. They
 * answer a get of intact bytes in the page cache. Other gets, puts, deletes and
 * examinations are answered from the drive's thread, and a verify runs on a
 * worker. Expired requests are not started, and a put with a wrong checksum is
 * refused.
 *
 * Only cluster members are served. A reply can carry any error of
 * shard_store.h, or one of these:
 *
 *   - ERR_UNAVAILABLE if the drive is not on this server;
 *   - ERR_BAD_INPUT, ERR_CORRUPT or ERR_VERSION if the request is malformed;
 *   - ERR_MISMATCH if the body does not match its checksum;
 *   - ERR_DENIED if the caller is not a cluster member;
 *   - ERR_TIMEOUT if the request has expired;
 *   - ERR_BUSY if one of the limits defined below is reached;
 *   - ERR_CLOSED if the server is stopping.
 *
 * To shut down, call shard_server_stop, net_close, shard_server_free.
 *
 * Threads: create, stop and free the server on one thread.
 */
#ifndef GODWIT_NODE_SHARD_SERVER_H
#define GODWIT_NODE_SHARD_SERVER_H

#include <stddef.h>
#include <stdint.h>

struct net;
struct peers;
struct shard_server;

/* The maximum total size, in bytes, of the puts that are queued for all drives
 * together. */
#define SHARD_SERVER_PUTS_MAX ((size_t)256 << 20)
/* The maximum total size, in bytes, of the puts that are queued for one drive.
 * This limit keeps one hung drive from blocking the others. */
#define SHARD_SERVER_DRIVE_MAX ((size_t)128 << 20)
/* The maximum total size, in bytes, of the buffers that get requests may use at
 * one time. A drive that hangs cannot take all of this limit or the next. */
#define SHARD_SERVER_GETS_MAX ((size_t)128 << 20)
/* The maximum total size, in bytes, of background puts and gets. They count
 * towards none of the limits above, so they take no room from clients. */
#define SHARD_SERVER_BACKGROUND_MAX ((size_t)512 << 20)
#define SHARD_SERVER_VERIFIERS 2     /* for each drive */
#define SHARD_SERVER_VERIFIES_MAX 64 /* queued verifies of one drive */

/* Creates a server that lets other servers use the local drives of @p over the
 * network @n. Both @n and @p must stay valid, and @n must not be started
 * yet. */
struct shard_server *shard_server_new(struct net *n, struct peers *p);
/* Refuses new requests and waits for current ones. Call it before net_close. */
void shard_server_stop(struct shard_server *s);
/* Frees @s, which may be NULL. Call it after net_close, which releases buffers
 * that were being sent. */
void shard_server_free(struct shard_server *s);

/* Counts the requests that were rejected before they reached a drive. */
uint64_t shard_server_refused(struct shard_server *s);

#endif
