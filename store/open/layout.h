/* layout.h: loads or creates the layout, which assigns shards to drives.
 *
 * Threads: any that is allowed to block, as calls wait for the catalogue.
 */
#ifndef GODWIT_STORE_LAYOUT_H
#define GODWIT_STORE_LAYOUT_H

#include <stdbool.h>
#include <stddef.h>

#include "erasure/map_list.h"

struct err;
struct store;
struct store_policy;

#define LAYOUT_GROUPS 64
#define LAYOUT_POLICY "4+2" /* the default of --ec */

/* Reads the layout from the catalogue into @out. If the store is new, the
 * function creates a layout for this server's drives and commits that layout.
 * Free @out with map_list_free. */
int layout_load(struct store *store, struct map_list *out, struct err *err);
/* Returns ERR_BAD_INPUT if the store already exists and its number of drives is
 * not @drives. Call it before opening the drives, because opening initialises
 * every empty folder as a new drive. */
int layout_check_drives(const struct store *store, size_t drives,
                        struct err *err);
/* Returns ERR_PRECONDITION if more of the first @had drives are empty folders
 * than the erasure code can rebuild. Objects that were written to them would be
 * lost when the real drives return. */
int layout_check_empty(const struct store *store, size_t had, struct err *err);
/* Returns ERR_PRECONDITION if the catalogue is new, but the drives are not. */
int layout_check_new(const struct store *store, struct err *err);
/* Reads the newest layout and its epoch. Returns ERR_NOT_FOUND if there is
 * none. */
int layout_read(const struct store *store, uint32_t *epoch,
                struct map_list *out, struct err *err);
/* Reads the layout from this server's copy of the catalogue, without waiting,
 * and returns its epoch. If there is no layout, it returns 0 and @out stays
 * empty. Zero @out before the call, and free it with map_list_free. */
uint32_t layout_read_local(const struct store *store, struct map_list *out);
/* Calls @edit to change the layout, and commits the result to the catalogue.
 * Nothing is committed if the layout is unchanged or @look_only is true. @edit
 * may be called more than once. Returns an error of @edit or of the
 * catalogue. */
int layout_edit(struct store *store, map_list_edit *edit, void *arg,
                bool look_only, struct err *err);
/* Adds placement groups for the erasure code @policy to the layout, unless the
 * layout already has such groups. If @demands is not NULL, the groups use only
 * the zones that @demands allows. This server can use the erasure code as soon
 * as the call returns. Other servers can use it once they have applied the
 * change. If @look_only is true, the function only checks that the change is
 * possible. Returns ERR_NOT_FOUND for an unknown zone. Returns ERR_PRECONDITION
 * if the drives are not sufficient for the erasure code; the message then says
 * which failures the data would survive. */
int layout_add_policy(struct store *store, struct ec_policy policy,
                      const struct store_policy *demands, bool look_only,
                      struct err *err);
/* Writes a warning to @out if @policy is not the store's own code, and a drive
 * holds several shards of its chunks in @realm. Otherwise @out is untouched. */
void layout_warn_of_sharing(const struct store *store, struct ec_policy policy,
                            uint32_t realm, char *out, size_t size);
/* Returns ERR_BAD_INPUT if --ec differs from @made, the erasure code that the
 * store was created with. */
int layout_check_policy(const struct store *store, struct ec_policy made,
                        struct err *err);

#endif
