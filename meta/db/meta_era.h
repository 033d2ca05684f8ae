/* meta_era.h: tells a restored or recovered catalogue from older copies.
 *
 * The log of a restored or recovered catalogue may reuse indexes that other
 * servers have for different entries. So it gets a new era: the time of the
 * restore or recovery, always later than the previous era. The first era is 0.
 * A server exits when it learns of a later era than its own (meta_contest.h has
 * the exception). It keeps its copy of the catalogue, in case an operator needs
 * it.
 *
 * The era is stored in the table "era", so it is part of every copy of the
 * catalogue. A database without that table has era 0.
 *
 * Threads: as the connection's.
 */
#ifndef GODWIT_META_META_ERA_H
#define GODWIT_META_META_ERA_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct sqlite3;

/* Of who has nothing yet and takes what it is given. */
#define META_ERA_NONE UINT64_MAX
#define META_ERA_MAX (1ull << 43) /* the year 2248 */

int meta_era_get(struct sqlite3 *db, uint64_t *out, struct err *err);
int meta_era_set(struct sqlite3 *db, uint64_t era, struct err *err);

/* A member notes its era in a file in @dir too, for a start at which its
 * database cannot be read. If that fails, there is no note. */
void meta_era_note(const char *dir, uint64_t era);
/* Empty files that say why the last run ended. meta_era_note removes them. */
#define META_ERA_OUTDATED "outdated"
#define META_ERA_DIVERGED "diverged"
/* This one stays: the era began here, with `godwit catalogue recover`. */
#define META_ERA_RECOVERED "recovered"
/* Makes the empty file @name in @dir. */
int meta_era_mark(const char *dir, const char *name, struct err *err);
/* Returns false if there is no intact note. */
bool meta_era_recall(const char *dir, uint64_t *out);

#endif
