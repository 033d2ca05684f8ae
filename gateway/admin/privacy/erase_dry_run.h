/* erase_dry_run.h: answers what an erasure would take, and what it would leave.
 *
 * Threads: workers.
 */
#ifndef GODWIT_GATEWAY_ERASE_DRY_RUN_H
#define GODWIT_GATEWAY_ERASE_DRY_RUN_H

#include <stdbool.h>

struct err;
struct meta_erase;
struct request;

/* Writes the answer to a dry run of @asked, with its notices. */
int erase_dry_run(struct request *r, const struct meta_erase *asked,
                  struct err *err);
/* Returns true if the caller may list what @asked selects. The right to erase
 * does not include the right to learn names. */
bool erase_may_see_names(struct request *r, const struct meta_erase *asked);

#endif
