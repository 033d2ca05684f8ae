/* meta_shrink.h: a database gives back the space that it no longer needs.
 *
 * SQLite reuses the pages of deleted rows, but never shrinks the file. VACUUM
 * would block all writes while it copies (1.8 s for 129 MB), and an existing
 * database can get auto_vacuum only through a VACUUM. So when most of the file
 * is free, the database is copied, which needs temporary disk space:
 *
 *     keeper        copies all rows into a new database beside the old one
 *                   (VACUUM INTO: one read transaction)
 *     apply thread  goes on, and keeps the entries of the log that it applies
 *     keeper        applies those to the copy, too, which gives the same rows
 *                   (meta_apply.h), until few are missing
 *     apply thread  between two transactions: puts the copy in the place of the
 *                   old one and applies the last entries to it
 *
 * Writes wait for the last step alone, which takes as long whatever the size.
 * A process that ends before leaves the old database, and the copy is removed
 * by the next start.
 *
 * The same steps give checksums to a database of an older release, and replace
 * one that is damaged (meta_repair.h) or that a majority contradicts
 * (meta_compare.h). In a cluster, the copy for that comes from another member.
 *
 * Threads: as each function says.
 */
#ifndef GODWIT_META_SPACE_META_SHRINK_H
#define GODWIT_META_SPACE_META_SHRINK_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct meta;
struct meta_entry;
struct meta_shrink;
struct meta_stats;

/* Is it worth to copy what a file of @pages has, of which @free_pages are free?
 */
bool meta_shrink_pays(uint64_t pages, uint64_t free_pages, uint64_t page_bytes);

struct meta_shrink *meta_shrink_new(struct meta *m);
void meta_shrink_free(struct meta_shrink *s);
/* Look now and then whether it pays, and begin. Loop. */
void meta_shrink_tick(struct meta_shrink *s);
/* The keeper does nothing for it. Loop. */
bool meta_shrink_idle(const struct meta_shrink *s);
/* Fill in what is told of it. Any thread, apply_mutex held. */
void meta_shrink_stats(const struct meta_shrink *s, struct meta_stats *out);

/* Takes @e, which was applied and answered. Apply thread. */
void meta_shrink_keep(struct meta_shrink *s, struct meta_entry *e);
/* The copy is our database now: apply what it misses. Apply thread, apply_mutex
 * held. */
int meta_shrink_finish(struct meta_shrink *s, struct err *err);

#endif
