/* copiers.h: copies the slots of a plan, many at a time.
 *
 * A slot's shards lie scattered over its drive, so a rotating drive gives them
 * more slowly than another takes them. Therefore several drives feed each
 * target at once. Each move under way has a thread, which ends with the move.
 *
 * A group's moves follow each other in the order of the plan, but no group
 * waits for another: most moves of one wave may have the same source, whose
 * link would then be the only busy one.
 *
 * Threads: the mover's.
 */
#ifndef GODWIT_CLUSTER_COPIERS_H
#define GODWIT_CLUSTER_COPIERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct cluster;
struct copiers;
struct err;
struct map_move;
struct placement_map;

/* Moves at a time from one drive: some read while the others write. */
#define COPIERS_PER_SOURCE 4
/* And to one drive: a third of them fill a batch of its writer, and all of them
 * stay below SHARD_SERVER_DRIVE_MAX. */
#define COPIERS_PER_TARGET 24

enum copy_state {
    COPY_WAITS,
    COPY_RUNS,
    COPY_ENDED,
    COPY_FOLLOWS /* an earlier move of its group has not ended */
};

/* Sets the @states of @count @moves of which none has begun. */
void copiers_line_up(const struct map_move *moves, uint8_t *states,
                     size_t count);

/* Ends the move @index. If it has failed, so have the later ones of its group,
 * which were planned for the layout after it. Returns how many have ended. */
size_t copiers_end(const struct map_move *moves, uint8_t *states, size_t count,
                   size_t index, bool succeeded);

/* Returns the move that should begin next, or @count if none may now. Of the
 * @count @moves, those are under way whose @states say so. The choice is the
 * first of the waiting moves whose drives have least to do. */
size_t copiers_choose(const struct map_move *moves, const uint8_t *states,
                      size_t count);

/* Prepares @count (at most OBJECT_ARRIVALS_MAX) @moves of @map, whose first
 * group has the number @first. It keeps @moves until copiers_free. Returns NULL
 * if the cluster has let go of its objects. */
struct copiers *copiers_new(struct cluster *c, const struct placement_map *map,
                            uint32_t first, const struct map_move *moves,
                            size_t count);

/* Copies for @ms, or until all moves have ended or the cluster stops. The moves
 * under way go on afterwards. Those that have succeeded meanwhile are applied
 * to @map, and the reason why one has failed is put into @err. Returns how many
 * have ended in this call. */
size_t copiers_run(struct copiers *all, uint64_t ms, struct placement_map *map,
                   struct err *err);

/* Begins no further move. */
void copiers_wind_down(struct copiers *all);

/* Returns true if no move is under way, and none will begin. */
bool copiers_are_done(const struct copiers *all);

/* Cancels the moves under way and waits for them. What has been copied counts
 * as strays from now on, unless the layout has it. @all may be NULL. */
void copiers_free(struct copiers *all);

#endif
