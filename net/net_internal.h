/* net_internal.h: what the files of net/ share.
 *
 *     net.c         calls, requests and replies; opening and closing
 *     lane.c        a thread with its event loop and its links
 *     peer.c        the other servers: addresses, and pauses after failures
 *     process.c     which process speaks for each server
 *     screen.c      keeps out servers whose programs are too old
 *     names.c       looks up host names
 *     link.c        one connection: its life, and the frames that it reads
 *     link_write.c  the frames that it writes
 *
 * The first lane accepts connections and carries every service but NET_SHARD.
 * The other lanes, the bulk lanes, carry NET_SHARD. An accepted link moves to
 * one of them if its first request is of that service.
 *
 * Threads: a link belongs to the thread of its lane. net->mutex guards the
 * peers, and is taken before a lane's mutex.
 */
#ifndef GODWIT_NET_NET_INTERNAL_H
#define GODWIT_NET_NET_INTERNAL_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/list.h"
#include "base/sockets/acceptor.h"
#include "base/threads/loop.h"
#include "base/threads/workers.h"
#include "crypto/tls/tls.h"
#include "net/frame.h"
#include "net/net.h"

#define LANES_MAX (1 + NET_BULK_THREADS_MAX)

/* The links that this server opens to a peer. */
enum link_slot {
    SLOT_CONTROL, /* Raft and heartbeats */
    SLOT_OTHER,   /* the rest of the first lane */
    SLOT_BULK,    /* the first of one for each bulk lane */
    SLOTS_MAX = SLOT_BULK + NET_BULK_THREADS_MAX
};

struct lane {
    struct net *net;
    struct loop *loop;
    pthread_t thread;
    struct loop_timer tick;
    uint64_t ticked_ms;
    struct list_node links;
    struct list_node due; /* links to look at before the loop waits */
    uint64_t next_id;     /* of a call */

    pthread_mutex_t mutex; /* guards stopped */
    bool stopped;
};

/* A call on its way: queued for its link, or sent and not answered. */
struct flight {
    struct net_call *call;
    uint64_t id;
    uint64_t deadline_ms;
    bool sent;
    struct list_node node; /* in link->flights */
};

/* A frame waiting to be written. */
struct out_frame {
    struct frame frame;
    struct buf head;      /* own */
    const void *head_ptr; /* or borrowed of @flight's call */
    const void *body;
    void (*release)(void *arg); /* of the body; or NULL: free() what is own */
    void *arg;
    void *own_body;
    struct flight *flight; /* NULL: not a call, or it is over */
    bool has_body_crc;     /* frame.body_crc is set already */
    bool background;       /* later frames may still overtake it */
    size_t overtaken;      /* by so many bytes */
    uint8_t header[FRAME_BYTES];
    size_t written; /* bytes of header, head and body that are encrypted */
    struct list_node node;
};

/* Page-aligned memory for the body of a frame that comes in. */
struct frame_body {
    uint8_t *p; /* NULL: none */
    size_t room;
    bool pooled;
};

#define DIAL_MAX 8 /* addresses of one name that are tried */

/* Where a link connects to. */
struct dial {
    char *address;
    char *numeric[DIAL_MAX];
    size_t count;
    size_t first,
        failed;          /* the one that is tried first; how many have failed */
    struct buf reasons;  /* of those failures */
    uint32_t generation; /* of the peer at that time */
};

enum link_state { LINK_CONNECTING, LINK_SHAKING, LINK_OPEN, LINK_CLOSED };

enum screening : uint8_t {
    SCREEN_DUE,
    SCREEN_ASKED,
    SCREEN_PASSED,
    SCREEN_REFUSED,
    SCREEN_UNANSWERED,
};

struct link {
    struct net *net;
    struct lane *lane; /* stays the same once a request was served */
    struct peer *peer; /* of ours, outbound; NULL: inbound */
    unsigned slot;     /* outbound: in peer->links */
    struct dial dial;  /* outbound */
    enum link_state state;
    struct loop_fd fd;
    uint32_t events;
    struct tls_stream *tls;
    uint32_t server;         /* proven; 0: a stranger */
    uint64_t key_generation; /* of its certificate */
    struct process *process; /* of that server; NULL: it has not said which */
    /* Outbound: nothing is sent until the hello is answered, and the other end
     * has passed the screening. */
    bool greeting;
    enum screening screening;
    struct net_call question; /* for its version; @err says why it is refused */
    struct list_node held;    /* of struct incoming, until that is answered */
    uint64_t probed_ms; /* when a probe was sent, if nothing came since; or 0 */
    uint64_t since_ms, heard_ms, pinged_ms;
    uint64_t moved_ms; /* bytes in bulk last went out, or any came */
    atomic_uint refs;  /* one for being open, one for each unanswered request;
                          the last may go on any thread once stopped */
    size_t unanswered_bytes; /* of requests of this era */
    uint64_t full_ms;        /* since when they are too many to read on; or 0 */
    uint32_t era;

    bool used;    /* a frame came since it opened */
    bool spare;   /* outbound: opened in advance, and not needed so far */
    bool asked;   /* inbound: a request or a message came */
    bool moving;  /* to a bulk lane; the header that was read waits for that */
    bool blocked; /* the socket takes no more for now */

    struct list_node out; /* of struct out_frame */
    size_t out_bytes;
    struct list_node flights;

    /* The frame being read. */
    uint8_t header[FRAME_BYTES];
    size_t have; /* bytes of header, head or body, by what is being read */
    bool in_head, in_body;
    struct frame frame;
    uint8_t *head;
    uint8_t *body; /* in own_body, or a call's into; NULL: it is discarded */
    struct frame_body own_body;
    uint32_t body_crc; /* of what came of it so far */
    bool discard;
    struct flight *reply_to;

    struct list_node node;    /* in lane->links */
    struct list_node due;     /* in lane->due, or in no list */
    struct loop_call arrival; /* at another lane */
};

/* The look-up of a name, on a thread of its own: it may take long. */
struct lookup {
    struct work work;
    struct net *net;
    struct peer *peer;
    char *address;
};

/* Stays until net_close. */
struct peer {
    uint32_t id; /* 0: whoever is at the address */
    char *address;
    char *numeric;         /* its addresses (dial.c); NULL: to be looked up */
    char *preferred;       /* the one to try first; or NULL */
    struct lookup *lookup; /* under way; or NULL */
    struct link *links[SLOTS_MAX]; /* each belongs to the lane of its slot */
    uint32_t generation;           /* rises when the links must end */
    uint64_t failed_ms;            /* the last attempt that failed; 0: none */
    uint64_t backoff_ms;
    struct err why;
    bool forbidden;
    uint64_t key_generation; /* older keys are void */
    struct list_node node;
};

/* A request as the handler has it, and where its answer goes. */
struct incoming {
    struct net_request request;
    struct net *net;
    struct link *link;
    uint64_t id;
    uint8_t *head;
    struct frame_body body;
    size_t bytes;          /* of both; a handler may step over its head */
    uint32_t era;          /* of the link, when it came */
    struct loop_call call; /* its way to another thread */
    struct list_node held; /* in link->held */
    bool has_reply_crc, background;
    uint32_t reply_crc;
    struct out_frame *reply;
};

struct net {
    struct lane lanes[LANES_MAX];
    unsigned lane_count;
    bool started;
    char *address;
    uint32_t server;
    int listen_fd; /* until the start; -1: none */
    int (*resolve)(const char *address, char **numeric, struct err *err);
    void (*on_clone)(void *arg, uint32_t by);
    struct net_screen screen;
    void *arg;
    uint64_t process_id; /* random, not 0 */
    struct pool *bodies; /* of frames that come in */
    struct {
        void (*fn)(void *arg, struct net_request *r);
        void *arg;
    } services[NET_SERVICES];
    atomic_uint_least64_t calls, served, refused, bytes_in, bytes_out;
    atomic_uint links_open, strangers;
    atomic_uint_least64_t links_lost;

    /* These belong to the first lane. */
    struct acceptor acceptor;
    unsigned moved; /* links that it has given to bulk lanes */
    uint64_t trimmed_ms;

    pthread_mutex_t mutex; /* guards all below */
    struct tls_context *tls;
    struct list_node peers, processes;
    struct workers *names; /* looks up; NULL until there is one */
};

/* ---- names.c ---- */

struct addrinfo;

/* getaddrinfo for "HOST:PORT" or "[HOST]:PORT"; @address must have a colon. */
int net_names_find(const char *address, int flags, struct addrinfo **found);
/* Lists all addresses that the system's resolver has for "HOST:PORT"; free().
 * ERR_BAD_INPUT, ERR_UNAVAILABLE. */
int net_names_resolve(const char *address, char **numeric, struct err *err);
/* Returns true if the peer's address is known in numbers. Otherwise it starts
 * the look-up, and sets @err. The caller holds n->mutex. */
bool net_names_known(struct net *n, struct peer *p, struct err *err);
/* Forgets the numeric address. The caller holds n->mutex. */
void net_names_forget(struct peer *p);
/* Ends the thread. Call it after the lanes have stopped. */
void net_names_close(struct net *n);

/* ---- dial.c; the thread of the link ---- */

/* The caller holds the mutex, and the addresses of @p are known. */
void dial_init(struct dial *d, const struct peer *p);
void dial_free(struct dial *d);
/* Returns a socket that is connecting to the current address, or else to a
 * later one. Returns -1 once all have failed; d->reasons then says why. */
int dial_socket(struct dial *d);
/* Gives up the current address. */
void dial_failed(struct dial *d, const char *why);
const char *dial_current(const struct dial *d);
const char *dial_following(const struct dial *d);

/* ---- peer.c; any thread ---- */

/* Returns NULL if the address of server @id was never set. */
struct peer *peer_find(struct net *n, uint32_t id);
/* Returns a new peer for whichever server is at @address. Takes @numeric, the
 * list of its addresses. */
struct peer *peer_at(struct net *n, const char *address, char *numeric);
bool peer_is_forbidden(struct net *n, uint32_t server);
bool peer_key_is_void(struct net *n, uint32_t server, uint64_t generation);
/* Returns the link in @slot, which it opens if there is none. Call it on the
 * lane of that slot. Returns ERR_DENIED for a removed server, and otherwise
 * ERR_UNAVAILABLE. */
int peer_link(struct net *n, struct peer *p, unsigned slot, struct link **out,
              struct err *err);
/* The outbound link @l has received its first frame, so its peer is reachable.
 * Has the lanes open the peer's other links. */
void peer_answered(const struct link *l);
/* The outbound link @l has failed. Sets the pause before the next attempt. */
void peer_failed(const struct link *l, const struct err *why);
/* @server has connected to this one. The next call to it does not wait for the
 * pause after the last failed attempt. */
void peer_reached_us(struct net *n, uint32_t server);
void peer_free_all(struct net *n);

/* ---- process.c; the link's lane ---- */

enum process_verdict {
    PROCESS_ADMITTED,
    PROCESS_RIVAL, /* another process has links, and is being probed */
    PROCESS_CLONE,
};

/* The other end of @l is the process @id, which is not 0. */
enum process_verdict process_admit(struct link *l, uint64_t id);
/* The probe that @rival caused was answered on @l. */
void process_answered(const struct link *l, uint64_t rival);
/* A process is screened only once, on whichever link comes first. */
void process_pass(const struct link *l);
bool process_has_passed(const struct link *l);
void process_leave(struct link *l);     /* it closes */
void process_end_alarms(struct net *n); /* those that are old enough */
void process_free_all(struct net *n);

/* ---- screen.c; the link's lane ---- */

void screen_take_hello(struct link *l, uint32_t format);
/* Returns true if the other end of @l may take part. If that is not known yet,
 * it sends the question. */
bool screen_passes(struct link *l);
/* Takes a request of a link that has not passed. */
void screen_hold(struct link *l, struct incoming *in);

/* ---- lane.c ---- */

void lane_init(struct lane *lane, struct net *n);
void lane_start(struct lane *lane);
/* Runs what was posted, closes the links, and ends the thread. A lane that
 * never @started does this on the caller's thread. */
void lane_stop(struct lane *lane, bool started);
void lane_free(struct lane *lane);
/* Runs @call on the lane. Returns false if the lane has stopped. Any thread. */
bool lane_post(struct lane *lane, struct loop_call *call);
struct lane *lane_of_slot(struct net *n, unsigned slot);
/* Has link_attend called before the loop waits again. So the frames of one
 * round of the loop share TLS records and system calls. */
void lane_attend(struct link *l);

/* ---- link.c ---- */

struct link *link_accept(struct net *n, int fd);
/* Takes what @dial holds. Returns NULL if it cannot even begin. */
struct link *link_connect(struct net *n, struct peer *p, unsigned slot,
                          struct dial *dial, struct err *err);
/* Writes what is queued, and moves the link if it belongs to another lane. */
void link_attend(struct link *l);
/* End it: calls that were sent get ERR_UNKNOWN, others ERR_UNAVAILABLE, or all
 * @status when that is not 0. */
void link_close(struct link *l, int status, const struct err *why);
/* Like link_close, but first writes what the socket takes without waiting. */
void link_finish(struct link *l, int status, const struct err *why);
void link_fail(struct link *l, const char *text);
/* The other end may take part, so an outbound link sends what it has queued. */
void link_end_greeting(struct link *l);
void link_unref(struct link *l);
/* Asks for a sign of life because of @rival. Without one the link fails. */
void link_probe(struct link *l, uint64_t rival);
/* Tells the loop which events the link waits for now. */
void link_watch(struct link *l);
/* Make room for one more that nobody knows: end the oldest of those. */
void link_evict_stranger(struct net *n);
void link_tick(struct link *l, uint64_t now_ms);
/* The lane stood still for @ms, which does not count as the peer's silence. */
void link_excuse(struct link *l, uint64_t ms);
/* A request of @bytes that came in @era was answered: it may read on. */
void link_answered(struct link *l, uint32_t era, size_t bytes);

/* ---- link_write.c ---- */

/* Queues @o, and takes it. */
void link_send(struct link *l, struct out_frame *o);
/* Writes until the queue is empty or the socket is full. The link may fail. */
void link_flush(struct link *l);
/* The call of @f has ended, and its buffers may no longer be used. */
void link_withdraw(struct link *l, const struct flight *f);
void link_drop_queue(struct link *l);
void out_frame_free(struct out_frame *o);

/* ---- net.c ---- */

/* A whole frame that asks or tells; takes head and body. */
void net_incoming(struct link *l, const struct frame *f, uint8_t *head,
                  struct frame_body body);
/* Gives @in to its service's handler. */
void net_dispatch(struct incoming *in);
struct tls_stream *net_stream(struct net *n, bool server);

/* Returns false if there is no memory. These two run on any thread. */
bool net_body_new(struct net *n, size_t len, struct frame_body *out);
void net_body_free(struct net *n, struct frame_body *b);

#endif
