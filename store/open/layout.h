/* layout.h: loads or creates the layout, which assigns shards to drives.
 *
 * Threads: any that may block on the catalogue.
 */
#ifndef GODWIT_STORE_LAYOUT_H
#define GODWIT_STORE_LAYOUT_H

#include <stdbool.h>
#include <stddef.h>

#include "erasure/map_list.h"

struct err;
struct object_store;
struct store;
struct store_policy;

#define LAYOUT_GROUPS 64
#define LAYOUT_POLICY "4+2" /* the default of --ec */

/* Reads the layout from the catalogue. In a new store it creates one for this
 * server's drives and proposes it. Free it with map_list_free. */
int layout_load(struct store *store, struct map_list *out, struct err *err);
/* Returns ERR_BAD_INPUT if an existing store was created with another number of
 * drives. Call it before opening them, because that turns empty folders into
 * drives. */
int layout_check_drives(const struct store *store, size_t drives,
                        struct err *err);
/* Reads the layout from this server's copy of the catalogue, without waiting.
 * Returns its epoch, or 0 and leaves the zeroed @out empty if there is none.
 * Free it with map_list_free. */
uint32_t layout_read_local(const struct store *store, struct map_list *out);
/* Makes the object store use the layout @maps. */
int layout_use(struct object_store *objects, const struct map_list *maps,
               struct err *err);
/* Describes the drives of a single server for the planner, with the
 * reservations of @maps. @out needs DRIVES_MAX entries. Returns the count. */
size_t layout_own_drives(const struct store *store, const struct map_list *maps,
                         struct map_drive *out);
/* Lets @edit change the layout, and commits the result unless it is unchanged
 * or @look_only is set. @edit may be called more than once. Returns an error of
 * @edit or of the catalogue. */
int layout_edit(struct store *store, map_list_edit *edit, void *arg,
                bool look_only, struct err *err);
/* Ensures that the layout supports the code @policy in the zones of @demands,
 * which may be NULL. This server can use it on return, and others once they
 * have the change. With @look_only, it only checks. Returns ERR_NOT_FOUND for
 * an unknown zone, and ERR_PRECONDITION if the drives cannot hold the code; the
 * message says which failures the code would survive. */
int layout_add_policy(struct store *store, struct ec_policy policy,
                      const struct store_policy *demands, bool look_only,
                      struct err *err);
/* Returns ERR_BAD_INPUT if --ec differs from the code that the store was
 * created with. */
int layout_check_policy(const struct store *store, struct ec_policy made,
                        struct err *err);

#endif
