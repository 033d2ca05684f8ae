/* device_prefix.h: keeps two devices from replacing each other's objects.
 *
 * Threads: workers.
 */
#ifndef GODWIT_GATEWAY_DEVICE_PREFIX_H
#define GODWIT_GATEWAY_DEVICE_PREFIX_H

struct err;
struct meta_device;
struct request;
struct store;

/* Returns ERR_BAD_INPUT if the device @name, with these @settings, could write
 * to keys of another device that is not revoked, in a bucket without
 * versioning. */
[[nodiscard]] int device_prefix_validate(struct store *store, const char *name,
                                         const char *settings, struct err *err);
/* Validates again once the device is stored, because another request may have
 * taken an overlapping prefix meanwhile. Of two such, at least the later one
 * fails here. It then gives the device the place that it had @before, or
 * revokes it if that is NULL. */
[[nodiscard]] int device_prefix_confirm(struct request *r, const char *name,
                                        const char *settings,
                                        const struct meta_device *before,
                                        struct err *err);

#endif
