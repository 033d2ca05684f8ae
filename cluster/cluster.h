/* cluster.h: this server's membership in a cluster.
 *
 * It loads the server's identity, founding or joining a cluster if needed,
 * opens the cluster port, and keeps peer addresses in step with the catalogue.
 * On the leader it also chooses the voters: up to CLUSTER_VOTERS servers with
 * the role meta (cluster/members.h). Call it in this order:
 *
 *     cluster_open      loads the identity and opens the net
 *     meta_open         with cluster_net, cluster_server
 *     cluster_start     starts the net and the keeper thread
 *     ...
 *     cluster_stop      stops all traffic
 *     (the workers)     are ended; one may still be handling a join
 *     meta_close
 *     cluster_close
 *
 * Threads: call these from one thread, at startup and shutdown. The cluster
 * runs a thread of its own, the keeper.
 */
#ifndef GODWIT_CLUSTER_CLUSTER_H
#define GODWIT_CLUSTER_CLUSTER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "erasure/geometry.h"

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
#define CLUSTER_VERSION_MAX 31 /* bytes of a program's version */

enum cluster_role {
    CLUSTER_ROLE_GATEWAY = 1,
    CLUSTER_ROLE_NODE = 2,
    CLUSTER_ROLE_META = 4,
};
#define CLUSTER_ROLES_ALL 7u

/* An access key and secret of the root user. While they are being replaced
 * there are two pairs, the new one first. A missing pair has NULL strings. */
struct cluster_keys {
    char *access_key, *secret_key;
};
#define CLUSTER_KEYS 2

/* Parses a list such as "gateway,node". Returns ERR_BAD_INPUT, with the name in
 * the message, for an unknown role. */
int cluster_roles_parse(const char *text, uint32_t *out, struct err *err);

struct cluster_options {
    const char *data;
    const char *listen;    /* address of the cluster port */
    const char *advertise; /* address for other servers; NULL: same as listen */
    const char *join;      /* a member's address, or NULL to not join */
    const char *token;     /* for the first join */
    const char *name;      /* server name; NULL: the host name */
    const char *zone;
    uint32_t roles;
    size_t drive_count;
    uint32_t weights[CLUSTER_DRIVES_MAX]; /* MiB */
    uint8_t cluster_id[16];               /* used when founding a cluster */
    /* The number of catalogue partitions; 0 means as many as the cluster
     * has. */
    unsigned partitions;
    struct ec_policy policy; /* used when founding a cluster */
    /* Where to store a root key received at the join, or NULL. */
    const char *master_key_path;
    uint64_t repair_after_ms; /* a drive absent for this long counts as lost */
    /* Stores the root credentials received at a join. It is called before the
     * join is recorded as complete, because a completed join is never repeated.
     * May be NULL. */
    int (*keep_credentials)(void *arg,
                            const struct cluster_keys keys[CLUSTER_KEYS],
                            struct err *err);
    /* Returns this server's root credentials for a joining server. The caller
     * frees them. */
    void (*give_credentials)(void *arg, struct cluster_keys out[CLUSTER_KEYS]);
    void *arg;
};

/* Opens the identity, and founds or joins a cluster at the first start. Errors:
 * ERR_DENIED: the token is invalid, or this server was removed.
 * ERR_EXISTS: another server has the same name, address or drive.
 * ERR_UNAVAILABLE: the server at @join cannot be reached.
 * ERR_TIMEOUT, ERR_UNKNOWN: the join may have succeeded; the next start repeats
 * it.
 * ERR_IO, ERR_BAD_INPUT: the port cannot be opened.
 * ERR_LIMIT and ERR_CORRUPT are possible too. */
int cluster_open(const struct cluster_options *options, struct cluster **out,
                 struct err *err);

struct net *cluster_net(const struct cluster *c);
uint32_t cluster_server(const struct cluster *c);
const uint8_t *cluster_id(const struct cluster *c); /* 16 bytes */
unsigned cluster_partitions(const struct cluster *c);
const char *cluster_address(const struct cluster *c);
/* Returns true if this server must create the catalogue, and false if it must
 * fetch it (meta_options.join). A founder that has peers and lost its catalogue
 * must not create a second one. Call it before cluster_start. */
bool cluster_founds(const struct cluster *c);

/* Registers the locations of the drives in @r, so that objects can be opened
 * with its layout. Any thread may call it, after cluster_use_drives. */
void cluster_learn_drives(struct cluster *c, const struct meta_registry *r);
/* Hands over the table of local and remote drives, which the cluster then keeps
 * in step with the registry. Call it before cluster_start; @d must stay valid.
 */
void cluster_use_drives(struct cluster *c, struct drives *d);
/* Hands over the open object store. The cluster keeps its placement groups in
 * step with the layout, and on the leader moves shards between drives. Call it
 * with NULL before closing the store; that waits until the store is no longer
 * in use. */
void cluster_use_objects(struct cluster *c, struct object_store *s);

/* Callbacks that read and store the root keys (crypto/root_key.h), which are
 * ROOT_KEY bytes each, newest first. Servers with the role gateway or meta have
 * them. */
struct cluster_root_keys {
    void *arg;
    /* Appends all root keys of this server, for a joining server. */
    void (*give)(void *arg, struct buf *out);
    /* Makes sure that this server has both @keys, the new one and the current
     * one, even after a restart. */
    int (*take)(void *arg, const uint8_t *keys, struct err *err);
};
/* Installs the callbacks. Call it before cluster_start. */
void cluster_use_root_keys(struct cluster *c,
                           const struct cluster_root_keys *keys);
/* Sends a new root key and the current one to all other servers, and waits for
 * them. *@revision is the revision of the server list that was used. The error
 * names a server that did not accept the keys. */
int cluster_share_root_keys(struct cluster *c, const uint8_t *keys,
                            uint64_t *revision, struct err *err);
void cluster_start(struct cluster *c, struct meta *m, struct workers *workers,
                   const char *endpoint);
/* Returns the ids of this server's drives, in the order of its options. Returns
 * ERR_NOT_FOUND if a drive was added after the join and has no id yet
 * (JOIN_NO_DRIVE). */
int cluster_drive_ids(struct cluster *c, uint16_t *ids, struct err *err);
/* Reads the drive ids of a stopped server; there are at most
 * CLUSTER_DRIVES_MAX. */
int cluster_stopped_drives(const char *data, uint16_t *ids, size_t *count,
                           struct err *err);
/* If this server is the leader, transfers leadership to a reachable voter. Call
 * it before stopping anything else. */
void cluster_hand_over(struct cluster *c);
void cluster_stop(struct cluster *c);
void cluster_close(struct cluster *c);

/* Returns the epoch of the layout in use, or 0 if there is none yet. */
uint32_t cluster_epoch(struct cluster *c);
/* Waits for the leader and switches to the newest layout. That also happens
 * automatically, but a report on shard locations must not use a layout older
 * than the request. Can return ERR_UNAVAILABLE. */
int cluster_follow_now(struct cluster *c, struct err *err);

/* Returns true if @server has answered within the last few seconds. */
bool cluster_hears(struct cluster *c, uint32_t server);

/* Returns true if this server started so recently that it may not have heard
 * from the others yet. */
bool cluster_is_starting(const struct cluster *c);

/* Returns true if @server has not answered yet, but only because it or this
 * server has just started. */
bool cluster_awaits(struct cluster *c, uint32_t server);

/* Gets the Godwit version that @server runs, or "" if it has not answered yet.
 */
void cluster_version(struct cluster *c, uint32_t server,
                     char out[CLUSTER_VERSION_MAX + 1]);

/* Counts the other servers. @silent counts those that do not answer, except if
 * that is only because of a recent start (cluster_awaits). */
void cluster_count(struct cluster *c, size_t *servers, size_t *silent);

/* Returns true if another server is still writing this run. It also returns
 * true if a server does not answer, because that one might be. The run's id is
 * a chunk id with the low 24 bits of @lo clear. Blocks. */
bool cluster_put_in_flight(struct cluster *c, uint64_t hi, uint64_t lo);

/* Lists the placement group slots whose shards are being copied to drives that
 * the layout does not name yet. @out needs room for OBJECT_ARRIVALS_MAX. A move
 * that is not listed was either committed or abandoned. After an error the list
 * is unknown. Blocks. */
int cluster_arrivals(struct cluster *c, struct object_arrival *out,
                     size_t *count, struct err *err);

/* Returns true if this server was removed from the cluster, and so must not
 * serve requests. */
bool cluster_removed(const struct cluster *c);

/* Progress of the current shard moves. Only the leader has it. */
struct cluster_progress {
    uint64_t since_ms; /* clock_mono_ms at the plan's start */
    uint64_t moves_made, moves_left, bytes;
    uint64_t homeless; /* slots that must move but have no drive to go to */
};
void cluster_progress(struct cluster *c, struct cluster_progress *out);

/* ---- certificates by the cluster's CA (crypto/pki.h) ----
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
/* Signs a device policy of at most PKI_PEM_MAX bytes; see pki_sign_policy. */
int cluster_sign_policy(struct cluster *c, const void *p, size_t len,
                        struct buf *signature, struct err *err);

/* ---- tokens, for the command line and the admin API ---- */

/* Creates a token for @uses joins until @expires_ms. The caller wipes and frees
 * *@out. @by is the requester for the audit log, or NULL. Returns ERR_BAD_INPUT
 * if a value exceeds its limit (meta/command/command.h), ERR_PRECONDITION while
 * the cluster is being founded, ERR_LIMIT if there are too many tokens, and
 * ERR_UNAVAILABLE if the catalogue is unavailable. */
int cluster_token_create(struct cluster *c, uint64_t expires_ms, uint32_t uses,
                         const char *note, const struct command_actor *by,
                         char **out, struct err *err);
/* Creates a token that is valid for @for_ms, and appends the admin API's JSON
 * response to @out. The caller wipes @out. */
int cluster_token_json(struct cluster *c, uint64_t for_ms, uint32_t uses,
                       const char *note, const struct command_actor *by,
                       struct buf *out, struct err *err);

#endif
