/* access_copy.h: reads the users, keys and devices of surviving catalogues.
 *
 * They are the evidence from which revoked.h decides.
 *
 * Threads: one.
 */
#ifndef GODWIT_META_ACCESS_COPY_H
#define GODWIT_META_ACCESS_COPY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/tables/replication/meta_site.h"

struct err;
struct meta_master_key;
struct meta_rebuild;
struct survivor;

/* What one catalogue says about access. */
struct access_copy {
    const char *dir; /* of a survivor */
    uint64_t era, applied;
    bool descends; /* from the new catalogue */
    struct site_items present, stored;
    struct site_items devices, revoked_devices; /* named "NUMBER\nNAME" */
    /* Its last rotation of the root key, and meta_retired.h; 0 if none. */
    uint64_t rotation_entry, rotation_ms, retired_ms;
    bool encrypts; /* its secrets, with these master keys: */
    struct meta_master_key *masters;
    size_t master_count;
};

struct survivors {
    const struct meta_rebuild *rebuild;
    const char *made;
    struct access_copy *copies;
    size_t count;
};

/* The caller frees @out, even after a failure. */
int access_copy_read(struct survivor *s, struct access_copy *out,
                     struct err *err);
void access_copy_free(struct access_copy *copy);
bool access_copy_is_newer(const struct access_copy *a,
                          const struct access_copy *b);

/* Adds the catalogue in @dir, unless it is unreadable or of another store. It
 * keeps @dir. */
void survivors_add(struct survivors *r, const char *dir);
/* Returns the newest copy that descends from the new catalogue, or NULL. */
const struct access_copy *survivors_heir(const struct survivors *r);

#endif
