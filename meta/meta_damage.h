/* meta_damage.h: what other folders may know about damage to this server's copy
 * of the catalogue.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_META_DAMAGE_H
#define GODWIT_META_META_DAMAGE_H

#include <stdbool.h>

struct meta;

/* Returns true if this server's copy of any partition is known to be damaged.
 * It takes no lock and reads no file. */
bool meta_damaged(struct meta *m);

#endif
