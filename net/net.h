/* net.h: calls between the servers of a cluster, over one port.
 *
 * Each server listens on one cluster port, and keeps several connections to
 * each other server, using TLS 1.3 with mutual authentication (crypto/tls.h). A
 * call is a frame (net/frame.h) that carries its deadline. Many calls share a
 * connection, and replies may come in any order. A message is a frame without a
 * reply, and may be lost.
 *
 * NET_SHARD has connections and threads of its own, the bulk threads, so that
 * it can use several cores and no other service waits behind it. The frames of
 * any other service arrive in the order in which they were sent; those of
 * NET_SHARD do if they have the same @stream.
 *
 * A connection without a certificate may make only NET_JOIN calls. A removed
 * server is refused by its id, even with a valid certificate (net_forbid).
 *
 * Limits: at most NET_STRANGERS_MAX unauthenticated connections, each closed
 * after NET_STRANGER_MS; NET_FRAME_MAX bytes per frame; and NET_QUEUE_MAX
 * queued bytes per connection, beyond which calls get ERR_BUSY and messages are
 * dropped.
 *
 * Threads: call net_open and net_close from one thread, and net_serve before
 * net_start; any thread may call the rest. Callbacks run on the net's own
 * threads and must not block. Those of NET_SHARD may run on several threads at
 * once; all others run on one.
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

/* The most threads that carry shards, called bulk threads. Each needs its own
 * connection to every other server. */
#define NET_BULK_THREADS_MAX 8
#define NET_STRANGERS_MAX 256
#define NET_STRANGER_MS 10000
#define NET_HEAD_MAX ((size_t)1 << 20)
#define NET_BODY_MAX ((size_t)17 << 20)
#define NET_QUEUE_MAX ((size_t)256 << 20)

/* The service that handles a frame. */
enum net_service {
    NET_JOIN = 1,    /* the only one allowed without a certificate */
    NET_RAFT = 2,    /* Raft messages of the catalogue's partitions */
    NET_META = 3,    /* proposals and reads for the leader */
    NET_SHARD = 4,   /* the shard protocol */
    NET_CLUSTER = 5, /* heartbeats, status, the map */
    NET_RATES = 6,   /* each server's use of rate limits */
    NET_SERVICES = 8
};

struct net_options {
    const char *listen; /* "ADDR:PORT"; NULL: only make calls */
    /* The TLS context, which the net takes ownership of. Pass NULL if
     * net_become will supply it later. */
    struct tls_context *tls;
    uint32_t server; /* this server's id; 0 until it has joined */
    /* At most NET_BULK_THREADS_MAX; 0 means one for every two cores. */
    unsigned bulk_threads;
    /* Resolves a host name to a numeric address, which the caller frees. It may
     * block: it runs on its own thread, or on the caller of net_call_address.
     * NULL means the system's resolver. */
    int (*resolve)(const char *address, char **numeric, struct err *err);
};

/* Opens the cluster port. Returns ERR_BAD_INPUT for an invalid address, and
 * ERR_IO if it cannot listen there. */
int net_open(const struct net_options *options, struct net **out,
             struct err *err);
/* Sets the identity of a net that was opened before the server had one. Takes
 * ownership of @tls. Call it before net_start. */
void net_become(struct net *n, uint32_t server, struct tls_context *tls);
/* Closes the net. Every incoming request must have been answered. */
void net_close(struct net *n);
void net_start(struct net *n); /* starts the threads */
/* Stops the threads. Current and future calls fail with ERR_CLOSED, and replies
 * are discarded. net_close also does this. */
void net_stop(struct net *n);
/* Returns the listening address as "ADDR:PORT", with the real port if 0 was
 * given. */
const char *net_address(const struct net *n);
/* Uses a renewed certificate for new connections. */
void net_renew(struct net *n, struct tls_context *tls);

/* ---- whom to call ---- */

/* Sets the address of @server. A change closes the existing connections. */
void net_peer(struct net *n, uint32_t server, const char *address);
/* Disconnects a removed server. From now on its requests get ERR_DENIED, which
 * tells that server that it was removed. */
void net_forbid(struct net *n, uint32_t server);

/* ---- calls ---- */

struct net_call {
    /* The request. Its buffers must stay valid until done() is called. */
    uint8_t service, type;
    const void *head; /* the service's own header */
    size_t head_len;
    const void *body; /* bulk data, or NULL */
    size_t body_len;
    /* The body's CRC32C, if the caller has already computed it. */
    bool has_body_crc;
    uint32_t body_crc;
    unsigned stream; /* NET_SHARD: chooses the connection */
    uint64_t timeout_ms;
    /* The reply's body goes to @into if it fits in @into_max bytes, and
     * otherwise to reply_body. */
    void *into;
    size_t into_max;
    void (*done)(struct net_call *c);
    /* The answer, valid in and after done(). @status is 0, the handler's error,
     * ERR_TIMEOUT (no reply in time), ERR_BUSY (too much is queued), ERR_DENIED
     * (the caller or the server is not a member of the cluster), ERR_CLOSED
     * (the net was stopped), ERR_UNAVAILABLE (never sent) or ERR_UNKNOWN (the
     * connection broke after it was sent). */
    int status;
    struct err err;        /* the error message, which names the server */
    struct buf reply_head; /* the caller frees */
    struct buf reply_body; /* the caller frees it; empty if @into was used */
    size_t body_got;
    uint32_t body_got_crc; /* CRC32C of those bytes, computed on arrival */
    struct net_call *next; /* private */
};

void net_call(struct net *n, uint32_t server, struct net_call *c);
/* Makes a call, waits for it, and returns its status. @c->done is not used. */
int net_call_wait(struct net *n, uint32_t server, struct net_call *c);
/* Calls @address without knowing the server's id, as a join does. Returns
 * ERR_DENIED also if that server is not in the expected cluster. */
int net_call_address(struct net *n, const char *address, struct net_call *c);

/* Sends a message that gets no reply. @head and @body, which may be NULL, are
 * copied. The message is lost if the server is unreachable. */
void net_send(struct net *n, uint32_t server, uint8_t service, uint8_t type,
              const void *head, size_t head_len, const void *body,
              size_t body_len);

/* ---- serving ---- */

struct net_request {
    uint32_t server; /* id of the authenticated sender, or 0 */
    uint8_t service, type;
    /* False for a one-way message. The handler must still call net_reply, to
     * free the request. */
    bool wants_reply;
    /* A time on clock_mono_ms. A reply after this time is discarded. */
    uint64_t deadline_ms;
    const uint8_t *head;
    size_t head_len;
    const uint8_t *body; /* page-aligned */
    size_t body_len;
    uint32_t body_crc; /* CRC32C of the body, computed on arrival */
};

/* Registers @fn for the frames of @service. @fn must call net_reply exactly
 * once for each frame, and may advance head and head_len as it reads. */
void net_serve(struct net *n, enum net_service service,
               void (*fn)(void *arg, struct net_request *r), void *arg);
/* Sends the reply and frees @r. @status is 0 or an ERR_* code, and @text an
 * optional reason. @head is copied. @body is copied too, unless @release is
 * given: then it must stay valid until release(arg) is called, on any thread
 * and possibly before this returns. */
void net_reply(struct net *n, struct net_request *r, int status,
               const char *text, const void *head, size_t head_len,
               const void *body, size_t body_len, void (*release)(void *arg),
               void *arg);

/* Supplies the CRC32C of the reply's body, so that it is not computed again.
 * This is optional, and must come before net_reply. */
void net_reply_body_crc(struct net_request *r, uint32_t crc);

struct net_stats {
    /* @links counts open connections, and @strangers the unauthenticated
     * ones. */
    uint64_t links, strangers;
    uint64_t calls, calls_failed, served, refused;
    uint64_t bytes_in, bytes_out; /* plaintext bytes, without TLS overhead */
};
void net_stats(struct net *n, struct net_stats *out);

#endif
