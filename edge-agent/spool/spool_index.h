/* spool_index.h: which objects a spool holds, in 32 bytes each.
 *
 * Entries stand in the order of their ids. By a key's hash one finds the
 * candidates, the newest first; the key itself is on the disk. Entries that are
 * done stay as gaps until all before them are done, too, or until gaps are more
 * than entries.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_SPOOL_INDEX_H
#define GODWIT_EDGE_SPOOL_INDEX_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "edge-agent/spool/spool_format.h"

struct spool_index;

/* References (spool_reference.h) have a class of their own in the index. */
#define SPOOL_REFERENCE_CLASS SPOOL_CLASSES
#define SPOOL_INDEX_CLASSES (SPOOL_CLASSES + 1)

struct index_entry {
    uint64_t id;
    uint32_t hash;
    uint32_t older; /* the index's */
    uint32_t at;    /* of the record in its segment */
    uint32_t stored_size;
    uint16_t slot; /* number of its segment */
    unsigned kind : 2;
    bool unsure : 1;   /* it is stranded by spool_overtaken.c */
    bool outdated : 1; /* a note keeps it unsure */
    bool rejected : 1; /* It is refused for what it is, so no wait helps. */
    uint8_t class_id;
    uint8_t lane;
    uint8_t refusal;   /* 0, or the number of a reason (spool_refused.h) */
    uint8_t misreads;  /* failed readings that count (spool_doubt.h) */
    bool counted : 1;  /* one of them was since the last spool_doubt_tick */
    bool withheld : 1; /* it may be replaced yet, so it must not be delivered */
    /* It is not sent for now, because it was refused or follows a refused
     * object of its key. */
    bool resting : 1;
    bool overdue : 1; /* it counts as refused, but the store may yet take it */
    /* It is never sent, and nothing waits for it. Either it is unsure, or this
     * store cannot open it (edge-agent/sync/backlog_keys.h). */
    bool stranded : 1;
    bool noted : 1; /* by spool_note_sending */
    bool parts : 1;
    bool live : 1; /* the index's */
};

struct spool_index *spool_index_new(void);
void spool_index_free(struct spool_index *x);

/* Append; its id is above all others. */
void spool_index_add(struct spool_index *x, const struct index_entry *e);
/* For a start, which finds moved objects out of order and some twice: append in
 * any order, then sort before any other call. Of two entries with one id, sort
 * keeps the first if @prefer returns true. It may be NULL if all ids differ. */
void spool_index_append(struct spool_index *x, const struct index_entry *e);
void spool_index_sort(struct spool_index *x,
                      bool (*prefer)(void *arg, const struct index_entry *first,
                                     const struct index_entry *second),
                      void *arg);
/* Returns the entries one by one, then NULL. Set *@step to 0 first, and change
 * nothing during the walk. */
struct index_entry *spool_index_walk(struct spool_index *x, uint32_t *step);
/* Borrowed until the next add or remove; NULL when there is none. */
struct index_entry *spool_index_get(struct spool_index *x, uint64_t id);
struct index_entry *spool_index_after(struct spool_index *x, uint64_t id);
/* The next one down. */
struct index_entry *spool_index_before(struct spool_index *x, uint64_t id);
/* The newest of @hash with an id below @below. */
struct index_entry *spool_index_find(struct spool_index *x, uint32_t hash,
                                     uint64_t below);
/* Returns the next older entry with the hash of @e. */
struct index_entry *spool_index_older(struct spool_index *x,
                                      const struct index_entry *e);
/* Does the same as spool_index_find, but passes over stranded entries. */
struct index_entry *spool_index_find_sendable(struct spool_index *x,
                                              uint32_t hash, uint64_t below);
/* Lets all entries of @hash rest whose ids are above @id. */
void spool_index_rest(struct spool_index *x, uint32_t hash, uint64_t id);
/* The oldest of a class. */
struct index_entry *spool_index_oldest(struct spool_index *x, uint8_t class_id);
void spool_index_remove(struct spool_index *x, uint64_t id);

size_t spool_index_count(const struct spool_index *x);
size_t spool_index_class_count(const struct spool_index *x, uint8_t class_id);
uint64_t spool_index_class_bytes(const struct spool_index *x, uint8_t class_id);
uint64_t spool_index_bytes(const struct spool_index *x); /* stored sizes */

#endif
