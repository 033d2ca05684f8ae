/* cluster_internal.h: what the files of cluster/ share.
 *
 * Threads: the struct says.
 */
#ifndef GODWIT_CLUSTER_CLUSTER_INTERNAL_H
#define GODWIT_CLUSTER_CLUSTER_INTERNAL_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "base/threads/workers.h"
#include "cluster/ca_cert.h"
#include "cluster/cluster.h"
#include "cluster/identity.h"
#include "cluster/join_wire.h"
#include "cluster/key_shares.h"
#include "cluster/topics.h"
#include "erasure/map_space.h"
#include "meta/tables/registry/meta_cluster.h"
#include "net/net.h"
#include "net/reach.h"
#include "object/object_move.h"

/* Another server, as this one sees it. */
struct peer {
    struct cluster *cluster;
    uint32_t id;
    uint64_t met_ms; /* clock_mono_ms; since then it is asked */
    char address[META_ADDRESS_MAX + 1];
    atomic_bool removed;            /* the keeper sets it under the mutex */
    atomic_uint_least64_t heard_ms; /* clock_mono_ms of its last answer */
    atomic_uint_least64_t clock_ms; /* what its clock said then */
    char version[CLUSTER_VERSION_MAX + 1]; /* of its program; the mutex's */
    uint8_t ca[PKI_FINGERPRINT]; /* the CA's certificate there; the mutex's */
    struct buf alarms;           /* as it last encoded them; the mutex's */
    int64_t offset_ms;           /* of its clock from ours; the mutex's */
    struct buf offers;           /* ids of those it can relay to; the mutex's */
    atomic_bool asked;           /* a ping is on its way */
    struct net_call ping;
    struct peer *next;
};

/* What the keeper remembers of a certificate that is to be renewed; zeroed when
 * it was. */
struct renewal {
    uint64_t since_ms; /* when it became due; all clock_mono_ms */
    uint64_t again_ms; /* not before */
    uint32_t asked;    /* the last server that was */
    bool told;
    uint64_t told_ms;
    struct err why; /* it failed last */
};

/* addresses.c. It belongs to the keeper, and to a worker while it is running.
 */
struct address_search {
    char *const *hints; /* as in cluster_options */
    size_t hint_count;
    atomic_bool running;
    struct work work;
    uint64_t last_ms;        /* clock_mono_ms; only the keeper uses it */
    size_t turn;             /* chooses the hint and the informant */
    uint32_t informant;      /* the server to ask, or 0 */
    struct tls_context *tls; /* for asking at the hint, or NULL */
};

/* What space was last found to be lacking, and for which drives (look.c). */
struct judged_space {
    struct map_space result;
    uint64_t revision; /* of the registry */
    size_t drives_gone;
    uint64_t until_ms;
};

struct served_topic {
    const struct topic *topic; /* NULL: nobody serves it */
    void *arg;
};

struct map_list;
struct meta_stats;
struct surveyor;
struct tls_context;
struct wire_reader;

struct cluster {
    /* Set at open and start. */
    char *name, *zone, *endpoint;
    bool zone_given;
    char *address; /* that others are told */
    uint32_t roles;
    unsigned partitions; /* of the catalogue */
    uint16_t drive_count;
    /* Those beyond drive_count stood in earlier options. */
    uint16_t drives_drawn;
    bool reordered; /* since they were read */
    struct command_drive drives[CLUSTER_DRIVES_MAX];
    uint16_t drive_ids[CLUSTER_DRIVES_MAX]; /* or JOIN_NO_DRIVE */
    /* A removed drive, whose place waits for its new one; or JOIN_NO_DRIVE. The
     * keeper's. */
    uint16_t replaces[CLUSTER_DRIVES_MAX];
    struct identity identity; /* once it runs, ca_cert is the keeper's */
    struct ca_certs ca;
    struct net *net;
    struct meta *meta;
    struct workers *workers;
    void (*give_credentials)(void *arg, struct cluster_keys out[CLUSTER_KEYS]);
    void *credentials_arg;
    char *master_key_path;  /* NULL: what comes is not kept */
    char *join_secret_path; /* NULL: only tokens admit a server */
    struct cluster_root_keys root_keys;
    struct surveyor *surveyor;
    struct served_topic topics[TOPICS];

    /* clock_mono_ms: when it began to ask others, and when it first knew who
     * leads the catalogue; 0: not yet. */
    atomic_uint_least64_t start_ms, leader_ms;

    /* The keeper's. */
    pthread_t keeper;
    struct peer *peers; /* it adds them under the mutex */
    uint64_t revision;  /* of the registry that was last looked at */
    unsigned led;       /* partitions, and since when so many */
    uint64_t led_ms;
    uint64_t vote_at_ms;
    bool drive_was_refused;
    bool tried;  /* to found the cluster */
    bool is_new; /* it joined at this start, and has not caught up since */
    /* This server was: it is so, or the own copy of the registry says so. Any
     * thread. */
    atomic_bool removed, row_removed;
    struct renewal renewal;
    atomic_uint_least64_t certificate_until_ms; /* for other threads */
    struct address_search search;
    uint64_t ca_again_ms; /* not before */

    /* The pinger's. */
    pthread_t pinger;
    struct buf ping; /* what a ping says; others read it too */

    /* The mover's. */
    pthread_t mover;
    struct ec_policy policy;
    uint64_t repair_after_ms;

    struct drives *own_drives;
    struct peers *drive_peers;
    pthread_mutex_t following; /* one at a time follows the registry */
    uint64_t followed;         /* its revision; guarded by it */
    pthread_mutex_t mutex;     /* guards all below */
    pthread_cond_t cond, pinger_cond, mover_cond, unused;
    uint64_t pinged_ms, pinged_before_ms; /* the last two rounds of pings */
    struct object_store *objects;
    uint32_t epoch; /* of the layout that they go by */
    unsigned objects_used;
    bool letting_go;      /* of the objects */
    unsigned topics_used; /* answers under way */
    bool topics_closed;
    bool clock_was_outvoted; /* at the last comparison (clocks.h) */
    struct cluster_progress progress;
    struct judged_space space;
    struct object_arrival arrivals[OBJECT_ARRIVALS_MAX]; /* arrivals.c */
    size_t arrival_count;
    struct key_shares shares; /* root_keys.c */
    bool stopping, started;
    bool replan; /* the mover is to make a new plan */
    bool woken;
};

/* Gives the answer to @r, on a worker (cluster_answer). It is wiped once it is
 * sent. */
typedef int cluster_answer_fn(struct cluster *c, struct net_request *r,
                              struct buf *answer, struct err *err);

/* ---- follow.c ---- */

/* Any thread. */
void cluster_follow(struct cluster *c, const struct meta_registry *r);
/* The objects until they are given back; NULL when there are none (any more).
 */
struct object_store *cluster_objects_take(struct cluster *c);
void cluster_objects_give(struct cluster *c);
bool cluster_goes_on(struct cluster *c);

/* ---- mover.c ---- */

#define CLUSTER_REPLAN \
    3 /* NET_CLUSTER, to who leads; nothing in, nothing out */

void *cluster_mover_main(void *arg);
/* A new plan, now. False: the catalogue is not led here. Any thread. */
bool cluster_replan(struct cluster *c);

/* ---- own_drives.c ---- */

/* Those of the options, with the uuids and ids of DATA/identity/drives; who is
 * not there gets a uuid. */
int cluster_load_drives(struct cluster *c, const struct cluster_options *o,
                        struct err *err);
/* Take the ids (drive_count of them), and save them. */
int cluster_know_drives(struct cluster *c, const uint16_t *ids,
                        struct err *err);
/* Like cluster_know_drives, for the @count ids of the answer to a join. Those
 * beyond drive_count have no folder now. */
int cluster_take_drives(struct cluster *c, const uint16_t *ids, uint16_t count,
                        struct err *err);
/* Those that came after the join: learn their ids from the registry, or have
 * them added to it. The keeper. */
void cluster_name_drives(struct cluster *c, const struct meta_registry *r);
/* Empty folders in the places of drives learn which drives they are to be: the
 * same, or a new one where it was removed. The keeper; @r is the own copy. */
void cluster_place_drives(struct cluster *c, const struct meta_registry *r);

/* ---- gather.c ---- */

/* A member's answer to JOIN_ASK. */
cluster_answer_fn gather_answer;
/* Returns true if @t was derived from this server's join secret. */
bool gather_is_token(const struct cluster *c, const struct pki_token *t);
/* Removes the member whose name and address the new server of @q has, if there
 * is one. Returns ERR_UNAVAILABLE while that is not safe. */
int gather_make_room(struct cluster *c, const struct join_question *q,
                     struct err *err);

/* ---- join.c ---- */

/* Become a member through the server at @o->join. */
int cluster_join(struct cluster *c, const struct cluster_options *o,
                 struct err *err);
/* Propose and wait; frees @command. @by: who asked, or NULL. A refusal's text
 * is the catalogue's own. @result, or NULL, gets the proposal's body. */
int cluster_propose(struct cluster *c, struct buf *command,
                    const struct command_actor *by, uint64_t *result,
                    struct err *err);
/* Call a member at @address by a net of its own, as who has no certificate;
 * @tls is taken. Gives the status; @call has the error. */
int cluster_call_outside(struct tls_context *tls, const char *address,
                         struct net_call *call);
/* Serve NET_JOIN. */
void cluster_serve_joins(struct cluster *c);
/* Addresses of servers, for a start before the catalogue can be asked. */
int cluster_save_servers(const struct cluster *c,
                         const struct join_server *servers, size_t count,
                         struct err *err);
/* Calls @fn for each of them, except for the server of @own. */
int cluster_each_saved_server(const struct identity *own,
                              void (*fn)(void *arg, uint32_t server,
                                         const char *address),
                              void *arg, struct err *err);
int cluster_load_servers(struct cluster *c, struct err *err);
int cluster_load_partitions(struct cluster *c, struct err *err);

/* ---- versions.c ---- */

#define CLUSTER_PING 1 /* NET_CLUSTER; keeper.c answers it */

/* Returns the screening of connections, whose @arg must be the cluster. */
struct net_screen cluster_screen(void);
/* Returns ERR_VERSION if another server runs a release that is too old, unless
 * this version has run on this folder before. It blocks for some seconds if a
 * server is silent. Call it before the catalogue is opened. */
[[nodiscard]] int cluster_check_versions(const struct cluster *c,
                                         struct err *err);
/* Records that this version has opened the catalogue. */
void cluster_note_start(const struct cluster *c);

/* ---- renew.c ---- */

#define CLUSTER_RENEW 2 /* NET_CLUSTER: request and answer are PEM */

/* Renew the certificate if it is time; the keeper, each round. May wait for
 * another server's answer. */
void cluster_renew(struct cluster *c);
/* Such a request: a certificate for the server that asks. */
cluster_answer_fn cluster_answer_renewal;
/* JOIN_RENEW: for the server that joined by this request. */
cluster_answer_fn cluster_answer_ended;

/* ---- ca.c ---- */

#define CLUSTER_CA 12 /* NET_CLUSTER: nothing in; the CA's certificate, PEM */

/* Exchange the CA's certificate if it is time, or the leader has another; the
 * keeper. */
void cluster_keep_ca(struct cluster *c, const struct meta_stats *stats);
/* The identity has another: go by it. */
int cluster_use_ca(struct cluster *c, struct err *err);
cluster_answer_fn cluster_answer_ca;

/* ---- addresses.c ---- */

#define CLUSTER_ADDRESSES 31 /* NET_CLUSTER: nothing in; ids and addresses */

void cluster_answer_addresses(struct cluster *c, struct net_request *r);
/* Asks for the addresses of silent servers, if that is due. The keeper. */
void cluster_search_addresses(struct cluster *c, bool has_leader);
/* Gives this server's address in a spelling that no other row of @r has. The
 * registry refuses duplicates, so servers that have swapped their addresses
 * would wait for each other. Until the other has moved, the port gets a leading
 * zero. */
char *cluster_address_to_register(const struct cluster *c,
                                  const struct meta_registry *r);

/* ---- voters.c ---- */

#define CLUSTER_ROLL_CALL 30 /* NET_CLUSTER: nothing in, nothing out */

void cluster_answer_roll_call(struct cluster *c, struct net_request *r);
/* Makes the next change to the members of a @partition that is led here.
 * Returns false if there is none, if it is not safe now, or if it failed. The
 * keeper. */
bool cluster_change_voters(struct cluster *c, unsigned partition,
                           const struct meta_registry *r);
/* Returns true if every partition has a quorum without @server. It blocks. */
bool cluster_can_spare(struct cluster *c, const struct meta_registry *r,
                       uint32_t server);

/* ---- spread.c ---- */

#define CLUSTER_CATCH_UP 32 /* NET_CLUSTER: nothing in, nothing out */

void cluster_answer_catch_up(struct cluster *c, struct net_request *r);

/* ---- relay.c ---- */

#define CLUSTER_RELAYED 128   /* in the type of a request for another server */
#define CLUSTER_HEARD_MS 5000 /* a server that answered within is heard */

/* These two write and read the end of a pong. The second needs the mutex. */
void cluster_put_offers(struct cluster *c, struct buf *pong);
void cluster_take_offers(struct peer *p, struct wire_reader *pong);
bool cluster_peer_is_heard(const struct peer *p, uint64_t now);
/* Returns what the pings say about the way to @p. Needs the mutex. */
struct reach cluster_reach_of(const struct cluster *c, const struct peer *p);
/* Returns the server through which alone @server answers, or 0. */
uint32_t cluster_relay_of(struct cluster *c, uint32_t server);
/* Returns true if a request of @type can reach @server now. */
bool cluster_can_ask(struct cluster *c, uint32_t server, uint8_t type);
/* Like net_call, but through a relay if that is necessary, and possible for the
 * call's type. @head must be empty. Free it when the call has ended. */
void cluster_call(struct cluster *c, uint32_t server, struct net_call *call,
                  struct buf *head);
/* The same for net_call_wait. */
int cluster_call_wait(struct cluster *c, uint32_t server,
                      struct net_call *call);
/* Returns another server to which @server answers now, or 0. Ask this before
 * doing anything irreversible to a silent server. It blocks. */
uint32_t cluster_witness_of(struct cluster *c, uint32_t server);
cluster_answer_fn cluster_answer_relayed;

/* ---- flight.c ---- */

#define CLUSTER_FLIGHT 4 /* NET_CLUSTER: a run; is a put of it in flight? */

void cluster_answer_flight(struct cluster *c, struct net_request *r);

/* ---- arrivals.c ---- */

#define CLUSTER_ARRIVALS 11 /* NET_CLUSTER, to who leads; nothing in */

/* The mover is about to copy a slot to @drive. At most OBJECT_ARRIVALS_MAX,
 * until they end. */
void cluster_arrival_begin(struct cluster *c, uint32_t group, unsigned slot,
                           uint16_t drive);
/* The layout has them, or never will. */
void cluster_arrivals_end(struct cluster *c);
void cluster_answer_arrivals(struct cluster *c, struct net_request *r);

/* ---- owed.c ---- */

#define CLUSTER_OWED 13 /* NET_CLUSTER, to each server; nothing in */

struct cluster_owed {
    uint64_t chunks_lost; /* that cannot be read now, as one server finds */
    struct err why;       /* it may last, or may not be so; "": it is at it */
};

/* Asks all servers except @but which shards are not rebuilt yet, and removes
 * the slots of these from @maps, the layout of @r. If a server does not answer,
 * all slots of its drives are removed. Blocks. */
void cluster_take_out_owed(struct cluster *c, const struct meta_registry *r,
                           uint32_t but, struct map_list *maps,
                           struct cluster_owed *out);
cluster_answer_fn cluster_answer_owed;

/* ---- survey.c ---- */

#define CLUSTER_SURVEY 19 /* NET_CLUSTER, to each server */

struct surveyor *cluster_surveyor_new(void);
void cluster_surveyor_free(struct surveyor *v);
void cluster_answer_survey(struct cluster *c, struct net_request *r);

/* ---- topics.c ---- */

#define CLUSTER_TOPIC                                      \
    21 /* NET_CLUSTER, to each server; the reply is a body \
        */

cluster_answer_fn cluster_answer_topic;

/* ---- ask.c ---- */

#define CLUSTER_ASK_MS 6000 /* more than a read of the catalogue may take */

/* Have @fn answer @r: of anybody, or of servers only. */
void cluster_answer(struct cluster *c, struct net_request *r,
                    cluster_answer_fn *fn);
void cluster_answer_server(struct cluster *c, struct net_request *r,
                           cluster_answer_fn *fn);
/* Ask @server and append what it answers. The error names it. */
int cluster_ask(struct cluster *c, uint32_t server, uint8_t type,
                const struct buf *question, struct buf *answer,
                struct err *err);

/* ---- issue.c ---- */

#define CLUSTER_ISSUE                                      \
    5 /* NET_CLUSTER: a certificate for a port or a device \
       */

cluster_answer_fn cluster_answer_issue;

/* ---- root_keys.c ---- */

#define CLUSTER_ROOT_KEYS 10 /* NET_CLUSTER: the new key and the present */
#define CLUSTER_ROOT_LOST 20 /* NET_CLUSTER: after the loss of a key file */

cluster_answer_fn cluster_answer_root_keys;
cluster_answer_fn cluster_answer_root_lost;

_Static_assert(CLUSTER_FLIGHT != CLUSTER_REPLAN &&
                   CLUSTER_FLIGHT != CLUSTER_RENEW &&
                   CLUSTER_ISSUE != CLUSTER_FLIGHT &&
                   CLUSTER_ISSUE != CLUSTER_REPLAN,
               "requests of one service");

/* ---- keeper.c ---- */

void *cluster_keeper_main(void *arg);
void *cluster_pinger_main(void *arg);
/* cluster_is_starting, by the times of struct cluster. Pure. */
bool cluster_start_lasts(uint64_t start_ms, uint64_t leader_ms,
                         uint64_t now_ms);
/* Peers are only added in front, so the rest of the list needs no lock. */
const struct peer *cluster_first_peer(struct cluster *c);
/* Returns false if @server answers nobody, and has not answered here for some
 * seconds. It blocks for that long. Any thread. */
bool cluster_may_run(struct cluster *c, uint32_t server);
void cluster_serve_pings(struct cluster *c);
/* There is something to look at. Any thread. */
void cluster_wake(struct cluster *c);
/* Ask the catalogue for a place for one more drive of this server. */
void cluster_add_drive(struct cluster *c, const struct command_drive *drive);
void cluster_free_peers(struct cluster *c);
/* @server is at @address. The keeper, or before it runs. */
void cluster_meet(struct cluster *c, uint32_t server, const char *address);

#endif
