/* walk_place.h: how far a walk (walker.h) has come in one partition.
 *
 * The catalogue keeps the place (meta/tables/objects/command_place.h), so that
 * any leader can go on from it. It may give back an earlier key than was saved.
 *
 * The stored state has these bytes:
 *
 *     off  len  field
 *       0    1  version, 1
 *       1    1  1 if has_ended, or else 0
 *       2   88  tag, request, position, began_ms, stage, at, and the counts
 *               items, bytes, found, failed and spent_ms, each a u64
 *
 * Threads: a place belongs to one, which may wait for the catalogue.
 */
#ifndef GODWIT_STORE_WALK_PLACE_H
#define GODWIT_STORE_WALK_PLACE_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct meta;

/* The catalogue stores these numbers, so none is ever used again. */
enum walk_name {
    WALK_EXPIRY = 1,
    WALK_EXPIRY_RULES = 2,
    WALK_UPLOADS = 3,
    WALK_TRANSITIONS = 4,
    WALK_RECODE_RULE = 5,
    WALK_RECODE_AGES = 6,
    WALK_LINK_CHECK = 7,
    /* No walk: its began_ms is a time that recode_ages.h describes. */
    WALK_RECODE_AGED = 8,
    /* The comparison of a remote class has this number plus the class's place
     * in their list. */
    WALK_FIRST_CLASS = 128,
};

struct walk_counts {
    uint64_t items, bytes; /* that were visited */
    uint64_t found;        /* items that the job has acted on */
    uint64_t failed;       /* items that were set aside */
    uint64_t spent_ms;
};

struct walk_place {
    uint64_t tag;     /* identifies the rules for which the rest is true */
    uint64_t request; /* that the walk serves (struct walk_kind) */
    /* The partition's log position and its time when the walk began. */
    uint64_t position, began_ms;
    uint64_t stage; /* the job's own; 0 at first */
    /* Everything up to @key is done, or up to (@at, @key) in a list that is
     * ordered by a number first. */
    uint64_t at;
    char *key; /* "" at first */
    bool has_ended;
    struct walk_counts counts;

    bool is_stored; /* the catalogue has a row, perhaps of an earlier step */
    uint64_t stored_ms; /* by job_clock_ms */
};

/* Which place of the partition @part is meant. */
struct walk_site {
    struct meta *part;
    const char *bucket; /* "" if the walk is about no bucket */
    enum walk_name name;
};

/* Gets the place that was saved, by whichever rules, and changes nothing. Its
 * tag is 0 if there is none. Free @out also after a failure. */
int walk_place_get(const struct walk_site *site, struct walk_place *out,
                   struct err *err);
/* Gets the place that was saved with @tag, or else that of a walk which begins
 * now. A place of other rules is removed, because this walk makes it untrue.
 * Free @out also after a failure. */
int walk_place_open(const struct walk_site *site, uint64_t tag,
                    struct walk_place *out, struct err *err);
/* Makes @p the place of a walk that begins now. */
int walk_place_begin(struct meta *part, struct walk_place *p, struct err *err);
void walk_place_move(struct walk_place *p, const char *key);
struct walk_place walk_place_copy(const struct walk_place *p);
void walk_place_free(struct walk_place *p);

/* Saves the first place and the last, and between them one in each second. */
int walk_place_save(const struct walk_site *site, struct walk_place *p,
                    struct err *err);
/* Removes what was saved, if anything was. */
int walk_place_remove(const struct walk_site *site, struct walk_place *p,
                      struct err *err);

#endif
