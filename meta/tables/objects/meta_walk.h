/* meta_walk.h: reads the manifests of one partition in pages, from a place that
 * stays valid through restarts.
 *
 * The order is by the id of the body, which never changes. Completing an upload
 * renumbers its parts, so the parts of a body are ordered by a hash of their
 * manifests instead. A walk therefore meets every manifest that stays with its
 * body, however long it takes. But a body can be replaced by a copy, which gets
 * a higher id than all others.
 *
 * Threads: any that may wait for the catalogue.
 */
#ifndef GODWIT_META_META_WALK_H
#define GODWIT_META_META_WALK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct err;
struct meta;

#define META_WALK_BODY_MAX ((uint64_t)INT64_MAX - 1)

struct meta_place {
    uint64_t body;
    uint64_t hash; /* of the manifest; 0 is before all of the body */
};

struct meta_walk_item {
    struct meta_place place;
    /* A shared chunk is listed only for the lowest of its bodies, and this is
     * the highest. For any other manifest it is its own body. */
    uint64_t last_body;
    uint8_t *manifest;
    size_t manifest_len;
};

struct meta_walk_page {
    struct meta_walk_item *items; /* there may be none, though more follow */
    size_t count;
    size_t rows;            /* that were read, with or without a manifest */
    struct meta_place next; /* where the following page begins */
};

/* Gets the highest id of a body or an unfinished upload with parts, or 0. */
int meta_walk_end(struct meta *one, uint64_t *body, struct err *err);

/* Reads the manifests from the place @from on, up to those of @last_body, as
 * far as one short transaction allows. The page is the last if its next place
 * is beyond @last_body. Free it with meta_walk_free. */
int meta_walk_read(struct meta *one, struct meta_place from, uint64_t last_body,
                   struct meta_walk_page *out, struct err *err);
void meta_walk_free(struct meta_walk_page *page);

#endif
