/* meta_groups.h: commands to several partitions at once.
 *
 * Threads: any but loops and apply threads.
 */
#ifndef GODWIT_META_META_GROUPS_H
#define GODWIT_META_META_GROUPS_H

#include "base/buf.h"
#include "meta/meta.h"

/* What one partition is asked, and its answer. */
struct meta_piece {
    struct buf command; /* empty: nothing */
    struct meta_proposal proposal;
};

struct meta_piece *meta_pieces_new(const struct meta *m); /* one for each */
void meta_pieces_free(const struct meta *m, struct meta_piece *pieces);
/* Proposes all, and waits for all. Returns the status of the first that failed,
 * or 0. */
int meta_pieces_propose(struct meta *m, struct meta_piece *pieces,
                        struct err *err);
/* Does the same, and frees @pieces. */
int meta_pieces_finish(struct meta *m, struct meta_piece *pieces,
                       struct err *err);

/* Corrects every shadow that differs from its bucket, unless the bucket is
 * being deleted. */
int meta_tell_shadows(struct meta *m, struct err *err);

/* DIR itself of the first, else DIR/partition-N; free(). */
char *meta_partition_dir(const char *dir, unsigned partition);

struct meta_db;

/* The value of a bucket's configuration, by ids; *@len 0: there is none. */
int meta_config_on(struct meta_db *db, uint64_t bucket, unsigned kind,
                   uint8_t *out, size_t max, size_t *len, struct err *err);

/* For a restore: each of the @partitions has its last audit entry in @ends.
 * Makes the database of the @first forget that it has gathered any later ones,
 * because their numbers will be used again. */
int meta_gather_rewind(struct meta_db *first, const uint64_t *ends,
                       unsigned partitions, struct err *err);

#endif
