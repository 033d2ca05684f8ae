/* owners.h: keeps one account's objects from another when partitions of
 * different ages are joined.
 *
 * A backup copies the partitions one after another, and they know a bucket only
 * by its name. If the name changed hands meanwhile, a later partition holds the
 * new owner's objects, while the first has the former owner's bucket. Such a
 * bucket goes to root, without the settings that grant, send or delete
 * anything.
 *
 * Threads: one.
 */
#ifndef GODWIT_META_RESTORE_OWNERS_H
#define GODWIT_META_RESTORE_OWNERS_H

#include <stdint.h>

struct buf;
struct err;
struct step;

/* Does that to the bucket @id, whose name is in the command of @s. */
int owners_give_to_root(struct step *s, uint64_t id);

/* Changes the new catalogue in the folder @made, and appends a line to @report
 * for each such bucket. */
int owners_settle(const char *made, unsigned partitions, struct buf *report,
                  struct err *err);

#endif
