/* meta_damage.h: finds damage to this server's copy of the catalogue.
 *
 * A read of a damaged page fails with ERR_IO, and other reads go on.
 * meta_repair.h says what the server then does about the damage.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_DAMAGE_META_DAMAGE_H
#define GODWIT_META_DAMAGE_META_DAMAGE_H

#include <stdbool.h>
#include <stdint.h>

struct meta;

/* Returns true if this server's copy of any partition is known to be damaged.
 * It takes no lock and reads no file. */
bool meta_damaged(struct meta *m);

/* From now on, a database without checksums is converted in the background. */
void meta_add_checksums(struct meta *m);

/* How far a pass of the scrubber has come. A pass starts with zeros. */
struct meta_scrub {
    unsigned partition;
    uint32_t pages;  /* of that partition */
    bool has_failed; /* the rest of some partition could not be read */
};
/* Reads about the next MiB of the catalogue from the disk, and verifies it.
 * Returns the number of bytes, which is 0 at the end of the pass. If it finds
 * damage, the alarm is raised before it returns. */
uint64_t meta_scrub(struct meta *m, struct meta_scrub *at);

/* Verifies every page of the closed catalogue in @dir, even if it could not be
 * opened. Calls @report for each defect, and returns the number of defects. */
uint64_t meta_verify_pages(const char *dir, unsigned partitions,
                           void (*report)(void *arg, const char *what),
                           void *arg);

#endif
