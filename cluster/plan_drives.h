/* plan_drives.h: the drives of the registry as the planner wants them.
 *
 * A drive that does not answer keeps what it has and is given nothing; after
 * the grace time it counts as gone. One that drains, or whose server does, is
 * to become empty. The layout says which drives storage classes reserve.
 *
 * Threads: one.
 */
#ifndef GODWIT_CLUSTER_PLAN_DRIVES_H
#define GODWIT_CLUSTER_PLAN_DRIVES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "erasure/map.h"
#include "meta/tables/registry/meta_cluster.h"

struct buf;
struct map_list;
struct map_plan;
struct peers;

struct plan_silence {
    uint64_t since_ms;  /* 0: the drive answers */
    uint64_t before_ms; /* how long it had been absent by then */
};

struct plan_drives {
    struct map_drive *list;
    size_t count;
    bool changed; /* more than numbers of bytes, since the last look */
    bool upset;   /* more than which drives take shards just now */
    struct plan_silence *silent; /* by the drive's id */
    size_t silent_count;
};

/* @peers may be NULL: then all answer. */
void plan_drives_look(struct plan_drives *p, const struct meta_registry *r,
                      struct peers *peers, uint64_t grace_ms, uint64_t now_ms);
/* Returns how long the drive @id has been absent, or 0. */
uint64_t plan_drives_absent_ms(const struct plan_drives *p, uint16_t id,
                               uint64_t now_ms);
/* Adds the @ms for which an earlier planner saw the drive @id absent, unless it
 * answered at the last look. The next look counts them. */
void plan_drives_was_absent(struct plan_drives *p, uint16_t id, uint64_t ms);
/* Nobody has looked for a while: times of silence begin anew. */
void plan_drives_forget(struct plan_drives *p);
void plan_drives_free(struct plan_drives *p);

/* Replaces @out with the uint32_t numbers, ascending, of the placement groups
 * of @maps that these drives cannot read, and returns how many there are. */
unsigned plan_drives_list_lost(const struct plan_drives *p,
                               const struct map_list *maps, struct buf *out);

/* Returns true if the drive @id is gone or removed. */
bool plan_drives_is_gone(const struct plan_drives *p, uint16_t id);
/* Returns which of the @count @plans, one for each map, is to be carried out
 * next, or @count if none has a move. The lost slots of all maps come before
 * any copy, so that plan may be cut short. */
unsigned plan_drives_choose(const struct plan_drives *p, struct map_plan *plans,
                            unsigned count);

/* Writes the warning for a drain of @name, or "" if it needs none. @homeless is
 * the number of slots that no other drive can take. */
void plan_drives_warn_of_drain(const char *name,
                               const struct map_survival *before,
                               const struct map_survival *after,
                               size_t homeless, char *out, size_t size);
/* Adds to that warning in @out if the other drives lack @bytes for the drain.
 */
void plan_drives_warn_of_space(const char *name, uint64_t bytes, char *out,
                               size_t size);

#endif
