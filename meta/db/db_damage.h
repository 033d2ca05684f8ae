/* db_damage.h: tells the owner of a database that its files are damaged.
 *
 * Any connection on any thread may be the first to read a damaged page. It
 * notes the damage under the database's path, and the owner's watch has it from
 * then on. A watch outlives the connections, so it also holds the reason why a
 * database could not be opened.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_DB_DAMAGE_H
#define GODWIT_META_DB_DAMAGE_H

struct db_watch;
struct err;

/* Where the damage is, a bit each. */
enum db_damage { DB_DAMAGE_FILE = 1, DB_DAMAGE_WAL = 2 };

/* Notes damage to the database at @path, which need not be watched. */
void db_damage_note(const char *path, enum db_damage where, const char *fmt,
                    ...) __attribute__((format(printf, 3, 4)));
/* Says what is wrong with a page whose read had the SQLite code @rc. */
const char *db_damage_kind(int rc);
/* Returns the text that this thread noted last. SQLite passes on only a code.
 */
const char *db_damage_last(void);

struct db_watch *db_watch_new(const char *path);
void db_watch_free(struct db_watch *w);
/* Returns the bits of enum db_damage that were noted. If any is set and @why is
 * not NULL, @why gets the first text. Without @why, this takes no lock. */
unsigned db_watch_found(struct db_watch *w, struct err *why);
/* Forgets the damage, because the files were replaced. */
void db_watch_clear(struct db_watch *w);

#endif
