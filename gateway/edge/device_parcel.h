/* device_parcel.h: the parcels (fleet/parcel.h) that a group offers its
 * devices.
 *
 * A parcel and its files are ordinary objects, whose keys are a prefix and
 * their SHA-256. The offers are a member of the group's defaults:
 *
 *     "parcels":[{"id":N,"serial":N,"share":PERCENT,"size":N,"era":N,
 *                 "sha256":...,"bucket":...,"prefix":...,"sources":true}]
 *
 * The first is the newest parcel. While its share is below 100, the other
 * devices are offered a second: the last parcel that was offered to all.
 *
 * If that parcel's own share was lowered again, it is offered to them no more,
 * and becomes the member "halted" of the first, which older servers pass over.
 * A device never gives up a parcel's recipients, so new devices need them too.
 *
 * Devices need no right to read the bucket, and get only their parcel and the
 * files that it lists. The store checks neither signatures nor the digests of
 * files; devices do.
 *
 * Threads: workers.
 */
#ifndef GODWIT_GATEWAY_DEVICE_PARCEL_H
#define GODWIT_GATEWAY_DEVICE_PARCEL_H

#include <stddef.h>
#include <stdint.h>

#include "fleet/parcel.h"

struct buf;
struct err;
struct json_node;
struct json_tree;
struct meta_device;
struct store;

struct parcel_offer {
    uint64_t id; /* changes whenever the operator repeats the offer */
    uint64_t serial, share;
    uint64_t size; /* of the parcel's text */
    const char *sha256, *bucket, *prefix;
    uint64_t era; /* of the catalogue, when the parcel was first offered */
    bool has_sources;
};

struct parcel_offers {
    struct parcel_offer items[2];
    size_t count;
    struct parcel_offer halted; /* its serial is 0 if there is none */
    struct json_tree *defaults; /* of the group; it owns the strings */
};

/* device_parcels_of reads the offers of the group of @d; there are none without
 * a group. Release @out with device_parcels_free. */
void device_parcels_read(const char *defaults, struct parcel_offers *out);
int device_parcels_of(struct store *store, const struct meta_device *d,
                      struct parcel_offers *out, struct err *err);
void device_parcels_free(struct parcel_offers *all);
/* Appends the group's @defaults, in which @newest has become the first offer.
 */
void device_parcels_put(const char *defaults, const struct parcel_offer *newest,
                        struct buf *out);
/* Returns the offer for @device, or NULL. Without the @report that is being
 * answered, a halt (fleet/rollout.h) makes no difference. */
const struct parcel_offer *device_parcel_for(const struct parcel_offers *all,
                                             const char *device,
                                             const struct json_node *report);

/* These return ERR_NOT_FOUND if an object is missing or was replaced. The first
 * reads the parcel, and needs only the strings of @o. */
int device_parcel_load(struct store *store, const struct parcel_offer *o,
                       struct parcel *out, struct err *err);
/* Reads the parcel whose recipients @device gets when it enrols, if any, into
 * the zeroed @out. One that the operator has removed counts as none. Returns
 * ERR_UNAVAILABLE if a restore may have lost it. */
[[nodiscard]] int device_parcel_load_first(struct store *store,
                                           const struct parcel_offers *all,
                                           const char *device,
                                           struct parcel *out, struct err *err);
/* Checks that each file of @p has an object of its size. */
int device_parcel_check_files(struct store *store, const struct parcel_offer *o,
                              const struct parcel *p, struct err *err);
/* Returns the key of the object with this digest, which the caller frees. */
char *device_parcel_key(const struct parcel_offer *o, const char *sha256);
/* Appends @len bytes from @offset of the parcel or file with this digest.
 * Returns ERR_RANGE unless they are within it, and at most PARCEL_PIECE_MAX. */
int device_parcel_fetch(struct store *store, const struct parcel_offer *o,
                        const char *sha256, uint64_t offset, uint64_t len,
                        struct buf *out, struct err *err);

#endif
