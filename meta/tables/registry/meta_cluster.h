/* meta_cluster.h: reads the registry of servers, drives and join tokens.
 *
 * The commands that change the registry are in
 * meta/tables/registry/command_cluster.h. A read sees every write acknowledged
 * before it began, except in the *_local functions. Results include removed
 * servers and drives, in the state REMOVED.
 *
 * Servers and drives are listed by id, and tokens by age. The caller frees an
 * array with free(); an empty one may be NULL.
 * Threads: any, as for the reads in meta/meta.h.
 */
#ifndef GODWIT_META_META_CLUSTER_H
#define GODWIT_META_META_CLUSTER_H

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "meta/command/command.h"

struct err;
struct meta;

struct meta_cluster {
    uint8_t id[META_CLUSTER_ID];
    uint64_t created_ms;
    uint64_t revision; /* increases when a server or drive changes */
};

struct meta_server {
    uint32_t id; /* 1.. */
    char name[META_NAME_MAX + 1];
    char address[META_ADDRESS_MAX + 1];
    char endpoint[META_ADDRESS_MAX + 1];
    char zone[META_ZONE_MAX + 1];
    /* The zone's id, from 1. A zone name always keeps the same id. */
    uint16_t zone_id;
    uint32_t roles; /* of enum meta_server_role */
    enum meta_server_state state;
    uint64_t joined_ms;
    uint8_t fingerprint[META_FINGERPRINT];
    uint32_t format;
    uint64_t key_generation; /* 0 until it has replaced a lost key */
};

struct meta_drive {
    uint16_t id; /* 0.. */
    uint16_t zone_id;
    uint32_t server;
    uint32_t weight; /* MiB */
    enum meta_drive_state state;
    enum meta_server_state server_state;
    uint8_t uuid[META_DRIVE_UUID];
    uint64_t added_ms;
};

struct meta_token {
    uint8_t hash[META_TOKEN_HASH];
    uint64_t created_ms;
    uint64_t expires_ms;
    uint32_t uses; /* remaining uses */
    char note[META_NOTE_MAX + 1];
};

/* Gets a server by its id. Returns ERR_NOT_FOUND if there is no such server. */
int meta_server_get(struct meta *m, uint32_t id, struct meta_server *out,
                    struct err *err);
int meta_servers(struct meta *m, struct meta_server **out, size_t *count,
                 struct err *err);
int meta_drives(struct meta *m, struct meta_drive **out, size_t *count,
                struct err *err);
int meta_token_list(struct meta *m, struct meta_token **out, size_t *count,
                    struct err *err);

/* A consistent snapshot of everything needed to plan a layout. */
struct meta_registry {
    struct meta_cluster cluster;
    struct meta_server *servers;
    size_t server_count;
    struct meta_drive *drives;
    size_t drive_count;
    uint32_t epoch; /* the layout's epoch; 0 if there is no layout */
    struct buf layout;
};
/* Reads the servers, drives and layout in one snapshot. Returns ERR_NOT_FOUND
 * if no cluster has been created. */
int meta_registry_get(struct meta *m, struct meta_registry *out,
                      struct err *err);
/* Like meta_registry_get, but reads the local, possibly stale copy without
 * asking other servers. A starting server uses it to find the other servers'
 * addresses. */
int meta_registry_local(struct meta *m, struct meta_registry *out,
                        struct err *err);
/* Like meta_layout (meta/meta.h), but reads the local, possibly stale copy. The
 * function also works on a standalone server, which has no registry of servers
 * and drives. */
int meta_layout_local(struct meta *m, uint32_t *epoch, struct buf *out,
                      struct err *err);
/* Frees the contents of @r, which may be zeroed or already freed. */
void meta_registry_free(struct meta_registry *r);
/* These return the row with the given @id, or NULL. */
const struct meta_server *meta_registry_server(const struct meta_registry *r,
                                               uint32_t id);
const struct meta_drive *meta_registry_drive(const struct meta_registry *r,
                                             uint32_t id);

/* Registers @fn to be called whenever this server applies a new layout. @fn
 * runs on the apply thread and must be quick. It is not called for a layout
 * that arrives in a snapshot of the whole database. Pass NULL to unregister;
 * once that call returns, the previous @fn is no longer called. */
void meta_on_layout(struct meta *m, void (*fn)(void *arg), void *arg);

#endif
