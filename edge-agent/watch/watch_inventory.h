/* watch_inventory.h: lists the waiting files, to count those that vanish while
 * they have no entry in the queue, or while the agent is off.
 *
 * A file is still there if a scan finds its name, or its inode, size and time
 * under a new name. Nothing is counted as lost on a disk that is absent or
 * cannot be read. Files of which only the newest matters are not listed.
 *
 * DATA/watch-waiting may lack files, but never has one that is accounted for.
 * It is removed when a file leaves the list, and written again later.
 *
 * It has a u32 CRC32C of the rest, the u64 count of delivered objects, and
 * three u32 hashes for each waiting file: of its path, of its size, time and
 * lasting inode number, and of its volume.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_WATCH_INVENTORY_H
#define GODWIT_EDGE_WATCH_INVENTORY_H

struct agent_config;
struct stat;
struct watch_accounts;
struct watch_inventory;
struct watch_tree;

#define WATCH_INVENTORY_MAX 16384 /* 192 KiB of memory */

/* Keeps all arguments. */
struct watch_inventory *watch_inventory_new(const struct agent_config *c,
                                            const struct watch_tree *tree,
                                            struct watch_accounts *accounts);
/* Saves the list first. */
void watch_inventory_free(struct watch_inventory *v);
/* Lists a complete file that is not stored. */
void watch_inventory_add(struct watch_inventory *v, unsigned root,
                         const char *name, const struct stat *st);
/* Call when a file is stored, is counted as lost, or proves to be incomplete.
 */
void watch_inventory_remove(struct watch_inventory *v, unsigned root,
                            const char *name, const struct stat *st);
/* Saves a changed list, as far as the budget for flash writes allows. */
void watch_inventory_checkpoint(struct watch_inventory *v);

/* The beginning of a scan tells the accounts which volumes are there. Its end
 * counts the listed files that it has not found. */
void watch_inventory_begin_scan(struct watch_inventory *v);
void watch_inventory_found(struct watch_inventory *v, unsigned root,
                           const char *name, const struct stat *st);
void watch_inventory_end_scan(struct watch_inventory *v);

#endif
