/* layout_move.h: moves slots between the drives of a single server.
 *
 * A single server has a fixed set of drives, so slots move only when a storage
 * class reserves drives or releases them (erasure/map_label.h). The steps are
 * those of object/object_move.h. In a cluster, cluster/mover.c does this.
 *
 * Threads: the one that calls object_settle, which would otherwise take the
 * copies for strays.
 */
#ifndef GODWIT_STORE_LAYOUT_MOVE_H
#define GODWIT_STORE_LAYOUT_MOVE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct map_list;
struct store;

/* Returns how many slots of @maps, a single server's layout, must move. */
size_t layout_moves_left(const struct store *store,
                         const struct map_list *maps);

/* Makes the moves of the first map that needs any, and returns true if a slot
 * has moved. Then settle the strays, and call it again. It stops when
 * @go_on(arg, bytes copied) returns false.
 *
 * When no move can be made, *@done_epoch becomes the layout's epoch, and later
 * calls do nothing until that changes. Set it to 0 to retry failed moves. */
bool layout_move(struct store *store, uint32_t *done_epoch,
                 bool (*go_on)(void *arg, uint64_t bytes), void *arg);

#endif
