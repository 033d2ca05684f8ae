/* layout_move.h: moves slots between the drives of a single server. A *slot* is
 * one of the k+m positions of a placement group, and all shards of a slot are
 * on one drive.
 *
 * Slots move when a drive is lost, drained, removed, back or enlarged, and when
 * a storage class reserves drives or releases them (erasure/map_label.h). The
 * drives are judged and the moves are planned as in a cluster, where
 * cluster/mover.c makes them. object/object_move.h describes the steps of a
 * move.
 *
 * Threads: layout_move is for the thread that calls object_settle. If
 * object_settle ran during a move, it would mistake the new copies for
 * misplaced shards.
 */
#ifndef GODWIT_STORE_LAYOUT_MOVE_H
#define GODWIT_STORE_LAYOUT_MOVE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "cluster/absence.h"
#include "cluster/operate.h"
#include "cluster/plan_drives.h"

struct err;
struct map_list;
struct store;

/* It starts zeroed. */
struct layout_mover {
    struct plan_drives drives;
    struct absence absence;
    uint32_t done_epoch;
};
void layout_mover_free(struct layout_mover *v);

/* Like cluster_drain, for a drive of a single server. */
int layout_drain_drive(struct store *store, uint16_t id, bool on,
                       char warning[CLUSTER_WARNING_MAX], struct err *err);
/* Gives up and closes a drive, until a disk works in its folder again. Returns
 * ERR_NOT_FOUND, or ERR_PRECONDITION if @how does not allow the removal. */
int layout_remove_drive(struct store *store, uint16_t id,
                        enum cluster_remove how,
                        const struct cluster_proof *proof, struct err *err);
/* Tells the drives, once they are open, which of them were removed or drained.
 */
void layout_load_removals(struct store *store);

/* Returns how many placement group slots still have to move to another drive.
 * @maps is the layout of a single server. */
size_t layout_moves_left(const struct store *store,
                         const struct map_list *maps);
/* Returns the bytes to add, so that the rebuild or move that is due fits
 * (erasure/map_space.h). A drive that has failed counts as lost at once. */
uint64_t layout_lacking_bytes(const struct store *store,
                              const struct map_list *maps);

/* Moves slots (positions in placement groups) and their shards to the drives
 * that the layout now assigns them to. One call handles only the first
 * placement map in the layout that needs moves. Returns true if any slot was
 * moved. The caller should then call object_settle to clean up the old drives,
 * and call this function again.
 *
 * The function calls @go_on with @arg and the number of bytes copied, and stops
 * early if @go_on returns false. When no more slots can be moved, the function
 * sets @done_epoch to the layout's epoch, so that later calls do nothing until
 * the layout or a drive changes. Set @done_epoch to 0 to retry failed moves. */
bool layout_move(struct store *store, struct layout_mover *v,
                 bool (*go_on)(void *arg, uint64_t bytes), void *arg);

#endif
