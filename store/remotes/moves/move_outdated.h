/* move_outdated.h: tells a client's change in the old store from lost data.
 *
 * Clients use the old store until the cut-over, so the bytes of a listed
 * version may be gone before they are fetched. That is no failure if the next
 * pass will remove or replace the version.
 *
 * Threads: any thread of a job's step.
 */
#ifndef GODWIT_STORE_MOVE_OUTDATED_H
#define GODWIT_STORE_MOVE_OUTDATED_H

#include <stdbool.h>

struct meta_list_entry;
struct move_job;
struct move_state;

/* Asks the old store whether the next pass will remove or replace the version
 * @e. Returns false in doubt, and after the switch. */
bool move_is_outdated(struct move_job *j, const char *bucket,
                      const struct move_state *s,
                      const struct meta_list_entry *e);

#endif
