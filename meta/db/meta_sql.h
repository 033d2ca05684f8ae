/* meta_sql.h: the schema, and pieces of SQL that several subjects share.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_META_SQL_H
#define GODWIT_META_META_SQL_H

#include "meta/db/meta_db.h"

/* The @n-th text that leads from @format to the next; NULL: there are no more.
 */
const char *meta_sql_step(int format, int n);

/* SQL that is true if the manifest in the column content has version 4. */
#define META_SQL_IS_AWAY \
    "(substr(content, 1, 1) = x'04' AND substr(content, 5, 4) = x'ffffffff')"

/* Added to the time of a garbage row while its chunk is kept for backups
 * (apply_bundle.c), so that ordinary garbage is listed without reading it. */
#define META_GARBAGE_KEPT ((uint64_t)1 << 62)
#define META_SQL_KEPT "(1 << 62)"

/* Returns a row if the database has passed through the point with the timeline
 * ?1 and the index ?2 (meta/tables/history/command_timeline.h). With ?1 = 0 it
 * returns the timelines that have reached that index, the oldest first. */
#define META_SQL_PASSED                                          \
    "SELECT t.id FROM timeline t, state s WHERE ?1 IN (0, t.id)" \
    " AND ?2 <= iif(t.id = s.timeline, s.changed, t.changed)"    \
    " ORDER BY t.number"

#endif
