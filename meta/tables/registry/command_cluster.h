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

#include "meta/command/field.h"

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
/* These check the characters of a field. A word has only printable ones, and no
 * spaces. A note is UTF-8. */
bool command_name_is_valid(const void *text);
bool command_zone_is_valid(const void *text);
bool command_word_is_valid(const void *text);
bool command_note_is_valid(const void *text);

/* A drive to add to the cluster. The proposer picks a random @uuid, so that
 * apply can recognize a retried command. */
struct command_drive {
    uint32_t weight; /* MiB, > 0 */
    uint8_t uuid[META_DRIVE_UUID];
};
FIELD_LIST(drive, FIELD_U32(weight, 1, UINT32_MAX), FIELD_ARRAY(uuid))

struct command_server {
    struct command_bytes name;
    /* The address of the cluster port, in printable characters without
     * spaces. */
    struct command_bytes address;
    struct command_bytes endpoint; /* the S3 port's URL; may be "" */
    struct command_bytes zone;
    uint32_t roles; /* one or more bits of enum meta_server_role */
    const uint8_t *fingerprint;
    /* The highest data format that the server supports. It must not be 0. */
    uint32_t format;
    /* The server's drives, at most META_SERVER_DRIVES_MAX. Only a server with
     * the role node may have any. */
    struct command_list drives;
};
bool command_drives_are_valid(const void *server);
FIELD_LIST(server,
           FIELD_TEXT(name, 1, META_NAME_MAX, .role = AS_NAME,
                      .valid = command_name_is_valid),
           FIELD_TEXT(address, 1, META_ADDRESS_MAX, .role = AS_ADDRESS,
                      .valid = command_word_is_valid),
           FIELD_TEXT(endpoint, 0, META_ADDRESS_MAX,
                      .valid = command_word_is_valid),
           FIELD_TEXT(zone, 1, META_ZONE_MAX, .valid = command_zone_is_valid),
           FIELD_U32(roles, 1, META_SERVER_ROLES),
           FIELD_ID(fingerprint, META_FINGERPRINT),
           FIELD_U32(format, 1, UINT32_MAX),
           FIELD_ITEMS(drives, drive, 0, META_SERVER_DRIVES_MAX),
           FIELD_WHOLE("drives", .valid = command_drives_are_valid))

/* Creates the cluster and its first server, which must have the role meta. The
 * server gets id 1, which the answer returns, and its drives get the ids 0, 1,
 * and so on. Repeating the command is not an error. It fails with ERR_EXISTS if
 * a different cluster was already created. */
struct command_cluster_init {
    const uint8_t *cluster;
    uint64_t time_ms;
    struct command_server server;
};
static inline bool command_founder_is_valid(const void *p)
{
    const struct command_cluster_init *c = p;

    return (c->server.roles & META_SERVER_META) != 0;
}
FIELD_LIST(cluster_init, FIELD_ID(cluster, META_CLUSTER_ID),
           FIELD_TIME(time_ms), FIELD_STRUCT(server, server),
           FIELD_WHOLE("roles", .valid = command_founder_is_valid))

/* Creates a join token that can be used @uses times before @expires_ms, which
 * must be later than @time_ms. Fails with ERR_EXISTS if the token exists, and
 * with ERR_LIMIT if there are already META_TOKENS_MAX usable tokens. */
struct command_token_create {
    const uint8_t *token;
    uint64_t time_ms, expires_ms;
    uint32_t uses;
    struct command_bytes note;
};
static inline bool command_token_is_valid(const void *p)
{
    const struct command_token_create *c = p;

    return c->expires_ms > c->time_ms;
}
FIELD_LIST(token_create, FIELD_ID(token, META_TOKEN_HASH), FIELD_TIME(time_ms),
           FIELD_U64(expires_ms, FIELD_SIGNED),
           FIELD_WHOLE("expires_ms", .valid = command_token_is_valid),
           FIELD_U32(uses, 1, META_USES_MAX),
           FIELD_TEXT(note, 0, META_NOTE_MAX, .role = AS_NOTE,
                      .valid = command_note_is_valid))

/* Revokes a join token. Fails with ERR_NOT_FOUND. */
struct command_token_revoke {
    const uint8_t *token;
};
FIELD_LIST(token_revoke, FIELD_ID(token, META_TOKEN_HASH))

/* Adds a server and answers with its id. Fails with ERR_DENIED if the token is
 * unknown, expired or used up, or if the server was removed; with ERR_EXISTS if
 * its name, its address or one of its drives is taken; with ERR_LIMIT if the
 * cluster is full.
 *
 * If a server with the same fingerprint has already joined, the command changes
 * nothing and answers with that server's id. Such a repeated join still needs a
 * token that has not expired. The token must also have a use left, unless it is
 * the one that the server first joined with. */
struct command_server_join {
    const uint8_t *token;
    uint64_t time_ms;
    struct command_server server;
};
FIELD_LIST(server_join, FIELD_ID(token, META_TOKEN_HASH), FIELD_TIME(time_ms),
           FIELD_STRUCT(server, server))

/* Gives @server, which has lost its key, a new fingerprint, address and
 * format. It uses @token as a join does. The answer is the new key's
 * generation, which is higher than all before, and at least @time_ms, so that
 * it also rises after a restore. Repeating the command changes nothing.
 *
 * Fails as SERVER_JOIN does; with ERR_NOT_FOUND for an unknown server;
 * with ERR_PRECONDITION if it was removed; with ERR_EXISTS if the key is
 * another server's. */
struct command_server_return {
    const uint8_t *token, *fingerprint;
    uint64_t time_ms;
    uint32_t server, format;
    struct command_bytes address;
};
FIELD_LIST(server_return, FIELD_ID(token, META_TOKEN_HASH), FIELD_TIME(time_ms),
           FIELD_U32(server, 1, META_SERVER_ID_MAX),
           FIELD_TEXT(address, 1, META_ADDRESS_MAX, .role = AS_ADDRESS,
                      .valid = command_word_is_valid),
           FIELD_ID(fingerprint, META_FINGERPRINT),
           FIELD_U32(format, 1, UINT32_MAX))

/* Updates a server. NULL or 0 leaves a field unchanged. Fails with
 * ERR_NOT_FOUND or ERR_LIMIT; with ERR_EXISTS if the address is taken; with
 * ERR_PRECONDITION if the server was removed. It also fails with
 * ERR_PRECONDITION if it would take the role node from a server that has
 * drives, or the role meta from the last server that has it. */
struct command_server_update {
    uint32_t server, roles, format;
    struct command_bytes address, endpoint, zone;
};
FIELD_LIST(server_update, FIELD_U32(server, 1, META_SERVER_ID_MAX),
           FIELD_TEXT(address, 1, META_ADDRESS_MAX, .optional = true,
                      .valid = command_word_is_valid),
           FIELD_TEXT(endpoint, 0, META_ADDRESS_MAX, .optional = true,
                      .valid = command_word_is_valid),
           FIELD_TEXT(zone, 1, META_ZONE_MAX, .optional = true,
                      .valid = command_zone_is_valid),
           FIELD_U32(roles, 0, META_SERVER_ROLES),
           FIELD_U32(format, 0, UINT32_MAX))

/* Sets a server's state to JOINED or DRAINING. The shards of a draining server
 * are moved off its drives, but the states of those drives do not change. Fails
 * with ERR_NOT_FOUND, or with ERR_PRECONDITION if the server was removed. */
struct command_server_state {
    uint32_t server;
    enum meta_server_state state;
};
FIELD_LIST(server_state, FIELD_U32(server, 1, META_SERVER_ID_MAX),
           FIELD_U8(state, META_SERVER_JOINED, META_SERVER_DRAINING))

/* Removes a server, and with @force its drives too. It is idempotent. Fails
 * with ERR_NOT_FOUND; with ERR_PRECONDITION if it still has drives and @force
 * is not set, or if it is the last server with the role meta. */
struct command_server_remove {
    uint32_t server;
    bool force;
};
FIELD_LIST(server_remove, FIELD_U32(server, 1, META_SERVER_ID_MAX),
           FIELD_BOOL(force))

/* Adds a drive and answers with its id; it is idempotent. Fails with ERR_LIMIT;
 * with ERR_NOT_FOUND for an unknown server; with ERR_EXISTS if the uuid is
 * taken; with ERR_PRECONDITION if the server is removed or is not a node. */
struct command_drive_add {
    uint32_t server;
    uint64_t time_ms;
    struct command_drive drive;
};
FIELD_LIST(drive_add, FIELD_U32(server, 1, META_SERVER_ID_MAX),
           FIELD_TIME(time_ms), FIELD_STRUCT(drive, drive))

/* Sets a drive's state. Fails with ERR_NOT_FOUND if the drive is unknown, and
 * with ERR_PRECONDITION if it was removed, except that repeating the removal
 * succeeds.
 *
 * Before it removes a drive, the proposer checks that no placement group uses
 * the drive. @epoch is the epoch of the layout that it checked, or 0 if there
 * was no layout. If the layout has changed since, the removal fails with
 * ERR_PRECONDITION unless @force is set. */
struct command_drive_state {
    uint16_t drive;
    enum meta_drive_state state;
    uint32_t epoch;
    bool force;
};
FIELD_LIST(drive_state, FIELD_U16(drive, 0, META_DRIVE_ID_MAX),
           FIELD_U8(state, META_DRIVE_UP, META_DRIVE_REMOVED),
           FIELD_U32(epoch, 0, UINT32_MAX), FIELD_BOOL(force))

/* Sets a drive's weight, which must be > 0. Fails with ERR_NOT_FOUND; with
 * ERR_PRECONDITION if the drive was removed. */
struct command_drive_weight {
    uint16_t drive;
    uint32_t weight;
};
FIELD_LIST(drive_weight, FIELD_U16(drive, 0, META_DRIVE_ID_MAX),
           FIELD_U32(weight, 1, UINT32_MAX))

/* Sets the data layout (store/open/layout.h), which says which drives hold
 * which shards. The catalogue stores @layout without parsing it. Fails with
 * ERR_PRECONDITION unless @epoch is the current layout's epoch plus one. */
struct command_layout_set {
    uint32_t epoch;
    struct command_bytes layout;
};
FIELD_LIST(layout_set, FIELD_U32(epoch, 0, UINT32_MAX),
           FIELD_BLOB(layout, 0, UINT32_MAX))

/* Like LAYOUT_SET, but also fails with ERR_PRECONDITION if the registry
 * of servers and drives has changed since @revision. This check keeps a new
 * layout from using a drive that was removed while the layout was being
 * planned. */
struct command_layout_change {
    uint32_t epoch;
    uint64_t revision;
    struct command_bytes layout;
};
FIELD_LIST(layout_change, FIELD_U32(epoch, 0, UINT32_MAX),
           FIELD_U64(revision, FIELD_ANY), FIELD_BLOB(layout, 0, UINT32_MAX))

#endif
