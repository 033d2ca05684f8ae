/* destinations.h: a bucket's record of every destination that it has replicated
 * to (META_RECORD_DESTINATIONS). The sender adds to it, and a restore merges
 * it. docs/internals/DISK.md has the bytes.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_DESTINATIONS_H
#define GODWIT_META_DESTINATIONS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;
struct err;

struct link_destination {
    char *name;        /* "URL/BUCKET" */
    uint64_t since_ms; /* of the first link that led there */
};
struct link_destinations {
    struct link_destination *items;
    size_t count;
};

bool link_destinations_have(const struct link_destinations *p,
                            const char *name);
/* Adds a copy of @name, unless it is there already. */
void link_destinations_add(struct link_destinations *p, const char *name,
                           uint64_t since_ms);
void link_destinations_free(struct link_destinations *p);

/* An empty @record has no destination. Returns ERR_CORRUPT for a malformed one.
 * Free @out even after a failure. */
int link_destinations_decode(const struct buf *record,
                             struct link_destinations *out, struct err *err);
void link_destinations_encode(const struct link_destinations *p,
                              struct buf *out);

#endif
