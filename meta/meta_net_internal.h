/* meta_net_internal.h: what meta_net.c shares with the files that call members.
 *
 * Threads: the loop, but for what says otherwise.
 */
#ifndef GODWIT_META_META_NET_INTERNAL_H
#define GODWIT_META_META_NET_INTERNAL_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/list.h"
#include "base/threads/loop.h"
#include "meta/meta_core.h"
#include "net/net.h"

#define META_CALL_TIMEOUT_MS 2000
#define META_PROPOSE_TIMEOUT_MS 15000

enum {
    META_PROPOSE = 1,
    META_READ_INDEX = 2,
    META_CONFIRM = 3,
    META_COPY_OPEN = 4,
    META_COPY_READ = 5,
    META_CONTEST = 6
};

struct meta_net {
    struct meta *m;
    struct net *net;

    /* Under mutex; any thread. */
    pthread_mutex_t mutex;
    struct list_node asking; /* meta_net_read.c explains these lists */
    bool closed;
    struct loop_call read_call;

    /* meta_current.h; any thread. @vouched_ms is the start of the latest
     * barrier that has succeeded, by clock_elapsed_ms, or 0. */
    atomic_uint_least64_t vouched_ms;
    atomic_bool is_renewing;

    /* Under the catalogue's apply_mutex. */
    struct list_node applying;

    /* The loop's. */
    struct list_node rounds, committing;
    uint64_t last_round;
    unsigned index_calls;       /* READ_INDEX calls that await their answers */
    uint64_t index_call_ms;     /* when the last one was sent */
    struct list_node forwarded; /* calls whose proposals await an answer */
    unsigned forwards;
    bool asking_target;   /* meta_forgot.c */
    uint64_t era_said_ms; /* clock_mono_ms */

    /* meta_contest.c; any thread. The times are by clock_mono_ms. */
    uint64_t opened_ms;
    atomic_uint_least64_t first_led_ms; /* 0: it has never known a leader */
    atomic_uint rival; /* the server that is being contested, or 0 */

    /* Proposals of other members: requests without an answer, and when the last
     * one came (clock_mono_ms). */
    atomic_uint foreign;
    atomic_uint_least64_t asked_ms;
};

/* A call of ours in flight, and its way back to the loop. */
struct call {
    struct net_call call;
    struct loop_call back;
    struct meta_net *n;
    struct meta_entry *entry;
    uint64_t to;     /* the member that is asked, if the answer needs it */
    uint64_t number; /* the round, or the term of a forward */
    struct list_node node; /* of a forward */
    uint64_t abandon_ms;   /* of a forward to a leader that has failed, or 0 */
    struct buf head, body;
};

/* ---- meta_net.c ---- */

/* A call of NET_META, whose answer runs @fn on the loop. */
struct call *meta_call_new(struct meta_net *n, uint8_t type,
                           uint64_t timeout_ms, void (*fn)(struct loop_call *));
void meta_call_send(struct call *c, uint64_t to);
void meta_call_free(struct call *c);
/* Ends the wait for a leader that has failed and was replaced. */
void meta_abandon_forwards(struct meta_net *n);
/* The other member that leads; 0: none known, or we do. */
uint64_t meta_other_leader(struct meta *m);
/* Do we, and is our own first entry of the term committed? */
bool meta_still_leads(struct meta *m);

/* ---- meta_contest.c ---- */

/* The server @rival has a later era. This ends one of the two processes, or
 * else the rival's next frame tries again. */
void meta_contest_begin(struct meta_net *n, uint32_t rival);
void meta_contest_serve(struct meta_net *n, struct net_request *r);

/* ---- meta_net_read.c ---- */

void meta_readers_init(struct meta_net *n);
/* Another member asks for our index; answered in time. */
void meta_serve_index(struct meta_net *n, struct net_request *r);
/* Refuse all who wait, and all who come. */
void meta_readers_close(struct meta_net *n);

#endif
