/* cluster.h: this server's membership in a cluster.
 *
 * This module loads the server's keys and certificates, and founds or joins a
 * cluster if needed. It opens the cluster port, and updates the peers'
 * addresses from the catalogue. On the leader, the module also chooses the Raft
 * voters, which are up to CLUSTER_VOTERS servers with the role meta
 * (cluster/members.h). Start and stop the module in this order:
 *
 *     cluster_open      loads the keys and opens the cluster port
 *     meta_open         takes the results of cluster_net and cluster_server
 *     cluster_start     starts the network and the background threads
 *     ...
 *     cluster_stop      stops all traffic
 *     (stop workers)    waits for any worker that is still handling a join
 *     meta_close
 *     cluster_close
 *
 * Threads: call the functions in the list above from one thread. The module
 * runs three background threads of its own. The pinger finds out which servers
 * answer, the keeper follows the registry and chooses the voters, and the mover
 * moves shards between drives.
 */
#ifndef GODWIT_CLUSTER_CLUSTER_H
#define GODWIT_CLUSTER_CLUSTER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "erasure/geometry.h"

struct alarms;
struct buf;
struct ca_cert;
struct cluster;
struct command_actor;
struct drives;
struct err;
struct meta;
struct meta_registry;
struct net;
struct object_arrival;
struct object_store;
struct workers;

#define CLUSTER_VOTERS 5
#define CLUSTER_DRIVES_MAX 64
/* The maximum length of a Godwit version string, in bytes. */
#define CLUSTER_VERSION_MAX 31

enum cluster_role {
    CLUSTER_ROLE_GATEWAY = 1,
    CLUSTER_ROLE_NODE = 2,
    CLUSTER_ROLE_META = 4,
};
#define CLUSTER_ROLES_ALL 7u

/* An access key and secret key of the root user. A server has two such pairs
 * while the root credentials are being rotated, and the new pair comes first.
 * Both strings of an unused pair are NULL. */
struct cluster_keys {
    char *access_key, *secret_key;
};
#define CLUSTER_KEYS 2

/* Parses a list of roles such as "gateway,node". If a role is unknown, the
 * function returns ERR_BAD_INPUT with a message that names the role. */
int cluster_roles_parse(const char *text, uint32_t *out, struct err *err);

/* The drives that a server without a data folder has found in its folders. */
struct cluster_held {
    bool any;
    uint8_t cluster[16];
    uint16_t ids[CLUSTER_DRIVES_MAX]; /* 0xffff: the folder holds none */
    bool may_lack; /* the server is meant to run without some of its drives */
};

struct cluster_options {
    const char *data;
    const char *listen;    /* address of the cluster port */
    const char *advertise; /* address for other servers; NULL: same as listen */
    /* The address of a cluster member through which to join, or NULL. */
    const char *join;
    const char *token; /* for the first join */
    /* Addresses at which members may be found. They are kept, not copied. */
    char *const *hints;
    size_t hint_count;
    /* The file with the secret that admits servers (gather.h), or NULL. */
    const char *join_secret_path;
    const char *name; /* server name; NULL: the host name */
    const char *zone; /* NULL: it stays as it is */
    uint32_t roles;
    size_t drive_count;
    /* For each line of DATA/identity/drives, the line that comes in its place
     * from now on; or NULL. The first @drive_count drives are in use. */
    const uint8_t *places;
    uint32_t weights[CLUSTER_DRIVES_MAX]; /* MiB */
    /* With any of these, a join is a return (cluster/returning.h). */
    struct cluster_held held;
    /* The id that the cluster gets if this server founds it. */
    uint8_t cluster_id[16];
    /* The number of catalogue partitions. If it is 0, the server uses the
     * number that the cluster already has. */
    unsigned partitions;
    /* The erasure code that the cluster gets if this server founds it. */
    struct ec_policy policy;
    /* The path of the file in which this server stores the root key that it
     * receives when it joins a cluster. If the path is NULL, the key is not
     * stored. */
    const char *master_key_path;
    uint64_t repair_after_ms; /* a drive absent for this long counts as lost */
    /* This callback stores the root credentials that the server receives when
     * it joins. The callback runs before the join is recorded as complete,
     * because a completed join is never repeated. The callback may be NULL. */
    int (*keep_credentials)(void *arg,
                            const struct cluster_keys keys[CLUSTER_KEYS],
                            struct err *err);
    /* This callback copies this server's root credentials to @out, so that they
     * can be sent to a joining server. The caller frees the copies. */
    void (*give_credentials)(void *arg, struct cluster_keys out[CLUSTER_KEYS]);
    void *arg;
};

/* Loads this server's keys and certificates, and opens the cluster port. At the
 * first start, it founds or joins a cluster. It can return:
 * - ERR_DENIED if the token is invalid, or this server was removed;
 * - ERR_EXISTS if another server has the same name, address or drive;
 * - ERR_UNAVAILABLE if the server at @join cannot be reached;
 * - ERR_TIMEOUT or ERR_UNKNOWN if it is unknown whether the join succeeded, in
 *   which case the next start repeats the join;
 * - ERR_IO or ERR_BAD_INPUT if the port cannot be opened;
 * - ERR_LIMIT or ERR_CORRUPT. */
int cluster_open(const struct cluster_options *options, struct cluster **out,
                 struct err *err);

struct net *cluster_net(const struct cluster *c);
uint32_t cluster_server(const struct cluster *c);
const uint8_t *cluster_id(const struct cluster *c); /* 16 bytes */
unsigned cluster_partitions(const struct cluster *c);
const char *cluster_address(const struct cluster *c);
/* Returns true if this server must create the catalogue, and false if it must
 * fetch the catalogue from its peers (meta_options.join). Only the server that
 * founded the cluster creates the catalogue, and only while that server has no
 * peers. The second condition keeps the founder from creating a second
 * catalogue after losing its own copy. Call this before cluster_start. */
bool cluster_founds(const struct cluster *c);

/* Copies the other servers' drives from the registry @r into this server's
 * table of drives. The table must already have been set with
 * cluster_use_drives. Call this function before opening the object store with
 * the layout that @r holds. Any thread may call it. */
void cluster_learn_drives(struct cluster *c, const struct meta_registry *r);
/* Gives the cluster the table of local and remote drives. The cluster then
 * updates the table whenever the registry changes. Call this before
 * cluster_start; @d must stay valid. */
void cluster_use_drives(struct cluster *c, struct drives *d);
/* Gives the cluster the open object store. The cluster then updates the store's
 * placement groups whenever the layout changes. On the leader, the cluster also
 * moves shards between drives. Before closing the store, call this function
 * with NULL. That call waits until the cluster has stopped using the store. */
void cluster_use_objects(struct cluster *c, struct object_store *s);

/* Callbacks that read and store this server's root keys (crypto/root_key.h).
 * Each key has ROOT_KEY bytes, and the newest comes first. Only servers with
 * the role gateway or meta have root keys. */
struct cluster_root_keys {
    void *arg;
    /* Appends all root keys of this server to @out, so that they can be sent to
     * a joining server. */
    void (*give)(void *arg, struct buf *out);
    /* @keys holds a new root key, followed by the current root key. This
     * callback durably stores both keys, unless this server has them
     * already. */
    int (*take)(void *arg, const uint8_t *keys, struct err *err);
    /* Returns true if this server has the current root key. */
    bool (*has)(void *arg);
    /* Like @give, but fails unless the keys may be stored on disk. */
    int (*give_stored)(void *arg, struct buf *out, struct err *err);
    /* Writes this server's root keys to their file again. */
    int (*save)(void *arg, struct err *err);
    /* Appends a list of the root key's shares on this server's drives. */
    void (*list_shares)(void *arg, struct buf *list);
};
/* Installs the callbacks that read and store this server's root keys. Call this
 * function before cluster_start. */
void cluster_use_root_keys(struct cluster *c,
                           const struct cluster_root_keys *keys);
/* Sends @keys, which holds a new root key and the current root key, to every
 * other server with the role gateway or meta, and waits for the answers. The
 * function takes the list of servers from the registry, and sets *@revision to
 * the revision of the registry that it used. If a server does not accept the
 * keys, the error message names that server. */
int cluster_share_root_keys(struct cluster *c, const uint8_t *keys,
                            uint64_t *revision, struct err *err);
/* The next three functions ask the other servers with the role gateway or meta,
 * and block. Unless one of these has what is sought, they return the first
 * error, which names its server. */
/* Sets *@holder to a server that has the current root key, or to 0. */
int cluster_find_root_key(struct cluster *c, uint32_t *holder, struct err *err);
/* Returns true if each of them says that it has the current root key. */
bool cluster_all_have_root_key(struct cluster *c);
/* Puts another server's root keys into @out, which the caller must wipe. */
int cluster_fetch_root_keys(struct cluster *c, struct buf *out,
                            struct err *err);
/* Has each server write its root keys to their file again. */
int cluster_save_root_keys(struct cluster *c, struct err *err);
/* Appends what @list_shares gives on each of them. */
int cluster_list_shares(struct cluster *c, struct buf *list, struct err *err);

void cluster_start(struct cluster *c, struct meta *m, struct workers *workers,
                   const char *endpoint);
/* Gets the ids of this server's drives, in the order of their
 * places. Returns ERR_NOT_FOUND if a drive was added after the server
 * joined and has no id yet (JOIN_NO_DRIVE). */
int cluster_drive_ids(struct cluster *c, uint16_t *ids, struct err *err);
/* Writes down the order of the drives, if the option @places changed it. Call
 * it before cluster_start, once the start can no longer be refused. */
int cluster_keep_places(struct cluster *c, struct err *err);
/* Reads the drive ids from the data folder of a server that is not running.
 * There are at most CLUSTER_DRIVES_MAX ids. */
int cluster_stopped_drives(const char *data, uint16_t *ids, size_t *count,
                           struct err *err);
/* If this server is the leader, transfers leadership to a reachable voter. Call
 * it before stopping anything else. */
void cluster_hand_over(struct cluster *c);
void cluster_stop(struct cluster *c);
void cluster_close(struct cluster *c);

/* Returns the epoch of the layout in use, or 0 if there is none yet. */
uint32_t cluster_epoch(struct cluster *c);
/* Reads the newest layout from the catalogue, and switches this server to it at
 * once. Servers normally switch in the background, a little later. Call this
 * before reporting where shards are, so that the report does not use an
 * outdated layout. Can return ERR_UNAVAILABLE. */
int cluster_follow_now(struct cluster *c, struct err *err);

/* Returns true if @server has answered within the last few seconds. */
bool cluster_hears(struct cluster *c, uint32_t server);
/* Also returns true if @server can be asked only through a third server. */
bool cluster_reaches(struct cluster *c, uint32_t server);

/* Returns true if this server started so recently that it may not have heard
 * from the others yet. */
bool cluster_is_starting(const struct cluster *c);

/* Returns true if @server has not answered yet, but it is too early to count it
 * as down. That is the case if this server has only just started, or has only
 * just learned that @server exists. */
bool cluster_awaits(struct cluster *c, uint32_t server);

/* Gets the Godwit version that @server runs, or "" if it has not answered yet.
 */
void cluster_version(struct cluster *c, uint32_t server,
                     char out[CLUSTER_VERSION_MAX + 1]);

/* Sets *@servers to the number of other servers, and *@silent to the number of
 * those that answer nobody. A server is left out of *@silent while it is too
 * early to count it as down (cluster_awaits). */
void cluster_count(struct cluster *c, size_t *servers, size_t *silent);

/* Appends to @out the alarms (base/monitor/alarm.h) of this server, and those
 * that the other servers named in their last heartbeat. @c may be NULL. */
void cluster_alarms(struct cluster *c, struct alarms *out);

/* Sets *@flies to whether another server is still writing the run with the id
 * @hi, @lo. Fails if a server does not answer or is not ready. A run consists
 * of the chunks of one upload. The run's id is the id of any of these chunks,
 * with the low 24 bits of @lo cleared. The call blocks. */
int cluster_put_in_flight(struct cluster *c, uint64_t hi, uint64_t lo,
                          bool *flies);

/* Lists the shard moves in progress. A move copies the shards of one slot of a
 * placement group to a new drive, and the layout shows that drive only once the
 * move is committed. @out needs room for OBJECT_ARRIVALS_MAX entries. If an
 * earlier call listed a move and this call does not, the move was either
 * committed or abandoned. If the call fails, the caller must assume that moves
 * may still be in progress. The call blocks. */
int cluster_arrivals(struct cluster *c, struct object_arrival *out,
                     size_t *count, struct err *err);

/* Returns when this server's certificate for the others expires, or 0 in the
 * first moment after the start. */
uint64_t cluster_certificate_until_ms(const struct cluster *c);

/* Returns true if this server was removed from the cluster, and so must not
 * serve requests. */
bool cluster_removed(const struct cluster *c);

/* The progress of the current shard moves. Only the leader tracks it. */
struct cluster_progress {
    /* The value of clock_mono_ms when the current plan of moves started. */
    uint64_t since_ms;
    uint64_t moves_made, moves_left, bytes;
    /* The number of placement group slots that must move, but for which there
     * is no destination drive. */
    uint64_t homeless;
};
void cluster_progress(struct cluster *c, struct cluster_progress *out);

/* ---- certificates by the cluster's CA (crypto/tls/pki.h) ----
 * This server issues them if it has the CA's key. Otherwise the call asks
 * another server, and waits for it. Call these functions after cluster_start.
 * They return the errors of pki_issue_*, or ERR_UNAVAILABLE if no server with
 * the key is reachable. */

/* Returns the current CA certificate for clients. A later call may return a
 * newer one. */
const struct ca_cert *cluster_ca(const struct cluster *c);
int cluster_issue_https(struct cluster *c, const struct buf *request,
                        const char *const *names, size_t count,
                        struct buf *cert, struct err *err);
int cluster_issue_device(struct cluster *c, const void *request,
                         size_t request_len, uint64_t number, struct buf *cert,
                         struct err *err);
/* Signs a device policy with the key of the cluster's CA (see pki_sign_policy).
 * The policy may have at most PKI_PEM_MAX bytes. */
int cluster_sign_policy(struct cluster *c, const void *p, size_t len,
                        struct buf *signature, struct err *err);

/* ---- tokens, for the command line and the admin API ---- */

/* Creates a join token that can be used @uses times before @expires_ms. The
 * token is returned in *@out, which the caller must wipe and free. @by says who
 * requested the token, for the audit log, and may be NULL. The function can
 * return:
 * - ERR_BAD_INPUT if a value exceeds its limit
 *   (meta/tables/registry/command_cluster.h);
 * - ERR_PRECONDITION while the cluster is being founded;
 * - ERR_LIMIT if there are too many tokens;
 * - ERR_UNAVAILABLE if the catalogue is unavailable. */
int cluster_token_create(struct cluster *c, uint64_t expires_ms, uint32_t uses,
                         const char *note, const struct command_actor *by,
                         char **out, struct err *err);

#endif
