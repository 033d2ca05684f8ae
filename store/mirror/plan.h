/* plan.h: what the mirror decides.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_MIRROR_PLAN_H
#define GODWIT_STORE_MIRROR_PLAN_H

#include "base/files/disk.h"
#include "erasure/geometry.h"
#include "store/mirror/folder.h"
#include "store/mirror/journal.h"

/* ---- the option --catalogue-mirror ---- */

enum mirror_option { MIRROR_AUTO, MIRROR_WAIT, MIRROR_FOLLOW, MIRROR_OFF };
/* NULL is "auto". */
bool mirror_option_parse(const char *text, enum mirror_option *out);

struct mirror_pace {
    enum journal_wait wait;
    const char *why; /* for the operator */
};
struct mirror_pace plan_pace(enum mirror_option option, struct disk data,
                             const struct disk *drives, size_t count);

/* ---- the erasure code ---- */

struct mirror_shape {
    unsigned k, n;
};
/* Returns the code for a server with @drives. It survives the loss of m drives,
 * or else of all but one, so that a cluster's mirrors survive m together. */
struct mirror_shape plan_shape(struct ec_policy policy, unsigned drives);
/* Returns how many of a store's @drives yield the root key: as many as a mirror
 * on them would need, but never one drive alone. */
unsigned plan_threshold(struct ec_policy policy, unsigned drives);
/* Returns the round of the shares for the catalogue's @round. It differs for
 * each @threshold, because such shares do not fit each other. */
uint64_t plan_round(struct ec_policy policy, uint64_t round,
                    unsigned threshold);
/* Returns true if the mirrors of any @seen of a cluster's @servers include
 * every acknowledged write. With 0 @servers, their number is unknown. */
bool plan_has_every_write(uint64_t servers, uint64_t voters, unsigned seen);

/* Returns true if a new base is due because the old one and its journals take
 * too much room on the drives, or too long to replay. */
bool plan_is_too_large(struct mirror_shape shape, uint64_t base_bytes,
                       uint64_t journal_bytes, uint64_t database_bytes);

/* ---- what may be destroyed ---- */

/* The streams of one partition, or those of the files. */
struct mirror_line {
    uint64_t base; /* the sequence of the stream that is in force, or 0 */
    /* Streams before this sequence may have what the catalogue lacks. */
    uint64_t own;
    unsigned k;       /* so many fragments bring that stream back */
    uint64_t journal; /* the one that is being written, or 0 */
    /* A base that is known to be older than the window, whatever the time in
     * its sequence; or 0. */
    uint64_t aged;
    bool erasing;
};

struct mirror_facts {
    const struct mirror_line *partitions;
    unsigned partition_count;
    struct mirror_line files;
    enum mirror_option option;
    bool has_key;
    bool stores_key; /* the root key is Godwit's own */
    /* The shares that all drives in service have, on all servers; NULL if some
     * may lack them. */
    const struct stream_name *shares;
    uint64_t now_ms;
    uint64_t window_ms; /* so far back a restore may want to go */
    bool may_delete;    /* store_may_delete */
};
/* Adds to @out the streams of @all that are no longer needed. */
void plan_doomed(const struct listing *all, const struct mirror_facts *facts,
                 struct listing *out);
/* A second opinion on plan_doomed, by the fragments that the drives have
 * listed. Returns true if @s is older than the stream in force, and that one
 * could not be read without the drives @removed. */
bool plan_is_unreplaced(const struct listing *all,
                        const struct mirror_facts *facts, uint64_t removed,
                        const struct listed *s);

#endif
