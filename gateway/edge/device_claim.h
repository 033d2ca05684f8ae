/* device_claim.h: answers a machine that asks for the name of a known device
 * (meta/tables/devices/command_claim.h).
 *
 * Threads: workers.
 */
#ifndef GODWIT_GATEWAY_DEVICE_CLAIM_H
#define GODWIT_GATEWAY_DEVICE_CLAIM_H

#include <stddef.h>
#include <stdint.h>

struct err;
struct meta_device;
struct request;

/* People compare this many bytes of a key's fingerprint. A key with the same
 * ones would take 2^64 attempts. */
constexpr size_t DEVICE_CLAIM_SHOWN_BYTES = 8;
constexpr size_t DEVICE_CLAIM_SHOWN_TEXT = 2 * DEVICE_CLAIM_SHOWN_BYTES + 1;

struct device_claimant {
    const uint8_t *code_hash, *fingerprint;
    const char *sealed_prefix; /* "" unless the code's group seals names */
};

/* Records the claim to the name of @d if it can, and replies with 409. Without
 * a reply, it returns the errors of DEVICE_CLAIM other than ERR_LIMIT. */
[[nodiscard]] int device_claim_answer(struct request *r,
                                      const struct meta_device *d,
                                      const struct device_claimant *who,
                                      struct err *err);

#endif
