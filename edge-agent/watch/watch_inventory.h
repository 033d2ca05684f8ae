/* watch_inventory.h: lists the waiting files, to count those that vanish while
 * they have no entry in the queue, or while the agent is off.
 *
 * A file is still there if a scan finds its name, or its inode, size and time
 * under a new name. Nothing is counted as lost on a volume that is absent or
 * cannot be read. Files of which only the newest matters are not listed.
 *
 * DATA/watch-waiting may lack files, but never has one that is accounted for.
 * It is removed when a file leaves the list, and written again later.
 *
 * It has a u32 CRC32C of the rest, the u64 count of delivered objects, and
 * three u32 for each waiting file: a hash of its path, a hash of its size, time
 * and lasting inode number, and the id of its volume (watch_tree.h).
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_WATCH_INVENTORY_H
#define GODWIT_EDGE_WATCH_INVENTORY_H

#include <stdbool.h>

struct account;
struct intake;
struct watch_inventory;
struct watch_tree;
struct watched;

#define WATCH_INVENTORY_MAX 16384 /* 192 KiB of memory */

/* Keeps all arguments. Each folder of @tree has one of the @accounts. */
struct watch_inventory *watch_inventory_new(const char *data,
                                            const struct watch_tree *tree,
                                            struct intake *in,
                                            struct account *const *accounts);
/* Saves the list first. */
void watch_inventory_free(struct watch_inventory *v);
/* Lists a complete file that is not stored. */
void watch_inventory_add(struct watch_inventory *v, const struct watched *f);
/* Call when a file is stored, is counted as lost, or proves to be incomplete.
 */
void watch_inventory_remove(struct watch_inventory *v, const struct watched *f);
/* Saves a changed list, as far as the budget for flash writes allows. */
void watch_inventory_checkpoint(struct watch_inventory *v);

void watch_inventory_begin_scan(struct watch_inventory *v);
/* Returns true if the file is listed. */
bool watch_inventory_found(struct watch_inventory *v, const struct watched *f);
/* The waiting file @f is a copy of one that the previous run has seen, so it is
 * not absent even if its volume is another. */
void watch_inventory_restored(struct watch_inventory *v,
                              const struct watched *f);
/* Counts the listed files that the scan has not found. */
void watch_inventory_end_scan(struct watch_inventory *v);

#endif
