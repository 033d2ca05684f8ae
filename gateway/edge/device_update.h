/* device_update.h: the releases of the agent that a group offers its devices.
 *
 * A release (fleet/release.h) is an ordinary object in any bucket. A group has
 * at most one offer for each processor, which is kept in its defaults:
 *
 *     "updates":{"arm64":{"id":N,"share":PERCENT,"bucket":...,"key":...,
 *                         "etag":...,"release":LINE}}
 *
 * Devices need no right to read the bucket, and get only the object that has
 * this ETag. The store does not check signatures: it has no keys of releases.
 *
 * Threads: workers.
 */
#ifndef GODWIT_GATEWAY_DEVICE_UPDATE_H
#define GODWIT_GATEWAY_DEVICE_UPDATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "fleet/release.h"

struct buf;
struct err;
struct json_node;
struct meta_device;
struct meta_object;
struct store;

struct device_offer {
    uint64_t id; /* changes whenever the operator repeats the offer */
    uint64_t share;
    char *bucket, *key, *etag;
    struct release release;
};
void device_offer_free(struct device_offer *o);

/* Reads the offer for @arch from a group's @defaults. Returns false if there is
 * none. */
bool device_offer_read(const char *defaults, const char *arch,
                       struct device_offer *out);
/* Appends @terms, which are defaults of a group, with the offers of updates and
 * parcels in the defaults @old instead of their own. If @change is not NULL, it
 * replaces the offer for its processor, or removes it if its share is 0. */
void device_offers_put(const char *terms, const char *old,
                       const struct device_offer *change, struct buf *out);

/* Finds the offer for the device @d, whose processor is @arch. ERR_NOT_FOUND if
 * there is none, or the device is outside its share. With the @report that is
 * being answered, which may be NULL, also if a halt holds the device back. */
int device_offer_find(struct store *store, const struct meta_device *d,
                      const struct json_node *report, const char *arch,
                      struct device_offer *out, struct err *err);

/* Appends @len bytes of @object from @offset. ERR_BAD_INPUT under SSE-C. */
int device_read_object(struct store *store, const struct meta_object *object,
                       uint64_t offset, uint64_t len, struct buf *out,
                       struct err *err);

/* Fills the release and ETag of @o from the object that it names. Returns
 * ERR_BAD_INPUT if that is not a complete release file. */
int device_offer_inspect(struct store *store, struct device_offer *o,
                         struct err *err);
/* Appends @len bytes of the program from @offset, which must be within it.
 * ERR_NOT_FOUND if the object was deleted or replaced. */
int device_offer_fetch(struct store *store, const struct device_offer *o,
                       uint64_t offset, size_t len, struct buf *out,
                       struct err *err);

#endif
