/* operate.h: operators' actions on servers, drives and tokens.
 *
 * Each action commits one or a few catalogue commands; background threads on
 * all servers then carry it out. Errors are ERR_NOT_FOUND (no such server or
 * drive), ERR_PRECONDITION and ERR_UNAVAILABLE, with a message that gives the
 * reason.
 *
 * @by is the requester for the audit log; NULL means the store itself.
 *
 * Threads: any except the cluster's own; calls block.
 */
#ifndef GODWIT_CLUSTER_OPERATE_H
#define GODWIT_CLUSTER_OPERATE_H

#include <stdbool.h>
#include <stdint.h>

#include "erasure/map_list.h"
#include "meta/read/meta_cluster.h"

struct cluster;
struct command_actor;
struct err;

/* Find a server by its id or name. */
int cluster_find_server(struct cluster *c, const char *text, uint32_t *out,
                        struct err *err);

/* Start draining a server or drive or, if @on is false, cancel that. @warning
 * says which failures the cluster will no longer survive afterwards, or is
 * empty. */
#define CLUSTER_WARNING_MAX 512
int cluster_drain_server(struct cluster *c, uint32_t server, bool on,
                         const struct command_actor *by,
                         char warning[CLUSTER_WARNING_MAX], struct err *err);
int cluster_drain_drive(struct cluster *c, uint16_t drive, bool on,
                        const struct command_actor *by,
                        char warning[CLUSTER_WARNING_MAX], struct err *err);

enum cluster_remove {
    CLUSTER_REMOVE_EMPTY, /* only if it is drained and empty */
    /* Rebuild its shards from those on other drives. This is refused if too few
     * shards are left, or if the server or drive is healthy and not being
     * drained. */
    CLUSTER_REMOVE_GONE,
    CLUSTER_REMOVE_LOSING, /* even if too few shards are left */
};

/* Remove a server or drive permanently. After ERR_PRECONDITION nothing has
 * changed. */
int cluster_remove_server(struct cluster *c, uint32_t server,
                          enum cluster_remove how,
                          const struct command_actor *by, struct err *err);
int cluster_remove_drive(struct cluster *c, uint16_t drive,
                         enum cluster_remove how,
                         const struct command_actor *by, struct err *err);

/* Asks the leader to plan the layout again from the current drives. Returns
 * ERR_UNAVAILABLE if there is no leader. */
int cluster_rebalance(struct cluster *c, struct err *err);

/* Revokes the token whose hash begins with @id, 8 to 32 bytes in hex. Returns
 * ERR_NOT_FOUND if there is none. */
int cluster_token_revoke(struct cluster *c, const char *id,
                         const struct command_actor *by, struct err *err);

/* A set of zone names, and the number that identifies the set (erasure/map.h).
 */
struct cluster_zones {
    uint32_t realm; /* 0: any zone */
    const char *const *names;
    size_t count;
};

/* Looks up the ids of @zones. Returns ERR_NOT_FOUND for an unknown zone. */
int cluster_find_zones(struct cluster *c, const struct cluster_zones *zones,
                       struct map_zones *out, struct err *err);

/* Lets @edit change the layout, and commits the result unless it is unchanged
 * or @look_only is set. If the layout or the drives change meanwhile, @edit is
 * called again. Returns an error of @edit or of the catalogue. */
int cluster_edit_layout(struct cluster *c, map_list_edit *edit, void *arg,
                        bool look_only, struct err *err);

/* The current state of a drive, for display. @maps is the layout of @r, or
 * empty if there is none yet. */
struct cluster_drive {
    const struct meta_drive *row;
    uint32_t slots; /* number of placement group slots assigned to it */
    bool reached;
    bool awaited; /* no answer yet, because a server has just started */
    bool up, failed;
    char reason[160]; /* why it is not up */
    char holds[96];   /* why removal needs --force, or "" */
    uint64_t shards, live_bytes, used_bytes, free_bytes, size_bytes;
};
void cluster_drive_look(struct cluster *c, const struct meta_registry *r,
                        const struct map_list *maps, size_t i,
                        struct cluster_drive *out);

/* The state of the layout, and which failures it survives with the current
 * drives. */
struct cluster_layout {
    uint32_t epoch, groups;
    uint32_t groups_degraded, groups_lost;
    uint64_t moves_left; /* slot moves that are still needed */
    char survives[160];
};
void cluster_layout_look(struct cluster *c, const struct meta_registry *r,
                         const struct map_list *maps,
                         struct cluster_layout *out);
/* Decodes the layout of @r; it is empty if there is none. Free it with
 * map_list_free. Can return ERR_CORRUPT or ERR_VERSION. */
int cluster_layout_read(const struct meta_registry *r, struct map_list *maps,
                        struct err *err);
/* Reads the registry and its layout into zeroed structs, which the caller frees
 * also after an error. Returns ERR_UNAVAILABLE if there is no layout yet. */
int cluster_layout_get(struct cluster *c, struct meta_registry *r,
                       struct map_list *maps, struct err *err);

#endif
