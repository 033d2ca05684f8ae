/* shard_index.h: where each shard of a drive stands, in memory.
 *
 * Entries of 32 bytes in sorted leaves of at most 256, under one sorted array
 * of leaves. A hash would be as large (its load is at most 3/4) and could not
 * list in key order, which repair needs; two binary searches cost about a
 * microsecond at ten million shards.
 *
 * Neighbouring leaves share their entries, so they stay four fifths full in any
 * order of keys. All leaves have one size, so the allocator can reuse each.
 *
 * Threads: none of its own; the owner locks.
 */
#ifndef GODWIT_NODE_SHARD_INDEX_H
#define GODWIT_NODE_SHARD_INDEX_H

#include <stddef.h>
#include <stdint.h>

#include "node/shard_store.h"

struct shard_index;

enum index_state {
    INDEX_NEW = 0, /* just inserted */
    INDEX_LIVE,
    INDEX_TOMBSTONE, /* deleted, older records may be on the drive */
};

#define INDEX_LENGTH_MAX ((1u << 24) - 1)
#define INDEX_NOWHERE ((1u << 27) - 1)
#define INDEX_UNIT_MAX ((1u << 20) - 1)
/* At this number stale is not exact any more and never falls. */
#define INDEX_STALE_MAX ((1u << 12) - 1)

struct index_entry {
    uint64_t hi;
    uint64_t lo;
    uint32_t group;
    uint32_t length : 24;
    uint32_t slot : 8;
    uint32_t segment : 27; /* number; INDEX_NOWHERE for what has no record */
    uint32_t state : 2;
    uint32_t damaged : 1;      /* see volume_mark_damaged */
    uint32_t scrub_parity : 1; /* see volume.scrub_parity */
    uint32_t examined : 1;     /* since the scrub last came by */
    uint32_t unit : 20;
    uint32_t stale : 12; /* dead shard records of this key in all segments */
};
_Static_assert(sizeof(struct index_entry) == 32, "memory for each shard");

struct shard_index *shard_index_new(void);
void shard_index_free(struct shard_index *x);

/* The memory that it has asked for. */
size_t shard_index_bytes(const struct shard_index *x);

/* Entries are borrowed until the next insert or remove. */
struct index_entry *shard_index_find(struct shard_index *x,
                                     const struct shard_key *key);
/* The entry of @key, made with state INDEX_NEW when there is none. */
struct index_entry *shard_index_insert(struct shard_index *x,
                                       const struct shard_key *key);
/* Nothing when there is none. */
void shard_index_remove(struct shard_index *x, const struct shard_key *key);

/* Calls @fn for each entry in key order until it gives false, beginning after
 * @after (NULL: at the first). @fn must not insert or remove. */
void shard_index_walk(struct shard_index *x, const struct shard_key *after,
                      bool (*fn)(void *arg, struct index_entry *e), void *arg);

/* Returns the entry with the highest key, or NULL if the index is empty. */
struct index_entry *shard_index_last(struct shard_index *x);

struct shard_key index_entry_key(const struct index_entry *e);
int shard_key_compare(const struct shard_key *a, const struct shard_key *b);

#endif
