/* command_cluster.h: commands that change the registry, which lists the
 * cluster's servers, drives and join tokens.
 *
 * command.h explains how commands are proposed, applied and answered. If one of
 * these commands is refused, the answer's @body is an enum command_refusal
 * (command.h) with the exact reason. Until CLUSTER_INIT has been applied, the
 * other commands in this file fail with ERR_PRECONDITION. Each change to a
 * server or drive increases the registry's revision.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_CLUSTER_H
#define GODWIT_META_COMMAND_CLUSTER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;

/* Limits of the registry. The sizes of ids and digests are in bytes. */
#define META_CLUSTER_ID 16
#define META_FINGERPRINT 32 /* SHA-256 of a server's public key */
#define META_TOKEN_HASH 32  /* SHA-256 of a join token's secret */
#define META_DRIVE_UUID 16
#define META_NAME_MAX 63 /* bytes of a server name: A-Z a-z 0-9 . _ - */
#define META_ZONE_MAX 63 /* a-z 0-9 - */
#define META_ADDRESS_MAX 255
#define META_NOTE_MAX 255
#define META_USES_MAX 100000
#define META_TOKENS_MAX 1000       /* join tokens that are usable at once */
#define META_SERVER_DRIVES_MAX 64  /* active drives of one server */
#define META_SERVERS_MAX 256       /* active servers in a cluster */
#define META_DRIVES_MAX 10000      /* active; placement's limit */
#define META_SERVER_ID_MAX 0xffffu /* the layout stores ids in 16 bits */
#define META_DRIVE_ID_MAX 0xfffeu  /* 0xffff is "no drive" */
#define META_ZONE_ID_MAX 0xffffu

enum meta_server_role {
    META_SERVER_GATEWAY = 1,
    META_SERVER_NODE = 2,
    META_SERVER_META = 4,
};
#define META_SERVER_ROLES 7

enum meta_server_state {
    META_SERVER_JOINED,
    META_SERVER_DRAINING,
    META_SERVER_REMOVED, /* for ever */
};

enum meta_drive_state {
    META_DRIVE_UP,
    META_DRIVE_DRAINING,
    META_DRIVE_REMOVED, /* for ever */
};

/* These return true if apply would accept @text as the name of a server or of a
 * zone. See META_NAME_MAX and META_ZONE_MAX for the rules. */
bool command_is_server_name(const char *text);
bool command_is_zone(const char *text);

/* A drive to add to the cluster. The proposer picks a random @uuid, so that
 * apply can recognize a retried command. */
struct command_drive {
    uint32_t weight; /* MiB, > 0 */
    uint8_t uuid[META_DRIVE_UUID];
};

struct command_server {
    const char *name;
    /* The address of the cluster port, in printable characters without
     * spaces. */
    const char *address;
    const char *endpoint; /* the S3 port's URL; may be "" */
    const char *zone;
    uint32_t roles; /* one or more bits of enum meta_server_role */
    const uint8_t *fingerprint;
    /* The highest data format that the server supports. It must not be 0. */
    uint32_t format;
    /* The server's drives, at most META_SERVER_DRIVES_MAX. Only a server with
     * the role node may have any. */
    const struct command_drive *drives;
    size_t drive_count;
};

/* Creates the cluster and its first server, which must have the role meta. The
 * server gets id 1, which the answer returns, and its drives get the ids 0, 1,
 * and so on. Repeating the command is not an error. It fails with ERR_EXISTS if
 * a different cluster was already created. */
void command_cluster_init(struct buf *out,
                          const uint8_t cluster[META_CLUSTER_ID],
                          const struct command_server *server,
                          uint64_t time_ms);
/* Creates a join token that can be used @uses times before @expires_ms, which
 * must be later than @time_ms. Fails with ERR_EXISTS if the token exists, and
 * with ERR_LIMIT if there are already META_TOKENS_MAX usable tokens. */
void command_token_create(struct buf *out, const uint8_t hash[META_TOKEN_HASH],
                          uint32_t uses, uint64_t expires_ms, const char *note,
                          uint64_t time_ms);
/* Revokes a join token. Fails with ERR_NOT_FOUND. */
void command_token_revoke(struct buf *out, const uint8_t hash[META_TOKEN_HASH]);
/* Adds a server and answers with its id. Fails with ERR_DENIED if the token is
 * unknown, expired or used up, or if the server was removed; with ERR_EXISTS if
 * its name, its address or one of its drives is taken; with ERR_LIMIT if the
 * cluster is full.
 *
 * If a server with the same fingerprint has already joined, the command changes
 * nothing and answers with that server's id. Such a repeated join still needs a
 * token that has not expired. The token must also have a use left, unless it is
 * the one that the server first joined with. */
void command_server_join(struct buf *out, const uint8_t token[META_TOKEN_HASH],
                         const struct command_server *server, uint64_t time_ms);

/* Gives the server @id, which has lost its key, the fingerprint, address and
 * format of @server. It uses @token as a join does. The answer is the new key's
 * generation, which is higher than all before, and at least @time_ms, so that
 * it also rises after a restore. Repeating the command changes nothing.
 *
 * Fails as command_server_join does; with ERR_NOT_FOUND for an unknown server;
 * with ERR_PRECONDITION if it was removed; with ERR_EXISTS if the key is
 * another server's. */
void command_server_return(struct buf *out,
                           const uint8_t token[META_TOKEN_HASH], uint32_t id,
                           const struct command_server *server,
                           uint64_t time_ms);

/* New values for a server. NULL or 0 leaves a field unchanged. */
struct command_server_update {
    const char *address, *endpoint, *zone;
    uint32_t roles, format;
};
/* Updates a server. Fails with ERR_NOT_FOUND or ERR_LIMIT; with ERR_EXISTS if
 * the address is taken; with ERR_PRECONDITION if the server was removed. It
 * also fails with ERR_PRECONDITION if it would take the role node from a server
 * that has drives, or the role meta from the last server that has it. */
void command_server_update(struct buf *out, uint32_t server,
                           const struct command_server_update *update);
/* Sets a server's state to JOINED or DRAINING. The shards of a draining server
 * are moved off its drives, but the states of those drives do not change. Fails
 * with ERR_NOT_FOUND, or with ERR_PRECONDITION if the server was removed. */
void command_server_state(struct buf *out, uint32_t server,
                          enum meta_server_state state);
/* Removes a server, and with @force its drives too. It is idempotent. Fails
 * with ERR_NOT_FOUND; with ERR_PRECONDITION if it still has drives and @force
 * is not set, or if it is the last server with the role meta. */
void command_server_remove(struct buf *out, uint32_t server, bool force);
/* Adds a drive and answers with its id; it is idempotent. Fails with ERR_LIMIT;
 * with ERR_NOT_FOUND for an unknown server; with ERR_EXISTS if the uuid is
 * taken; with ERR_PRECONDITION if the server is removed or is not a node. */
void command_drive_add(struct buf *out, uint32_t server,
                       const struct command_drive *drive, uint64_t time_ms);
/* Sets a drive's state. Fails with ERR_NOT_FOUND if the drive is unknown, and
 * with ERR_PRECONDITION if it was removed, except that repeating the removal
 * succeeds.
 *
 * Before it removes a drive, the proposer checks that no placement group uses
 * the drive. @epoch is the epoch of the layout that it checked, or 0 if there
 * was no layout. If the layout has changed since, the removal fails with
 * ERR_PRECONDITION unless @force is set. */
void command_drive_state(struct buf *out, uint16_t drive,
                         enum meta_drive_state state, uint32_t epoch,
                         bool force);
/* Sets a drive's weight, which must be > 0. Fails with ERR_NOT_FOUND; with
 * ERR_PRECONDITION if the drive was removed. */
void command_drive_weight(struct buf *out, uint16_t drive, uint32_t weight);

#endif
