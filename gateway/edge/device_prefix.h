/* device_prefix.h: keeps two devices from replacing each other's objects.
 *
 * Threads: workers.
 */
#ifndef GODWIT_GATEWAY_DEVICE_PREFIX_H
#define GODWIT_GATEWAY_DEVICE_PREFIX_H

struct err;
struct store;

/* Returns ERR_BAD_INPUT if the device @name, with these @settings, could write
 * to keys of another device that is not revoked, in a bucket without
 * versioning. */
[[nodiscard]] int device_prefix_validate(struct store *store, const char *name,
                                         const char *settings, struct err *err);

#endif
