/* operate.h: operators' actions on servers, drives and tokens.
 *
 * Each action commits one or a few catalogue commands. Background threads on
 * all servers then do the work. The functions return ERR_NOT_FOUND if there is
 * no such server or drive, and can also return ERR_PRECONDITION or
 * ERR_UNAVAILABLE. The error message gives the reason.
 *
 * The parameter @by says who requested the action, for the audit log. It is
 * NULL if Godwit started the action automatically.
 *
 * Threads: the calls block. Any thread may make them, except the cluster
 * module's own background threads (cluster.h).
 */
#ifndef GODWIT_CLUSTER_OPERATE_H
#define GODWIT_CLUSTER_OPERATE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "erasure/map_list.h"
#include "meta/tables/registry/meta_cluster.h"
#include "node/shard_store.h"

struct cluster;
struct command_actor;

/* Finds a server by its id or name. */
int cluster_find_server(struct cluster *c, const char *text, uint32_t *out,
                        struct err *err);

#define CLUSTER_WARNING_MAX 512
/* Starts draining @server, or @drive if @server is 0. If @on is false, it
 * cancels the draining. If the cluster will survive fewer failures once the
 * draining is done, it writes an explanation to @warning. Otherwise @warning is
 * empty. */
int cluster_drain(struct cluster *c, uint32_t server, uint16_t drive, bool on,
                  const struct command_actor *by,
                  char warning[CLUSTER_WARNING_MAX], struct err *err);

enum cluster_remove {
    /* Remove the server or drive only if it has been drained and is empty. */
    CLUSTER_REMOVE_EMPTY,
    /* Remove the server or drive even if it still holds shards. Those shards
     * are then rebuilt from the shards on other drives. The removal is refused
     * if too few shards may be left for the rebuild. A healthy server or drive
     * can be removed in this way only if it is being drained. */
    CLUSTER_REMOVE_GONE,
    /* Remove the server or drive even if too few shards are left to rebuild its
     * data. */
    CLUSTER_REMOVE_LOSING,
};

/* What a forced removal would make unreadable. */
struct cluster_stakes {
    uint32_t server;   /* to be removed; 0 for a drive */
    struct buf drives; /* to be removed, each a u16 of wire.h */
    struct buf groups; /* as from plan_drives_list_lost */
    struct err why;    /* the refusal, if the groups hold anything */
};

/* Only a higher layer knows what placement groups hold. */
struct cluster_proof {
    /* Returns 0 only if the groups hold nothing, nor will an upload have shards
     * for them on the drives. Otherwise it refuses with ERR_PRECONDITION. */
    int (*is_harmless)(void *arg, const struct cluster_stakes *stakes,
                       struct err *err);
    void *arg;
};

/* These two functions remove a server or a drive from the cluster permanently.
 * If @proof is NULL, every placement group counts as used. If they return
 * ERR_PRECONDITION, nothing has changed. */
int cluster_remove_server(struct cluster *c, uint32_t server,
                          enum cluster_remove how,
                          const struct cluster_proof *proof,
                          const struct command_actor *by, struct err *err);
int cluster_remove_drive(struct cluster *c, uint16_t drive,
                         enum cluster_remove how,
                         const struct cluster_proof *proof,
                         const struct command_actor *by, struct err *err);

/* Refuses a forced removal with ERR_PRECONDITION if @count, the number of
 * unreadable chunks, is not 0. A single server follows the same rule. */
int cluster_check_chunks_lost(uint64_t count, struct err *err);

/* Asks the leader to plan the layout again from the current drives. Returns
 * ERR_UNAVAILABLE if there is no leader. */
int cluster_rebalance(struct cluster *c, struct err *err);

/* Revokes the join token whose hash begins with the prefix @id. The prefix must
 * be 8 to 32 bytes, written in hex. Returns ERR_NOT_FOUND if there is no such
 * token. */
int cluster_token_revoke(struct cluster *c, const char *id,
                         const struct command_actor *by, struct err *err);

/* A set of zone names. @realm is a hash of the names, which identifies the set
 * (erasure/map.h). */
struct cluster_zones {
    uint32_t realm; /* 0: any zone */
    const char *const *names;
    size_t count;
};

/* Looks up the ids of @zones. Returns ERR_NOT_FOUND for an unknown zone. */
int cluster_find_zones(struct cluster *c, const struct cluster_zones *zones,
                       struct map_zones *out, struct err *err);

/* Calls @edit to change the layout, and commits the result. Nothing is
 * committed if @edit changed nothing or if @look_only is set. If somebody else
 * changes the layout or the drives meanwhile, @edit is called again. Returns
 * ERR_PRECONDITION if that happens 20 times. Other errors come from @edit or
 * from the catalogue. */
int cluster_edit_layout(struct cluster *c, map_list_edit *edit, void *arg,
                        bool look_only, struct err *err);

/* The current state of a drive, as it is shown to operators. */
struct cluster_drive {
    const struct meta_drive *row;
    /* The number of placement group slots that are assigned to the drive. */
    uint32_t slots;
    bool reached;
    /* True if the drive has not answered, but it is too early to count it as
     * down. That is the case if this server has only just started, or has only
     * just learned that the drive's server exists. */
    bool awaited;
    bool up, failed;
    char reason[160]; /* why the drive is not up */
    /* The reason why the drive cannot be removed without --force, for example
     * "still accepts new data". The text is "" if the drive can be removed. */
    char holds[96];
    struct shard_store_stats stats; /* as its server last published them */
};
/* Fills @out with the current state of the @i-th drive in the registry @r.
 * @maps must be the layout decoded from @r, or be empty if there is no layout
 * yet. */
void cluster_drive_look(struct cluster *c, const struct meta_registry *r,
                        const struct map_list *maps, size_t i,
                        struct cluster_drive *out);

/* A summary of the layout, given the current state of the drives. */
struct cluster_layout {
    uint32_t epoch, groups;
    uint32_t groups_degraded, groups_lost;
    /* The number of placement group slots that must still move to another
     * drive. */
    uint64_t moves_left;
    uint64_t moves_held; /* those of them that wait (erasure/map_hold.h) */
    /* As in struct map_space (erasure/map_space.h). A drive that does not
     * answer counts as lost at once, so all servers agree. */
    uint64_t lacking_bytes;
    uint32_t unabsorbed_server;
    uint64_t unabsorbed_bytes;
};
void cluster_layout_look(struct cluster *c, const struct meta_registry *r,
                         const struct map_list *maps,
                         struct cluster_layout *out);
/* Decodes the layout that the registry @r holds, and stores it in @maps. If
 * there is no layout yet, @maps is empty. Free @maps with map_list_free. Can
 * return ERR_CORRUPT or ERR_VERSION. */
int cluster_layout_read(const struct meta_registry *r, struct map_list *maps,
                        struct err *err);
/* Reads the registry into @r and its layout into @maps. The caller must zero
 * both beforehand, and must free both even after an error. Returns
 * ERR_UNAVAILABLE if there is no layout yet. */
int cluster_layout_get(struct cluster *c, struct meta_registry *r,
                       struct map_list *maps, struct err *err);

#endif
