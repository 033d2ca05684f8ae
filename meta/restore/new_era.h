/* new_era.h: makes a restored or recovered database the start of a new history.
 *
 * The lost history has given out identifiers: version ids, event sequencers and
 * device numbers, which all follow from the log index, and the numbers of
 * erasures, audit entries, servers and drives. None may be given out again. So
 * each counter goes on far beyond the highest value that is still known. The
 * distance grows with the age of the backup, so that two restores of one backup
 * also use different ranges.
 *
 * Threads: one.
 */
#ifndef GODWIT_META_NEW_ERA_H
#define GODWIT_META_NEW_ERA_H

#include <stdbool.h>
#include <stdint.h>

#include "meta/tables/history/meta_access_origin.h"

struct err;
struct meta_apply;
struct meta_db;
struct undone;

enum era_counter {
    ERA_ERA,
    ERA_INDEX,
    ERA_AUDIT,
    ERA_ERASURE,
    ERA_SERVER,
    ERA_DRIVE,
    ERA_COUNTERS
};

/* The highest values that are known to have been used in one partition. */
struct era_used {
    uint64_t value[ERA_COUNTERS];
    uint64_t format; /* of the cluster (meta/format.h) */
};

/* Raises @used to what the database has used, as far as it can be read. */
void era_used_add(struct era_used *used, struct meta_db *db);

/* Returns the value at which @counter goes on, @age_ms after the last change
 * that the database has. It is pure. */
uint64_t era_skip(enum era_counter counter, uint64_t used, uint64_t age_ms);

struct era_start {
    struct era_used used;
    uint64_t as_of_ms; /* the database has the changes up to this time */
    uint64_t now_ms;
    const struct undone *undone;
    enum access_origin access;
    uint32_t server;
    bool recovered;
    bool has_later;  /* versions from after @as_of_ms were carried over */
    bool supersedes; /* it is meant to have all that earlier eras had */
};

/* Begins the new era in the open transaction of @apply. The first partition
 * also pauses deletion, and gets entries in its audit log. */
int era_begin(struct meta_apply *apply, const struct era_start *start,
              struct err *err);

#endif
