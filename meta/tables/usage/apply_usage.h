/* apply_usage.h: counts what each bucket holds, and enforces allowances.
 *
 * Whoever adds or removes a version, an upload or a part calls usage_note. The
 * changes are summed in memory and written once, before the transaction
 * commits. A catalogue from before these counts is counted in steps
 * (command_usage_count); changes to keys that the count has not reached are
 * ignored, because it will see their result.
 *
 * Functions return 0 or a failure of the database.
 *
 * Threads: the apply thread.
 */
#ifndef GODWIT_META_APPLY_USAGE_H
#define GODWIT_META_APPLY_USAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/tables/usage/command_usage.h"

struct err;
struct meta_apply;
struct step;

/* Buckets whose changes wait in memory. One more makes all be written. */
#define USAGE_SLOTS 32

/* An allowance that applies to a bucket, and what was left of it when the
 * changes were last written. */
struct usage_bound {
    uint64_t id; /* of its row; 0: there is none */
    int64_t room[META_QUOTAS];
};

struct usage_slot {
    uint64_t bucket;
    bool changed;
    uint64_t change[META_COUNTS]; /* modulo 2^64, so it can be negative */
    struct usage_bound bound[2];  /* the bucket's own, and its account's */
};

struct apply_usage {
    /* Everything up to this key of this bucket is counted. */
    uint64_t reached_bucket; /* META_ALL_COUNTED at the end */
    uint8_t reached_key[META_KEY_MAX];
    size_t reached_len;
    bool limited; /* some subject has an allowance */
    size_t slots;
    struct usage_slot slot[USAGE_SLOTS];
};

/* The rows that are counted; the numbers stand in the text of USAGE_ROWS. */
enum usage_row {
    USAGE_CURRENT,
    USAGE_OLDER,
    USAGE_MARKER,
    USAGE_UPLOAD, /* its size is that of all its parts */
    USAGE_PART,
};

/* ---- apply_usage.c ---- */

/* Reads how far the count is, and forgets changes that were not written. */
int usage_load(struct meta_apply *a, struct err *err);
/* Writes the changes that wait in memory. */
int usage_write(struct meta_apply *a, struct err *err);
/* A row of @key was added (@sign 1) or removed (-1). */
int usage_note(struct step *s, uint64_t bucket, const struct command_bytes *key,
               enum usage_row row, int sign, uint64_t size_bytes);
/* Finds or makes the slot of @bucket; it is valid until the next call here. */
int usage_slot(struct step *s, uint64_t bucket, struct usage_slot **out);
/* Removes the counts, limits and allowance of a bucket whose row goes next. */
int usage_remove(struct step *s, uint64_t bucket);

/* ---- apply_limit.c ---- */

/* Reads whether any subject has an allowance. */
int limit_load(struct meta_apply *a, struct err *err);
/* Reads the allowances that apply to the bucket of a new @slot. */
int limit_bounds(struct step *s, struct usage_slot *slot);
/* Sets status ERR_QUOTA if @bucket has no room for a command that adds @adds
 * and removes @frees. A command that does not grow the bucket always fits. */
int limit_judge(struct step *s, uint64_t bucket,
                const uint64_t adds[META_QUOTAS],
                const uint64_t frees[META_QUOTAS]);

/* The bytes of the parts that a WHERE clause is to select. */
#define PARTS_BYTES "SELECT CAST(total(size) AS INTEGER) FROM part"

#endif
