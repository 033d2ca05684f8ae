/* meta_sql.h: all SQL of the catalogue: its tables, and what is asked of them.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_META_SQL_H
#define GODWIT_META_META_SQL_H

#include "meta/db/meta_db.h"

extern const char *const meta_sql[STMT_COUNT];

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

#endif
