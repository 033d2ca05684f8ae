/* store.h: a whole store: catalogue, drives, objects, identities, keys and
 * jobs.
 *
 * The store contains no HTTP code. gateway/ serves it over HTTP, and background
 * jobs use it directly. Its functions are called in this order:
 *
 *     store_new -> store_open -> store_connect -> store_begin -> store_leave
 *     -> store_end
 *
 * Threads: one thread writes the struct at startup and shutdown; in between,
 * any may read it.
 */
#ifndef GODWIT_STORE_STORE_H
#define GODWIT_STORE_STORE_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/files/folder_lock.h"
#include "erasure/geometry.h"
#include "store/options.h"

struct access;
struct audit;
struct away;
struct bucket_rules;
struct bundler;
struct cluster;
struct drive_order;
struct drives;
struct eraser;
struct err;
struct event_sender;
struct expiry_gate;
struct issuers;
struct job;
struct jobs;
struct lateness;
struct lifecycle;
struct master_keys;
struct meta;
struct meta_bucket;
struct mirror;
struct object_store;
struct pool;
struct rates;
struct recode;
struct server_logs;
struct sessions;
struct witness;
struct workers;

struct store {
    const struct server_options *options;
    const char *region;
    uint64_t part_min_bytes;
    bool made_credentials;
    uint8_t cluster_id[16];
    unsigned partitions; /* of the catalogue */
    struct folder_lock lock;
    bool look_only; /* set by store_open_stopped */
    /* Of enum cluster_role. store_keep_keyless narrows it while others run. */
    _Atomic uint32_t roles;
    struct ec_policy policy;
    uint64_t start_ms;
    atomic_bool ready;
    uint64_t ready_ms; /* set before @ready */
    /* The server is shutting down. It still answers requests, but closes each
     * connection after the response. */
    atomic_bool leaving;
    atomic_bool applied;     /* the file of --apply */
    struct cluster *cluster; /* NULL on a standalone server */
    struct workers *cluster_workers;
    /* In a cluster, this thread waits until a majority of the catalogue's Raft
     * members is available, and then opens @objects. */
    pthread_t opener;
    pthread_mutex_t opener_mutex; /* guards stopping */
    pthread_cond_t opener_cond;
    bool stopping;

    struct pool *pool;
    struct workers *workers;
    /* These store the large chunks of uploads, so that other requests need not
     * queue behind those. */
    struct workers *chunk_workers;
    struct meta *meta;
    struct drive_order *drive_order; /* which folder is which drive */
    struct drives *drives;
    struct object_store *objects;
    struct bucket_rules *rules;
    struct bundler *bundler;
    struct away *away;
    struct access *access;
    struct sessions *sessions;
    struct issuers *issuers;
    struct rates *rates;
    struct audit *audit;
    struct server_logs *server_logs;
    struct master_keys *master;
    struct lifecycle *lifecycle;
    struct expiry_gate *expiry_gate;
    struct witness *witness;
    /* The data folder is a copy, and the catalogue does not know that yet. */
    atomic_bool copied;
    struct mirror *mirror; /* NULL unless store_open has opened the store */
    /* All background jobs. @eraser, @lateness, @events and @recode each point
     * to the state of one of these jobs. */
    struct jobs *jobs;
    struct eraser *eraser;
    struct lateness *lateness;
    atomic_bool purge_awaits_orphans; /* so their search must not rest */
    /* A manifest contradicts the counts on which garbage collection relies. */
    atomic_bool runs_miscounted;
    atomic_bool garbage_is_pinned; /* its last collection left some for reads */
    /* Which server may replace its catalogue (store/repair/replace_turn.h). */
    _Atomic uint64_t replace_turn;
    struct event_sender *events;
    struct recode *recode;
    /* What that job last counted on this server (rewrite/small_shards.h). */
    atomic_ullong shards_counted, shards_small;
    /* What the job "mender" has counted (object/repair/object_outage.h). */
    atomic_ullong outage_chunks;
    /* When timekeeper_tell_soon last sent this server's time to the
     * catalogue. */
    atomic_ullong told_ms;
};

struct store *store_new(const struct server_options *options);
void store_free(struct store *store);
/* Opens the data folder, the catalogue and the drives, and loads root's
 * credentials. In a cluster, @store->objects is opened later, once the
 * catalogue is readable. After a failure, call store_end to clean up. */
int store_open(struct store *store, struct err *err);
/* In a cluster, starts talking to the other servers, and announces that this
 * server serves S3 at @endpoint. No request may be handled before. It does not
 * block. */
void store_connect(struct store *store, const char *endpoint);
/* Makes the store ready for requests. In a cluster, the function returns before
 * the store is ready: it starts a thread that waits for the catalogue and then
 * completes the startup. */
void store_begin(struct store *store);
/* Prepares the store for shutdown. Call it after the last request has finished.
 * From then on, no operation waits for other servers. */
void store_leave(struct store *store);
/* Flushes buffered logs, stops all jobs, hands over leadership, closes
 * everything and frees @store. */
void store_end(struct store *store);

/* Returns true if this server is the leader, which runs the cluster-wide jobs.
 */
bool store_leads(const struct store *store);
/* Returns true if stored bytes may be deleted now. That is not so after a
 * restore, while the drives and the catalogue do not fit each other, or while
 * the catalogue cannot be read. @why then gets the reason. The call may wait
 * for the catalogue's leader. */
bool store_may_delete(struct store *store, struct err *why);
/* Returns true if @job may delete by the rules of @bucket now. Another store
 * may have newer rules or locks for it, so this can ask that store, unless it
 * has answered since @since_ms of the monotonic clock
 * (remotes/guard/expiry_gate.h). */
bool store_may_expire(struct store *store, struct job *job,
                      const struct meta_bucket *bucket, uint64_t since_ms);
/* Shows which of the buckets that were asked about since @since_ms must wait.
 * Returns true if any must. */
bool store_report_expiry(struct store *store, uint64_t since_ms);
/* The gate for every change outside this store: at a remote, or as an event.
 * Returns false, with the reason in @why, unless this is the live store
 * (witness/standing.h). The clients of remote.h ask before each request that is
 * no read. Jobs also ask, so that their work waits instead of failing. */
bool store_may_send(struct store *store, struct err *why);
/* Puts root keys that have just changed on the drives, too. It blocks. */
void store_keys_changed(struct store *store);
/* Returns the timestamp for a new object. That is the local time or the
 * cluster's time, whichever is later, because the ages of objects are measured
 * against the cluster's time. */
uint64_t store_date_ms(const struct store *store);

#endif
