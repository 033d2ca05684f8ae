/* net.h: remote procedure calls between a cluster's servers, over one port.
 *
 * Each server listens on one cluster port, and keeps several connections to
 * each other server, using TLS 1.3 with mutual authentication
 * (crypto/tls/tls.h). A "call" is a request frame (net/frame.h) that carries a
 * deadline and expects a reply. Many calls share a connection, and replies may
 * come in any order. A "message" is a frame that gets no reply, and may be
 * lost.
 *
 * Each frame is addressed to a service (enum net_service). The NET_SHARD
 * service has its own connections and its own threads (the "bulk threads"), so
 * that it can use several cores and does not delay other services. Two
 * NET_SHARD frames are sure to arrive in order only if their calls have the
 * same value in the field @stream. The frames of every other service arrive in
 * the order in which they were sent. A frame that is marked as background work
 * lets later ones go first, but such frames keep a fifth of a busy connection.
 *
 * A connection without a certificate may make only NET_JOIN calls. A removed
 * server is refused by its id, even with a valid certificate (net_forbid).
 * Only one process at a time is accepted as a server (net/process.c).
 *
 * Limits: there are at most NET_STRANGERS_MAX unauthenticated connections, and
 * each is closed after NET_STRANGER_MS. A frame carries a head (the service's
 * own fields) of at most NET_HEAD_MAX bytes, and a body (bulk data) of at most
 * NET_BODY_MAX bytes. At most NET_QUEUE_MAX bytes are queued per connection;
 * beyond that, calls fail with ERR_BUSY and messages are dropped.
 *
 * Threads: call net_open and net_close from one thread, and net_serve before
 * net_start; any thread may call the rest. Callbacks run on this module's own
 * threads and must not block. NET_SHARD callbacks may run on several threads at
 * once; all other callbacks run on a single thread.
 */
#ifndef GODWIT_NET_NET_H
#define GODWIT_NET_NET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"

struct net;
struct tls_context;

/* The maximum number of bulk threads, which send and receive shards. Each bulk
 * thread needs its own connection to every other server. */
#define NET_BULK_THREADS_MAX 8
#define NET_STRANGERS_MAX 256
#define NET_STRANGER_MS 10000
#define NET_HEAD_MAX ((size_t)1 << 20)
#define NET_BODY_MAX ((size_t)17 << 20)
#define NET_QUEUE_MAX ((size_t)256 << 20)

/* The service that handles a frame. */
enum net_service {
    /* The service for joining the cluster. It is the only service that a peer
     * without a certificate may call. */
    NET_JOIN = 1,
    NET_RAFT = 2, /* messages of the catalogue's Raft groups */
    /* Requests to the catalogue, such as writes and reads that are forwarded to
     * the Raft leader. */
    NET_META = 3,
    NET_SHARD = 4,   /* the shard protocol */
    NET_CLUSTER = 5, /* heartbeats, status, the map */
    /* The service with which servers tell each other how much of the
     * cluster-wide rate limits they need. */
    NET_RATES = 6,
    NET_LIVE = 7, /* live readings, and who follows them */
    NET_SERVICES = 8
};

/* Keeps out the servers whose programs are too old (net/screen.c). Calls to and
 * from them fail with ERR_UNAVAILABLE, and messages are dropped. All zeros let
 * every server in. */
struct net_screen {
    uint32_t own_format, oldest_format;
    /* The request, without a head, to which every release replies with its
     * version. It goes to a server that does not name a sufficient format. */
    uint8_t service, type;
    /* Returns 0 if the head of that @reply is acceptable. It gets the @arg of
     * the options, and may run on any of this module's threads. */
    int (*validate)(void *arg, uint32_t server, const struct buf *reply,
                    struct err *err);
};

struct net_options {
    /* The "ADDR:PORT" to listen on, or NULL to make outgoing calls only. */
    const char *listen;
    /* The TLS context. net_open takes ownership of it. Pass NULL if net_become
     * will supply it later. */
    struct tls_context *tls;
    uint32_t server; /* this server's id; 0 until it has joined */
    /* The number of threads that send and receive shards, at most
     * NET_BULK_THREADS_MAX. 0 means one thread for every two cores. */
    unsigned bulk_threads;
    /* A callback that resolves "HOST:PORT" to its numeric addresses, with a
     * space between them, which the caller frees. The callback may block,
     * because it runs either on a separate thread or on the thread that called
     * net_call_address. If this field is NULL, the system's resolver is used.
     */
    int (*resolve)(const char *address, char **numeric, struct err *err);
    /* Called when the server @by reports that another running process has this
     * server's identity, and was there first. It may be called several times,
     * and on any of this module's threads. It may be NULL. */
    void (*on_clone)(void *arg, uint32_t by);
    struct net_screen screen;
    void *arg;
};

/* Opens the cluster port. Returns ERR_BAD_INPUT for an invalid address, and
 * ERR_IO if it cannot listen there. */
int net_open(const struct net_options *options, struct net **out,
             struct err *err);
/* Sets this server's id and TLS context, if they were not yet known at
 * net_open. Takes ownership of @tls. Call it before net_start. */
void net_become(struct net *n, uint32_t server, struct tls_context *tls);
/* Closes the cluster port and frees @n. Every incoming request must already
 * have been answered with net_reply. */
void net_close(struct net *n);
void net_start(struct net *n); /* starts the threads */
/* Stops the threads. Current and future calls fail with ERR_CLOSED, and replies
 * are discarded. net_close also does this. */
void net_stop(struct net *n);
/* Returns the listening address as "ADDR:PORT", with the port that the system
 * chose if port 0 was requested. */
const char *net_address(const struct net *n);
/* Switches to the context @tls, which has a renewed certificate, for all new
 * connections. Takes ownership of @tls. */
void net_renew(struct net *n, struct tls_context *tls);

/* ---- whom to call ---- */

/* Sets the address of @server. If the address has changed, the existing
 * connections to that server are closed. */
void net_peer(struct net *n, uint32_t server, const char *address);
/* Returns the address of @server, which the caller frees, or NULL. */
char *net_peer_address(struct net *n, uint32_t server);
/* Disconnects a server that was removed from the cluster. From now on, requests
 * from that server fail with ERR_DENIED. This error tells the server that it
 * has been removed. */
void net_forbid(struct net *n, uint32_t server);
/* Voids the keys of @server that are older than @generation (crypto/tls/pki.h),
 * and ends their connections. Whoever uses one counts as having no certificate.
 */
void net_void_keys(struct net *n, uint32_t server, uint64_t generation);

/* ---- calls ---- */

struct net_call {
    /* The caller describes the request by setting the fields from here down to
     * @done. The request's buffers must stay valid until done() is called. */
    uint8_t service, type;
    const void *head; /* the service's own header */
    size_t head_len;
    const void *body; /* bulk data, or NULL */
    size_t body_len;
    /* Set this to true if the caller has already computed the body's CRC32C and
     * stored it in @body_crc. */
    bool has_body_crc;
    uint32_t body_crc;
    unsigned stream; /* NET_SHARD: chooses the connection */
    bool background; /* other frames may overtake the request */
    uint64_t timeout_ms;
    /* An optional buffer of @into_max bytes for the reply's body. A body that
     * does not fit is stored in @reply_body instead. */
    void *into;
    size_t into_max;
    void (*done)(struct net_call *c);
    /* The result of the call. This field and those below are valid from the
     * moment done() is called. @status is 0 on success, the error that the
     * remote handler returned, or one of these:
     *
     *     ERR_TIMEOUT      no reply arrived in time
     *     ERR_BUSY         too much data is queued
     *     ERR_DENIED       one of the two servers is not in the cluster
     *     ERR_CLOSED       net_stop or net_close was called
     *     ERR_UNAVAILABLE  the request was never sent
     *     ERR_UNKNOWN      the connection broke after the request was sent
     */
    int status;
    struct err err;        /* the error message, which names the server */
    struct buf reply_head; /* the caller frees */
    /* The reply's body, which the caller frees. This buffer is empty if the
     * body was stored in the caller's buffer @into instead. */
    struct buf reply_body;
    size_t body_got;
    /* The CRC32C of the reply's body, computed on arrival. */
    uint32_t body_got_crc;
    struct net_call *next; /* private */
};

void net_call(struct net *n, uint32_t server, struct net_call *c);
/* Makes a call, waits for it, and returns its status. @c->done is not used. */
int net_call_wait(struct net *n, uint32_t server, struct net_call *c);
/* Like net_call_wait, but calls the server at @address, whose id need not be
 * known. A joining server uses this. The call also fails with ERR_DENIED if the
 * server at @address is not in the expected cluster. */
int net_call_address(struct net *n, const char *address, struct net_call *c);

/* Sends a message that gets no reply. @head and @body are copied, and either
 * may be NULL. The message is lost if the server is unreachable. */
void net_send(struct net *n, uint32_t server, uint8_t service, uint8_t type,
              const void *head, size_t head_len, const void *body,
              size_t body_len);

/* ---- serving ---- */

struct net_request {
    uint32_t server;         /* the sender's id; 0 if it is not authenticated */
    uint64_t key_generation; /* of the sender's certificate */
    uint8_t service, type;
    /* False for a one-way message. The handler must still call net_reply, to
     * free the request. */
    bool wants_reply;
    /* When the call times out, as a clock_mono_ms time. A later reply is
     * discarded. */
    uint64_t deadline_ms;
    const uint8_t *head;
    size_t head_len;
    const uint8_t *body; /* page-aligned */
    size_t body_len;
    uint32_t body_crc; /* CRC32C of the body, computed on arrival */
};

/* Registers @fn as the handler for incoming calls and messages of @service. @fn
 * must call net_reply exactly once for each request. @fn may modify @r->head
 * and @r->head_len as it parses the head. */
void net_serve(struct net *n, enum net_service service,
               void (*fn)(void *arg, struct net_request *r), void *arg);
/* Sends the reply and frees @r. @status is 0 or an ERR_* code, and @text an
 * optional reason. @head is copied. @body is copied too if @release is NULL.
 * Otherwise @body must stay valid until release(arg) is called, which may
 * happen on any thread and even before net_reply returns. */
void net_reply(struct net *n, struct net_request *r, int status,
               const char *text, const void *head, size_t head_len,
               const void *body, size_t body_len, void (*release)(void *arg),
               void *arg);

/* Supplies the CRC32C of the reply's body, so that net_reply need not compute
 * the CRC again. This call is optional, and must come before net_reply. */
void net_reply_body_crc(struct net_request *r, uint32_t crc);

/* Lets other frames overtake the reply. This call must come before net_reply.
 */
void net_reply_in_background(struct net_request *r);

struct net_stats {
    /* @links is the number of open connections. @strangers is the number of
     * open connections whose peer is not authenticated. */
    uint64_t links, strangers;
    /* Connections to other servers that have ended after they were used. */
    uint64_t links_lost;
    uint64_t calls, served, refused;
    uint64_t bytes_in, bytes_out; /* plaintext bytes, without TLS overhead */
};
void net_stats(struct net *n, struct net_stats *out);

#endif
