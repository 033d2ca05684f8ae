/* meta_claim.h: reads the open claims to names of devices (command_claim.h).
 *
 * Threads: any.
 */
#ifndef GODWIT_META_META_CLAIM_H
#define GODWIT_META_META_CLAIM_H

#include "meta/tables/devices/command_claim.h"

struct err;
struct meta;

struct meta_claim {
    char name[META_DEVICE_MAX + 1];
    uint8_t fingerprint[META_FINGERPRINT];
    char group[META_DEVICE_MAX + 1]; /* whose code it came with */
    char address[META_CLAIM_ADDRESS_MAX + 1];
    uint64_t since_ms, asked_ms;
    bool is_contested;
};

struct meta_claims {
    struct meta_claim *items; /* by name, and then oldest first */
    size_t count;
};

/* Reads the claims to @name, or to all devices if that is nullptr. */
[[nodiscard]] int meta_claims_read(struct meta *m, const char *name,
                                   uint64_t now_ms, struct meta_claims *out,
                                   struct err *err);
/* Returns the part of @all that is about @name. It belongs to @all. */
struct meta_claims meta_claims_of(const struct meta_claims *all,
                                  const char *name);
void meta_claims_free(struct meta_claims *c);

#endif
