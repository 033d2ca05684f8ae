/* survivor.h: reads a catalogue that a restore replaces or finds beside it.
 *
 * The survivor's log is applied in a transaction that is never committed, so
 * its rows stay as they are, and it can be put back.
 *
 * Threads: one.
 */
#ifndef GODWIT_META_SURVIVOR_H
#define GODWIT_META_SURVIVOR_H

#include "meta/apply/meta_apply.h"
#include "meta/raft/raft_tap.h"
#include "meta/raft/raft_terms.h"
#include "meta/tables/history/meta_timeline.h"

struct survivor {
    struct meta_db db;
    struct meta_apply apply;
    uint64_t era;
};

/* Opens @partition of the catalogue, whose folder is @dir. If its database
 * cannot be read, its log is applied to the database @older instead, unless
 * that is NULL. */
int survivor_open(struct survivor *s, const char *dir, unsigned partition,
                  const char *older, struct err *err);
/* The same for the catalogue whose top folder is @top. */
int survivor_open_in(struct survivor *s, const char *top, unsigned partition,
                     struct err *err);
/* Opens @partition of the new catalogue in @top, in a transaction that the
 * caller may commit. */
int survivor_edit(struct survivor *s, const char *top, unsigned partition,
                  struct err *err);
/* Commits, and ends the use of the database. On a full disk a commit succeeds
 * in memory alone, so this returns ERR_FULL then. Call survivor_close too. */
int survivor_finish(struct survivor *s, struct err *err);
void survivor_close(struct survivor *s);
/* Reads all tables and indexes, and returns false if any of them is damaged. */
bool survivor_is_sound(struct survivor *s);

/* A cluster has five, and more only in passing. */
#define SURVIVOR_VOTERS_MAX 8
struct survivor_end {
    uint64_t era;
    struct raft_point last;  /* of the log */
    struct raft_terms terms; /* of its entries after the snapshot */
    unsigned servers, voters;
    uint64_t voter[SURVIVOR_VOTERS_MAX]; /* their ids, and then zeros */
    /* The highest index that the drives have seen in this era, but that is not
     * in the catalogue's history; otherwise 0. */
    uint64_t lacking;
    bool outdated; /* its last run has met a later era */
    bool diverged; /* its last run has met a leader with another history */
};
/* Finds how far @partition of the catalogue in @top reaches, and compares it
 * with the points that were @seen. It checks every page, and writes nothing.
 * Returns ERR_NOT_FOUND if there is no database, and ERR_CORRUPT for damage. */
int survivor_peek(const char *top, unsigned partition,
                  const struct meta_point *seen, size_t count,
                  struct survivor_end *out, struct err *err);

/* Returns true if the two first partitions come from the same store. */
bool survivor_is_related(struct survivor *s, struct meta_db *other);
/* Returns true if the survivor has all changes of @other, and perhaps more. */
bool survivor_continues(struct survivor *s, struct meta_db *other);
/* Returns true if the catalogue in the folder @top continues the one in @other,
 * in all @partitions. Returns false if one of them cannot be opened. */
bool survivor_includes(const char *top, const char *other, unsigned partitions);

/* For each row of @select in @from, runs @probe in @in with the row's columns
 * after the first as parameters. Calls @found with the row if @probe returns a
 * row, until @found returns false. A @probe that only writes needs none. */
int survivor_join(struct meta_db *from, const char *select, struct meta_db *in,
                  const char *probe,
                  bool (*found)(void *arg, sqlite3_stmt *row), void *arg,
                  struct err *err);
/* Replaces the rows of @table in @to for which the SQL @where holds by those in
 * @from. */
int survivor_copy(struct survivor *from, struct survivor *to, const char *table,
                  const char *where, struct err *err);
/* A @found that adds 1 to the u64 at @count. */
bool survivor_count(void *count, sqlite3_stmt *row);

#endif
