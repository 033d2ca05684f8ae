/* layout_move.h: moves slots between the drives of a single server. A *slot* is
 * one of the k+m positions of a placement group, and all shards of a slot are
 * on one drive.
 *
 * A single server has a fixed set of drives, so slots move only when a storage
 * class reserves drives or releases them (erasure/map_label.h).
 * object/object_move.h describes the steps of a move. In a cluster,
 * cluster/mover.c moves the slots instead.
 *
 * Threads: only the thread that calls object_settle. If object_settle ran
 * during a move, it would mistake the new copies for misplaced shards.
 */
#ifndef GODWIT_STORE_LAYOUT_MOVE_H
#define GODWIT_STORE_LAYOUT_MOVE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct map_list;
struct store;

/* Returns how many placement group slots still have to move to another drive.
 * @maps is the layout of a single server. */
size_t layout_moves_left(const struct store *store,
                         const struct map_list *maps);

/* Moves slots (positions in placement groups) and their shards to the drives
 * that the layout now assigns them to. One call handles only the first
 * placement map in the layout that needs moves. Returns true if any slot was
 * moved. The caller should then call object_settle to clean up the old drives,
 * and call this function again.
 *
 * The function calls @go_on with @arg and the number of bytes copied, and stops
 * early if @go_on returns false. When no more slots can be moved, the function
 * sets *@done_epoch to the layout's epoch, so that later calls do nothing until
 * the layout changes. Set *@done_epoch to 0 to retry failed moves. */
bool layout_move(struct store *store, uint32_t *done_epoch,
                 bool (*go_on)(void *arg, uint64_t bytes), void *arg);

#endif
